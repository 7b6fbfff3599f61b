// SPDX-License-Identifier: Apache-2.0

package import Findings
import GatewayCluster
import GatewayRequests
package import Memberlist
import ServiceRouting
import Synchronization
import TextForms

/// Compares this gateway's sites with those of the others (docs/internals/shared-findings.md).
///
/// A balancer leads a visitor to any gateway, so one that differs breaks the session, or HTTPS.
package final class SiteComparison: Sendable {
    private static let timeout: Duration = .seconds(1)
    /// Different tags that are compared; gateways with the same settings have the same tag.
    private static let tagLimit: Int = 32

    private let route: PublicRoute
    private let access: NodeAccess
    /// By their tags.
    private let known = Mutex<[String: SiteList]>([:])

    init(_ route: PublicRoute, access: NodeAccess) {
        self.route = route
        self.access = access
    }

    /// `nil` if the gateway has nothing that another must match.
    package var ownTag: String? { route.siteList.tag }

    /// Answers the method `pingd.sites`.
    package func answer(_: [UInt8], _: CallRequest) async -> [UInt8] {
        Array(route.siteList.text.utf8)
    }

    /// Asks one gateway for each tag that is new.
    package func facts() async -> SiteFacts {
        var facts = SiteFacts()
        let own: SiteList = route.siteList
        guard !own.sites.isEmpty else { return facts }
        let snapshot: MemberSnapshot = access.roster.soFar.snapshot
        let isSticky: Bool = own.sites.values.contains { $0.stickiness != nil }
        var gateways: [String: String] = [:]
        for member in snapshot.members where member.state == .alive && !snapshot.isLocal(member) {
            if let tag = GatewayTag.sites.value(inMetadata: member.metadata) {
                gateways[tag] = gateways[tag] ?? member.name
            } else if isSticky, member.hasLanes, FindingTag(inMetadata: member.metadata) == nil {
                facts.earlierMembers.append(member.name)
            }
        }
        if let tag = own.tag { gateways[tag] = nil }
        let lists: [String: SiteList] = await lists(of: gateways)
        for (tag, member) in gateways.sorted(by: { $0.value < $1.value }) {
            guard let theirs = lists[tag] else {
                facts.silent.append(member)
                continue
            }
            facts.differences += own.differences(from: theirs, of: member)
        }
        return facts
    }

    private func lists(of gateways: [String: String]) async -> [String: SiteList] {
        var lists = known.withLock { $0.filter { gateways[$0.key] != nil } }
        let missing = gateways.filter { lists[$0.key] == nil }.prefix(Self.tagLimit - lists.count)
        let replies: [String: CallResult] =
            await access.callEach(.sites, of: missing.map(\.value), body: [], within: Self.timeout)
        for (tag, member) in missing {
            lists[tag] = (try? replies[member]?.get()).map(SiteList.init(text:))
        }
        known.withLock { [lists] in $0 = lists }
        return lists
    }
}

/// How a gateway serves each site: `HOST/PREFIX SERVICE STICKINESS TLS` in a line.
struct SiteList: Sendable {
    struct Site: Sendable {
        let service: String
        let stickiness: Stickiness?
        /// `nil` for a gateway without TLS, which may stand behind a balancer with it.
        var hasCertificate: Bool?
    }

    /// By host and prefix.
    private(set) var sites: [String: Site] = [:]
    /// `nil` if no site is sticky or has a certificate, and for another gateway's list.
    private(set) var tag: String?

    init(_ settings: PublicSettings) {
        let speaksTLS: Bool = settings.identity != nil || settings.acme != nil
        for site in settings.publications {
            sites[site.host + site.prefix] = Site(
                service: site.service.text,
                stickiness: settings.stickiness[site.service],
                hasCertificate: speaksTLS ? settings.requiresTLS(site.host) : nil
            )
        }
        // A host whose order fails has a finding of its own.
        if let acme = settings.acme {
            for site in settings.publications where acme.obstacle(for: site.host) == nil {
                sites[site.host + site.prefix]?.hasCertificate = true
            }
        }
        tag = digest
    }

    /// Ignores what a later release adds to a line.
    init(text: [UInt8]) {
        for line in String(decoding: text, as: UTF8.self).split(separator: "\n") {
            let words: [String] = line.split(separator: " ").map(String.init)
            guard words.count >= 4 else { continue }
            sites[words[0]] = Site(
                service: words[1],
                stickiness: Stickiness(rawValue: words[2]),
                hasCertificate: Bool(words[3])
            )
        }
    }

    var text: String {
        sites.sorted { $0.key < $1.key }.map { place, site in
            let tls: String = site.hasCertificate.map(String.init) ?? "-"
            return "\(place) \(site.service) \(site.stickiness?.rawValue ?? "-") \(tls)\n"
        }.joined()
    }

    private var digest: String? {
        guard sites.values.contains(where: { $0.stickiness != nil || $0.hasCertificate == true })
        else { return nil }
        var hash = FNVHash()
        hash.add(text.utf8)
        return String(UInt32(truncatingIfNeeded: hash.value), radix: 36)
    }

    /// Where this gateway does less for a visitor than the other one.
    func differences(from other: SiteList, of member: String) -> [SiteFacts.Difference] {
        Set(sites.keys).union(other.sites.keys).sorted().compactMap { place in
            guard let own = site(at: place), let theirs = other.site(at: place) else { return nil }
            if theirs.hasCertificate == true, own.hasCertificate == false {
                return SiteFacts.Difference(place, member, .certificate)
            }
            guard let kind = theirs.stickiness else { return nil }
            if own.service != theirs.service {
                return SiteFacts.Difference(place, member, .service(theirs.service))
            }
            return own.stickiness == kind
                ? nil : SiteFacts.Difference(place, member, .stickiness(kind.rawValue))
        }
    }

    private func site(at place: String) -> Site? {
        sites[place] ?? sites["*" + place.drop { $0 != "." }]
    }
}
