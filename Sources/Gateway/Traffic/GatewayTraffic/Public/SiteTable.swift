// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
package import ServiceRouting
import TextForms

/// One entry of `--publish`.
package struct Publication: Equatable, Sendable {
    /// Stands for each host that has no entry.
    package static let anyHost: String = "*"

    /// In lower case; `*.example.com` stands for each name directly below that domain.
    package let host: String
    /// Without a last slash, so empty for the whole host.
    package let prefix: String
    package let service: ServiceName

    /// Reads `HOST[/PREFIX]`; `nil` unless both have their plain form.
    package init?(_ place: String, service: ServiceName) {
        guard let place = SitePlace(place) else { return nil }
        host = place.host
        prefix = place.prefix
        self.service = service
    }

    /// Reads a host or a wildcard, and returns its canonical form.
    package static func host(_ text: String) -> String? {
        let host: String = HostName.canonical(text)
        return host == anyHost || isHost(host) ? host : nil
    }

    /// The wildcard that stands for `host`: `*.example.com` for `www.example.com`.
    package static func wildcard(of host: String) -> String { "*" + host.drop { $0 != "." } }

    /// The names whose entries can serve `host`, the best first.
    static func names(for host: String) -> [String] { [host, wildcard(of: host), anyHost] }

    /// Whether all servers read the path in the same way.
    package static func isPlain(_ path: String) -> Bool {
        ProxySettings.isPrefix(path) && LoosePath(path) != nil
            && path.utf8.allSatisfy { (0x21...0x7E).contains($0) && !"?#;*".utf8.contains($0) }
    }

    private static func isHost(_ host: String) -> Bool {
        if host.hasPrefix("["), host.hasSuffix("]") {
            return SocketAddress(literal: String(host.dropFirst().dropLast()), port: 0) != nil
        }
        let name: String = host.hasPrefix("*.") ? String(host.dropFirst(2)) : host
        return HostName.isValid(name) && !name.parts(separatedBy: ".").contains("")
    }
}

/// Finds the route of a visitor's request by its host and path.
struct SiteTable: Sendable {
    /// Stands for the `Host` that HTTP/1.0 may leave out, as the checks of balancers do (RFC 6761).
    static let missingHost: String = "unknown.invalid"

    /// Finds what the routes point at.
    struct Lookup {
        let route: (ServiceName) -> ServiceRoute
        let tally: (SiteKey) -> SiteTally
        let watch = RuleWatch()
        /// See `PublicSettings.identities`.
        fileprivate(set) var identities: [ServiceName: Set<String>] = [:]

        init(
            route: @escaping (ServiceName) -> ServiceRoute,
            tally: @escaping (SiteKey) -> SiteTally
        ) {
            self.route = route
            self.tally = tally
        }
    }

    /// All routes of one host.
    final class Site: Sendable {
        /// The longest prefix comes first, and the last one is empty.
        let routes: [SiteRoute]
        let isRedirected: Bool
        /// Whether plain HTTP is redirected; `nil` for a wildcard, whose hosts differ in that.
        let requiresTLS: Bool?
        /// `nil` for a wildcard, too.
        let isInMaintenance: Bool?
        /// Whether a prefix has other guards than the whole host.
        private let hasGuardedPrefix: Bool
        /// `nil` if every path needs `checkedRoute`.
        private let screen: PathScreen?
        private let suffixGuards: [SuffixGuard]
        /// The routes that refuse the path of a folder, and no path below it.
        private let closedFolders: [SiteRoute]

        fileprivate init(
            _ host: String,
            _ places: [Publication],
            isRedirected: Bool,
            _ settings: PublicSettings,
            _ lookup: Lookup
        ) {
            let ruled: [String] = settings.rules(of: host).map(\.place.prefix)
            let routes: [SiteRoute] = Set(places.map(\.prefix) + ruled + [""])
                .sorted { ($0.utf8.count, $0) > ($1.utf8.count, $1) }
                .map { SiteRoute(host, $0, among: places, settings, lookup) }
            self.routes = routes
            self.isRedirected = isRedirected
            requiresTLS = host.hasPrefix("*") ? nil : settings.requiresTLS(host)
            isInMaintenance = host.hasPrefix("*") ? nil : settings.isInMaintenance(host)
            hasGuardedPrefix = routes.contains { !$0.policy.hasSameGuards(as: routes[0].policy) }
            suffixGuards = SuffixGuard.all(among: routes) {
                SiteRoute(host, $0, among: places, settings, lookup, adding: $1)
            }
            closedFolders = (settings.closedWays[host] ?? []).compactMap { way in
                way.place.folderOfIndex.map {
                    SiteRoute(host, $0, among: places, settings, lookup, adding: [way.rule])
                }
            }
            screen = closedFolders.isEmpty ? PathScreen(routes) : nil
        }

        /// The same routes with other certificates.
        fileprivate init(_ site: Site, at host: String, _ settings: PublicSettings) {
            routes = site.routes
            isRedirected = site.isRedirected
            requiresTLS = host.hasPrefix("*") ? nil : settings.requiresTLS(host)
            isInMaintenance = site.isInMaintenance
            hasGuardedPrefix = site.hasGuardedPrefix
            screen = site.screen
            suffixGuards = site.suffixGuards
            closedFolders = site.closedFolders
        }

        var whole: SiteRoute { routes[routes.count - 1] }

        /// Finds the route of a path; `nil` if an application could read it as another route's.
        ///
        /// The path goes to the application as it is. So it must have the same prefix for a server
        /// that takes it literally, and for one that decodes and tidies all it can.
        func route(to path: @autoclosure () -> String) -> SiteRoute? {
            guard routes.count > 1 else { return routes[0] }
            let path: String = path()
            return screen?.passes(path) == true ? literalRoute(to: path) : checkedRoute(to: path)
        }

        private func literalRoute(to path: String) -> SiteRoute {
            routes.first { ProxyPath.isBelow(path, $0.prefix) } ?? whole
        }

        /// The same as `route`, for any path.
        func checkedRoute(to path: String) -> SiteRoute? {
            let route: SiteRoute = literalRoute(to: path)
            guard route.key != nil, hasGuardedPrefix || LoosePath.mayDiffer(from: path) else {
                return route
            }
            guard let loose = LoosePath(path),
                routes.first(where: { $0.loose.map(loose.isBelow) == true }) === route
            else { return nil }
            // Express and ASP.NET ignore the case of a path.
            let lower: LoosePath = loose.lowercased
            let other = routes.first { $0.loose.map { lower.isBelow($0.lowercased) } == true }?
                .policy
            guard other?.isGuarded != true || other?.hasSameGuards(as: route.policy) == true else {
                return nil
            }
            guard let suffixed = suffixGuards.first(where: { $0.covers(lower, of: route) }) else {
                return closedFolders.first { $0.loose?.lowercased == lower } ?? route
            }
            return suffixed.route
        }
    }

    private struct Entry: Sendable {
        let host: String
        let bytes: [UInt8]
        var site: Site
    }

    /// A hash table by `bucket(of:)`, so that a request's bytes are looked up where they lie.
    ///
    /// Only the settings add hosts, so no visitor can make a bucket long.
    private var buckets: [[Entry]] = []
    let watch: RuleWatch

    /// A redirected host has a site without services, which hides the site of a wildcard.
    init(_ settings: PublicSettings, _ lookup: Lookup) {
        watch = lookup.watch
        var lookup: Lookup = lookup
        lookup.identities = settings.identities
        let answered: Set<String> = settings.answeredHosts
        var sites: [String: Site] = [:]
        for host in settings.namedHosts {
            let served: String? = settings.servingName(of: host)
            guard
                served != nil || !answered.isDisjoint(with: [host, Publication.wildcard(of: host)])
            else { continue }
            sites[host] = Site(
                host,
                settings.publications(of: host),
                isRedirected: served.flatMap { settings.redirects[$0] } != nil,
                settings,
                lookup
            )
        }
        buckets = Array(repeating: [], count: 2 * sites.count + 1)
        for (host, site) in sites {
            let entry = Entry(host: host, bytes: Array(host.utf8), site: site)
            buckets[bucket(of: entry.bytes.span)].append(entry)
        }
    }

    /// Takes the certificates of settings that have the same sites.
    mutating func adoptCertificates(of settings: PublicSettings) {
        buckets = buckets.map { bucket in
            bucket.map { former in
                var entry: Entry = former
                entry.site = Site(former.site, at: former.host, settings)
                return entry
            }
        }
    }

    private func bucket(of host: borrowing Span<UInt8>) -> Int {
        Int(host.hash % UInt64(buckets.count))
    }

    private func find(_ host: borrowing Span<UInt8>) -> (host: String, site: Site)? {
        for entry in buckets[bucket(of: host)] where host.equals(entry.bytes.span) {
            return (entry.host, entry.site)
        }
        return nil
    }

    /// The keys of all sites, each with its published host.
    var keys: [(host: String, key: SiteKey)] {
        buckets.joined().flatMap { $0.site.routes.compactMap(\.key) }.map {
            ($0.place.part(before: "/"), $0)
        }
    }

    /// The site of a request's `Host`, with the host's name in its canonical form.
    func site(of fields: HeaderFields) -> (host: String, site: Site)? {
        var found: (host: String, site: Site)?
        fields.withValue(of: .host) { found = find($0) }
        return found ?? site(at: fields[.host] ?? Self.missingHost)
    }

    func site(at authority: String) -> (host: String, site: Site)? {
        let host: String = Self.host(of: authority)
        if let found = host.withBytes(find) { return found }
        // The instance's node knows a visitor's request by its host.
        guard !host.isEmpty else { return nil }
        let dot: String.Index? = host.utf8.firstIndex(of: UInt8(ascii: "."))
        let wildcard: String? = dot.flatMap { $0 == host.startIndex ? nil : "*" + host[$0...] }
        return (wildcard?.withBytes(find) ?? Publication.anyHost.withBytes(find)).map {
            (host, $0.site)
        }
    }

    static func host(of authority: String) -> String {
        let host: String = HostPort(authority: authority).host
        let isCanonical: Bool =
            host.utf8.last != UInt8(ascii: ".") && !host.utf8.contains { 0x41...0x5A ~= $0 }
        return isCanonical ? host : HostName.canonical(host)
    }
}

extension PublicSettings {
    /// The services behind `auth`, each with the headers by which it learns who a visitor is.
    var identities: [ServiceName: Set<String>] {
        guard !logins.isEmpty else { return [:] }
        var found: [ServiceName: Set<String>] = [:]
        for host in namedHosts {
            let rules: [PlacedRule] = rules(of: host)
            guard rules.contains(where: { $0.rule.login != nil }) else { continue }
            for prefix in Set(publications(of: host).map(\.prefix) + rules.map(\.place.prefix)) {
                let policy: SitePolicy = .of(host, prefix, in: self)
                guard policy.login != nil, let service = publication(of: host, prefix)?.service
                else { continue }
                found[service, default: []].formUnion(policy.loginHeaders)
            }
        }
        return found
    }
}
