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
    /// Smaller pieces are counted only at the end of the turn, with all of their connection.
    private static let countedBytes: Int = 8 << 10

    /// All that belongs to one request, so that nothing of it can reach the next.
    private struct State {
        var id: HTTP2Connection.StreamID = 0
        var head = Head()
        /// True until the request is admitted or refused; `metadata` is empty until then.
        var isNew: Bool = true
        var metadata = RequestMetadata(id: "")
        var hasPermit: Bool = false
        /// Set from the admission until the response has ended or the client has gone.
        var exchange: StreamedRequest?

        /// The part of the body that the handler has not got, and its end.
        var arrived: [UInt8] = []
        var trailers: HeaderFields?
        /// Bytes of the body that the handler has asked for and not got; `nil` until it asks.
        var credit: Int?
        /// The part of the connection's shared window that this stream has.
        var extraWindow: Int = 0
        /// When the client last sent a byte of the body, or was asked for one.
        var lastContent: Instant = .origin
        /// When any upload of the connection last got a byte, as of the last look at deadlines.
        var lastTurn: Instant = .origin
        /// Bytes of the response that are in no frame yet, and since when none has gone.
        var unsent: Int = 0
        var lastSent: Instant = .origin
        var isReset: Bool = false
        var isListed: Bool = false
        /// What the listener has not heard yet: the bytes that have gone, and the stream's end.
        var taken: Int = 0
        var closing: ClientEnd?
    }

    private let session: HTTP2Session
    private var state = State()

    init(of session: HTTP2Session) { self.session = session }

    func open(_ id: HTTP2Connection.StreamID, _ head: Head, hasBody: Bool) {
        (state.id, state.head, state.lastContent, state.lastSent) = (id, head, now, now)
        if !hasBody || head.length == .none { state.trailers = HeaderFields() }
    }

    /// Forgets a closed request.
    func clear() {
        server.spareFields.keep(state.head)
        state = State()
    }

    private var server: ServerLoop { session.server }
    private var connection: HTTP2Connection { session.connection }
    private var now: Instant { server.loop.now }
    private var listener: (any ClientListener)? { state.exchange?.listener }
    var loop: EventLoop { server.loop }

    func list() { if !Swift.exchange(&state.isListed, with: true) { session.list(self) } }

    func serve() {
        state.isListed = false
        if Swift.exchange(&state.isNew, with: false) { admit() }
        deliver()
        let sent: Int = Swift.exchange(&state.taken, with: 0)
        if sent > 0 { listener?.clientTook(sent) }
        if let closing = state.closing.take() { return close(closing) }
        if sent == 0 { session.hasChanged(self) }
    }

    private func admit() {
        session.beginRequest()
        guard let reply = callHandler() else { return session.forget(state.id) }
        switch consume reply {
        case .now(let response):
            _ = takeArrived()
            respond(response, state.metadata)
        case .attach(let timeout, let listener):
            state.exchange = StreamedRequest(listener, timeout: timeout, at: now)
            listener.begin(with: self)
        }
    }

    /// Returns `nil` after a refusal.
    private func callHandler() -> StreamedReply? {
        let server: ServerLoop = server
        func refuse(_ cause: StreamReset) -> StreamedReply? {
            session.responder.refuse(state.id, state.head, cause)
            return nil
        }
        guard !state.head.fields.logsInConnection else { return refuse(.needsHTTP1) }
        guard !session.permits.areUsedUp else {
            server.counters.count { $0.http2StreamsRefused += 1 }
            return refuse(.refused)
        }
        var routed: RoutedRequest?
        var handler: StreamedHandler?
        if let sole = server.sole {
            handler = sole.handler
            state.metadata = server.begin(state.head, at: sole)
        } else {
            let dispatch: RoutedRequest = server.dispatch(state.head, from: session.socket)
            if case .pass(let streamed) = dispatch.step { handler = streamed }
            (routed, state.metadata) = (dispatch, server.begin(dispatch))
        }
        guard let handler else {
            server.countDeparture(state.metadata)
            return refuse(.needsHTTP1)
        }
        if let problem = session.permits.take() {
            server.counters.count { $0.http2StreamsRefused += 1 }
            session.responder.refuse(
                state.id,
                RequestSummary(state.head),
                with: problem,
                state.metadata
            )
            return nil
        }
        state.hasPermit = true
        return handler(
            Request(state.head, routed, body: [], id: state.metadata.id, from: session.source),
            RemoteClient(
                server: server.mailbox,
                session: session.socket.id,
                request: UInt64(state.id)
            )
        )
    }

    // MARK: The request's body

    func receive(_ content: borrowing Span<UInt8>) {
        guard state.isNew || state.exchange != nil else { return }
        state.arrived.append(contentsOf: content)
        session.heldBytes += content.count
        state.lastContent = now
        list()
    }

    func receive(trailers: HeaderFields) {
        state.trailers = trailers
        list()
    }

    /// Passes on as much of the body as the listener has asked for.
    private func deliver() {
        guard let listener = state.exchange?.listener else { return }
        if let wanted = state.credit, wanted > 0, !state.arrived.isEmpty {
            let content: [UInt8] = takeArrived()
            state.credit = wanted - content.count
            connection.consume(content.count, of: state.id)
            state.exchange?.progress(at: now)
            listener.clientSent(content)
        }
        guard state.arrived.isEmpty, let trailers = state.trailers,
            state.exchange?.hasEnded == false,
            state.credit != nil || state.head.length == .none
        else { return }
        state.exchange?.hasEnded = true
        state.exchange?.progress(at: now)
        listener.clientEnded(trailers: trailers)
    }

    private func takeArrived() -> [UInt8] {
        session.heldBytes -= state.arrived.count
        return Swift.exchange(&state.arrived, with: [])
    }

    func want(_ count: Int) {
        state.exchange?.progress(at: now)
        guard state.exchange != nil, count > 0 else { return }
        let former: Int = state.credit ?? 0
        if state.credit == nil, state.head.expectsContinue, state.trailers == nil,
            state.exchange?.hasBegun == false
        {
            connection.sendContinue(on: state.id)
        }
        if former <= 0 { state.lastContent = now }
        state.credit = former + count
        if state.trailers == nil { widenWindow() }
        if !state.arrived.isEmpty || state.trailers != nil { list() }
        session.hasChanged(self)
    }

    /// Takes up to half of the shared window, so that each further upload finds some.
    ///
    /// An upload that has come late takes more once the earlier ones have ended.
    private func widenWindow() {
        let length: Int = if case .bytes(let count) = state.head.length { count } else { .max }
        let share: Int = min(length, (session.freeWindow + state.extraWindow) / 2)
        guard share > HTTP2Limits.firstWindow, share >= 2 * state.extraWindow else { return }
        session.freeWindow -= share - state.extraWindow
        state.extraWindow = share
        connection.setWindow(of: state.id, to: HTTP2Limits.firstWindow + state.extraWindow)
    }

    // MARK: The response

    func respond(_ response: Response) {
        guard state.exchange?.hasBegun == false else { return fail() }
        state.exchange = nil
        respond(response, state.metadata)
        session.hasChanged(self)
    }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        guard state.exchange?.hasBegun == false else { return fail() }
        state.exchange = nil
        if begin(head, length: content.count) {
            send(content)
            connection.end(state.id, trailers: HeaderFields())
        }
        session.hasChanged(self)
    }

    func begin(_ head: Head) -> Bool {
        guard state.exchange?.hasBegun == false else { return false }
        if begin(head, length: head.length.count) {
            state.exchange?.beginResponse()
        } else {
            state.exchange = nil
        }
        session.hasChanged(self)
        return state.exchange != nil
    }

    /// No request over HTTP/2 offers another protocol.
    func upgrade(_ head: Head, idle: Duration) { fail() }

    func write(_ content: borrowing Span<UInt8>) {
        guard state.exchange?.hasBegun == true else { return }
        send(content)
        session.hasChanged(self)
    }

    func passed(_ count: Int) {}

    func end(trailers: HeaderFields) {
        guard state.exchange?.hasBegun == true else { return fail() }
        state.exchange = nil
        connection.end(state.id, trailers: trailers)
        session.hasChanged(self)
    }

    func fail() {
        guard let former = state.exchange.take() else { return }
        if former.hasBegun {
            connection.breakOff(state.id)
        } else {
            server.countDeparture(state.metadata)
            reset(.cancelled, .stopped)
        }
        session.hasChanged(self)
    }

    /// The frames of all streams are written together, at the end of the turn.
    func flush() {}

    private func begin(_ response: Head, length: Int?) -> Bool {
        session.responder.begin(
            response,
            length: length,
            to: state.head.method,
            on: state.id,
            state.metadata
        )
    }

    private func respond(_ response: Response, _ metadata: RequestMetadata) {
        guard session.responder.respond(response, to: state.head.method, on: state.id, metadata)
        else { return }
        state.unsent = response.body.count
        state.lastSent = now
    }

    private func send(_ content: borrowing Span<UInt8>) {
        if state.unsent == 0 { state.lastSent = now }
        state.unsent += content.count
        if content.count > Self.countedBytes {
            server.slowReaders.add(content.count, for: session.socket.id, at: now)
        }
        connection.write(content, on: state.id)
    }

    func noteSent(_ count: Int) {
        state.unsent -= count
        state.lastSent = now
        guard state.exchange != nil else { return }
        state.taken += count
        list()
    }

    // MARK: Time, and the end

    var nextDeadline: Instant? {
        guard !state.isReset else { return nil }
        let limits: HTTPLimits = server.limits.values
        var next: Instant = state.exchange?.deadline ?? .distantFuture
        if state.unsent > 0 { next = min(next, state.lastSent + limits.writeStall) }
        if isAwaitingContent { next = min(next, contentDeadline) }
        return next == .distantFuture ? nil : next
    }

    private var isAwaitingContent: Bool {
        state.exchange != nil && state.trailers == nil && state.credit ?? 0 > 0
    }

    private var contentDeadline: Instant {
        let limit: Duration = server.limits.values.bodyProgress
        return min(
            max(state.lastContent, state.lastTurn) + limit,
            state.lastContent + limit * Self.longestQueueing
        )
    }

    func endWhatIsOverdue() {
        guard !state.isReset else { return }
        // On a slow link, a stream's turn can be minutes away while the connection makes progress.
        state.lastTurn = session.lastContent
        if state.unsent > 0, connection.hasWindow(for: state.id) {
            state.lastSent = max(state.lastSent, session.lastSent)
        }
        let limits: HTTPLimits = server.limits.values
        if state.unsent > 0, state.lastSent + limits.writeStall <= now {
            server.counters.count { $0.writeStalls += 1 }
            return reset(.cancelled, .notReading)
        }
        guard isAwaitingContent, contentDeadline <= now else {
            let (now, awaitsContent): (Instant, Bool) = (now, isAwaitingContent)
            return state.exchange?.isOverdue(at: now, awaitsContent: awaitsContent) == true
                ? cutOff() : ()
        }
        guard state.exchange?.hasBegun == false else { return reset(.cancelled, .stalled) }
        leave(.stalled)
        let metadata: RequestMetadata = server.begin(refusing: .timeout, of: session.socket.peer)
        respond(server.router.problem(ServerProblem(.timeout)), metadata)
    }

    /// Has the listener end the request now.
    func cutOff() {
        state.exchange?.deadline = nil
        listener?.clientIsOverdue()
    }

    /// Resets the stream if its client may not make the request any more.
    func readmit() {
        guard state.exchange != nil,
            state.metadata.refusal(by: server.router, of: session.socket.peer) != nil
        else { return }
        reset(.cancelled, .excluded)
    }

    private func reset(_ cause: StreamReset, _ departure: ClientEnd) {
        state.isReset = true
        connection.reset(state.id, cause)
        leave(departure)
    }

    func noteClose(_ departure: ClientEnd) {
        guard state.exchange != nil else { return close(departure) }
        state.closing = departure
        list()
    }

    /// Ends the stream; its handler may go on with what has arrived.
    func close(_ departure: ClientEnd) {
        state.isNew = false
        leave(departure)
        if Swift.exchange(&state.hasPermit, with: false) { session.permits.release() }
        _ = takeArrived()
        session.freeWindow += Swift.exchange(&state.extraWindow, with: 0)
    }

    private func leave(_ departure: ClientEnd) {
        if listener?.outlivesClient == true {
            state.credit = .max
            deliver()
        }
        guard let former = state.exchange.take() else { return }
        if !former.hasBegun { server.countDeparture(state.metadata) }
        state.hasPermit = false
        let permit = StreamPermits.Remainder(of: session.permits)
        former.listener.clientLeft(ClientDeparture(departure, charges: [permit]))
    }
}
