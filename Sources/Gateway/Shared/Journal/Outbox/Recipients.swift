// SPDX-License-Identifier: Apache-2.0

import TextForms

/// What waits in the outbox for each recipient, counted in the table `recipient`.
///
/// `GET /outbox` lists it, and `JournalOperation.post` keeps each recipient within its share.
extension JournalOperation {
    /// Returns the recipients of waiting messages, sorted by name, from the given name on.
    package static func recipients(from name: String = "", limit: Int) -> Self
    where Answer == [OutboxRecipient] {
        .reading { journal throws(StorageFailure) in
            // Formats before 4 have no `posted`; `due` is the same until an attempt fails.
            let rows = try journal.connection.rows(
                """
                SELECT r.name, r.messages, r.bytes, ifnull(o.posted, o.due), o.ends
                FROM recipient AS r CROSS JOIN outbox AS o ON o.number =
                    (SELECT min(number) FROM outbox WHERE recipient = r.name AND fate = 0)
                WHERE r.name >= ? ORDER BY r.name LIMIT ?
                """,
                [.name(name), .count(max(0, limit))]
            )
            return try rows.map { row throws(StorageFailure) in
                let ends: Int64 = try row.integer(4)
                let left: Duration = .milliseconds(max(0, ends - journal.now))
                return OutboxRecipient(
                    name: try row.name(0),
                    held: Amount(messages: try row.count(1), bytes: try row.count(2)),
                    age: .milliseconds(max(0, journal.now - (try row.integer(3)))),
                    timeLeft: ends == OutboxPost.never ? nil : left
                )
            }
        }
    }
}

/// A member for which messages wait in the outbox.
package struct OutboxRecipient: Equatable, Sendable {
    package var name: String
    package var held: Amount
    /// How long its oldest message has waited.
    package var age: Duration
    /// How long until that message expires; `nil` if it has no `ttl`.
    package var timeLeft: Duration?
}

/// The name of a recipient, compared by its bytes as the tables do; `==` takes look-alikes for one.
struct RecipientName: Hashable, Sendable {
    let text: String

    init(_ text: String) { self.text = text }

    static func == (a: RecipientName, b: RecipientName) -> Bool { a.text.hasSameBytes(as: b.text) }
}

/// Messages that wait in the outbox, or a change of them.
struct WaitingAmount: Sendable {
    var all = Amount.zero
    /// The part of `all` that may get another recipient (`FollowingMessage`).
    var following = Amount.zero

    static func += (sum: inout Self, other: Self) {
        sum.all += other.all
        sum.following += other.following
    }

    static prefix func - (amount: Self) -> Self {
        Self(all: .zero - amount.all, following: .zero - amount.following)
    }
}

extension WaitingAmount {
    /// One message of this size.
    init(oneOf bytes: Int, isFollowing: Bool) {
        let message = Amount(messages: 1, bytes: bytes)
        self.init(all: message, following: isFollowing ? message : .zero)
    }
}

extension JournalTransaction {
    private static let amounts = "messages, bytes, following_messages, following_bytes"

    func held(for recipient: String) throws(StorageFailure) -> WaitingAmount {
        let row = try connection.row(
            "SELECT \(Self.amounts) FROM recipient WHERE name = ?",
            [.name(recipient)]
        )
        guard let row else { return WaitingAmount() }
        return WaitingAmount(
            all: Amount(messages: try row.count(0), bytes: try row.count(1)),
            following: Amount(messages: try row.count(2), bytes: try row.count(3))
        )
    }

    /// Counts that more waits for a recipient, or less.
    mutating func count(_ change: WaitingAmount, for recipient: String) throws(StorageFailure) {
        state.outbox += change.all
        var held = try held(for: recipient)
        held += change
        guard held.all.messages > 0 else {
            return try connection.run("DELETE FROM recipient WHERE name = ?", [.name(recipient)])
        }
        try connection.run(
            "INSERT OR REPLACE INTO recipient (name, \(Self.amounts)) VALUES (?, ?, ?, ?, ?)",
            [
                .name(recipient), .count(held.all.messages), .count(held.all.bytes),
                .count(held.following.messages), .count(held.following.bytes),
            ]
        )
    }
}
