// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// A message that reached the node, in `GET /messages` and in events.
package struct MessageBody: APIBody {
    /// Its number in the inbox.
    package var seq: UInt64
    /// RFC 3339 with milliseconds, UTC.
    package var receivedAt: String
    /// The member that sent the message; `nil` when the sender is not known.
    package var from: String?
    /// `stream`, `lane`, `packet` or `local`.
    package var via: String
    /// The topic that the sender has named.
    package var topic: String?
    /// Size of the payload.
    package var bytes: Int
    /// The key of a message of the ping/pong game.
    package var key: String?
    /// The value of a message of the ping/pong game.
    package var value: UInt64?
    /// The payload, when it is UTF-8.
    package var text: String?
    /// The payload; `nil` in an event whose message is too large for one: fetch that message.
    package var base64: String?

    package init(seq: UInt64, receivedAt: String, from: String?, via: String, bytes: Int) {
        self.seq = seq
        self.receivedAt = receivedAt
        self.from = from
        self.via = via
        self.bytes = bytes
    }

    /// Written by hand for speed, and because an unknown sender is `null`.
    package func write(to json: inout JSONWriter) { write(to: &json, attempt: nil) }

    /// Writes the message as one that a consumer has leased `attempt` times.
    package func write(to json: inout JSONWriter, attempt: Int?) {
        json.openObject()
        json.member("seq", seq)
        json.member("attempt", attempt)
        json.member("receivedAt", receivedAt)
        json.key("from")
        if let from { json.string(from) } else { json.null() }
        json.member("via", via)
        json.member("topic", topic)
        json.member("bytes", bytes)
        json.member("key", key)
        json.member("value", value)
        json.member("text", text)
        json.member("base64", base64)
        json.closeObject()
    }
}

/// The answer to `GET /messages`.
///
/// The API server writes it message by message: an array of bodies would hold every payload again.
package struct MessagesBody: Decodable, Equatable, Sendable {
    package var messages: [MessageBody]
    /// One more than the number to continue after.
    package var next: UInt64
    /// The number of the oldest message in the inbox; of the next message when it is empty.
    package var oldest: UInt64
    /// Whether the inbox no longer holds some of the messages that were asked for.
    package var gap: Bool
}

/// The data of a `gap` event: events that this reader has missed.
package struct GapBody: APIBody {
    /// `forgotten`, `too-slow`, `restarted` or `unknown-number`.
    package var reason: String
    /// The number of the first missing event; `nil` when it is not known.
    package var first: UInt64?
    /// The number of the last missing event; `nil` when it is not known.
    package var last: UInt64?
    /// True if the gap stands for user events that may never have reached the node.
    package var undelivered: Bool?
    /// The member that has sent these; `nil` when it is not known.
    package var from: String?

    package init(reason: String, first: UInt64? = nil, last: UInt64? = nil) {
        self.reason = reason
        self.first = first
        self.last = last
    }

    /// A gap for user events that their sender or the cluster has forgotten before they arrived.
    package init(undeliveredFrom sender: String?) {
        self.init(reason: "forgotten")
        undelivered = true
        from = sender
    }
}

/// The answer to `POST /messages/ack`.
package struct AckResultBody: APIBody {
    package var acknowledged: Int
    /// Numbers of messages that the consumer had not leased.
    package var unknown: [UInt64]

    package init(acknowledged: Int, unknown: [UInt64]) {
        self.acknowledged = acknowledged
        self.unknown = unknown
    }
}

/// The answer to `GET /messages` with `consumer`: the messages that this consumer has leased.
///
/// The API server writes it message by message, like `MessagesBody`.
package struct LeaseBody: Decodable, Equatable, Sendable {
    /// A message and how often it has been leased.
    package struct Leased: Decodable, Equatable, Sendable {
        package var message: MessageBody
        /// 1 for the first lease.
        package var attempt: Int

        private enum CodingKeys: CodingKey {
            case attempt
        }

        init(_ message: MessageBody, attempt: Int) {
            self.message = message
            self.attempt = attempt
        }

        package init(from decoder: any Decoder) throws {
            message = try MessageBody(from: decoder)
            attempt = try decoder.container(keyedBy: CodingKeys.self)
                .decode(Int.self, forKey: .attempt)
        }
    }

    package var consumer: String
    package var messages: [Leased]
    /// When the lease ends and the messages are offered again; `nil` without messages.
    package var leaseUntil: String?
    /// Messages that the consumer has not leased yet.
    package var behind: UInt64
    /// Messages that left the inbox before the consumer acknowledged them.
    package var lost: UInt64
    /// Messages that became dead letters instead of being leased again.
    package var dead: UInt64
}

/// The answer to `GET /consumers`: the named readers of the inbox.
package struct ConsumersBody: APIBody {
    package struct Consumer: APIBody {
        package var name: String
        /// The number of the first message that the consumer has not leased yet.
        package var next: UInt64
        /// Messages that the consumer has leased and not acknowledged.
        package var leased: Int
        /// Messages that the consumer has not leased yet.
        package var behind: UInt64
        /// Messages that were deleted before the consumer acknowledged them; `nil` from a node that
        /// does not say.
        package var lost: UInt64?
        /// Empty if the consumer gets all messages; `nil` from a node without topics.
        package var topics: [String]?
        /// How long messages have waited without a request of the consumer; `nil` if none waits.
        package var idleSeconds: Int?

        package init(name: String, next: UInt64, leased: Int, behind: UInt64) {
            self.name = name
            self.next = next
            self.leased = leased
            self.behind = behind
        }
    }

    package var consumers: [Consumer]

    package init(consumers: [Consumer]) { self.consumers = consumers }
}

/// The answer to `GET /messages/dead`, oldest first.
package struct DeadLettersBody: APIBody {
    package struct Letter: APIBody {
        package var number: UInt64
        package var consumer: String
        /// How often the message was leased.
        package var attempts: Int
        package var message: MessageBody
        /// True if the payload is left out, because the message has failed its check.
        package var damaged: Bool?

        package init(number: UInt64, consumer: String, attempts: Int, message: MessageBody) {
            self.number = number
            self.consumer = consumer
            self.attempts = attempts
            self.message = message
        }
    }

    package var letters: [Letter]

    package init(letters: [Letter]) { self.letters = letters }
}

/// A call that an application has leased, in the answer to `GET /rpc/next`.
///
/// `WorkerRoute` writes it: on the way of every call, it needs no second copy of the body.
package struct TakenCallBody: Decodable, Equatable, Sendable {
    /// The id to reply to; every lease of the call has a new one.
    package var id: String
    package var method: String
    /// The member that calls.
    package var from: String
    /// When the caller stops waiting, RFC 3339 with milliseconds, UTC; `nil` when it did not say.
    package var deadline: String?
    /// 1 for the first lease.
    package var attempt: Int
    /// When the lease ends, RFC 3339 with milliseconds, UTC.
    package var leaseUntil: String?
    /// Size of the body.
    package var bytes: Int
    /// The body, when it is UTF-8.
    package var text: String?
    /// The body.
    package var base64: String
}
