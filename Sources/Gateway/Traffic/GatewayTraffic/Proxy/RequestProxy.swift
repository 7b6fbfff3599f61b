// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
package import Logging
import Memberlist
import Reactor
import ServiceRouting

/// How a listener shows an application to its clients.
protocol Frontend: AnyObject, Sendable {
    /// `nil` unless the clients are visitors of a public site.
    var policy: SitePolicy? { get }

    /// The client's IP address as a trusted proxy has given it.
    func forwardedClient(of request: Request) -> String?
    /// The head for the application; throws if the request must not be proxied.
    func head(of request: Request) throws(Problem) -> ClientRequest
    /// The instance that a sticky request wants.
    func key(of request: Request) -> Affinity?
    /// Changes the head for the client.
    ///
    /// - `home`: the instance that the client should come back to, if this node has chosen one.
    /// - `relay`: the third member through which the response has come.
    func prepare(
        _ head: inout ResponseHead,
        to request: Request,
        home: () -> InstanceKey?,
        relay: () -> String?
    )
    func responseTrailers(_ trailers: HeaderFields) -> HeaderFields
    func response(for problem: Problem, to request: Request) -> Response
}

/// Begins the requests of all listeners to applications.
package final class RequestProxy: Sendable {
    enum Destination: Sendable {
        /// The application that this member has as its upstream.
        case member(String)
        case service(ServiceRoute)
    }

    /// The field that tells the instance's node whose login a request is a step of.
    static let loginField: String = "Pingd-Login"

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
    /// How long nothing may happen before the response begins.
    private let timeout: Duration
    private let uploads: HeldUpload.Budget

    package init(
        access: NodeAccess,
        services: LocalServices,
        traffic: ServiceTraffic,
        streams: StreamLimit,
        monitor: RequestMonitor,
        counts: ProxyCounts,
        timeout: Duration,
        logger: Logger
    ) {
        self.access = access
        openRequests = access.openRequests
        self.traffic = traffic
        self.streams = streams
        self.timeout = timeout
        disk = SpoolDisk(logger: logger)
        uploads = HeldUpload.Budget(disk: disk)
        self.counts = counts
        self.monitor = monitor
        self.services = services
    }

    func timeout(of policy: SitePolicy?) -> Duration {
        policy?.timeout.map { $0 + Self.timeoutMargin } ?? timeout
    }

    func serve(
        _ request: Request,
        _ client: RemoteClient,
        frontend: any Frontend,
        to destination: Destination,
        for site: SiteTally? = nil
    ) -> StreamedReply {
        let series: TrafficSeries? =
            if case .service(let route) = destination { route.series } else { nil }
        var record = RequestRecord(at: series, of: site)
        let hops = ForwardLimit(request.head, hops: hops(to: destination))
        if case .reached = hops { return .now(ForwardLimit.response(to: request.method)) }
        var head: ClientRequest
        do throws(Problem) { head = try frontend.head(of: request) } catch {
            record.describe(request, at: frontend)
            return refuse(record, error, with: frontend.response(for: error, to: request))
        }
        if case .left(let count) = hops { head.fields.set("Max-Forwards", "\(count)") }
        if head.logsInConnection {
            // No client can compute this value, because each process hashes with a random key.
            head.added.append(Self.loginField, "\(UInt(bitPattern: client.connection.hashValue))")
        }
        let policy: SitePolicy? = frontend.policy
        var listener: any ClientListener
        if let policy, policy.buffers, uploads.collects(head, request.head.fields) {
            listener = hold(consume head, request, frontend, destination, consume record, policy)
        } else {
            listener = exchange(
                consume head,
                request,
                frontend,
                destination,
                consume record,
                held: nil
            )
        }
        if policy?.compresses == true { listener = GzipResponse(to: request, of: listener) }
        return .attach(timeout: timeout(of: policy), listener)
    }

    /// Collects an upload before its exchange begins.
    @inline(never)
    private func hold(
        _ head: consuming ClientRequest,
        _ request: Request,
        _ frontend: any Frontend,
        _ destination: Destination,
        _ record: consuming RequestRecord,
        _ policy: SitePolicy
    ) -> HeldUpload {
        head.expectsContinue = false
        record.describe(request, at: frontend)
        return HeldUpload(after: request.fields, policy, within: uploads, among: openRequests) {
            [self, head = consume head, record = consume record] outcome in
            guard case .collected(let length, let wanted) = outcome else {
                return note(outcome, in: record)
            }
            var head: ClientRequest = head
            // Django takes a body in chunks for an empty one.
            if let length { head.length = .known(length) }
            return exchange(head, request, frontend, destination, record, held: wanted)
        }
    }

    /// `held` are the bytes that come unasked from a `HeldUpload`.
    @inline(__always)
    private func exchange(
        _ head: consuming ClientRequest,
        _ request: Request,
        _ frontend: any Frontend,
        _ destination: Destination,
        _ record: consuming RequestRecord,
        held: Int?
    ) -> Exchange {
        // A body from the disk comes at the instance's pace, so a refusal follows within this.
        let kept: KeptBody? = held.map { KeptBody(held: max($0, KeptBody.limit)) }
        let failover = Failover(
            head,
            to: destination,
            key: frontend.key(of: request),
            kept,
            traffic
        )
        let exchange: Exchange = ExchangePool.exchange(among: traffic.loops)
        exchange.open(
            head,
            from: Ingress(request, frontend, record, failover, of: self),
            wanted: held ?? 0
        )
        return exchange
    }

    /// Whether the disk for slow visitors hangs.
    var isBufferHanging: Bool { disk.isHanging }

    /// Counts an upload that reaches no application, and so has no listener.
    private func note(_ upload: HeldUpload.Outcome, in record: RequestRecord) -> (
        any ClientListener
    )? {
        var record: RequestRecord = record
        switch upload {
        case .abandoned(let bytes, let departure):
            record.leave(departure)
            record.bytesIn = bytes
        case .tooLarge(let bytes):
            record.status = Int(HTTPStatus.contentTooLarge.code)
            record.words.error = RequestRecord.bodyTooLarge
            record.bytesIn = bytes
        case .collected: break
        }
        noteFailure(record)
        return nil
    }

    /// Counts a request that reaches no application, and responds to it.
    func refuse(_ record: RequestRecord, _ problem: Problem, with response: Response)
        -> StreamedReply
    {
        var record: RequestRecord = record
        record.status = Int(response.status.code)
        record.fail(with: problem)
        noteFailure(record)
        return .now(response)
    }

    private func noteFailure(_ record: RequestRecord) {
        counts.requests.increment()
        counts.failed.increment()
        monitor.note(record)
    }

    /// Counts one more request against the limit of its service or member.
    func permit(for destination: Destination) throws(Problem) -> StreamLimit.Permit {
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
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

/// What `Max-Forwards` of an OPTIONS or TRACE request says (RFC 9110 §7.6.2).
enum ForwardLimit: Equatable {
    /// There is no limit for this request.
    case none
    /// The application gets this limit.
    case left(UInt32)
    /// The application must not get the request.
    case reached

    /// - `hops`: the number of intermediaries up to the application.
    init(_ request: borrowing RequestHead, hops: @autoclosure () -> UInt32) {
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
