// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Logging
import Membership
import Messaging
import Synchronization
import Wire

/// Which members a node reaches by another route when it cannot connect to them.
///
/// The node then asks the member to dial, or leads the lane through a third member. The policies of
/// both ends must allow that.
public enum DetourPolicy: String, Sendable, CaseIterable {
    /// Members with which this node has had a direct lane since it started.
    ///
    /// So a firewall that has always separated two members is respected.
    case auto
    /// All members with lanes.
    case always
    /// No member. The node does not relay the lanes of other members either.
    case never
}

/// Carries out the steps of a `LaneDialer` that follow its direct dial, and reports their results.
final class LaneDetours {
    /// Dials through relays that the node has in progress; an outage causes no more work than that.
    private static let dialLimit: Int = 96
    /// Names in `linked`; beyond, those that are not in the member table are forgotten.
    private static let linkedLimit: Int = 16_384

    private unowned let pool: LanePool
    /// Members that have had a direct lane; they stay when the table forgets a dead member.
    private var linked: Set<MemberName> = []

    init(_ pool: LanePool) { self.pool = pool }

    private var node: LaneLoop { pool.node }

    func areAllowed(with member: MemberName) -> Bool {
        switch node.settings.detours {
        case .auto: linked.contains(member)
        case .always: true
        case .never: false
        }
    }

    func directLaneOpened(with peer: PeerLane) {
        if linked.count >= Self.linkedLimit {
            linked = linked.filter { node.members[$0] != nil }
        }
        linked.insert(peer.name)
        peer.lane.dialer.allowsDetours = areAllowed(with: peer.name)
    }

    // MARK: Dialling back

    func askToDial(_ peer: PeerLane) {
        node.tellGossip { [name = peer.name, endpoint = peer.endpoint] in
            $0.checks.askToDial(name, at: endpoint)
        }
    }

    /// Dials the member that asks for it, at its address in the member table.
    func dialBack(after ping: Ping) {
        guard ping.node == node.name, ping.sourceNode != ping.node,
            areAllowed(with: ping.sourceNode), let member = node.members[ping.sourceNode],
            member.state != .left, pool.carries(member), let peer = pool.peer(member)
        else { return }
        if peer.lane.dialer.acceptRequestToDial(at: pool.now) { pool.counts.dialledBack += 1 }
        peer.touch()
    }

    // MARK: Relays

    func dialRelays(for peer: PeerLane) {
        let dials: Int = pool.peers.values.reduce(0) { sum, peer in
            sum + peer.sockets.count { $0.isDialled && $0.isRelayed && !$0.isProven }
        }
        guard dials + LaneDialer.relaysPerStep <= Self.dialLimit else { return }
        let ends: [MemberName] = [node.name, peer.name]
        let candidates: [MemberName] = node.members.byName.values
            .filter { $0.state == .alive && !ends.contains($0.name) }
            .map(\.name)
        // `carries` parses the member's metadata, which would take long for a whole cluster.
        let relays: [MemberName] = peer.lane.dialer.chooseRelays(among: candidates) { name in
            node.members[name].map { pool.carries($0) } == true
        }
        for name in relays {
            if let relay = node.members[name] { pool.dial(peer, through: relay) }
        }
    }

    // MARK: Reports

    /// Logs that a lane has opened on another route than before, or has found no route.
    func log(_ route: LaneRoute?, of peer: PeerLane) {
        let member: Logger.MetadataValue = "\(peer.name)"
        switch route {
        case .detour(let relay):
            node.logger.info(
                "lane takes a detour",
                metadata: ["to": member, "through": "\(relay)"]
            )
        case .unreachable: node.logger.info("lane finds no route", metadata: ["to": member])
        case nil: node.logger.info("lane is direct again", metadata: ["to": member])
        }
    }
}

/// The route of a lane whose direct connection does not work.
package enum LaneRoute: Equatable, Sendable {
    /// The lane leads through the member with this name.
    case detour(String)
    /// No route has led to the member.
    case unreachable

    fileprivate var relay: String? { if case .detour(let name) = self { name } else { nil } }
}

/// The members that the node does not reach directly; any thread reads.
///
/// A member is missing if its lane is direct, and also if no lane to it was needed.
package final class LaneRoutes: Sendable {
    private let routes = Mutex<[String: LaneRoute]>([:])
    private let refusals = Mutex<[String: Instant]>([:])

    package init() {}

    package var all: [String: LaneRoute] { routes.withLock { $0 } }

    package var hasUnreachable: Bool {
        routes.withLock { !$0.isEmpty && $0.values.contains(.unreachable) }
    }

    /// The member through which the lane to `member` leads at the moment.
    package func relay(to member: String) -> String? { all[member]?.relay }

    /// The same for all members with a detour.
    package var relays: [String: String] { all.compactMapValues(\.relay) }

    /// Until when a member whose port refuses is expected back; `nil` while its port accepts.
    package func refusedUntil(_ member: String) -> Instant? { refusals.withLock { $0[member] } }

    func set(refusedUntil end: Instant?, for member: String) {
        refusals.withLock { $0[member] = end }
    }

    func set(_ route: LaneRoute?, for member: String) { routes.withLock { $0[member] = route } }
}
