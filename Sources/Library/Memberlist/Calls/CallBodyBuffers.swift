// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging
import Reactor
import Synchronization

/// The unread part of a body from the other end of a call, for the task that reads it.
///
/// The body's credit limits its size: each read lets the other end send more.
final class InboundBody: Sendable {
    private struct State {
        /// The pieces, and whether each counts against the credit, as all do but the first.
        var pieces: Deque<(bytes: [UInt8], isCredited: Bool)> = []
        /// Whether the body has begun, which that of a reply does with the reply.
        var isOpen = false
        var hasEnded = false
        var failure: CallError?
    }

    private let state = AsyncCondition(State())
    private let handle: CallHandle

    init(_ handle: CallHandle) { self.handle = handle }

    // MARK: Filling

    /// Begins the body.
    func open(_ bytes: [UInt8], isLast: Bool) {
        state.change { state in
            state.isOpen = true
            state.hasEnded = isLast
            if !bytes.isEmpty { state.pieces.append((bytes, false)) }
        }
    }

    func receive(_ bytes: [UInt8], isLast: Bool) {
        state.change { state in
            state.hasEnded = isLast
            if !bytes.isEmpty { state.pieces.append((bytes, true)) }
        }
    }

    /// Ends an incomplete body.
    func fail(_ failure: CallError) {
        state.change { state in
            if !state.hasEnded, state.failure == nil { state.failure = failure }
        }
    }

    // MARK: Reading

    /// Waits until the body begins.
    func opened(isolation: isolated (any Actor)? = #isolation) async throws(CallError) {
        try await state.wait { state in
            if state.isOpen { return .success(()) }
            return state.failure.map { .failure($0) }
        }
    }

    /// Waits for the next piece; returns `nil` at the end.
    func next(
        isolation: isolated (any Actor)? = #isolation
    ) async throws(CallError) -> [UInt8]? {
        let piece: (bytes: [UInt8], isCredited: Bool)? = try await state.wait { state in
            if let piece = state.pieces.popFirst() { return .success(piece) }
            if state.hasEnded { return .success(nil) }
            return state.failure.map { .failure($0) }
        }
        guard let piece else { return nil }
        if piece.isCredited { handle.perform(.consume(piece.bytes.count)) }
        return piece.bytes
    }

    /// Whether nothing is left to read.
    var isDone: Bool { state.read { ($0.hasEnded && $0.pieces.isEmpty) || $0.failure != nil } }
}

/// Limits how fast a task writes a body to the other end of a call.
final class OutboundBody: Sendable {
    private struct State {
        /// Whether the call or the reply with the body was sent.
        var hasBegun: Bool
        /// Bytes that were written and not taken.
        var untaken = 0
        var failure: CallError?
    }

    private let state: AsyncCondition<State>
    private let handle: CallHandle

    /// Creates the body of a call that was made, or of a reply that its first piece begins.
    init(_ handle: CallHandle, ofReply: Bool) {
        self.handle = handle
        state = AsyncCondition(State(hasBegun: !ofReply))
    }

    /// Notes that more written bytes are on their way.
    func taken(_ count: Int) { state.change { $0.untaken -= min(count, $0.untaken) } }

    /// Has every further write fail.
    func fail(_ failure: CallError) {
        state.change { if $0.failure == nil { $0.failure = failure } }
    }

    func write(
        isolation: isolated (any Actor)? = #isolation,
        _ bytes: [UInt8]
    ) async throws(CallError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = Array(rest.prefix(LaneLimits.inlineBodyBytes))
            rest = rest.dropFirst(piece.count)
            let action = try await state.wait { Self.action(piece, &$0) }
            handle.perform(action)
        }
    }

    /// Returns the action that sends a piece; `nil` if too much is untaken.
    private static func action(
        _ piece: [UInt8],
        _ state: inout State
    ) -> Result<CallHandle.Action, CallError>? {
        if let failure = state.failure { return .failure(failure) }
        guard state.hasBegun else {
            state.hasBegun = true
            return .success(.reply(.ok, body: piece, isStreamed: true))
        }
        guard state.untaken + piece.count <= CallHandle.writeWindow else { return nil }
        state.untaken += piece.count
        return .success(.write(piece, isLast: false))
    }

    /// Sends a whole reply.
    func reply(_ bytes: [UInt8]) {
        let (hasBegun, hasFailed) = close()
        if !hasBegun, !hasFailed { handle.perform(.reply(.ok, body: bytes, isStreamed: false)) }
    }

    /// Ends the body, which is complete.
    func finish() {
        let (hasBegun, hasFailed) = close()
        guard !hasFailed || !hasBegun else { return }
        handle.perform(
            hasBegun ? .write([], isLast: true) : .reply(.ok, body: [], isStreamed: false)
        )
    }

    /// Ends an incomplete body, or replies with `status` if there is no reply yet.
    func abandon(_ status: LaneStatus, _ words: [UInt8]) {
        let (hasBegun, _) = close()
        handle.perform(
            hasBegun ? .cancel(status) : .reply(status, body: words, isStreamed: false)
        )
    }

    /// Has every further write fail, and returns the state before.
    private func close() -> (hasBegun: Bool, hasFailed: Bool) {
        state.change { state in
            defer { (state.hasBegun, state.failure) = (true, state.failure ?? .notWanted) }
            return (state.hasBegun, state.failure != nil)
        }
    }
}

/// A state behind a lock, and the tasks that wait for it to change.
final class AsyncCondition<State: Sendable>: Sendable {
    private struct Guarded {
        var state: State
        var waiters = WaiterTable<Void>()
    }

    private let guarded: Mutex<Guarded>

    init(_ state: State) { guarded = Mutex(Guarded(state: state)) }

    /// Changes the state, and resumes every waiting task.
    @discardableResult
    func change<Value: Sendable>(_ work: (inout State) -> Value) -> Value {
        guarded.withLock { guarded in
            guarded.waiters.finishAll()
            return work(&guarded.state)
        }
    }

    func read<Value: Sendable>(_ look: (State) -> Value) -> Value {
        guarded.withLock { look($0.state) }
    }

    /// Waits until `look` returns a result.
    ///
    /// `look` may change the state, if no other task has to see that. Throws
    /// ``CallError/cancelled`` if the task is cancelled.
    func wait<Found: Sendable>(
        isolation: isolated (any Actor)? = #isolation,
        until look: (inout State) -> Result<Found, CallError>?
    ) async throws(CallError) -> Found {
        while true {
            let waiter = Waiter<Void>()
            let (found, number): (Result<Found, CallError>?, UInt64) = guarded.withLock { guarded in
                if let found = look(&guarded.state) { return (found, 0) }
                return Task.isCancelled
                    ? (.failure(.cancelled), 0) : (nil, guarded.waiters.add(waiter))
            }
            if let found { return try found.get() }
            _ = await waiter.wait()
            guarded.withLock { _ = $0.waiters.remove(number) }
        }
    }
}
