// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import Reactor
import ServiceRouting

/// One client's request to an application, from any listener; it stays on the client's loop.
///
/// The request is one loop around a fresh `Attempt`, until a response begins or `Failover` allows
/// no other instance.
final class ProxiedRequest: StreamedListener, TransportListener, AttemptWatcher {
    private enum Reply {
        /// Can go to any other.
        case awaited
        /// Can go to over.
        case begun
        /// An event stream whose client connects again after an orderly end; can go to over.
        case events
        /// The connection carries another protocol, which may be WebSocket; can go to over.
        case upgraded(WebSocketClose?)
        case over
    }

    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade: Duration = .seconds(3_600)

    private let proxy: RequestProxy
    private let accepted: RequestProxy.Accepted
    private var record: RequestRecord
    private var client: (any StreamedClient)?
    private var address: LoopAddress?
    private var permit: StreamLimit.Permit?
    private var ticket: OpenRequests.Ticket?
    private var failover: Failover?
    private var attempt: Attempt?
    private var body: RequestBody
    private var reply: Reply = .awaited
    private var download = Download()

    /// `wanted` are the bytes that the client may send unasked.
    init(
        _ accepted: consuming RequestProxy.Accepted,
        _ record: consuming RequestRecord,
        wanted: Int = 0,
        of proxy: RequestProxy
    ) {
        self.proxy = proxy
        self.record = record
        ticket = proxy.access.openRequests.add(accepted.head, from: accepted.source)
        body = RequestBody(
            of: accepted.head,
            wanted: wanted,
            limit: accepted.frontend.policy?.maxBody
        )
        self.accepted = accepted
    }

    // MARK: Attempts

    func begin(with client: any StreamedClient) {
        self.client = client
        proxy.counts.requests.increment()
        address = client.loop.admit(self)
        do throws(Problem) { permit = try proxy.permit(for: accepted.destination) } catch {
            return refuse(error)
        }
        failover = Failover(accepted, proxy.traffic)
        search()
    }

    /// Begins the first attempt, or the first after a wait for a restart.
    private func search() {
        guard let address else { return }
        do throws(Problem) {
            guard let member = try failover?.begin(watcher: address) else { return searchLater() }
            attempt(at: member)
        } catch {
            refuse(failover?.doubt ?? error)
        }
    }

    private func searchLater() { after(Failover.pause) { $0.search() } }

    private func after(_ time: Duration, _ work: @escaping (ProxiedRequest) -> Void) {
        guard let loop = client?.loop, let own = address else { return }
        loop.schedule(at: loop.now + time) { (own.objectOnThisThread as? ProxiedRequest).map(work) }
    }

    /// Tries one instance after the other, until an attempt is under way or none is left.
    private func attempt(at first: String?) {
        var next: String? = first
        while let member = next {
            do throws(TransportFailure) {
                return try send(to: member)
            } catch {
                next = conclude(error, at: member)
            }
        }
    }

    private func send(to member: String) throws(TransportFailure) {
        guard let loop = client?.loop else { return }
        record.attempts += 1
        record.instance =
            failover?.attempt?.target.series
            ?? TrafficSeries(TrafficKey(.upstream, InstanceKey(member)))
        let next = try Attempt(
            accepted.head,
            to: member,
            failover?.attempt,
            by: proxy,
            on: loop,
            for: self
        )
        attempt = next
        if let kept = failover?.body { next.catchUp(with: kept) }
        // An application on this host has admitted the request by now.
        if next.isLocal { body.proceed() }
        requestContent()
    }

    /// Ends a failed attempt; returns the next member, or else waits or answers with the error.
    private func conclude(_ failure: TransportFailure, at member: String) -> String? {
        attempt.take()?.transport.cancel()
        let problem = failure.problem(at: member, isIdempotent: accepted.head.method.isIdempotent)
        if let address, let next = failover?.move(after: failure.kind, problem, watcher: address) {
            record.noteRetry(after: problem, proxy.monitor)
            return next
        }
        if failover?.awaitsRestart(of: member, after: failure, problem) == true {
            searchLater()
            return nil
        }
        record.noteLastAttempt(problem, failure.kind)
        failover?.end(after: record.isClientsFault ? .final : failure.kind)
        if failure.isClientsFault, failover?.doubt == nil { record.isClientsFault = true }
        refuse(failover?.doubt ?? problem)
        return nil
    }

    private func fail(_ failure: TransportFailure) {
        guard let member = attempt?.member else {
            return refuse(failover?.doubt ?? failover?.obstacle ?? .server(.shuttingDown))
        }
        attempt(at: conclude(failure, at: member))
    }

    /// Leaves an instance that hangs, if the request may be repeated or has not been sent.
    ///
    /// Other requests wait on until `isCertain`, because a late response is better than an error.
    func interrupt(_ number: UInt64, after failure: AttemptFailure, isCertain: Bool) {
        guard case .awaited = reply, let attempt, failover?.attempt?.number == number else {
            return
        }
        let problem = Problem.proxyTimeout(
            attempt.member,
            isIdempotent: accepted.head.method.isIdempotent
        )
        guard let address, let next = failover?.move(after: failure, problem, watcher: address)
        else {
            return attempt.transport.withdraw(evenIfSent: isCertain)
        }
        record.noteRetry(after: problem, proxy.monitor)
        self.attempt.take()?.transport.cancel()
        self.attempt(at: next)
    }

    // MARK: Events of the client

    func receive(_ event: StreamedEvent) {
        switch (event, reply) {
        case (_, .over): break
        case (.content(let bytes), _):
            record.bytesIn += bytes.count
            guard body.take(bytes.count) else { return refuse(.server(ServerProblem(body.excess))) }
            failover?.keep(bytes)
            attempt?.write(bytes)
            requestContent()
        case (.end(let trailers), _): endBody(with: trailers)
        case (.taken(let count), _): consume(download.taken(count))
        case (.overdue, .upgraded(let closeFrame)): endUpgrade(with: closeFrame)
        case (.overdue, .events): complete(with: HeaderFields())
        case (.overdue, _):
            record.isClientsFault = body.isAwaited
            fail(.overdue)
        case (.left, .upgraded):
            record.departure = client?.departure
            finish()
        case (.left, _): leave(client?.departure)
        }
    }

    var outlivesClient: Bool { accepted.frontend.policy != nil }

    /// Ends the attempt, but for a visitor only when the application has what was sent.
    private func leave(_ departure: ClientEnd?) {
        proxy.counts.failed.increment()
        record.leave(departure)
        let isWithdrawn: Bool = departure == .cancelled && accepted.head.length == .none
        guard case .awaited = reply, outlivesClient, departure?.sparesRequest == true, !isWithdrawn
        else { return finish() }
        client?.loop.wait(
            until: { self.attempt?.transport.hasDelivered != false },
            atMost: TransportLimits.lingerTime(of: accepted.head.method),
            then: finish
        )
    }

    private func endBody(with sent: HeaderFields) {
        guard body.end() else { return }
        let trailers: HeaderFields = sent.trailers(after: accepted.request.fields)
        failover?.keep(trailers: trailers)
        attempt?.finish(trailers: trailers)
    }

    private func requestContent() {
        guard let attempt, let count = body.want(beside: attempt.transport) else { return }
        client?.perform(.want(count))
    }

    /// A body passes within the kernel once it is too large to be kept for another attempt.
    var directSocket: Int32? { failover?.body == nil ? attempt?.transport.requestSocket : nil }

    func passed(_ count: Int) {
        record.bytesIn += count
        attempt?.transport.passed(count)
    }

    // MARK: Events of the attempt

    var takesDirectContent: Bool {
        !download.isSpooled && client?.takesDirectContent == true
    }

    var responseSocket: Int32? { takesDirectContent ? client?.directSocket : nil }

    func flush() { client?.flush() }

    func receive(_ event: TransportEvent) {
        switch event {
        case .proceed:
            body.proceed()
            requestContent()
        case .room:
            // An application that still reads a body which was held here is not late.
            if body.hasEnded, attempt?.transport.held ?? 0 > 0 { client?.perform(.want(0)) }
            requestContent()
        case .stopped:
            attempt?.takesBody = false
            requestContent()
        case .response where client?.departure != nil, .whole where client?.departure != nil:
            if record.departure == nil { record.leave(client?.departure) }
            finish()
        case .response(let head): respond(head)
        case .whole(let head, let content):
            record.bytesOut = content.count
            client?.perform(.respond(response(to: head).completed(by: content)))
            attempt = nil
            let client: (any StreamedClient)? = client
            finish()
            client?.flush()
        case .content(let content):
            guard !download.spools(content) else { return }
            write(content)
            if body.hasEnded, download.beginMeasuring() { measureDownload() }
        case .passed(let count):
            record.bytesOut += count
            download.passed(count)
            client?.perform(.passed(count))
        case .end(let trailers): end(with: accepted.frontend.responseTrailers(trailers))
        case .failed(let failure): fail(failure)
        }
    }

    /// Notes the head of the application's response, and returns that for the client.
    private func response(to head: ResponseHead) -> Response {
        var shown: ResponseHead = head
        accepted.frontend.prepare(
            &shown,
            to: accepted.request,
            home: { failover?.home },
            relay: { attempt?.relay(of: proxy) }
        )
        record.status = Int(head.status.code)
        record.respond(
            attemptedAt: failover?.attempt?.start,
            isStream: head.isStream,
            proxy.monitor
        )
        failover?.responded(head.status)
        return Response(shown.status, fields: shown.fields)
    }

    private func respond(_ head: ResponseHead) {
        guard attempt != nil else { return }
        let reader = StreamEnding.Client(of: accepted.head)
        ticket.follow(head, to: reader)
        guard head.status == .switchingProtocols else {
            reply = head.isStream && reader == .eventSource ? .events : .begun
            if accepted.frontend.policy?.buffers == true, !head.isStream {
                download = Download(watching: head)
            }
            return client?.perform(.begin(response(to: head), length: head.length)) ?? ()
        }
        // A member with 0.4.0 passes every 101 on.
        guard UpgradeOffer(accepted.head[.upgrade])?.isAccepted(by: head.fields) == true
        else { return fail(.unwantedUpgrade) }
        reply = .upgraded(head.fields.upgradesToWebSocket ? WebSocketClose() : nil)
        body.upgrade()
        client?.perform(.upgrade(response(to: head), idle: Self.idleUpgrade))
        requestContent()
    }

    private func write(_ content: ArraySlice<UInt8>) {
        if case .upgraded(var closeFrame?) = reply {
            _ = closeFrame.place(inServers: content)
            reply = .upgraded(closeFrame)
        }
        record.bytesOut += content.count
        client?.perform(.write(content))
    }

    private func consume(_ count: Int) { if count > 0 { attempt?.transport.consume(count) } }

    // MARK: Slow downloads

    private func measureDownload() {
        if proxy.disk.share > 0 { after(Download.paceTime) { $0.judgeDownload() } }
    }

    private func judgeDownload() {
        guard let address else { return }
        let freed: Int = download.endMeasuring(on: proxy.disk) { event in
            address.post { ($0 as? ProxiedRequest)?.receive(spooled: event) }
        }
        consume(freed)
        if download.beginMeasuring() { measureDownload() }
    }

    private func receive(spooled event: Spool.Event) {
        switch event {
        case .room(let count): consume(count)
        case .full: break
        case .content(let content): write(content[...])
        case .end(let trailers): complete(with: trailers)
        case .failed: refuse(.server(.overloaded))
        }
    }

    // MARK: The end

    private func end(with trailers: HeaderFields) {
        attempt = nil
        // The instance is free, while the client may need the spool for long.
        if download.spools(end: trailers) { return failover?.end() ?? () }
        complete(with: trailers)
    }

    private func complete(with trailers: HeaderFields) {
        client?.perform(.end(trailers: trailers))
        finish()
    }

    /// Ends another protocol's connection that has been idle, or whose listener closes.
    private func endUpgrade(with closeFrame: WebSocketClose?) {
        var closeFrame: WebSocketClose? = closeFrame
        closeFrame?.isWanted = true
        if closeFrame?.place(inServers: []) != nil { write(WebSocketClose.frame[...]) }
        client?.perform(closeFrame == nil ? .fail : .end(trailers: HeaderFields()))
        finish()
    }

    /// Answers with an error; if the response has begun, closes the connection.
    private func refuse(_ problem: Problem) {
        guard record.departure == nil else { return finish() }
        proxy.counts.failed.increment()
        record.fail(with: problem)
        if case .awaited = reply {
            let response: Response = accepted.frontend.response(for: problem, to: accepted.request)
            record.status = Int(response.status.code)
            client?.perform(.respond(response))
        } else {
            client?.perform(.fail)
        }
        finish()
    }

    private func finish() {
        if case .over = reply { return }
        reply = .over
        attempt.take()?.transport.cancel()
        failover?.end()
        failover = nil
        permit = nil
        ticket = nil
        download = Download()
        proxy.monitor.note(record)
        // A `HeldUpload` and its request refer to each other.
        guard let client = client.take() else { return }
        if let address = address.take() { client.loop.dismiss(address) }
    }
}
