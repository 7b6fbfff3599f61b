// SPDX-License-Identifier: Apache-2.0

/// Durable messages that wait for their recipients.
///
/// `POST /send` posts them, and `Gateway/Outbox/Outbox` delivers them.
extension JournalOperation {
    /// Stores a message for each of its recipients until it is delivered or `ttl` is over; all
    /// copies or none.
    package static func post(
        _ payload: [UInt8],
        to recipients: [String],
        as message: String,
        ttl: Duration
    ) -> Self where Answer == OutboxAnswer {
        post([OutboxPost(payload, to: recipients, as: message, ttl: ttl)])
    }

    /// Stores several messages in their order, all of them or none.
    package static func post(_ posts: [OutboxPost]) -> Self where Answer == OutboxAnswer {
        let copies = posts.reduce(0) { $0 + $1.recipients.count }
        let bytes = posts.reduce(0) { sum, post in
            post.recipients.reduce(sum) { $0 + post.size(for: $1) }
        }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            let state = journal.state
            guard state.outboxMessages + copies <= journal.limits.outboxMessages,
                state.outboxBytes + bytes <= journal.limits.outboxBytes
            else { return .full(messages: state.outboxMessages, bytes: state.outboxBytes) }
            try journal.insert(posts)
            journal.state.outboxNext += UInt64(copies)
            journal.state.outboxMessages += copies
            journal.state.outboxBytes += bytes
            return .waiting(numbers: Array(state.outboxNext..<journal.state.outboxNext))
        }
    }

    /// Returns what may be sent to a recipient now, oldest first.
    ///
    /// The answer is empty until the oldest message is due: a recipient that gets a younger message
    /// first takes the older one for a repetition. It ends after `limit` messages, with the message
    /// whose payload reaches `payloadBytes`, or before a message of another identity.
    package static func due(for recipient: String, limit: Int, payloadBytes: Int) -> Self
    where Answer == [OutboxMessage] {
        .reading { journal throws(StorageFailure) in
            var messages: [OutboxMessage] = []
            var room = payloadBytes
            var (identity, end): (UInt64, UInt64) = (0, 0)
            guard limit > 0, room > 0 else { return [] }
            try journal.connection.scan(
                """
                SELECT number, attempts, due, ends, payload, message FROM outbox
                WHERE recipient = ? AND fate = 0 ORDER BY number
                """,
                [.name(recipient)]
            ) { row throws(StorageFailure) in
                // Skips a message whose time is over; `expire` changes its status.
                guard try row.integer(3) > journal.now else { return true }
                guard try row.integer(2) <= journal.now else { return false }
                let (number, payload) = (try row.number(0), try row.bytes(4))
                if messages.isEmpty { (identity, end) = try journal.identity(of: number) }
                guard number < end else { return false }
                messages.append(
                    OutboxMessage(
                        identity: identity,
                        number: number,
                        recipient: recipient,
                        message: try row.name(5),
                        attempts: try row.count(1),
                        payload: payload
                    )
                )
                room -= payload.count
                return messages.count < limit && room > 0
            }
            return messages
        }
    }

    /// Returns how long until the oldest message for a recipient may be sent; `nil` if none waits.
    package static func timeToNextAttempt(for recipient: String) -> Self
    where Answer == Duration? {
        .reading { journal throws(StorageFailure) in
            let row = try journal.connection.row(
                """
                SELECT due FROM outbox
                WHERE recipient = ? AND fate = 0 AND ends > ? ORDER BY number LIMIT 1
                """,
                [.name(recipient), .integer(journal.now)]
            )
            guard let row else { return nil }
            return .milliseconds(max(0, try row.integer(0) - journal.now))
        }
    }

    /// Returns the recipients of waiting messages, sorted by name, after the given name.
    package static func recipients(after name: String = "", limit: Int) -> Self
    where Answer == [String] {
        .reading { journal throws(StorageFailure) in
            var names: [String] = []
            let rows = try journal.connection.rows(
                """
                SELECT DISTINCT recipient FROM outbox
                WHERE fate = 0 AND recipient > ? ORDER BY recipient LIMIT ?
                """,
                [.name(name), .count(max(0, limit))]
            )
            for row in rows { names.append(try row.name(0)) }
            return names
        }
    }

    /// Counts a failed attempt to send a message, which is due again after `wait`.
    ///
    /// False if the message does not wait.
    package static func postpone(_ number: UInt64, for wait: Duration) -> Self
    where Answer == Bool {
        .writing { journal throws(StorageFailure) in
            try journal.connection.run(
                "UPDATE outbox SET attempts = attempts + 1, due = ? WHERE number = ? AND fate = 0",
                [.integer(journal.state.clock.after(wait)), .number(number)]
            )
            return journal.connection.changes == 1
        }
    }

    /// Ends the waiting of messages with this status; the answer names those that did wait.
    package static func complete(_ numbers: [UInt64], as status: OutboxStatus) -> Self
    where Answer == [UInt64] {
        .writing(bytes: 8 * numbers.count) { journal throws(StorageFailure) in
            try journal.complete(numbers, as: status)
        }
    }

    /// Ends the waiting of messages whose time is over, at most `limit`, and returns them.
    package static func expire(limit: Int) -> Self where Answer == [OutboxCopy] {
        .writing { journal throws(StorageFailure) in
            var copies = try journal.copies(
                "fate = 0 AND ends <= ? ORDER BY ends LIMIT ?",
                [.integer(journal.now), .count(max(0, limit))]
            )
            _ = try journal.complete(copies.map(\.number), as: .expired)
            for index in copies.indices { copies[index].status = .expired }
            return copies
        }
    }

    /// Returns how long until the first waiting message expires; `nil` if no message waits.
    package static func timeToExpiry() -> Self where Answer == Duration? {
        .reading { journal throws(StorageFailure) in
            let row = try journal.connection.row(
                "SELECT ends FROM outbox WHERE fate = 0 ORDER BY ends LIMIT 1"
            )
            guard let row else { return nil }
            return .milliseconds(max(0, try row.integer(0) - journal.now))
        }
    }

    /// Returns the copies of a message in the order in which they were posted; none if the message
    /// is unknown or forgotten.
    package static func copies(of message: String) -> Self where Answer == [OutboxCopy] {
        .reading { journal throws(StorageFailure) in
            try journal.copies("message = ? ORDER BY number", [.name(message)])
        }
    }

    /// Returns the identifier of a known message that begins with `prefix`, if there is one.
    package static func anyMessage(beginningWith prefix: String) -> Self where Answer == String? {
        .reading { journal throws(StorageFailure) in
            let row = try journal.connection.row(
                "SELECT message FROM outbox WHERE message >= ? ORDER BY message LIMIT 1",
                [.name(prefix)]
            )
            guard let row, try row.bytes(0).starts(with: prefix.utf8) else { return nil }
            return try row.name(0)
        }
    }
}

extension JournalTransaction {
    private static let intoOutbox: Insertion = Insertion(
        into: "outbox",
        columns: "number, size, recipient, message, ends, attempts, due, fate, bytes, payload",
        row: "(?, ?, ?, ?, ?, 0, ?, 0, ?, ?)"
    )

    /// Inserts a row for each copy, with the next numbers.
    fileprivate func insert(_ posts: [OutboxPost]) throws(StorageFailure) {
        var copies: [(post: Int, recipient: Int)] = []
        for (index, post) in posts.enumerated() {
            for recipient in post.recipients.indices { copies.append((index, recipient)) }
        }
        var number = state.outboxNext
        try connection.insert(copies, by: Self.intoOutbox) { copy, parameters in
            let post = posts[copy.post]
            let recipient = post.recipients[copy.recipient]
            parameters.add(number: number)
            parameters.add(count: post.size(for: recipient))
            parameters.add(name: recipient)
            parameters.add(name: post.message)
            parameters.add(integer: state.clock.after(post.ttl))
            parameters.add(integer: now)
            parameters.add(count: post.payload.count)
            parameters.add(bytes: post.payload)
            number += 1
        }
        for (offset, copy) in copies.enumerated() {
            guard let choice = posts[copy.post].following else { continue }
            try keep(choice: choice, of: state.outboxNext + UInt64(offset))
        }
    }

    /// Deletes the payloads of waiting messages and keeps their status.
    ///
    /// - Returns: the numbers of the messages that did wait.
    fileprivate mutating func complete(
        _ numbers: [UInt64],
        as status: OutboxStatus
    ) throws(StorageFailure) -> [UInt64] {
        guard status != .waiting else { return [] }
        var (completed, bytes): ([UInt64], Int) = ([], 0)
        for run in numbers.runs {
            let bounds: [StoredValue] = [.number(run.lowerBound), .number(run.upperBound)]
            try connection.scan(
                "SELECT number, size FROM outbox WHERE number BETWEEN ? AND ? AND +fate = 0",
                bounds
            ) { row throws(StorageFailure) in
                completed.append(try row.number(0))
                bytes += try row.count(1)
                return true
            }
            try connection.run(
                """
                UPDATE OR FAIL outbox SET fate = ?, payload = x''
                WHERE number BETWEEN ? AND ? AND +fate = 0
                """,
                [.count(status.rawValue)] + bounds
            )
            try forgetChoices(of: run)
        }
        state.outboxMessages -= completed.count
        state.outboxBytes -= bytes
        state.outboxFates += completed.count
        guard state.outboxFates > limits.outboxFates else { return completed }
        // The index passes over older messages that still wait, however many there are.
        try connection.run(
            """
            DELETE FROM outbox INDEXED BY outbox_fate WHERE fate <> 0 AND number <=
            (SELECT number FROM outbox WHERE fate <> 0 ORDER BY number LIMIT 1 OFFSET ?)
            """,
            [.count(state.outboxFates - limits.outboxFates - 1)]
        )
        state.outboxFates -= connection.changes
        return completed
    }

    fileprivate func copies(
        _ condition: String,
        _ values: [StoredValue]
    ) throws(StorageFailure) -> [OutboxCopy] {
        var copies: [OutboxCopy] = []
        let rows = try connection.rows(
            "SELECT number, recipient, message, bytes, fate FROM outbox WHERE \(condition)",
            values
        )
        for row in rows {
            guard let status = OutboxStatus(rawValue: try row.count(4)) else {
                throw .malformed("a message of the outbox has no fate")
            }
            copies.append(
                OutboxCopy(
                    number: try row.number(0),
                    recipient: try row.name(1),
                    message: try row.name(2),
                    bytes: try row.count(3),
                    status: status
                )
            )
        }
        return copies
    }
}

/// A message that is put into the outbox.
package struct OutboxPost: Equatable, Sendable {
    package let payload: [UInt8]
    package let recipients: [String]
    /// The identifier that its copies share.
    package let message: String
    package let ttl: Duration
    /// How the recipient was chosen, if the message may get another one (`FollowingMessage`).
    package let following: String?

    package init(
        _ payload: [UInt8],
        to recipients: [String],
        as message: String,
        ttl: Duration,
        following: String? = nil
    ) {
        self.following = following
        (self.payload, self.recipients) = (payload, recipients)
        (self.message, self.ttl) = (message, ttl)
    }

    /// Bytes that a copy counts for: its fields and 64 for the row.
    fileprivate func size(for recipient: String) -> Int {
        payload.count + recipient.utf8.count + (following?.utf8.count ?? 0) + 64
    }
}

/// The answer to a message that is put into the outbox.
package enum OutboxAnswer: Equatable, Sendable {
    /// Its copies are stored under these consecutive numbers, one for each recipient.
    case waiting(numbers: [UInt64])
    /// The outbox is at its limit, with this many messages and bytes.
    case full(messages: Int, bytes: Int)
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
    package var payload: [UInt8]
}
