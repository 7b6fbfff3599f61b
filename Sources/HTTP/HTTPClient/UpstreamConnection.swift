// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor
import TLS

/// One connection to the upstream: its socket, its HTTP state, and its current request.
///
/// The upstream is the application beside this node. `UpstreamPool` makes and keeps the
/// connections.
final class UpstreamConnection: ReadinessHandler, DeadlineHandler, TurnHandler {
    private let socket: StreamSocket
    /// The pool, which keeps the connection until it is closed.
    private let upstream: UpstreamPool
    private var machine: ClientConnection
    private(set) var exchange: UpstreamExchange?
    private let tls: TLSStream?
    /// Whether the connection has received a complete response.
    private var hasServed = false
    private(set) var login: ConnectionLogin = .absent
    /// The events that the loop watches the socket for; `nil` if it is not registered.
    private var watched: Interest?
    private var timer: (id: TimerID, instant: Instant)?
    private var isEndOfTurnScheduled = false
    private var hasShutDown = false
    private var isClosed = false
    private var answer = TCPCheckReply()
    private var window: NarrowWindow?

    /// From this size on, content is read into the array that the listener gets.
    private static let leastPiece = 16 * 1024
    /// Most bytes written in one turn, so that other connections get theirs.
    private static let bytesPerTurn = 1024 * 1024

    init(
        _ socket: consuming StreamSocket,
        _ tls: TLSStream?,
        for purpose: RequestPurpose,
        upstream: UpstreamPool
    ) {
        self.socket = socket
        self.tls = tls
        self.upstream = upstream
        if purpose == .proxy { window = NarrowWindow(of: self.socket) }
        machine = ClientConnection(limits: upstream.shared.settings.limits, at: upstream.loop.now)
    }

    private var now: Instant { upstream.loop.now }

    // MARK: The request

    /// Sends `exchange`; the connection must be idle.
    func begin(_ exchange: UpstreamExchange) {
        self.exchange = exchange
        exchange.connection = self
        switch exchange.purpose {
        case .connectionCheck, .hiddenTCPCheck: return completeCheck(exchange)
        case .tcpCheck: return beginTCPCheck(exchange)
        case .proxy, .check: break
        }
        exchange.isSent = true
        machine.send(exchange.request, at: now)
        let held = exchange.takeHeld()
        for content in held.content { machine.write(content, at: now) }
        if let trailers = held.end { machine.endRequest(trailers: trailers, at: now) }
        scheduleEndOfTurn()
    }

    /// Waits without a deadline; the request's owner cancels it.
    private func beginTCPCheck(_ exchange: UpstreamExchange) {
        exchange.isSent = true
        // A server that hangs would find the connection later, and count a broken handshake.
        socket.resetAtClose()
        try? watch([.read, .onChange])
        exchange.report(.taken(0))
        exchange.flush()
    }

    private func completeCheck(_ exchange: UpstreamExchange) {
        close()
        upstream.complete(exchange, HeaderFields())
    }

    func write(_ content: [UInt8]) {
        // The few bytes of a TCP check always fit, and a failure shows in the next read.
        if exchange?.purpose == .tcpCheck {
            _ = content.withUnsafeBytes { try? socket.write($0) }
            return
        }
        machine.write(content, at: now)
        scheduleEndOfTurn()
    }

    func endRequest(_ trailers: HeaderFields) {
        if exchange?.purpose == .tcpCheck { return shutDown() }
        machine.endRequest(trailers: trailers, at: now)
        scheduleEndOfTurn()
    }

    /// Calls `endTurn` once, at the end of the turn.
    func scheduleEndOfTurn() {
        guard !isEndOfTurnScheduled else { return }
        isEndOfTurnScheduled = true
        upstream.loop.atEndOfTurn(for: self)
    }

    func turnEnds() {
        isEndOfTurnScheduled = false
        endTurn()
    }

    var isFlushed: Bool { machine.unsentCount == 0 }
    var directSocket: Int32? { tls == nil && machine.directRoom > 0 ? socket.number : nil }

    func passedOn(_ count: Int) {
        machine.passedOn(count, at: now)
        scheduleEndOfTurn()
    }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        let wasBusy: Bool = exchange.take() != nil
        if let timer { upstream.loop.cancel(timer.id) }
        timer = nil
        tls?.end()
        if watched != nil { upstream.loop.deregister(socket.number) }
        watched = nil
        upstream.closed(self, wasBusy: wasBusy)
    }

    // MARK: The socket

    func ready(_ readiness: Readiness) {
        guard !isClosed else { return }
        let hasHungUp = readiness.contains(.hangUp)
        if let exchange, exchange.purpose == .tcpCheck {
            let isOver: Bool = answer.read(
                socket,
                for: exchange,
                hasEnded: hasHungUp || hasShutDown
            )
            return isOver ? completeCheck(exchange) : exchange.flush()
        }
        if watched?.contains(.read) == true, readiness.contains(.read) || hasHungUp {
            read()
        } else if hasHungUp, watched?.contains(.write) != true {
            // The response is held back, and epoll would report the hang-up in each turn.
            upstream.loop.deregister(socket.number)
            watched = nil
        }
        endTurn()
    }

    private func read() {
        do {
            if machine.contentAhead >= Self.leastPiece, tls == nil {
                if try passContent() { return }
                // A whole window in one turn goes on with one write.
                while try readContent(), !isHeldBack, machine.contentAhead >= Self.leastPiece {}
            } else {
                let buffer: UnsafeMutableRawBufferPointer = upstream.buffer
                switch try tls?.read(into: buffer) ?? socket.read(into: buffer) {
                case .wouldBlock: break
                case .bytes(0): machine.receiveEnd()
                case .bytes(let count):
                    machine.receive(.init(rebasing: buffer[..<count]), at: now)
                    if tls?.hasEnded == true { machine.receiveEnd() }
                }
            }
        } catch {
            machine.receiveBreak()
        }
    }

    /// Moves content straight to the listener's socket; returns whether there was some.
    private func passContent() throws(Errno) -> Bool {
        let ahead: Int = machine.contentAhead
        guard ahead >= Splicer.leastBytes, let exchange, let sink = exchange.listener?.directSocket,
            let move = try Splicer.of(upstream.loop)?.move(
                from: socket.number,
                to: sink,
                atMost: ahead
            )
        else { return false }
        machine.passed(move.count, at: now)
        window?.received(move.count, on: socket)
        exchange.report(.passed(move.passed))
        if !move.rest.isEmpty { exchange.report(.body(move.rest)) }
        return true
    }

    /// Reads content into the array that the listener gets; returns whether more may be there.
    private func readContent() throws(Errno) -> Bool {
        let most: Int = min(machine.contentAhead, upstream.shared.settings.largestPiece)
        let content: [UInt8]? = try Array(upTo: most) { (room) throws(Errno) in
            try socket.read(into: room)
        }
        guard let content else { return false }
        guard !content.isEmpty else {
            machine.receiveEnd()
            return false
        }
        machine.passed(content.count, at: now)
        window?.received(content.count, on: socket)
        exchange?.report(.body(content))
        return content.count == most && exchange != nil
    }

    private func flush() {
        var budget = Self.bytesPerTurn
        while machine.unsentCount > 0, budget > 0 {
            switch machine.withUnsent({ try? tls?.write($0, $1) ?? socket.write($0, $1) }) {
            case .bytes(let count):
                machine.sent(count, at: now)
                budget -= count
            case .wouldBlock: budget = 0
            case nil: machine.cannotWrite(at: now)
            }
        }
        let sent = machine.takeSentContent()
        if sent > 0 { exchange?.report(.taken(sent)) }
    }

    // MARK: The turn

    /// Ends the turn: writes to the socket, delivers events, and sets the watch and the timer.
    private func endTurn() {
        guard !isClosed else { return }
        flush()
        drain()
        exchange?.flush()
        guard !isClosed else { return }
        switch machine.demand.ending {
        case .none: break
        case .sending: shutDown()
        case .both: return close()
        }
        watch()
        arm()
    }

    /// Ends the bytes of another protocol; those of the upstream may go on.
    private func shutDown() {
        guard !hasShutDown else { return }
        hasShutDown = true
        // Fails only if the connection has ended, which the next read reports.
        try? socket.shutdownWriting()
    }

    private var isHeldBack: Bool { exchange?.isHeldBack ?? false }

    private func drain() {
        while !isClosed {
            machine.holdBack(isHeldBack, at: now)
            guard !isHeldBack, let event = machine.next(at: now) else { return }
            handle(event)
        }
    }

    private func handle(_ event: ClientEvent) {
        guard let exchange else { return }
        switch event {
        case .interim(let head): exchange.report(.interim(head.status, head.fields))
        case .head(let head, let body):
            login.note(head, to: exchange.request)
            exchange.report(.head(head, body: body))
        case .body(let content):
            window?.received(content.count, on: socket)
            exchange.report(.body(content))
        case .end(let trailers):
            hasServed = true
            self.exchange = nil
            if machine.isIdle, exchange.purpose == .proxy, login != .over {
                upstream.release(self)
            } else {
                close()
            }
            upstream.complete(exchange, trailers)
        case .failed(let failure):
            if failure == .closed, machine.hasReceived, !exchange.hasHead {
                exchange.report(.unfinishedHead)
            }
            // What is no status line may be the surplus of the previous response.
            let isStray: Bool = failure == .malformed(.statusLine)
            let isStale = hasServed && (isStray || failure == .closed && !machine.hasReceived)
            close()
            // A retry must not meet another connection that the upstream has given up.
            if isStale { upstream.closeIdle() }
            if isStale, exchange.mayRetry {
                upstream.retry(exchange)
            } else {
                upstream.fail(exchange, UpstreamError(failure))
            }
        }
    }

    private func watch() {
        let demand = machine.demand
        var wanted: Interest = []
        if demand.reads { wanted.insert(.read) }
        if demand.writes { wanted.insert(.write) }
        do throws(Errno) {
            try watch(wanted)
        } catch {
            // epoll has no room for the socket, so that its events would be missed.
            let exchange = exchange
            close()
            // Not `unreachable`, which promises that the upstream has not seen the request.
            if let exchange { upstream.fail(exchange, .closed) }
        }
    }

    private func watch(_ wanted: Interest) throws(Errno) {
        guard wanted != watched else { return }
        if watched != nil {
            try upstream.loop.modify(socket.number, for: wanted)
        } else {
            guard !wanted.isEmpty else { return }
            try upstream.loop.register(socket.number, for: wanted, handler: self)
        }
        watched = wanted
    }

    // MARK: Time

    /// Sets the timer for the next deadline; one that is too early stays, and is set again later.
    private func arm() {
        guard let next = machine.nextDeadline else { return }
        if let timer {
            guard next < timer.instant else { return }
            upstream.loop.cancel(timer.id)
        }
        timer = (upstream.loop.schedule(at: next, for: self), next)
    }

    func deadlineHasCome() {
        timer = nil
        guard !isClosed else { return }
        // An application that reads slowly makes room long before epoll reports it.
        flush()
        machine.advance(to: now)
        endTurn()
    }
}
