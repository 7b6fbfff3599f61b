// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Chooses the member that this node asks for another member's record.
///
/// The members form a ring by their names. A node asks the one that is 1, 2, 4, 8 … places ahead,
/// as far as possible without passing the record's owner. So of n members, log₂ n ask the owner,
/// and a node uses the same log₂ n lanes for all records. Each step leads towards the owner, so
/// requests form no circle even when nodes have different lists.
struct RecordSources: Sendable {
    /// Members in a row that are tried in turn.
    private static let alternatives: Int = 4

    /// The live members with lanes, sorted by the bytes of their names.
    var ring: [String] = []
    private var avoidedUntil: [String: Instant] = [:]

    mutating func avoid(_ member: String, for time: Duration, at now: Instant) {
        if avoidedUntil.count > ring.count { avoidedUntil = avoidedUntil.filter { $1 > now } }
        avoidedUntil[member] = now + time
    }

    /// `misses` counts the members that have replied without the record.
    func source(for owner: String, from local: String, misses: Int, at now: Instant) -> String {
        guard !ring.isEmpty else { return owner }
        let start: Int = index(of: local)
        let distance: Int = (index(of: owner) - start + ring.count) % ring.count
        guard distance > 0 else { return owner }
        var step: Int = 1 << (Int.bitWidth - 1 - distance.leadingZeroBitCount)
        var skips: Int = misses % Self.alternatives
        while step < distance {
            let member: String = ring[(start + step) % ring.count]
            step += 1
            guard avoidedUntil[member] ?? now <= now else { continue }
            if skips == 0 { return member }
            skips -= 1
        }
        return owner
    }

    /// Where the name is in the ring, or would be.
    private func index(of name: String) -> Int {
        var low: Int = 0
        var high: Int = ring.count
        while low < high {
            let middle: Int = (low + high) / 2
            if ring[middle].utf8.lexicographicallyPrecedes(name.utf8) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }
}
