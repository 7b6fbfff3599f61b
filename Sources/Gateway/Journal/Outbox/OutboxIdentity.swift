// SPDX-License-Identifier: Apache-2.0

/// The identity under which a message of the outbox is sent.
///
/// A recipient knows the highest number that it has had under an identity, and takes what is not
/// above it for repeated. A journal that was restored from an older copy, or copied to another
/// machine, gives the same numbers to other messages. So each opening of a journal has an identity
/// of its own, and what was posted before keeps the one of its time.
///
/// 20 bits of an identity name the journal, 20 count its openings, and 24 are random.
package enum OutboxIdentity {
    private static let runBits: UInt64 = 20
    private static let randomBits: UInt64 = 24

    /// - `journal`: the first number of the journal's inbox, which never changes.
    /// - `run`: the number of the opening.
    static func make(journal: UInt64, run: UInt64, random: UInt64) -> UInt64 {
        // Multiplying by the golden ratio spreads neighbouring numbers over the high bits.
        let name = (journal &* 0x9E37_79B9_7F4A_7C15) >> (runBits + randomBits)
        let run = min(run, 1 << runBits - 1)
        return (name << runBits | run) << randomBits | random & (1 << randomBits - 1)
    }

    /// Whether `other` is the identity of an opening that `own` should remember and does not: of
    /// the same journal, and not an earlier one.
    package static func isUnknown(_ other: UInt64, to own: UInt64) -> Bool {
        let isSameJournal = other >> (runBits + randomBits) == own >> (runBits + randomBits)
        return isSameJournal && other != own && other >> randomBits >= own >> randomBits
    }

    /// Whether both belong to one opening, which has a second identity after `renewIdentity`.
    package static func isSameOpening(_ a: UInt64, _ b: UInt64) -> Bool {
        a >> randomBits == b >> randomBits
    }
}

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
