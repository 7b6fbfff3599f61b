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
final class ProxiedRequest: StreamedListener, TransportListener {
    /// The request at one member.
    private struct Attempt {
        let member: String
        let transport: any RequestTransport
        let isLocal: Bool
        /// Whether the application wants the rest of the body, which the client may still send.
        var takesBody: Bool = true
    }

    private enum Body {
        /// The client sends nothing before 100 Continue; can go to flowing.
        case awaitingContinue
        /// The bytes of another protocol follow the response 101; can go to flowing.
        case awaitingUpgrade
        /// Can go to ended.
        case flowing
        case ended
    }

    private enum Reply {
        /// Can go to any other.
        case awaited
        /// Can go to over.
        case begun
        /// The connection carries another protocol, which may be WebSocket; can go to over.
        case upgraded(WebSocketFarewell?)
        case over
    }

    /// Asks the client for content only when there is room for this many bytes.
    private static let step: Int = 64 * 1024
    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade: Duration = .seconds(3_600)

    private let proxy: RequestProxy
    private let order: RequestProxy.Order
    private var record: RequestRecord
    private var client: (any StreamedClient)?
    private var address: LoopAddress?
    private var place: StreamPlace?
    /// `nil` for a request to one member's upstream.
    private var failover: Failover?
    private var attempt: Attempt?
    private var body: Body
    /// Bytes that the client was asked for and has not sent.
    private var wanted: Int
    private var reply: Reply = .awaited
    private var download = Download()

    /// `wanted` are the bytes that the client may send unasked.
    init(
        _ order: consuming RequestProxy.Order,
        _ record: consuming RequestRecord,
        wanted: Int = 0,
        of proxy: RequestProxy
    ) {
        self.proxy = proxy
        self.record = record
        self.wanted = wanted
        body =
            if order.head.isUpgrade {
                .awaitingUpgrade
            } else if order.head.length == .none {
                .ended
            } else {
                order.head.expectsContinue ? .awaitingContinue : .flowing
            }
        self.order = order
    }

    // MARK: Attempts

    func begin(with client: any StreamedClient) {
        self.client = client
        proxy.counts.requests.increment()
        do throws(Problem) {
            let course: RequestProxy.Course = try proxy.course(of: order)
            place = course.place
            failover = course.failover
            address = client.loop.admit(self)
            attempt(at: course.member)
        } catch {
            refuse(error)
        }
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
        guard let loop = client?.loop, let address else { return }
        record.attempts += 1
        record.instance = failover?.attempt?.instance ?? InstanceKey(member)
        let transport: any RequestTransport = try proxy.transport(
            of: order.head,
            to: member,
            failover?.attempt,
            on: loop,
            for: self
        )
        attempt = Attempt(
            member: member,
            transport: transport,
            isLocal: transport is ApplicationTransport
        )
        failover?.watch { number, failure, isCertain in
            address.post {
                ($0 as? ProxiedRequest)?.interrupt(number, after: failure, isCertain: isCertain)
            }
        }
        if record.attempts > 1, let kept = failover?.body {
            if !kept.content.isEmpty { transport.write(kept.content) }
            if let trailers = kept.trailers { transport.finish(trailers: trailers) }
        }
        // An application on this host has admitted the request by now.
        if body == .awaitingContinue, transport is ApplicationTransport { body = .flowing }
        requestContent()
    }

    /// Ends a failed attempt; returns the next member, or else answers with the error.
    private func conclude(_ failure: TransportFailure, at member: String) -> String? {
        attempt.take()?.transport.cancel()
        let problem = failure.problem(at: member, isIdempotent: order.head.method.isIdempotent)
        if let next = failover?.move(after: failure.kind, problem) {
            record.noteRepeat(after: problem, proxy.monitor)
            return next
        }
        record.noteLastAttempt(problem, failure.kind)
        failover?.end(after: failure.kind)
        if failure.isClientsFault, failover?.doubt == nil { record.isClientsFault = true }
        refuse(failover?.doubt ?? problem)
        return nil
    }

    private func fail(_ failure: TransportFailure) {
        guard let member = attempt?.member else { return }
        attempt(at: conclude(failure, at: member))
    }

    /// Leaves an instance that hangs, if the request may be repeated or has not been sent.
    ///
    /// Other requests wait on until `isCertain`, because a late response is better than an error.
    private func interrupt(_ number: UInt64, after failure: AttemptFailure, isCertain: Bool) {
        guard case .awaited = reply, let attempt, failover?.attempt?.number == number else {
            return
        }
        let problem = Problem.proxyTimeout(
            attempt.member,
            isIdempotent: order.head.method.isIdempotent
        )
        guard let next = failover?.move(after: failure, problem) else {
            return attempt.transport.withdraw(evenIfSent: isCertain)
        }
        record.noteRepeat(after: problem, proxy.monitor)
        self.attempt.take()?.transport.cancel()
        self.attempt(at: next)
    }

    // MARK: Events of the client

    func receive(_ event: StreamedEvent) {
        switch (event, reply) {
        case (_, .over): break
        case (.content(let bytes), _):
            wanted -= bytes.count
            record.bytesIn += bytes.count
            failover?.keep(bytes)
            if attempt?.takesBody == true { attempt?.transport.write(bytes) }
            requestContent()
        case (.end(let trailers), _): endBody(with: trailers)
        case (.taken(let count), _): consume(download.taken(count))
        case (.overdue, .upgraded(let farewell)): endUpgrade(with: farewell)
        case (.overdue, _):
            record.isClientsFault = body == .flowing && wanted > 0
            fail(.overdue)
        case (.left, .upgraded): finish()
        case (.left, _):
            proxy.counts.failed.increment()
            record.error = RequestRecord.clientLeft
            finish()
        }
    }

    private func endBody(with sent: HeaderFields) {
        // The end of a request for an upgrade is not that of the other protocol's bytes.
        guard body == .flowing || body == .awaitingContinue else { return }
        body = .ended
        let trailers: HeaderFields = RequestFilter.trailers(sent, after: order.clientFields)
        failover?.keep(trailers: trailers)
        if attempt?.takesBody == true { attempt?.transport.finish(trailers: trailers) }
    }

    /// Asks the client for as much content as there is room for.
    private func requestContent() {
        guard body == .flowing, let attempt else { return }
        let room: Int = TransportLimits.window - wanted - attempt.transport.held
        guard room >= Self.step else { return }
        wanted += room
        client?.perform(.want(room))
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
            if body == .awaitingContinue { body = .flowing }
            requestContent()
        case .room: requestContent()
        case .stopped:
            attempt?.takesBody = false
            requestContent()
        case .response(let head): respond(head)
        case .content(let content):
            guard !download.spools(content) else { return }
            write(content)
            if body == .ended, download.beginMeasuring() { measureDownload() }
        case .passed(let count):
            record.bytesOut += count
            download.passed(count)
            client?.perform(.passed(count))
        case .end(let trailers): end(with: order.front.responseTrailers(trailers))
        case .failed(let failure): fail(failure)
        }
    }

    private func respond(_ head: ResponseFrame) {
        guard let attempt else { return }
        let isUpgrade: Bool = head.status == .switchingProtocols
        // A member with 0.4.0 passes every 101 on.
        guard
            !isUpgrade
                || UpgradeOffer(order.head.fields["Upgrade"])?.isAccepted(by: head.fields) == true
        else { return fail(.unwantedUpgrade) }
        let response: Response = order.front.response(
            head,
            from: failover?.attempt?.instance,
            through: attempt.isLocal ? nil : proxy.access.node.routes.relay(to: attempt.member)
        )
        let isStream: Bool = head.isStream
        if isStream { place?.becomeEndless() }
        record.status = Int(head.status.code)
        record.respond(attemptedAt: failover?.attempt?.start, isStream: isStream, proxy.monitor)
        failover?.responded(head.status)
        guard isUpgrade else {
            reply = .begun
            if !isStream, order.front.buffersBodies { download = Download(watching: head) }
            client?.perform(.begin(response, length: head.length))
            return
        }
        reply = .upgraded(head.fields.upgradesToWebSocket ? WebSocketFarewell() : nil)
        body = .flowing
        client?.perform(.upgrade(response, idle: Self.idleUpgrade))
        requestContent()
    }

    private func write(_ content: ArraySlice<UInt8>) {
        if case .upgraded(var farewell?) = reply {
            _ = farewell.place(inServers: content)
            reply = .upgraded(farewell)
        }
        record.bytesOut += content.count
        client?.perform(.write(content))
    }

    private func consume(_ count: Int) { if count > 0 { attempt?.transport.consume(count) } }

    // MARK: Slow downloads

    private func measureDownload() {
        guard let loop = client?.loop, let address, proxy.disk.share > 0 else { return }
        loop.schedule(at: loop.now + Download.paceTime) {
            (address.objectOnThisThread as? ProxiedRequest)?.judgeDownload()
        }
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
        case .end(let trailers):
            client?.perform(.end(trailers: trailers))
            finish()
        case .failed: refuse(.server(.overloaded))
        }
    }

    // MARK: The end

    private func end(with trailers: HeaderFields) {
        attempt = nil
        // The instance is free, while the client may need the spool for long.
        if download.spools(end: trailers) { return failover?.end() ?? () }
        client?.perform(.end(trailers: trailers))
        finish()
    }

    /// Ends another protocol's connection that has been idle, or whose listener closes.
    private func endUpgrade(with farewell: WebSocketFarewell?) {
        var farewell: WebSocketFarewell? = farewell
        farewell?.isWanted = true
        if farewell?.place(inServers: []) != nil { write(WebSocketFarewell.frame[...]) }
        client?.perform(farewell == nil ? .fail : .end(trailers: HeaderFields()))
        finish()
    }

    /// Answers with an error; if the response has begun, closes the connection.
    private func refuse(_ problem: Problem) {
        proxy.counts.failed.increment()
        record.fail(with: problem)
        if case .awaited = reply {
            let response: Response = order.front.response(for: problem)
            record.status = Int(response.status.code)
            client?.perform(.respond(response))
        } else {
            client?.perform(.fail)
        }
        finish()
    }

    private func finish() {
        reply = .over
        attempt.take()?.transport.cancel()
        failover?.end()
        failover = nil
        place = nil
        download = Download()
        proxy.monitor.note(record)
        if let address = address.take() { client?.loop.dismiss(address) }
    }
}
