// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor
import Synchronization
import TLS

/// One connection to the upstream: its socket, its HTTP state, and its current request.
final class UpstreamConnection: Transport, ReadinessHandler, DeadlineHandler, TurnHandler {
    /// All that belongs to one request, so that one assignment forgets it.
    private struct Current {
        /// `nil` between requests.
        var listener: (any UpstreamListener)?
        /// `nil` unless it may be sent again, or is a step of a login.
        var request: Head?
        var mayRetry: Bool = false
        var isLogin: Bool = false
        /// Whether the head of the final response has come.
        var hasHead: Bool = false
        var owesFlush: Bool = false
        /// Bytes of the request's body that were written and not taken.
        var untaken: Int = 0
        /// Bytes of the response's body that were delivered and not consumed.
        var unconsumed: Int = 0
        /// `nil` for a response that its listener may want whole.
        var readAhead: ReadAhead?
    }

    private let socket: StreamSocket
    private let purpose: RequestPurpose
    /// The pool, which keeps the connection until it is closed.
    private let upstream: UpstreamPool
    private let machine: ClientConnection
    private var current = Current()
    private let tls: TLSStream?
    private(set) var start: Instant
    /// When the connection has last received a complete response.
    private var servedAt: Instant?
    private(set) var login: ConnectionLogin = .absent
    /// The events that the loop watches the socket for; `nil` if it is not registered.
    private var watched: Interest?
    private var timer: (id: TimerID, instant: Instant)?
    private var isEndOfTurnScheduled = false
    private var hasShutDown = false
    private var isClosed = false
    private var answer = TCPCheckReply()
    private var window: NarrowWindow?

    /// From this size on, content is read in the pieces that the listener passes on.
    private static let leastPiece = 16 * 1024
    /// The least that a read takes, which is what `TLSStream` needs.
    private static let leastRead: Int = 20 << 10
    /// A body of up to this size is read whole, whatever its client does.
    private static let shortBytes: Int = 64 << 10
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
        self.purpose = purpose
        self.upstream = upstream
        start = upstream.loop.now
        if purpose == .proxy { window = NarrowWindow(of: self.socket) }
        machine = ClientConnection(limits: upstream.shared.settings.limits, at: upstream.loop.now)
    }

    /// Takes the idle connection of another loop.
    convenience init(
        adopting socket: consuming StreamSocket,
        from start: Instant,
        upstream: UpstreamPool
    ) {
        self.init(socket, nil, for: .proxy, upstream: upstream)
        (self.start, servedAt) = (start, now)
        scheduleEndOfTurn()
    }

    /// Another descriptor of the socket, for that initialiser; `nil` with TLS.
    func sharedSocket() -> StreamSocket? { tls == nil ? try? socket.shared() : nil }

    private var now: Instant { upstream.loop.now }

    // MARK: The request

    /// Sends `request`; the connection must be idle.
    func begin(_ request: Head, _ listener: any UpstreamListener, isRetried: Bool) {
        current.listener = listener
        scheduleEndOfTurn()
        guard purpose == .proxy || purpose == .check else { return }
        // Sending such a request again has no effect beyond that of sending it once.
        current.mayRetry =
            upstream.shared.settings.retries && !isRetried && request.method.isIdempotent
            && request.length.count == 0
        current.isLogin = login != .absent || request.fields.logsInConnection
        machine.send(request, at: now)
        if current.mayRetry || current.isLogin { current.request = request }
    }

    var held: Int { current.untaken }
    var hasDelivered: Bool { machine.unsentCount == 0 }
    var requestSocket: Int32? { tls == nil && machine.directRoom > 0 ? socket.number : nil }

    func write(_ content: [UInt8]) {
        // The few bytes of a TCP check always fit, and a failure shows in the next read.
        if purpose == .tcpCheck { return content.withUnsafeBytes { _ = try? socket.write($0) } }
        current.untaken += content.count
        machine.write(content, at: now)
        scheduleEndOfTurn()
    }

    func passed(_ count: Int) {
        machine.passedOn(count, at: now)
        scheduleEndOfTurn()
    }

    func finish(trailers: HeaderFields) {
        if purpose == .tcpCheck { return shutDown() }
        machine.endRequest(trailers: trailers, at: now)
        scheduleEndOfTurn()
    }

    func consume(_ count: Int) {
        current.unconsumed -= min(max(0, count), current.unconsumed)
        current.readAhead?.noteTaken(count, at: now)
        scheduleEndOfTurn()
    }

    func cancel() {
        close()
        current = Current()
    }

    /// Calls `endTurn` once, at the end of the turn.
    private func scheduleEndOfTurn() {
        guard !exchange(&isEndOfTurnScheduled, with: true) else { return }
        upstream.loop.atEndOfTurn(for: self)
    }

    func turnEnds() {
        isEndOfTurnScheduled = false
        switch purpose {
        case .proxy, .check: endTurn()
        case .connectionCheck, .hiddenTCPCheck, .probe: if !isClosed { complete(HeaderFields()) }
        case .tcpCheck: beginTCPCheck()
        }
    }

    /// Waits without a deadline; the request's owner cancels it.
    private func beginTCPCheck() {
        guard !isClosed, watched == nil, let listener = current.listener else { return }
        // A server that hangs would find the connection later, and count a broken handshake.
        socket.resetAtClose()
        try? watch([.read, .onChange])
        listener.upstreamTook(0)
        listener.flush()
    }

    /// The listener, which is then owed a `flush`.
    private func listenerWithNews() -> (any UpstreamListener)? {
        current.owesFlush = true
        return current.listener
    }

    private func complete(_ trailers: HeaderFields) {
        let listener: (any UpstreamListener)? = current.listener
        let wasReused: Bool = exchange(&servedAt, with: now) != nil
        if machine.isIdle, purpose == .proxy, login != .over {
            current = Current()
            upstream.release(self, wasReused: wasReused)
        } else {
            cancel()
        }
        upstream.shared.completed.add(1, ordering: .relaxed)
        listener?.upstreamEnded(trailers: trailers)
    }

    /// Ends the request, if there is one; its listener hears of it at the end of the turn.
    func fail(_ error: UpstreamError, isInHead: Bool = false) {
        guard !isClosed, current.listener != nil else { return }
        close()
        upstream.shared.count(error)
        upstream.loop.atEndOfTurn { [self] in
            exchange(&current, with: Current()).listener?.upstreamFailed(error, isInHead: isInHead)
        }
    }

    func close() {
        guard !exchange(&isClosed, with: true) else { return }
        if let timer { upstream.loop.cancel(timer.id) }
        timer = nil
        tls?.end()
        if watched != nil { upstream.loop.deregister(socket.number) }
        watched = nil
        upstream.closed(self, wasBusy: current.listener != nil)
    }

    // MARK: The socket

    func ready(_ readiness: Readiness) {
        guard !isClosed else { return }
        let hasHungUp = readiness.contains(.hangUp)
        if purpose == .tcpCheck, let listener = current.listener {
            let isOver: Bool = answer.read(
                socket,
                for: listener,
                hasEnded: hasHungUp || hasShutDown
            )
            return isOver ? complete(HeaderFields()) : listener.flush()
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
        var buffer: UnsafeMutableRawBufferPointer = upstream.buffer
        if !ResponseMemory.shared.isPlenty {
            let room: Int = (current.readAhead?.window() ?? 0) - current.unconsumed
            buffer = .init(rebasing: buffer.prefix(max(Self.leastRead, room)))
        }
        do throws(Errno) {
            guard machine.contentAhead >= Self.leastPiece, tls == nil else {
                _ = try read(into: buffer)
                return
            }
            if try passContent() { return }
            let piece: Int = min(buffer.count, upstream.shared.settings.largestPiece)
            // A whole window in one turn goes on with one write.
            while try read(into: .init(rebasing: buffer[..<min(piece, machine.contentAhead)])),
                !isClosed,
                !isHeldBack, machine.contentAhead >= Self.leastPiece
            {}
        } catch {
            machine.receiveBreak()
        }
    }

    /// Returns whether more may be there.
    private func read(into buffer: UnsafeMutableRawBufferPointer) throws(Errno) -> Bool {
        let result: TransferResult =
            if let tls { try tls.read(into: buffer) } else { try socket.read(into: buffer) }
        guard case .bytes(let count) = result else { return false }
        if count > 0 { receive(UnsafeRawBufferPointer(rebasing: buffer[..<count])) }
        if count == 0 || tls?.hasEnded == true { machine.receiveEnd() }
        return count == buffer.count
    }

    private func receive(_ buffer: UnsafeRawBufferPointer) {
        let bytes: UnsafeBufferPointer<UInt8> = buffer.assumingMemoryBound(to: UInt8.self)
        machine.receive(bytes.span, at: now, head: { deliver($0, $1) }, content: { deliver($0) })
    }

    private func deliver(_ head: Head, _ body: BodyLength?) {
        guard !head.status.isInterim else {
            return listenerWithNews()?.upstreamSent(interim: head) ?? ()
        }
        if current.isLogin, let request = current.request { login.note(head, to: request) }
        current.hasHead = true
        if body?.count ?? .max > Self.shortBytes, purpose == .proxy,
            upstream.shared.settings.followsPace
        {
            current.readAhead = ReadAhead()
        }
        listenerWithNews()?.upstreamSent(head, body: body)
    }

    private func deliver(_ content: borrowing Span<UInt8>) {
        guard !isClosed else { return }
        window?.received(content.count, on: socket)
        current.unconsumed += content.count
        listenerWithNews()?.upstreamSent(content)
    }

    /// Moves content straight to the listener's socket; returns whether there was some.
    private func passContent() throws(Errno) -> Bool {
        let ahead: Int = machine.contentAhead
        guard ahead >= Splicer.leastBytes, let sink = current.listener?.responseSocket,
            let move = try Splicer.of(upstream.loop)?.move(
                from: socket.number,
                to: sink,
                atMost: ahead
            )
        else { return false }
        machine.passed(move.count, at: now)
        window?.received(move.passed, on: socket)
        listenerWithNews()?.upstreamPassed(move.passed)
        if !move.rest.isEmpty { deliver(move.rest.span) }
        return true
    }

    private func flush() {
        let sent: Int = machine.write(atMost: Self.bytesPerTurn, at: now) { first, second in
            first.withUnsafeBytes { first in second.withUnsafeBytes { write(first, $0) } }
        }
        guard sent > 0 else { return }
        current.untaken -= sent
        listenerWithNews()?.upstreamTook(sent)
    }

    /// Returns how many bytes the socket has taken; `nil` if it is broken.
    private func write(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer) -> Int? {
        switch try? tls?.write(first, second) ?? socket.write(first, second) {
        case .bytes(let count): count
        case .wouldBlock: 0
        case nil: nil
        }
    }

    // MARK: The turn

    /// Ends the turn: writes to the socket, reports the end, and sets the watch and the timer.
    private func endTurn() {
        guard !isClosed else { return }
        flush()
        finishIfOver()
        if !isClosed, exchange(&current.owesFlush, with: false), let listener = current.listener {
            listener.flush()
        }
        guard !isClosed else { return }
        machine.holdBack(isHeldBack, at: now)
        let demand: SocketDemand = machine.demand
        switch demand.ending {
        case .none: break
        case .sending: shutDown()
        case .both:
            if let servedAt { upstream.noteClose(ofConnectionFrom: start, servedAt: servedAt) }
            return close()
        }
        watch(demand)
        if !isClosed, let deadline = machine.nextDeadline { arm(deadline) }
    }

    /// Ends the bytes of another protocol; those of the upstream may go on.
    private func shutDown() {
        guard !hasShutDown else { return }
        hasShutDown = true
        // Fails only if the connection has ended, which the next read reports.
        try? socket.shutdownWriting()
    }

    /// Whether the connection must read no further, because the listener is behind.
    private var isHeldBack: Bool {
        current.unconsumed > 0
            && (current.unconsumed >= upstream.shared.settings.window
                || current.unconsumed >= current.readAhead?.window() ?? .max
                || current.listener?.takesDirectContent == true)
    }

    private func finishIfOver() {
        guard !isClosed, !isHeldBack else { return }
        do throws(ClientFailure) {
            if let trailers = try machine.finish(at: now) { complete(trailers) }
        } catch {
            fail(after: error)
        }
    }

    private func fail(after failure: ClientFailure) {
        // What is no status line may be the surplus of the previous response.
        let isStray: Bool = failure == .malformed(.statusLine)
        let isStale: Bool =
            servedAt != nil && (isStray || failure == .closed && !machine.hasReceived)
        // A retry must not meet another connection that the upstream has given up.
        if isStale { upstream.closeIdle() }
        if failure == .closed, !isStale { upstream.name.noteClose() }
        if isStale, let servedAt { upstream.noteClose(ofConnectionFrom: start, servedAt: servedAt) }
        guard isStale, current.mayRetry, let request = current.request,
            let listener = current.listener
        else {
            let isInHead: Bool = failure == .closed && machine.hasReceived && !current.hasHead
            return fail(UpstreamError(failure), isInHead: isInHead)
        }
        cancel()
        upstream.retry(request, listener)
    }

    private func watch(_ demand: SocketDemand) {
        // Raw values, because the generic methods of `OptionSet` are slow across targets.
        let reads: Interest.RawValue = demand.reads ? Interest.read.rawValue : 0
        do throws(Errno) {
            try watch(Interest(rawValue: reads | (demand.writes ? Interest.write.rawValue : 0)))
        } catch {
            // epoll has no room for the socket, so that its events would be missed.
            // Not `unreachable`, which promises that the upstream has not seen the request.
            fail(.closed)
            close()
        }
    }

    private func watch(_ wanted: Interest) throws(Errno) {
        guard wanted.rawValue != watched?.rawValue else { return }
        if watched != nil {
            try upstream.loop.modify(socket.number, for: wanted)
        } else {
            guard !wanted.isEmpty else { return }
            try upstream.loop.register(socket.number, for: wanted, handler: self)
        }
        watched = wanted
    }

    /// Sets the timer for the next deadline; one that is too early stays, and is set again later.
    private func arm(_ next: Instant) {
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
