// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import HTTP1
import HTTPServer
import Reactor
import TextForms

/// The pages that may use the API besides the node's own, by the CORS protocol (Fetch §3.2).
///
/// A browser asks before it sends a request that a plain form could not make (a preflight), and
/// shows an answer to the page only if it names the page's origin. Cookies are never allowed.
struct AllowedOrigins: Sendable {
    private let origins: Set<String>

    init(_ origins: [WebOrigin]) { self.origins = Set(origins.map(\.description)) }

    var isEmpty: Bool { origins.isEmpty }

    /// Whether all `Origin` fields of a request name an allowed page; false without one.
    func allow(_ fields: HeaderFields) -> Bool { origin(in: fields) != nil }

    private func origin(in fields: HeaderFields) -> String? {
        guard !origins.isEmpty, fields.contains("Origin") else { return nil }
        let named = fields.values(of: "Origin")
        return named.count == 1 && origins.contains(named[0]) ? named[0] : nil
    }

    /// Answers a preflight of an allowed page; `nil` for any other request.
    func preflightAnswer(to head: RequestHeadInfo) -> Response? {
        guard head.method == .options, let method = head.fields["Access-Control-Request-Method"],
            allow(head.fields)
        else { return nil }
        // What the page may do is decided when it does it: the preflight has no token.
        var fields: HeaderFields = [
            "Access-Control-Allow-Methods": method, "Access-Control-Max-Age": "600",
        ]
        if let names = head.fields["Access-Control-Request-Headers"] {
            fields.append("Access-Control-Allow-Headers", names)
        }
        // A public page asks for a private address.
        if head.fields["Access-Control-Request-Private-Network"] == "true" {
            fields.append("Access-Control-Allow-Private-Network", "true")
        }
        return Response(.noContent, fields: fields)
    }

    /// Has every answer to a request with these fields name the page that may read it; `nil` if no
    /// page but the node's own may.
    func change(for request: HeaderFields) -> Router.FieldChange? {
        guard !origins.isEmpty else { return nil }
        let origin = origin(in: request)
        return { fields in
            // For caches: the same request of another page gets another answer.
            fields.append("Vary", "Origin")
            guard let origin else { return }
            fields.set("Access-Control-Allow-Origin", origin)
            fields.append("Access-Control-Expose-Headers", Self.exposed)
            // An application behind the proxy could allow cookies otherwise.
            fields.remove("Access-Control-Allow-Credentials")
        }
    }

    private static let exposed =
        "Allow, ETag, Idempotency-Replayed, Pingd-Detour, Retry-After, Via, "
        + "WWW-Authenticate, X-Request-Id"
}

/// The origin of a web page, as browsers write it in `Origin`: `https://console.example.com`
/// (RFC 6454 §6.2).
package struct WebOrigin: Hashable, Sendable, CustomStringConvertible {
    package let description: String
    /// In lower case; an IPv6 address has its brackets.
    package let host: String

    /// Reads a scheme, a host and perhaps a port; `nil` for anything else, such as `*` or a path.
    package init?(_ text: String) {
        guard let url = URLComponents(string: text.lowercased()), let scheme = url.scheme,
            let usualPort = ["http": 80, "https": 443][scheme],
            let host = url.encodedHost, Self.isHost(host), 1...65_535 ~= url.port ?? usualPort,
            url.user == nil, url.path.isEmpty, url.query == nil, url.fragment == nil
        else { return nil }
        self.host = host
        // Browsers leave out the port that belongs to the scheme.
        let port: Int = url.port ?? usualPort
        description = "\(scheme)://\(host)" + (port == usualPort ? "" : ":\(port)")
    }

    private static func isHost(_ host: String) -> Bool {
        guard host.hasPrefix("["), host.hasSuffix("]") else { return HostName.isValid(host) }
        return SocketAddress(literal: String(host.dropFirst().dropLast()), port: 0) != nil
    }
}
