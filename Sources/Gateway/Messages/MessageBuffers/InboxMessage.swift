// SPDX-License-Identifier: Apache-2.0

package import Messaging

/// A received message.
package struct InboxMessage: Equatable, Sendable {
    private struct Fields: Equatable, Sendable {
        let receivedAtUnixMilliseconds: Int64
        let sender: String?
        let carrier: MessageCarrier
        let payload: [UInt8]
        let topic: String?
        let pingPong: PingPongMessage?
    }

    /// Holds the fields, so that a copy of the message retains one object instead of each field.
    ///
    /// The inbox and the log of events both keep a message, and copy it several times on its way.
    private final class Storage: Sendable {
        let fields: Fields
        let isPing: Bool
        let size: Int

        init(_ fields: consuming Fields, mayBePing: Bool) {
            self.fields = fields
            let key = mayBePing && self.fields.topic == nil ? self.fields.pingPong?.key : nil
            isPing = key.map { $0 == "ping" || $0 == "pong" } ?? false
            let names: Int =
                (self.fields.sender?.utf8.count ?? 0) + (self.fields.topic?.utf8.count ?? 0)
            size = self.fields.payload.count + names + 128
        }
    }

    private let storage: Storage

    /// - `mayBePing`: false for a durable message, which is an application's whatever it says.
    package init(
        receivedAtUnixMilliseconds: Int64,
        sender: String?,
        carrier: MessageCarrier,
        payload: [UInt8],
        topic: String? = nil,
        mayBePing: Bool = true
    ) {
        self.init(
            receivedAtUnixMilliseconds: receivedAtUnixMilliseconds,
            sender: sender,
            carrier: carrier,
            payload: payload,
            topic: topic,
            decodedAs: PingPongMessage(payload: payload),
            mayBePing: mayBePing
        )
    }

    /// Creates a message whose payload has been through `PingPongMessage(payload:)` already.
    package init(
        receivedAtUnixMilliseconds: Int64,
        sender: String?,
        carrier: MessageCarrier,
        payload: [UInt8],
        topic: String?,
        decodedAs pingPong: PingPongMessage?,
        mayBePing: Bool = true
    ) {
        storage = Storage(
            Fields(
                receivedAtUnixMilliseconds: receivedAtUnixMilliseconds,
                sender: sender,
                carrier: carrier,
                payload: payload,
                topic: topic,
                pingPong: pingPong
            ),
            mayBePing: mayBePing
        )
    }

    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package var receivedAtUnixMilliseconds: Int64 { storage.fields.receivedAtUnixMilliseconds }
    /// The name of the sending member; `nil` if it is unknown.
    package var sender: String? { storage.fields.sender }
    package var carrier: MessageCarrier { storage.fields.carrier }
    package var payload: [UInt8] { storage.fields.payload }
    /// The size of the payload, which is not retained for that.
    package var payloadBytes: Int { storage.fields.payload.count }
    /// The topic that the sender has named; see `TopicName`.
    package var topic: String? { storage.fields.topic }
    /// The payload as a message of the ping/pong game; `nil` for any other payload.
    package var pingPong: PingPongMessage? { storage.fields.pingPong }
    /// Whether this is a ping or a pong, and not an application's message with the same fields.
    package var isPing: Bool { storage.isPing }
    /// The memory that the message needs, roughly.
    var size: Int { storage.size }

    /// Whether the message has one of these topics; always true if `topics` is empty.
    package func belongs(to topics: [String]) -> Bool {
        topics.isEmpty || topic.map(topics.contains) == true
    }

    package static func == (a: InboxMessage, b: InboxMessage) -> Bool {
        a.storage.fields == b.storage.fields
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
