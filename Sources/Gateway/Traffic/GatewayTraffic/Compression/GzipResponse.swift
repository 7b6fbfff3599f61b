// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import HTTP1
import HTTPServer
import Reactor
import TextForms

/// Stands between a visitor and a request, and compresses the application's response.
final class GzipResponse: ClientListener, ClientWrapper {
    private enum Ending {
        case whole(trailers: HeaderFields)
        case broken
    }

    /// Bytes that are compressed in one step, in about a quarter of a millisecond.
    fileprivate static let stepBytes: Int = 32 << 10

    private let wish: GzipWish
    private let isHead: Bool
    private let request: any ClientListener
    var client: (any Client)?
    /// `nil` unless content is being compressed.
    private var encoder: GzipQueue.Encoder?
    /// The content that waits for its step, and its end.
    private var backlog: Deque<ArraySlice<UInt8>> = []
    private var ending: Ending?
    /// A short response that waits for its step, and has no encoder yet.
    private var whole: (head: Head, content: [UInt8])?
    private var charge = ResponseMemory.Charge()
    /// For each step whose output the client has not taken: its bytes after and before.
    private var untaken: Deque<(compressed: Int, plain: Int)> = []
    fileprivate var isQueued: Bool = false
    let loop: EventLoop

    /// Call this on the loop of the request.
    init(to visitor: Request, of request: any ClientListener) {
        guard let loop = EventLoop.current else { preconditionFailure("a request outside a loop") }
        self.loop = loop
        wish = GzipWish(visitor.fields)
        isHead = visitor.method == .head
        self.request = request
    }

    // MARK: Towards the request

    var outlivesClient: Bool { request.outlivesClient }

    func begin(with client: any Client) {
        self.client = client
        request.begin(with: self)
    }

    func clientSent(_ content: [UInt8]) { request.clientSent(content) }
    func clientEnded(trailers: HeaderFields) { request.clientEnded(trailers: trailers) }
    func clientTook(_ count: Int) {
        untaken.isEmpty ? request.clientTook(count) : note(taken: count)
    }
    func clientIsOverdue() { request.clientIsOverdue() }

    func clientLeft(_ departure: ClientDeparture) {
        (client, encoder, backlog, whole) = (nil, nil, [], nil)
        request.clientLeft(departure)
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
        if plain > 0 { request.clientTook(plain) }
    }

    // MARK: Towards the visitor

    var takesDirectContent: Bool { encoder == nil && client?.takesDirectContent == true }
    var directSocket: Int32? { encoder == nil ? client?.directSocket : nil }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        guard content.count >= GzipWish.leastBytes, GzipWish.hasText(head.fields),
            !ResponseMemory.shared.isScarce, !GzipQueue.of(loop).admits(content.count, at: loop.now)
        else { return respondNow(head, content: content) }
        whole = (head, Array(content))
        charge.set(content.count)
        GzipQueue.of(loop).add(self)
    }

    private func respondNow(_ head: Head, content: borrowing Span<UInt8>) {
        var head: Head = head
        guard prepare(&head, length: content.count), let encoder = encoder.take() else {
            return takeClient()?.respond(head, content: content) ?? ()
        }
        let compressed: [UInt8] = encoder.gzip.compress(content, .finish)
        takeClient()?.respond(head, content: compressed.span)
    }

    func begin(_ head: Head) -> Bool {
        var head: Head = head
        if prepare(&head, length: head.length.count) { head.length = .chunked }
        return passOn(head)
    }

    func write(_ content: borrowing Span<UInt8>) {
        guard encoder != nil else { return client?.write(content) ?? () }
        backlog.append(Array(content)[...])
        GzipQueue.of(loop).add(self)
    }

    func end(trailers: HeaderFields) {
        guard encoder != nil else { return takeClient()?.end(trailers: trailers) ?? () }
        var kept: HeaderFields = trailers
        for name in GzipWish.ofPlainContent { kept.remove(name) }
        ending = .whole(trailers: kept)
        GzipQueue.of(loop).add(self)
    }

    func fail() {
        guard encoder != nil else { return takeClient()?.fail() ?? () }
        ending = .broken
        GzipQueue.of(loop).add(self)
    }

    private func prepare(_ head: inout Head, length: Int?) -> Bool {
        let status: HTTPStatus = head.status
        var compresses: Bool = false
        head.changeFields { fields in
            compresses = wish.apply(to: &fields, status, length: length) {
                if !isHead { encoder = GzipQueue.of(loop).makeEncoder() }
                return isHead || encoder != nil
            }
        }
        return compresses
    }

    /// Compresses some content; returns whether more waits.
    ///
    /// The end of the backlog is flushed, so that no part of a stream waits for the next one.
    fileprivate func step() -> Bool {
        if let (head, content) = whole.take() { respondNow(head, content: content.span) }
        charge.set(0)
        guard let gzip = encoder?.gzip else { return false }
        var content: [UInt8] = []
        while content.count < Self.stepBytes, let piece = backlog.popFirst() {
            let count: Int = min(piece.count, Self.stepBytes - content.count)
            content += piece.prefix(count)
            if count < piece.count { backlog.prepend(piece.dropFirst(count)) }
        }
        // Without gzip's trailer, the client sees that a response has broken off.
        let isWhole: Bool = if case .whole = ending { true } else { false }
        let output = gzip.compress(
            content.span,
            !backlog.isEmpty ? .none : isWhole ? .finish : .sync
        )
        untaken.append((output.count, content.count))
        if output.isEmpty { note(taken: 0) } else { client?.write(output.span) }
        guard backlog.isEmpty, let ending else { return !backlog.isEmpty }
        encoder = nil
        if case .whole(let trailers) = ending { end(trailers: trailers) } else { fail() }
        return false
    }
}

/// Gives the responses of one loop their steps in turn, and only a few in one turn of the loop.
private final class GzipQueue: LoopGuest {
    /// An encoder that counts against the limit.
    final class Encoder {
        let gzip: GzipEncoder
        private let queue: GzipQueue
        private var charge = ResponseMemory.Charge()

        fileprivate init(_ gzip: GzipEncoder, of queue: GzipQueue) {
            self.gzip = gzip
            self.queue = queue
            queue.encoders += 1
            charge.set(GzipEncoder.bytes)
        }

        deinit {
            queue.encoders -= 1
            if queue.spares.count < GzipQueue.spareLimit { queue.spares.append(gzip) }
        }
    }

    private static let stepsPerTurn: Int = 2
    /// Further responses pass as they are.
    private static let encoderLimit: Int = 256

    /// New memory for each response would take longer than its compression.
    private static let spareLimit: Int = 4

    private var spares: [GzipEncoder] = []
    private var waiting: Deque<GzipResponse> = []
    private var encoders: Int = 0
    private var isScheduled: Bool = false
    /// The latest turn of the loop, and the bytes that it has compressed without the queue.
    private var turn: (time: Instant, bytes: Int) = (.origin, 0)

    static func of(_ loop: EventLoop) -> GzipQueue {
        if let queue = loop.guest(GzipQueue.self) { return queue }
        let queue = GzipQueue()
        loop.host(queue)
        return queue
    }

    func makeEncoder() -> Encoder? {
        guard encoders < Self.encoderLimit, !ResponseMemory.shared.isScarce else { return nil }
        let spare: GzipEncoder? = spares.popLast()
        spare?.reset()
        return Encoder(spare ?? GzipEncoder(), of: self)
    }

    /// Whether a short response may be compressed at once.
    func admits(_ bytes: Int, at now: Instant) -> Bool {
        if turn.time != now { turn = (now, 0) }
        defer { turn.bytes += bytes }
        return turn.bytes < Self.stepsPerTurn * GzipResponse.stepBytes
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
