// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import TextForms

/// Shows an application to a visitor, who must learn nothing about the cluster.
struct PublicFrontend: Frontend {
    /// The name of all public listeners in `CDN-Loop` (RFC 8586).
    ///
    /// They add no `Via`, because nginx does not compress the response to a request that has one.
    private static let pseudonym: String = "pingd-public"
    /// How many public listeners a request may pass; one site may hand a request to another.
    private static let passes: Int = 4
    /// How many entries of `X-Forwarded-For` are searched for the visitor.
    private static let proxyLimit: Int = 16

    private static let replaced: FieldNames = ["host", "expect", "http2-settings"]
    /// Fields that only nodes write.
    ///
    /// With `X-Forwarded-Prefix`, the instance's node would rewrite addresses.
    private static let ofNodes: FieldNames = [
        "pingd-", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-forwarded-prefix",
    ]
    /// Fields of a response that can name members, or ports of the application.
    private static let hidden: FieldNames = ["pingd-", "via", "alt-svc"]

    let forwardedClient: String?
    private let isFromProxy: Bool
    /// Whether the visitor uses TLS, with this node or with a trusted proxy.
    let isSecure: Bool

    init(_ request: Request, trusting proxies: TrustedProxies) {
        isFromProxy = proxies.contains(request.client)
        forwardedClient = isFromProxy ? Self.visitor(in: request.fields, behind: proxies) : nil
        let scheme: String? = isFromProxy ? request.fields[.forwardedProto] : nil
        let first: String? = scheme?.part(before: ",").withoutOuterSpace.lowercased()
        // Traefik writes `wss` for a WebSocket.
        isSecure = first ?? request.scheme == "https" || first == "wss"
    }

    /// The last address that is not a trusted proxy's; the visitor may have made up those before.
    static func visitor(in fields: HeaderFields, behind proxies: TrustedProxies) -> String? {
        let entries: [String] = fields.values(of: .forwardedFor).flatMap {
            $0.parts(separatedBy: ",")
        }
        var visitor: SocketAddress?
        for entry in entries.reversed().prefix(proxyLimit) {
            let host: Substring = HostPort(typed: entry.withoutOuterSpace[...]).host.trimmed {
                $0 == "[" || $0 == "]"
            }
            guard let address = SocketAddress(literal: String(host), port: 0) else { break }
            visitor = address
            guard proxies.contains(address) else { break }
        }
        return visitor?.unmapped.host
    }

    /// The address by which a site admits a visitor; `nil` if a trusted proxy's is not valid.
    static func address(
        of client: SocketAddress,
        _ fields: HeaderFields,
        trusting proxies: TrustedProxies
    )
        -> SocketAddress?
    {
        guard proxies.contains(client), fields.contains(.forwardedFor) else { return client }
        return visitor(in: fields, behind: proxies).flatMap { SocketAddress(literal: $0, port: 0) }
    }

    func head(of request: Request) throws(Problem) -> RequestFrame {
        guard !Self.isInLoop(request.fields) else { throw .proxyLoop }
        var fields: HeaderFields = request.fields.forwardable(except: Self.replaced)
        // Few proxies remove the fields that change the path.
        RequestFilter(isFromProxy: isFromProxy, mayChangePath: false).apply(toHead: &fields)
        fields.removeAll(like: Self.ofNodes)
        fields.reserve(320)
        // Added anew, because `Connection: Host` would remove it.
        let host: String = request.fields[.host] ?? ""
        fields.append(.host, host)
        fields.append(.cdnLoop, Self.pseudonym)
        var clients: String =
            if case .unix = request.client { "" } else { request.client.unmapped.host }
        if isFromProxy {
            clients = (request.fields.values(of: .forwardedFor) + [clients]).filter {
                !$0.isEmpty
            }.joined(separator: ", ")
        }
        if !clients.isEmpty { fields.append(.forwardedFor, clients) }
        fields.append(
            .forwardedHost,
            isFromProxy ? request.fields[.forwardedHost] ?? host : host
        )
        fields.append(.forwardedProto, isSecure ? "https" : "http")
        return ProxyHead.proxied(request, path: request.path, fields)
    }

    /// Counts `Via` too, in which 0.4.0 writes the name.
    private static func isInLoop(_ fields: HeaderFields) -> Bool {
        guard fields.contains(.cdnLoop) || fields.contains(.via) else { return false }
        return (fields.values(of: .cdnLoop) + fields.values(of: .via))
            .flatMap { $0.parts(separatedBy: ",") }
            .count { $0.withoutOuterSpace.hasSuffix(pseudonym) } >= passes
    }

    var policy: SitePolicy? { .standard }

    /// A visitor cannot choose the instance.
    func key(of request: Request) -> Affinity? { nil }

    func response(_ head: ResponseFrame, from instance: InstanceKey?, through relay: String?)
        -> Response
    {
        var fields: HeaderFields = head.fields
        fields.removeAll(like: Self.hidden)
        return Response(head.status, fields: fields)
    }

    func responseTrailers(_ trailers: HeaderFields) -> HeaderFields {
        var fields: HeaderFields = trailers
        fields.removeAll(like: Self.hidden)
        return fields
    }

    /// A missing or busy service is no fault of the visitor, and a 404 would have search engines
    /// forget the page.
    func response(for problem: Problem) -> Response {
        switch problem.body.status {
        case 404, 409, 429: .bare(.serviceUnavailable)
        case let status: .bare(HTTPStatus(UInt16(clamping: status)))
        }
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
        guard isHTTP2, fields[.contentType]?.part(before: "+") == "application/grpc" else {
            return nil
        }
        let fields: HeaderFields = [
            "Content-Type": "application/grpc", "Grpc-Status": "12",
            "Grpc-Message": "A public site cannot carry gRPC; use a forward.",
        ]
        return Response(HTTPStatus(501), fields: fields)
    }
}
