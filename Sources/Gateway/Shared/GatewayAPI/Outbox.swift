// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /outbox`: the durable messages that wait at a node.
package struct OutboxBody: APIBody {
    /// What waits for one member.
    package struct Recipient: APIBody {
        package var name: String
        package var messages: Int
        /// The size that counts against the limit.
        package var bytes: Int
        /// How long the oldest message has waited.
        package var ageSeconds: Int
        /// When the oldest message expires, RFC 3339 with milliseconds, UTC; or `never`.
        package var expiresAt: String
        /// The raw value of an `OutboxReason`.
        package var reason: String

        package init(
            name: String,
            messages: Int,
            bytes: Int,
            ageSeconds: Int,
            expiresAt: String,
            reason: OutboxReason
        ) {
            self.name = name
            self.messages = messages
            self.bytes = bytes
            self.ageSeconds = ageSeconds
            self.expiresAt = expiresAt
            self.reason = reason.rawValue
        }
    }

    /// The end of a message without a `ttl`, as RFC 5280 §4.1.2.5 has it for certificates.
    package static let never: String = "9999-12-31T23:59:59.000Z"

    /// The copies for all recipients.
    package var messages: Int
    package var bytes: Int
    /// Sorted by name.
    package var recipients: [Recipient]
    /// With `to`: the copies that follow their key.
    package var following: Int?
    package var followingBytes: Int?

    package init(messages: Int, bytes: Int, recipients: [Recipient]) {
        self.messages = messages
        self.bytes = bytes
        self.recipients = recipients
    }
}

/// Why durable messages wait in the outbox.
package enum OutboxReason: String, CaseIterable, Sendable {
    case sending
    case memberAway = "member-away"
    case inboxFull = "inbox-full"
    case unread
    case notConfirmed = "not-confirmed"

    /// For people, without a full stop.
    package var sentence: String {
        switch self {
        case .sending: "the member is still receiving them"
        case .memberAway: "the member is dead or has left"
        case .inboxFull: "the member's inbox is full of messages that wait for their reader"
        case .unread: "the member has no data directory, and no program has read them there"
        case .notConfirmed: "the member does not confirm them"
        }
    }
}

/// The answer to `DELETE /outbox/{name}`, and a part of that to `POST /members/{name}/forget`.
package struct CancelledBody: APIBody {
    /// The node whose outbox had the messages.
    package var node: String
    package var messages: Int
    package var bytes: Int

    package init(node: String, messages: Int, bytes: Int) {
        self.node = node
        self.messages = messages
        self.bytes = bytes
    }
}
