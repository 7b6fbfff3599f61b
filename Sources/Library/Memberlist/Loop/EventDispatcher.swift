// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Messaging
import Reactor
import Serf
import Wire

/// Hands messages, changes of members and probes to the subscribers and the delegate.
final class EventDispatcher {
    /// The shortest time between two conflict events for one name.
    private static let conflictInterval = Duration.seconds(60)
    /// Names whose last conflict event is remembered; peers could make up any number of names.
    private static let conflictLimit = 1_024

    private unowned let node: NodeLoop
    private var conflictsReportedAt: [MemberName: Instant] = [:]
    private var senders = SenderIndex()

    init(_ node: NodeLoop) { self.node = node }

    // MARK: Messages

    /// Hands a message to the application.
    ///
    /// - Parameters:
    ///   - payload: the sender's bytes.
    ///   - source: the address that a packet came from; `nil` for other paths.
    ///   - path: whether the message came in a packet or a stream.
    func deliver(_ payload: [UInt8], from source: Endpoint?, by path: MessagePath) {
        guard !node.serf.take(payload, by: path) else { return }
        if path == .packet, let source { node.rebroadcaster.receive(payload, from: source) }
        let name: String? =
            path == .packet ? source.flatMap { senders.name(at: $0, node.participant) } : nil
        let message = ReceivedMessage(
            payload: payload,
            source: source?.text,
            path: path,
            sender: name
        )
        node.counters[.eventsLost] += node.subscribers.messages.publish(message)
        let isGossip = path == .packet && node.packets.isReadingCompound
        node.delegate?.receive(.received(message, isGossip: isGossip))
        guard node.delegate?.pingPong != nil, PingPongMessage.mayBe(payload) else { return }
        node.lanes.offer(of: node.participant.name) { $0.pingPong?.receive(payload) }
    }

    // MARK: Changes of the member table

    func report(_ change: Change) {
        let rest = node.serf.follow(change)
        defer { node.serf.carryOut(rest) }
        node.links.follow(change)
        switch change {
        case .joined(let member):
            node.joins.memberJoined(at: member.endpoint)
            node.absent.memberJoined(member.name)
            node.restarts.memberJoined(member.name)
            node.keyHolders.follow(member, isNew: true)
            node.lanes.tell(of: member.name) { $0.lanes.memberChanged(member) }
            publish(MemberEvent.joined, member, "member joined")
        case .updated(let member):
            node.keyHolders.follow(member, isNew: false)
            node.lanes.tell(of: member.name) { $0.lanes.memberChanged(member) }
            publish(MemberEvent.updated, member, "member updated")
        case .suspected(let member): publish(MemberEvent.suspected, member, "member suspected")
        case .recovered(let member): publish(MemberEvent.recovered, member, "member recovered")
        case .died(let member) where !node.serf.hasLeft(member):
            node.lanes.tell(of: member.name) { $0.lanes.memberDied(member.name) }
            publish(MemberEvent.died, member, "member dead")
        case .died(let member), .left(let member):
            if member.state == .dead { node.participant.stopLooking(for: member.name) }
            node.evidence.forget(member.name)
            node.lanes.tell(of: member.name) { $0.lanes.memberLeft(member.name) }
            publish(MemberEvent.left, member, "member left")
        case .reaped(let name):
            node.absent.memberReaped(name)
            node.keyHolders.remove(name)
            node.evidence.forget(name)
            node.lanes.tell(of: name) { $0.lanes.memberRemoved(name) }
            node.published.latestProbes.remove(name.text)
            node.logger.debug("member forgotten", metadata: ["name": "\(name)"])
        case .abandoned(let name):
            node.delegate?.receive(.abandoned(name.text))
            node.logger.info("member given up", metadata: ["name": "\(name)"])
        case .conflict(let existing, let claimant): reportConflict(existing, claimant)
        }
    }

    /// Reports that `KeyHolders` has shown or hidden a member's tags.
    func reportShownAnew(_ member: Membership.Member) {
        publish(MemberEvent.updated, member, "member updated")
    }

    /// Reports that a member which was taken for dead has left: its intent came late, or an
    /// operator has declared it.
    func reportLate(_ member: SerfMember) {
        let name = member.name
        // A member that has also sent memberlist's leave message is reported already, and a pruned
        // one is about to be removed.
        guard node.participant[name]?.state != .left, !member.isPruned else { return }
        let known = Membership.Member(
            Announcement(member.announcement),
            incarnation: node.participant[name]?.incarnation ?? member.announcement.incarnation,
            state: .left,
            since: node.loop.now
        )
        node.participant.stopLooking(for: name)
        node.lanes.synchronize()
        node.evidence.forget(name)
        publish(MemberEvent.left, known, "member left")
        node.publishAnew()
    }

    private func publish(
        _ event: (Member) -> MemberEvent,
        _ member: Membership.Member,
        _ message: Logger.Message
    ) {
        let event = event(node.shown(member))
        let isSelf = member.name == node.participant.name
        node.counters[.eventsLost] += node.subscribers.events.publish(event)
        node.delegate?.receive(.changed(event, isSelf: isSelf))
        node.logger.log(
            level: isSelf ? .debug : .info,
            message,
            metadata: [
                "name": "\(member.name)", "address": "\(event.member.address)",
                "incarnation": "\(member.incarnation.rawValue)",
            ]
        )
    }

    private func reportConflict(_ existing: Membership.Member, _ claimant: Membership.Member) {
        node.counters[.nameConflicts] += 1
        let name = existing.name
        if let last = conflictsReportedAt[name], node.loop.now - last < Self.conflictInterval {
            return
        }
        if conflictsReportedAt.count >= Self.conflictLimit { conflictsReportedAt = [:] }
        conflictsReportedAt[name] = node.loop.now
        let claim = MemberObservation.Fact.nameClaimed(from: node.zones.text(of: claimant.endpoint))
        node.evidence.report(claim, of: name, at: existing.endpoint)
        let event = MemberEvent.conflict(
            existing: node.shown(existing),
            claimant: node.shown(claimant)
        )
        node.counters[.eventsLost] += node.subscribers.events.publish(event)
        node.delegate?.receive(.changed(event, isSelf: name == node.participant.name))
        node.logger.warning(
            "two nodes have the same name; rename one of them",
            metadata: [
                "name": "\(name)", "known": "\(node.zones.text(of: existing.endpoint))",
                "other": "\(node.zones.text(of: claimant.endpoint))",
            ]
        )
        if name == node.participant.name { node.serf.voteOnName(against: claimant) }
    }

    // MARK: Probes

    /// Publishes the result of a probe that the failure detection has made.
    func probeEnded(_ report: ProbeReport) {
        node.distributions.record(report.duration, in: .probe)
        node.serf.follow(report)
        node.links.probeEnded(report)
        node.published.latestProbes.add(
            report.target.name.text,
            roundTrip: report.directAnswer?.roundTrip,
            endedAt: node.readTime()
        )
        guard let answer = report.directAnswer else { return }
        node.evidence.forget(report.target.name)
        node.distributions.record(answer.roundTrip, in: .roundTrip)
        guard node.subscribers.probes.hasReaders else { return }
        let member = node.participant[report.target.name] ?? report.target
        let reply = ProbeReply(
            member: node.shown(member),
            roundTrip: answer.roundTrip,
            payload: answer.payload
        )
        node.counters[.eventsLost] += node.subscribers.probes.publish(reply)
    }
}

/// An application's message that has reached this node.
public struct ReceivedMessage: Sendable, Equatable {
    /// The bytes that the sender sent.
    public let payload: [UInt8]
    /// The sender's `ip:port`, if the message came in a packet.
    ///
    /// Streams do not tell it.
    public let source: String?
    /// How the message travelled.
    public let path: MessagePath
    /// The name of the member that has sent it, if that is known.
    ///
    /// A lane knows its peer. For a packet, it is the member at the source address, which can be
    /// forged. A stream does not tell.
    public let sender: String?
    /// The topic that the sender has named, if any.
    public internal(set) var topic: MessageTopic?
}

/// Finds the member at the source address of a packet.
///
/// The index catches up with the member table when a message arrives.
private struct SenderIndex {
    /// Several members can have one address, as when a program takes a new name at each start.
    private var names: [Endpoint: [MemberName]] = [:]
    private var indexed = NameMap<Membership.Member>()
    private var version: UInt64?

    /// Returns the living member, or else the one that had the address last; `nil` if none has it.
    mutating func name(at endpoint: Endpoint, _ participant: borrowing Participant) -> String? {
        if exchange(&version, with: participant.tableVersion) != participant.tableVersion {
            follow(participant.directory.byName)
        }
        guard let all = names[endpoint], all.count > 1 else { return names[endpoint]?.first?.text }
        // A crashed member counts as alive until the verdict, and its successor has joined later.
        func rank(_ member: Membership.Member) -> (Int, Instant) {
            (member.state == .alive ? 2 : member.state == .suspect ? 1 : 0, member.since)
        }
        return all.compactMap { participant[$0] }.max { rank($0) < rank($1) }?.name.text
    }

    private mutating func follow(_ table: NameMap<Membership.Member>) {
        let moves = table.changes(since: indexed) { $0.endpoint == $1.endpoint }
        for (name, before, after) in moves {
            if let former = before?.endpoint {
                let rest: [MemberName] = names[former, default: []].filter { $0 != name }
                names[former] = rest.isEmpty ? nil : rest
            }
            if let after { names[after.endpoint, default: []].append(name) }
        }
        indexed = table
    }
}
