// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
package import Wire

/// The latest answer of each address that was asked, kept so that the answers can be compared.
///
/// A value without sockets or clocks: looks go in, and `SurveyReport` makes findings of it.
package struct ClusterSurvey: Sendable {
    /// dskit's default.
    package static let usualHeartbeatTimeout: Duration = .seconds(60)
    /// Above this many bytes of distinct opinions, further answers are dropped.
    private static let memoryLimit: Int = 256 << 20

    /// The latest look at one address.
    package struct Look: Sendable {
        package var address: SocketAddress
        /// `nil` if the address has answered.
        package var failure: LookFailure?
        /// When it answered, in milliseconds since 1970; 0 after a failure.
        package var at: Int64 = 0
        /// The member that answers there; `nil` if its table lists no living member at the address.
        package var name: MemberName?
        package var program: GossipProgram?
        package var ping: PingResult = .notWanted
    }

    package enum PingResult: Sendable {
        case notWanted, answered, unanswered
        /// The time was over, or this machine could not send.
        case notSent
    }

    private let heartbeatTimeout: Int64
    /// Indexed by witness; `nil` for an address that was forgotten.
    private(set) var slots: [Look?] = []
    private(set) var witnesses: [SocketAddress: Int] = [:]
    private(set) var tables = Opinions<MemberName, ListedMember>()
    private(set) var stateParts = Opinions<String, StatePart>()
    private(set) var ringEntries = Opinions<SeenInstance.Key, SeenInstance>()
    private(set) var partitionEntries = Opinions<PartitionEntry.Key, PartitionEntry>()
    private(set) var silenceVersions = Opinions<String, Silence>()
    /// Serf's recent events, as the member that answered last has them.
    package private(set) var events: [RecentEvent] = []
    /// `nil` if pairs were not tested.
    package var links: LinkResults?

    /// With a timeout of zero, no heartbeat is too old.
    package init(heartbeatTimeout: Duration = ClusterSurvey.usualHeartbeatTimeout) {
        self.heartbeatTimeout =
            heartbeatTimeout == .zero ? .max : heartbeatTimeout.nanoseconds / 1_000_000
    }

    // MARK: Recording

    /// Replaces all that the address has said before, also if this look has failed.
    package mutating func record(
        _ result: Result<MemberView, LookFailure>,
        from address: SocketAddress
    ) {
        let ping = look(at: address)?.ping ?? .notWanted
        let witness = emptiedSlot(for: address)
        let bytes =
            tables.bytes + stateParts.bytes + ringEntries.bytes + silenceVersions.bytes
            + partitionEntries.bytes
        switch result {
        case .failure(let failure): slots[witness] = Look(address: address, failure: failure)
        case .success where bytes > Self.memoryLimit:
            slots[witness] = Look(address: address, failure: .surveyFull)
        case .success(let view):
            // After a restart under a new name, the old name is at the address too, as suspect.
            let own = view.members.filter { $0.address == address && $0.isLiving }
            slots[witness] = Look(
                address: address,
                at: view.at,
                name: (own.first { $0.state == .alive } ?? own.first)?.name,
                program: view.program,
                ping: ping
            )
            addTable(of: view, by: witness)
            addState(of: view, by: witness)
        }
    }

    /// Notes which members have answered a ping over UDP; `wanted` are all that were to be pinged.
    package mutating func record(pings: [SocketAddress: Bool], of wanted: [SocketAddress]) {
        for address in wanted {
            guard let witness = witnesses[address] else { continue }
            slots[witness]?.ping = pings[address].map { $0 ? .answered : .unanswered } ?? .notSent
        }
    }

    /// Notes the name of the member that answers at an address which it does not advertise.
    package mutating func record(name: MemberName, at address: SocketAddress) {
        if let witness = witnesses[address] { slots[witness]?.name = name }
    }

    /// Removes an address and all that it has said.
    package mutating func forget(_ address: SocketAddress) {
        guard witnesses[address] != nil else { return }
        slots[emptiedSlot(for: address)] = nil
        witnesses[address] = nil
    }

    private mutating func emptiedSlot(for address: SocketAddress) -> Int {
        guard let witness = witnesses[address] else {
            let free = witnesses.count < slots.count ? slots.firstIndex { $0 == nil } : nil
            if free == nil { slots.append(nil) }
            witnesses[address] = free ?? slots.count - 1
            return free ?? slots.count - 1
        }
        guard slots[witness]?.failure == nil else { return witness }
        tables.remove(witness)
        stateParts.remove(witness)
        ringEntries.remove(witness)
        partitionEntries.remove(witness)
        silenceVersions.remove(witness)
        return witness
    }

    /// Adds the table, and the members that only Serf's state still has.
    private mutating func addTable(of view: MemberView, by witness: Int) {
        let left = Set(view.state.left)
        for var member in view.members {
            // memberlist before 0.1.6 lists a member that has left as dead.
            if member.state == .dead, left.contains(member.name) { member.state = .left }
            tables.add(member, about: member.name, by: witness)
        }
        for name in view.state.left {
            tables.add(ListedMember(name: name, state: .left), about: name, by: witness)
        }
        for name in view.state.failed {
            tables.add(ListedMember(name: name, state: .dead), about: name, by: witness)
        }
    }

    private mutating func addState(of view: MemberView, by witness: Int) {
        for part in view.state.parts { stateParts.add(part, about: part.key, by: witness) }
        for silence in view.state.silences {
            silenceVersions.add(silence, about: silence.id, by: witness)
        }
        for entry in view.state.partitions {
            partitionEntries.add(entry, about: entry.key, by: witness)
        }
        for instance in view.state.instances {
            let age = max(0, view.at - instance.heartbeat)
            ringEntries.add(
                SeenInstance(instance: instance, age: age, isStale: age > heartbeatTimeout),
                about: SeenInstance.Key(ring: instance.ring, id: instance.id),
                by: witness
            )
        }
        if view.state.format == .serf { events = view.state.events }
    }

    // MARK: The looks

    /// Every look, in the order of the addresses.
    package var looks: [Look] {
        slots.compactMap { $0 }.sorted {
            ($0.address.bits, $0.address.port) < ($1.address.bits, $1.address.port)
        }
    }

    package func look(at address: SocketAddress) -> Look? {
        witnesses[address].flatMap { slots[$0] }
    }

    /// The addresses whose latest look has brought a view.
    package var answering: [SocketAddress] { looks.filter { $0.failure == nil }.map(\.address) }

    /// Whether the address has answered, and its own table lists a living member there.
    package func isAdvertised(_ address: SocketAddress) -> Bool {
        guard let witness = witnesses[address], let name = slots[witness]?.name else {
            return false
        }
        return tables.witnesses(of: name) { $0.address == address }.contains(witness)
    }

    /// The time of the latest answer, in milliseconds since 1970; 0 without an answer.
    package var latest: Int64 { slots.reduce(0) { max($0, $1?.at ?? 0) } }

    var answered: WitnessSet {
        WitnessSet(slots.indices.filter { slots[$0].map { $0.failure == nil } ?? false })
    }
}
