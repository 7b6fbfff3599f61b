// SPDX-License-Identifier: Apache-2.0

import TextForms
package import Wire

/// The keys of the setting `site`.
///
/// Each decision about a key is a switch without a default, so that the compiler asks for all of
/// them when a key is added. A guard that a list forgets would admit everybody.
package enum SiteRuleKey: String, CaseIterable, Sendable {
    case allow
    case auth
    case authHeaders = "auth-headers"
    case authHost = "auth-host"
    case buffer
    case compress
    case deny
    case header
    case intended
    case maxBody = "max-body"
    case passwordFile = "password-file"
    case rateLimit = "rate-limit"
    case redirect
    case requestHeader = "request-header"
    case respond
    case stripPrefix = "strip-prefix"
    case timeout

    /// Whether the key can keep a visitor out, or belongs to one that can.
    package var isOfGuard: Bool {
        switch self {
        case .allow, .auth, .authHeaders, .authHost, .deny, .passwordFile, .rateLimit, .respond:
            true
        case .buffer, .compress, .header, .intended, .maxBody, .redirect, .requestHeader,
            .stripPrefix,
            .timeout:
            false
        }
    }

    /// Whether a place may have the key several times.
    package var isList: Bool {
        switch self {
        case .allow, .authHeaders, .deny, .header, .requestHeader: true
        case .auth, .authHost, .buffer, .compress, .intended, .maxBody, .passwordFile, .rateLimit,
            .redirect, .respond, .stripPrefix, .timeout:
            false
        }
    }
}

/// What keeps visitors out of a prefix.
enum SiteGuard: Equatable, Sendable {
    case networks([NetworkPrefix])
    case passwords(PasswordFile)
    case login(LoginServer)
    case hidden
    case denied([NetworkPrefix])
    /// The limit of the longest prefix comes first.
    case limits([RateLimit])

    /// Whether it admits only some clients; the others only slow down or shut out a few.
    var isExclusive: Bool {
        switch self {
        case .networks, .passwords, .login, .hidden: true
        case .denied, .limits: false
        }
    }
}

/// What the setting `site` says about one host or prefix; a key that it lacks is `nil`.
package struct SiteRule: Equatable, Sendable {
    package struct Header: Equatable, Sendable {
        /// The names that say how a response is read, or that the connection writes itself.
        private static let reserved: Set<String> = [
            "connection", "content-length", "content-range", "date",
            "keep-alive",
            "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "x-request-id",
        ]

        /// The one header about the path that a rule may set, and only to its stripped prefix.
        static let scriptName: String = "x-script-name"

        package let name: String
        /// Empty to remove the header.
        package let value: String
        /// Whether it labels files that are stored compressed; it never replaces an encoding.
        let isEncoding: Bool

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
            isEncoding = name.lowercased() == "content-encoding"
        }

        package var isScriptName: Bool { name.lowercased() == Self.scriptName }
        package var isReserved: Bool {
            Self.reserved.contains(name.lowercased()) || isEncoding && value.isEmpty
        }
    }

    /// A limit, whose count is shared by all hosts and paths of its rule.
    package struct PlacedLimit: Equatable, Sendable {
        let limit: RateLimit
        /// A hash of the rule's place and its limit.
        let rule: Int

        package init(_ limit: RateLimit, at place: SitePlace) {
            self.limit = limit
            rule = [place.text, limit.text].hashValue
        }
    }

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
    /// Adds to the networks of shorter prefixes; empty to admit those again.
    package var denied: [NetworkPrefix]?
    /// Comes before the limits of shorter prefixes; empty to end those.
    package var rateLimits: [PlacedLimit]?
    package var requestHeaders: [Header] = []
    package var stripsPrefix: Bool?
    /// `.some(nil)` opens a prefix, as it does for `answer`.
    package var login: LoginServer??
    package var loginHeaders: [String]?
    /// The `Host` of the questions to the login server.
    package var loginHost: String??
    package var answer: SiteAnswer??
    /// Whether `answer` was given by the key `redirect`, whose "off" ends no `respond`.
    package var isRedirect: Bool = false
    /// Whether the operator means the rule as it stands, so that no check questions it.
    package var isIntended: Bool = false

    package init() {}

    /// Whether the rule sets the guard of a key, or turns it off.
    func decidesGuard(of key: SiteRuleKey) -> Bool {
        switch key {
        case .allow: allowed != nil
        case .auth: login != nil
        case .deny: denied != nil
        case .passwordFile: passwords != nil
        case .rateLimit: rateLimits != nil
        case .respond: answer != nil && !isRedirect
        case .authHeaders, .authHost, .buffer, .compress, .header, .intended, .maxBody, .redirect,
            .requestHeader,
            .stripPrefix, .timeout:
            false
        }
    }

    /// The guard that a key of this rule sets.
    func siteGuard(of key: SiteRuleKey) -> SiteGuard? {
        switch key {
        case .allow: allowed.map(SiteGuard.networks)
        case .auth: (login ?? nil).map(SiteGuard.login)
        case .deny: denied.flatMap { $0.isEmpty ? nil : .denied($0) }
        case .passwordFile: (passwords ?? nil).map(SiteGuard.passwords)
        case .rateLimit: rateLimits.flatMap { $0.isEmpty ? nil : .limits($0.map(\.limit)) }
        case .respond: (answer ?? nil)?.isRefusal == true ? .hidden : nil
        case .authHeaders, .authHost, .buffer, .compress, .header, .intended, .maxBody, .redirect,
            .requestHeader,
            .stripPrefix, .timeout:
            nil
        }
    }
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

    func covers(path: String) -> Bool { prefix.isEmpty || ProxyPath.isBelow(path, prefix) }

    /// Whether a path can be below both prefixes.
    func overlaps(_ other: String) -> Bool {
        covers(path: other) || other.isEmpty || ProxyPath.isBelow(prefix, other)
    }
}
