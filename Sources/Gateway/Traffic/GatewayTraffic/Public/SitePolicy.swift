// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import MemberAddresses
import Reactor
import ServiceRouting
import TextForms
import Wire

/// All that the setting `site` says about the requests below one prefix.
final class SitePolicy: Sendable {
    static let standard = SitePolicy([])
    /// For the questions to login servers.
    static let ofQuestions: SitePolicy = {
        var rule = SiteRule()
        rule.buffers = false
        return SitePolicy([rule])
    }()

    let maxBody: Int
    /// How long the application may take to begin its response; `nil` for its node's setting.
    let timeout: Duration?
    let buffers: Bool
    let compresses: Bool
    let passwords: PasswordFile?
    let login: LoginServer?
    /// The fields of the login server's response that the application gets.
    let loginHeaders: [String]
    let loginHost: String?
    let answer: SiteAnswer?
    let requestHeaders: [SiteRule.Header]
    /// Whether `requestHeaders` has `X-Script-Name`.
    let namesScript: Bool
    /// The prefix that the application does not get.
    let strippedPrefix: String?
    let guards: [SiteRuleKey: SiteGuard]
    let isGuarded: Bool
    /// For each key of a guard, the rule that sets it or turns it off.
    let sources: [SiteRuleKey: SitePlace]
    /// Whether the rule with `allow` is `intended`, and so admits all clients of a listed proxy.
    let admitsProxies: Bool
    /// Whether the application still gets the challenges of ACME that `answer` covers.
    private let sparesChallenges: Bool
    private let allowed: [NetworkPrefix]?
    let denied: [NetworkPrefix]
    /// That of the longest prefix comes first.
    let rateLimits: [SiteRule.PlacedLimit]
    private let headers: [SiteRule.Header]
    /// The same without HSTS, which only TLS may carry (RFC 6797 §7.2); `nil` if it has none.
    private let inClearText: SitePolicy?

    /// For each key and each header, the last of the rules wins.
    init(
        _ rules: [SiteRule],
        stripping strippedPrefix: String? = nil,
        ofAnyHost: Bool = false,
        sources: [SiteRuleKey: SitePlace] = [:]
    ) {
        self.sources = sources
        self.strippedPrefix = strippedPrefix
        login = rules.compactMap(\.login).last ?? nil
        loginHeaders = rules.compactMap(\.loginHeaders).last ?? []
        loginHost = Self.loginHost(of: rules)
        answer = Self.answer(of: rules)
        // Such a host, or a path that is hidden, may lead to an application that has a guard.
        sparesChallenges = !ofAnyHost && answer?.isRefusal != true
        requestHeaders = Dictionary(
            rules.flatMap(\.requestHeaders).map { (HeaderFields.canonical($0.name), $0) }
        ) { $1 }
        .values.sorted { $0.name < $1.name }
        namesScript = requestHeaders.contains(where: \.isScriptName)
        maxBody = rules.compactMap(\.maxBody).last ?? .max
        timeout = rules.compactMap(\.timeout).last
        buffers = rules.compactMap(\.buffers).last ?? true
        compresses = rules.compactMap(\.compresses).last ?? false
        passwords = rules.compactMap(\.passwords).last ?? nil
        allowed = rules.compactMap(\.allowed).last
        admitsProxies = rules.last { $0.allowed != nil }?.isIntended == true
        var sum = SiteRule()
        denied = Self.inForce(rules.compactMap(\.denied))
        rateLimits = Self.inForce(rules.compactMap(\.rateLimits))
        (sum.denied, sum.rateLimits) = (denied, rateLimits)
        guards = Self.guards(of: rules + [sum])
        isGuarded = !guards.isEmpty
        let byName = Dictionary(rules.flatMap(\.headers).map { ($0.name.lowercased(), $0) }) { $1 }
        headers = byName.sorted { $0.key < $1.key }.map(\.value)
        var removal = SiteRule()
        removal.headers = [SiteRule.Header("strict-transport-security", "")]
        let hasHSTS: Bool = byName[removal.headers[0].name]?.value.isEmpty == false
        inClearText =
            hasHSTS
            ? SitePolicy(
                rules + [removal],
                stripping: strippedPrefix,
                ofAnyHost: ofAnyHost,
                sources: sources
            ) : nil
    }

    /// Joins the lists after the last empty one, the latest first.
    private static func inForce<Element>(_ lists: [[Element]]) -> [Element] {
        lists.reversed().prefix { !$0.isEmpty }.flatMap(\.self)
    }

    /// The last answer that no later rule has turned off by the same key.
    private static func answer(of rules: [SiteRule]) -> SiteAnswer? {
        var inForce: [SiteRule] = []
        for rule in rules where rule.answer != nil {
            inForce.removeAll { $0.isRedirect == rule.isRedirect }
            inForce.append(rule)
        }
        return inForce.compactMap { $0.answer ?? nil }.last
    }

    /// A longer prefix with another login service does not inherit the name of the former one.
    private static func loginHost(of rules: [SiteRule]) -> String? {
        var (service, host): (ServiceName?, String?) = (nil, nil)
        for rule in rules {
            if case let server?? = rule.login {
                if service != nil, service != server.service { host = nil }
                service = server.service
            }
            if let given = rule.loginHost { host = given }
        }
        return host
    }

    private static func guards(of rules: [SiteRule]) -> [SiteRuleKey: SiteGuard] {
        var guards: [SiteRuleKey: SiteGuard] = [:]
        for key in SiteRuleKey.allCases {
            guards[key] = rules.last { $0.decidesGuard(of: key) }?.siteGuard(of: key)
        }
        // A redirect of a longer prefix replaces a refusal too.
        if answer(of: rules)?.isRefusal != true { guards[.respond] = nil }
        return guards
    }

    func over(isSecure: Bool) -> SitePolicy { isSecure ? self : inClearText ?? self }

    /// The policy of a path: longer prefixes win, and then a host over its wildcard.
    ///
    /// An answer gives way to a longer prefix that is published.
    /// The `added` rules come last.
    static func of(
        _ host: String,
        _ path: String,
        in settings: PublicSettings,
        adding added: [PublicSettings.PlacedRule] = []
    ) -> SitePolicy {
        // The sort is stable, so it keeps the order of the names.
        let fitting: [PublicSettings.PlacedRule] = settings.rules(of: host)
            .filter { $0.place.covers(path: path) }
            .sorted { $0.place.prefix.utf8.count < $1.place.prefix.utf8.count }
        guard !fitting.isEmpty || !added.isEmpty else { return standard }
        let publication: Publication? = settings.publication(of: host, path)
        let published: String = publication?.prefix ?? ""
        let strips: Bool? = fitting.filter { $0.place.prefix == published }.compactMap(
            \.rule.stripsPrefix
        ).last
        let rules: [PublicSettings.PlacedRule] =
            fitting.map { place, rule in
                var rule: SiteRule = rule
                if place.prefix.utf8.count < published.utf8.count { rule.answer = nil }
                return (place, rule)
            } + added
        var sources: [SiteRuleKey: SitePlace] = [:]
        for key in SiteRuleKey.allCases {
            sources[key] = rules.last { $0.rule.decidesGuard(of: key) }?.place
        }
        return SitePolicy(
            rules.map(\.rule),
            stripping: strips == true ? published : nil,
            ofAnyHost: publication?.host == Publication.anyHost,
            sources: sources
        )
    }

    var hasNetworks: Bool { allowed != nil }
    var isHidden: Bool { answer?.isRefusal == true }

    func hasSameGuards(as other: SitePolicy) -> Bool { guards == other.guards }

    /// A visitor whose address is not known passes neither `allow` nor `deny`.
    func allows(_ visitor: SocketAddress?) -> Bool {
        guard allowed != nil || !denied.isEmpty else { return true }
        guard let visitor = visitor?.unmapped else { return false }
        if case .unix = visitor { return allowed == nil }
        let address = Endpoint(visitor).address
        return allowed?.contains { $0.contains(address) } != false
            && !denied.contains { $0.contains(address) }
    }

    /// The limit of the longest prefix that has one for the method.
    func rateLimit(of method: HTTPMethod) -> (limit: RateLimit, rule: Int)? {
        for placed in rateLimits where placed.limit.covers(method) {
            return (placed.limit, placed.rule)
        }
        return nil
    }

    /// The response of `redirect` or `respond`, or the way from a stripped prefix to its folder.
    func fixedResponse(to request: borrowing Request) -> Response? {
        if let answer, !sparesChallenges || !ChallengeFiles.isChallenge(request.head) {
            return answer.response(to: request)
        }
        guard let strippedPrefix, request.head.hasPath(strippedPrefix),
            request.method == .get || request.method == .head, !request.fields.contains(.upgrade)
        else { return nil }
        // Without the slash, the page's relative links would lead out of the prefix.
        let query: String = request.rawQuery.map { "?" + $0 } ?? ""
        return Response(HTTPStatus(308), fields: ["Location": strippedPrefix + "/" + query])
    }

    /// Whether a folder may compress; it does not see the headers that would forbid that here.
    var letsFoldersCompress: Bool {
        compresses && !headers.contains { $0.isEncoding || $0.value.contains("no-transform") }
    }

    var hasHeaders: Bool { !headers.isEmpty }

    func applied(to response: consuming Response) -> Response {
        let status: HTTPStatus = response.status
        if hasHeaders { apply(to: &response.fields, of: status) }
        return response
    }

    func apply(to fields: inout HeaderFields, of status: HTTPStatus, isFallback: Bool = false) {
        fields.reserve(256)
        for header in headers {
            // The rule is meant for the file that is missing.
            if isFallback, header.isAboutContent { continue }
            if header.isEncoding, status.code / 100 != 2 || fields.contains(header.name) {
                continue
            }
            fields.remove(header.name)
            let value: String = status.code >= 400 ? header.valueForErrors : header.value
            if !value.isEmpty { fields.append(header.name, value) }
        }
    }

    /// For each key that is not at its default, a digest by which gateways compare it.
    var digests: [String: String] {
        SiteRuleKey.allCases.reduce(into: [:]) { digests, key in
            digests[key.rawValue] = comparedText(of: key).map { FNVHash.digest(of: $0.utf8) }
        }
    }

    /// That of the passwords has only the users' names, so that no hash can be guessed from it.
    ///
    /// Likewise that of a request's headers, whose values may be secrets.
    private func comparedText(of key: SiteRuleKey) -> String? {
        func names(_ all: [String]) -> String? {
            all.isEmpty ? nil : all.map { $0.lowercased() }.sorted().joined(separator: ",")
        }
        let redirects: Bool = if case .redirect = answer { true } else { false }
        return switch key {
        case .allow: allowed?.map { "\($0)" }.sorted().joined(separator: ",")
        case .auth: login?.text
        case .authHeaders: names(loginHeaders)
        case .authHost: loginHost
        case .buffer: buffers ? nil : "false"
        case .compress: compresses ? "true" : nil
        case .deny: names(denied.map { "\($0)" })
        case .header where headers.isEmpty: nil
        case .header: headers.map { "\($0.name.lowercased()):\($0.value)" }.joined(separator: "\n")
        case .intended: nil
        case .maxBody: maxBody == .max ? nil : "\(maxBody)"
        case .passwordFile: passwords?.users.joined(separator: ":")
        case .rateLimit: names(rateLimits.map(\.limit.text))
        case .redirect: redirects ? answer?.text : nil
        case .requestHeader: names(requestHeaders.map(\.name))
        case .respond: redirects ? nil : answer?.text
        case .stripPrefix: strippedPrefix
        case .timeout: timeout.map { "\($0.components)" }
        }
    }
}

extension SiteRule.Header {
    /// Whether the header says what the content is, or allows a cache to keep it.
    fileprivate var isAboutContent: Bool {
        let isForCaches: Bool = valueForErrors != value || name.lowercased() == "cache-control"
        return isForCaches && !value.contains("no-store") && !value.contains("no-cache")
            || isEncoding || ["content-type", "content-disposition"].contains(name.lowercased())
    }

    /// A cache must not keep an error for as long as the page, or it would outlast its cause.
    fileprivate var valueForErrors: String {
        let name: String = name.lowercased()
        let isControl: Bool = name.hasSuffix("cache-control") || name == "surrogate-control"
        return name == "expires" || value.isEmpty ? "" : isControl ? "no-store" : value
    }
}
