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
                OutboxRecipient(
                    name: try row.name(0),
                    held: Amount(messages: try row.count(1), bytes: try row.count(2)),
                    age: .milliseconds(max(0, journal.now - (try row.integer(3)))),
                    timeLeft: .milliseconds(max(0, try row.integer(4) - journal.now))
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
    /// How long until that message expires.
    package var timeLeft: Duration
}

/// The name of a recipient, compared by its bytes as the tables do; `==` takes look-alikes for one.
struct RecipientName: Hashable, Sendable {
    let text: String

    init(_ text: String) { self.text = text }

    static func == (a: RecipientName, b: RecipientName) -> Bool { a.text.hasSameBytes(as: b.text) }
}

extension JournalTransaction {
    func held(for recipient: String) throws(StorageFailure) -> Amount {
        let row = try connection.row(
            "SELECT messages, bytes FROM recipient WHERE name = ?",
            [.name(recipient)]
        )
        return Amount(messages: try row?.count(0) ?? 0, bytes: try row?.count(1) ?? 0)
    }

    /// Counts that more waits for a recipient, or less.
    mutating func count(_ change: Amount, for recipient: String) throws(StorageFailure) {
        state.outbox += change
        let held = try held(for: recipient) + change
        guard held.messages > 0 else {
            return try connection.run("DELETE FROM recipient WHERE name = ?", [.name(recipient)])
        }
        try connection.run(
            "INSERT OR REPLACE INTO recipient (name, messages, bytes) VALUES (?, ?, ?)",
            [.name(recipient), .count(held.messages), .count(held.bytes)]
        )
    }
}
