// SPDX-License-Identifier: Apache-2.0

/// Finds slots of a table by the hashes of names, in four bytes for each place.
///
/// A `Dictionary` needs five times the memory for each name. In the broadcast queue, its hashing
/// and searching took over 4 % of the time of a simulation of 1,600 nodes.
///
/// Open addressing with linear probing, at most three quarters full. A place holds a slot in its
/// low bits and a part of the hash in the others, so that a wrong slot is hardly ever compared. The
/// table keeps the hashes themselves.
struct NameIndex: Sendable {
    private var places = Self.vacant(16)
    /// The number of places, less one; reading `places.count` would cost one more cache miss.
    private var mask = 15
    private(set) var count = 0

    /// Marks a free place.
    private static let vacancy = UInt32.max

    private static func vacant(_ size: Int) -> [UInt32] { Array(repeating: vacancy, count: size) }

    /// The slot with this hash that `isWanted` accepts.
    @inline(__always)
    func slot(_ hash: Int, where isWanted: (Int) -> Bool) -> Int? {
        let mask = mask
        let tag = tag(of: hash)
        var position = hash & mask
        while true {
            let place = places[position]
            if place == Self.vacancy { return nil }
            if place & ~UInt32(mask) == tag, isWanted(Int(place) & mask) {
                return Int(place) & mask
            }
            position = (position + 1) & mask
        }
    }

    /// Adds a new slot; `hashOf` returns the hash of each older one.
    mutating func insert(_ slot: Int, _ hash: Int, hashOf: (Int) -> Int) {
        let size = places.count
        if (count + 1) * 4 > size * 3 || slot + 1 >= size { grow(toHold: slot, hashOf) }
        put(slot, hash)
        count += 1
    }

    /// Removes a slot, and moves up the slots that were placed behind it.
    mutating func remove(_ slot: Int, _ hash: Int, hashOf: (Int) -> Int) {
        var gap = hash & mask
        while Int(places[gap]) & mask != slot || places[gap] == Self.vacancy {
            precondition(places[gap] != Self.vacancy, "slot \(slot) is not in the index")
            gap = (gap + 1) & mask
        }
        count -= 1
        var position = gap
        while true {
            position = (position + 1) & mask
            guard places[position] != Self.vacancy else { break }
            let home = hashOf(Int(places[position]) & mask) & mask
            // A slot may move up unless its own place lies behind the gap.
            guard (position - home) & mask >= (position - gap) & mask else { continue }
            places[gap] = places[position]
            gap = position
        }
        places[gap] = Self.vacancy
    }

    private mutating func grow(toHold slot: Int, _ hashOf: (Int) -> Int) {
        let mask = mask
        let slots = places.filter { $0 != Self.vacancy }.map { Int($0) & mask }
        var size = places.count * 2
        while slot + 1 >= size { size *= 2 }
        places = Self.vacant(size)
        self.mask = size - 1
        for slot in slots { put(slot, hashOf(slot)) }
    }

    private mutating func put(_ slot: Int, _ hash: Int) {
        var position = hash & mask
        while places[position] != Self.vacancy { position = (position + 1) & mask }
        places[position] = tag(of: hash) | UInt32(slot)
    }

    private func tag(of hash: Int) -> UInt32 {
        UInt32(truncatingIfNeeded: hash >> 32) & ~UInt32(mask)
    }
}
