// SPDX-License-Identifier: Apache-2.0

package import Findings
package import GatewayCluster
import Memberlist
import ServiceRouting

/// Compares the stickiness of this gateway's sites with the tags of the other gateways.
///
/// A balancer leads a visitor to any gateway, so one that differs breaks the visitor's session.
package struct StickinessComparison {
    private let settings: PublicSettings
    private let snapshot: MemberSnapshot

    init(_ settings: PublicSettings, among snapshot: MemberSnapshot) {
        self.settings = settings
        self.snapshot = snapshot
    }

    package var ownTag: StickyTag? {
        StickyTag(sites.compactMap { site in site.own.map { (site.key, $0.letter) } })
    }

    package var facts: StickinessFacts {
        var facts = StickinessFacts()
        let sites = sites
        guard !sites.isEmpty else { return facts }
        let isSticky: Bool = sites.contains { $0.own != nil }
        for member in snapshot.members where member.isPresent && !snapshot.isLocal(member) {
            guard let tag = StickyTag(inMetadata: member.metadata) else {
                if isSticky, member.hasLanes, FindingTag(inMetadata: member.metadata) == nil {
                    facts.earlierMembers.append(member.name)
                }
                continue
            }
            for (key, service, own) in sites {
                let letter: Character? = tag.letter(of: key)
                guard let theirs = Stickiness.allCases.first(where: { $0.letter == letter }),
                    theirs != own
                else { continue }
                facts.differences[service.text] = (member.name, theirs.rawValue)
            }
        }
        return facts
    }

    private var sites: [(key: String, service: ServiceName, own: Stickiness?)] {
        settings.publications.map { site in
            let key = "\(site.host)\(site.prefix)=\(site.service.text)"
            return (key, site.service, settings.stickiness[site.service])
        }
    }
}

extension Stickiness {
    fileprivate var letter: Character { self == .cookie ? "c" : "a" }
}
