// SPDX-License-Identifier: Apache-2.0

import Determinism
import JSONText
import Logging
import Membership
package import Messaging
import Reactor
package import Serf
import Wire

/// Carries out what the state machines decide, and hands messages and changes to the application.
extension NodeLoop {
    /// The shortest time between two conflict events for one name.
    private static let conflictInterval = Duration.seconds(60)
    /// Names whose last conflict event is remembered; peers could make up any number of names.
    private static let conflictLimit = 1_024

    /// Carries out the outputs of `Participant`; the only switch over `Output`.
    func run(_ outputs: [Output]) {
        guard !outputs.isEmpty else { return }
        for output in outputs {
            switch output {
            case .sendPacket(let payload, let endpoint, let checksum):
                Compound.forEachType(in: payload) { counters.messages.add(.sent, .packet, $0) }
                queue(framing.packetEncoder.encode(payload, checksum: checksum), to: endpoint)
            case .openStream(let id, let endpoint, let purpose):
                openStream(id, to: endpoint, purpose)
            case .deliver(let payload, let source):
                counters[.userPacketsReceived] += 1
                deliver(payload, from: source, by: .packet)
            case .report(let change): report(change)
            case .finished(.leave):
                publishIfChanged()
                leaveEnded()
            case .finished(.updateMetadata(let request)):
                publishIfChanged()
                updates.remove(request, on: loop)?.fulfil(.success(()))
            case .finished(.broadcast(let request)): broadcastEnded(request, .sent)
            case .broadcastEnded(let request, let ending): broadcastEnded(request, ending)
            case .pingEnded(let request, let answer): pingEnded(request, answer)
            case .probed(let report): probeEnded(report)
            case .observed(let evidence): observe(evidence)
            }
        }
        scheduleFlush()
    }

    // MARK: Messages

    /// Hands a message to the application.
    ///
    /// - Parameters:
    ///   - payload: the sender's bytes.
    ///   - source: the address that a packet came from; `nil` for other paths.
    ///   - path: how the message travelled.
    ///   - sender: the name of the member at the other end of a lane; `nil` for other paths.
    ///   - acknowledgement: set if the sender keeps the message until it is acknowledged.
    func deliver(
        _ payload: [UInt8],
        from source: Endpoint?,
        by path: MessagePath,
        sender: String? = nil,
        acknowledgement: ManualAcknowledgement? = nil
    ) {
        guard !takeSerfMessage(payload, by: path) else { return }
        let name =
            switch path {
            case .local: participant.name.text
            case .packet: source.flatMap { senders.name(at: $0, participant) }
            case .stream, .lane: sender
            }
        let message = ReceivedMessage(
            payload: payload,
            source: source?.text,
            path: path,
            sender: name
        )
        counters[.eventsLost] += subscribers.messages.publish(message)
        let isGossip = path == .packet && isReadingCompound
        settings.news?(.received(message, isGossip: isGossip, acknowledgement: acknowledgement))
        if settings.announcesLeaveToSerf { serfClock.witness(userMessage: payload) }
        if let outputs = conversation?.receive(payload, at: loop.now) { converse(outputs) }
    }

    /// Carries out the outputs of the ping/pong game.
    func converse(_ outputs: [ConversationOutput]) {
        guard let transcript = settings.pingPong?.transcript else { return }
        for output in outputs {
            switch output {
            case .received(let message): transcript("received msg: \(message)")
            case .sendToAllOthers(let payload, let message):
                for member in otherMembers() {
                    let name = PrintableText.escaping(member.name.text)
                    transcript("send to \(name) msg: \(message)")
                }
                send(SendOrder(to: .everyoneElse, payload: payload)) { [logger] result in
                    guard case .success(let deliveries) = result else { return }
                    for delivery in deliveries where delivery.failure != nil {
                        logger.info(
                            "ping/pong message not sent",
                            metadata: ["to": "\(delivery.recipient)"]
                        )
                    }
                }
            // `deliver` has handed the message to the application already.
            case .inbox: break
            }
        }
        scheduleFlush()
    }

    // MARK: Changes of the member table

    private func report(_ change: Change) {
        let rest = tellSerf(change)
        defer { run(rest) }
        switch change {
        case .joined(let member):
            publish(MemberEvent.joined, member, "member joined")
            lanes.memberChanged(member)
        case .updated(let member):
            publish(MemberEvent.updated, member, "member updated")
            lanes.memberChanged(member)
        case .suspected(let member): publish(MemberEvent.suspected, member, "member suspected")
        case .recovered(let member): publish(MemberEvent.recovered, member, "member recovered")
        case .died(let member) where !hasLeft(member):
            publish(MemberEvent.died, member, "member dead")
            lanes.memberDied(member.name)
        case .died(let member), .left(let member):
            participant.stopLooking(for: member.name)
            silence.remove(member.name)
            publish(MemberEvent.left, member, "member left")
            lanes.memberLeft(member.name)
        case .reaped(let name):
            silence.remove(name)
            lanes.memberRemoved(name)
            published.latestProbes.remove(name.text)
            logger.debug("member forgotten", metadata: ["name": "\(name)"])
        case .abandoned(let name):
            settings.news?(.abandoned(name.text))
            logger.info("member given up", metadata: ["name": "\(name)"])
        case .conflict(let existing, let claimant): reportConflict(existing, claimant)
        }
    }

    /// Reports that a member which was taken for dead has left: its intent came late, or an
    /// operator has declared it.
    func reportLate(_ member: SerfMember) {
        let name = member.name
        // One that has also said memberlist's own goodbye is reported already, and one that is to
        // be forgotten is no news.
        guard participant[name]?.state != .left, !member.isPruned else { return }
        let known = Membership.Member(
            Announcement(member.announcement),
            incarnation: participant[name]?.incarnation ?? member.announcement.incarnation,
            state: .left,
            since: loop.now
        )
        participant.stopLooking(for: name)
        silence.remove(name)
        publish(MemberEvent.left, known, "member left")
        publishAnew()
    }

    private func publish(
        _ event: (Member) -> MemberEvent,
        _ member: Membership.Member,
        _ message: Logger.Message
    ) {
        let event = event(shown(member))
        let isSelf = member.name == participant.name
        counters[.eventsLost] += subscribers.events.publish(event)
        settings.news?(.changed(event, isSelf: isSelf))
        logger.log(
            level: isSelf ? .debug : .info,
            message,
            metadata: [
                "name": "\(member.name)", "address": "\(event.member.address)",
                "incarnation": "\(member.incarnation.rawValue)",
            ]
        )
    }

    private func reportConflict(_ existing: Membership.Member, _ claimant: Membership.Member) {
        counters[.nameConflicts] += 1
        let name = existing.name
        if let last = conflictsReportedAt[name], loop.now - last < Self.conflictInterval { return }
        if conflictsReportedAt.count >= Self.conflictLimit { conflictsReportedAt = [:] }
        conflictsReportedAt[name] = loop.now
        let claim = MemberObservation.Fact.nameClaimed(from: zones.text(of: claimant.endpoint))
        tell(claim, of: name, at: existing.endpoint)
        let event = MemberEvent.conflict(
            existing: shown(existing),
            claimant: shown(claimant)
        )
        counters[.eventsLost] += subscribers.events.publish(event)
        settings.news?(.changed(event, isSelf: name == participant.name))
        logger.warning(
            "two nodes have the same name; rename one of them",
            metadata: [
                "name": "\(name)", "known": "\(zones.text(of: existing.endpoint))",
                "other": "\(zones.text(of: claimant.endpoint))",
            ]
        )
        if name == participant.name { voteOnName(against: claimant.endpoint) }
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
}

/// An event for `NodeSettings.news`.
package enum NodeEvent: Sendable {
    case changed(MemberEvent, isSelf: Bool)
    /// The member of this name has been dead for `NodeSettings.reconnectTimeout`.
    case abandoned(String)
    /// The node has learnt something about a member's health; the facts that led to a change come
    /// before it.
    case observed(MemberObservation)
    /// A member of a Serf cluster has sent something to applications, or asks for something.
    case serf(SerfOutput)
    /// A message has arrived.
    ///
    /// `isGossip` is set if the message shared its packet with others, as broadcasts do: it may
    /// then be a repetition. `acknowledgement` is set if the sender keeps the message until then
    /// (`NodeSettings.acknowledgesMessages`).
    case received(ReceivedMessage, isGossip: Bool, acknowledgement: ManualAcknowledgement? = nil)
}

/// Acknowledges a message that came over a lane; any thread may do so, once.
///
/// The sender keeps the message until then. While no message is acknowledged, a lane delivers at
/// most one window of them, so the receiver never has to store more.
package struct ManualAcknowledgement: Sendable {
    /// Identifies the message among all messages of its sender.
    package let receipt: LanePosition
    /// The sender's name.
    package let peer: String
    private let node: LoopRemote

    init(_ receipt: LanePosition, of peer: String, on node: LoopRemote) {
        self.receipt = receipt
        self.peer = peer
        self.node = node
    }

    /// Says that the message, and each earlier one of its sender, is stored.
    package func acknowledge() {
        node.postToNode { [receipt, peer] in $0.lanes.accept(through: receipt, from: peer) }
    }
}

/// Finds the member at the source address of a packet.
///
/// The index is rebuilt when a message arrives after the member table has changed.
struct SenderIndex {
    private var names: [Endpoint: String] = [:]
    private var version: UInt64?

    /// Returns `nil` if no member has the address.
    mutating func name(at endpoint: Endpoint, _ participant: borrowing Participant) -> String? {
        if version != participant.tableVersion {
            version = participant.tableVersion
            names.removeAll(keepingCapacity: true)
            for member in participant.members where names[member.endpoint]?.isEmpty != false {
                names[member.endpoint] = member.name.text
            }
        }
        return names[endpoint]
    }
}
