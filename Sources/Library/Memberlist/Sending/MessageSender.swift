// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// Sends the application's messages (protocol §17: SendReliable, SendBestEffort).
///
/// `send(_:_:)` finds the recipients and chooses how each copy travels: by lane, by a stream of its
/// own, as a packet, or within this node. `OutgoingMessage` keeps the state of the copies.
final class MessageSender {
    private unowned let node: LaneLoop
    let streams: StreamSends
    let batches: BatchSender
    let local: LocalMessages
    /// The copies whose packets are with the gossip thread, which has the socket.
    private var packets = Slots<MessageCopy>()

    init(_ node: LaneLoop) {
        self.node = node
        streams = StreamSends(node)
        batches = BatchSender(node)
        local = LocalMessages(node)
    }

    /// The largest payload of one packet: the packet's size less the type byte, the checksum, the
    /// label and the encryption.
    private var bestEffortLimit: Int {
        node.settings.udpBufferSize - 1 - Checksum.headerBytes
            - node.framing.packetEncoder.overhead
    }

    /// Sends one message, and calls `completion` once, on any traffic thread, perhaps at once.
    func send(
        _ outgoing: MessageRequest,
        _ completion: @escaping @Sendable (Result<[Delivery], SendError>) -> Void
    ) {
        guard outgoing.claim?.take() ?? true else { return completion(.failure(.cancelled)) }
        let members: [Membership.Member]
        do throws(SendError) {
            try checkSize(
                of: outgoing.payload,
                reliable: outgoing.reliable,
                hasTopic: outgoing.topic != nil
            )
            members = try self.members(of: outgoing.recipients)
        } catch {
            return completion(.failure(error))
        }
        guard members.allSatisfy({ node.owns($0.name) }) else {
            return SplitMessage.send(outgoing, to: members, by: node.threads) {
                completion(.success($0))
            }
        }
        let recipients: [OutgoingMessage.Recipient] = recipients(members, of: outgoing)
        guard hasRoom(for: recipients, bytes: outgoing.payload.count) else {
            node.counters.drop("relay-overloaded")
            return completion(.failure(.overloaded))
        }
        start(outgoing, to: recipients) { completion(.success($0)) }
    }

    /// Sends this thread's copies of a message that was checked; without room, they fail.
    func send(
        _ outgoing: MessageRequest,
        to members: [Membership.Member],
        _ completion: @escaping ([Delivery]) -> Void
    ) {
        let recipients: [OutgoingMessage.Recipient] = recipients(members, of: outgoing)
        guard !hasRoom(for: recipients, bytes: outgoing.payload.count) else {
            return start(outgoing, to: recipients, completion)
        }
        node.counters.drop("message-overloaded")
        let message = OutgoingMessage(outgoing, to: recipients, on: node, completion)
        for index in recipients.indices {
            MessageCopy(message: message, index: index).update(.failed, .overloaded)
        }
    }

    /// Fails what is not sent and is on no lane, because the node shuts down.
    func shutDown() {
        local.shutDown()
        batches.shutDown()
        streams.shutDown()
        for copy in packets.all { copy.message.abandon() }
    }

    func checkSize(of payload: [UInt8], reliable: Bool, hasTopic: Bool) throws(SendError) {
        let reliableLimit: Int = hasTopic ? LaneLimits.messageBytes : WireLimits.userMessageBytes
        let limit: Int = reliable ? reliableLimit : bestEffortLimit
        guard payload.count <= limit else { throw .payloadTooLarge(limit: limit) }
    }

    /// Hands each copy of a message that was checked to its path.
    func start(
        _ outgoing: MessageRequest,
        to recipients: [OutgoingMessage.Recipient],
        _ completion: @escaping ([Delivery]) -> Void
    ) {
        let message = OutgoingMessage(outgoing, to: recipients, on: node, completion)
        lazy var packet = Message.user(outgoing.payload).encoded()
        for (index, recipient) in recipients.enumerated() {
            let copy = MessageCopy(message: message, index: index)
            switch recipient.path {
            case .lane: sendByLane(copy)
            case .stream: streams.queue(copy)
            case .packet: send(packet, as: copy)
            case .local:
                let topic: MessageTopic? = outgoing.topic.map(MessageTopic.init(checked:))
                let own: ReceivedMessage = local.message(outgoing.payload, topic: topic)
                let (status, failure) = local.deliver([own]) { copy.update($0, $1) }
                copy.update(status, failure)
            }
        }
        streams.dialWaiting()
        message.startTimer()
    }

    /// Whether the queues have room for the whole message.
    ///
    /// The full queue of one peer refuses only messages to that peer alone. In a message to
    /// several members, just the copy for that peer fails.
    func hasRoom(for recipients: [OutgoingMessage.Recipient], bytes: Int) -> Bool {
        if recipients.count == 1 {
            switch recipients[0].path {
            case .lane: return node.lanes.hasRoom(bytes, for: recipients[0].name)
            case .stream where streams.isFull(for: recipients[0].endpoint): return false
            case .stream, .packet, .local: break
            }
        }
        let copies = recipients.count { $0.path == .stream }
        return copies == 0 || streams.waitingCopies + copies <= StreamSends.waitingLimit
    }

    private func send(_ packet: [UInt8], as copy: MessageCopy) {
        let recipient: OutgoingMessage.Recipient = copy.recipient
        let bytes = node.framing.packetEncoder.encode(packet, checksum: recipient.takesChecksum)
        node.counters.messages.add(.sent, .packet, .user)
        let slot: Int = packets.insert(copy)
        let result = PacketResult(ifNodeEnds: .stopped) { [remote = node.loop.remote] failure in
            remote.postToLanes {
                $0.sender.packets.remove(at: slot)?.update(
                    failure == nil ? .sent : .failed,
                    failure
                )
            }
        }
        node.tellGossip { node in
            node.packets.queue(bytes, to: recipient.endpoint, for: result)
            node.scheduleFlush()
        }
    }

    private func sendByLane(_ copy: MessageCopy) {
        guard let member = node.members[copy.recipient.name],
            let peer = node.lanes.peer(member)
        else { return streams.queue(copy) }
        do throws(LaneSendError) {
            try peer.send(copy)
            node.lanes.counts.messagesSent += 1
        } catch {
            node.counters.drop("message-overloaded")
            copy.update(.failed, .overloaded)
        }
    }

    /// Sends copies over streams whose lane ended before it had written them.
    func sendByStream(_ copies: [MessageCopy]) {
        guard !copies.isEmpty else { return }
        for copy in copies { streams.queue(copy) }
        streams.dialWaiting()
    }

    /// Completes a message whose deadline has come, and fails its copies that are not written.
    func expire(_ message: OutgoingMessage) {
        for (index, recipient) in message.recipients.enumerated() where recipient.status == .queued
        {
            let copy = MessageCopy(message: message, index: index)
            // A copy that its lane has written may still arrive, so it has not failed.
            let peer = recipient.path == .lane ? node.lanes.peers[recipient.name] : nil
            if recipient.path == .lane, peer?.withdraw(copy) != true { continue }
            copy.update(.failed, peer?.isRefused == true ? .connectionRefused : .timedOut)
            streams.dropFailedCopies(for: recipient.endpoint)
        }
        message.complete()
    }

    /// Counts that a copy has come further than `former`.
    func count(_ delivery: Delivery, after former: DeliveryStatus) {
        guard former == .queued || delivery.failure != nil else { return }
        node.counters.outcomes.add(delivery)
        guard former == .queued else { return }
        guard delivery.failure == nil else { return node.counters[.messagesFailed] += 1 }
        node.counters[.messagesSent] += 1
        node.counters[.messageBytesSent] += UInt64(delivery.bytes)
    }

    /// Counts copies that were queued and are sent now, with the bytes of all.
    func count(sent copies: Int, bytes: Int, by path: MessagePath) {
        node.counters.outcomes.add(sent: copies, by: path)
        node.counters[.messagesSent] += UInt64(copies)
        node.counters[.messageBytesSent] += UInt64(bytes)
    }

    /// Queues a broadcast for those of the members that belong to this thread, or for none of them.
    ///
    /// Returns how many get no copy for lack of room.
    func broadcast(_ payload: [UInt8], to members: [Membership.Member]) -> Int {
        let own: [Membership.Member] = members.filter { node.owns($0.name) }
        var outgoing = MessageRequest(to: .everyoneElse, payload: payload)
        outgoing.timeout = Self.broadcastTimeout
        let recipients: [OutgoingMessage.Recipient] = recipients(own, of: outgoing)
        guard own.allSatisfy({ node.lanes.hasRoom(payload.count, for: $0.name) }),
            hasRoom(for: recipients, bytes: payload.count)
        else { return own.count }
        start(outgoing, to: recipients) { _ in }
        return 0
    }

    /// How long a lane keeps trying; longer than a member may be silent and still count as alive.
    private static let broadcastTimeout = Duration.seconds(60)

    // MARK: Recipients

    private func recipients(_ members: [Membership.Member], of outgoing: MessageRequest)
        -> [OutgoingMessage.Recipient]
    {
        members.map { recipient($0, bytes: outgoing.payload.count, reliable: outgoing.reliable) }
    }

    private func members(of recipients: Recipients) throws(SendError) -> [Membership.Member] {
        guard case .named(let names) = recipients else { return node.members.others }
        return try members(named: names) { $0 }
    }

    /// Transforms each named member once; throws unless all take messages.
    func members<Value>(
        named names: [String],
        _ transform: (Membership.Member) -> Value
    ) throws(SendError) -> [Value] {
        var unknown: [String] = []
        var away: [String] = []
        var found: [Value] = []
        var seen: Set<MemberName> = []
        for name in names where names.count == 1 || seen.insert(MemberName(name)).inserted {
            guard let member = node.members[MemberName(name)] else {
                unknown.append(name)
                continue
            }
            if node.isAddressable(member) {
                found.append(transform(member))
            } else {
                away.append(name)
            }
        }
        guard unknown.isEmpty else { throw .unknownMembers(unknown) }
        guard away.isEmpty else { throw .membersNotAlive(away) }
        return found
    }

    func recipient(
        _ member: Membership.Member,
        bytes: Int,
        reliable: Bool
    ) -> OutgoingMessage.Recipient {
        let path: MessagePath = path(to: member, bytes: bytes, reliable: reliable)
        return OutgoingMessage.Recipient(
            name: member.name,
            endpoint: member.endpoint,
            takesChecksum: member.versions.protocolMax >= 5,
            confirmsLocally: path == .local && local.areConfirmed,
            path: path
        )
    }

    private func path(to member: Membership.Member, bytes: Int, reliable: Bool) -> MessagePath {
        if member.name == node.name { return .local }
        guard reliable else { return .packet }
        return bytes <= LaneLimits.messageBytes && node.lanes.carries(member) ? .lane : .stream
    }
}
