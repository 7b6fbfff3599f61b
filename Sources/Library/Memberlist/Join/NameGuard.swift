// SPDX-License-Identifier: Apache-2.0

import Logging
import MemberAddresses
import Membership
import Reactor
import Serf
import Wire

/// Shuts the node down if another member has its name (docs/internals/serf-protocol.md §16).
///
/// A node that stayed would get the name when that member restarts, and the member would then be
/// the one that is refused. The name of a pingd node that does not answer is not protected: that
/// may be this node before a restart at another address.
final class NameGuard {
    /// Agents that are asked for a former member, one after the other, until one answers.
    private static let askedAgents: Int = 3

    private unowned let node: NodeLoop

    init(_ node: NodeLoop) { self.node = node }

    /// Whether the node is new to the cluster, and can tell its former self from other programs.
    private var isNewcomer: Bool {
        node.settings.confirmsJoins && !node.readiness.hasJoined
            && Member.isPingd(node.participant.local.metadata)
    }

    /// Whether a join must wait for `look`.
    ///
    /// The mere claim of its name makes a Serf agent ask for a vote, and quit without a majority.
    var looksBeforeJoining: Bool { node.settings.speaksSerf && isNewcomer }

    /// Reads a member's table, and calls `join` unless an agent has the name, running or not.
    ///
    /// If the member does not answer, nothing is known of the name, and the join must `fail`.
    func look(
        at address: SocketAddress?,
        thenJoin join: @escaping () -> Void,
        orFail fail: @escaping (StreamFailure, _ isConnected: Bool) -> Void
    ) {
        node.tables.read(at: address, within: node.settings.profile.tcpTimeout) { [weak self] in
            guard let self else { return }
            defer { node.scheduleFlush() }
            if case .unanswered(let failure, let isConnected) = $0 {
                return fail(failure, isConnected)
            }
            let name: MemberName = node.participant.name
            guard case .table(let table) = $0,
                let state = try? ExchangedState(userState: table.userState),
                state.statusTimes[name] != nil
            else { return join() }
            if let entry = table.nodes.first(where: { $0.name == name }) {
                if !yields(toMemberAt: entry.endpoint, with: entry.metadata) { join() }
            } else {
                let agents: [PushNodeState] = table.nodes.filter {
                    $0.state == MemberState.alive.rawValue && !Member.isPingd($0.metadata)
                }
                ask(agents.shuffled().prefix(Self.askedAgents), state, thenJoin: join)
            }
        }
    }

    /// Asks for a former member that only Serf's state names, without its address and tags.
    private func ask(
        _ agents: ArraySlice<PushNodeState>,
        _ state: ExchangedState,
        thenJoin join: @escaping () -> Void
    ) {
        guard let agent = agents.first else { return join() }
        node.serf.askForNameHolder(at: agent.endpoint, after: state) { [weak self] holder in
            guard let self else { return }
            guard let holder, holder.name == node.participant.name else {
                return ask(agents.dropFirst(), state, thenJoin: join)
            }
            if !yields(toMemberAt: holder.endpoint, with: Tags.encoded(holder.tags)) { join() }
        }
    }

    /// Gives the name up if the answer to a join shows that another program lives under it.
    func yields(after answer: PushPull) -> Bool {
        guard answer.join, isNewcomer,
            let entry = answer.nodes.first(where: { $0.name == node.participant.name }),
            entry.state == MemberState.alive.rawValue || entry.state == MemberState.suspect.rawValue
        else { return false }
        return yields(toMemberAt: entry.endpoint, with: entry.metadata)
    }

    /// Gives the name up, unless the winner of a vote may be this node before a restart.
    func voteWasLost(to winner: Membership.Member) {
        if Member.isPingd(node.participant.local.metadata),
            yields(toMemberAt: winner.endpoint, with: winner.metadata)
        {
            return
        }
        node.tables.read(at: node.zones.socketAddress(of: winner.endpoint)) { [weak self] table in
            let own: PushNodeState? = table?.nodes.first { $0.name == winner.name }
            guard let own, own.endpoint == winner.endpoint, own.state == MemberState.alive.rawValue
            else { return }
            self?.stop(for: winner.endpoint)
        }
    }

    /// Gives the name up to another program, unless this node has replaced it at its address.
    private func yields(toMemberAt endpoint: Endpoint, with metadata: [UInt8]) -> Bool {
        guard endpoint.unmapped != node.participant.local.endpoint.unmapped,
            !Member.isPingd(metadata)
        else { return false }
        stop(for: endpoint)
        return true
    }

    /// Shuts down without a leave, which the members would take for that of the other one.
    private func stop(for holder: Endpoint) {
        guard node.readiness.nameHolder == nil else { return }
        let address: String = node.zones.text(of: holder)
        node.readiness.nameHolder = address
        node.logger.error(
            "another member has this name, so the node stops; give it a name of its own",
            metadata: ["name": "\(node.participant.name)", "other": "\(address)"]
        )
        node.loop.remote.postToNode { $0.shutDown() }
    }
}
