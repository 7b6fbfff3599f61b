// SPDX-License-Identifier: Apache-2.0

/// A waiting message of the outbox that may get another recipient.
///
/// The column `outbox.choice` has its choice of a recipient, for as long as the message waits.
package struct FollowingMessage: Equatable, Sendable {
    package let number: UInt64
    /// The identifier under which the message was posted.
    package let id: String
    package let recipient: String
    /// See `OutboxPost.following`.
    package let choice: String
}

/// Another recipient for a waiting message.
package struct OutboxMove: Equatable, Sendable {
    package let message: FollowingMessage
    package let recipient: String

    package init(_ message: FollowingMessage, to recipient: String) {
        self.message = message
        self.recipient = recipient
    }
}

/// `GatewayMessages/Outbox/KeyFollower` performs these operations.
extension JournalOperation {
    /// Returns the waiting messages that have a choice, oldest first.
    package static func following(after number: UInt64, limit: Int) -> Self
    where Answer == [FollowingMessage] {
        .reading { journal throws(StorageFailure) in
            let rows = try journal.connection.rows(
                """
                SELECT number, message, recipient, choice FROM outbox INDEXED BY outbox_choice
                WHERE choice IS NOT NULL AND number > ? ORDER BY number LIMIT ?
                """,
                [.number(number), .count(max(0, limit))]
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
        .reading { journal throws(StorageFailure) in try journal.held(for: recipient).following }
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
                let former = move.message.number
                let number = journal.state.outboxNext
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
                let before = WaitingAmount(oneOf: size - growth, isFollowing: true)
                try journal.count(-before, for: move.message.recipient)
                try journal.count(.init(oneOf: size, isFollowing: true), for: move.recipient)
                journal.state.outboxNext += 1
                moved.append((move, number))
            }
            return moved
        }
    }
}
