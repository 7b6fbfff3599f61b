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
    private static let methodField = PreparedName("X-Forwarded-Method")
    private static let uriField = PreparedName("X-Forwarded-Uri")
    /// These claim no identity, but prove one; so a visitor's own reach the login server.
    private static let credentials: [[UInt8]] =
        ["Authorization", "Cookie"].map(HeaderFields.canonical)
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
    /// The names that a visitor may not send, in the form of `HeaderFields.canonical`.
    let withheld: Set<[UInt8]>
    /// What a login server does not get: `conditions`, and those of `withheld` that it sets.
    private let notAsked: Set<[UInt8]>
    /// What a login server has said of one request's visitor.
    private let granted: HeaderFields?
    /// The cookies that a login server has renewed for one request.
    private let renewedCookies: HeaderFields?

    init(
        _ settings: PublicSettings,
        isSecure: Bool,
        _ policy: SitePolicy = .standard,
        to service: ServiceName? = nil,
        hostPasswords: [PasswordFile] = [],
        identities: Set<String> = []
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
        if let prefix = policy.strippedPrefix { own.append(.pingdPrefix, prefix) }
        if self.policy.letsFoldersCompress { own.append(FileCoding.wish, "1") }
        ownFields = own
        let listed = Set<[UInt8]>(identities.map(HeaderFields.canonical))
        notAsked = listed.subtracting(Self.credentials).union(Self.conditions)
        let replaced: [String] =
            policy.requestHeaders.map(\.name) + (policy.login == nil ? [] : policy.loginHeaders)
        withheld = listed.union(replaced.map(HeaderFields.canonical))
        (granted, renewedCookies) = (nil, nil)
    }

    private init(_ view: SiteView, admittedWith granted: HeaderFields) {
        (policy, isSecure, proxies, pages) = (view.policy, view.isSecure, view.proxies, view.pages)
        (hostPasswords, cookie, notAsked) = (view.hostPasswords, view.cookie, view.notAsked)
        (isStickyByAddress, ownFields, withheld) = (
            view.isStickyByAddress, view.ownFields, view.withheld
        )
        self.granted = granted.only(view.policy.loginHeaders)
        renewedCookies = granted.contains(.setCookie) ? granted.only(["Set-Cookie"]) : nil
    }

    /// The view for a request that a login server has admitted with these fields.
    func admitting(with granted: HeaderFields) -> SiteView {
        let hasNews: Bool = !policy.loginHeaders.isEmpty || granted.contains(.setCookie)
        return hasNews ? SiteView(self, admittedWith: granted) : self
    }

    /// The client's IP address as a trusted proxy has given it.
    func forwardedClient(of request: Request) -> String? {
        proxies.contains(request.client) ? proxies.visitor(in: request.fields) : nil
    }

    func visit(of request: borrowing Request) -> Visit { Visit(of: request, behind: proxies) }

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
            // `Connection: Host` has removed it, or HTTP/1.0 has sent none.
            if !fields.contains(.host) {
                fields.append(.host, received[.host] ?? SiteTable.missingHost)
            }
            if !clients.isEmpty { fields.append(.forwardedFor, clients) }
            fields.append(.forwardedHost, like: host, of: received)
            if isFromProxy {
                nameVisitor(of: request, behindProxyIn: &fields)
            } else if !clients.isEmpty {
                fields.append(.realIP, clients)
            }
            if !fields.contains(.requestID) { fields.append(.requestID, request.id) }
            cookie?.remove(from: &fields)
            if policy.passwords != nil || hasPasswordOfHost(received) {
                fields.remove(.authorization)
            }
            if !withheld.isEmpty { applyRules(to: &fields) }
        }
        if let prefix = policy.strippedPrefix {
            let rest = Substring(head.target.utf8.dropFirst(prefix.utf8.count))
            head.target = (rest.utf8.first == UInt8(ascii: "/") ? "" : "/") + rest
            // Radicale takes the prefix off once more, which would lead around a guard.
            if policy.namesScript, LoosePath(head.path)?.begins(withTextOf: prefix) != false {
                head.changeFields { $0.remove(SiteRule.Header.scriptName) }
            }
        }
        head.addUpgrade(of: request.head)
        return head
    }

    /// A proxy that names its client only by `X-Real-IP` keeps its word.
    private func nameVisitor(of request: Request, behindProxyIn fields: inout HeaderFields) {
        guard request.fields.contains(.forwardedFor) || !fields.contains(.realIP) else { return }
        fields.remove(.realIP)
        if let address = address(of: request) { fields.append(.realIP, address) }
    }

    /// The IP address that `allow` judges.
    private func address(of request: Request) -> String? {
        let address: SocketAddress? = proxies.address(of: request.client, request.fields)
        if case .unix = address { return nil }
        return proxies.contains(request.client) ? address?.unmapped.host : request.clientHost
    }

    private func applyRules(to fields: inout HeaderFields) {
        fields.remove(spellingsOf: withheld)
        for header in policy.requestHeaders
        where !header.value.isEmpty && granted?.contains(header.name) != true {
            fields.append(header.name, header.value)
        }
        if let granted { fields.append(contentsOf: granted) }
    }

    /// Returns the question to a login server: the visitor's fields, without a body.
    ///
    /// The server decides by host, path and address, so not even a trusted proxy may name them.
    ///
    /// With `usesOwnName` the question has no `Host`, which the instance's node then fills in.
    func question(
        about request: Request,
        to server: LoginServer,
        in site: SiteView,
        usesOwnName: Bool
    ) -> Head {
        let spare: HeaderFields = ExchangePool.ofThisLoop.spareFields.take()
        var head = Head(.get, server.target, fields: request.fields.passedOn(in: spare))
        head.drop(.answered | .ofNodes | .forwarding | .host)
        head.dropForgeries(isFromProxy: false, mayChangePath: false)
        let host: String = Self.canonical(request.fields[.host] ?? SiteTable.missingHost)
        head.changeFields { fields in
            fields.remove(spellingsOf: site.notAsked)
            if site.policy.passwords != nil || site.hasPasswordOfHost(request.fields) {
                fields.remove(.authorization)
            }
            fields.append(contentsOf: ownFields)
            if let name = site.policy.loginHost ?? (usesOwnName ? nil : host) {
                fields.append(.host, name)
            }
            cookie?.remove(from: &fields)
            fields.append(.forwardedHost, host)
            request.method.name.withBytes { fields.append(Self.methodField, $0) }
            request.head.withTarget { fields.append(Self.uriField, $0) }
            if let address = address(of: request) {
                fields.append(.forwardedFor, address)
                fields.append(.realIP, address)
            }
            if !fields.contains(.requestID) { fields.append(.requestID, request.id) }
        }
        return head
    }

    /// In lower case, and without a dot behind the name.
    private static func canonical(_ authority: String) -> String {
        let isPlain: Bool = authority.withBytes { bytes in
            bytes.indices.allSatisfy { index in
                let ends: Bool = index + 1 == bytes.count || bytes[index + 1] == UInt8(ascii: ":")
                return bytes[index] &- 0x41 >= 26 && (!ends || bytes[index] != UInt8(ascii: "."))
            }
        }
        if isPlain, authority.utf8.last != UInt8(ascii: ":") { return authority }
        return SiteTable.host(of: authority)
            + (HostPort(authority: authority).port.map { ":" + $0 } ?? "")
    }

    /// These speak of the application's resource, and would change the login server's status.
    private static let conditions = Set<[UInt8]>(
        [
            "If-Match", "If-Modified-Since", "If-None-Match", "If-Range", "If-Unmodified-Since",
            "Range", "X-Original-Method",
        ].map(HeaderFields.canonical)
    )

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
        let isFallback: Bool = policy.hasHeaders && head.fields.contains(FileReply.fallbackMark)
        head.drop(Self.hidden)
        if policy.hasHeaders, case let status = head.status {
            head.changeFields { policy.apply(to: &$0, of: status, isFallback: isFallback) }
        }
        if renewedCookies != nil { head.changeFields(addRenewedCookies) }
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
        return applied(to: page(for: bare, request))
    }

    func unavailable(for request: Request) -> Response {
        page(for: .bare(.serviceUnavailable), request)
    }

    private func page(for bare: Response, _ request: Request) -> Response {
        pages.applied(to: bare, at: SiteTable.host(of: request.fields[.host] ?? ""))
    }

    /// Completes a response of this node.
    func applied(to response: Response) -> Response {
        var response: Response = policy.applied(to: response)
        addRenewedCookies(to: &response.fields)
        return response
    }

    /// The last cookie of a name wins, and the application's is the newer one, as at a logout.
    private func addRenewedCookies(to fields: inout HeaderFields) {
        guard let renewedCookies else { return }
        let own: HeaderFields = fields.only(["Set-Cookie"])
        fields.remove(.setCookie)
        fields.append(contentsOf: renewedCookies)
        fields.append(contentsOf: own)
        StickyCookie.makePrivate(&fields)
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
