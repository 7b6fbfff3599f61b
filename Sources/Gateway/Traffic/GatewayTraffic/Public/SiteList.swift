// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayACME
import ServiceRouting
import TLS
import TextForms

/// What a gateway does for the visitors of each host and path, as it tells the other gateways.
struct SiteList: Sendable {
    private struct Route: Sendable {
        let service: String
        let stickiness: Stickiness?
    }

    private static let headerRule: String = SiteRuleKey.requestHeader.rawValue

    /// By host or wildcard, and by prefix; a redirected host has no routes.
    private var routes: [String: [String: Route]] = [:]
    /// By host or wildcard, and by prefix: `SitePolicy.digests` of each place with a rule.
    private var policies: [String: [String: [String: String]]] = [:]
    /// The names with a certificate; `nil` without TLS, which a balancer in front may have.
    private var certified: Set<String>?
    /// The services behind `auth`.
    private(set) var guarded: Set<String> = []
    /// The login servers of each host or wildcard.
    private var logins: [String: Set<String>] = [:]
    /// Some of the names that each service gets as `Host`.
    private(set) var hostsByService: [String: [String]] = [:]
    /// The domains within which services may announce hostnames, and the claims to those.
    private var domains: [String] = []
    private(set) var claims = HostnameClaims()
    /// The digest of `text`; `nil` without sites.
    private(set) var tag: String?

    init(_ settings: PublicSettings) {
        (domains, claims) = (settings.domains.sorted(), settings.claims)
        for host in settings.redirects.keys { routes[host] = [:] }
        for host in settings.answeredHosts where settings.servingName(of: host) == nil {
            routes[host] = [:]
        }
        guarded = Set(settings.identities.keys.map(\.text))
        for (place, service) in settings.logins {
            logins[settings.servingName(of: place.host) ?? place.host, default: []].insert(
                service.text
            )
        }
        for site in settings.publications {
            let stickiness: Stickiness? = settings.stickiness[site.service]
            routes[site.host, default: [:]][site.prefix] =
                Route(service: site.service.text, stickiness: stickiness)
        }
        for host in Set(routes.keys).union(settings.rulesByHost.keys) {
            for (place, _) in settings.rules(of: host) {
                policies[host, default: [:]][place.prefix] =
                    SitePolicy.of(host, place.prefix, in: settings).digests
            }
        }
        adoptCertificates(of: settings)
        findHosts()
    }

    /// Leaves out wildcards, and the places at which a rule about headers may set another `Host`.
    private mutating func findHosts() {
        for (host, routes) in routes.sorted(by: { $0.key < $1.key }) where !host.hasPrefix("*") {
            for (prefix, route) in routes
            where Self.route(to: prefix, among: policies(of: host))?[Self.headerRule] == nil {
                let known: [String] = hostsByService[route.service] ?? []
                guard known.count < SiteNames.limit, known.last != host else { continue }
                hostsByService[route.service] = known + [host]
            }
        }
    }

    /// Takes the certificates of settings that have the same sites.
    mutating func adoptCertificates(of settings: PublicSettings) {
        if settings.identity != nil || settings.acme != nil {
            // A host whose order fails, or whose file is unusable, has a finding of its own.
            let names: Set<String> = settings.certificateNeeds.orderedHosts.union(
                settings.hostsAwaitingCertificate
            )
            .union(settings.certificates.all.flatMap(\.hosts))
            certified = names.filter { $0.hasPrefix("*") || routes(of: $0) != nil }
        }
        if !isEmpty { tag = FNVHash.digest(of: text.utf8) }
    }

    /// Ignores the lines and words that a later release adds.
    init(text: [UInt8]) {
        var names: Set<String>?
        let lines = String(decoding: text, as: UTF8.self)
        claims = HostnameClaims(text: lines)
        for line in lines.split(separator: "\n") {
            let words: [String] = line.split(separator: " ").map(String.init)
            switch (words.first, words.count) {
            case ("site", 4...):
                let host: String = words[1].part(before: "/")
                routes[host, default: [:]][String(words[1].dropFirst(host.count))] =
                    Route(service: words[2], stickiness: Stickiness(rawValue: words[3]))
            case ("policy", 2...):
                let host: String = words[1].part(before: "/")
                let pairs = words.dropFirst(2).map {
                    ($0.part(before: "="), $0.parts(separatedBy: "=").last ?? "")
                }
                policies[host, default: [:]][String(words[1].dropFirst(host.count))] =
                    Dictionary(pairs.filter { SiteRuleKey(rawValue: $0.0) != nil }) { $1 }
            case ("redirect", 2...): routes[words[1]] = [:]
            case ("domains", _): domains = Array(words.dropFirst())
            case ("guarded", _): guarded = Set(words.dropFirst())
            case ("login", 3...): logins[words[1]] = Set(words.dropFirst(2))
            case ("tls", _): names = Set(words.dropFirst())
            default: continue
            }
        }
        certified = names
        tag = FNVHash.digest(of: text)
        findHosts()
    }

    var isEmpty: Bool { routes.isEmpty && domains.isEmpty }
    /// The hosts and wildcards that are published, redirected or answered.
    var hosts: [String] { routes.keys.filter { $0 != Publication.anyHost } }

    /// Whether the gateway allows the hostname, or publishes it for this service anyway.
    func takes(_ claim: HostnameClaims.Claim) -> Bool {
        domains.contains { HostName.lies(claim.host, in: $0) }
            || routes(of: claim.host)?[""]?.service == claim.service.text
    }

    /// The services of each host or wildcard.
    var services: [String: [String]] {
        routes.reduce(into: [:]) {
            $0[$1.key] = $1.value.values.map(\.service) + (logins[$1.key] ?? [])
        }
    }

    var text: String {
        var lines: [String] = routes.flatMap { host, routes in
            guard !routes.isEmpty else { return ["redirect \(host)"] }
            return routes.map {
                "site \(host)\($0) \($1.service) \($1.stickiness?.rawValue ?? "-")"
            }
        }
        for (host, policies) in policies {
            lines += policies.map {
                (["policy", host + $0] + $1.map { "\($0)=\($1)" }.sorted()).joined(separator: " ")
            }
        }
        lines += logins.map { (["login", $0] + $1.sorted()).joined(separator: " ") }
        if !guarded.isEmpty {
            lines.append((["guarded"] + guarded.sorted()).joined(separator: " "))
        }
        if !domains.isEmpty {
            lines += [(["domains"] + domains).joined(separator: " ")] + claims.lines
        }
        if let certified { lines.append((["tls"] + certified.sorted()).joined(separator: " ")) }
        return lines.sorted().map { $0 + "\n" }.joined()
    }

    /// Where this gateway does less for a visitor than the other one, at the hosts of both.
    func differences(from other: SiteList, of member: String) -> [SiteFacts.Difference] {
        var found: [SiteFacts.Difference] = []
        let hosts = Set(routes.keys).union(other.routes.keys).union(other.certified ?? []).union(
            policies.keys
        ).union(other.policies.keys)
        for host in hosts.sorted() {
            guard let own = routes(of: host), let theirs = other.routes(of: host) else { continue }
            if host != Publication.anyHost, other.hasCertificate(for: host) == true,
                hasCertificate(for: host) == false
            {
                found.append(SiteFacts.Difference(host, member, .certificate))
            }
            found += policyDifferences(at: host, from: other, of: member)
            // The routes of a wildcard are compared once, under its own name.
            guard routes[host] != nil || other.routes[host] != nil else { continue }
            for path in Set(own.keys).union(theirs.keys).sorted() {
                guard let kind = Self.difference(at: path, own, theirs) else { continue }
                found.append(SiteFacts.Difference(host + path, member, kind))
            }
        }
        return found
    }

    private func policyDifferences(at host: String, from other: SiteList, of member: String)
        -> [SiteFacts.Difference]
    {
        // A host that one gateway leaves to `*` may be guarded by that rule alone.
        guard
            policies[host] != nil || other.policies[host] != nil
                || isLeftToAnyHost(host) != other.isLeftToAnyHost(host)
        else { return [] }
        let (own, theirs) = (policies(of: host), other.policies(of: host))
        var reported: Set<SiteRuleKey> = []
        return Set(own.keys).union(theirs.keys).sorted().compactMap { path in
            let one: [String: String] = Self.route(to: path, among: own) ?? [:]
            let two: [String: String] = Self.route(to: path, among: theirs) ?? [:]
            let keys: [SiteRuleKey] = SiteRuleKey.allCases.filter {
                one[$0.rawValue] != two[$0.rawValue] && reported.insert($0).inserted
            }
            let kind: SiteFacts.Difference.Kind =
                .policy(keys.map(\.rawValue), isGuard: keys.contains(where: \.isOfGuard))
            return keys.isEmpty ? nil : SiteFacts.Difference(host + path, member, kind)
        }
    }

    private static func difference(
        at path: String,
        _ own: [String: Route],
        _ theirs: [String: Route]
    ) -> SiteFacts.Difference.Kind? {
        guard let own = route(to: path, among: own), let theirs = route(to: path, among: theirs),
            let kind = theirs.stickiness
        else { return nil }
        guard own.service == theirs.service else { return .service(theirs.service) }
        return own.stickiness == kind ? nil : .stickiness(kind.rawValue)
    }

    /// The route with the longest prefix of `path`.
    private static func route<Value>(to path: String, among routes: [String: Value]) -> Value? {
        let prefixes = sequence(first: path) { path in
            path.lastIndex(of: "/").map { String(path[..<$0]) }
        }
        return prefixes.compactMap { routes[$0] }.first
    }

    private func routes(of host: String) -> [String: Route]? {
        Publication.names(for: host).lazy.compactMap { routes[$0] }.first
    }

    private func isLeftToAnyHost(_ host: String) -> Bool {
        Publication.names(for: host).first { routes[$0] != nil } == Publication.anyHost
    }

    private func policies(of host: String) -> [String: [String: String]] {
        let names: [String] = Publication.names(for: host).filter {
            $0 != Publication.anyHost || isLeftToAnyHost(host)
        }
        return names.lazy.compactMap { policies[$0] }.first ?? [:]
    }

    private func hasCertificate(for host: String) -> Bool? {
        certified.map { $0.contains(host) || $0.contains(Publication.wildcard(of: host)) }
    }
}

extension PublicSettings {
    /// The value of `ReservedTag.sites`; `nil` without sites.
    package var sitesTag: String? { SiteList(self).tag }
}
