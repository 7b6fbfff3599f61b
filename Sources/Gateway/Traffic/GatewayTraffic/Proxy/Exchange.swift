// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import Reactor

/// One request to an application, between its `Client` and a `Transport`; it stays on their loop.
///
/// The body follows the head as fast as the transport takes it. The response goes to the client in
/// the calls in which it arrives, as borrowed bytes; a short one waits until it is whole, so that a
/// failure within it can still become an error. At the end the exchange goes back to its pool.
///
/// The client's own node has an `IngressExchange`, which chooses the instance, and may try another.
/// If that is on another host, an `EgressExchange` there makes the one attempt.
class Exchange {
    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade: Duration = .seconds(3_600)
    /// How long a drain waits for the end of the frame that a WebSocket is in.
    private static let frameTime: Duration = .seconds(1)

    let loop: EventLoop
    /// The place in `pool`.
    let number: Int
    let pool: ExchangePool
    /// For this class and its two subclasses.
    final var state = ExchangeState()

    required init(_ number: Int, of pool: ExchangePool, on loop: EventLoop) {
        self.number = number
        self.pool = pool
        self.loop = loop
    }

    // MARK: Attempts

    /// Sends the head to the application that has admitted the attempt, if one has.
    func sendHere() throws(ProxyRefusal) {
        guard state.use != nil, let head = state.head else { return }
        do {
            state.transport = try state.use?.send(head, for: self)
        } catch {
            state.use = nil
            throw error
        }
        state.body.proceed()
    }

    func endAttempt() {
        state.transport.take()?.cancel()
        if state.use?.cancelTimer(on: loop) != nil { state.use = nil }
    }

    /// Ends the present attempt, and breaks the response off.
    func fail(_ failure: TransportFailure) {
        state.client.take()?.fail()
        finish()
    }

    // MARK: The request's body

    /// Tells the client how much more of the body it may send.
    func requestContent() { if state.transport != nil { state.client?.want(0) } }

    func send(_ content: [UInt8]) {
        if !state.body.isRefused { state.transport?.write(content) }
        requestContent()
    }

    // MARK: The response

    /// Returns the client that gets this head; `nil` if it has left.
    func client(for head: inout Head) -> (any Client)? {
        state.reply = .begun
        return state.client
    }

    private func respond(_ head: consuming Head, content: borrowing Span<UInt8>) {
        guard let client = client(for: &head) else { return finish() }
        state.bytesOut = content.count
        state.answered = state.client.take()
        client.respond(head, content: content)
        pool.spareFields.keep(head)
    }

    /// Passes on a head whose content follows.
    func respond(_ head: consuming Head) {
        guard let request = state.head else { return }
        // The client's node does not rely on the instance's node for this check.
        guard
            head.status != .switchingProtocols
                || UpgradeOffer(request.fields[.upgrade])?.isAccepted(by: head.fields) == true
        else { return fail(.unwantedUpgrade) }
        _ = begin(head, to: request, for: StreamEnding.Client(of: request))
    }

    /// Returns whether the client now waits for a body.
    func begin(_ head: consuming Head, to request: Head, for reader: StreamEnding.Client) -> Bool {
        let (isUpgrade, isStream) = (head.status == .switchingProtocols, head.isStream)
        if isUpgrade, head.fields.upgradesToWebSocket { state.closeFrame = WebSocketClose() }
        guard let client = client(for: &head) else {
            finish()
            return false
        }
        let hasContent: Bool =
            head.status.allowsContent && request.method != .head && head.length.count != 0
        if isUpgrade {
            state.reply = .upgraded
            state.body.upgrade()
            client.upgrade(head, idle: Self.idleUpgrade)
            requestContent()
            return false
        }
        guard client.begin(head) else {
            state.answered = state.client.take()
            if hasContent { finish() }
            return false
        }
        if isStream, reader == .eventSource { state.reply = .events }
        return true
    }

    func pass(_ content: borrowing Span<UInt8>) {
        guard let client = state.client else { return }
        let index: Int? = state.closeFrame?.place(inServers: content)
        state.bytesOut += index ?? content.count
        client.write(content.extracting(first: index ?? content.count))
        if index != nil { endStream(withCloseFrame: true) }
    }

    func consume(_ count: Int) { if count > 0 { state.transport?.consume(count) } }

    /// Ends a response whose transport has ended.
    func complete(with trailers: HeaderFields) {
        endAttempt()
        end(with: trailers)
    }

    // MARK: The end

    /// Tells the client that it has all of the response.
    func end(with trailers: HeaderFields) {
        let client: (any Client)? = state.client ?? state.answered
        state.client.take()?.end(trailers: trailers)
        finish()
        client?.flush()
    }

    /// Ends a response that has no end of its own.
    func endStream(withCloseFrame: Bool) {
        if withCloseFrame, case let frame = WebSocketClose.frame { state.client?.write(frame.span) }
        end(with: HeaderFields())
    }

    /// Whether the application has all that the client has sent, or will never get it.
    var hasDelivered: Bool { state.transport?.hasDelivered != false }

    /// Ends the attempt of a client that has gone; for a visitor, when the application has it all.
    func leave(_ departure: ClientDeparture, isWithdrawn: Bool) {
        guard let head = state.head else { return }
        state.client = nil
        state.departure = departure
        // Only a visitor's request has a host.
        guard state.reply == .awaited, head.fields.contains(.host), departure.end.sparesRequest,
            !isWithdrawn
        else { return finish() }
        loop.wait(
            until: { self.hasDelivered },
            atMost: TransportLimits.lingerTime(of: head.method),
            then: finish
        )
    }

    func finish() {
        guard state.reply != .over else { return }
        endAttempt()
        forget()
    }

    /// Drops all of the request, so that the exchange can take the next.
    func forget() {
        if let head = state.head.take() { pool.spareFields.keep(head) }
        state = ExchangeState()
    }
}

/// The calls of an application on this host; a `LaneTransport` makes the calls that these lead to.
extension Exchange: UpstreamListener, DeadlineHandler {
    var takesDirectContent: Bool { state.client?.takesDirectContent == true }
    var responseSocket: Int32? { takesDirectContent ? state.client?.directSocket : nil }

    func moved(to transport: any Transport) { state.transport = transport }

    func upstreamTook(_ count: Int) { requestContent() }

    /// An interim response is for the next hop; the client was told to go on already.
    func upstreamSent(interim head: Head) {}

    func upstreamSent(_ head: Head, body: BodyLength?) {
        let reader: StreamEnding.Client? = head.isStream ? state.head.map { .init(of: $0) } : nil
        state.use?.withhold(head, body, in: pool.spareFields.take(), for: reader, at: loop.now)
    }

    func upstreamSent(_ content: borrowing Span<UInt8>) {
        guard state.use?.isWithholding == true else { return pass(content) }
        guard let head = state.use?.withhold(content) else { return }
        respond(head, content: content)
    }

    func upstreamPassed(_ count: Int) {
        state.bytesOut += count
        state.client?.passed(count)
    }

    func upstreamEnded(trailers: HeaderFields) {
        state.transport = nil
        if state.use?.mayEndEarly == true { return upstreamFailed(.closed, isInHead: false) }
        passWithheld()
        if state.reply != .over { complete(with: trailers) }
    }

    func upstreamFailed(_ error: UpstreamError, isInHead: Bool) {
        state.transport = nil
        if let failure = state.use?.failure(after: error, isInHead: isInHead) { fail(failure) }
    }

    func releaseHead() {
        if state.use?.waitsForContent(on: loop, for: self) == false { passWithheld() }
    }

    func flush() {
        releaseHead()
        let client: (any Client)? = state.client
        client?.flush()
    }

    /// Passes on a short response that the application writes slowly, such as a progress report.
    func deadlineHasCome() { passWithheld() }

    private func passWithheld() {
        guard let (head, content, isWhole) = state.use?.takeWithheld() else { return }
        guard !isWhole else { return respond(head, content: content.span) }
        respond(head)
        if !content.isEmpty { pass(content.span) }
    }
}

/// What a drain or a new rule finds, and does.
extension Exchange: ApplicationUser {
    func use(of application: Application) -> Application.Use? { state.use?.use(of: application) }

    func receive(_ notice: Application.Notice) {
        switch notice {
        case .drainBegan: break
        case .streamsEnd where state.closeFrame?.isOver == false:
            // The close frame must stand between two frames of the server.
            if state.closeFrame?.want() == true { return endStream(withCloseFrame: true) }
            loop.schedule(at: loop.now + Self.frameTime) { [self] in
                endStream(withCloseFrame: false)
            }
        case .streamsEnd where state.use?.ending == .orderly: endStream(withCloseFrame: false)
        case .streamsEnd, .denied: fail(.ended(.cancelled))
        }
    }
}
