// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import TextForms

/// Shows an application to the visitors of one route, who must learn nothing about the cluster.
///
/// It is made when the settings change: one for visitors with TLS, and one for those without.
final class SiteView: Sendable {
    /// The name of all public listeners in `CDN-Loop` (RFC 8586).
    ///
    /// They add no `Via`, because nginx does not compress the response to a request that has one.
    private static var pseudonym: String { "pingd-public" }
    /// How many public listeners a request may pass; one site may hand a request to another.
    private static let passes: Int = 4
    /// Fields of a response that can name members, or ports of the application.
    static var hidden: FieldCategories { .ofNodes | .revealing }

    let policy: SitePolicy
    /// Whether the visitors use TLS, with this node or with a trusted proxy.
    let isSecure: Bool
    private let proxies: TrustedProxies
    private let pages: ErrorPages
    /// The password files of the whole host, whose passwords a browser may send to any path.
    private let hostPasswords: [PasswordFile]
    private let cookie: StickyCookie?
    private let isStickyByAddress: Bool
    /// What each request gets.
    private let ownFields: HeaderFields

    init(
        _ settings: PublicSettings,
        isSecure: Bool,
        _ policy: SitePolicy = .standard,
        to service: ServiceName? = nil,
        hostPasswords: [PasswordFile] = []
    ) {
        let stickiness: Stickiness? = service.flatMap { settings.stickiness[$0] }
        self.policy = policy.over(isSecure: isSecure)
        self.isSecure = isSecure
        proxies = settings.proxies
        pages = settings.pages
        self.hostPasswords = hostPasswords
        cookie = stickiness == .cookie ? service.map(StickyCookie.init) : nil
        isStickyByAddress = stickiness == .address
        var own: HeaderFields = ["CDN-Loop": Self.pseudonym]
        own.append(.forwardedProto, isSecure ? "https" : "http")
        if let timeout = self.policy.timeout {
            own.append(.pingdTimeout, "\(timeout.nanoseconds / 1_000_000)")
        }
        ownFields = own
    }

    /// The client's IP address as a trusted proxy has given it.
    func forwardedClient(of request: Request) -> String? {
        proxies.contains(request.client) ? proxies.visitor(in: request.fields) : nil
    }

    // MARK: The request

    /// Returns the head for the application; throws if the request must not be proxied.
    func pass(_ request: Request, in spare: consuming HeaderFields = HeaderFields()) throws(Problem)
        -> Head
    {
        let received: HeaderFields = request.fields
        guard !Self.isInLoop(received) else { throw .proxyLoop }
        let isFromProxy: Bool = proxies.contains(request.client)
        var head: Head = request.head.passedOn(in: spare)
        // With `X-Forwarded-Prefix`, the instance's node would rewrite addresses.
        head.drop(.answered | .ofNodes | .forwarding)
        // Few proxies remove the fields that change the path.
        head.dropForgeries(isFromProxy: isFromProxy, mayChangePath: false)
        var clients: String = request.clientHost
        if isFromProxy {
            clients = (received.values(of: .forwardedFor) + [clients]).filter { !$0.isEmpty }
                .joined(separator: ", ")
        }
        let host: FieldToken =
            isFromProxy && received.contains(.forwardedHost) ? .forwardedHost : .host
        head.changeFields { fields in
            fields.append(contentsOf: ownFields)
            // `Connection: Host` has removed it.
            if !fields.contains(.host) { fields.append(.host, like: .host, of: received) }
            if !clients.isEmpty { fields.append(.forwardedFor, clients) }
            fields.append(.forwardedHost, like: host, of: received)
            if !fields.contains(.requestID) { fields.append(.requestID, request.id) }
            cookie?.remove(from: &fields)
            if policy.passwords != nil || hasPasswordOfHost(received) {
                fields.remove(.authorization)
            }
        }
        head.addUpgrade(of: request.head)
        return head
    }

    /// Counts `Via` too, in which 0.4.0 writes the name.
    private static func isInLoop(_ fields: HeaderFields) -> Bool {
        guard fields.contains(.cdnLoop) || fields.contains(.via) else { return false }
        return (fields.values(of: .cdnLoop) + fields.values(of: .via))
            .flatMap { $0.parts(separatedBy: ",") }
            .count { $0.withoutOuterSpace.hasSuffix(pseudonym) } >= passes
    }

    /// After a login at `/admin`, a browser sends the password to all of `/` (RFC 7617 §2.2).
    private func hasPasswordOfHost(_ fields: HeaderFields) -> Bool {
        guard !hostPasswords.isEmpty, let user = BasicCredentials(ofVisitor: fields)?.user else {
            return false
        }
        return hostPasswords.contains { $0.hash(of: user) != nil }
    }

    /// The instance that a sticky request wants.
    func key(of request: Request) -> Affinity? {
        guard isStickyByAddress else {
            return cookie?.instance(in: request.fields).map(Affinity.instance)
        }
        let named = forwardedClient(of: request).flatMap { SocketAddress(literal: $0, port: 0) }
        return Affinity(of: named ?? request.client)
    }

    // MARK: The response

    /// Changes the head for the visitor, who should come back to the instance `home`.
    ///
    /// Sets the cookie only if it changes, so that a late response cannot undo a move.
    func prepare(_ head: inout Head, to request: Request, home: () -> InstanceKey?) {
        head.drop(Self.hidden)
        if policy.hasHeaders, case let status = head.status {
            head.changeFields { policy.apply(to: &$0, of: status) }
        }
        guard let cookie, let instance = home(),
            cookie.instance(in: request.fields)?.matches(instance) != true
        else { return }
        head.changeFields { cookie.set(to: instance, isSecure: isSecure, in: &$0) }
    }

    /// A missing or busy service is no fault of the visitor, and a 404 would have search engines
    /// forget the page.
    func response(for problem: Problem, to request: Request) -> Response {
        let bare: Response =
            switch problem.body.status {
            case 404, 409, 429: .bare(.serviceUnavailable)
            case let status: .bare(HTTPStatus(UInt16(clamping: status)))
            }
        let host: String = SiteTable.host(of: request.fields[.host] ?? "")
        return policy.applied(to: pages.applied(to: bare, at: host))
    }
}

/// What the proxies in front of this node say about a visitor.
extension TrustedProxies {
    /// How many entries of `X-Forwarded-For` are searched for the visitor.
    private static let proxyLimit: Int = 16

    /// Whether the visitor uses TLS, with this node or with a trusted proxy.
    func isSecure(_ request: Request) -> Bool {
        guard contains(request.client), let schemes = request.fields[.forwardedProto] else {
            return request.isSecure
        }
        // Traefik writes `wss` for a WebSocket.
        return ["https", "wss"].contains(schemes.part(before: ",").withoutOuterSpace.lowercased())
    }

    /// The last address that is not a trusted proxy's; the visitor may have made up those before.
    func visitor(in fields: HeaderFields) -> String? {
        let entries: [String] = fields.values(of: .forwardedFor).flatMap {
            $0.parts(separatedBy: ",")
        }
        var visitor: SocketAddress?
        for entry in entries.reversed().prefix(Self.proxyLimit) {
            let host: Substring = HostPort(typed: entry.withoutOuterSpace[...]).host.trimmed {
                $0 == "[" || $0 == "]"
            }
            guard let address = SocketAddress(literal: String(host), port: 0) else { break }
            visitor = address
            guard contains(address) else { break }
        }
        return visitor?.unmapped.host
    }

    /// The address by which a site admits a visitor; `nil` if a trusted proxy's is not valid.
    func address(of client: SocketAddress, _ fields: HeaderFields) -> SocketAddress? {
        guard contains(client), fields.contains(.forwardedFor) else { return client }
        return visitor(in: fields).flatMap { SocketAddress(literal: $0, port: 0) }
    }
}

extension Response {
    /// A response that says no more than its status.
    static func bare(_ status: HTTPStatus) -> Response {
        var fields: HeaderFields = ["Content-Type": "text/plain; charset=utf-8"]
        if status == .serviceUnavailable { fields.append("Retry-After", "1") }
        return Response(
            status,
            fields: fields,
            body: Array("\(status.code) \(status.reason)\n".utf8)
        )
    }
}

extension Request {
    /// The response to a call of gRPC, which needs HTTP/2 up to the application; gRPC-Web does not.
    var refusalOfGRPC: Response? {
        guard isHTTP2, head.fields[.contentType]?.part(before: "+") == "application/grpc" else {
            return nil
        }
        let fields: HeaderFields = [
            "Content-Type": "application/grpc", "Grpc-Status": "12",
            "Grpc-Message": "A public site cannot carry gRPC; use a forward.",
        ]
        return Response(HTTPStatus(501), fields: fields)
    }
}
