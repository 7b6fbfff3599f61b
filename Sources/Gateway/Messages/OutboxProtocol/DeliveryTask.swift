// SPDX-License-Identifier: Apache-2.0

/// What an `OutboxDelivery` asks of its node about one recipient's messages.
///
/// All but `sendAlone` are operations of the journal.
package enum DeliveryTask: Equatable, Sendable {
    /// Reads the messages above a number that may be sent now; the answer is `messages`.
    case read(after: UInt64, limit: Int, payloadBytes: Int)
    /// Finds out when the oldest message may be sent; the answer is `nextAttempt`.
    case findNextAttempt
    /// Ends the waiting of messages; the answer is `stored`.
    case complete([OutboxMessage], Completion)
    /// Counts a failed attempt to send a message; the answer is `stored`.
    case postpone(UInt64, for: Duration)
    /// Gives a new identity to the messages from a number on; the answer is `stored`.
    case renewIdentity(from: UInt64, random: UInt64)
    /// Sends a message like one that is not durable; the answer is `sentAlone`.
    case sendAlone(OutboxMessage)

    package enum Completion: Equatable, Sendable {
        /// The recipient has confirmed their batch.
        case deliveredInBatch
        /// The recipient has confirmed the single message.
        case deliveredAlone
        /// The recipient's system has accepted it; the recipient confirms nothing.
        case sent
    }

    package enum Answer: Equatable, Sendable {
        /// Oldest first, and all of one identity.
        case messages([OutboxMessage])
        /// `nil` if no message waits.
        case nextAttempt(in: Duration?)
        case stored
        /// `nil` if the message must be sent again; the member may then get it twice.
        case sentAlone(Completion?)
        /// The journal has failed, and may recover.
        case failed
        /// The journal has failed for good.
        case closed
    }
}

/// A call that brings a batch to its recipient (docs/internals/lane-protocol.md §8).
package struct OutboxCall: Equatable, Sendable {
    package enum Method: Equatable, Sendable {
        /// `pingd.deliver`.
        case deliver
        /// `pingd.deliver-next`.
        case deliverNext(previous: BatchEnd, token: UInt64)
    }

    package let id: UInt64
    package let method: Method
    /// At least one, and all of one identity and one recipient.
    package let messages: [OutboxMessage]

    package var recipient: String { messages[0].recipient }
}

/// How an `OutboxCall` has ended.
package enum OutboxCallResult: Equatable, Sendable {
    /// The recipient has the whole batch.
    case confirmed(OutboxReply)
    /// The recipient confirms only the first messages. `highest` is `OutboxReply.highest`.
    case partly(held: Int, highest: UInt64, OutboxDelivery.Failure)
    /// The recipient has stored nothing, because the batch is not the next one.
    case outOfOrder
    /// The recipient takes no batches: it has no lanes, or is a program that embeds the library.
    case notServed
    case busy
    /// The recipient restarts, which is no failure; the driver has waited for news of it.
    case restarting
    /// Any other end; the recipient may have the batch.
    case failed
}

/// A message of the outbox that may be sent now.
package struct OutboxMessage: Equatable, Sendable {
    /// See `OutboxIdentity`.
    package var identity: UInt64
    /// Grows from message to message of this journal.
    ///
    /// With the identity it is the message's place in the stream to its recipient, so messages must
    /// be sent in this order.
    package var number: UInt64
    package var recipient: String
    /// The identifier under which the message was posted; copies for other recipients share it.
    package var message: String
    /// How often sending it has failed.
    package var attempts: Int
    package var topic: String?
    package var payload: [UInt8]
    /// Whether it has failed its checksum; the delivery gets no such message.
    package var isDamaged: Bool = false

    package init(
        identity: UInt64,
        number: UInt64,
        recipient: String,
        message: String,
        attempts: Int,
        topic: String? = nil,
        payload: [UInt8]
    ) {
        self.identity = identity
        self.number = number
        self.recipient = recipient
        self.message = message
        self.attempts = attempts
        self.topic = topic
        self.payload = payload
    }
}

extension [OutboxMessage] {
    /// The bytes of the messages in a batch.
    var batchBytes: Int { reduce(0) { $0 + 12 + ($1.topic?.utf8.count ?? 0) + $1.payload.count } }
}
