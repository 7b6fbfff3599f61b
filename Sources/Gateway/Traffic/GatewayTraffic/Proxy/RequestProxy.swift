// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Logging
import ServiceRouting

/// Where a request has come in, with what its listener changes in heads.
enum Entrance: Sendable {
    case site(SiteView)
    case api(ProxyView)

    var site: SiteView? { if case .site(let site) = self { site } else { nil } }
}

/// Begins the requests of all listeners to applications.
final class RequestProxy: Sendable {
    enum Destination: Sendable {
        /// The application that this member has as its upstream.
        indirect case member(String)
        case service(ServiceRoute)

        var series: TrafficSeries? {
            if case .service(let route) = self { route.series } else { nil }
        }
    }

    /// How much longer than the instance's node this one waits, so that the other's error counts.
    static let timeoutMargin: Duration = .seconds(5)

    let access: NodeAccess
    let openRequests: OpenRequests
    let traffic: ServiceTraffic
    let streams: StreamLimit
    let counts: ProxyCounts
    let monitor: RequestMonitor
    let services: LocalServices
    let disk: SpoolDisk
    /// How long nothing may happen before the response begins; other members' times are unknown.
    private let timeout: Duration
    private let uploads: BufferedUpload.Budget

    init(_ access: NodeAccess, _ services: LocalServices, _ monitor: RequestMonitor, logger: Logger)
    {
        self.access = access
        self.services = services
        self.monitor = monitor
        openRequests = access.openRequests
        streams = services.proxy?.streams ?? StreamLimit()
        counts = services.proxy?.counts ?? ProxyCounts()
        traffic = ServiceTraffic(access, streams, counts, services.loops)
        timeout = (services.proxy?.settings ?? ProxySettings()).timeout + Self.timeoutMargin
        disk = SpoolDisk(logger: logger)
        uploads = BufferedUpload.Budget(disk: disk)
    }

    func timeout(of site: SiteView?) -> Duration {
        site?.policy.timeout.map { $0 + Self.timeoutMargin } ?? timeout
    }

    func serve(
        _ request: Request,
        _ client: RemoteClient,
        at entrance: Entrance,
        to destination: Destination,
        for tally: SiteTally? = nil
    ) -> StreamedReply {
        let hops = ForwardLimit(request.head, hops: hops(to: destination))
        if case .reached = hops { return .now(ForwardLimit.response(to: request.method)) }
        let site: SiteView? = entrance.site
        var outcome: RequestOutcome {
            RequestOutcome(service: destination.series, site: tally, isVisitors: tally != nil)
        }
        let pool: ExchangePool = .ofThisLoop
        var head: Head
        let key: Affinity?
        do throws(Problem) {
            switch entrance {
            case .site(let view):
                (head, key) = (
                    try view.pass(request, in: pool.spareFields.take()), view.key(of: request)
                )
            case .api(let view): (head, key) = (try view.pass(request), view.key(of: request))
            }
        } catch {
            return refuse(request, at: site, error, outcome)
        }
        if case .left(let count) = hops { head.changeFields { $0.set("Max-Forwards", "\(count)") } }
        if head.fields.logsInConnection {
            // Tells the instance's node whose login this is a step of. No client can compute the
            // value, because each process hashes with a random key.
            head.add(.pingdLogin, "\(UInt(bitPattern: client.connection.hashValue))")
        }
        var listener: any ClientListener
        if let site, site.policy.buffers, uploads.collects(head, request.head.fields) {
            listener = hold(head, of: request, at: site, to: destination, key: key, outcome)
        } else {
            let ingress = Ingress(
                request,
                as: head,
                entrance,
                outcome,
                to: destination,
                key: key,
                of: self
            )
            listener = open(head, ingress, held: 0, in: pool)
        }
        if site?.policy.compresses == true { listener = GzipResponse(to: request, of: listener) }
        return .attach(timeout: timeout(of: site), listener)
    }

    /// Makes the exchange of a request of this node's own, which it makes because of `request`.
    func exchange(
        _ head: Head,
        for request: Request,
        at view: SiteView,
        to route: ServiceRoute,
        key: Affinity?
    ) -> IngressExchange {
        var outcome = RequestOutcome(service: route.series)
        outcome.isLoginQuestion = true
        let ingress = Ingress(
            request,
            as: head,
            .site(view),
            outcome,
            to: .service(route),
            key: key,
            of: self
        )
        return open(head, ingress, held: 0, in: .ofThisLoop)
    }

    /// Collects an upload before its exchange begins.
    private func hold(
        _ head: Head,
        of request: Request,
        at site: SiteView,
        to destination: Destination,
        key: Affinity?,
        _ outcome: RequestOutcome
    ) -> BufferedUpload {
        let ticket = openRequests.add(request.method, from: .listener(request.listener))
        return BufferedUpload(after: request.fields, site.policy, within: uploads, holding: ticket)
        {
            [self] upload in
            guard case .collected(let length, let wanted) = upload else {
                noteFailure(upload.ending(outcome), of: request, at: site)
                return nil
            }
            var head: Head = head
            head.expectsContinue = false
            // Django takes a body in chunks for an empty one.
            if let length { head.length = .bytes(length) }
            var ingress = Ingress(
                request,
                as: head,
                .site(site),
                outcome,
                to: destination,
                key: key,
                of: self
            )
            // A body from the disk comes at the instance's pace, so a refusal follows within this.
            ingress.body = KeptBody(held: max(wanted, KeptBody.limit))
            return open(head, ingress, held: wanted, in: .ofThisLoop)
        }
    }

    /// `held` bytes come unasked from a `BufferedUpload`.
    @inline(__always)
    private func open(
        _ head: consuming Head,
        _ ingress: consuming Ingress,
        held: Int,
        in pool: ExchangePool
    )
        -> IngressExchange
    {
        let exchange: IngressExchange = pool.ingresses.take(of: pool, among: traffic.loops)
        let body = RequestBody(of: head, wanted: held, limit: ingress.site?.policy.maxBody)
        exchange.open(head, body, from: ingress)
        return exchange
    }

    /// Counts a request that reaches no application, and responds to it.
    func refuse(_ request: Request, at site: SiteView?, _ problem: Problem, _ begun: RequestOutcome)
        -> StreamedReply
    {
        let response: Response = site?.response(for: problem, to: request) ?? problem.response
        var outcome: RequestOutcome = begun
        outcome.status = Int(response.status.code)
        outcome.fail(with: problem)
        noteFailure(outcome, of: request, at: site)
        return .now(response)
    }

    private func noteFailure(_ outcome: RequestOutcome, of request: Request, at site: SiteView?) {
        var outcome: RequestOutcome = outcome
        outcome.visit = site?.visit(of: request) ?? Visit()
        outcome.visit.isChange = request.method.isChange
        counts.requests.increment()
        counts.failed.increment()
        monitor.note(outcome, of: .request(request, at: site))
    }

    /// Counts one more request against the limit of its service or member.
    func permit(for destination: Destination) throws(Problem) -> StreamLimit.Permit {
        guard !access.node.isLeaving else { throw .server(.shuttingDown) }
        switch destination {
        case .member(let name):
            if let permit = streams.share(of: .clients(of: name)).admit() { return permit }
            throw .tooManyStreams(to: name)
        case .service(let route):
            if let permit = route.streams.admit() { return permit }
            throw .tooManyStreams(to: route.name.text)
        }
    }

    /// This node is one intermediary, and another member the next.
    private func hops(to destination: Destination) -> UInt32 {
        guard case .member(let name) = destination else { return 2 }
        return access.roster.isLocal(name) ? 1 : 2
    }
}

extension BufferedUpload.Outcome {
    /// Completes the outcome of a request whose upload reaches no application.
    fileprivate func ending(_ begun: RequestOutcome) -> RequestOutcome {
        var outcome: RequestOutcome = begun
        switch self {
        case .abandoned(let bytes, let departure):
            outcome.leave(departure)
            outcome.bytesIn = bytes
        case .tooLarge(let bytes):
            outcome.status = Int(HTTPStatus.contentTooLarge.code)
            outcome.words.error = RequestOutcome.bodyTooLarge
            outcome.bytesIn = bytes
        case .collected: break
        }
        return outcome
    }
}

/// What `Max-Forwards` of an OPTIONS or TRACE request says (RFC 9110 §7.6.2).
enum ForwardLimit: Equatable {
    /// There is no limit for this request.
    case none
    /// The application gets this limit.
    case left(UInt32)
    /// The application must not get the request.
    case reached

    /// - `hops`: the number of intermediaries up to the application.
    init(_ request: borrowing Head, hops: @autoclosure () -> UInt32) {
        guard request.fields.contains(.maxForwards), let text = request.fields[.maxForwards],
            !text.isEmpty,
            [.options, .other("TRACE")].contains(request.method),
            text.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else {
            self = .none
            return
        }
        // A larger number than this type has becomes the largest.
        let (limit, hops): (UInt32, UInt32) = (UInt32(text) ?? .max, hops())
        self = limit < hops ? .reached : .left(limit - hops)
    }

    /// Responds in place of the application.
    static func response(to method: HTTPMethod) -> Response {
        let allowed: [HTTPMethod] = [.get, .head, .post, .put, .patch, .delete, .options]
        var response = Response(.noContent)
        if method != .options {
            response = Problem.server(.methodNotAllowed(method, allow: allowed)).response
        }
        response.fields.set("Allow", allowed.map(\.name).joined(separator: ", "))
        return response
    }
}
