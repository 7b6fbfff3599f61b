// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// The calls of a listener that gets the body while it arrives.
extension Session: Client, TurnHandler {
    var loop: EventLoop { server.loop }
    var takesDirectContent: Bool { !socket.isSecure && connection.takesDirectContent }
    var directSocket: Int32? {
        takesDirectContent && connection.unsentCount == 0 ? socket.number : nil
    }

    func client(of number: UInt64) -> (any Client)? { number == requestNumber ? self : nil }

    func want(_ count: Int) {
        guard beginCall() else { return }
        exchange?.progress(at: now)
        connection.want(count, at: now)
    }

    func respond(_ response: Response) {
        guard exchange?.hasBegun == false else { return fail() }
        guard beginCall(), let metadata = endExchange() else { return }
        goOn(with: respond(response, metadata))
    }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        guard exchange?.hasBegun == false else { return fail() }
        guard beginCall(), let metadata = endExchange() else { return }
        count(head.status, bytes: content.count, metadata)
        goOn(with: connection.respond(server.response(head, metadata), content: content, at: now))
    }

    func begin(_ head: Head) -> Bool {
        guard exchange?.hasBegun == false, beginCall(), let metadata = exchangeMetadata else {
            return false
        }
        exchange?.beginResponse()
        count(head.status, bytes: head.length.count ?? 0, metadata)
        // A client that does not read must not hold megabytes of the system's memory.
        if head.length.count ?? .max > Splicer.mostBytes { socket.stream.limitUnsent() }
        // Nothing else would end a silent stream whose client has vanished.
        if head.length.count == nil { socket.stream.keepAlive() }
        goOn(
            with: connection.stream(
                server.response(head, metadata),
                length: head.length.count,
                at: now
            )
        )
        resetIfKilled()
        if !connection.isStreaming { endExchange() }
        return connection.isStreaming
    }

    func upgrade(_ head: Head, idle: Duration) {
        guard exchange?.hasBegun == false, beginCall(), let metadata = exchangeMetadata else {
            return
        }
        count(head.status, bytes: 0, metadata)
        connection.upgrade(server.response(head, metadata), at: now)
        resetIfKilled()
        socket.stream.keepAlive()
        exchange?.upgrade(idle: idle, at: now)
    }

    func write(_ content: borrowing Span<UInt8>) {
        guard exchange?.hasBegun == true, beginCall() else { return }
        exchange?.progress(at: now)
        exchange?.unsent += content.count
        guard content.count >= Splicer.leastBytes, !socket.isSecure,
            connection.unsentCount < Splicer.leastBytes
        else { return connection.send(content, at: now) }
        // A failure shows at the next write.
        connection.send(content, at: now, by: write)
    }

    func passed(_ count: Int) {
        guard beginCall() else { return }
        server.requestCounter.sent(count)
        connection.passedOn(count, at: now)
    }

    func end(trailers: HeaderFields) {
        guard exchange?.hasBegun == true else { return fail() }
        guard beginCall() else { return }
        endExchange()
        goOn(with: connection.endStream(trailers: trailers, closes: false, at: now))
    }

    func fail() {
        let hasBegun: Bool = exchange?.hasBegun == true
        guard beginCall(), let metadata = endExchange() else { return }
        guard !hasBegun else { return connection.breakStream(at: now) }
        server.countDeparture(metadata)
        close(.stopped)
    }

    func flush() {
        guard Swift.exchange(&isChanged, with: false) else { return }
        resume(.wait)
    }

    func turnEnds() {
        isScheduled = false
        flush()
    }

    /// Returns false after the last call; otherwise the session writes at the end of the turn.
    private func beginCall() -> Bool {
        guard !isClosed, exchange != nil else { return false }
        connection.borrow(from: &server.buffers)
        isChanged = true
        if !Swift.exchange(&isScheduled, with: true) { server.loop.atEndOfTurn(for: self) }
        return true
    }

    /// A pipelined request must not begin within a call of the listener of the one before.
    private func goOn(with effect: ServerEffect) {
        if case .wait = effect { return }
        server.postpone(effect, of: self)
    }

    @discardableResult @inline(__always)
    private func endExchange() -> RequestMetadata? {
        exchange = nil
        guard var metadata = exchangeMetadata.take() else { return nil }
        if let head = metadata.unrouted.take() { server.spareFields.keep(head) }
        return metadata
    }
}

/// The calls to that listener.
extension Session {
    var listener: (any ClientListener)? { exchange?.listener }

    func begin(_ reply: consuming StreamedReply, _ metadata: consuming RequestMetadata)
        -> ServerEffect
    {
        switch consume reply {
        case .now(let response):
            return respond(response, metadata)
        case .attach(let timeout, let listener):
            exchange = StreamedRequest(listener, timeout: timeout, at: now)
            exchangeMetadata = consume metadata
            listener.begin(with: self)
            return .wait
        }
    }

    /// Passes the arrived part of the body on.
    func deliverBody() -> ServerEffect {
        while exchange?.hasEnded == false, let listener {
            switch connection.isTakingPieces
                ? connection.nextPiece(at: now) : .end(trailers: HeaderFields())
            {
            case nil:
                return .wait
            case .content(let bytes):
                exchange?.progress(at: now)
                listener.clientSent(bytes)
            case .end(let trailers):
                exchange?.progress(at: now)
                exchange?.hasEnded = true
                listener.clientEnded(trailers: trailers)
            case .failed(let fault):
                guard exchange?.hasBegun == true else { return .refuse(fault) }
                forgetExchange(.malformed)
                connection.breakStream(at: now)
            }
        }
        return .wait
    }

    /// Passes on what has arrived of the body without waiting for room, because the client is gone.
    func deliverRest() {
        connection.want(.max, at: now)
        _ = deliverBody()
    }

    /// Takes a large body past the connection's buffer; returns whether there was some.
    func takeBody() throws(Errno) -> Bool {
        if try passBody() { true } else { try readBody() }
    }

    /// Moves content from the socket straight to the listener's; returns whether there was some.
    private func passBody() throws(Errno) -> Bool {
        let ahead: Int = connection.contentAhead
        guard ahead >= Splicer.leastBytes, !socket.isSecure, let listener,
            let sink = listener.requestSocket,
            let move = try Splicer.of(server.loop)?.move(
                from: socket.number,
                to: sink,
                atMost: ahead
            )
        else { return false }
        server.requestCounter.received(move.count)
        connection.passed(move.count, keeping: move.rest.count, at: now)
        exchange?.progress(at: now)
        listener.clientPassed(move.passed)
        if !move.rest.isEmpty { listener.clientSent(move.rest) }
        return true
    }

    /// Reads content into the array that the listener gets; returns whether there was some.
    private func readBody() throws(Errno) -> Bool {
        // A piece of this size is one frame if it goes on to another node.
        let most: Int = min(connection.contentAhead, ProxyFrameSender.largestPiece)
        guard most >= Splicer.leastBytes, let content = try Array(upTo: most, readBy: socket.read),
            !content.isEmpty
        else { return false }
        server.requestCounter.received(content.count)
        connection.passed(content.count, keeping: content.count, at: now)
        exchange?.progress(at: now)
        listener?.clientSent(content)
        return true
    }

    /// Reports the sent part of the listener's content.
    func reportTaken() {
        guard let unsent = exchange?.unsent, unsent > connection.unsentCount else { return }
        let left: Int = connection.unsentCount
        exchange?.unsent = left
        listener?.clientTook(unsent - left)
    }

    /// Ends the exchange, because the client has disconnected or its body is malformed.
    func forgetExchange(_ end: ClientEnd) {
        guard let former = exchange else { return }
        let metadata: RequestMetadata? = endExchange()
        if !former.hasBegun { server.countDeparture(metadata) }
        former.listener.clientLeft(ClientDeparture(end))
    }
}
