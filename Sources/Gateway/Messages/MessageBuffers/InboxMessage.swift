// SPDX-License-Identifier: Apache-2.0

package import Messaging

/// A received message.
///
/// Messages that have come together share one *segment*, so that none needs an object of its own.
/// A segment lives as long as any of its messages is kept. So only messages share one that the
/// inbox and the log both count in full, and drop in their order; then each of these queues keeps
/// at most one segment beyond its limit. A ping among other messages has room of its own, and would
/// keep them for longer.
package struct InboxMessage: Equatable, Sendable {
    /// What messages that have come together have in common.
    package struct Origin: Equatable, Sendable {
        let receivedAtUnixMilliseconds: Int64
        let sender: String?
        let carrier: MessageCarrier
        let topic: String?

        package init(
            receivedAtUnixMilliseconds: Int64,
            sender: String?,
            carrier: MessageCarrier,
            topic: String?
        ) {
            self.receivedAtUnixMilliseconds = receivedAtUnixMilliseconds
            (self.sender, self.carrier, self.topic) = (sender, carrier, topic)
        }
    }

    private final class Segment: Sendable {
        let origin: Origin
        let payloads: Payloads
        /// See `PingPongMessage.all`.
        let games: [PingPongMessage?]
        let arePings: Bool
        /// What each message counts beside its payload.
        let overhead: Int

        init(_ origin: Origin, _ payloads: Payloads, _ games: [PingPongMessage?], arePings: Bool) {
            (self.origin, self.payloads, self.games) = (origin, payloads, games)
            self.arePings = arePings
            overhead = 128 + (origin.sender?.utf8.count ?? 0) + (origin.topic?.utf8.count ?? 0)
        }
    }

    private let segment: Segment
    private let index: Int32
    private let byteCount: Int32

    private init(_ index: Int, of segment: Segment) {
        self.segment = segment
        self.index = Int32(index)
        byteCount = Int32(clamping: segment.payloads.range(at: index).count)
    }

    /// - `mayBePing`: false for a durable message, which is an application's whatever it says.
    package init(
        receivedAtUnixMilliseconds: Int64,
        sender: String?,
        carrier: MessageCarrier,
        payload: [UInt8],
        topic: String? = nil,
        mayBePing: Bool = true
    ) {
        let origin = Origin(
            receivedAtUnixMilliseconds: receivedAtUnixMilliseconds,
            sender: sender,
            carrier: carrier,
            topic: topic
        )
        self.init(payload, PingPongMessage(payload: payload), origin, mayBePing: mayBePing)
    }

    private init(_ payload: [UInt8], _ game: PingPongMessage?, _ origin: Origin, mayBePing: Bool) {
        let isPing: Bool = mayBePing && origin.topic == nil && game?.isPing == true
        let games: [PingPongMessage?] = game == nil ? [] : [game]
        self.init(0, of: Segment(origin, Payloads(payload), games, arePings: isPing))
    }

    /// Makes a message of each payload.
    ///
    /// - `countedBytes`: the largest payload that the log of events counts.
    package static func all(
        _ payloads: Payloads,
        decodedAs games: [PingPongMessage?],
        _ origin: Origin,
        countedBytes: Int
    ) -> [InboxMessage] {
        let pings: Int = origin.topic == nil ? games.count { $0?.isPing == true } : 0
        let segment = Segment(origin, payloads, games, arePings: pings > 0)
        let all: [InboxMessage] = payloads.indices.map { InboxMessage($0, of: segment) }
        guard pings == 0 || pings == all.count, all.allSatisfy({ $0.byteCount <= countedBytes })
        else {
            return all.map { InboxMessage($0.payload, $0.pingPong, origin, mayBePing: true) }
        }
        return all
    }

    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package var receivedAtUnixMilliseconds: Int64 { segment.origin.receivedAtUnixMilliseconds }
    /// The name of the sending member; `nil` if it is unknown.
    package var sender: String? { segment.origin.sender }
    package var carrier: MessageCarrier { segment.origin.carrier }
    /// A copy, unless the message has come alone.
    package var payload: [UInt8] { segment.payloads[Int(index)] }
    package var content: ArraySlice<UInt8> {
        segment.payloads.bytes[segment.payloads.range(at: Int(index))]
    }
    package var payloadBytes: Int { Int(byteCount) }
    /// The topic that the sender has named; see `TopicName`.
    package var topic: String? { segment.origin.topic }
    /// The payload as a message of the ping/pong game; `nil` for any other payload.
    package var pingPong: PingPongMessage? {
        segment.games.isEmpty ? nil : segment.games[Int(index)]
    }
    /// Whether this is a ping or a pong, and not an application's message with the same fields.
    package var isPing: Bool { segment.arePings }
    /// The memory that the message needs, roughly.
    package var size: Int { payloadBytes + segment.overhead }
    /// The bytes of all payloads that stay in memory with this message.
    var keptBytes: Int { segment.payloads.bytes.count }

    /// Whether the message has one of these topics; always true if `topics` is empty.
    package func belongs(to topics: [String]) -> Bool {
        topics.isEmpty || topic.map(topics.contains) == true
    }

    package static func == (a: InboxMessage, b: InboxMessage) -> Bool {
        a.segment.origin == b.segment.origin && a.payload == b.payload
    }
}

/// How a message reached this node.
///
/// It mirrors `MessagePath`, which is public and so must be declared in `Memberlist`.
package enum MessageCarrier: String, Sendable {
    /// Over a connection of its own.
    case stream
    case lane
    /// In a packet, alone or gossiped.
    case packet
    /// The node has sent the message to itself.
    case local
}
