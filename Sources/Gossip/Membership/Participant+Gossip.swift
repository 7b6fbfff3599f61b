// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Gossips queued broadcasts, and assembles every packet (protocol §5.7, §12).
extension Participant {
    // MARK: Queueing

    /// Queues an encoded suspect or dead message about `subject`.
    mutating func enqueueBroadcast(
        _ message: [UInt8],
        about subject: MemberName,
        for operation: Operation? = nil
    ) {
        enqueue(Broadcast(bytes: message, subject: subject, operation: operation))
    }

    /// Queues an alive message.
    mutating func enqueueBroadcast(_ announcement: Announcement, for operation: Operation? = nil) {
        guard let operation else { return enqueue(.announcement(announcement)) }
        enqueueBroadcast(announcement.encoded, about: announcement.alive.node, for: operation)
    }

    private mutating func enqueue(_ broadcast: Broadcast) {
        let operation = broadcast.operation
        guard broadcast.bytes.count <= longestBroadcast else {
            // No packet could carry it, so it would stay in the queue for ever.
            statistics.droppedOversizeBroadcasts += 1
            if let operation { complete(operation) }
            return
        }
        guard let replaced = queue.submit(broadcast)?.operation, replaced != operation else {
            return
        }
        complete(replaced)
    }

    /// Reports that a leave or an update has been sent as often as it will be (protocol §14).
    mutating func complete(_ operation: Operation) {
        if operation == .leave { leaveFinished = true }
        outputs.append(.finished(operation))
    }

    // MARK: Gossip

    /// Sends queued broadcasts to a few random members (protocol §12.4).
    mutating func gossip(at now: Instant) {
        guard hasBroadcasts else { return }
        statistics.gossipRounds += 1
        let gossipToTheDeadTime = settings.gossipToTheDeadTime
        let isAllAlive = table.isAllAlive
        let receivers = pickMembers(settings.gossipNodes) { table, slot in
            if isAllAlive { return true }
            return switch table.state(slot) {
            case .alive, .suspect: true
            case .dead: now - table[slot].since <= gossipToTheDeadTime
            case .left: false
            }
        }
        for slot in receivers {
            let receiver = table[slot]
            if checkAddress(of: receiver, at: now) { continue }
            let space = packetSpace(checksum: takesChecksums(receiver)) - Compound.headerBytes
            guard let packet = gossipPacket(budget: space) else { return }
            sendPlain(packet, to: receiver)
        }
    }

    /// A packet of the next broadcasts; `nil` if no broadcast fits.
    ///
    /// A single message is sent without a compound, unless it is a user message: a bare user
    /// message looks like one sent best effort, so the receiver would not filter out the copies
    /// that other members gossip to it.
    private mutating func gossipPacket(budget: Int) -> [UInt8]? {
        let messages = dequeueBroadcasts(
            budget: budget,
            atMost: Compound.maximumParts,
            in: .gossip
        )
        guard messages.count == 1, messages[0].first != MessageType.user.rawValue else {
            return messages.isEmpty ? nil : Compound.encode(messages)
        }
        return messages[0]
    }

    private var hasBroadcasts: Bool { !queue.isEmpty || !userQueue.isEmpty }

    /// How often each message is sent (protocol §12.1).
    package var transmitLimit: Int {
        // One round reaches all members of a smaller cluster, even if a probe has taken a copy.
        let needsMore = table.count - 1 > min(settings.gossipNodes, settings.retransmitMult - 1)
        return RetransmitLimit.of(
            members: table.count,
            multiplier: settings.retransmitMult,
            leastDigits: needsMore ? settings.leastRetransmitDigits : 1
        )
    }

    /// Changes `MembershipSettings.leastRetransmitDigits` while the node runs.
    package mutating func setLeastRetransmitDigits(_ digits: Int) {
        settings.leastRetransmitDigits = digits
    }

    /// Takes the next membership messages for a packet.
    mutating func dequeueMembershipBroadcasts(budget: Int, atMost limit: Int) -> [[UInt8]] {
        let (messages, finished) = queue.take(
            budget: budget,
            overhead: Compound.partOverheadBytes,
            atMost: limit,
            transmitLimit: transmitLimit
        )
        for operation in finished.compactMap(\.operation) { complete(operation) }
        return messages
    }

    // MARK: Packets

    /// Sends a message to a member, with as many broadcasts as still fit into the packet.
    mutating func send(_ message: [UInt8], to member: Member) {
        let checksum = takesChecksums(member)
        let payload = withBroadcasts(message, for: member.name, checksum: checksum)
        outputs.append(.sendPacket(payload: payload, to: member.endpoint, checksum: checksum))
    }

    /// Sends a message to an endpoint, which may be that of the member called `name`.
    mutating func send(_ message: [UInt8], to endpoint: Endpoint, of name: MemberName) {
        let checksum = table[name].map { $0.endpoint == endpoint && takesChecksums($0) } ?? false
        let payload = withBroadcasts(message, for: name, checksum: checksum)
        outputs.append(.sendPacket(payload: payload, to: endpoint, checksum: checksum))
    }

    /// Sends a packet without adding broadcasts.
    mutating func sendPlain(_ payload: [UInt8], to member: Member) {
        outputs.append(
            .sendPacket(payload: payload, to: member.endpoint, checksum: takesChecksums(member))
        )
    }

    private func takesChecksums(_ member: Member) -> Bool { member.versions.protocolMax >= 5 }

    /// Bytes for a message or a compound in one packet (protocol §5.7), the checksum deducted.
    private func packetSpace(checksum: Bool) -> Int {
        settings.udpBufferSize - settings.packetOverhead - (checksum ? Checksum.headerBytes : 0)
    }

    /// Bytes of the longest broadcast that fits into a gossip packet (protocol §12.1, §12.4).
    var longestBroadcast: Int {
        packetSpace(checksum: true) - Compound.headerBytes - Compound.partOverheadBytes
    }

    private mutating func withBroadcasts(
        _ message: [UInt8],
        for receiver: MemberName,
        checksum: Bool
    ) -> [UInt8] {
        guard hasBroadcasts, !strangers.contains(receiver) else { return message }
        let space =
            packetSpace(checksum: checksum) - Compound.headerBytes - Compound.partOverheadBytes
            - message.count
        let broadcasts = dequeueBroadcasts(
            budget: space,
            atMost: Compound.maximumParts - 1,
            in: .piggyback
        )
        return broadcasts.isEmpty ? message : Compound.encode([message] + broadcasts)
    }

    // MARK: Random members

    /// Picks up to `wanted` random members that `accepts`, never this node (protocol §11.5).
    ///
    /// Returns their slots. `accepts` decides by the slot, too: a copy of the member would cost a
    /// cache miss for each one that is drawn.
    mutating func pickMembers(
        _ wanted: Int,
        where accepts: (borrowing MemberTable, Int) -> Bool
    ) -> [Int] {
        guard wanted > 0, table.count > 1 else { return [] }
        var picked: [Int] = []
        if table.count < 3 * wanted {
            var slots = Array(table.members.indices)
            slots.shuffle(using: &random)
            for slot in slots {
                guard isEligible(slot), accepts(table, slot) else { continue }
                picked.append(slot)
                if picked.count == wanted { break }
            }
            return picked
        }
        for _ in 0..<(3 * table.count) {
            let slot = random.index(below: table.count)
            guard isEligible(slot), !picked.contains(slot), accepts(table, slot) else {
                continue
            }
            picked.append(slot)
            if picked.count == wanted { break }
        }
        return picked
    }

    /// Whether the slot has another member, whose address is not known to be a stranger's.
    private func isEligible(_ slot: Int) -> Bool {
        slot != MemberTable.localSlot
            && (strangers.isEmpty || !strangers.contains(table[slot].name))
    }
}

/// How often one broadcast is sent before it leaves the queue (protocol §12.1).
enum RetransmitLimit {
    /// `multiplier` times the decimal digits of `members`, but at least `leastDigits` times; 0 for
    /// an empty table.
    static func of(members: Int, multiplier: Int, leastDigits: Int = 1) -> Int {
        guard members > 0 else { return 0 }
        var digits = 0
        var reach = 1
        // The smallest power of ten that is at least members + 1.
        while reach <= members {
            digits += 1
            let (next, overflow) = reach.multipliedReportingOverflow(by: 10)
            if overflow { break }
            reach = next
        }
        return multiplier * max(digits, leastDigits)
    }
}
