// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Synchronization

/// Collects the body of a request before an instance hears of it.
///
/// Servers like gunicorn give each request a worker, which one slow client would keep from all
/// others. If memory runs short, the request begins at once, and the rest of its body is streamed.
final class HeldUpload: Sendable {
    /// What the uploads of a node share.
    final class Budget: Sendable {
        fileprivate let free: Atomic<Int>
        fileprivate let collecting: Atomic<Int> = Atomic(0)

        init(bytes: Int = 256 << 20) { free = Atomic(bytes) }

        var isCollecting: Bool { collecting.load(ordering: .relaxed) > 0 }
    }

    enum Outcome: Sendable {
        /// The body, or its beginning; the client may send `wanted` more bytes unasked.
        case collected([UInt8], wanted: Int)
        /// The client has left or stalled; `after` counts the bytes that it has sent.
        case abandoned(after: Int)
    }

    typealias Listener = @Sendable (StreamedEvent) -> Void

    private struct State: Sendable {
        var content: [UInt8] = []
        var charged: Int = 0
        var whenOver: (@Sendable (Outcome) -> Listener?)?
        var next: Listener?
    }

    /// Bytes of the largest body that is collected.
    static let limit: Int = 16 << 20
    /// Bytes that the client is asked for in advance.
    private static let step: Int = 64 << 10

    private let client: StreamedExchange
    private let budget: Budget
    private let state: Mutex<State>

    /// `whenOver` runs once, and returns the listener for the client's further events.
    init(
        from client: StreamedExchange,
        within budget: Budget,
        whenOver: @escaping @Sendable (Outcome) -> Listener?
    ) {
        (self.client, self.budget) = (client, budget)
        state = Mutex(State(whenOver: whenOver))
        budget.collecting.add(1, ordering: .relaxed)
        client.perform(.want(Self.step))
    }

    /// The body may wait for its application until the request ends.
    deinit { budget.free.add(state.withLock { $0.charged }, ordering: .relaxed) }

    func receive(_ event: StreamedEvent) {
        state.withLock { state in
            guard state.whenOver != nil else { return state.next?(event) ?? () }
            switch event {
            case .content(let bytes):
                state.content += bytes
                state.charged += bytes.count
                client.perform(.want(bytes.count))
                guard budget.free.subtract(bytes.count, ordering: .relaxed).newValue < 0 else {
                    return
                }
                end(.collected(state.content, wanted: Self.step), &state)
            case .end:
                end(.collected(state.content, wanted: Self.step), &state)
                state.next?(event)
            case .left, .overdue:
                if event == .overdue { client.perform(.respond(.bare(.requestTimeout))) }
                end(.abandoned(after: state.charged), &state)
            case .taken: break
            }
        }
    }

    private func end(_ outcome: Outcome, _ state: inout State) {
        state.content = []
        state.next = state.whenOver.take()?(outcome)
        budget.collecting.subtract(1, ordering: .relaxed)
    }
}
