// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayCluster
package import GatewayRequests
import Inspection
import Memberlist
import Reactor
import Synchronization
import Wire
import WireSecurity

/// Gets the views of members that are not pingd, for a node that has joined their cluster.
///
/// Such members answer no calls, but they answer a look like that of `pingctl inspect`.
package final class ForeignViews: Sendable {
    /// One member's table, or why there is no such table.
    struct Answer: Sendable {
        let member: Member
        let view: Result<MemberView, LookFailure>
    }

    /// The result of one round of looks.
    struct Round: Sendable {
        /// Sorted by name.
        var answers: [Answer] = []
        /// The members that were not asked, because there are too many or the time was over.
        var unasked: Int = 0
    }

    /// Members that are asked; of a larger cluster, chance selects.
    private static let memberLimit: Int = 32
    /// Members that are asked about one other.
    private static let witnesses: Int = 3
    /// Looks at the same time.
    private static let parallelLooks: Int = 8
    /// Callers share a round that began within this time, so that they cannot load the members.
    private static let pause: Duration = .seconds(2)

    private let access: NodeAccess
    private let gossip: GossipEnvelope
    private let latest = Mutex<(begun: Instant, round: Task<Round, Never>)?>(nil)

    package init(_ access: NodeAccess, _ gossip: GossipEnvelope) {
        self.access = access
        self.gossip = gossip
    }

    /// Looks at the living members without lanes; takes at most `timeout`, or a shared round's.
    func look(within timeout: Duration) async -> Round {
        let now: Instant = MonotonicClock.now
        let round: Task<Round, Never> = latest.withLock { latest in
            if let latest, now - latest.begun < Self.pause { return latest.round }
            let round = Task { await self.lookAnew(within: timeout) }
            latest = (now, round)
            return round
        }
        return await round.value
    }

    /// Whether a few other members of any program all take `name` for alive; `nil` if none answers.
    package func isLivingElsewhere(_ name: String, within timeout: Duration) async -> Bool? {
        let roster: MemberSnapshot = access.roster.soFar.snapshot
        let others: [Member] = roster.members.filter { $0.isPresent && !roster.isLocal($0) }
        guard !others.isEmpty else { return false }
        guard let inspector = await inspector(timeout: timeout) else { return nil }
        var opinions: [Bool] = []
        await FanOut.ask(others.shuffled().prefix(Self.witnesses)) {
            await Self.look(at: $0, with: inspector)
        } take: { _, answer in
            guard case .success(let view) = answer.view else { return }
            opinions.append(view.members.contains { $0.name.text == name && $0.isLiving })
        }
        return opinions.isEmpty ? nil : !opinions.contains(false)
    }

    private func lookAnew(within timeout: Duration) async -> Round {
        let roster: MemberSnapshot = access.roster.soFar.snapshot
        let members = roster.members.filter { $0.isPresent && !$0.hasLanes && !roster.isLocal($0) }
        // Half of the time is for beginning looks, and half for the last of them.
        let lastStart: Instant = MonotonicClock.now + timeout / 2
        guard !members.isEmpty, let inspector = await inspector(timeout: timeout / 2) else {
            return Round(unasked: members.count)
        }
        let chosen: ArraySlice<Member> = members.shuffled().prefix(Self.memberLimit)
        var answers: [Answer] = []
        await FanOut.ask(chosen, atMost: Self.parallelLooks) { member -> Answer? in
            MonotonicClock.now < lastStart ? await Self.look(at: member, with: inspector) : nil
        } take: { _, answer in
            if let answer { answers.append(answer) }
        }
        return Round(
            answers: answers.sorted { $0.member.name < $1.member.name },
            unasked: members.count - answers.count
        )
    }

    /// Makes an inspector with the node's present keys; `nil` if the node or the system cannot.
    private func inspector(timeout: Duration) async -> Inspector? {
        guard let keys = await access.node.keyring(),
            let keyring = try? Keyring(gossip.encrypts ? keys : [])
        else { return nil }
        var settings = LookSettings()
        settings.transport = .plain
        settings.timeout = timeout
        settings.label = gossip.label
        settings.keyring = keyring
        return try? Inspector(settings)
    }

    private static func look(at member: Member, with inspector: Inspector) async -> Answer {
        guard let given = GivenAddress(member.address, defaultPort: 0),
            let address = SocketAddress(literal: given.host, port: given.port)
        else { return Answer(member: member, view: .failure(.notDialled)) }
        var view: Result<MemberView, LookFailure> = await inspector.look(at: address)
        // The program's state can take megabytes for each member, and is not compared.
        if case .success(var table) = view {
            table.state.instances = []
            table.state.silences = []
            table.state.events = []
            view = .success(table)
        }
        return Answer(member: member, view: view)
    }
}
