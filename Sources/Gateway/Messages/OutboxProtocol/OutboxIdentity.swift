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
    package static func make(journal: UInt64, run: UInt64, random: UInt64) -> UInt64 {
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
