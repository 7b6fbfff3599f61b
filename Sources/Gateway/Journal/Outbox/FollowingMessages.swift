// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A waiting message of the outbox that may get another recipient.
///
/// Its choice of a recipient is a row of the table `number`, whose name has the message's number
/// and the choice.
package struct FollowingMessage: Equatable, Sendable {
    package let number: UInt64
    /// The identifier under which the message was posted.
    package let id: String
    package let recipient: String
    /// See `OutboxPost.following`.
    package let choice: String

    private static let prefix: String = "outbox follows "

    /// Is true of a row of the table `outbox` that has a choice.
    static let condition: String = """
        EXISTS (SELECT 1 FROM number AS n
        WHERE n.name >= CAST(printf('\(prefix)%016x', outbox.number) AS BLOB)
        AND n.name < CAST(printf('\(prefix)%016x', outbox.number + 1) AS BLOB))
        """

    /// The name of a message's row without the choice; names sort like numbers.
    fileprivate static func row(_ number: UInt64) -> String {
        prefix + number.hexadecimal(digits: 16)
    }
}

/// Another recipient for a waiting message.
package struct OutboxMove: Equatable, Sendable {
    package let message: FollowingMessage
    package let recipient: String

    package init(_ message: FollowingMessage, to recipient: String) {
        (self.message, self.recipient) = (message, recipient)
    }
}

/// `GatewayMessages/Outbox/KeyFollower` performs these operations.
extension JournalOperation {
    /// Returns the waiting messages that have a choice, oldest first.
    package static func following(after number: UInt64, limit: Int) -> Self
    where Answer == [FollowingMessage] {
        .reading { journal throws(StorageFailure) in
            let first = FollowingMessage.row(number + 1)
            let rows = try journal.connection.rows(
                """
                SELECT o.number, o.message, o.recipient, substr(n.name, ?)
                FROM number AS n CROSS JOIN outbox AS o ON o.number = n.next
                WHERE n.name >= ? AND n.name < ? AND o.fate = 0 ORDER BY n.name LIMIT ?
                """,
                [
                    .count(first.utf8.count + 1), .name(first), .name(FollowingMessage.row(.max)),
                    .count(max(0, limit)),
                ]
            )
            return try rows.map { row throws(StorageFailure) in
                FollowingMessage(
                    number: try row.number(0),
                    id: try row.name(1),
                    recipient: try row.name(2),
                    choice: try row.name(3)
                )
            }
        }
    }

    /// Returns how much of what waits for a recipient has a choice.
    package static func following(for recipient: String) -> Self where Answer == Amount {
        .reading { journal throws(StorageFailure) in
            let row = try journal.connection.row(
                """
                SELECT count(*), ifnull(sum(size), 0) FROM outbox
                WHERE recipient = ? AND fate = 0 AND \(FollowingMessage.condition)
                """,
                [.name(recipient)]
            )
            return Amount(messages: try row?.count(0) ?? 0, bytes: try row?.count(1) ?? 0)
        }
    }

    /// Gives messages other recipients; the answer has those that did wait, with their new numbers.
    ///
    /// Each gets the next number: a recipient takes one below its highest for a repetition.
    package static func move(_ moves: [OutboxMove]) -> Self
    where Answer == [(move: OutboxMove, number: UInt64)] {
        let bytes = moves.reduce(0) { $0 + 64 + $1.message.choice.utf8.count }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            var moved: [(move: OutboxMove, number: UInt64)] = []
            for move in moves {
                let (former, number) = (move.message.number, journal.state.outboxNext)
                let growth = move.recipient.utf8.count - move.message.recipient.utf8.count
                try journal.connection.run(
                    """
                    UPDATE outbox SET number = ?, recipient = ?, size = size + ?, attempts = 0,
                        due = ? WHERE number = ? AND fate = 0
                    """,
                    [
                        .number(number), .name(move.recipient), .count(growth),
                        .integer(journal.now), .number(former),
                    ]
                )
                guard journal.connection.changes == 1,
                    let size = try journal.connection.row(
                        "SELECT size FROM outbox WHERE number = ?",
                        [.number(number)]
                    )?.count(0)
                else { continue }
                let before = Amount(messages: 1, bytes: size - growth)
                try journal.count(.zero - before, for: move.message.recipient)
                try journal.count(Amount(messages: 1, bytes: size), for: move.recipient)
                try journal.forgetChoices(of: former...former)
                try journal.keep(choice: move.message.choice, of: number)
                journal.state.outboxNext += 1
                moved.append((move, number))
            }
            return moved
        }
    }
}

extension JournalTransaction {
    func keep(choice: String, of number: UInt64) throws(StorageFailure) {
        try connection.setNumber(FollowingMessage.row(number) + choice, to: number)
    }

    func forgetChoices(of numbers: ClosedRange<UInt64>) throws(StorageFailure) {
        try connection.run(
            "DELETE FROM number WHERE name >= ? AND name < ?",
            [
                .name(FollowingMessage.row(numbers.lowerBound)),
                .name(FollowingMessage.row(numbers.upperBound + 1)),
            ]
        )
    }
}
