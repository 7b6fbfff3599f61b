// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import Reactor
import ServiceRouting

/// One request to an application, between its `Client` and a `Transport`; it stays on their loop.
///
/// A listener takes an exchange from the loop's `ExchangePool`, and opens it with the request's
/// head. The `Ingress` names a member, and the exchange sends the head there: over a connection to
/// an application on this host, or over a lane, at whose other end a `ProxyEgress` is the client of
/// a second exchange. The body follows as fast as the transport takes it. If the attempt fails
/// before a response has begun, the ingress may name another member, which gets head and body
/// again. The response goes to the client in the calls in which it arrives, as borrowed bytes; a
/// short one waits until it is whole, so that a failure within it can still become an error. At the
/// end one assignment forgets the request, and the exchange goes back to its pool.
final class Exchange {
    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade: Duration = .seconds(3_600)
    /// How long a drain waits for the end of the frame that a WebSocket is in.
    private static let frameTime: Duration = .seconds(1)

    let loop: EventLoop
    /// The place in `pool`.
    let number: Int
    private let pool: ExchangePool
    private var state = ExchangeState()

    init(_ number: Int, of pool: ExchangePool, on loop: EventLoop) {
        (self.number, self.pool, self.loop) = (number, pool, loop)
    }

    /// Bytes of the request's body that have not left this node.
    var held: Int { state.transport?.held ?? 0 }
    var hasWholeBody: Bool { state.body.hasEnded }

    /// Takes the request of a client of this node.
    func open(_ head: consuming Head, _ body: RequestBody, from ingress: consuming Ingress) {
        state.body = body
        state.head = consume head
        state.ingress = consume ingress
        state.reply = .awaited
    }

    /// Takes the request of another member, and sends it to an application on this host.
    func open(_ head: Head, of egress: ProxyEgress, _ use: consuming ApplicationUse) {
        state.body = RequestBody(of: head, wanted: 0, limit: nil)
        state.head = head
        state.client = egress
        state.reply = .awaited
        state.use = consume use
        do throws(ProxyRefusal) { try sendHere() } catch { fail(.refused(error)) }
    }

    // MARK: Attempts

    /// Tries one instance after the other, until an attempt is under way or none is left.
    private func follow(_ first: Ingress.Step?) {
        var step: Ingress.Step? = first
        while case .send = step {
            do throws(TransportFailure) {
                return try send()
            } catch {
                step = state.ingress?.conclude(error)
            }
        }
        guard case .wait = step else { return refuse() }
        loop.schedule(at: loop.now + Ingress.pause) { [self] in
            if state.reply == .awaited { follow(state.ingress?.search()) }
        }
    }

    private func send() throws(TransportFailure) {
        state.use = try state.ingress?.admitHere()
        do throws(ProxyRefusal) { try sendHere() } catch { throw .refused(error) }
        if state.use == nil, let head = state.head {
            state.transport = try state.ingress?.call(head, for: self)
        }
        guard state.body.hasContent else { return }
        state.repeatBody()
        requestContent()
    }

    /// Sends the head to the application that has admitted the attempt, if one has.
    private func sendHere() throws(ProxyRefusal) {
        guard state.use != nil, let head = state.head else { return }
        do {
            state.transport = try state.use?.send(head, for: self)
        } catch {
            state.use = nil
            throw error
        }
        state.body.proceed()
    }

    private func endAttempt() {
        state.transport.take()?.cancel()
        if state.use?.cancelTimer(on: loop) != nil { state.use = nil }
    }

    /// Ends the present attempt, and makes another if the ingress allows it.
    func fail(_ failure: TransportFailure) {
        guard state.reply != .over else { return }
        endAttempt()
        if let step = state.ingress?.conclude(failure) { return follow(step) }
        (state.client.take() as? ProxyEgress)?.fail(failure)
        finish()
    }

    // MARK: The request's body

    private func requestContent() {
        guard let held = state.transport?.held else { return }
        let (count, client): (Int?, (any Client)?) = (state.body.want(beside: held), state.client)
        // An application that still reads a body which was held here is not late.
        if count != nil || held > 0 || state.ingress == nil { client?.want(count ?? 0) }
    }

    /// The member has admitted the request, so a client that waits for 100 Continue may go on.
    func proceed() {
        state.body.proceed()
        requestContent()
    }

    /// The application wants no more of the body, which the client may still send.
    func stopSending() {
        state.body.isRefused = true
        requestContent()
    }

    // MARK: The response

    /// Lets the ingress change and note the head; returns `nil` if the client has left.
    private func client(for head: inout Head) -> (any Client)? {
        guard let client = state.client, client.departure == nil else {
            let departure: ClientEnd? = state.client?.departure
            if departure != nil { state.ingress?.outcome.leave(departure) }
            finish()
            return nil
        }
        state.reply = .begun
        state.ingress?.prepare(&head)
        return client
    }

    private func respond(_ head: consuming Head, content: borrowing Span<UInt8>) {
        guard let client = client(for: &head) else { return }
        state.ingress?.outcome.bytesOut = content.count
        state.answered = state.client.take()
        client.respond(head, content: content)
        pool.spareFields.keep(head)
    }

    /// Passes on a head whose content follows.
    func respond(_ head: consuming Head) {
        guard let request = state.head else { return }
        let isUpgrade: Bool = head.status == .switchingProtocols
        // A member with 0.4.0 passes every 101 on.
        guard
            !isUpgrade
                || UpgradeOffer(request.fields[.upgrade])?.isAccepted(by: head.fields) == true
        else { return fail(.unwantedUpgrade) }
        let (reader, isStream) = (StreamEnding.Client(of: request), head.isStream)
        let download: Download? = state.ingress?.follow(head, to: reader)
        if isUpgrade, head.fields.upgradesToWebSocket { state.closeFrame = WebSocketClose() }
        guard let client = client(for: &head) else { return }
        let hasContent: Bool =
            head.status.allowsContent && request.method != .head && head.length.count != 0
        if isUpgrade {
            state.reply = .upgraded
            state.body.upgrade()
            client.upgrade(head, idle: Self.idleUpgrade)
            return requestContent()
        }
        guard client.begin(head) else {
            state.answered = state.client.take()
            return hasContent ? finish() : ()
        }
        if isStream, reader == .eventSource { state.reply = .events }
        guard let download, let disk = state.ingress?.proxy.disk else { return }
        let wrapper = DownloadClient(client, download, of: self, on: disk)
        state.download = wrapper
        state.client = wrapper
    }

    func pass(_ content: borrowing Span<UInt8>) {
        guard let client = state.client else { return }
        let index: Int? = state.closeFrame?.place(inServers: content)
        state.ingress?.outcome.bytesOut += index ?? content.count
        client.write(content.extracting(first: index ?? content.count))
        if index != nil { endStream(withCloseFrame: true) }
    }

    func consume(_ count: Int) { if count > 0 { state.transport?.consume(count) } }

    /// Ends a response whose transport has ended.
    func complete(with trailers: HeaderFields) {
        state.transport = nil
        endAttempt()
        let hides: Bool = !trailers.isEmpty && state.ingress?.site != nil
        let shown: HeaderFields = hides ? trailers.without(SiteView.hidden) : trailers
        // The instance is free, while the client may need the spool for long.
        if state.download?.spools(end: shown) == true {
            return state.ingress?.leaveInstance() ?? ()
        }
        end(with: shown)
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
    private func endStream(withCloseFrame: Bool) {
        if withCloseFrame, case let frame = WebSocketClose.frame { state.client?.write(frame.span) }
        end(with: HeaderFields())
    }

    /// Answers with the ingress's error, or with `problem`; a response that has begun breaks off.
    func refuse(_ problem: Problem? = nil) {
        guard let client = state.client.take() else { return finish() }
        let isAwaited: Bool = state.reply == .awaited
        let response: Response? = state.ingress?.refuse(problem, isAwaited: isAwaited)
        if let response { client.respond(response) } else { client.fail() }
        finish()
    }

    private func finish() {
        guard state.reply != .over else { return }
        endAttempt()
        let unsent: Int = state.download?.close() ?? 0
        state.ingress?.finish(withoutBytes: unsent)
        if let head = state.head.take() { pool.spareFields.keep(head) }
        state = ExchangeState()
        pool.takeBack(self)
    }
}

/// The calls of the client.
extension Exchange: ClientListener {
    var outlivesClient: Bool { state.ingress?.site != nil }
    /// A body passes within the kernel once it is too large to be kept for another attempt.
    var requestSocket: Int32? {
        state.ingress?.isRepeatable == true ? nil : state.transport?.requestSocket
    }

    func begin(with client: any Client) {
        state.client = client
        follow(state.ingress?.begin())
    }

    func clientSent(_ content: [UInt8]) {
        guard state.reply != .over else { return }
        state.ingress?.outcome.bytesIn += content.count
        guard state.body.take(content.count) else {
            return refuse(.server(ServerProblem(state.body.excess)))
        }
        state.ingress?.keep(content)
        if !state.body.isRefused { state.transport?.write(content) }
        requestContent()
    }

    func clientPassed(_ count: Int) {
        state.ingress?.outcome.bytesIn += count
        state.transport?.passed(count)
    }

    func clientEnded(trailers sent: HeaderFields) {
        guard state.body.end() else { return }
        state.finishBody(with: state.ingress?.keep(trailers: sent) ?? sent)
    }

    func clientTook(_ count: Int) { consume(state.download?.taken(count) ?? count) }

    func clientIsOverdue() {
        switch state.reply {
        case .upgraded where state.closeFrame == nil:
            state.client.take()?.fail()
            finish()
        case .upgraded, .events: endStream(withCloseFrame: state.closeFrame?.want() == true)
        case .awaited, .begun, .over:
            let isAwaited: Bool = state.body.isAwaited
            state.ingress?.outcome.isClientsFault = isAwaited
            fail(.overdue)
        }
    }

    /// Ends the attempt, but for a visitor only when the application has what was sent.
    func clientLeft(_ departure: ClientDeparture) {
        guard let method = state.head?.method else { return }
        guard state.leave(departure) else { return finish() }
        loop.wait(
            until: { self.state.transport?.hasDelivered != false },
            atMost: TransportLimits.lingerTime(of: method),
            then: finish
        )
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
        state.ingress?.outcome.bytesOut += count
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

    func flush() {
        if state.use?.waitsForContent(on: loop, for: self) == false { passWithheld() }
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

/// What the searches of `TrafficLoops` find, and do.
extension Exchange: AttemptWatcher, ApplicationUser {
    var awaitedAttempt: ServiceRoute.Attempt? {
        state.reply == .awaited ? state.ingress?.attempt : nil
    }

    /// Leaves an instance that hangs, if the request may be repeated or has not been sent.
    ///
    /// Other requests wait on until `isCertain`, because a late response is better than an error.
    func interrupt(after failure: AttemptFailure, isCertain: Bool) {
        guard state.ingress?.move(after: failure) == true else {
            return (state.transport as? LaneTransport)?.withdraw(evenIfSent: isCertain) ?? ()
        }
        endAttempt()
        follow(.send)
    }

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
