// SPDX-License-Identifier: Apache-2.0

import Memberlist
import OutboxProtocol
import Reactor
import Synchronization

/// Holds each call of `pingd.deliver-next` until the batch before it is stored.
final class ReorderQueue: Sendable {
    /// How much may wait; a further call gets `busy`.
    struct Limit: Sendable {
        let calls: Int
        let bytes: Int
    }

    /// Ends the wait of a call that states no timeout.
    private static let longestWait: Duration = .seconds(60)

    private struct WaitingCall: Sendable {
        let sender: String
        let previous: BatchEnd
        let bytes: Int
    }

    private struct State: Sendable {
        var order = BatchSequence()
        var calls: [UInt64: WaitingCall] = [:]
        /// Tells each of `calls` whether its batch is the next one.
        var waiters = WaiterTable<Bool>()

        func turn(of call: WaitingCall) -> BatchSequence.Turn {
            order.turn(after: call.previous, of: call.sender)
        }

        /// Ends the wait of a call, unless it is early.
        mutating func release(_ key: UInt64) {
            guard let call = calls[key], turn(of: call) != .early else { return }
            calls[key] = nil
            waiters.finish(key, with: turn(of: call) == .next)
        }
    }

    private let senderLimit: Limit
    private let nodeLimit: Limit
    private let state = Mutex(State())

    init(
        senderLimit: Limit = Limit(calls: 32, bytes: 16 << 20),
        nodeLimit: Limit = Limit(calls: 256, bytes: 64 << 20)
    ) {
        self.senderLimit = senderLimit
        self.nodeLimit = nodeLimit
    }

    /// The number of calls that wait.
    var count: Int { state.withLock { $0.calls.count } }

    /// Returns when the sender's last stored batch is `previous`.
    ///
    /// - Throws: if that cannot happen any more, or the call cannot wait.
    func wait(for previous: BatchEnd, of sender: String, bytes: Int) async throws(CallError) {
        let call = WaitingCall(sender: sender, previous: previous, bytes: bytes)
        let waiter = Waiter<Bool>()
        let key: UInt64? = state.withLock { state in
            guard state.turn(of: call) != .early || hasRoom(for: call, in: state) else {
                return nil
            }
            let key: UInt64 = state.waiters.add(waiter)
            state.calls[key] = call
            state.release(key)
            return key
        }
        guard let key else { throw .busy }
        let isNext = await waiter.wait(within: Self.longestWait)
        state.withLock { state in
            state.calls[key] = nil
            state.waiters.remove(key)
        }
        guard isNext == true else { throw .failed(NextBatchHeader.refusal) }
    }

    /// Notes a sender's batch; `nil` if it was not stored whole, which fails the calls that wait.
    func note(_ end: BatchEnd?, of sender: String) {
        state.withLock { state in
            state.order.note(end, of: sender)
            for (key, call) in state.calls where call.sender == sender { state.release(key) }
        }
    }

    private func hasRoom(for call: WaitingCall, in state: State) -> Bool {
        func fits(_ calls: [WaitingCall], _ limit: Limit) -> Bool {
            calls.count < limit.calls && calls.reduce(call.bytes) { $0 + $1.bytes } <= limit.bytes
        }
        let all = Array(state.calls.values)
        return fits(all, nodeLimit) && fits(all.filter { $0.sender == call.sender }, senderLimit)
    }
}
