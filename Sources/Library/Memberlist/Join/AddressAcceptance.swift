// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// Keeps a joining node from being ready while members list its name at another address.
///
/// Members keep the address of a killed node for some time, and send its requests there. This type
/// only reads their tables meanwhile: each repeated claim would be a name conflict to them.
final class AddressAcceptance {
    /// What a member's table says of this node.
    private enum Listing {
        case here
        case elsewhere(Endpoint)
        /// The member would accept the node, but has not heard that it lives.
        case missing
    }

    /// Members that are asked; in a larger cluster, chance selects.
    private static let sample: Int = 5
    private static let longestPause: Duration = .seconds(30)

    private unowned let node: NodeLoop
    private var begunAt: Instant = .origin
    /// The members of the present round that have not answered yet.
    private var unanswered: Int = 0
    /// The members that the next round asks again.
    private var dissenters: [Membership.Member] = []
    private var isAcceptedByAny: Bool = false
    /// When the members gave the name to this node, after they had listed it elsewhere.
    private(set) var acceptedAt: Instant?

    init(_ node: NodeLoop) { self.node = node }

    /// Begins to wait if the merged answer to a join has another address for this node.
    ///
    /// A node that has joined before ignores that, or a namesake could take it out of service.
    func check(_ answer: PushPull, from peer: SocketAddress?) {
        let readiness: Node.Readiness = node.readiness
        guard node.settings.confirmsJoins, !readiness.hasJoined || readiness.isDialling,
            readiness.listedElsewhere == nil, case .elsewhere(let other) = listing(in: answer),
            case let members = chooseMembers(first: peer.map { Endpoint($0) }), !members.isEmpty
        else { return }
        begunAt = node.loop.now
        isAcceptedByAny = false
        let address: String = node.zones.text(of: other)
        node.readiness.listedElsewhere = address
        node.logger.info(
            "not ready while members list this name at another address",
            metadata: ["address": "\(address)"]
        )
        ask(members)
    }

    private func listing(in table: PushPull) -> Listing {
        let own: Membership.Member = node.participant.local
        guard let entry = table.nodes.first(where: { $0.name == own.name }),
            entry.state != MemberState.left.rawValue
        else { return .missing }
        guard entry.endpoint.unmapped == own.endpoint.unmapped else {
            return .elsewhere(entry.endpoint)
        }
        return entry.state == MemberState.dead.rawValue ? .missing : .here
    }

    private func chooseMembers(first: Endpoint? = nil) -> [Membership.Member] {
        var members: [Membership.Member] = node.participant.directory.others.shuffled()
        _ = members.partition { $0.endpoint.unmapped != first?.unmapped }
        return Array(members.prefix(Self.sample))
    }

    private func ask(_ members: [Membership.Member]) {
        guard !members.isEmpty else { return finish() }
        unanswered = members.count
        dissenters = []
        for member in members {
            node.tables.read(at: node.zones.socketAddress(of: member.endpoint)) { [weak self] in
                self?.receive($0, of: member)
            }
        }
    }

    private func receive(_ table: PushPull?, of member: Membership.Member) {
        guard !node.participant.isLeaving else { return }
        // A table without the member is that of a stranger, which must not get this node's table.
        if let table, table.nodes.contains(where: { $0.name == member.name }) {
            switch listing(in: table) {
            case .here: isAcceptedByAny = true
            case .elsewhere: dissenters.append(member)
            case .missing:
                dissenters.append(member)
                node.run(node.participant.exchangeTables(with: member.endpoint))
            }
        }
        unanswered -= 1
        if unanswered == 0 { endRound() }
    }

    private func endRound() {
        guard !dissenters.isEmpty || !isAcceptedByAny else { return finish() }
        // The pause grows, because a living namesake keeps the name for good.
        let pause: Duration = max(
            node.participant.paced(node.participant.settings.probeTimeout),
            min((node.loop.now - begunAt) / 20, Self.longestPause)
        )
        node.loop.schedule(at: node.loop.now + pause) { [weak self] in
            guard let self else { return }
            ask(dissenters.isEmpty ? chooseMembers() : dissenters)
        }
    }

    private func finish() {
        if isAcceptedByAny { acceptedAt = node.loop.now }
        node.readiness.listedElsewhere = nil
        node.logger.info("members no longer list this name at another address")
    }
}
