// SPDX-License-Identifier: Apache-2.0

package import Reactor
package import Wire

/// A member, as all views together show it.
package struct SurveyedMember: Sendable {
    /// What the member says of itself if it has answered, otherwise what most views say.
    package var member: ListedMember
    /// The number of views that list it as alive or suspect.
    package var livingIn: Int
    /// The latest look at its address; `nil` if it was not asked, or is dead or has left.
    package var look: ClusterSurvey.Look?
}

/// What the answers say together.
extension ClusterSurvey {
    /// A member that has answered at its advertised address.
    struct Peer {
        var name: MemberName
        var address: SocketAddress
        var witness: Int
        /// The witnesses that list it as alive at this address.
        var aliveFor: WitnessSet
        var answersPings: Bool
    }

    /// The program of the members; `nil` if no member has answered.
    ///
    /// A known program counts before plain memberlist, as which a joined pingd node appears.
    package var program: GossipProgram? {
        let programs = slots.compactMap { $0?.program }
        let known = GossipProgram.allCases.filter { $0 != .memberlist && programs.contains($0) }
        let counts = known.map { program in programs.count { $0 == program } }
        return zip(known, counts).max { $0.1 < $1.1 }?.0 ?? programs.first
    }

    /// Every member that any view has, by name; Serf's former members may have no address.
    package var members: [SurveyedMember] {
        var own: [MemberName: Int] = [:]
        for (witness, look) in slots.enumerated() {
            if let name = look?.name { own[name] = own[name] ?? witness }
        }
        return tables.variants.compactMap { name, variants in
            let itself = own[name].flatMap { witness in
                variants.first { $0.witnesses.contains(witness) }?.value
            }
            guard let member = itself ?? Self.prevailing(variants) else { return nil }
            return SurveyedMember(
                member: member,
                livingIn: variants.reduce(0) { $0 + ($1.value.isLiving ? $1.witnesses.count : 0) },
                look: member.isLiving ? member.address.flatMap(look(at:)) : nil
            )
        }.sorted { $0.member.name < $1.member.name }
    }

    /// The state that most views have, at a tie the worse one, with the newest address and tags.
    private static func prevailing(
        _ variants: [Opinions<MemberName, ListedMember>.Variant]
    ) -> ListedMember? {
        var votes = [Int](repeating: 0, count: MemberState.allCases.count)
        for variant in variants {
            votes[Int(variant.value.state.rawValue)] += variant.witnesses.count
        }
        func rank(_ state: MemberState) -> (Int, UInt8) {
            (votes[Int(state.rawValue)], state.rawValue)
        }
        func rank(_ member: ListedMember) -> (Int, Incarnation) {
            (member.address == nil ? 0 : 1, member.incarnation)
        }
        guard var member = variants.map(\.value).max(by: { rank($0) < rank($1) }),
            let state = MemberState.allCases.max(by: { rank($0) < rank($1) })
        else { return nil }
        // A view that has missed the leave finds the member dead.
        let hasLeft = state == .dead && votes[Int(MemberState.left.rawValue)] > 0
        member.state = hasLeft ? .left : state
        return member
    }

    /// The addresses at which any view lists a living member.
    package var livingAddresses: Set<SocketAddress> {
        Set(
            tables.variants.values.joined().lazy.filter(\.value.isLiving).compactMap(
                \.value.address
            )
        )
    }

    /// The entry of a member in the table of one address; `nil` if that table has no such entry.
    package func entry(of name: MemberName, at address: SocketAddress) -> ListedMember? {
        guard let witness = witnesses[address] else { return nil }
        return tables.variants[name]?.first { $0.witnesses.contains(witness) }?.value
    }

    /// The keys of the state, each as most members have it.
    package var parts: [StatePart] {
        stateParts.variants.values.compactMap { variants in
            variants.max { $0.witnesses.count < $1.witnesses.count }?.value
        }.sorted { $0.key < $1.key }
    }

    /// The instances of all rings, by ring and ID; each with its newest heartbeat.
    package var instances: [SeenInstance] {
        ringEntries.variants.values.compactMap { Self.newest($0)?.value }.sorted {
            ($0.instance.ring, $0.instance.id) < ($1.instance.ring, $1.instance.id)
        }
    }

    /// Chooses as dskit merges: the greater heartbeat wins, and then an instance that has left.
    static func newest(
        _ variants: [Opinions<SeenInstance.Key, SeenInstance>.Variant]
    ) -> Opinions<SeenInstance.Key, SeenInstance>.Variant? {
        func rank(_ seen: SeenInstance) -> (Int64, Int, Int64) {
            (seen.instance.heartbeat, seen.instance.hasLeft ? 1 : 0, seen.age)
        }
        return variants.max { rank($0.value) < rank($1.value) }
    }

    /// The latest version of each silence, by ID.
    package var silences: [Silence] {
        silenceVersions.variants.values.compactMap { variants in
            variants.map(\.value).max { $0.updated < $1.updated }
        }.sorted { $0.id < $1.id }
    }

    var peers: [Peer] {
        answering.filter(isAdvertised).compactMap { address in
            guard let witness = witnesses[address], let name = slots[witness]?.name else {
                return nil
            }
            return Peer(
                name: name,
                address: address,
                witness: witness,
                aliveFor: tables.witnesses(of: name) {
                    $0.address == address && $0.state == .alive
                },
                answersPings: slots[witness]?.ping == .answered
            )
        }
    }

    /// The addresses that answer without being in their own table, and which members they may be.
    ///
    /// Empty unless some member answers at its advertised address: through a forwarded port, this
    /// machine reaches no advertised address, and nothing is wrong with that.
    var unidentified: [(address: SocketAddress, names: [MemberName])] {
        let unnamed = slots.indices.filter { slots[$0]?.name == nil && slots[$0]?.failure == nil }
        guard !unnamed.isEmpty, answering.contains(where: isAdvertised) else { return [] }
        let missed = tables.variants.values.joined().filter { variant in
            guard variant.value.state == .alive, let address = variant.value.address,
                let failure = look(at: address)?.failure
            else { return false }
            return failure.isUnreachable || failure == .notDialled
        }
        return unnamed.compactMap { witness in
            let names = missed.filter { $0.witnesses.contains(witness) }.map(\.value.name)
            return slots[witness].map { ($0.address, names.sorted()) }
        }
    }

    /// The groups of witnesses whose tables have no living member in common, the largest first.
    var groups: [WitnessSet] {
        var leaders = Array(slots.indices)
        func leader(of witness: Int) -> Int {
            var witness = witness
            while leaders[witness] != witness {
                leaders[witness] = leaders[leaders[witness]]
                witness = leaders[witness]
            }
            return witness
        }
        for set in Set(tables.variants.keys.map { tables.witnesses(of: $0, where: \.isLiving) }) {
            let all = set.all
            for witness in all.dropFirst() {
                let first = leader(of: all[0])
                let second = leader(of: witness)
                leaders[max(first, second)] = min(first, second)
            }
        }
        return Dictionary(grouping: answered.all, by: leader(of:))
            .sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
            .map { WitnessSet($0.value) }
    }
}
