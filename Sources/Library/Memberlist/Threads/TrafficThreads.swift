// SPDX-License-Identifier: Apache-2.0

import Messaging
import Reactor
import Synchronization
import TextForms
import Wire

/// The threads that carry a node's lanes, messages and calls; any thread may use this value.
///
/// Each member belongs to one of them, by its name. So gossip never waits behind traffic, and all
/// that goes to one member stays in order.
final class TrafficThreads: Sendable {
    /// Jobs that peers have caused and that wait for a thread; further ones are dropped.
    private static let backlogLimit: Int = 4_096

    let remotes: [LoopRemote]
    let batchLoad = BatchLoad()
    /// The sum of the threads' `BodyBudget`s.
    let lentBytes = Atomic<Int>(0)
    /// The first thread's pings go on from what any thread has received.
    let game = Mutex<PingPong?>(nil)
    private let backlog = Atomic<Int>(0)

    init(_ remotes: [LoopRemote]) { self.remotes = remotes }

    func index(of member: String) -> Int {
        guard remotes.count > 1 else { return 0 }
        var hash = FNVHash()
        hash.add(member.utf8)
        // Names like web1 and web2 differ in the low bits, and so get different threads.
        return Int(hash.value % UInt64(remotes.count))
    }

    func remote(of member: String) -> LoopRemote { remotes[index(of: member)] }

    /// Posts work that a peer can cause at any rate; returns `false` if too much of it waits.
    func offer(to member: String, _ work: @escaping @Sendable (LaneLoop) -> Void) -> Bool {
        guard backlog.add(1, ordering: .relaxed).newValue <= Self.backlogLimit else {
            backlog.subtract(1, ordering: .relaxed)
            return false
        }
        remote(of: member).postToLanes { [self] in
            backlog.subtract(1, ordering: .relaxed)
            work($0)
        }
        return true
    }

    /// Runs `work` on every thread, and then `completion` on any, with the results.
    ///
    /// A thread that has ended has no result.
    func ask<Value: Sendable>(
        _ work: @escaping @Sendable (LaneLoop) -> Value,
        then completion: @escaping @Sendable ([Value]) -> Void
    ) {
        let results = Gathering<Value>(completion)
        for remote in remotes { remote.postToLanes { results.add(work($0)) } }
    }

    func send(
        _ outgoing: MessageRequest,
        completion: @escaping @Sendable (Result<[Delivery], SendError>) -> Void
    ) {
        send(SendOrder(outgoing, completion))
    }

    /// Has the thread of the first recipient begin the order.
    func send(_ order: SendOrder) {
        var index: Int = 0
        if remotes.count > 1, case .named(let names) = order.batch.runs.first?.recipients {
            index = names.first.map(self.index) ?? 0
        }
        remotes[index].post { ($0.resident as? LaneLoop)?.sender.send(order) }
    }
}

/// Collects values from several threads, and passes them on when the last thread lets go of it.
final class Gathering<Value: Sendable>: Sendable {
    private let values = Mutex<[Value]>([])
    private let completion: @Sendable ([Value]) -> Void

    init(_ completion: @escaping @Sendable ([Value]) -> Void) { self.completion = completion }

    deinit { completion(values.withLock { $0 }) }

    func add(_ value: Value) { values.withLock { $0.append(value) } }
}

extension LoopRemote {
    /// Runs `work` on a traffic thread; drops it if the node has shut down.
    func postToLanes(_ work: @escaping @Sendable (LaneLoop) -> Void) {
        post { loop in
            if let lanes = loop.resident as? LaneLoop { work(lanes) }
        }
    }
}
