// SPDX-License-Identifier: Apache-2.0

import Journal
import LinkDiagnosis
import MemberTraits
import Memberlist
package import ServiceRouting

/// Tells a gateway that is cut off from one whose application is down everywhere.
///
/// Both reach no instance. The first should leave its visitors to another gateway. The second must
/// keep them, because all gateways would go out, and with them the error page.
///
/// The other gateways show the difference. One that this node reaches has the same members, and can
/// serve no more. One that was lost together with the instances may be on their side of the cut.
extension Roster {
    /// Milliseconds by which the deaths that one cut causes may be apart.
    private static let cutSpread: Int64 = 60_000

    /// True if this node reaches no instance of these services, and another gateway may.
    package func isCutOff(from services: Set<ServiceName>) -> Bool {
        let catalog: ServiceCatalog = servicesSoFar
        let links: [String: LaneRoute] = routes?.all ?? [:]
        var lost: Set<String> = []
        for instance in services.lazy.flatMap({ catalog[$0]?.instances ?? [] }) {
            let member: Member = instance.member
            let isUnreachable: Bool = member.state == .alive && links[member.name] == .unreachable
            guard isUnreachable || !member.isAddressable else { return false }
            if instance.offer.state == .healthy { lost.insert(member.name) }
        }
        let former: [String: FormerMembers.Entry] = formerMembers
        /// When the member went out of reach, by the steady clock; `nil` if it has ended instead.
        func lostAt(_ name: String) -> Int64? {
            guard !isPresent(name) else {
                return links[name] == .unreachable ? ClockReading.now.steady : nil
            }
            return former[name].flatMap { $0.mayStillRun ? $0.endedAt : nil }
        }
        guard let cut = lost.compactMap(lostAt).max() else { return false }
        return Set<String>(links.keys).union(former.keys).contains { name in
            lostAt(name).map { $0 > cut - Self.cutSpread } == true
                && (try? member(named: name))?.parsedTags.duties.sites != nil
        }
    }
}

extension FormerMembers.Entry {
    /// Whether the member is dead, and its port was not seen to refuse.
    fileprivate var mayStillRun: Bool {
        ending == .died
            && ![MemberCause.processEnded, .crashLoop].map(\.rawValue).contains(cause ?? "")
    }
}
