// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership
package import Serf
import Wire

/// Drives the nodes' `SerfParticipant`s, as a real node does: on top of its `Participant`.
extension Cluster {
    private static let gossip: RequestID = 0
    private static let leave: RequestID = 1

    /// Calls a node's Serf, and carries out its outputs.
    package mutating func callSerf(
        _ number: Int,
        _ body: (inout SerfParticipant, Instant) throws -> [SerfOutput]
    ) rethrows {
        guard settings.speaksSerf else { return }
        let node = nodes[number]
        let outputs = try node.callSerf { try body(&$0, now + node.clockAhead) }
        for output in outputs { carryOut(output, of: number) }
    }

    private mutating func carryOut(_ output: SerfOutput, of number: Int) {
        switch output {
        case .broadcast(let message, _): broadcast(message, for: Self.gossip, of: number)
        case .announceLeave(let message): broadcast(message, for: Self.leave, of: number)
        case .send(let message, let endpoint):
            let payload = Message.user(message).encoded()
            carryOut(.sendPacket(payload: payload, to: endpoint, checksum: false), of: number)
        case .event(let event): nodes[number].userEvents.append(event)
        default: break
        }
    }

    private mutating func broadcast(_ message: [UInt8], for request: RequestID, of number: Int) {
        call(number) { participant, _ in
            (try? participant.broadcast(message, for: request)) ?? []
        }
    }

    /// Leaves as a member of Serf does: first the intent, then memberlist's own leave.
    mutating func leaveSerf(_ number: Int) {
        var isAnnounced = false
        callSerf(number) { serf, now in
            let outputs = serf.leave(at: now)
            isAnnounced = !outputs.isEmpty
            return outputs
        }
        if !isAnnounced { call(number) { $0.leave(at: $1) } }
    }

    mutating func serfBroadcastEnded(_ request: RequestID, of number: Int) {
        if request == Self.leave { call(number) { $0.leave(at: $1) } }
    }

    mutating func tellSerf(_ change: Change, of number: Int) {
        callSerf(number) { serf, now in
            switch change {
            case .joined(let member): serf.memberJoined(member.announcement.alive, at: now)
            case .updated(let member): serf.memberUpdated(member.announcement.alive, at: now)
            case .died(let member), .left(let member): serf.memberGone(member.name, at: now)
            case .suspected, .recovered, .reaped, .abandoned, .conflict: []
            }
        }
    }

    /// After its first push/pull, a node tells the others that it is back.
    mutating func announceJoin(of number: Int) {
        let node = nodes[number]
        guard node.announcedLife != node.life else { return }
        node.announcedLife = node.life
        callSerf(number) { $0.announceJoin(at: $1) }
    }

    mutating func startSerf() {
        for number in nodes.indices { startSerf(number) }
    }

    /// Creates a node's Serf, which knows whom the node knows.
    mutating func startSerf(_ number: Int) {
        let node = nodes[number]
        var serf = SerfParticipant(
            node.participant.local.announcement.alive,
            settings: SerfSettings(),
            seed: random.next(),
            at: now
        )
        for member in node.participant.members.dropFirst() {
            _ = serf.memberJoined(member.announcement.alive, at: now)
        }
        node.serf = serf
    }
}

extension SimulatedNode {
    fileprivate func callSerf(
        _ body: (inout SerfParticipant) throws -> [SerfOutput]
    ) rethrows -> [SerfOutput] {
        guard var serf else { return [] }
        // Taken out, so that it is not copied.
        self.serf = nil
        defer { self.serf = serf }
        return try body(&serf)
    }
}
