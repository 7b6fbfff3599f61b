// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
package import Logging
import Memberlist
import ServiceRouting
import TextForms

/// How a listener shows an application to the client of one request.
protocol RelayFront: Sendable {
    /// The client's IP address as a trusted proxy has given it.
    var forwardedClient: String? { get }
    /// Whether clients may be slow, so that bodies wait here and not at the application.
    var buffersBodies: Bool { get }

    /// The head for the application; throws if the request must not be relayed.
    func head(of request: Request) throws(Problem) -> RelayedRequest
    /// Requests with the same key go to the same instance.
    func key(of request: Request) -> String?
    /// The head for the client; `member` is given if this node has chosen it.
    func response(_ head: RelayedResponse, from member: String?, through relay: String?) -> Response
    func responseTrailers(_ trailers: HeaderFields) -> HeaderFields
    func response(for problem: Problem) -> Response
}

extension RelayFront {
    var forwardedClient: String? { nil }
    var buffersBodies: Bool { false }
    func responseTrailers(_ trailers: HeaderFields) -> HeaderFields { trailers }
}

/// Begins the requests of all listeners to applications.
package final class RequestRelay: Sendable {
    enum Destination: Sendable {
        /// The application that this member has as its upstream.
        case member(String)
        case service(ServiceName)
    }

    /// A request that is accepted, and has no instance yet.
    private struct Order: Sendable {
        var head: RelayedRequest
        let key: String?
        let destination: Destination
        let front: any RelayFront
        var client: StreamedExchange
        let record: RequestRecord
    }

    /// The field that tells the instance's node whose login a request is a step of.
    static let loginField: String = "Pingd-Login"

    let access: NodeAccess
    let traffic: ServiceTraffic
    let streams: StreamLimit
    let context: ProxyIngress.Context
    let disk: SpoolDisk
    /// How long nothing may happen before the response begins.
    private let timeout: Duration
    private let uploads: HeldUpload.Budget

    package init(
        access: NodeAccess,
        traffic: ServiceTraffic,
        streams: StreamLimit,
        monitor: RequestMonitor,
        counts: ProxyCounts,
        timeout: Duration,
        logger: Logger
    ) {
        (self.access, self.traffic, self.streams) = (access, traffic, streams)
        self.timeout = timeout
        disk = SpoolDisk(logger: logger)
        uploads = HeldUpload.Budget(disk: disk)
        context = ProxyIngress.Context(
            counts: counts,
            monitor: monitor,
            routes: access.node.routes,
            disk: disk,
            call: access.node.call
        )
    }

    func relay(
        _ request: Request,
        _ client: StreamedExchange,
        front: any RelayFront,
        to destination: Destination
    ) -> StreamedReply {
        var record: RequestRecord = RequestRecord(.request(request))
        record.forwardedClient = front.forwardedClient
        if case .service(let name) = destination { record.service = name }
        let hops: ForwardLimit = ForwardLimit(request, hops: hops(to: destination))
        if hops == .reached { return .now(ForwardLimit.response(to: request.method)) }
        do throws(Problem) {
            var head: RelayedRequest = try front.head(of: request)
            if case .left(let count) = hops { head.fields.set("Max-Forwards", "\(count)") }
            if head.fields.logsInConnection, let connection = client.connection {
                // No client can compute this value, because each process hashes with a random key.
                head.fields.append(Self.loginField, "\(UInt(bitPattern: connection.hashValue))")
            }
            let collects: Bool = front.buffersBodies && uploads.collects(head)
            if collects { head.expectsContinue = false }
            let order: Order = Order(
                head: head,
                key: front.key(of: request),
                destination: destination,
                front: front,
                client: client,
                record: record
            )
            if collects {
                let upload: HeldUpload = HeldUpload(from: client, within: uploads) {
                    self.begin(order, after: $0)
                }
                return open(request) { upload.receive($0) }
            }
            let ingress: ProxyIngress = try begin(order)
            return open(request) { ingress.receive($0) }
        } catch {
            return refuse(record, error, with: front.response(for: error))
        }
    }

    /// Leads the client's events to `listener`, with filtered trailers.
    private func open(_ request: Request, _ listener: @escaping HeldUpload.Listener)
        -> StreamedReply
    {
        guard request.length == .chunked else { return .open(timeout: timeout, listener) }
        return .open(timeout: timeout) { [head = request.fields] event in
            guard case .end(let trailers) = event else { return listener(event) }
            listener(.end(trailers: RequestFilter.trailers(trailers, after: head)))
        }
    }

    /// Returns when no request waits here for its body, or at `end`.
    package func finishUploads(until end: ContinuousClock.Instant) async {
        while uploads.isCollecting, .now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    private func begin(_ order: Order) throws(Problem) -> ProxyIngress {
        guard let frames = RelayWriter.request(order.head, isWhole: order.head.length == .none)
        else { throw .proxyHeadTooLarge }
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
        let ingress: ProxyIngress = ProxyIngress(
            of: order.head,
            try course(to: order.destination, order.head, order.key),
            front: order.front,
            client: order.client,
            order.record,
            context
        )
        context.counts.requests.increment()
        ingress.start(frames)
        return ingress
    }

    private func begin(_ order: Order, after upload: HeldUpload.Outcome) -> HeldUpload.Listener? {
        var record: RequestRecord = order.record
        switch upload {
        case .abandoned(let bytes):
            (record.error, record.bytesIn) = (RequestRecord.clientLeft, bytes)
            noteFailure(record)
        case .collected(let upload):
            var order: Order = order
            order.client = upload.client
            // Django takes a body in chunks for an empty one.
            if let length = upload.length { order.head.length = .known(length) }
            do throws(Problem) {
                let ingress: ProxyIngress = try begin(order)
                ingress.receive(collected: upload.content, wanted: upload.wanted)
                return { ingress.receive($0) }
            } catch {
                let response: Response = order.front.response(for: error)
                record.bytesIn = upload.length ?? upload.content.count
                _ = refuse(record, error, with: response)
                order.client.perform(.respond(response))
            }
        }
        return nil
    }

    /// Counts a request that reaches no application, and responds to it.
    func refuse(_ record: RequestRecord, _ problem: Problem, with response: Response)
        -> StreamedReply
    {
        var record: RequestRecord = record
        (record.status, record.error) = (Int(response.status.code), problem.body.code)
        noteFailure(record)
        return .now(response)
    }

    private func noteFailure(_ record: RequestRecord) {
        context.counts.requests.increment()
        context.counts.failed.increment()
        context.monitor.note(record)
    }

    /// This node is one intermediary, and another member the next.
    private func hops(to destination: Destination) -> UInt32 {
        guard case .member(let name) = destination else { return 2 }
        return name.utf8.elementsEqual(access.roster.localName.utf8) ? 1 : 2
    }

    private func course(to destination: Destination, _ head: RelayedRequest, _ key: String?)
        throws(Problem) -> ProxyIngress.Course
    {
        switch destination {
        case .member(let name):
            return ProxyIngress.Course(member: name, place: try place(at: name))
        case .service(let name):
            let key: Ownership? = key.flatMap { $0.isEmpty ? nil : Ownership(of: $0) }
            let service: Service = try service(name, hasKey: key != nil)
            let place: StreamPlace = try place(at: name.text)
            guard let first = traffic.begin(at: service, key: key) else {
                throw .noHealthyInstance(service)
            }
            let failover: Failover = Failover(first, of: traffic, key: key, for: head)
            return ProxyIngress.Course(member: first.member, place: place, failover: failover)
        }
    }

    private func place(at name: String) throws(Problem) -> StreamPlace {
        guard let place = streams.admit(.clients(of: name)) else { throw .tooManyStreams(to: name) }
        return place
    }

    /// A healthy instance serves even before all members are known.
    private func service(_ name: ServiceName, hasKey: Bool) throws(Problem) -> Service {
        let catalog: ServiceCatalog = access.roster.servicesSoFar
        let service: Service = try catalog.service(name)
        guard !service.candidates.isEmpty else {
            guard catalog.isComplete else { throw .membersNotKnown }
            let speaksHTTP: Bool = service.instances.contains { $0.offer.scheme != .tcp }
            throw speaksHTTP ? .noHealthyInstance(service) : .notProxied(name)
        }
        // A key could lead to the wrong instance while the right one is not known yet.
        guard !hasKey || catalog.knowsMembers(of: name) else { throw catalog.notKnown(name) }
        return service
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
    init(_ request: Request, hops: UInt32) {
        guard let text = request.fields["Max-Forwards"], !text.isEmpty,
            [.options, .other("TRACE")].contains(request.method),
            text.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else {
            self = .none
            return
        }
        // A larger number than this type has becomes the largest.
        let limit = UInt32(text) ?? .max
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
