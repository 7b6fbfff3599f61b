// SPDX-License-Identifier: Apache-2.0

import Messaging
import Reactor
import Synchronization

/// Calls whose reply is wanted in one piece.
extension OutgoingCall {
    /// Makes the call with `start`, and waits for the whole reply of at most `limit` bytes.
    package func reply(
        atMost limit: Int,
        by start: @Sendable (OutgoingCall, @escaping CallListener) -> CallHandle
    ) async throws(CallError) -> [UInt8] {
        guard !Task.isCancelled else { throw .cancelled }
        let reply = WholeReply(of: member, limit: limit)
        let handle: CallHandle = start(self, reply.receive)
        reply.use(handle)
        if let result = await reply.waiter.wait() { return try result.get() }
        handle.perform(.cancel(.cancelled))
        throw .cancelled
    }
}

/// Collects a reply on the traffic thread, so that its task is woken only once.
private final class WholeReply: Sendable {
    private struct State {
        var body: BodyCollector
        var status: LaneStatus = .ok
        var handle: CallHandle?
        /// The actions for events that have come before `start` has returned the handle.
        var early: [CallHandle.Action] = []

        mutating func perform(_ action: CallHandle.Action) {
            if let handle { handle.perform(action) } else { early.append(action) }
        }
    }

    let waiter = Waiter<Result<[UInt8], CallError>>()
    private let member: String
    private let state: Mutex<State>

    init(of member: String, limit: Int) {
        self.member = member
        state = Mutex(State(body: BodyCollector(limit: limit)))
    }

    func use(_ handle: CallHandle) {
        state.withLock { state in
            state.handle = handle
            for action in exchange(&state.early, with: []) { handle.perform(action) }
        }
    }

    func receive(_ event: CallEvent) {
        let result: Result<[UInt8], CallError>? = state.withLock { state in
            let isComplete: Bool
            switch event {
            case .reply(let status, let body, let isStreamed):
                state.status = status
                state.body.append(body)
                isComplete = !isStreamed
            case .body(let piece, let isLast):
                state.body.append(piece)
                state.perform(.consume(piece.count))
                isComplete = isLast
            case .taken, .stopped: return nil
            case .ended(let failure): return .failure(CallError(failure, member: member))
            }
            guard !state.body.isTooLarge else {
                state.perform(.cancel(.tooLarge))
                return .failure(.tooLarge(limit: state.body.limit))
            }
            guard isComplete else { return nil }
            let bytes: [UInt8] = state.body.bytes
            return CallError(state.status, bytes).map { .failure($0) } ?? .success(bytes)
        }
        if let result { waiter.finish(with: result) }
    }
}
