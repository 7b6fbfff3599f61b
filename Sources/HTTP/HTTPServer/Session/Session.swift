// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor
import Synchronization
import TLS

/// One connection of the server with HTTP/1.1: its state, and its current request.
final class Session: ServedConnection, DeadlineHandler {
    /// Most pipelined requests in one turn, so that one client does not hold up the others.
    private static let requestsPerTurn: Int = 16

    let socket: ClientSocket
    /// The loop, which keeps the session until it is closed.
    let server: ServerLoop
    var connection: ServerConnection
    /// The number of the current request.
    private(set) var requestNumber: UInt64 = 0
    /// The route of the request whose body is arriving.
    private var dispatch: RoutedRequest?
    /// What that body counts towards `HTTPLimits.arrivingBytes`.
    private var arrivingBytes: Int = 0 {
        didSet { server.counters.arrivingBytes.add(arrivingBytes - oldValue, ordering: .relaxed) }
    }
    // At most one of the next three, which belong to the current request, is set.
    private(set) var pending: PendingReply?
    var stream: ActiveStream?
    var exchange: StreamedRequest?
    /// Set together with `exchange`.
    var exchangeMetadata: RequestMetadata?
    private var knownSource: RequestSource?
    /// `Response.whenLost` of the responses that the client may not have yet.
    var undelivered: [@Sendable () -> Void] = []
    // The flags stand together: between other properties, each would take eight bytes.
    /// Whether the session is in the `WakeQueue`.
    var isInRound = false
    /// Whether it has been counted that pipelined requests wait now.
    var isHeldBack = false
    /// Whether the limit that closes the connection has been counted.
    var isEndCounted = false
    private(set) var isClosed = false
    /// Whether a call of the listener waits for `flush`, and whether that follows in this turn.
    var isChanged: Bool = false
    var isScheduled: Bool = false

    init(_ socket: ClientSocket, server: ServerLoop) {
        self.socket = socket
        self.server = server
        connection = ServerConnection(limits: server.limits, at: server.loop.now)
        connection.closesAfterResponse = server.closesAfterResponsesSince != nil
    }

    var id: SessionID { socket.id }

    /// Begins a new connection, and refuses it if there is a `refusal`.
    func begin(_ refusal: ServerProblem?) {
        if let refusal {
            connection.reject(at: now)
            let metadata = RequestMetadata(id: server.requestIDs.next())
            pump(respond(server.router.problem(refusal), metadata))
        }
        endTurn()
    }

    func ready(_ readiness: Readiness) {
        guard !isClosed else { return }
        // Raw values, because the generic methods of `OptionSet` are slow across targets.
        let canRead = readiness.rawValue & Readiness.read.rawValue != 0
        let hasEnded = readiness.rawValue & Readiness.ended.rawValue != 0
        let hasHungUp = readiness.rawValue & Readiness.hangUp.rawValue != 0
        if socket.isReading, canRead || hasEnded || hasHungUp {
            read(untilEnd: hasEnded || hasHungUp)
        } else if hasHungUp {
            // Both directions have ended, which epoll would report in each turn.
            closeBroken()
        } else if hasEnded, endsWithClient, !finishesBody {
            // The end follows pipelined bytes that would only be read after the response.
            close(.closed)
        } else {
            connection.borrow(from: &server.buffers)
            pump(.wait)
        }
        endTurn()
    }

    // MARK: The end

    /// Has the system reset the connection if the process is killed during the response.
    func resetIfKilled() { if connection.closeWouldHideLoss { socket.stream.resetAtClose() } }

    func close(_ departure: ClientEnd) {
        guard !isClosed else { return }
        isClosed = true
        if arrivingBytes > 0 { arrivingBytes = 0 }
        if connection.endsWithClose { socket.stream.resetAtClose(connection.closeWouldHideLoss) }
        socket.close(isOrderly: !connection.closeWouldHideLoss)
        takeBack(isReset: true)
        if finishesBody { deliverRest() }
        count(connection.endTurn(&server.buffers))
        server.countDeparture(pending?.metadata)
        forgetExchange(departure)
        forgetPending(hasGone: true)
        forgetStream()
        server.remove(socket)
    }

    private func closeBroken() { close(ClientEnd(socket.stream.pendingError())) }

    // MARK: Bytes

    var now: Instant { server.loop.now }

    /// `untilEnd` says that the end of the stream follows the bytes in the socket.
    private func read(untilEnd: Bool) {
        let buffer = server.readBuffer
        do throws(Errno) {
            if exchange != nil, try takeBody() {
                socket.mayHaveLeft = true
                connection.borrow(from: &server.buffers)
                pump(.wait)
            } else {
                switch try socket.read(into: buffer) {
                case .wouldBlock:
                    connection.borrow(from: &server.buffers)
                    pump(.wait)
                case .bytes(0): return receiveEnd()
                case .bytes(let count):
                    server.requestCounter.received(count)
                    let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<count])
                        .assumingMemoryBound(to: UInt8.self)
                    receive(bytes.span)
                }
            }
        } catch {
            return close(ClientEnd(error))
        }
        if untilEnd { socket.mayHaveLeft = true }
        if !isClosed, socket.tls?.hasEnded == true { receiveEnd() }
    }

    private func receiveEnd() {
        takeBack(isReset: false)
        guard !endsWithClient else { return close(.closed) }
        connection.borrow(from: &server.buffers)
        pump(connection.receiveEnd(at: now))
    }

    private func receive(_ bytes: borrowing Span<UInt8>) {
        // A head that was admitted for one certificate may be refused to another.
        guard socket.certificate == nil, let known = server.recentHead(of: bytes, from: socket.user)
        else {
            connection.borrow(from: &server.buffers)
            return pump(connection.receive(bytes, in: server.spareFields.take(), at: now))
        }
        let effect = connection.receive(
            bytes,
            beginningWith: known.head,
            lending: &server.buffers,
            at: now
        )
        pump(effect, known)
    }

    /// Handles requests and writes all responses at once, until the socket is full or nothing is
    /// left to do.
    ///
    /// `known` is the first request, if its head is among the recent ones.
    func pump(_ first: consuming ServerEffect, _ known: RoutedRequest? = nil) {
        var effect = first
        var turn = StreamTurn()
        while !isClosed {
            answer(consume effect, known)
            if stream != nil { fill(&turn) }
            if exchange != nil { answer(deliverBody(), nil) }
            switch connection.write(at: now, { write($0, $1) }) {
            // A large piece may have gone straight to the socket.
            case .nothing: return reportTaken()
            case .all(.wait): effect = .wait
            case .all(let next):
                server.postpone(next, of: self)
                effect = .wait
            // The loop reports when the socket is writable again.
            case .full: return reportTaken()
            case .failed: return closeBroken()
            }
            if exchange != nil { reportTaken() }
        }
    }

    /// - Returns: the number of written bytes; `nil` if the socket is broken.
    func write(_ first: borrowing Span<UInt8>, _ second: borrowing Span<UInt8>) -> Int? {
        let count: Int? = first.withUnsafeBytes { first in
            second.withUnsafeBytes { socket.write(first, $0) }
        }
        server.requestCounter.sent(count ?? 0)
        return count
    }

    /// Goes on with a request that was postponed.
    func resume(_ effect: ServerEffect) {
        guard !isClosed else { return }
        connection.borrow(from: &server.buffers)
        pump(effect)
        endTurn()
    }

    /// Ends the turn: closes, watches the socket and sets the timer as `connection` demands.
    func endTurn() {
        guard !isClosed else { return }
        // A pipelined request began to wait after the client had closed its side.
        if connection.peerHasEnded, endsWithClient { return close(.closed) }
        let state = connection.endTurn(&server.buffers)
        count(state)
        if case .both = state.demand.ending { return close(ClientEnd(state, of: connection)) }
        do throws(Errno) {
            if case .sending = state.demand.ending { try socket.endWriting() }
            try socket.watch(reads: state.demand.reads, writes: state.demand.writes)
        } catch {
            return close(ClientEnd(error))
        }
        arm(state.deadline)
        if state.demand.writes || !server.slowReaders.isEmpty {
            server.note(held: connection.ownUnsentCount, for: id, lastWrite: connection.lastWrite)
        }
    }

    // MARK: Requests

    func readmit() {
        guard !socket.isSecure || server.trusts(socket) else { return close(.excluded) }
        // A request whose body is arriving is routed again when the body is complete.
        dispatch = nil
        endRefusedRequest()
    }

    /// Handles requests until `connection` has none, or a response has to wait.
    private func answer(_ first: consuming ServerEffect, _ known: RoutedRequest?) {
        var effect = first
        for _ in 0..<Self.requestsPerTurn {
            switch consume effect {
            case .wait:
                return
            case .decide(let head):
                effect = server.sole.map { pass(head, to: $0) } ?? decide(dispatch(head, known))
            case .answer(let head, let body):
                effect =
                    server.sole.map { pass(head, to: $0) } ?? handle(dispatch(head, known), body)
            case .refuse(let fault):
                effect = refuse(fault)
            }
        }
        if effect != .wait { server.postpone(effect, of: self) }
    }

    private func dispatch(_ head: Head, _ known: RoutedRequest?) -> RoutedRequest {
        let decided = self.dispatch
        if decided != nil { self.dispatch = nil }
        if let known, known.head.isIdentical(to: head) { return known }
        if let decided, decided.head.isIdentical(to: head) { return decided }
        return server.dispatch(head, from: socket)
    }

    /// Has the body of a request read, unless its head is refused.
    private func decide(_ dispatch: RoutedRequest) -> ServerEffect {
        switch dispatch.step {
        case .run:
            guard reserveRoom(for: dispatch.head.length) else {
                return respond(server.router.problem(.overloaded), begin(dispatch))
            }
            self.dispatch = dispatch
            return connection.proceed(at: now)
        case .pass: connection.proceedInPieces(at: now)
        case .respond: break
        }
        return handle(dispatch, [])
    }

    private func reserveRoom(for length: BodyLength) -> Bool {
        let limits: HTTPLimits = server.limits.values
        let bytes: Int = if case .bytes(let count) = length { count } else { limits.bodyBytes }
        guard bytes > 64 << 10, bytes <= limits.bodyBytes else { return true }
        let taken: Int = server.counters.arrivingBytes.load(ordering: .relaxed)
        guard bytes <= limits.arrivingBytes - taken else { return false }
        arrivingBytes = bytes
        return true
    }

    private func handle(_ dispatch: RoutedRequest, _ body: [UInt8]) -> ServerEffect {
        if arrivingBytes > 0 { arrivingBytes = 0 }
        let metadata = begin(dispatch)
        switch dispatch.step {
        case .respond(let response):
            return respond(response, metadata)
        case .run(let handler):
            let request = request(dispatch, body, metadata)
            let responder = Responder(server: server.mailbox, session: id, request: requestNumber)
            guard let hold = server.router.hold,
                let time = hold.remaining(dispatch.group, dispatch.path)
            else { return follow(handler(request, responder), metadata) }
            wait(.held(by: hold) { handler(request, responder) }, for: time, metadata)
            // The hold may have ended before the session began to wait.
            server.lookAgain(at: self)
            return .wait
        case .pass(let handler):
            return begin(handler(request(dispatch, [], metadata), remote), metadata)
        }
    }

    private func pass(_ head: Head, to sole: SoleHandler) -> ServerEffect {
        connection.proceedInPieces(at: now)
        requestNumber += 1
        let metadata: RequestMetadata = server.begin(head, at: sole)
        let request = Request(head, nil, body: [], id: metadata.id, from: source)
        return begin(sole.handler(request, remote), consume metadata)
    }

    private func request(_ dispatch: RoutedRequest, _ body: [UInt8], _ metadata: RequestMetadata)
        -> Request
    {
        Request(dispatch.head, dispatch, body: body, id: metadata.id, from: source)
    }

    private var remote: RemoteClient {
        RemoteClient(server: server.mailbox, session: id, request: requestNumber)
    }

    private var source: RequestSource {
        if let knownSource { return knownSource }
        let source = RequestSource(
            socket.peer,
            at: server.context.id,
            isSecure: socket.isSecure,
            isProxied: server.sole != nil
        )
        knownSource = source
        return source
    }

    private func begin(_ dispatch: RoutedRequest) -> RequestMetadata {
        requestNumber += 1
        forgetDelivered()
        return server.begin(dispatch)
    }

    func follow(_ reply: consuming Reply, _ metadata: RequestMetadata) -> ServerEffect {
        switch consume reply {
        case .now(let response):
            return respond(response, metadata)
        case .later(let deadline, let whenGone, let onDeadline):
            wait(.later(whenGone: whenGone, onDeadline: onDeadline), for: deadline, metadata)
            return .wait
        case .parked(let topic, let deadline, let check):
            wait(.parked(on: topic, check: check), for: deadline, metadata)
            guard let response = check(false) else { return .wait }
            forgetPending()
            return respond(response, metadata)
        case .stream(let head, let stream):
            return begin(stream, with: head, metadata)
        }
    }

    private func wait(
        _ kind: PendingReply.Kind,
        for deadline: Duration,
        _ metadata: RequestMetadata
    ) {
        let longest = server.context.settings.longestReply
        pending = PendingReply(kind, until: now + min(deadline, longest), metadata)
        if let topic = pending?.topic { server.wait(self, on: topic, isStream: false) }
    }

    private func refuse(_ fault: HTTPFault) -> ServerEffect {
        forgetExchange(fault == .timeout ? .stalled : .malformed)
        requestNumber += 1
        dispatch = nil
        let metadata: RequestMetadata = server.begin(refusing: fault, of: socket.peer)
        return respond(server.router.problem(ServerProblem(fault)), metadata)
    }

    func forgetPending(hasGone: Bool = false) {
        if let topic = pending?.topic { server.stopWaiting(self, on: topic, isStream: false) }
        if hasGone { pending?.whenGone?() }
        pending = nil
    }

    func deadlineHasCome() { endWhatIsOverdue() }
}

extension ClientEnd {
    /// Why a connection demands its close.
    fileprivate init(_ state: ConnectionState, of connection: borrowing ServerConnection) {
        self =
            state.silentClose == .writeStall
            ? .notReading : connection.peerHasEnded ? .closed : .stalled
    }
}
