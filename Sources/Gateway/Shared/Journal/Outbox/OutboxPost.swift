// SPDX-License-Identifier: Apache-2.0

/// A message that is put into the outbox.
package struct OutboxPost: Equatable, Sendable {
    package let payload: [UInt8]
    package let topic: String?
    package let recipients: [String]
    /// The identifier that its copies share.
    package let message: String
    /// `nil` if it waits for as long as its recipient may come back.
    package let ttl: Duration?
    /// How the recipient was chosen, if the message may get another one (`FollowingMessage`).
    package let following: String?
    let checksum: UInt32

    package init(
        _ payload: [UInt8],
        topic: String? = nil,
        to recipients: [String],
        as message: String,
        ttl: Duration?,
        following: String? = nil
    ) {
        self.following = following
        self.topic = topic
        self.payload = payload
        self.recipients = recipients
        self.message = message
        self.ttl = ttl
        checksum = MessageChecksum(topic: topic).of(payload[...], seal: Seal.of(message: message))
    }

    /// The column `ends` of a message without a `ttl`.
    static let never: Int64 = .max

    /// Bytes that a copy counts for: its fields and 64 for the row.
    func size(for recipient: String) -> Int {
        payload.count + recipient.utf8.count + (following?.utf8.count ?? 0)
            + (topic?.utf8.count ?? 0) + 64
    }

    /// The copies of these messages for each recipient.
    static func amounts(of posts: [OutboxPost]) -> [RecipientName: WaitingAmount] {
        var amounts: [RecipientName: WaitingAmount] = [:]
        for post in posts {
            for name in post.recipients {
                let copy = WaitingAmount(
                    oneOf: post.size(for: name),
                    isFollowing: post.following != nil
                )
                amounts[RecipientName(name), default: WaitingAmount()] += copy
            }
        }
        return amounts
    }
}

/// The answer to a message that is put into the outbox.
package enum OutboxAnswer: Equatable, Sendable {
    /// Its copies are stored under these consecutive numbers, one for each recipient.
    ///
    /// The copies for the recipients that are `refused` have failed.
    case waiting(numbers: Range<UInt64>, refused: Set<String> = [])
    /// The outbox has no room for more of this recipient's messages, and nothing is stored.
    case full(for: String, holding: Amount)
}

/// One recipient's copy of a message of the outbox, without its payload.
package struct OutboxCopy: Equatable, Sendable {
    /// See `OutboxMessage.number`.
    package let number: UInt64
    package let recipient: String
    /// The identifier under which the message was posted.
    package let message: String
    /// The length of the payload, also after the payload is deleted.
    package let bytes: Int
    package internal(set) var status: OutboxStatus
}

/// How far a message of the outbox has come; stored as the number.
package enum OutboxStatus: Int, Sendable {
    case waiting = 0
    /// The recipient has confirmed it.
    case delivered = 1
    /// Its time was over before the recipient confirmed it.
    case expired = 2
    /// It was given up for another reason.
    case failed = 3
    /// The recipient's system has accepted it; the recipient is a member that confirms nothing.
    case sent = 4
    /// An operator has cancelled it, or has had its recipient forgotten.
    case cancelled = 5
    /// Its recipient was away, and had a full share of the outbox.
    case refused = 6
    /// It has failed its checksum.
    case damaged = 7
}
