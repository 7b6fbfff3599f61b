// SPDX-License-Identifier: Apache-2.0

package import OutboxProtocol

/// Durable messages that wait for their recipients.
///
/// `POST /send` posts them, and `GatewayMessages/Outbox/OutboxDriver` delivers them.
extension JournalOperation {
    /// Stores messages in their order, with a copy for each recipient, until they are delivered or
    /// their time is over; all of them or none.
    ///
    /// - `dispensable`: recipients whose copies fail if their share of the outbox is full. For any
    ///   other recipient, that refuses all messages.
    package static func post(_ posts: [OutboxPost], dispensable: Set<String> = []) -> Self
    where Answer == OutboxAnswer {
        let amounts = OutboxPost.amounts(of: posts).map { (name: $0.text, amount: $1) }
            .sorted { $0.name < $1.name }
        let bytes = amounts.reduce(0) { $0 + $1.amount.all.bytes }
        return .writing(bytes: bytes, isAdding: true) { journal throws(StorageFailure) in
            let all = journal.state.outbox
            let share = journal.limits.outboxShare(whileHolding: all)
            var refused: Set<String> = []
            var total: Amount = all
            for (name, waiting) in amounts {
                let amount = waiting.all
                let held = try journal.held(for: name).all
                if !(held + amount).exceeds(share), !(total + amount).exceeds(journal.limits.outbox)
                {
                    total += amount
                } else if dispensable.contains(name) {
                    refused.insert(name)
                } else {
                    return .full(for: name, holding: held)
                }
            }
            let first = journal.state.outboxNext
            let failed = try journal.insert(posts, failingFor: refused)
            for (name, amount) in amounts { try journal.count(amount, for: name) }
            _ = try journal.complete(failed, as: .refused)
            return .waiting(numbers: first..<journal.state.outboxNext, refused: refused)
        }
    }

    /// Returns what may be sent to a recipient now, oldest first.
    ///
    /// The answer is empty until the oldest message is due: a recipient that gets a younger message
    /// first takes the older one for a repetition. It ends after `limit` messages, with the message
    /// whose payload reaches `payloadBytes`, or before a message of another identity.
    ///
    /// - `previous`: the number of the last message that is on its way; the answer begins after it.
    package static func due(
        for recipient: String,
        after previous: UInt64 = 0,
        limit: Int,
        payloadBytes: Int
    ) -> Self where Answer == [OutboxMessage] {
        .reading { journal throws(StorageFailure) in
            var messages: [OutboxMessage] = []
            var room = payloadBytes
            var identity: UInt64 = 0
            var end: UInt64 = 0
            guard limit > 0, room > 0 else { return [] }
            try journal.connection.scan(
                """
                SELECT number, attempts, due, ends, payload, message, topic, checksum, sealed
                FROM outbox WHERE recipient = ? AND fate = 0 AND number > ? ORDER BY number
                """,
                [.name(recipient), .number(previous)]
            ) { row throws(StorageFailure) in
                // Skips a message whose time is over; `expire` changes its status.
                guard try row.integer(3) > journal.now else { return true }
                guard try row.integer(2) <= journal.now else { return false }
                let number = try row.number(0)
                let payload = try row.bytes(4)
                if messages.isEmpty { (identity, end) = try journal.identity(of: number) }
                guard number < end else { return false }
                var message = OutboxMessage(
                    identity: identity,
                    number: number,
                    recipient: recipient,
                    message: try row.name(5),
                    attempts: try row.count(1),
                    topic: try row.optionalName(6),
                    payload: payload
                )
                let sum: Int64 = try row.integer(7)
                let seal: UInt32 = try row.integer(8) == 0 ? 0 : Seal.of(message: message.message)
                if Seal.isChecksum(sum, seal: seal) {
                    let checksum = MessageChecksum(topic: message.topic)
                    message.isDamaged = checksum.of(payload[...], seal: seal) != sum
                }
                messages.append(message)
                room -= payload.count + (message.topic?.utf8.count ?? 0)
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
            try journal.complete(
                "fate = 0 AND ends <= ? ORDER BY ends LIMIT ?",
                [.integer(journal.now), .count(max(0, limit))],
                as: .expired
            )
        }
    }

    /// Gives a `ttl` to the messages for a recipient that have none, unless they follow their key.
    package static func limitWait(for recipient: String, to ttl: Duration) -> Self
    where Answer == Void {
        .writing { journal throws(StorageFailure) in
            try journal.connection.run(
                """
                UPDATE outbox SET ends = ?
                WHERE recipient = ? AND fate = 0 AND +ends = ? AND choice IS NULL
                """,
                [
                    .integer(journal.state.clock.after(ttl)), .name(recipient),
                    .integer(OutboxPost.never),
                ]
            )
        }
    }

    /// Ends the waiting of a recipient's oldest messages among `numbers`, at most `limit`, and
    /// returns them.
    ///
    /// - `sparesFollowing`: leaves the messages that may get another recipient.
    package static func cancel(
        for recipient: String,
        among numbers: Range<UInt64>,
        sparesFollowing: Bool,
        limit: Int
    ) -> Self where Answer == (copies: [OutboxCopy], freed: Amount) {
        .writing { journal throws(StorageFailure) in
            let before = journal.state.outbox
            let copies = try journal.complete(
                """
                recipient = ? AND fate = 0 AND number >= ? AND number < ?
                \(sparesFollowing ? "AND choice IS NULL" : "")
                ORDER BY number LIMIT ?
                """,
                [
                    .name(recipient), .number(numbers.lowerBound), .number(numbers.upperBound),
                    .count(max(0, limit)),
                ],
                as: .cancelled
            )
            return (copies, before - journal.state.outbox)
        }
    }

    /// Returns how long until the first waiting message expires; `nil` if no message waits.
    ///
    /// It is millions of years if no message has a `ttl`.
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
    private static let intoOutbox = Insertion(
        into: "outbox",
        columns: """
            number, size, recipient, message, ends, attempts, due, fate, bytes, payload, topic, \
            posted, choice, checksum, sealed
            """,
        row: "(?, ?, ?, ?, ?, 0, ?, 0, ?, ?, ?, ?, ?, ?, 1)"
    )

    /// Inserts a row for each copy, with the next numbers.
    ///
    /// - Returns: the numbers of the copies for the recipients that are `refused`.
    fileprivate mutating func insert(
        _ posts: [OutboxPost],
        failingFor refused: Set<String>
    ) throws(StorageFailure) -> [UInt64] {
        var copies: [(post: Int, recipient: Int)] = []
        for (index, post) in posts.enumerated() {
            for recipient in post.recipients.indices { copies.append((index, recipient)) }
        }
        var number: UInt64 = state.outboxNext
        var failed: [UInt64] = []
        try connection.insert(copies, by: Self.intoOutbox) { copy, parameters in
            let post = posts[copy.post]
            let recipient = post.recipients[copy.recipient]
            parameters.add(number: number)
            parameters.add(count: post.size(for: recipient))
            parameters.add(name: recipient)
            parameters.add(name: post.message)
            parameters.add(integer: post.ttl.map(state.clock.after) ?? OutboxPost.never)
            parameters.add(integer: now)
            parameters.add(count: post.payload.count)
            let isRefused = refused.contains(recipient)
            if isRefused { failed.append(number) }
            parameters.add(bytes: isRefused ? [] : post.payload)
            parameters.add(name: post.topic)
            parameters.add(integer: now)
            parameters.add(name: post.following)
            parameters.add(integer: Int64(post.checksum))
            number += 1
        }
        state.outboxNext = number
        return failed
    }

    /// Ends the waiting of the copies that `condition` selects, and returns them.
    fileprivate mutating func complete(
        _ condition: String,
        _ values: [StoredValue],
        as status: OutboxStatus
    ) throws(StorageFailure) -> [OutboxCopy] {
        var copies = try copies(condition, values)
        _ = try complete(copies.map(\.number), as: status)
        for index in copies.indices { copies[index].status = status }
        return copies
    }

    /// Deletes the payloads of waiting messages and keeps their status.
    ///
    /// - Returns: the numbers of the messages that did wait.
    fileprivate mutating func complete(
        _ numbers: [UInt64],
        as status: OutboxStatus
    ) throws(StorageFailure) -> [UInt64] {
        guard status != .waiting else { return [] }
        var completed: [UInt64] = []
        var freed: [RecipientName: WaitingAmount] = [:]
        for run in numbers.runs {
            let bounds: [StoredValue] = [.number(run.lowerBound), .number(run.upperBound)]
            try connection.scan(
                """
                SELECT number, size, recipient, choice IS NOT NULL FROM outbox
                WHERE number BETWEEN ? AND ? AND +fate = 0
                """,
                bounds
            ) { row throws(StorageFailure) in
                completed.append(try row.number(0))
                let amount = WaitingAmount(
                    oneOf: try row.count(1),
                    isFollowing: try row.count(3) == 1
                )
                freed[RecipientName(try row.name(2)), default: WaitingAmount()] += amount
                return true
            }
            try connection.run(
                """
                UPDATE OR FAIL outbox SET fate = ?, payload = x'', choice = NULL
                WHERE number BETWEEN ? AND ? AND +fate = 0
                """,
                [.count(status.rawValue)] + bounds
            )
        }
        for (name, amount) in freed { try count(-amount, for: name.text) }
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
