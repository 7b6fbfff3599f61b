// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import ServiceRouting
import TextForms

/// `/proxy/{member}/{path}`: proxies any request to the application beside a member.
///
/// `/services/{name}/proxy/{path}` and a host like `api.localhost` do the same with a healthy
/// instance of a service.
struct ProxyRoute: Sendable {
    /// Which requests of a server are proxied.
    enum Scope: Equatable, Sendable {
        case all
        /// All, at a listener that serves the API on the same origin.
        case besideAPI
        /// Only the requests with this name in `Host`.
        case host(String)
        /// None, because clients reach the applications at this address.
        case elsewhere(String)

        fileprivate var servesHosts: Bool { if case .elsewhere = self { false } else { true } }
    }

    let scope: Scope
    let proxy: RequestProxy
    let heads: ProxyHead
    /// Whether `Authorization` is a token for this node, which the application must not see.
    let takesTokens: @Sendable () -> Bool

    init(_ scope: Scope, _ proxy: RequestProxy, _ api: AccessControl) {
        self.scope = scope
        self.proxy = proxy
        heads = ProxyHead(name: proxy.access.roster.localName)
        takesTokens = api.takesTokens
    }

    /// `hosts` says which hosts name services.
    func add(to router: inout Router, hosts: AccessControl) {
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
        _ begin: @escaping @Sendable (Request, RemoteClient) throws(Problem) -> StreamedReply
    ) -> StreamedHandler {
        { request, client in
            do throws(Problem) {
                return try begin(request, client)
            } catch {
                return proxy.refuse(request, at: nil, error, RequestOutcome())
            }
        }
    }

    private func toMember(
        _ request: Request,
        _ client: RemoteClient
    ) throws(Problem) -> StreamedReply {
        try checkScope(request)
        let name = request.parameters["member"] ?? ""
        let roster: Roster = proxy.access.roster
        if !roster.isStarting, try !roster.member(named: name).isAddressable {
            throw .proxyNotAlive(name)
        }
        if let redirect = redirect(of: request) { return .now(redirect) }
        return proxy.serve(
            request,
            client,
            at: entrance(request, below: 2),
            to: .member(name)
        )
    }

    private func toService(
        _ request: Request,
        _ client: RemoteClient
    ) throws(Problem) -> StreamedReply {
        try checkScope(request)
        let service = try service(of: request)
        if let redirect = redirect(of: request) { return .now(redirect) }
        return proxy.serve(request, client, at: entrance(request, below: 3), to: service)
    }

    private func toHost(
        _ request: Request,
        _ client: RemoteClient
    ) throws(Problem) -> StreamedReply {
        proxy.serve(
            request,
            client,
            at: entrance(request, below: 0),
            to: try service(of: request)
        )
    }

    private func service(of request: Request) throws(Problem) -> RequestProxy.Destination {
        let roster: Roster = proxy.access.roster
        let text: String = request.parameters["name"] ?? ""
        if let name = ServiceName(text),
            roster.servicesSoFar[name]?.healthy.isEmpty == false
                || roster.outlook(for: RestartSubject(service: name)).isExpected
        {
            return .service(proxy.traffic.route(to: name))
        }
        return .service(proxy.traffic.route(to: try roster.servicesSoFar.service(named: text).name))
    }

    private func entrance(_ request: Request, below segments: Int) -> Entrance {
        let target = ProxiedPath(request, below: segments)
        let view = ProxyView(
            heads: heads,
            target: target,
            hidesToken: takesTokens(),
            isSandboxed: scope == .besideAPI && !ApplicationOrigin.isUsed(by: request)
        )
        return .api(view)
    }

    private func checkScope(_ request: Request) throws(Problem) {
        switch scope {
        case .all, .besideAPI: return
        case .host(let name):
            let host = HostPort(authority: request.fields[.host] ?? "").host
            guard HostName.canonical(host) == name else { throw .proxyElsewhere(name) }
        case .elsewhere(let address): throw .proxyElsewhere(address)
        }
    }

    private func redirect(of request: Request) -> Response? {
        (scope == .besideAPI ? ApplicationOrigin.redirect(of: request) : nil)
            ?? Self.folder(wantedBy: request)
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

/// Shows an application to one request of the API, whose client may know the members.
final class ProxyView: Sendable {
    private let heads: ProxyHead
    private let target: ProxiedPath
    private let hidesToken: Bool
    private let isSandboxed: Bool

    init(heads: ProxyHead, target: ProxiedPath, hidesToken: Bool, isSandboxed: Bool) {
        self.isSandboxed = isSandboxed
        self.heads = heads
        self.target = target
        self.hidesToken = hidesToken
    }

    func pass(_ request: Request) throws(Problem) -> Head {
        try heads.pass(request, at: target, hidesToken: hidesToken)
    }

    /// With `Pingd-Key`, a client keeps its requests at one instance.
    func key(of request: Request) -> Affinity? {
        request.fields["Pingd-Key"].flatMap { $0.isEmpty ? nil : .owner(Ownership(of: $0)) }
    }

    /// Names the member that this node has chosen, and the `relay` through which the response came.
    func prepare(_ fields: inout HeaderFields, home: InstanceKey?, relay: String?) {
        heads.translate(&fields, ofResponseTo: target)
        if isSandboxed { ApplicationOrigin.sandbox(&fields) }
        if let home { fields.nameMember(home.member) }
        fields.nameDetour(through: relay)
    }
}
