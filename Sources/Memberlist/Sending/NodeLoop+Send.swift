// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Wire

/// Sends the application's messages (protocol §17: SendReliable, SendBestEffort).
///
/// `send(_:_:)` finds the recipients and chooses how each copy travels: by lane, by a stream of its
/// own, as a packet, or within this node. `OutgoingMessage` keeps the state of the copies.
extension NodeLoop {
    /// The largest payload of one packet: the packet's size less the type byte, the checksum, the
    /// label and the encryption.
    var bestEffortLimit: Int {
        participant.settings.udpBufferSize - 1 - Checksum.headerBytes
            - framing.packetEncoder.overhead
    }

    /// Sends one message, and calls `completion` once, perhaps before this returns.
    func send(
        _ order: SendOrder,
        _ completion: @escaping (Result<[Delivery], SendError>) -> Void
    ) {
        guard order.claim?.take() ?? true else { return completion(.failure(.cancelled)) }
        let recipients: [OutgoingMessage.Recipient]
        do throws(SendError) {
            let limit = order.reliable ? WireLimits.userMessageBytes : bestEffortLimit
            guard order.payload.count <= limit else { throw .payloadTooLarge(limit: limit) }
            recipients = try self.recipients(of: order)
        } catch {
            return completion(.failure(error))
        }
        guard hasRoom(for: recipients, bytes: order.payload.count) else {
            counters.drop("relay-overloaded")
            return completion(.failure(.overloaded))
        }
        let message = OutgoingMessage(order, to: recipients, on: self) { completion(.success($0)) }
        lazy var packet = Message.user(order.payload).encoded()
        for (index, recipient) in recipients.enumerated() {
            let copy = MessageCopy(message: message, index: index)
            switch recipient.path {
            case .lane: sendByLane(copy)
            case .stream: queueForStream(copy)
            case .packet:
                counters.messages.add(.sent, .packet, .user)
                queue(
                    framing.packetEncoder.encode(packet, checksum: recipient.takesChecksum),
                    to: recipient.endpoint,
                    for: copy
                )
            case .local:
                deliver(order.payload, from: nil, by: .local)
                copy.update(.sent)
            }
        }
        dialWaiting()
        message.startTimer()
        scheduleFlush()
    }

    /// Whether the queues have room for the whole message.
    ///
    /// The full queue of one peer refuses only messages to that peer alone. In a message to
    /// several members, just the copy for that peer fails.
    private func hasRoom(for recipients: [OutgoingMessage.Recipient], bytes: Int) -> Bool {
        if recipients.count == 1 {
            switch recipients[0].path {
            case .lane: return lanes.hasRoom(bytes, for: recipients[0].name)
            case .stream where streamSends.isFull(for: recipients[0].endpoint): return false
            case .stream, .packet, .local: break
            }
        }
        let streams = recipients.count { $0.path == .stream }
        return streams == 0 || streamSends.waiting.count + streams <= StreamSends.waitingLimit
    }

    private func sendByLane(_ copy: MessageCopy) {
        guard let member = participant.member(copy.recipient.name), let peer = lanes.peer(member)
        else { return queueForStream(copy) }
        do throws(LaneSendError) {
            try peer.send(copy)
            lanes.counts.messagesSent += 1
        } catch {
            counters.drop("message-overloaded")
            copy.update(.failed, .overloaded)
        }
    }

    /// Sends copies over streams whose lane ended before it had written them.
    func sendByStream(_ copies: [MessageCopy]) {
        guard !copies.isEmpty else { return }
        for copy in copies { queueForStream(copy) }
        dialWaiting()
        scheduleFlush()
    }

    /// Completes a message whose deadline has come, and fails its copies that are not written.
    func expire(_ message: OutgoingMessage) {
        for (index, recipient) in message.recipients.enumerated() where recipient.status == .queued
        {
            let copy = MessageCopy(message: message, index: index)
            // A copy that its lane has written may still arrive, so it has not failed.
            if recipient.path == .lane, lanes.peers[recipient.name]?.withdraw(copy) != true {
                continue
            }
            copy.update(.failed, .timedOut)
            streamSends.waiting.dropFirst(for: recipient.endpoint) {
                $0.recipient.status != .queued
            }
        }
        message.complete()
    }

    /// Counts that a copy has come further than `former`.
    func count(_ delivery: Delivery, after former: DeliveryStatus) {
        guard former == .queued || delivery.failure != nil else { return }
        counters.outcomes.add(delivery)
        guard former == .queued else { return }
        guard delivery.failure == nil else { return counters[.messagesFailed] += 1 }
        counters[.messagesSent] += 1
        counters[.messageBytesSent] += UInt64(delivery.bytes)
    }

    // MARK: Recipients

    private func recipients(
        of order: SendOrder
    ) throws(SendError) -> [OutgoingMessage.Recipient] {
        guard case .named(let names) = order.recipients else {
            return otherMembers().map { recipient($0, of: order) }
        }
        var unknown: [String] = []
        var away: [String] = []
        var found: [OutgoingMessage.Recipient] = []
        var seen: Set<MemberName> = []
        for name in names where names.count == 1 || seen.insert(MemberName(name)).inserted {
            guard let member = participant.member(MemberName(name)) else {
                unknown.append(name)
                continue
            }
            switch member.state {
            case .alive, .suspect: found.append(recipient(member, of: order))
            case .dead, .left: away.append(name)
            }
        }
        guard unknown.isEmpty else { throw .unknownMembers(unknown) }
        guard away.isEmpty else { throw .membersNotAlive(away) }
        return found
    }

    private func recipient(
        _ member: Membership.Member,
        of order: SendOrder
    ) -> OutgoingMessage.Recipient {
        OutgoingMessage.Recipient(
            name: member.name,
            endpoint: member.endpoint,
            takesChecksum: member.versions.protocolMax >= 5,
            path: path(to: member, of: order)
        )
    }

    private func path(to member: Membership.Member, of order: SendOrder) -> MessagePath {
        if member.name == participant.name { return .local }
        guard order.reliable else { return .packet }
        let isSmall = order.payload.count <= LaneLimits.messageBytes
        return isSmall && lanes.carries(member) ? .lane : .stream
    }

    /// Every other member that is alive or suspect, sorted by name.
    func otherMembers() -> [Membership.Member] {
        participant.members
            .filter { ($0.state == .alive || $0.state == .suspect) && $0.name != participant.name }
            .sorted { $0.name < $1.name }
    }
}
