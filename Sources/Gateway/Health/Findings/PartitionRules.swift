// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Judges dskit's partition rings: writes need an active partition, and reads a healthy owner.
///
/// Nothing on the wire names the ring of the owners, so an instance of any ring counts.
struct PartitionRules: Sendable {
    private(set) var findings: [FindingBody] = []
    private(set) var unchecked: [String] = []

    init(_ facts: RingFacts) {
        let known = Set<String>(facts.instances.map(\.id))
        let healthy = Set<String>(facts.instances.filter(\.takesReads).map(\.id))
        let rings: [String: [RingFacts.Partition]] = Dictionary(
            grouping: facts.partitions,
            by: \.ring
        )
        var unjudged: [String] = []
        for (ring, partitions) in rings.sorted(by: { $0.key < $1.key }) {
            let active: [RingFacts.Partition] = partitions.filter(\.isActive)
            // The ring of the owners may be in another store, such as etcd.
            let seesOwners: Bool = partitions.contains { !known.isDisjoint(with: $0.owners) }
            let unowned: [RingFacts.Partition] = active.filter {
                seesOwners ? healthy.isDisjoint(with: $0.owners) : $0.owners.isEmpty
            }
            if active.isEmpty { findings.append(Self.finding(inactive: ring)) }
            if !unowned.isEmpty { findings.append(Self.finding(unowned, in: ring)) }
            if !seesOwners, unowned.count < active.count { unjudged.append(ring) }
        }
        findings = firstFindings(of: findings) { $0 }
        guard !unjudged.isEmpty else { return }
        unchecked = [
            "No owner of a partition of \(listed(unjudged)) is in a gossiped ring, so their "
                + "health is not known."
        ]
    }

    private static func finding(inactive ring: String) -> FindingBody {
        FindingBody(
            .partitionsUnavailable,
            as: .warning,
            about: ring,
            "The ring \(ring) has no active partition, so it takes no writes.",
            advice:
                "If the ring is in use, start the owners of its partitions, and read their logs."
        )
    }

    private static func finding(_ unowned: [RingFacts.Partition], in ring: String) -> FindingBody {
        let count: String = counted(unowned.count, "active partition has", "active partitions have")
        return FindingBody(
            .partitionsUnavailable,
            about: ring,
            "In the ring \(ring), \(count) no healthy owner to read from.",
            advice: "Start an owner of each of these partitions.",
            evidence: unowned.sorted { $0.id < $1.id }.prefix(20).map {
                $0.owners.isEmpty
                    ? "Partition \($0.id) has no owner."
                    : "Partition \($0.id) belongs to \(listed($0.owners))."
            }
        )
    }
}
