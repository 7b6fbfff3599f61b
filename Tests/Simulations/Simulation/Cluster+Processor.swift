// SPDX-License-Identifier: Apache-2.0

import Determinism

/// One core that all nodes of a cluster share, and what their work costs on it.
///
/// Without it, work takes no time, so a simulation cannot show that work causes further work.
package struct SimulatedCPU: Sendable {
    /// For waking a node.
    package var turn: Duration
    /// For each message, stream or timer that a node handles.
    package var call: Duration
    /// For each change of a member that a node reports, to its log and its clients.
    package var change: Duration

    package init(turn: Duration, call: Duration, change: Duration) {
        self.turn = turn
        self.call = call
        self.change = change
    }
}

/// The nodes that wait for the shared processor.
struct RunQueue {
    private var waiting: [Int] = []
    private var members: Set<Int> = []
    /// Whether a node has the processor, so that `Event.processorFree` is scheduled.
    var isBusy: Bool = false

    mutating func add(_ number: Int) {
        if members.insert(number).inserted { waiting.append(number) }
    }

    /// Takes any node: a real scheduler lets some wait much longer than others.
    mutating func takeNext(using random: inout SplitMix64) -> Int? {
        guard !waiting.isEmpty else { return nil }
        waiting.swapAt(random.index(below: waiting.count), waiting.count - 1)
        return members.remove(waiting.removeLast())
    }
}

extension Cluster {
    /// Lets a node read its sockets and timers when its turn comes.
    mutating func waitForProcessor(_ number: Int) {
        runQueue.add(number)
        if !runQueue.isBusy { runNextNode() }
    }

    mutating func runNextNode() {
        runQueue.isBusy = false
        guard let processor = settings.processor else { return }
        while let number = runQueue.takeNext(using: &random) {
            guard nodes[number].isUp, !nodes[number].isPaused else { continue }
            let before = counts.processorTime
            counts.processorTime += processor.turn
            if nodes[number].isResponsive { readInbox(of: number) }
            nodes[number].wakeAt = nil
            advance(number)
            runQueue.isBusy = true
            return events.push(.processorFree, at: now + (counts.processorTime - before))
        }
    }
}
