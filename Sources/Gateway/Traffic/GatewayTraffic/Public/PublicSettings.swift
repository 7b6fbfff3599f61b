// SPDX-License-Identifier: Apache-2.0

package import GatewayACME
package import GatewayRequests
package import ServiceRouting
package import TLS
import TextForms

/// What the public listeners serve, and to how many.
package struct PublicSettings: Sendable {
    package struct Listener: Equatable, Sendable {
        package let address: GatewaySettings.Listen
        package let isSecure: Bool

        package init(_ address: GatewaySettings.Listen, isSecure: Bool) {
            self.address = address
            self.isSecure = isSecure
        }
    }

    typealias PlacedRule = (place: SitePlace, rule: SiteRule)

    package var listeners: [Listener] = []
    package var publications: [Publication] = [] {
        didSet { publicationsByHost = Dictionary(grouping: publications, by: \.host) }
    }
    /// The domains within which services may announce hostnames.
    package var domains: [String] = []
    /// Those hostnames, and the ones among them that are in `publications`.
    var claims = HostnameClaims()
    var announcedHosts: Set<String> = []
    /// The setting `site`.
    package var rules: [SitePlace: SiteRule] = [:] {
        didSet { rulesByHost = Dictionary(grouping: rules.map { ($0, $1) }, by: \.place.host) }
    }
    /// The ways around guards by their hosts; unlike rules, those of a wildcard hold only for it.
    var closedWays: [String: [OpenWay]] = [:]
    /// The targets of redirected hosts and wildcards.
    package var redirects: [String: HostRedirect] = [:]
    /// The hosts and wildcards that are in maintenance.
    package var maintenance: Set<String> = []
    package var pages = ErrorPages()
    /// The sticky services; `address` holds for forwards too.
    package var stickiness: [ServiceName: Stickiness] = [:]
    package var certificates = HostCertificates()
    /// Hosts, also like `*.example.com`, whose certificate may be among the unusable files.
    package var hostsAwaitingCertificate: Set<String> = []
    /// Chooses among `certificates`; `nil` if no listener speaks TLS.
    package var identity: ServerIdentity?
    /// The folders of `--public-cert` that give no certificate.
    package var emptyCertificateFolders: [String] = []
    /// `nil` for a node that orders no certificates.
    package var acme: ACMESettings?
    /// The directory below which an ACME client writes its challenges.
    package var challengeRoot: String?
    /// The origin that has the challenges which this node lacks.
    package var challengePeer: WebOrigin?
    package var proxies = TrustedProxies()
    /// The peers that begin each connection with a header of the PROXY protocol.
    package var balancers = TrustedProxies()
    /// The path at which a balancer asks whether to send visitors here.
    package var readyPath: String?
    /// How long `readyPath` fails before the listeners close.
    package var shutdownDelay: Duration = .seconds(10)
    /// Open connections of all public listeners together.
    package var connections: Int = 30_000
    /// Open connections of one address on the internet; 0 for any number.
    package var connectionsPerAddress: Int = 1_000
    /// Longer than the 60 s of most balancers, whose request would otherwise meet the close.
    package var idleTimeout: Duration = .seconds(75)
    /// Bytes on disk for the uploads and downloads of slow visitors.
    package var bufferBytes: Int = 4 << 30
    package var offersHTTP2: Bool = true
    /// Without these two, the time of a start would grow with the square of the hosts.
    private(set) var publicationsByHost: [String: [Publication]] = [:]
    private(set) var rulesByHost: [String: [PlacedRule]] = [:]

    package init() {}

    /// Whether plain HTTP is redirected for `host`, which is in lower case.
    package func requiresTLS(_ host: String) -> Bool {
        certificates.cover(host) || hostsAwaitingCertificate.contains(host)
            || !hostsAwaitingCertificate.isEmpty
                && [publishedName(of: host) ?? host, Publication.wildcard(of: host)]
                    .contains(where: hostsAwaitingCertificate.contains)
    }

    /// Whether a CA is asked for the certificate of `host`, unless a file has it.
    func isOrdered(_ host: String) -> Bool {
        acme != nil && acme?.failure(for: publishedName(of: host) ?? host) == nil
    }

    func isInMaintenance(_ host: String) -> Bool {
        !maintenance.isEmpty
            && (maintenance.contains(host)
                || publishedName(of: host).map(maintenance.contains) == true)
    }

    /// The host or the wildcard under which `host` is published.
    package func publishedName(of host: String) -> String? {
        servingName(of: host).flatMap { redirects[$0] == nil ? $0 : nil }
    }

    /// The host, its wildcard or `*`: the first of them that is published or redirected.
    func servingName(of host: String) -> String? {
        Publication.names(for: host).first { name in
            redirects[name] != nil || publicationsByHost[name] != nil
        }
    }

    /// The entries of `publish` that serve a host.
    func publications(of host: String) -> [Publication] {
        servingName(of: host).flatMap { publicationsByHost[$0] } ?? []
    }

    /// The entry of `publish` with the longest prefix of the path.
    func publication(of host: String, _ path: String) -> Publication? {
        publications(of: host).filter { $0.prefix.isEmpty || ProxyPath.isBelow(path, $0.prefix) }
            .max { $0.prefix.utf8.count < $1.prefix.utf8.count }
    }

    /// The names whose rules hold for a host, the weakest first.
    ///
    /// A rule of `*` holds only for the hosts that no other name serves.
    func ruleNames(of host: String) -> [String] {
        let wildcard: String = Publication.wildcard(of: host)
        let own: [String] = wildcard == host ? [host] : [wildcard, host]
        let isLeft: Bool = servingName(of: host) ?? Publication.anyHost == Publication.anyHost
        return (isLeft ? [Publication.anyHost] : []) + own.filter { $0 != Publication.anyHost }
    }

    /// The rules that hold for a host, at any prefix.
    func rules(of host: String) -> [PlacedRule] {
        guard !rules.isEmpty else { return [] }
        return ruleNames(of: host).flatMap { rulesByHost[$0] ?? [] }
            + (closedWays[host] ?? []).filter(\.isOpenItself).map(\.rule)
    }

    /// The hosts and wildcards that `publish`, `public-redirect` or `site` name.
    var namedHosts: Set<String> {
        Set(publicationsByHost.keys).union(redirects.keys).union(rulesByHost.keys)
    }

    /// The hosts that have no entry of their own, but a `redirect` or a `respond`.
    var answeredHosts: Set<String> {
        Set(rules.filter { $1.answer?.map { _ in true } == true }.keys.map(\.host))
            .filter { servingName(of: $0) ?? Publication.anyHost == Publication.anyHost }
    }

    /// The services that the rules of sites ask, each with its rule's place.
    package var logins: [(place: SitePlace, service: ServiceName)] {
        rules.compactMap { place, rule in (rule.login ?? nil).map { (place, $0.service) } }
    }

    /// Wider than the API's limits: visitors have large cookies and bad connections.
    package var limits: GatewayLimits {
        var limits = GatewayLimits()
        limits.connections = connections
        limits.idleTimeout = idleTimeout
        limits.requestLineBytes = 16 * 1024
        limits.headerBytes = 64 * 1024
        limits.fields = 200
        limits.bodyProgressTimeout = .seconds(60)
        limits.writeTimeout = .seconds(60)
        return limits
    }
}
