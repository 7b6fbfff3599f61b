// SPDX-License-Identifier: Apache-2.0

import DequeModule
import HTTP1
import HTTPServer
import Reactor

/// Stands between a visitor and a request, and compresses the application's response.
final class GzipResponse: StreamedListener, StreamedClient {
    /// Bytes that are compressed in one step, in about a millisecond.
    fileprivate static let stepBytes: Int = 32 << 10

    private let wish: GzipWish
    private let isHead: Bool
    private let request: any StreamedListener
    private var client: (any StreamedClient)?
    /// `nil` unless content is being compressed.
    private var encoder: GzipQueue.Encoder?
    /// The content that waits for its step, and its end.
    private var backlog: Deque<ArraySlice<UInt8>> = []
    private var ending: StreamedExchange.Action?
    /// For each step whose output the client has not taken: its bytes after and before.
    private var untaken: Deque<(compressed: Int, plain: Int)> = []
    fileprivate var isQueued: Bool = false
    let loop: EventLoop

    /// Call this on the loop of the request.
    init(to visitor: Request, of request: any StreamedListener) {
        guard let loop = EventLoop.current else { preconditionFailure("a request outside a loop") }
        self.loop = loop
        wish = GzipWish(visitor.fields)
        isHead = visitor.method == .head
        self.request = request
    }

    // MARK: Towards the request

    var outlivesClient: Bool { request.outlivesClient }
    /// No content passes within the kernel, in either direction.
    var directSocket: Int32? { nil }

    func passed(_ count: Int) { request.passed(count) }

    func begin(with client: any StreamedClient) {
        self.client = client
        request.begin(with: self)
    }

    func receive(_ event: StreamedEvent) {
        switch event {
        case .taken(let count) where !untaken.isEmpty: return note(taken: count)
        case .left:
            encoder = nil
            backlog = []
        default: break
        }
        request.receive(event)
    }

    /// Reports the plain bytes of each step that has left, so that more may come.
    private func note(taken count: Int) {
        var rest: Int = count
        var plain: Int = 0
        while let first = untaken.first, first.compressed <= rest {
            rest -= first.compressed
            plain += untaken.removeFirst().plain
        }
        if !untaken.isEmpty { untaken[0].compressed -= rest }
        if plain > 0 { request.receive(.taken(plain)) }
    }

    // MARK: Towards the visitor

    var departure: ClientEnd? { client?.departure }
    var takesDirectContent: Bool { false }

    func flush() { client?.flush() }

    func perform(_ action: StreamedExchange.Action) {
        switch action {
        case .respond(var response) where response.isProxied:
            guard prepare(&response, length: response.body.count), let encoder = encoder.take()
            else {
                return client?.perform(.respond(response)) ?? ()
            }
            client?.perform(
                .respond(response.completed(by: encoder.gzip.compress(response.body[...], .finish)))
            )
        case .begin(var head, let length):
            let isCompressed: Bool = prepare(&head, length: length)
            client?.perform(.begin(head, length: isCompressed ? nil : length))
        case .write(let content) where encoder != nil:
            backlog.append(content)
            GzipQueue.of(loop).add(self)
        case .end(var trailers) where encoder != nil:
            for name in GzipWish.ofPlainContent { trailers.remove(name) }
            ending = .end(trailers: trailers)
            GzipQueue.of(loop).add(self)
        case .fail where encoder != nil:
            ending = action
            GzipQueue.of(loop).add(self)
        default: client?.perform(action)
        }
    }

    private func prepare(_ response: inout Response, length: Int?) -> Bool {
        var fields: HeaderFields = response.fields
        defer { response.fields = fields }
        return wish.apply(to: &fields, response.status, length: length) {
            if !isHead { encoder = GzipQueue.of(loop).makeEncoder() }
            return isHead || encoder != nil
        }
    }

    /// Compresses some content; returns whether more waits.
    ///
    /// The end of the backlog is flushed, so that no part of a stream waits for the next one.
    fileprivate func step() -> Bool {
        guard let gzip = encoder?.gzip else { return false }
        var content: [UInt8] = []
        while content.count < Self.stepBytes, let piece = backlog.popFirst() {
            let count: Int = min(piece.count, Self.stepBytes - content.count)
            content += piece.prefix(count)
            if count < piece.count { backlog.prepend(piece.dropFirst(count)) }
        }
        // Without gzip's trailer, the client sees that a response has broken off.
        let isWhole: Bool = if case .end = ending { true } else { false }
        let output = gzip.compress(
            content[...],
            !backlog.isEmpty ? .none : isWhole ? .finish : .sync
        )
        untaken.append((output.count, content.count))
        if output.isEmpty { note(taken: 0) } else { client?.perform(.write(output[...])) }
        guard backlog.isEmpty, let ending else { return !backlog.isEmpty }
        encoder = nil
        client?.perform(ending)
        return false
    }
}

/// Gives the responses of one loop their steps in turn, and only a few in one turn of the loop.
private final class GzipQueue: LoopGuest {
    /// An encoder that counts against the limit.
    final class Encoder {
        let gzip: GzipEncoder
        private let queue: GzipQueue

        fileprivate init(_ gzip: GzipEncoder, of queue: GzipQueue) {
            self.gzip = gzip
            self.queue = queue
            queue.encoders += 1
        }

        deinit { queue.encoders -= 1 }
    }

    private static let stepsPerTurn: Int = 2
    /// Further responses pass as they are.
    private static let encoderLimit: Int = 256

    private var waiting: Deque<GzipResponse> = []
    private var encoders: Int = 0
    private var isScheduled: Bool = false

    static func of(_ loop: EventLoop) -> GzipQueue {
        if let queue = loop.guest(GzipQueue.self) { return queue }
        let queue = GzipQueue()
        loop.host(queue)
        return queue
    }

    func makeEncoder() -> Encoder? {
        encoders < Self.encoderLimit ? GzipEncoder().map { Encoder($0, of: self) } : nil
    }

    func add(_ response: GzipResponse) {
        if !exchange(&response.isQueued, with: true) { waiting.append(response) }
        guard !exchange(&isScheduled, with: true) else { return }
        response.loop.schedule(at: response.loop.now, takeTurn)
    }

    private func takeTurn() {
        for _ in 0..<Self.stepsPerTurn {
            guard let response = waiting.popFirst() else { break }
            response.isQueued = false
            if response.step() { add(response) }
        }
        isScheduled = false
        if let next = waiting.first { add(next) }
    }

    func loopEnds() { waiting = [] }
}
