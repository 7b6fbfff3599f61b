// SPDX-License-Identifier: Apache-2.0

import OutboxProtocol

/// The identities under which waiting messages were posted (`OutboxIdentity`).
extension JournalOperation {
    /// Gives a new identity to the messages from `number` on, because another copy of this journal
    /// has used theirs; `random` is a new random number.
    package static func renewIdentity(from number: UInt64, random: UInt64) -> Self
    where Answer == Void {
        .writing { journal throws(StorageFailure) in
            try journal.renewIdentity(from: number, random: random)
        }
    }
}

/// The table `outbox_identity` has the former identities; each `ends` before a message's number.
extension JournalTransaction {
    /// Begins a new identity with message `number`.
    mutating func renewIdentity(from number: UInt64, random: UInt64) throws(StorageFailure) {
        let former = try identity(of: number).identity
        try connection.run("DELETE FROM outbox_identity WHERE ends > ?", [.number(number)])
        // If an identity ends here already, no message has had the one after it.
        try connection.run(
            "INSERT OR IGNORE INTO outbox_identity (ends, identity) VALUES (?, ?)",
            [.number(number), .number(former)]
        )
        state.identity = OutboxIdentity.make(
            journal: state.inboxFirst,
            run: run,
            random: random
        )
        let oldest = try connection.row(
            "SELECT number FROM outbox WHERE fate = 0 ORDER BY number LIMIT 1"
        )
        try connection.run(
            "DELETE FROM outbox_identity WHERE ends <= ?",
            [.integer(try oldest?.integer(0) ?? .max)]
        )
    }

    /// Returns the identity of a message, and the first number after it that has another.
    func identity(
        of number: UInt64
    ) throws(StorageFailure) -> (identity: UInt64, end: UInt64) {
        let row = try connection.row(
            "SELECT identity, ends FROM outbox_identity WHERE ends > ? ORDER BY ends LIMIT 1",
            [.number(number)]
        )
        guard let row else { return (state.identity, .max) }
        return (try row.number(0), try row.number(1))
    }
}
