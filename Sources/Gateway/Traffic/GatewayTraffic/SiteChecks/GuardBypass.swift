// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import TextForms

/// Finds a second way to a path of an application that lacks a guard of the first.
///
/// If `/` and a stripped `/api` have one service, `/api/admin` is a second way to `/admin`. So is
/// `/admin` at another host of the service, since few applications look at `Host`.
struct GuardBypass {
    /// A prefix of a host, and where its requests go.
    private struct Way {
        let host: String
        let path: String
        let policy: SitePolicy
        let publication: Publication

        var text: String { host + path }
        /// The path as the application gets it.
        var inner: String { String(path.dropFirst(policy.strippedPrefix?.count ?? 0)) }
        var isOfAnyHost: Bool { publication.host == Publication.anyHost }
        var isStripped: Bool { policy.strippedPrefix != nil }

        /// Whether the other way has a guard, and no rule of this host says what this one has.
        func lacksGuard(_ key: SiteRuleKey, of other: Way) -> Bool {
            guard let wanted = other.policy.guards[key], wanted != policy.guards[key] else {
                return false
            }
            guard let own = policy.sources[key], own.host == host else { return true }
            let stripped: Int = other.policy.strippedPrefix?.count ?? 0
            return own.prefix.count + stripped < other.policy.sources[key]?.prefix.count ?? 0
        }
    }

    /// An open way to the path of a guarded one.
    private typealias Pair = (open: Way, guarded: Way)
    /// Takes the ways to one path that are open, and those with a guard of the key.
    private typealias Search = (_ open: [Way], _ guarded: [Way], SiteRuleKey) -> [Pair]

    private let settings: PublicSettings

    init(_ settings: PublicSettings) { self.settings = settings }

    /// A way that `*` or `strip-prefix` opens, and that lacks a guard or has another.
    var refused: SiteFault? {
        guard
            settings.rules.values.contains(where: { $0.stripsPrefix == true })
                || settings.publishedName(of: Publication.anyHost) != nil
        else { return nil }
        return faults { open, guarded, key in
            // Any guard differs from one of two that differ, so the others need no comparison.
            let wide: [Way] = open.filter { $0.isOfAnyHost || $0.isStripped }
            let other: Way? = wide.first { $0.policy.guards[key] != wide[0].policy.guards[key] }
            let samples: [Way] = [wide.first, other].compactMap(\.self)
            let byHost: [String: [Way]] = Dictionary(grouping: open, by: \.host)
            return guarded.compactMap { guarded in
                (samples + (guarded.isStripped ? byHost[guarded.host] ?? [] : []))
                    .first { $0.policy.guards[key] != guarded.policy.guards[key] }
                    .map { ($0, guarded) }
            }
        }.first
    }

    /// The ways of hosts whose rules say nothing about a guard of another host.
    ///
    /// A guard of one whole host is left alone, as that of a staging site beside the public one.
    /// That does not hold beside its twin with or without `www`, nor beside a wildcard, which
    /// admits any name that is made up.
    var closed: [SiteFault] {
        faults { open, guarded, key in
            func source(_ way: Way) -> SitePlace? { way.policy.sources[key] }
            let ofAnyHost: Way? = guarded.first { source($0)?.host == Publication.anyHost }
            let ofPath: Way? = guarded.first {
                source($0)?.prefix.count ?? 0 > $0.publication.prefix.count
            }
            let byWildcard = Dictionary(grouping: guarded) { Publication.wildcard(of: $0.host) }
            let byTwin = Dictionary(grouping: guarded) {
                $0.host.hasPrefix("www.") ? String($0.host.dropFirst(4)) : "www." + $0.host
            }
            return open.filter { source($0) == nil }.compactMap { open in
                let isClosed: Bool = open.policy.guards.values.contains(where: \.isExclusive)
                let alike: Way? = isClosed ? nil : byTwin[open.host]?.first ?? ofPath
                return (ofAnyHost ?? byWildcard[open.host]?.first ?? alike).map { (open, $0) }
            }
        }
    }

    /// The announced hosts that lack a guard which any other way to their service has.
    ///
    /// The operator has not chosen these hosts. So no exception holds for them, not even
    /// `intended`: only a rule that names the host can give it another guard.
    func leaks(at hosts: Set<String>) -> [String: SiteFault] {
        var found: [String: SiteFault] = [:]
        let wildcards = settings.rules.filter { $0.key.host.hasPrefix("*.") }
        // A wildcard stands for one label, so neither its domain nor a deeper name has its rules.
        for (place, rule) in wildcards.sorted(by: { $0.key.text < $1.key.text }) {
            for host in hosts where HostName.lies(host, in: String(place.host.dropFirst(2))) {
                let sources = SitePolicy.of(host, place.prefix, in: settings).sources
                for key in SiteRuleKey.allCases
                where rule.siteGuard(of: key) != nil && sources[key] == nil {
                    found[host] = Self.leak(host + place.prefix, around: key, of: place)
                }
            }
        }
        for alike in waysByPath {
            for open in alike where hosts.contains(open.host) && open.policy.answer == nil {
                for guarded in alike {
                    for key in SiteRuleKey.allCases where open.lacksGuard(key, of: guarded) {
                        guard let place = guarded.policy.sources[key] else { continue }
                        found[open.host] = Self.leak(open.text, around: key, of: place)
                    }
                }
            }
        }
        return found
    }

    private static func leak(_ way: String, around key: SiteRuleKey, of place: SitePlace)
        -> SiteFault
    {
        SiteFault(
            place: place,
            key: key,
            problem: "\(way) would lead around the key \(key.rawValue) of \(place.text)",
            remedy: "give \"\(way)\" its own \(key.rawValue) in site"
        )
    }

    private func faults(_ search: Search) -> [SiteFault] {
        waysByPath.flatMap { faults(among: $0, search) }
    }

    /// For each path of each application with a guard, all ways to it.
    private var waysByPath: [[Way]] {
        guard settings.rules.values.contains(where: \.canGuardOrOpen) else { return [] }
        var found: [[Way]] = []
        let byService = Dictionary(grouping: ways, by: \.publication.service)
        for (service, ways) in byService.sorted(by: { $0.key < $1.key })
        where ways.contains(where: \.policy.isGuarded) {
            let entrances: [Way] = ways.filter { $0.path == $0.publication.prefix }
            for inner in Set(ways.map(\.inner)).sorted() {
                let alike: [Way] =
                    entrances
                    .filter { ProxyPath.isBelow(inner + "/", $0.inner) }
                    .compactMap { way($0.host, ($0.policy.strippedPrefix ?? "") + inner) }
                found.append(
                    alike.filter { $0.publication.service == service && $0.inner == inner }
                )
            }
        }
        return found
    }

    private func faults(among alike: [Way], _ search: Search) -> [SiteFault] {
        let open: [Way] = alike.filter { $0.policy.answer == nil }
        return SiteRuleKey.allCases.flatMap { key -> [SiteFault] in
            let guarded: [Way] = alike.filter { way in
                way.policy.guards[key] != nil
                    && ![SitePlace(way.text), way.policy.sources[key]].contains {
                        $0.flatMap { settings.rules[$0] }?.isIntended == true
                    }
            }
            guard !guarded.isEmpty else { return [] }
            return search(open, guarded, key).compactMap { open, guarded in
                guard let place = guarded.policy.sources[key] else { return nil }
                var fault = SiteFault(
                    unlessIntended: place,
                    key,
                    in: settings,
                    "\(open.text) leads to the service \(open.publication.service) around the key "
                        + "\(key.rawValue) of \(guarded.text)",
                    remedy: "give \"\(open.text)\" the same \(key.rawValue)"
                )
                fault?.way = SitePlace(open.text).map { OpenWay(place: $0) }
                return fault
            }
        }
    }

    /// The prefixes at which a service or a guard begins or ends.
    private var ways: [Way] {
        settings.namedHosts.sorted().flatMap { host -> [Way] in
            let ruled: [String] =
                settings.rules(of: host).filter(\.rule.canGuardOrOpen).map(\.place.prefix)
            let published: [String] = settings.publications(of: host).map(\.prefix)
            return Set(ruled + published).sorted().compactMap { way(host, $0) }
        }
    }

    private func way(_ host: String, _ path: String) -> Way? {
        settings.publication(of: host, path).map {
            Way(host: host, path: path, policy: .of(host, path, in: settings), publication: $0)
        }
    }
}

extension SiteRule {
    /// Whether the rule sets a guard, or ends a guard or an answer of a shorter prefix.
    fileprivate var canGuardOrOpen: Bool {
        if case .some(.none) = answer { return true }
        return SiteRuleKey.allCases.contains {
            $0 == .respond ? siteGuard(of: $0) != nil : decidesGuard(of: $0)
        }
    }
}
