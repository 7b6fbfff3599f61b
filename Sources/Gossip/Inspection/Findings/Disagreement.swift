// SPDX-License-Identifier: Apache-2.0

import Reactor
import TextForms
import Wire

/// Something that is a finding only if a second look shows it too, because news takes time.
struct Disagreement: Sendable {
    enum Subject: Hashable, Sendable {
        /// `holders` are the largest group, and `others` have no living member in common with it.
        case split
        /// `holders` list the member as living, and `others` do not.
        case living(MemberName)
        /// `holders` suspect the member.
        case suspect(MemberName)
        /// `holders` list the member as living at one address, and `others` at another.
        case address(MemberName)
        /// `holders` have the newest entry of the instance.
        case instance(SeenInstance.Key)
        /// `holders` have the newest entry of the partition or the owner.
        case partition(PartitionEntry.Key)
        /// `holders` have an instance with a fresh heartbeat that belongs to no member.
        case foreign(SeenInstance.Key)
        /// `holders` have the latest version of the silence.
        case silence(String)
    }

    var holders: WitnessSet
    var others = WitnessSet()
}

extension ClusterSurvey {
    /// All that the views do not agree on; groups of a split cluster are compared within.
    var disagreements: [Disagreement.Subject: Disagreement] {
        var found: [Disagreement.Subject: Disagreement] = [:]
        let groups = groups
        if groups.count > 1 {
            found[.split] = Disagreement(
                holders: groups[0],
                others: answered.subtracting(groups[0])
            )
        }
        var groupOf: [Int: Int] = [:]
        for (index, group) in groups.enumerated() {
            for witness in group.all { groupOf[witness] = index }
        }
        func compare(_ subject: Disagreement.Subject, _ holders: WitnessSet, _ asked: WitnessSet) {
            var others = asked.subtracting(holders)
            if groups.count > 1 {
                let near = Set(holders.all.compactMap { groupOf[$0] })
                others = WitnessSet(others.all.filter { groupOf[$0].map(near.contains) ?? false })
            }
            guard !holders.isEmpty, !others.isEmpty else { return }
            found[subject] = Disagreement(holders: holders, others: others)
        }
        let answered = answered
        for (name, variants) in tables.variants {
            let living = tables.witnesses(of: name, where: \.isLiving)
            compare(.living(name), living, answered)
            let addresses = variants.filter(\.value.isLiving).compactMap(\.value.address)
            if let first = addresses.min(by: { ($0.bits, $0.port) < ($1.bits, $1.port) }) {
                let there = tables.witnesses(of: name) { $0.isLiving && $0.address == first }
                compare(.address(name), there, living)
            }
            let suspecting = tables.witnesses(of: name) { $0.state == .suspect }
            if !suspecting.isEmpty { found[.suspect(name)] = Disagreement(holders: suspecting) }
        }
        compareState(compare)
        for seen in RingMembers(self).foreign {
            let key = SeenInstance.Key(ring: seen.instance.ring, id: seen.instance.id)
            found[.foreign(key)] = Disagreement(holders: ringEntries.witnesses(of: key))
        }
        return found
    }

    /// Compares among the members that have a key: other programs beside them do not keep it.
    private func compareState(_ compare: (Disagreement.Subject, WitnessSet, WitnessSet) -> Void) {
        let membersWithKey = stateParts.variants.mapValues { variants in
            variants.reduce(WitnessSet()) { $1.value.problem == nil ? $0.union($1.witnesses) : $0 }
        }
        for (key, variants) in ringEntries.variants {
            guard let newest = Self.newest(variants), var asked = membersWithKey[key.ring] else {
                continue
            }
            var holders = newest.witnesses
            // Each member drops the entry of an instance that has left at its own time.
            if newest.value.instance.hasLeft {
                holders = ringEntries.witnesses(of: key, where: \.instance.hasLeft)
                asked = ringEntries.witnesses(of: key)
            }
            compare(.instance(key), holders, asked)
        }
        for (key, variants) in partitionEntries.variants {
            guard let newest = variants.max(by: { $1.value.isNewer(than: $0.value) }),
                let all = membersWithKey[key.ring]
            else { continue }
            let asked: WitnessSet =
                newest.value.isDeleted ? partitionEntries.witnesses(of: key) : all
            compare(.partition(key), newest.witnesses, asked)
        }
        let now = latest
        for (id, variants) in silenceVersions.variants {
            guard let newest = variants.max(by: { $0.value.updated < $1.value.updated }) else {
                continue
            }
            // A silence that has ended differs only where an older version still silences.
            let asked =
                newest.value.ends > now
                ? membersWithKey[Silence.key] ?? WitnessSet()
                : silenceVersions.witnesses(of: id) { $0.ends > now }
            compare(.silence(id), newest.witnesses, asked)
        }
    }
}

/// The disagreements that two looks at the same members have both shown.
struct SecondLook {
    private(set) var confirmed: [Disagreement.Subject: Disagreement] = [:]
    /// The number of disagreements with members that have not been asked a second time.
    private(set) var open: Int = 0

    init(_ survey: ClusterSurvey, earlier: ClusterSurvey?) {
        let present = survey.disagreements
        guard !present.isEmpty else { return }
        let former = earlier?.disagreements ?? [:]
        // For each witness of the earlier survey, its number now, if it has answered again.
        let renewed: [Int?] = (earlier?.slots ?? []).map { look in
            guard let look, look.failure == nil, let witness = survey.witnesses[look.address],
                let at = survey.slots[witness]?.at, at > look.at
            else { return nil }
            return witness
        }
        let askedTwice = WitnessSet(renewed.compactMap { $0 })
        func still(_ before: WitnessSet?, _ now: WitnessSet) -> WitnessSet {
            WitnessSet((before?.all ?? []).compactMap { renewed[$0] }).intersection(now)
        }
        for (subject, now) in present {
            var before = former[subject]
            // Groups of the same size may change places.
            if subject == .split, let old = before, still(old.holders, now.holders).isEmpty {
                before = Disagreement(holders: old.others, others: old.holders)
            }
            let holders = still(before?.holders, now.holders)
            let others = still(before?.others, now.others)
            if !holders.isEmpty, !others.isEmpty || now.others.isEmpty {
                confirmed[subject] = Disagreement(holders: holders, others: others)
            } else if earlier == nil || (before != nil && !now.isCovered(by: askedTwice)) {
                open += 1
            }
        }
    }
}

extension Disagreement {
    /// Whether each side has a witness in the set.
    fileprivate func isCovered(by witnesses: WitnessSet) -> Bool {
        !holders.intersection(witnesses).isEmpty
            && (others.isEmpty || !others.intersection(witnesses).isEmpty)
    }
}

/// Guesses which member an instance of a ring belongs to; nothing on the wire ties them.
package struct RingMembers {
    /// dskit's names end in a dash and eight random digits.
    private static let suffixLength: Int = 9

    private var byHost: [String: ListedMember] = [:]
    private var byName: [String: ListedMember] = [:]
    private let instances: [SeenInstance]

    package init(_ survey: ClusterSurvey) {
        instances = survey.instances.filter { !$0.instance.hasLeft }
        guard !instances.isEmpty else { return }
        // Living members come last, and replace former ones at the same address.
        let members = survey.members.map(\.member)
        for member in members.filter({ !$0.isLiving }) + members.filter(\.isLiving) {
            if let host = member.address?.host { byHost[host] = member }
            byName[member.name.text] = member
            byName[String(member.name.text.dropLast(Self.suffixLength))] = member
        }
    }

    /// The member with the instance's name or at its IP address, which may be dead.
    package func member(of instance: RingInstance) -> ListedMember? {
        // The port says nothing: Loki registers its distributors with the port 0.
        let written: String = HostPort(typed: instance.address[...]).host
        let host: String? = GivenAddress(written, defaultPort: 1)?.host
        let named = byName[instance.id]
        let there = host.flatMap { byHost[$0] }
        return named?.isLiving == true ? named : there ?? named
    }

    /// Whether any instance belongs to a member; otherwise the guess does not work in this cluster.
    var isTelling: Bool { instances.contains { member(of: $0.instance) != nil } }

    /// The instances whose heartbeat is within the timeout, and that belong to no member.
    var foreign: [SeenInstance] {
        isTelling ? instances.filter { !$0.isStale && member(of: $0.instance) == nil } : []
    }
}
