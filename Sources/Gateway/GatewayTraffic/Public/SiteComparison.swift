// SPDX-License-Identifier: Apache-2.0

package import Findings
import GatewayCluster
import GatewayRequests
package import Memberlist
import Synchronization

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
        guard !own.isEmpty else { return facts }
        let snapshot: MemberSnapshot = access.roster.soFar.snapshot
        var gateways: [String: String] = [:]
        for member in snapshot.members where member.state == .alive && !snapshot.isLocal(member) {
            if let tag = GatewayTag.sites.value(inMetadata: member.metadata) {
                gateways[tag] = gateways[tag] ?? member.name
            } else if own.isSticky, member.hasLanes, FindingTag(inMetadata: member.metadata) == nil
            {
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
