// SPDX-License-Identifier: Apache-2.0

import Findings
import Wire

/// Collects the facts about dskit's rings from the latest looks, and from those before.
extension RingFacts {
    init(_ survey: ClusterSurvey, earlier: ClusterSurvey?, _ secondLook: SecondLook) {
        let members = RingMembers(survey)
        let isTelling: Bool = members.isTelling
        func membership(of instance: RingInstance) -> Membership {
            guard isTelling else { return .unknown }
            if let member = members.member(of: instance) {
                return member.isLiving ? .living(member.name.text) : .ended(member.name.text)
            }
            let key = SeenInstance.Key(ring: instance.ring, id: instance.id)
            guard secondLook.confirmed[.foreign(key)] != nil,
                let before = ClusterSurvey.newest(earlier?.ringEntries.variants[key] ?? [])
            else { return .missing }
            return .missingTwice(hasAdvanced: instance.heartbeat > before.value.instance.heartbeat)
        }
        let instances: [Instance] = survey.instances.filter { !$0.instance.hasLeft }.map { seen in
            Instance(
                seen.instance.id,
                in: seen.instance.ring,
                at: seen.instance.address,
                state: seen.instance.state,
                tokens: seen.instance.tokens.count,
                heartbeat: (seen.age / 1_000, seen.isStale),
                member: membership(of: seen.instance)
            )
        }
        self.init(instances: instances, partitions: Self.partitions(in: survey))
    }

    private static func partitions(in survey: ClusterSurvey) -> [Partition] {
        let entries: [PartitionEntry] = survey.partitionEntries.variants.values.compactMap {
            $0.map(\.value).max { $1.isNewer(than: $0) }
        }
        var owners: [PartitionEntry.Key: [String]] = [:]
        for entry in entries where entry.isActive {
            guard let owner = entry.owner else { continue }
            let key: PartitionEntry.Key = .init(
                ring: entry.key.ring,
                subject: .partition(entry.partition)
            )
            owners[key, default: []].append(owner)
        }
        return entries.filter { $0.isPartition && !$0.isDeleted }.map {
            Partition(
                $0.partition,
                in: $0.key.ring,
                isActive: $0.isActive,
                owners: owners[$0.key] ?? []
            )
        }
    }
}
