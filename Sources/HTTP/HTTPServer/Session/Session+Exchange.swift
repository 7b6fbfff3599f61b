// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// Requests whose handler gets the body while it arrives.
extension Session: ExchangeOwner {
    func begin(_ reply: consuming StreamedReply, _ metadata: RequestMetadata) -> ServerEffect {
        switch consume reply {
        case .now(let response):
            return respond(response, metadata)
        case .open(let timeout, let receive):
            return begin(.attach(timeout: timeout, ClosureListener(receive)), metadata)
        case .attach(let timeout, let listener):
            let exchange = ActiveExchange(
                of: self,
                on: server,
                listener,
                metadata,
                timeout: timeout
            )
            self.exchange = exchange
            listener.begin(with: exchange)
            return .wait
        }
    }

    func perform(_ number: UInt64, _ actions: [StreamedExchange.Action]) {
        guard let exchange, number == requestNumber else { return }
        perform(actions.map { (exchange, $0) }[...], of: exchange)
    }

    var isAwaitingContent: Bool { connection.isPieceAwaited }
    var takesDirectContent: Bool { !socket.isSecure && connection.takesDirectContent }
    var directSocket: Int32? {
        takesDirectContent && connection.unsentCount == 0 ? socket.number : nil
    }

    func perform(_ entries: ArraySlice<ActionQueue.Entry>, of exchange: ActiveExchange) {
        guard !isClosed, exchange === self.exchange else { return }
        connection.borrow(from: &server.buffers)
        exchange.progress(at: now)
        var effect = ServerEffect.wait
        for index in entries.indices {
            effect = apply(entries[index].action, exchange)
            guard !isClosed else { return }
            if self.exchange == nil { break }
        }
        pump(effect)
        endTurn()
    }

    private func apply(
        _ action: StreamedExchange.Action,
        _ exchange: ActiveExchange
    ) -> ServerEffect {
        switch action {
        case .want(let bytes):
            connection.want(bytes, at: now)
        case .respond(let response):
            guard !exchange.hasBegun else { return breakOff(exchange) }
            self.exchange = nil
            return respond(response, exchange.metadata)
        case .begin(let head, let length):
            guard !exchange.hasBegun else { return .wait }
            return begin(exchange, head, length)
        case .write(let content):
            guard exchange.hasBegun else { return .wait }
            exchange.unsent += content.count
            connection.send(content, at: now)
        case .passed(let count):
            server.requestCounter.sent(count)
            connection.passedOn(count, at: now)
        case .end(let trailers):
            guard exchange.hasBegun else { return breakOff(exchange) }
            self.exchange = nil
            return connection.endStream(trailers: trailers, closes: false, at: now)
        case .upgrade(let head, let idle):
            guard !exchange.hasBegun else { return .wait }
            count(head.status, bytes: 0, exchange.metadata)
            connection.upgrade(serverResponse(head, exchange.metadata), at: now)
            resetIfKilled()
            socket.stream.keepAlive()
            exchange.upgrade(idle: idle, at: now)
        case .fail:
            return breakOff(exchange)
        }
        return .wait
    }

    private func begin(
        _ exchange: ActiveExchange,
        _ head: Response,
        _ length: Int?
    ) -> ServerEffect {
        exchange.hasBegun = true
        exchange.deadline = nil
        count(head.status, bytes: length ?? 0, exchange.metadata)
        var response = serverResponse(head, exchange.metadata)
        response.isProxied = true
        // A client that does not read must not hold megabytes of the system's memory.
        if length ?? .max > Splicer.mostBytes { socket.stream.limitUnsent() }
        // Nothing else would end a silent stream whose client has vanished.
        if length == nil { socket.stream.keepAlive() }
        let effect = connection.stream(response, length: length, at: now)
        resetIfKilled()
        // A response without content is complete.
        if !connection.isStreaming { self.exchange = nil }
        return effect
    }

    /// Closes the connection, because the response cannot be completed.
    private func breakOff(_ exchange: ActiveExchange) -> ServerEffect {
        guard exchange.hasBegun else {
            close(.stopped)
            return .wait
        }
        self.exchange = nil
        connection.breakStream(at: now)
        return .wait
    }

    /// Passes the arrived part of the body to the handler.
    func deliverBody() -> ServerEffect {
        while let exchange, !exchange.hasEnded {
            guard connection.isTakingPieces else {
                exchange.hasEnded = true
                exchange.receive(.end(trailers: HeaderFields()))
                return .wait
            }
            switch connection.nextPiece(at: now) {
            case nil:
                return .wait
            case .content(let bytes):
                exchange.progress(at: now)
                exchange.receive(.content(bytes))
            case .end(let trailers):
                exchange.progress(at: now)
                exchange.hasEnded = true
                exchange.receive(.end(trailers: trailers))
            case .failed(let fault):
                guard exchange.hasBegun else { return .refuse(fault) }
                exchange.leave(.malformed)
                return breakOff(exchange)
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
    func takeBody(of exchange: ActiveExchange) throws(Errno) -> Bool {
        if try passBody(of: exchange) { true } else { try readBody(of: exchange) }
    }

    /// Moves content from the socket straight to the listener's; returns whether there was some.
    private func passBody(of exchange: ActiveExchange) throws(Errno) -> Bool {
        let ahead: Int = connection.contentAhead
        guard ahead >= Splicer.leastBytes, !socket.isSecure, let listener = exchange.listener,
            let sink = listener.directSocket,
            let move = try Splicer.of(server.loop)?.move(
                from: socket.number,
                to: sink,
                atMost: ahead
            )
        else { return false }
        server.requestCounter.received(move.count)
        connection.passed(move.count, keeping: move.rest.count, at: now)
        exchange.progress(at: now)
        listener.passed(move.passed)
        if !move.rest.isEmpty { listener.receive(.content(move.rest)) }
        return true
    }

    /// Reads content into the array that the listener gets; returns whether there was some.
    private func readBody(of exchange: ActiveExchange) throws(Errno) -> Bool {
        // A piece of this size is one frame if it goes on to another node.
        let most: Int = min(connection.contentAhead, ProxyFrameSender.largestPiece)
        guard most >= Splicer.leastBytes, let content = try Array(upTo: most, readBy: socket.read),
            !content.isEmpty
        else { return false }
        server.requestCounter.received(content.count)
        connection.passed(content.count, keeping: content.count, at: now)
        exchange.progress(at: now)
        exchange.receive(.content(content))
        return true
    }

    /// Reports the sent part of the handler's content.
    func reportTaken() {
        guard let exchange, exchange.unsent > 0 else { return }
        let left = min(exchange.unsent, connection.unsentCount)
        guard left < exchange.unsent else { return }
        let taken = exchange.unsent - left
        exchange.unsent = left
        exchange.receive(.taken(taken))
    }

    /// Ends the exchange, because the client has disconnected or its body is malformed.
    func forgetExchange(_ departure: ClientEnd) {
        guard let exchange else { return }
        if !exchange.hasBegun { server.countDeparture(exchange.metadata) }
        exchange.leave(departure)
        self.exchange = nil
    }
}
