// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// The entries of a run: a hash to compare two runs, and, if wanted, the lines.
///
/// `pingsim replay` compares and prints it.
package struct Trace: Sendable {
    /// A hash of all entries, like FNV-1a but by words.
    package private(set) var hash: UInt64 = 0xCBF2_9CE4_8422_2325
    package private(set) var count = 0
    /// Empty unless lines are kept.
    package private(set) var lines: [String] = []
    private let keepsLines: Bool

    /// - Parameter keepsLines: whether `lines` is filled; a long run has millions.
    package init(keepsLines: Bool = false) { self.keepsLines = keepsLines }

    mutating func record(_ entry: TraceEntry) {
        count += 1
        mix(UInt64(bitPattern: entry.at.nanoseconds))
        mix(UInt64(entry.verb.rawValue) << 56 ^ UInt64(entry.node) << 28 ^ UInt64(entry.other))
        mix(UInt64(truncatingIfNeeded: entry.amount))
        mix(entry.digest)
        if keepsLines { lines.append(entry.description) }
    }

    /// The FNV-1a hash of `bytes`.
    static func digest(_ bytes: [UInt8]) -> UInt64 {
        var hash = FNVHash()
        hash.add(bytes)
        return hash.value
    }

    /// Mixes in a whole word: byte by byte would take longer than the rest of a run.
    private mutating func mix(_ word: UInt64) {
        hash = (hash ^ word) &* 0x100_0000_01B3
        hash ^= hash >> 29
    }
}

/// One entry of a run's trace.
package struct TraceEntry: Equatable, Sendable {
    package enum Verb: UInt8, Sendable {
        case sends, hears, dials, answers, dialFails, joins, seesJoin, seesUpdate, seesSuspect
        case seesRecovery, seesDeath, seesLeave, forgets, seesConflict, finishes, starts,
            isDisturbed, abandons
    }

    package let at: Instant
    package let node: Int
    package let verb: Verb
    /// The other node; for `isDisturbed`, the number of the fault.
    package let other: Int
    /// Bytes, or an incarnation.
    package let amount: Int
    /// The hash of the bytes that were sent; 0 for other entries.
    package let digest: UInt64
}

extension TraceEntry: CustomStringConvertible {
    /// One line: nanoseconds, node, verb, other node, amount, digest.
    package var description: String {
        "\(at.nanoseconds) node\(node) \(verb) \(other) \(amount) "
            + String(digest, radix: 16)
    }
}
