// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPClient
import HTTPServer
import Reactor
import ServiceRouting

/// The exchange of a client of this node.
///
/// Its `Ingress` names a member, and the exchange sends the head there: over a connection to an
/// application on this host, or over a lane. If the attempt fails before a response has begun, the
/// ingress may name another member, which gets head and body again.
final class IngressExchange: Exchange {
    /// `nil` between two requests.
    private var ingress: Ingress?
    private var download: DownloadClient?
    /// `nil` unless the request has had to wait for a restart.
    private var wait: InstanceWait?

    var hasWholeBody: Bool { state.body.hasEnded }

    func open(_ head: consuming Head, _ body: RequestBody, from ingress: consuming Ingress) {
        state.body = body
        state.head = consume head
        self.ingress = consume ingress
        state.reply = .awaited
    }

    // MARK: Attempts

    /// Tries one instance after the other, until an attempt is under way or none is left.
    private func follow(_ first: Ingress.Step?) {
        var step: Ingress.Step? = first
        while case .send = step {
            do throws(TransportFailure) {
                return try attempt()
            } catch {
                step = ingress?.conclude(error)
            }
        }
        guard case .wait = step, let outlook = ingress?.outlook, let roster = ingress?.roster
        else { return refuse() }
        wait = wait ?? InstanceWait(roster, on: loop)
        wait?.begin(after: outlook) { [self] in follow(ingress?.search()) }
    }

    private func attempt() throws(TransportFailure) {
        state.use = try ingress?.admitHere()
        do throws(ProxyRefusal) { try sendHere() } catch { throw .refused(error) }
        if state.use == nil, let head = state.head {
            state.transport = try ingress?.call(head, for: self)
        }
        guard state.body.hasContent else { return }
        state.body.isRefused = false
        if let kept = ingress?.body {
            if !kept.content.isEmpty { state.transport?.write(kept.content) }
            if let trailers = kept.trailers { state.finishBody(with: trailers) }
        }
        requestContent()
    }

    /// Ends the present attempt, and makes another if the ingress allows it.
    override func fail(_ failure: TransportFailure) {
        guard state.reply != .over else { return }
        endAttempt()
        follow(ingress?.conclude(failure))
    }

    // MARK: The request's body

    override func requestContent() {
        guard let held = state.transport?.held else { return }
        let (count, client): (Int?, (any Client)?) = (state.body.want(beside: held), state.client)
        // An application that still reads a body which was held here is not late.
        if count != nil || held > 0 { client?.want(count ?? 0) }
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

    /// Lets the ingress change and note the head.
    override func client(for head: inout Head) -> (any Client)? {
        guard let client = state.client else { return nil }
        if let departure = client.departure {
            ingress?.outcome.leave(departure)
            return nil
        }
        state.reply = .begun
        ingress?.prepare(&head)
        return client
    }

    override func begin(_ head: consuming Head, to request: Head, for reader: StreamEnding.Client)
        -> Bool
    {
        let wanted: Download? = ingress?.follow(head, to: reader)
        guard super.begin(head, to: request, for: reader) else { return false }
        if let wanted, let client = state.client, let disk = ingress?.proxy.disk {
            download = DownloadClient(client, wanted, of: self, on: disk)
            state.client = download
        }
        return true
    }

    override func complete(with trailers: HeaderFields) {
        state.transport = nil
        endAttempt()
        let hides: Bool = !trailers.isEmpty && ingress?.site != nil
        let shown: HeaderFields = hides ? trailers.without(SiteView.hidden) : trailers
        // The instance is free, while the client may need the spool for long.
        if download?.spools(end: shown) == true { return ingress?.leaveInstance() ?? () }
        end(with: shown)
    }

    // MARK: The end

    override var hasDelivered: Bool {
        wait?.isWaiting != true && ingress?.isAtRefusingMember != true && super.hasDelivered
    }

    /// Answers with the ingress's error, or with `problem`; a response that has begun breaks off.
    func refuse(_ problem: Problem? = nil) {
        guard let client = state.client.take() else { return finish() }
        let isAwaited: Bool = state.reply == .awaited
        let response: Response? = ingress?.refuse(problem, isAwaited: isAwaited)
        if let response { client.respond(response) } else { client.fail() }
        finish()
    }

    override func forget() {
        let unsent: Int = download?.close() ?? 0
        ingress?.finish(bytesOut: state.bytesOut - unsent)
        ingress = nil
        download = nil
        wait.take()?.cancel()
        super.forget()
        pool.ingresses.takeBack(number)
    }
}

/// The calls of the client.
extension IngressExchange: ClientListener {
    var outlivesClient: Bool { ingress?.site != nil }
    /// A body passes within the kernel once it is too large to be kept for another attempt.
    var requestSocket: Int32? {
        ingress?.isRepeatable == true ? nil : state.transport?.requestSocket
    }

    func begin(with client: any Client) {
        state.client = client
        follow(ingress?.begin())
    }

    func clientSent(_ content: [UInt8]) {
        guard state.reply != .over else { return }
        ingress?.outcome.bytesIn += content.count
        guard state.body.take(content.count) else {
            return refuse(.server(ServerProblem(state.body.excess)))
        }
        ingress?.keep(content)
        send(content)
    }

    func clientPassed(_ count: Int) {
        ingress?.outcome.bytesIn += count
        state.transport?.passed(count)
    }

    func clientEnded(trailers sent: HeaderFields) {
        guard state.body.end() else { return }
        state.finishBody(with: ingress?.keep(trailers: sent) ?? sent)
    }

    func clientTook(_ count: Int) { consume(download?.taken(count) ?? count) }

    func clientIsOverdue() {
        switch state.reply {
        case .upgraded where state.closeFrame == nil: super.fail(.overdue)
        case .upgraded, .events: endStream(withCloseFrame: state.closeFrame?.want() == true)
        case .awaited, .begun, .over:
            ingress?.outcome.isClientsFault = state.body.isAwaited
            fail(.overdue)
        }
    }

    func clientLeft(_ departure: ClientDeparture) {
        guard let hasBody = state.head?.hasBody else { return }
        // The time of an upload is the client's own.
        if [.closed, .reset, .cancelled].contains(departure.end), state.reply == .awaited,
            state.client != nil, hasWholeBody
        {
            ingress?.endWait()
        }
        ingress?.leave(departure.end, isFailure: state.reply != .upgraded)
        leave(departure, isWithdrawn: departure.end == .cancelled && !hasBody)
    }
}

/// What the search for an instance that hangs finds, and does.
extension IngressExchange: AttemptWatcher {
    var awaitedAttempt: ServiceRoute.Attempt? { state.reply == .awaited ? ingress?.attempt : nil }

    /// Leaves an instance that hangs for another, if the request may be repeated or was not sent.
    ///
    /// Other requests wait on until `isCertain`, because a late response is better than an error.
    func interrupt(after failure: AttemptFailure, isCertain: Bool) {
        guard !move(after: failure), isCertain || ingress?.hasAlternative == true else { return }
        state.transport?.withdraw(evenIfSent: isCertain)
    }

    /// Sends a request without a response to another instance; returns false if it stays.
    func move(after failure: AttemptFailure) -> Bool {
        guard state.reply == .awaited, ingress?.move(after: failure) == true else { return false }
        endAttempt()
        follow(.send)
        return true
    }
}
