// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Wire

/// Gossips an application's messages in the same packets as membership messages (protocol §12.3,
/// `GetBroadcasts`).
extension Participant {
    /// Queues an application's bytes to be gossiped to random members.
    ///
    /// They are sent as often as a membership message. Receivers do not forward them, so in a
    /// cluster with more members than that some get none, unless the applications broadcast what is
    /// new to them.
    ///
    /// `.broadcastEnded` follows with `request`. A queued broadcast of the same `name` is replaced;
    /// `nil` is no name.
    package mutating func broadcast(
        _ payload: [UInt8],
        name: MemberName? = nil,
        for request: RequestID
    ) throws(BroadcastRefusal) -> [Output] {
        let limit = broadcastLimit
        guard payload.count <= limit else {
            throw .payloadTooLong(bytes: payload.count, limit: limit)
        }
        guard table.hasActivePeers else { throw .noReceivers }
        let replaces = name.map { userQueue[about: $0] != nil } ?? false
        guard replaces || userQueue.count < settings.maximumUserBroadcasts else {
            statistics.droppedBroadcastsQueueFull += 1
            throw .queueFull(limit: settings.maximumUserBroadcasts)
        }
        let broadcast = Broadcast(
            bytes: Message.user(payload).encoded(),
            subject: name,
            operation: .broadcast(request)
        )
        statistics.userBroadcasts += 1
        if let older = userQueue.submit(broadcast) { end(older, .replaced) }
        return drain()
    }

    /// The longest payload that a broadcast may have: what one packet carries beside the type
    /// byte, the head of a compound, the checksum, the label and the encryption.
    ///
    /// Without gossip, broadcasts are only sent along with pings and acks, so a ping is deducted.
    package var broadcastLimit: Int {
        let space = longestBroadcast - Self.typeBytes
        guard !gossipTicker.isOn else { return max(0, space) }
        let ping = Compound.partOverheadBytes + Self.pingBytes + name.text.utf8.count
        return max(0, space - ping)
    }

    private static let typeBytes = 1
    /// A ping without the sender's name, to a member whose name has up to 256 bytes (protocol §4).
    private static let pingBytes = 336

    /// Takes the next broadcasts of both queues for a packet; `BroadcastFairness` orders them.
    mutating func dequeueBroadcasts(
        budget: Int,
        atMost limit: Int,
        in carrier: BroadcastFairness.Carrier
    ) -> [[UInt8]] {
        guard !userQueue.isEmpty else {
            return dequeueMembershipBroadcasts(budget: budget, atMost: limit)
        }
        guard !queue.isEmpty else { return dequeueUserBroadcasts(budget: budget, atMost: limit) }
        let usersFirst = fairness.usersGoFirst(in: carrier)
        let first =
            usersFirst
            ? dequeueUserBroadcasts(budget: budget, atMost: limit)
            : dequeueMembershipBroadcasts(budget: budget, atMost: limit)
        let left = budget - first.reduce(0) { $0 + $1.count + Compound.partOverheadBytes }
        let room = limit - first.count
        let second =
            usersFirst
            ? dequeueMembershipBroadcasts(budget: left, atMost: room)
            : dequeueUserBroadcasts(budget: left, atMost: room)
        return first + second
    }

    private mutating func dequeueUserBroadcasts(budget: Int, atMost limit: Int) -> [[UInt8]] {
        let (messages, finished) = userQueue.take(
            budget: budget,
            overhead: Compound.partOverheadBytes,
            atMost: limit,
            transmitLimit: transmitLimit
        )
        for broadcast in finished { end(broadcast, .sent) }
        return messages
    }

    private mutating func end(_ broadcast: Broadcast, _ ending: BroadcastEnding) {
        guard case .broadcast(let request)? = broadcast.operation else { return }
        outputs.append(.broadcastEnded(request, ending))
    }

    /// Sets how many bytes framing adds to every packet from now on (protocol §5.7), and drops
    /// the broadcasts that have become too long for any packet.
    package mutating func setPacketOverhead(_ bytes: Int) -> [Output] {
        settings.packetOverhead = bytes
        for broadcast in queue.remove(longerThan: longestBroadcast) {
            statistics.droppedOversizeBroadcasts += 1
            if let operation = broadcast.operation { complete(operation) }
        }
        for broadcast in userQueue.remove(longerThan: broadcastLimit + Self.typeBytes) {
            statistics.droppedOversizeBroadcasts += 1
            end(broadcast, .tooLong)
        }
        return drain()
    }
}

/// Decides which queue fills a packet first when membership messages and user broadcasts wait.
///
/// Of every four such packets, membership messages go first into three and user broadcasts into
/// one; the other queue gets the space that is left. So a flood in one queue leaves the other at
/// least every fourth packet, even for a message that needs a whole packet. memberlist always
/// takes membership messages first, and user broadcasts may wait for ever.
///
/// Gossip packets and piggybacking ones are counted apart: a broadcast that needs a whole packet
/// would gain nothing from a turn in a packet with less space.
struct BroadcastFairness: Equatable, Sendable {
    enum Carrier: Sendable {
        /// A packet of nothing but broadcasts.
        case gossip
        /// A ping, an ack or the like, with the broadcasts that fit beside it.
        case piggyback
    }

    /// User broadcasts have priority in every fourth packet.
    static let length = 4

    private var gossiped = 0
    private var piggybacked = 0

    /// Whether user broadcasts go first into the next packet of this kind.
    mutating func usersGoFirst(in carrier: Carrier) -> Bool {
        switch carrier {
        case .gossip: Self.step(&gossiped)
        case .piggyback: Self.step(&piggybacked)
        }
    }

    private static func step(_ count: inout Int) -> Bool {
        count = (count + 1) % length
        return count == 0
    }
}

/// Why a user broadcast has left the queue.
package enum BroadcastEnding: Equatable, Sendable {
    /// It was sent to random members as often as any broadcast is (protocol §12.1).
    case sent
    /// A newer broadcast of the same name took its place.
    case replaced
    /// Framing adds more bytes than when it was queued, and no packet can carry it any more.
    case tooLong
}

/// Why a user broadcast was not queued.
package enum BroadcastRefusal: Error, Equatable, Sendable {
    /// No packet can carry the payload; see `Participant.broadcastLimit`.
    case payloadTooLong(bytes: Int, limit: Int)
    /// `MembershipSettings.maximumUserBroadcasts` are queued already.
    case queueFull(limit: Int)
    /// No other member is alive or suspect.
    case noReceivers
}
