// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Serf
import Wire

/// Makes the node a full member of a Serf cluster, if `NodeSettings.speaksSerf` is set
/// (docs/serf-protocol.md §21).
extension NodeLoop {
    func startSerf() {
        guard settings.speaksSerf else { return }
        var serfSettings = SerfSettings()
        serfSettings.gossipInterval = participant.settings.gossipInterval
        serf = SerfParticipant(
            participant.local.announcement.alive,
            settings: serfSettings,
            seed: UInt64.random(in: .min ... .max),
            at: loop.now
        )
        serf?.continueEvents(from: settings.nextSerfEventTime, at: loop.now)
        showCoordinate()
    }

    /// Carries out the outputs of `SerfParticipant`; those for applications go to
    /// `NodeSettings.news`.
    func run(_ outputs: [SerfOutput]) {
        for output in outputs {
            switch output {
            case .broadcast(let message, _):
                if case .failure = queueBroadcast(message) { counters.drop("serf-broadcast") }
            case .send(let message, let endpoint):
                let payload = Message.user(message).encoded()
                queue(framing.packetEncoder.encode(payload, checksum: false), to: endpoint)
            case .announceLeave(let message): gossipBeforeLeave(message)
            case .report(let change): follow(change)
            default:
                if !countVote(in: output) { settings.news?(.serf(output)) }
            }
        }
        if !outputs.isEmpty { scheduleFlush() }
    }

    /// Takes a user message if it is Serf's; returns false if it is the application's.
    ///
    /// Serf's messages begin with a byte up to 9. Lanes carry the application's messages only.
    func takeSerfMessage(_ payload: [UInt8], by path: MessagePath) -> Bool {
        guard serf != nil, path == .packet || path == .stream, let first = payload.first,
            MessageKind(rawValue: first) != nil
        else { return false }
        if let outputs = serf?.receive(payload, at: loop.now) { run(outputs) }
        return true
    }

    /// Tells Serf what has happened to a member.
    ///
    /// - Returns: what is to be done once the change is reported, without Serf's own report of it.
    func tellSerf(_ change: Change) -> [SerfOutput] {
        let now = loop.now
        let outputs: [SerfOutput]? =
            switch change {
            case .joined(let member) where member.name == participant.name: nil
            case .joined(let member): serf?.memberJoined(member.announcement.alive, at: now)
            case .updated(let member): serf?.memberUpdated(member.announcement.alive, at: now)
            case .died(let member), .left(let member): serf?.memberGone(member.name, at: now)
            case .suspected, .recovered, .reaped, .abandoned, .conflict: nil
            }
        return (outputs ?? []).filter { output in
            switch output {
            case .report(.reaped): true
            case .report: false
            default: true
            }
        }
    }

    /// Whether a member that memberlist found dead has left, because an intent says so.
    func hasLeft(_ member: Membership.Member) -> Bool {
        member.state == .dead && serf?[member.name]?.status == .left
    }

    /// Applies a late leave or reap to a dead member.
    private func follow(_ change: SerfChange) {
        switch change {
        case .left(let member): reportLate(member)
        case .reaped(let member):
            participant.stopLooking(for: member.name)
            settings.news?(.serf(.report(change)))
        // The participant has reported these.
        case .joined, .updated, .failed: break
        }
    }

    /// After a push/pull of its own, the node tells the others that it is back; they may remember
    /// that it left (docs/serf-protocol.md §9.1).
    func announceJoinToSerf() {
        if let outputs = serf?.announceJoin(at: loop.now) { run(outputs) }
    }

    /// Takes the coordinate that came with the answer to a probe.
    func tellSerf(_ report: ProbeReport) {
        guard serf != nil, let answer = report.directAnswer else { return }
        serf?.probed(
            report.target.name,
            roundTrip: answer.roundTrip,
            ackPayload: answer.payload
        )
        showCoordinate()
    }

    /// Has this node's coordinate sent with each ack.
    private func showCoordinate() {
        guard settings.hooks.ackPayload == nil, let payload = serf?.ackPayload else { return }
        participant.hooks.ackPayload = { payload }
    }
}
