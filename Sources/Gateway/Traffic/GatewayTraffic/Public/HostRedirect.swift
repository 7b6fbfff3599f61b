// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import TextForms

/// The target of one entry of `--public-redirect`.
package struct HostRedirect: Equatable, Sendable {
    /// In lower case.
    package let host: String
    /// Scheme, host and port; `nil` if only the host was given.
    private let origin: String?

    /// Reads `HOST`, or `http[s]://HOST[:PORT]`; `nil` for any other form.
    package init?(_ text: String) {
        let place = text.hasSuffix("/") ? String(text.dropLast()) : text
        let url = WebOrigin(place)
        guard let host = Publication.host(url?.host ?? place), !host.hasPrefix("*") else {
            return nil
        }
        self.host = host
        origin = url?.description
    }

    /// Leads a visitor to the target, and at once to TLS if `upgrade` would do so next.
    func response(
        to request: Request,
        isSecure: Bool,
        upgrade: SecureRedirect?,
        _ settings: PublicSettings
    ) -> Response {
        if let origin { return .redirect(request, to: origin) }
        if let upgrade, !isSecure, settings.requiresTLS(host) {
            return upgrade.response(to: request, at: host)
        }
        // The visitor's port leads to this node, and says nothing about a host elsewhere.
        let isHere: Bool =
            settings.servingName(of: host) ?? Publication.anyHost != Publication.anyHost
        let port: String? = isHere ? HostPort(authority: request.fields[.host] ?? "").port : nil
        let authority: String = host + (port.map { ":" + $0 } ?? "")
        return .redirect(request, to: (isSecure ? "https://" : "http://") + authority)
    }
}

extension PublicSettings {
    /// The redirect of a host; an exact name, also a published one, comes before a wildcard.
    package func redirect(of host: String) -> HostRedirect? {
        if let exact = redirects[host] { return exact }
        guard let wildcard = redirects[Publication.wildcard(of: host)] else { return nil }
        return publicationsByHost[host] != nil ? nil : wildcard
    }

    /// The hosts of a redirect that never ends, up to the first that comes again.
    package var redirectCycle: [String]? {
        var ending: Set<String> = []
        for (source, first) in redirects.sorted(by: { $0.key < $1.key }) {
            var hosts: [String] = [source]
            var next: HostRedirect? = first
            while let host = next?.host, !ending.contains(host) {
                if hosts.contains(host) { return hosts + [host] }
                hosts.append(host)
                next = redirect(of: host)
            }
            ending.formUnion(hosts)
        }
        return nil
    }
}

extension Response {
    /// A permanent redirect to the same path and query at another origin.
    static func redirect(_ request: Request, to origin: String) -> Response {
        let query: String = request.rawQuery.map { "?" + $0 } ?? ""
        return redirect(request, toLocation: origin + request.path + query)
    }

    static func redirect(_ request: Request, toLocation location: String) -> Response {
        // All clients know 301, but only 308 keeps another method and its body.
        let reads: Bool = request.method == .get || request.method == .head
        return Response(HTTPStatus(reads ? 301 : 308), fields: ["Location": location])
    }
}

/// Leads visitors from a listener without TLS to one with it.
struct SecureRedirect: Sendable {
    private let plainPort: String?
    private let securePort: String

    /// Takes the addresses of both listeners.
    init(from plain: String, to secure: String) {
        plainPort = HostPort(authority: plain).port
        securePort = secure.hasPrefix("unix:") ? "443" : HostPort(authority: secure).port ?? "443"
    }

    func response(to request: Request, at host: String) -> Response {
        // A visitor who asked for port 80 and arrived at another came through a mapping of ports.
        let asked: String = HostPort(authority: request.fields[.host] ?? "").port ?? "80"
        let isUsual: Bool = securePort == "443" || asked == "80" && plainPort != "80"
        return .redirect(request, to: "https://\(host)\(isUsual ? "" : ":" + securePort)")
    }
}
