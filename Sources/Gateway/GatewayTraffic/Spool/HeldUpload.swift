// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Synchronization

/// Collects the body of a request before an instance hears of it: in memory, and then in a `Spool`.
///
/// If room runs short, the request begins at once, and the rest of its body is streamed.
final class HeldUpload: Sendable {
    /// What the uploads of a node share.
    final class Budget: Sendable {
        fileprivate let disk: SpoolDisk
        fileprivate let free: Atomic<Int>
        fileprivate let collecting: Atomic<Int> = Atomic(0)

        init(memory: Int = 256 << 20, disk: SpoolDisk) {
            free = Atomic(memory)
            self.disk = disk
        }

        var isCollecting: Bool { collecting.load(ordering: .relaxed) > 0 }

        /// Whether the request has a body that may fit.
        func collects(_ request: RelayedRequest) -> Bool {
            switch request.length {
            case .none: false
            case .known(let count): (1...max(memoryLimit, disk.share)).contains(count)
            case .chunked: !request.isUpgrade && disk.share > 0
            }
        }
    }

    /// What the relay of the request takes over.
    struct Handover: Sendable {
        /// Gives the rest of the body, and takes the response.
        let client: StreamedExchange
        /// The body, or its beginning.
        var content: [UInt8] = []
        /// Bytes that `client` may send unasked.
        var wanted: Int = 0
        /// The length of the whole body, if that can stand for its chunks.
        var length: Int?
    }

    enum Outcome: Sendable {
        case collected(Handover)
        /// The client has left or stalled; `after` counts the bytes that it has sent.
        case abandoned(after: Int)
    }

    typealias Listener = @Sendable (StreamedEvent) -> Void

    private struct State: Sendable {
        var content: [UInt8] = []
        var spool: Spool?
        var received: Int = 0
        /// Bytes that count against the budget's memory.
        var charged: Int = 0
        var whenOver: (@Sendable (Outcome) -> Listener?)?
        var next: Listener?
    }

    /// Bytes of the largest body that stays in memory.
    private static let memoryLimit: Int = 16 << 20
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
            switch event {
            case .content(let bytes):
                state.received += bytes.count
                if let spool = state.spool { return spool.add(bytes[...]) }
                if state.whenOver != nil { return keep(bytes, &state) }
            case .end(let trailers):
                let hasLength: Bool = trailers == HeaderFields() && state.received > 0
                handOver(length: hasLength ? state.received : nil, &state)
                if let spool = state.spool { return spool.close(trailers: trailers) }
            case .left, .overdue:
                guard state.whenOver != nil else { break }
                if event == .overdue { client.perform(.respond(.bare(.requestTimeout))) }
                end(.abandoned(after: state.received), &state)
            case .taken: break
            }
            state.next?(event)
        }
    }

    private func keep(_ bytes: [UInt8], _ state: inout State) {
        state.content += bytes
        state.charged += bytes.count
        client.perform(.want(bytes.count))
        let isShort: Bool = budget.free.subtract(bytes.count, ordering: .relaxed).newValue < 0
        guard isShort || state.received > Self.memoryLimit else { return }
        guard budget.disk.share > 0 else { return handOver(length: nil, &state) }
        state.spool = Spool(on: budget.disk) { [weak self] in self?.receive(spooled: $0) }
        state.spool?.add(exchange(&state.content, with: [])[...])
        // The disk takes one piece while the next ones arrive.
        if !isShort { client.perform(.want(ProxyIngress.window)) }
    }

    private func receive(spooled event: Spool.Event) {
        state.withLock { state in
            switch event {
            case .room(let count):
                // The client has already been asked to follow up what came from memory.
                let freed: Int = min(count, state.charged)
                state.charged -= freed
                budget.free.add(freed, ordering: .relaxed)
                client.perform(.want(count - freed))
            case .full: handOver(length: nil, &state)
            case .content(let bytes): state.next?(.content(bytes))
            case .end(let trailers): state.next?(.end(trailers: trailers))
            case .failed: client.perform(.fail)
            }
        }
    }

    private func handOver(length: Int?, _ state: inout State) {
        guard state.whenOver != nil else { return }
        var handover: Handover =
            state.spool.map { Handover(client: client(through: $0)) }
            ?? Handover(client: client, content: state.content, wanted: Self.step)
        handover.length = length
        end(.collected(handover), &state)
    }

    /// The client, but with its body from `spool`.
    private func client(through spool: Spool) -> StreamedExchange {
        StreamedExchange { [client] actions in
            client.perform(
                actions.map { action in
                    guard case .want(let count) = action else { return action }
                    spool.want(count)
                    // Tells the connection that its request still makes progress.
                    return .want(0)
                }
            )
        }
    }

    private func end(_ outcome: Outcome, _ state: inout State) {
        state.content = []
        state.next = state.whenOver.take()?(outcome)
        budget.collecting.subtract(1, ordering: .relaxed)
    }
}
