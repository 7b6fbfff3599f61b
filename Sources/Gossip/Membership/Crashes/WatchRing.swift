// SPDX-License-Identifier: Apache-2.0

import Determinism
import TextForms
package import Wire

/// Chooses the members that a node watches: its two neighbours in a ring of those with lanes.
///
/// Probes need seconds to notice a crash, but the kernel closes a dead process's connections at
/// once. A connection between each pair of members would be too many. So each node keeps one to two
/// members only, and each member is watched by two, whatever the size of the cluster. The ring is
/// ordered by a hash of the names, so members of one machine are rarely neighbours. For example,
/// after `kill -9` both neighbours lose their connection, find the port refusing, and gossip the
/// death.
package struct WatchRing: Sendable {
    private let own: UInt64
    /// The neighbours, at most two.
    private(set) var watched: [MemberName] = []
    /// How far after this node the next member is, and the previous one.
    private var nearest: UInt64 = .max
    private var farthest: UInt64 = 0
    /// Whether the table has changed so that the neighbours may be others.
    private(set) var isStale: Bool = true

    init(around local: Member) { own = local.announcement.ringPosition }

    /// A member's place in the ring, the same in every process.
    package static func position(of name: MemberName) -> UInt64 {
        var hash = FNVHash()
        hash.add(name.text.utf8)
        // FNV alone keeps names that differ in their last letter close to each other.
        var mixer = SplitMix64(seed: hash.value)
        return mixer.next()
    }

    /// Notes that a member has changed; `isWatchable` is asked only about one that is near.
    mutating func note(_ member: Member, isWatchable: (Member) -> Bool) {
        let distance = member.announcement.ringPosition &- own
        guard !isStale, distance <= nearest || distance >= farthest else { return }
        isStale = isWatchable(member) != watched.contains(member.name)
    }

    /// Finds the neighbours among the other members.
    mutating func choose(among others: ArraySlice<Member>, isWatchable: (Member) -> Bool) {
        nearest = .max
        farthest = 0
        isStale = false
        var (next, previous): (MemberName?, MemberName?)
        for index in others.indices {
            let distance = others[index].announcement.ringPosition &- own
            guard distance <= nearest || distance >= farthest, isWatchable(others[index]) else {
                continue
            }
            if distance <= nearest { (nearest, next) = (distance, others[index].name) }
            if distance >= farthest { (farthest, previous) = (distance, others[index].name) }
        }
        watched = [next, previous == next ? nil : previous].compactMap(\.self)
    }
}
