// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTP2
import Reactor
import TextForms

/// One request on a connection with HTTP/2, for the same handler as a request of HTTP/1.1.
///
/// While libnghttp2 reads or writes, the stream only takes note, and lists itself. `serve` then
/// tells its listener, so that no handler runs within a callback.
final class HTTP2Stream: Client {
    /// An upload waits behind the others of its connection for at most this times `bodyProgress`.
    private static let longestQueueing: Int = 20

    private let id: HTTP2Connection.StreamID
    private let session: HTTP2Session
    private let head: Head
    /// True until the request is admitted or refused; `metadata` is empty until then.
    private var isNew: Bool = true
    private var metadata = RequestMetadata(id: "")
    private var hasPermit: Bool = false
    /// Set from the admission until the response has ended or the client has gone; has a permit.
    private var exchange: StreamedRequest?

    /// The part of the body that the handler has not got, and its end.
    private var arrived: [UInt8] = []
    private var trailers: HeaderFields?
    /// Bytes of the body that the handler has asked for and not got; `nil` until it asks.
    private var credit: Int?
    /// The part of the connection's shared window that this stream has.
    private var extraWindow: Int = 0
    /// When the client last sent a byte of the body, or was asked for one.
    private var lastContent: Instant
    /// When any upload of the connection last got a byte, as of the last check of the deadlines.
    private var lastTurn: Instant = .origin
    /// Bytes of the response that are in no frame yet, and since when none has gone.
    private var unsent: Int = 0
    private var lastSent: Instant
    private var isReset: Bool = false
    private var isListed: Bool = false
    /// What the listener has not heard yet: the bytes that have gone, and the end of the stream.
    private var taken: Int = 0
    private var closing: ClientEnd?

    init(
        _ id: HTTP2Connection.StreamID,
        _ head: Head,
        hasBody: Bool,
        of session: HTTP2Session
    ) {
        self.id = id
        self.head = head
        self.session = session
        if !hasBody || head.length == .none { trailers = HeaderFields() }
        lastContent = session.server.loop.now
        lastSent = lastContent
    }

    private var server: ServerLoop { session.server }
    private var connection: HTTP2Connection { session.connection }
    private var now: Instant { server.loop.now }
    private var listener: (any ClientListener)? { exchange?.listener }
    var loop: EventLoop { server.loop }

    func list() { if !Swift.exchange(&isListed, with: true) { session.list(self) } }

    func serve() {
        isListed = false
        if Swift.exchange(&isNew, with: false) { admit() }
        deliver()
        let sent: Int = Swift.exchange(&taken, with: 0)
        if sent > 0 { listener?.clientTook(sent) }
        if let closing = closing.take() { return close(closing) }
        if sent == 0 { session.hasChanged(self) }
    }

    private func admit() {
        session.beginRequest()
        guard let reply = callHandler() else { return session.forget(id) }
        switch consume reply {
        case .now(let response):
            _ = takeArrived()
            respond(response, metadata)
        case .attach(let timeout, let listener):
            exchange = StreamedRequest(listener, timeout: timeout, at: now)
            listener.begin(with: self)
        }
    }

    /// Returns `nil` after a refusal.
    private func callHandler() -> StreamedReply? {
        let server: ServerLoop = server
        func refuse(_ cause: StreamReset) -> StreamedReply? {
            session.responder.refuse(id, head, cause)
            return nil
        }
        guard !head.fields.logsInConnection else { return refuse(.needsHTTP1) }
        guard !session.permits.areUsedUp else {
            server.counters.count { $0.http2StreamsRefused += 1 }
            return refuse(.refused)
        }
        var routed: RoutedRequest?
        var handler: StreamedHandler?
        if let sole = server.sole {
            handler = sole.handler
            metadata = server.begin(head, at: sole)
        } else {
            let dispatch: RoutedRequest = server.dispatch(head, from: session.socket)
            if case .pass(let streamed) = dispatch.step { handler = streamed }
            (routed, metadata) = (dispatch, server.begin(dispatch))
        }
        guard let handler else {
            server.countDeparture(metadata)
            return refuse(.needsHTTP1)
        }
        if let problem = session.permits.take() {
            server.counters.count { $0.http2StreamsRefused += 1 }
            session.responder.refuse(id, RequestSummary(head), with: problem, metadata)
            return nil
        }
        hasPermit = true
        return handler(
            Request(head, routed, body: [], id: metadata.id, from: session.source),
            RemoteClient(server: server.mailbox, session: session.socket.id, request: UInt64(id))
        )
    }

    // MARK: The request's body

    func receive(_ content: borrowing Span<UInt8>) {
        guard isNew || exchange != nil else { return }
        arrived.append(contentsOf: content)
        session.heldBytes += content.count
        lastContent = now
        list()
    }

    func receive(trailers: HeaderFields) {
        self.trailers = trailers
        list()
    }

    /// Passes on as much of the body as the listener has asked for.
    private func deliver() {
        guard let listener = exchange?.listener else { return }
        if let wanted = credit, wanted > 0, !arrived.isEmpty {
            let content: [UInt8] = takeArrived()
            credit = wanted - content.count
            connection.consume(content.count, of: id)
            exchange?.progress(at: now)
            listener.clientSent(content)
        }
        guard arrived.isEmpty, let trailers, exchange?.hasEnded == false,
            credit != nil || head.length == .none
        else { return }
        exchange?.hasEnded = true
        exchange?.progress(at: now)
        listener.clientEnded(trailers: trailers)
    }

    private func takeArrived() -> [UInt8] {
        session.heldBytes -= arrived.count
        return Swift.exchange(&arrived, with: [])
    }

    func want(_ count: Int) {
        exchange?.progress(at: now)
        guard exchange != nil, count > 0 else { return }
        let former: Int = credit ?? 0
        if credit == nil, head.expectsContinue, trailers == nil, exchange?.hasBegun == false {
            connection.sendContinue(on: id)
        }
        if former <= 0 { lastContent = now }
        credit = former + count
        if trailers == nil { widenWindow() }
        if !arrived.isEmpty || trailers != nil { list() }
        session.hasChanged(self)
    }

    /// Takes up to half of the shared window, so that each further upload finds some.
    ///
    /// An upload that has come late takes more once the earlier ones have ended.
    private func widenWindow() {
        let length: Int = if case .bytes(let count) = head.length { count } else { .max }
        let share: Int = min(length, (session.freeWindow + extraWindow) / 2)
        guard share > HTTP2Limits.firstWindow, share >= 2 * extraWindow else { return }
        session.freeWindow -= share - extraWindow
        extraWindow = share
        connection.setWindow(of: id, to: HTTP2Limits.firstWindow + extraWindow)
    }

    // MARK: The response

    func respond(_ response: Response) {
        guard exchange?.hasBegun == false else { return fail() }
        exchange = nil
        respond(response, metadata)
        session.hasChanged(self)
    }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        guard exchange?.hasBegun == false else { return fail() }
        exchange = nil
        if begin(head, length: content.count) {
            send(content)
            connection.end(id, trailers: HeaderFields())
        }
        session.hasChanged(self)
    }

    func begin(_ head: Head) -> Bool {
        guard exchange?.hasBegun == false else { return false }
        if begin(head, length: head.length.count) {
            exchange?.beginResponse()
        } else {
            exchange = nil
        }
        session.hasChanged(self)
        return exchange != nil
    }

    /// No request over HTTP/2 offers another protocol.
    func upgrade(_ head: Head, idle: Duration) { fail() }

    func write(_ content: borrowing Span<UInt8>) {
        guard exchange?.hasBegun == true else { return }
        send(content)
        session.hasChanged(self)
    }

    func passed(_ count: Int) {}

    func end(trailers: HeaderFields) {
        guard exchange?.hasBegun == true else { return fail() }
        exchange = nil
        connection.end(id, trailers: trailers)
        session.hasChanged(self)
    }

    func fail() {
        guard let former = exchange.take() else { return }
        if former.hasBegun {
            connection.breakOff(id)
        } else {
            server.countDeparture(metadata)
            reset(.cancelled, .stopped)
        }
        session.hasChanged(self)
    }

    /// The frames of all streams are written together, at the end of the turn.
    func flush() {}

    private func begin(_ response: Head, length: Int?) -> Bool {
        session.responder.begin(response, length: length, to: head.method, on: id, metadata)
    }

    private func respond(_ response: Response, _ metadata: RequestMetadata) {
        guard session.responder.respond(response, to: head.method, on: id, metadata) else { return }
        unsent = response.body.count
        lastSent = now
    }

    private func send(_ content: borrowing Span<UInt8>) {
        if unsent == 0 { lastSent = now }
        unsent += content.count
        connection.write(content, on: id)
    }

    func noteSent(_ count: Int) {
        unsent -= count
        lastSent = now
        guard exchange != nil else { return }
        taken += count
        list()
    }

    // MARK: Time, and the end

    var nextDeadline: Instant? {
        guard !isReset else { return nil }
        let limits: HTTPLimits = server.limits.values
        var next: Instant = exchange?.deadline ?? .distantFuture
        if unsent > 0 { next = min(next, lastSent + limits.writeStall) }
        if isAwaitingContent { next = min(next, contentDeadline) }
        return next == .distantFuture ? nil : next
    }

    private var isAwaitingContent: Bool { exchange != nil && trailers == nil && credit ?? 0 > 0 }

    private var contentDeadline: Instant {
        let limit: Duration = server.limits.values.bodyProgress
        return min(max(lastContent, lastTurn) + limit, lastContent + limit * Self.longestQueueing)
    }

    func endWhatIsOverdue() {
        guard !isReset else { return }
        // On a slow link, a stream's turn can be minutes away while the connection makes progress.
        lastTurn = session.lastContent
        if unsent > 0, connection.hasWindow(for: id) { lastSent = max(lastSent, session.lastSent) }
        let limits: HTTPLimits = server.limits.values
        if unsent > 0, lastSent + limits.writeStall <= now {
            server.counters.count { $0.writeStalls += 1 }
            return reset(.cancelled, .notReading)
        }
        guard isAwaitingContent, contentDeadline <= now else {
            let (now, awaitsContent): (Instant, Bool) = (now, isAwaitingContent)
            return exchange?.isOverdue(at: now, awaitsContent: awaitsContent) == true
                ? cutOff() : ()
        }
        guard exchange?.hasBegun == false else { return reset(.cancelled, .stalled) }
        leave(.stalled)
        let metadata: RequestMetadata = server.begin(refusing: .timeout, of: session.socket.peer)
        respond(server.router.problem(ServerProblem(.timeout)), metadata)
    }

    /// Has the listener end the request now.
    func cutOff() {
        exchange?.deadline = nil
        listener?.clientIsOverdue()
    }

    /// Resets the stream if its client may not make the request any more.
    func readmit() {
        guard exchange != nil, metadata.refusal(by: server.router, of: session.socket.peer) != nil
        else { return }
        reset(.cancelled, .excluded)
    }

    private func reset(_ cause: StreamReset, _ departure: ClientEnd) {
        isReset = true
        connection.reset(id, cause)
        leave(departure)
    }

    func noteClose(_ departure: ClientEnd) {
        guard exchange != nil else { return close(departure) }
        closing = departure
        list()
    }

    /// Ends the stream; its handler may go on with what has arrived.
    func close(_ departure: ClientEnd) {
        isNew = false
        leave(departure)
        if Swift.exchange(&hasPermit, with: false) { session.permits.release() }
        _ = takeArrived()
        session.freeWindow += Swift.exchange(&extraWindow, with: 0)
    }

    private func leave(_ departure: ClientEnd) {
        if listener?.outlivesClient == true {
            credit = .max
            deliver()
        }
        guard let former = exchange.take() else { return }
        if !former.hasBegun { server.countDeparture(metadata) }
        hasPermit = false
        let permit = StreamPermits.Remainder(of: session.permits)
        former.listener.clientLeft(ClientDeparture(departure, charges: [permit]))
    }
}
