// SPDX-License-Identifier: Apache-2.0

/// Finds the member that owns a key by rendezvous hashing (highest random weight).
///
/// Each live member has a score for the key, and the highest score owns it. Nodes that see the same
/// live members find the same owner without asking each other. When one of n members goes, only its
/// keys move, evenly to the others. `Tests/Vectors/ownership.json` has scores for other programs.
package struct Ownership {
    /// The hash of the key; that of each name continues from here.
    private let prefix: FNVHash

    package init(of key: String) {
        var hash = FNVHash()
        hash.add(terminated: key)
        prefix = hash
    }

    /// Hashes key, zero byte and name with FNV-1a, then mixes the bits as SplitMix64 does.
    ///
    /// With FNV alone, names that differ in their last byte would get scores close to each other.
    package func score(_ name: String) -> UInt64 {
        var names = prefix
        names.add(name.utf8)
        var hash = names.value
        hash = (hash ^ hash >> 30) &* 0xBF58_476D_1CE4_E5B9
        hash = (hash ^ hash >> 27) &* 0x94D0_49BB_1331_11EB
        return hash ^ hash >> 31
    }

    /// Returns the indices of the names with the highest scores, the owner's first.
    ///
    /// `names` are sorted, so that of equal scores the first name wins.
    package func ranking(_ count: Int, of names: [String]) -> [Int] {
        let scores = names.map(score)
        return Array(scores.indices.sorted { scores[$0] > scores[$1] }.prefix(count))
    }
}
