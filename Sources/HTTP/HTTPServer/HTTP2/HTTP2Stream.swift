// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTP2
import Reactor

/// One request on a connection with HTTP/2, for the same handler as a request of HTTP/1.1.
final class HTTP2Stream: ExchangeOwner {
    /// An upload waits behind the others of its connection for at most this times `bodyProgress`.
    private static let longestQueueing: Int = 20

    private let id: HTTP2Connection.StreamID
    private let session: HTTP2Session
    private let head: RequestHead
    private let permit: StreamPermit
    /// `nil` once the response has ended, or the client has gone.
    private(set) var exchange: ActiveExchange? { didSet { oldValue?.detach() } }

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

    init(
        _ id: HTTP2Connection.StreamID,
        _ head: RequestHead,
        of session: HTTP2Session,
        _ permit: StreamPermit
    ) {
        self.id = id
        self.head = head
        self.session = session
        self.permit = permit
        lastContent = session.server.loop.now
        lastSent = lastContent
    }

    private var server: ServerLoop { session.server }
    private var connection: HTTP2Connection { session.connection }
    private var now: Instant { server.loop.now }

    func begin(_ reply: consuming StreamedReply, _ metadata: RequestMetadata, hasBody: Bool) {
        if !hasBody || head.length == .none { trailers = HeaderFields() }
        switch consume reply {
        case .now(let response): respond(response, metadata)
        case .open(let timeout, let receive):
            begin(.attach(timeout: timeout, ClosureListener(receive)), metadata, hasBody: hasBody)
        case .attach(let timeout, let listener):
            let exchange = ActiveExchange(
                of: self,
                on: server,
                listener,
                metadata,
                timeout: timeout
            )
            exchange.permit = permit
            self.exchange = exchange
            listener.begin(with: exchange)
            deliver()
        }
    }

    // MARK: The request's body

    func receive(_ content: [UInt8]) {
        guard exchange != nil else { return }
        if arrived.isEmpty { arrived = content } else { arrived += content }
        session.heldBytes += content.count
        lastContent = now
        deliver()
    }

    func receive(trailers: HeaderFields) {
        self.trailers = trailers
        deliver()
    }

    private func deliver() {
        guard let exchange else { return }
        if let wanted = credit, wanted > 0, !arrived.isEmpty {
            let content: [UInt8] = takeArrived()
            credit = wanted - content.count
            connection.consume(content.count, of: id)
            exchange.progress(at: now)
            exchange.receive(.content(content))
        }
        guard arrived.isEmpty, let trailers, !exchange.hasEnded,
            credit != nil || head.length == .none
        else { return }
        exchange.hasEnded = true
        exchange.progress(at: now)
        exchange.receive(.end(trailers: trailers))
    }

    private func takeArrived() -> [UInt8] {
        session.heldBytes -= arrived.count
        return Swift.exchange(&arrived, with: [])
    }

    private func want(_ count: Int) {
        guard count > 0 else { return }
        let former: Int = credit ?? 0
        if credit == nil, head.expectsContinue, trailers == nil, exchange?.hasBegun == false {
            connection.sendContinue(on: id)
        }
        if former <= 0 { lastContent = now }
        credit = former + count
        if trailers == nil { widenWindow() }
        deliver()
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

    var takesDirectContent: Bool { false }
    var directSocket: Int32? { nil }

    func perform(_ entries: ArraySlice<ActionQueue.Entry>, of exchange: ActiveExchange) {
        exchange.progress(at: now)
        for index in entries.indices where exchange === self.exchange {
            apply(entries[index].action, exchange)
        }
        session.hasChanged(self)
    }

    private func apply(_ action: StreamedExchange.Action, _ exchange: ActiveExchange) {
        switch action {
        case .want(let count): want(count)
        case .respond(let response) where !exchange.hasBegun:
            self.exchange = nil
            respond(response, exchange.metadata)
        case .begin(var response, let length) where !exchange.hasBegun:
            exchange.hasBegun = true
            exchange.deadline = nil
            response.isProxied = true
            let hasContent: Bool = session.responder.begin(
                response,
                length: length,
                to: head.method,
                on: id,
                exchange.metadata
            )
            if !hasContent { self.exchange = nil }
        case .write(let content) where exchange.hasBegun:
            write(content)
        case .end(let trailers) where exchange.hasBegun:
            self.exchange = nil
            connection.end(id, trailers: trailers)
        case .begin, .write, .passed: break
        case .respond, .end, .fail, .upgrade:
            guard exchange.hasBegun else { return reset(.cancelled, .stopped) }
            self.exchange = nil
            connection.breakOff(id)
        }
    }

    private func respond(_ response: Response, _ metadata: RequestMetadata) {
        guard session.responder.respond(response, to: head.method, on: id, metadata) else { return }
        unsent = response.body.count
        lastSent = now
    }

    private func write(_ content: ArraySlice<UInt8>) {
        if unsent == 0 { lastSent = now }
        unsent += content.count
        connection.write(content, on: id)
    }

    func noteSent(_ count: Int) {
        unsent -= count
        lastSent = now
        exchange?.receive(.taken(count))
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

    var isAwaitingContent: Bool { exchange != nil && trailers == nil && credit ?? 0 > 0 }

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
            return exchange?.checkDeadline(at: now) ?? ()
        }
        guard exchange?.hasBegun == false else { return reset(.cancelled, .stalled) }
        leave(.stalled)
        let metadata: RequestMetadata = server.begin(refusing: .timeout, of: session.socket.peer)
        respond(server.router.problem(ServerProblem(.timeout)), metadata)
    }

    func reset(_ cause: StreamReset, _ departure: ClientEnd) {
        isReset = true
        connection.reset(id, cause)
        leave(departure)
    }

    /// Ends the stream; its handler may go on with what has arrived.
    func close(_ departure: ClientEnd) {
        leave(departure)
        _ = takeArrived()
        session.freeWindow += Swift.exchange(&extraWindow, with: 0)
    }

    private func leave(_ departure: ClientEnd) {
        guard let exchange else { return }
        if exchange.listener?.outlivesClient == true {
            credit = .max
            deliver()
        }
        if !exchange.hasBegun { server.countDeparture(exchange.metadata) }
        exchange.leave(departure)
        self.exchange = nil
    }
}
