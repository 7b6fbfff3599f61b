// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Logging
import Reactor

/// One connection of the server: its socket, its HTTP state, and its current request.
///
/// `SecureSession` replaces what touches the socket.
class Session: ReadinessHandler, DeadlineHandler {
    let id: SessionID
    let socket: StreamSocket
    /// The loop, which keeps the session until it is closed.
    let server: ServerLoop
    // Only debug builds check that accesses do not overlap. With `ServerLoop.buffers`, that saves
    // 750 of the 7,900 instructions of `GET /members`.
    #if !DEBUG
        @exclusivity(unchecked)
    #endif
    var connection: ServerConnection
    /// The number of the current request.
    private(set) var requestNumber: UInt64 = 0
    /// The route of the request whose body is arriving.
    private var dispatch: RoutedRequest?
    // At most one of the next three, which belong to the current request, is set.
    private(set) var pending: PendingReply?
    var stream: ActiveStream?
    var exchange: ActiveExchange? { didSet { oldValue?.detach() } }
    /// `Response.whenLost` of the responses that the client may not have yet.
    var undelivered: [@Sendable () -> Void] = []
    var timer: (id: TimerID, instant: Instant)?
    // The flags stand together: between other properties, each would take eight bytes.
    /// Whether the connection was accepted only to refuse it with a response.
    let isTurnedAway: Bool
    private var isReading = true
    private var isWriting = false
    /// Whether the session is in the `WakeQueue`.
    var isInRound = false
    private var hasShutDown = false
    /// Whether the last read may have left bytes in the socket.
    private var mayHaveLeft = false
    /// Whether it has been counted that pipelined requests wait now.
    var isHeldBack = false
    /// Whether the limit that closes the connection has been counted.
    var isEndCounted = false
    private(set) var isClosed = false

    init(
        _ id: SessionID,
        _ socket: consuming StreamSocket,
        server: ServerLoop,
        isTurnedAway: Bool
    ) throws(Errno) {
        self.id = id
        self.isTurnedAway = isTurnedAway
        self.socket = socket
        self.server = server
        connection = ServerConnection(limits: server.limits, at: server.loop.now)
        try server.loop.register(self.socket.number, for: [.read, .onChange], handler: self)
    }

    var address: SocketAddress { socket.peer }

    /// Begins a new connection, and refuses it if there is a `refusal`.
    func begin(_ refusal: ServerProblem?) {
        if let refusal {
            connection.reject(at: now)
            let note = RequestNote(id: server.requestIDs.next())
            pump(respond(server.router.problem(refusal), note))
        }
        endTurn()
    }

    func ready(_ readiness: Readiness) {
        guard !isClosed else { return }
        // Raw values, because the generic methods of `OptionSet` are slow across targets.
        let canRead = readiness.rawValue & Readiness.read.rawValue != 0
        let hasEnded = readiness.rawValue & Readiness.ended.rawValue != 0
        let hasHungUp = readiness.rawValue & Readiness.hangUp.rawValue != 0
        if isReading, canRead || hasEnded || hasHungUp {
            read(untilEnd: hasEnded || hasHungUp)
        } else if hasHungUp || (hasEnded && endsWithClient) {
            // Both directions have ended, which epoll would report in each turn. Or the end follows
            // pipelined bytes that would only be read after the response.
            close()
        } else {
            connection.borrow(from: &server.buffers)
            pump(.wait)
        }
        endTurn()
    }

    // MARK: The end

    /// Has the system reset the connection if the process is killed during the response.
    func resetIfKilled() { if connection.closeWouldHideLoss { socket.resetAtClose() } }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        if connection.endsWithClose { socket.resetAtClose(connection.closeWouldHideLoss) }
        takeBack(isReset: true)
        count(connection.endTurn(&server.buffers))
        countDeparture(pending?.note)
        forgetExchange()
        forgetPending(hasGone: true)
        forgetStream()
        if let timer { server.loop.cancel(timer.id) }
        timer = nil
        server.loop.deregister(socket.number)
        server.remove(self)
    }

    // MARK: Bytes

    var now: Instant { server.loop.now }

    /// Reads once, so that a busy client does not hold up the others.
    ///
    /// The loop reports new bytes once (`Interest.onChange`). If this read may leave some behind,
    /// because the buffer is full or the end of the stream follows, `watch` asks for a new report.
    private func read(untilEnd: Bool) {
        let buffer = server.readBuffer
        do throws(Errno) {
            if let exchange, try takeBody(of: exchange) {
                mayHaveLeft = true
                connection.borrow(from: &server.buffers)
                return pump(.wait)
            }
            switch try readSocket(into: buffer) {
            case .wouldBlock:
                mayHaveLeft = untilEnd
                connection.borrow(from: &server.buffers)
                pump(.wait)
            case .bytes(0):
                takeBack(isReset: false)
                guard !endsWithClient else { return close() }
                connection.borrow(from: &server.buffers)
                pump(connection.receiveEnd(at: now))
            case .bytes(let count):
                server.requestCounter.received(count)
                mayHaveLeft = untilEnd || mayHaveLeftBytes(after: count, of: buffer.count)
                receive(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
            }
        } catch {
            close()
        }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) {
        guard let known = recentHead(of: bytes) else {
            connection.borrow(from: &server.buffers)
            return pump(connection.receive(bytes, at: now))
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
            case .nothing: return
            case .all(let next): effect = next
            // The loop reports when the socket is writable again.
            case .full: return reportTaken()
            case .failed: return close()
            }
            if exchange != nil { reportTaken() }
        }
    }

    /// - Returns: the number of written bytes; `nil` if the socket is broken.
    private func write(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer) -> Int? {
        switch try? writeSocket(first, second) {
        case .bytes(let count):
            server.requestCounter.sent(count)
            return count
        case .wouldBlock:
            return 0
        case nil:
            return nil
        }
    }

    /// Ends the turn: closes, watches the socket and sets the timer as `connection` demands.
    func endTurn() {
        guard !isClosed else { return }
        // A pipelined request began to wait after the client had closed its side.
        if connection.peerHasEnded, endsWithClient { return close() }
        let state = connection.endTurn(&server.buffers)
        count(state)
        if state.demand.ending == .both { return close() }
        do throws(Errno) {
            if state.demand.ending == .sending, !hasShutDown {
                hasShutDown = true
                try endWriting()
            }
            try watch(reads: state.demand.reads, writes: state.demand.writes)
        } catch {
            return close()
        }
        arm(state.deadline)
        if state.demand.writes || !server.slowReaders.isEmpty { evictSlowReaders() }
    }

    func watch(reads: Bool, writes: Bool) throws(Errno) {
        guard reads != isReading || writes != isWriting || mayHaveLeft else { return }
        isReading = reads
        isWriting = writes
        mayHaveLeft = false
        var interest: Interest = []
        if isReading { interest.insert(.read) }
        // Without `onChange`, a writable socket is reported until `isWriting` ends.
        interest.insert(isWriting ? .write : .onChange)
        try server.loop.modify(socket.number, for: interest)
    }

    // MARK: The socket

    func readSocket(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(Errno) -> TransferResult {
        try socket.read(into: buffer)
    }

    /// Whether the last read, of `count` bytes, may have left some in the socket.
    func mayHaveLeftBytes(after count: Int, of room: Int) -> Bool { count == room }

    func writeSocket(
        _ first: UnsafeRawBufferPointer,
        _ second: UnsafeRawBufferPointer
    ) throws(Errno) -> TransferResult {
        try socket.write(first, second)
    }

    func endWriting() throws(Errno) { try socket.shutdownWriting() }

    // MARK: Requests

    func recentHead(of bytes: UnsafeRawBufferPointer) -> RoutedRequest? {
        server.recentHead(of: bytes)
    }

    func route(_ head: RequestHead) -> RoutedRequest { server.dispatch(head) }

    /// Whether the client uses TLS.
    var isSecure: Bool { false }

    /// Judges the current request again, because the rules of admission have changed.
    func readmit() {
        // A request whose body is arriving is routed again when the body is complete.
        dispatch = nil
        endRefusedRequest()
    }

    /// Handles requests until `connection` has none, or a response has to wait.
    private func answer(_ first: consuming ServerEffect, _ known: RoutedRequest?) {
        var effect = first
        while true {
            switch consume effect {
            case .wait:
                return
            case .decide(let head):
                effect = decide(dispatch(head, known))
            case .answer(let head, let body):
                effect = handle(dispatch(head, known), body)
            case .refuse(let fault):
                effect = refuse(fault)
            }
        }
    }

    private func dispatch(_ head: RequestHead, _ known: RoutedRequest?) -> RoutedRequest {
        let decided = self.dispatch
        if decided != nil { self.dispatch = nil }
        if let known, known.head === head { return known }
        if let decided, decided.head === head { return decided }
        return route(head)
    }

    /// Has the body of a request read, unless its head is refused.
    private func decide(_ dispatch: RoutedRequest) -> ServerEffect {
        switch dispatch.step {
        case .run:
            self.dispatch = dispatch
            return connection.proceed(at: now)
        case .pass: connection.proceedInPieces(at: now)
        case .respond: break
        }
        return handle(dispatch, [])
    }

    private func handle(_ dispatch: RoutedRequest, _ body: [UInt8]) -> ServerEffect {
        let note = begin(dispatch)
        switch dispatch.step {
        case .respond(let response):
            return respond(response, note)
        case .run(let handler):
            let request = request(dispatch, body, note)
            let responder = Responder(server: server.mailbox, session: id, request: requestNumber)
            return follow(handler(request, responder), note)
        case .pass(let handler):
            let request = request(dispatch, [], note)
            let exchange = StreamedExchange(
                server: server.mailbox,
                session: id,
                request: requestNumber
            )
            return begin(handler(request, exchange), note)
        }
    }

    private func request(
        _ dispatch: RoutedRequest,
        _ body: [UInt8],
        _ note: RequestNote
    ) -> Request {
        Request(dispatch, body: body, id: note.id, from: socket.peer, isSecure: isSecure)
    }

    private func begin(_ dispatch: RoutedRequest) -> RequestNote {
        requestNumber += 1
        forgetDelivered()
        server.counters.requests.increment()
        return RequestNote(
            id: dispatch.requestID ?? server.requestIDs.next(),
            log: server.logsRequests ? RequestLog(dispatch.head) : nil,
            measured: server.requestCounter.begin(dispatch.route, dispatch.head.method, at: now),
            request: dispatch
        )
    }

    private func follow(_ reply: consuming Reply, _ note: RequestNote) -> ServerEffect {
        switch consume reply {
        case .now(let response):
            return respond(response, note)
        case .later(let deadline, let whenGone, let onDeadline):
            wait(.later(whenGone: whenGone, onDeadline: onDeadline), for: deadline, note)
            return .wait
        case .parked(let topic, let deadline, let check):
            wait(.parked(on: topic, check: check), for: deadline, note)
            guard let response = check(false) else { return .wait }
            forgetPending()
            return respond(response, note)
        case .stream(let head, let stream):
            return begin(stream, with: head, note)
        }
    }

    private func wait(_ kind: PendingReply.Kind, for deadline: Duration, _ note: RequestNote) {
        let longest = server.context.settings.longestReply
        pending = PendingReply(kind, until: now + min(deadline, longest), note)
        if let topic = pending?.topic { server.wait(self, on: topic, isStream: false) }
    }

    private func refuse(_ fault: HTTPFault) -> ServerEffect {
        forgetExchange()
        requestNumber += 1
        dispatch = nil
        server.counters.count { statistics in
            statistics.faults[fault.reason, default: 0] += 1
            if fault == .timeout { statistics.timeouts += 1 }
        }
        server.context.logger.debug(
            "refused a malformed request",
            metadata: ["peer": "\(socket.peer.peerName)", "reason": "\(fault.reason)"]
        )
        let note = RequestNote(
            id: server.requestIDs.next(),
            measured: server.requestCounter.begin(Router.malformed, nil, at: now)
        )
        return respond(server.router.problem(ServerProblem(fault)), note)
    }

    func forgetPending(hasGone: Bool = false) {
        if let topic = pending?.topic { server.stopWaiting(self, on: topic, isStream: false) }
        if hasGone { pending?.whenGone?() }
        pending = nil
    }

    func deadlineHasCome() { endWhatIsOverdue() }
}
