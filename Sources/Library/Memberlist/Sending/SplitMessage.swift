// SPDX-License-Identifier: Apache-2.0

import Membership
import Synchronization
import Wire

/// Sends a message whose recipients belong to several traffic threads, and joins their results.
final class SplitMessage: Sendable {
    private struct State {
        var deliveries: [Delivery]
        /// Threads that have not answered.
        var open: Int
        var completion: (@Sendable ([Delivery]) -> Void)?
    }

    private let state: Mutex<State>
    private let progress: (@Sendable (Int, Delivery) -> Void)?

    private init(_ state: State, _ outgoing: MessageRequest) {
        self.state = Mutex(state)
        progress = outgoing.progress
    }

    static func send(
        _ outgoing: MessageRequest,
        to members: [Membership.Member],
        by threads: TrafficThreads,
        _ completion: @escaping @Sendable ([Delivery]) -> Void
    ) {
        let parts = Dictionary(grouping: members.indices) {
            threads.index(of: members[$0].name.text)
        }
        let stopped: [Delivery] = members.map { .stopped(to: $0, bytes: outgoing.payload.count) }
        let state = State(deliveries: stopped, open: parts.count, completion: completion)
        let message = SplitMessage(state, outgoing)
        for (thread, indices) in parts {
            var part: MessageRequest = outgoing
            part.progress = { message.note($1, at: indices[$0]) }
            let answer = Promise<[Delivery]>(ifNodeEnds: []) { message.end($0, at: indices) }
            threads.remotes[thread].postToLanes { [part] node in
                node.sender.send(part, to: indices.map { members[$0] }, answer.fulfil)
            }
        }
    }

    // The sender is told under the lock, so that no progress overtakes the result.

    private func end(_ deliveries: [Delivery], at indices: [Int]) {
        state.withLock { state in
            for (index, delivery) in zip(indices, deliveries) { state.deliveries[index] = delivery }
            state.open -= 1
            if state.open == 0 { state.completion.take()?(state.deliveries) }
        }
    }

    private func note(_ delivery: Delivery, at index: Int) {
        state.withLock { state in
            if state.open > 0 {
                state.deliveries[index] = delivery
            } else {
                progress?(index, delivery)
            }
        }
    }
}

extension Delivery {
    /// The copy for a member whose thread has ended before it came to the message.
    static func stopped(to member: Membership.Member, bytes: Int) -> Delivery {
        let hasLanes: Bool = LanePool.announcesLanes(member)
        return Delivery(
            recipient: member.name.text,
            path: hasLanes ? .lane : .stream,
            bytes: bytes,
            elapsed: .zero,
            status: .failed,
            isConfirmable: hasLanes,
            failure: .stopped
        )
    }
}
