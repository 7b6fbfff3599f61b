// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTP2
import Reactor
import TLS

/// One connection of the server with HTTP/2: its bytes, its streams and its end.
final class HTTP2Session: ServedConnection, DeadlineHandler, TurnHandler {
    private enum Phase {
        /// Can go to any other.
        case serving
        /// The first GOAWAY is sent, and the second follows by this time; can go to the later ones.
        case leaving(Instant)
        /// Only the open streams go on; can go to lingering, closed.
        case finishing
        /// All is written. Reads on until this time, since a close with unread bytes would destroy
        /// what the client has not read; can go to closed.
        case lingering(Instant)
        case closed
    }

    /// Bytes of frames that are made ahead of the socket; a new response waits behind them.
    private static var outputBytes: Int { ResponseMemory.shared.isPlenty ? 96 << 10 : 32 << 10 }
    /// Most such batches in one turn.
    private static let batchesPerTurn: Int = 4
    /// How long the second GOAWAY waits for a round trip.
    private static let roundTripLimit: Duration = .seconds(2)
    /// The same, and the time to linger, while the server ends.
    static let lastTime: Duration = .milliseconds(500)
    /// How long the rest of a body is dropped after its response, before the stream is reset.
    ///
    /// RFC 9113 §8.1 allows a reset at once, but curl 7.88 then loses the response.
    private static let discardTime: Duration = .seconds(1)

    /// The most closed streams that are kept.
    private static let spareLimit: Int = 8

    let socket: ClientSocket
    let server: ServerLoop
    let connection: HTTP2Connection
    let responder: StreamResponder
    /// See `HTTP2Limits.sharedWindow`.
    var freeWindow: Int = HTTP2Limits.sharedWindow
    /// Bytes of bodies that their handlers have not taken.
    var heldBytes: Int = 0
    /// When any stream last got content from the client, and last sent some.
    private(set) var lastContent: Instant = .origin
    private(set) var lastSent: Instant = .origin
    private(set) var isNew: Bool = true
    let source: RequestSource
    private var streams = StreamTable<HTTP2Stream>()
    /// Closed streams, for the next requests.
    private var spareStreams: [HTTP2Stream] = []
    /// The streams that have something to tell their listeners.
    private var listed: [HTTP2Stream] = []
    /// Rare work that waits until libnghttp2 has returned.
    private var afterCall: [() -> Void] = []
    /// The streams whose body is being dropped, with the time of their reset.
    private var discarded: [StreamID: Instant] = [:]
    let permits: StreamPermits
    private var phase: Phase = .serving
    private var output: [UInt8] = []
    /// When the socket last took a byte, or had nothing to take.
    private var lastWrite: Instant
    /// When the last stream began or ended.
    private var lastStream: Instant
    private var isScheduled: Bool = false

    /// `nil` without memory.
    init?(_ socket: ClientSocket, server: ServerLoop) {
        guard
            let connection = HTTP2Connection(
                limits: server.limits.values,
                spares: server.spareContent,
                server.spareFields
            )
        else { return nil }
        self.socket = socket
        self.server = server
        self.connection = connection
        responder = StreamResponder(connection, socket, server)
        permits = StreamPermits(of: socket.peer, in: server.context.quota)
        source = RequestSource(
            socket.peer,
            at: server.context.id,
            isSecure: true,
            isHTTP2: true,
            isProxied: true
        )
        lastWrite = server.loop.now
        lastStream = lastWrite
        // A small response must not wait behind megabytes of a download in the system's buffer.
        socket.stream.limitUnsent()
        socket.stream.keepAlive()
        server.counters.count { $0.http2Connections += 1 }
    }

    private var now: Instant { server.loop.now }
    private var isClosed: Bool { if case .closed = phase { true } else { false } }

    // MARK: Reading

    func ready(_ readiness: Readiness) {
        guard !isClosed else { return }
        let hasEnded: Bool =
            readiness.rawValue & (Readiness.ended.rawValue | Readiness.hangUp.rawValue) != 0
        if hasEnded || readiness.rawValue & Readiness.read.rawValue != 0 {
            if connection.isPaused { socket.mayHaveLeft = true } else { read(untilEnd: hasEnded) }
        }
        scheduleEndOfTurn()
    }

    private func read(untilEnd: Bool) {
        do throws(Errno) {
            switch try socket.read(into: server.readBuffer) {
            case .wouldBlock: break
            case .bytes(0): return close(.closed)
            case .bytes(let count):
                server.requestCounter.received(count)
                if case .lingering = phase { break }
                connection.receive(.init(rebasing: server.readBuffer[..<count]), at: now, for: self)
                serveListed()
            }
        } catch {
            return close(ClientEnd(error))
        }
        if untilEnd { socket.mayHaveLeft = true }
        if socket.tls?.hasEnded == true { close(.closed) }
    }

    // MARK: Requests

    /// Has a stream served after the present call of libnghttp2, or at the end of the turn.
    func list(_ stream: HTTP2Stream) { if !isClosed { listed.append(stream) } }

    private func serveListed() {
        guard !listed.isEmpty || !afterCall.isEmpty else { return }
        var streams: [HTTP2Stream] = exchange(&listed, with: [])
        for stream in streams { stream.serve() }
        streams.removeAll(keepingCapacity: streams.capacity <= 16)
        if listed.isEmpty { listed = streams }
        for work in exchange(&afterCall, with: []) where !isClosed { work() }
    }

    /// Notes a request that was not reset within the bytes that brought it.
    func beginRequest() {
        isNew = false
        lastStream = now
        if server.closesAfterResponsesSince != nil { closeAfterResponse() }
    }

    /// Forgets a stream that gets no handler.
    func forget(_ id: StreamID) { streams.remove(id)?.close(.excluded) }

    func client(of number: UInt64) -> (any Client)? { streams[StreamID(clamping: number)] }

    /// Notes that a stream may have frames to send, and an earlier deadline.
    func hasChanged(_ stream: HTTP2Stream) {
        guard !isClosed else { return }
        socket.arm(stream.nextDeadline, for: self)
        scheduleEndOfTurn()
    }

    // MARK: Writing

    private func scheduleEndOfTurn() {
        if !exchange(&isScheduled, with: true) { server.loop.atEndOfTurn(for: self) }
    }

    /// Writes the frames of all streams together.
    func turnEnds() {
        isScheduled = false
        serveListed()
        guard !isClosed else { return }
        guard let hasMore = write() else { return close(ClientEnd(socket.stream.pendingError())) }
        guard !isClosed else { return }
        do throws(Errno) {
            if !hasMore, connection.isOver { try linger() }
            try socket.watch(reads: true, writes: hasMore)
        } catch {
            return close(ClientEnd(error))
        }
        socket.arm(nextDeadline, for: self)
        let held: Int = heldBytes + connection.unsentCount + output.count
        if held > 0 || !server.slowReaders.isEmpty {
            server.note(held: held, for: socket.id, lastWrite: max(lastWrite, lastStream))
        }
    }

    /// Returns whether more is to be written; `nil` if the socket is broken.
    private func write() -> Bool? {
        if output.isEmpty {
            swap(&output, &server.content); output.removeAll(keepingCapacity: true)
        }
        // An idle connection keeps no buffer.
        defer { if output.isEmpty { server.content = exchange(&output, with: []) } }
        for _ in 0..<Self.batchesPerTurn where !isClosed {
            let wasEmpty: Bool = output.isEmpty
            connection.send(into: &output, upTo: Self.outputBytes, for: self)
            serveListed()
            guard !output.isEmpty else { return false }
            let count: Int? = output.withUnsafeBytes {
                socket.write($0, .init(start: nil, count: 0))
            }
            guard let count else { return nil }
            server.requestCounter.sent(count)
            if count > 0 || wasEmpty { lastWrite = now }
            output.removeFirst(count)
            guard output.isEmpty else { break }
        }
        return true
    }

    // MARK: Time

    private var nextDeadline: Instant? {
        let limits: HTTPLimits = server.limits.values
        guard !connection.isPaused else { return now }
        var next: Instant = output.isEmpty ? .distantFuture : lastWrite + limits.writeStall
        if let start = connection.blockStart { next = min(next, start + limits.headTime) }
        if let end = discarded.values.min() { next = min(next, end) }
        switch phase {
        case .leaving(let end), .lingering(let end): next = min(next, end)
        case .serving, .finishing, .closed:
            if streams.isEmpty { next = min(next, lastStream + limits.idle) }
        }
        return next == .distantFuture ? nil : next
    }

    func deadlineHasCome() {
        socket.disarm()
        let limits: HTTPLimits = server.limits.values
        if connection.isPaused {
            connection.receive(.init(start: nil, count: 0), at: now, for: self)
            serveListed()
        }
        // Linux reports room only when much of the socket's buffer is free; a write takes any room.
        if !output.isEmpty { turnEnds() }
        if !output.isEmpty, lastWrite + limits.writeStall <= now {
            server.counters.count { $0.writeStalls += 1 }
            return close(.notReading)
        }
        if let start = connection.blockStart, start + limits.headTime <= now {
            server.counters.count { $0.timeouts += 1 }
            return close(.stalled)
        }
        for (id, end) in discarded where end <= now {
            discarded[id] = nil
            connection.reset(id, .unneeded)
        }
        let isIdle: Bool = streams.isEmpty && lastStream + limits.idle <= now
        switch phase {
        case .serving where isIdle:
            server.counters.count { $0.idleTimeouts += 1 }
            // A client that reads this only with its next request learns that it may repeat that.
            sendLastGoaway()
        case .leaving(let end) where end <= now: sendLastGoaway()
        case .finishing where isIdle: return close(.stalled)
        case .lingering(let end) where end <= now: return close(.closed)
        default: break
        }
        for stream in streams.all {
            stream.endWhatIsOverdue()
            hasChanged(stream)
        }
        scheduleEndOfTurn()
    }

    // MARK: The end

    func readmit() {
        for stream in streams.all { stream.readmit() }
        scheduleEndOfTurn()
    }

    func closeAfterResponse() { if !isNew { announceGoaway() } }

    private func announceGoaway() {
        guard case .serving = phase else { return }
        phase = .leaving(now + Self.roundTripLimit)
        connection.announceGoaway()
        scheduleEndOfTurn()
    }

    private func sendLastGoaway() {
        phase = .finishing
        lastStream = now
        connection.sendLastGoaway()
    }

    func finish(mayBegin: Bool) {
        guard !mayBegin else { return closeAfterResponse() }
        announceGoaway()
        switch phase {
        case .leaving(let end): phase = .leaving(min(end, now + Self.lastTime))
        case .lingering(let end): phase = .lingering(min(end, now + Self.lastTime))
        default: break
        }
        scheduleEndOfTurn()
    }

    func cutOff() { endExchanges() }

    func endExchanges() { for stream in streams.all { stream.cutOff() } }

    private func linger() throws(Errno) {
        if case .lingering = phase { return }
        phase = .lingering(now + (server.isEnding ? Self.lastTime : server.limits.values.linger))
        closeStreams(.malformed)
        try socket.endWriting()
    }

    private func closeStreams(_ departure: ClientEnd) {
        spareStreams = []
        for stream in exchange(&streams, with: StreamTable()).all { stream.close(departure) }
    }

    func close(_ departure: ClientEnd) {
        guard !isClosed else { return }
        phase = .closed
        socket.close(isOrderly: output.isEmpty)
        closeStreams(departure)
        server.remove(socket)
    }
}

extension HTTP2Session: HTTP2Listener {
    func receive(_ head: Head, hasBody: Bool, on id: StreamID) {
        let stream: HTTP2Stream = spareStreams.popLast() ?? HTTP2Stream(of: self)
        stream.open(id, head, hasBody: hasBody)
        streams.add(stream, as: id)
        stream.list()
    }

    func receive(_ fault: HTTPFault, in request: RequestSummary, on id: StreamID) {
        afterCall.append { [self] in
            guard connection.isOpen(id) else { return }
            beginRequest()
            let metadata: RequestMetadata = server.begin(refusing: fault, of: socket.peer)
            responder.refuse(id, request, with: ServerProblem(fault), metadata)
        }
    }

    func receive(_ content: borrowing Span<UInt8>, on id: StreamID) {
        lastContent = now
        streams[id]?.receive(content)
    }

    func receive(trailers: HeaderFields, on id: StreamID) {
        streams[id]?.receive(trailers: trailers)
    }

    func noteSent(_ count: Int, on id: StreamID) {
        lastSent = now
        streams[id]?.noteSent(count)
    }

    func noteEarlyAnswer(on id: StreamID) {
        discarded[id] = now + Self.discardTime
        connection.setWindow(of: id, to: HTTP2Limits.sharedWindow)
    }

    func noteClose(of id: StreamID, isCancelled: Bool) {
        if !discarded.isEmpty { discarded[id] = nil }
        lastStream = now
        guard var stream = streams.remove(id) else { return }
        stream.noteClose(isCancelled ? .cancelled : .malformed)
        // A listener that still has the stream must not reach the next request through it.
        guard isKnownUniquelyReferenced(&stream), spareStreams.count < Self.spareLimit else {
            return
        }
        stream.clear()
        spareStreams.append(stream)
    }

    func noteRefusal(of request: RequestSummary, _ cause: StreamReset) {
        responder.report(request, .reset(cause))
    }

    func note(_ fault: HTTP2Fault) {
        server.counters.count { $0.http2Faults[fault.rawValue, default: 0] += 1 }
        if fault == .resets { afterCall.append(announceGoaway) }
    }
}
