// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
package import GatewayRequests
import HTTP1
package import HTTPServer
import Memberlist
import Messaging
import ServiceRouting
import Synchronization
import TextForms

/// `/proxy/{member}/{path}`: relays any request to the application beside a member.
///
/// `/services/{name}/proxy/{path}` and a host like `api.localhost` do the same with a healthy
/// instance of a service.
package struct ProxyRoute: Sendable {
    /// Which requests of a server are relayed.
    package enum Scope: Equatable, Sendable {
        case all
        /// Those for this host.
        case host(String)
        /// None, because clients reach the applications at this address.
        case elsewhere(String)

        fileprivate var servesHosts: Bool { if case .elsewhere = self { false } else { true } }
    }

    let scope: Scope
    let access: NodeAccess
    let heads: ProxyHead
    /// Whether `Authorization` is a token for this gateway, which the application must not see.
    let takesTokens: @Sendable () -> Bool
    /// How long nothing may happen before the response begins.
    let timeout: Duration
    let counts: ProxyCounts
    let upgrades: UpgradeLimit
    let traffic: ServiceTraffic

    package init(
        scope: Scope,
        access: NodeAccess,
        heads: ProxyHead,
        takesTokens: @escaping @Sendable () -> Bool,
        timeout: Duration,
        counts: ProxyCounts,
        upgrades: UpgradeLimit,
        traffic: ServiceTraffic
    ) {
        self.scope = scope
        self.access = access
        self.heads = heads
        self.takesTokens = takesTokens
        self.timeout = timeout
        self.counts = counts
        self.upgrades = upgrades
        self.traffic = traffic
    }

    /// `hosts` says which hosts name services.
    package func add(to router: inout Router, hosts: AccessControl) {
        for pattern in ["/proxy/{member}", "/proxy/{member}/{path...}"] {
            router.onStreamed(pattern, for: .send, handler(toMember))
        }
        for pattern in ["/services/{name}/proxy", "/services/{name}/proxy/{path...}"] {
            router.onStreamed(pattern, for: .send, handler(toService))
        }
        guard scope.servesHosts else { return }
        router.onHosts(
            "{name}.localhost",
            matching: { hosts.service(at: $0).map { ["name": $0] } },
            for: .send,
            handler(toHost)
        )
    }

    private func handler(
        _ begin: @escaping @Sendable (Request, StreamedExchange) throws(Problem) -> StreamedReply
    ) -> StreamedHandler {
        { request, client in
            do throws(Problem) {
                return try begin(request, client)
            } catch {
                counts.requests.increment()
                counts.failed.increment()
                return .now(error.response)
            }
        }
    }

    private func toMember(
        _ request: Request,
        _ client: StreamedExchange
    ) throws(Problem) -> StreamedReply {
        try checkScope(request)
        let name = request.parameters["member"] ?? ""
        guard try access.roster.member(named: name).isAddressable else {
            throw .proxyNotAlive(name)
        }
        if let folder = Self.folder(wantedBy: request) { return .now(folder) }
        let isLocal = name.utf8.elementsEqual(access.roster.localName.utf8)
        // This node is one intermediary, and another member the next.
        return try relay(request, client, at: ApplicationTarget(request), hops: isLocal ? 1 : 2) {
            _ in (name, nil)
        }
    }

    private func toService(
        _ request: Request,
        _ client: StreamedExchange
    ) throws(Problem) -> StreamedReply {
        try checkScope(request)
        let service = try service(of: request)
        if let folder = Self.folder(wantedBy: request) { return .now(folder) }
        return try relay(request, client, at: ApplicationTarget(request, below: 3), to: service)
    }

    private func toHost(
        _ request: Request,
        _ client: StreamedExchange
    ) throws(Problem) -> StreamedReply {
        let target = ApplicationTarget(request, below: 0)
        return try relay(request, client, at: target, to: try service(of: request))
    }

    /// A healthy instance serves even before all members are known.
    private func service(of request: Request) throws(Problem) -> Service {
        let catalog = access.roster.servicesSoFar
        let service = try catalog.service(named: request.parameters["name"] ?? "")
        guard service.candidates.isEmpty else { return service }
        guard catalog.isComplete else { throw .membersNotKnown }
        let speaksHTTP = service.instances.contains { $0.offer.scheme != .tcp }
        throw speaksHTTP ? .noHealthyInstance(service) : .notProxied(service.name)
    }

    private func relay(
        _ request: Request,
        _ client: StreamedExchange,
        at target: ApplicationTarget,
        to service: Service
    ) throws(Problem) -> StreamedReply {
        let key = request.fields[Failover.keyField].flatMap { $0.isEmpty ? nil : Ownership(of: $0) }
        // A key could lead to the wrong instance while the right one is not known yet.
        guard key == nil || access.roster.servicesSoFar.knowsMembers(of: service.name) else {
            throw access.roster.servicesSoFar.notKnown(service.name)
        }
        return try relay(request, client, at: target, hops: 2) { head throws(Problem) in
            guard let first = traffic.begin(at: service, key: key) else {
                throw .noHealthyInstance(service)
            }
            return (first.member, Failover(first, of: traffic, key: key, for: head))
        }
    }

    /// Relays a request to the member that `choose` returns once the request is accepted.
    private func relay(
        _ request: Request,
        _ client: StreamedExchange,
        at target: ApplicationTarget,
        hops: UInt32,
        choose: (RelayedRequest) throws(Problem) -> (member: String, failover: Failover?)
    ) throws(Problem) -> StreamedReply {
        let hops = ForwardLimit(request, hops: hops)
        if hops == .reached { return .now(ForwardLimit.response(to: request.method)) }
        var head = try heads.request(request, at: target, hidesToken: takesTokens())
        if case .left(let count) = hops { head.fields.set("Max-Forwards", "\(count)") }
        guard let bytes = RelayWriter.request(head, isWhole: head.length == .none) else {
            throw .proxyHeadTooLarge
        }
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
        var (name, failover) = try choose(head)
        let place = head.isUpgrade ? upgrades.admit(to: name) : nil
        guard !head.isUpgrade || place != nil else {
            failover?.end()
            throw .proxyBusy(name)
        }
        counts.requests.increment()
        let ingress = ProxyIngress(
            of: head,
            to: name,
            at: target,
            heads: heads,
            client: client,
            counts: counts,
            routes: access.node.routes,
            upgrade: place,
            failover: failover
        )
        ingress.start(bytes, by: access.node.call)
        return .open(timeout: timeout) { ingress.receive($0) }
    }

    private func checkScope(_ request: Request) throws(Problem) {
        switch scope {
        case .all: return
        case .host(let name):
            let host = HostPort(authority: request.fields["Host"] ?? "").host
            guard HostName.canonical(host) == name else { throw .proxyElsewhere(name) }
        case .elsewhere(let address): throw .proxyElsewhere(address)
        }
    }

    /// Leads a browser from `/proxy/NAME` to `/proxy/NAME/`: otherwise it would look for what the
    /// page refers to in `/proxy/`.
    private static func folder(wantedBy request: Request) -> Response? {
        guard request.parameters["path"] == nil, request.method == .get,
            request.fields.acceptsHTML
        else { return nil }
        let name = request.rawPath.split(separator: "/").last ?? ""
        let query = request.rawQuery.map { "?" + $0 } ?? ""
        // A relative reference holds behind a proxy that shows this node under another path, too.
        return Response(.temporaryRedirect, fields: ["Location": "./\(name)/\(query)"])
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

/// Limits the connections that have gone over to another protocol, for each member.
///
/// They may stay open for hours, and each takes one of the bodies that a lane carries at once.
package final class UpgradeLimit: Sendable {
    /// Upgraded connections to one member; those of both directions leave room for other bodies.
    static let connections = 200

    private let counts = Mutex<[String: Int]>([:])

    package init() {}

    /// Returns the place of one more connection, which is free when the place is released; `nil` if
    /// all are taken.
    func admit(to member: String) -> UpgradePlace? {
        let isAdmitted = counts.withLock { counts in
            guard counts[member, default: 0] < Self.connections else { return false }
            counts[member, default: 0] += 1
            return true
        }
        return isAdmitted ? UpgradePlace(member, self) : nil
    }

    fileprivate func release(_ member: String) {
        counts.withLock { counts in
            guard let count = counts[member] else { return }
            counts[member] = count > 1 ? count - 1 : nil
        }
    }
}

/// The place of one upgraded connection among those that a member may have.
final class UpgradePlace: Sendable {
    private let member: String
    private let limit: UpgradeLimit

    fileprivate init(_ member: String, _ limit: UpgradeLimit) {
        self.member = member
        self.limit = limit
    }

    deinit { limit.release(member) }

    /// A place for the same connection at another member; `nil` if all are taken there.
    func moved(to member: String) -> UpgradePlace? { limit.admit(to: member) }
}
