// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import MemberAddresses
import Reactor
import TextForms
package import Wire

/// What the setting `site` says about one host or prefix; a key that it lacks is `nil`.
package struct SiteRule: Equatable, Sendable {
    package struct Header: Equatable, Sendable {
        /// The names that say how a response is read, or that the connection writes itself.
        private static let reserved: Set<String> = [
            "connection", "content-encoding", "content-length", "content-range", "date",
            "keep-alive",
            "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "x-request-id",
        ]

        package let name: String
        /// Empty to remove the header.
        package let value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }

        package var isReserved: Bool { Self.reserved.contains(name.lowercased()) }
    }

    package static let keys: [String] = [
        "allow", "buffer", "compress", "header", "max-body", "password-file", "timeout",
    ]

    package var maxBody: Int?
    package var headers: [Header] = []
    package var timeout: Duration?
    package var buffers: Bool?
    package var compresses: Bool?
    /// `.some(nil)` opens a prefix of a site with a password.
    package var passwords: PasswordFile??
    /// Where `passwords` come from.
    package var passwordPath: String?
    package var allowed: [NetworkPrefix]?

    package init() {}
}

/// A host or a wildcard, with a prefix of its paths.
package struct SitePlace: Hashable, Sendable {
    /// In lower case; `*.example.com` stands for each name directly below that domain.
    package let host: String
    /// Without a last slash, so empty for the whole host.
    package let prefix: String

    /// Reads `HOST[/PREFIX]`; `nil` unless both have their plain form.
    package init?(_ text: String) {
        let name: String = text.part(before: "/")
        var path = String(decoding: text.utf8.dropFirst(name.utf8.count), as: UTF8.self)
        guard let host = Publication.host(name), path.isEmpty || Publication.isPlain(path) else {
            return nil
        }
        if path.hasSuffix("/") { path.removeLast() }
        self.host = host
        prefix = path
    }

    package var text: String { host + prefix }

    func covers(host other: String) -> Bool {
        host == other || host == Publication.wildcard(of: other)
    }
}

/// All that the setting `site` says about the requests below one prefix.
final class SitePolicy: Sendable {
    static let standard = SitePolicy([])

    let maxBody: Int
    /// How long the application may take to begin its response; `nil` for its node's setting.
    let timeout: Duration?
    let buffers: Bool
    let compresses: Bool
    let passwords: PasswordFile?
    private let allowed: [NetworkPrefix]?
    private let headers: [SiteRule.Header]
    /// The same without HSTS, which only TLS may carry (RFC 6797 §7.2); `nil` if it has none.
    private let inClearText: SitePolicy?

    /// For each key and each header, the last of the rules wins.
    init(_ rules: [SiteRule]) {
        maxBody = rules.compactMap(\.maxBody).last ?? .max
        timeout = rules.compactMap(\.timeout).last
        buffers = rules.compactMap(\.buffers).last ?? true
        compresses = rules.compactMap(\.compresses).last ?? false
        passwords = rules.compactMap(\.passwords).last ?? nil
        allowed = rules.compactMap(\.allowed).last
        let byName = Dictionary(rules.flatMap(\.headers).map { ($0.name.lowercased(), $0) }) { $1 }
        headers = byName.sorted { $0.key < $1.key }.map(\.value)
        var removal = SiteRule()
        removal.headers = [SiteRule.Header("strict-transport-security", "")]
        let hasHSTS: Bool = byName[removal.headers[0].name]?.value.isEmpty == false
        inClearText = hasHSTS ? SitePolicy(rules + [removal]) : nil
    }

    func over(isSecure: Bool) -> SitePolicy { isSecure ? self : inClearText ?? self }

    /// The policy of a path: longer prefixes win, and then a host over its wildcard.
    static func of(_ host: String, _ path: String, among rules: [SitePlace: SiteRule]) -> SitePolicy
    {
        func rank(_ place: SitePlace) -> (Int, Int) {
            (place.prefix.utf8.count, place.host == host ? 1 : 0)
        }
        let fitting = rules.filter {
            $0.key.covers(host: host)
                && ($0.key.prefix.isEmpty || ProxyPath.isBelow(path, $0.key.prefix))
        }
        guard !fitting.isEmpty else { return standard }
        return SitePolicy(fitting.sorted { rank($0.key) < rank($1.key) }.map(\.value))
    }

    var isGuarded: Bool { passwords != nil || allowed != nil }

    func hasSameGuards(as other: SitePolicy) -> Bool {
        passwords == other.passwords && allowed == other.allowed
    }

    /// A visitor whose address is not known is in no network.
    func allows(_ visitor: SocketAddress?) -> Bool {
        guard let allowed else { return true }
        guard let visitor = visitor?.unmapped else { return false }
        if case .unix = visitor { return false }
        return allowed.contains { $0.contains(Endpoint(visitor).address) }
    }

    var hasHeaders: Bool { !headers.isEmpty }

    func applied(to response: consuming Response) -> Response {
        let status: HTTPStatus = response.status
        if hasHeaders { apply(to: &response.fields, of: status) }
        return response
    }

    func apply(to fields: inout HeaderFields, of status: HTTPStatus) {
        fields.reserve(256)
        for header in headers {
            fields.remove(header.name)
            let value: String = status.code >= 400 ? header.valueForErrors : header.value
            if !value.isEmpty { fields.append(header.name, value) }
        }
    }

    /// For each key that is not at its default, a digest by which gateways compare it.
    ///
    /// That of the passwords covers only the users' names, so that no hash can be guessed from it.
    var digests: [String: String] {
        let texts: [String: String?] = [
            "max-body": maxBody == .max ? nil : "\(maxBody)",
            "timeout": timeout.map { "\($0.components)" },
            "buffer": buffers ? nil : "false",
            "compress": compresses ? "true" : nil,
            "password-file": passwords?.users.joined(separator: ":"),
            "allow": allowed?.map { "\($0)" }.sorted().joined(separator: ","),
            "header": headers.isEmpty
                ? nil
                : headers.map { "\($0.name.lowercased()):\($0.value)" }.joined(separator: "\n"),
        ]
        return texts.compactMapValues { $0.map { SiteList.digest(of: Array($0.utf8)) } }
    }
}

extension PublicSettings {
    /// Whether a rule applies to anything that is published or redirected.
    package func serves(_ place: SitePlace) -> Bool {
        let hosts: [String] = publications.map(\.host) + redirects.keys
        let names: [String] = [place.host, Publication.wildcard(of: place.host)]
        let serving: [String] = hosts.filter(place.covers) + names.filter(hosts.contains).prefix(1)
        return serving.contains { redirects[$0] != nil }
            || publications.contains { published in
                let prefixes: [String] = [published.prefix, place.prefix].sorted {
                    $0.count < $1.count
                }
                return serving.contains(published.host)
                    && (prefixes[0].isEmpty || ProxyPath.isBelow(prefixes[1], prefixes[0]))
            }
    }
}

extension SiteRule.Header {
    /// A cache must not keep an error for as long as the page, or it would outlast its cause.
    fileprivate var valueForErrors: String {
        let name: String = name.lowercased()
        let isControl: Bool = name.hasSuffix("cache-control") || name == "surrogate-control"
        return name == "expires" || value.isEmpty ? "" : isControl ? "no-store" : value
    }
}
