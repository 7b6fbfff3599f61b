// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist

/// The members that this node no longer lists on purpose, whatever older news says of them.
///
/// A node that is down or frozen misses a `forget`. It still lists the member afterwards, and would
/// raise its alarm at all nodes. So each removal leaves a tombstone, which the journal keeps and
/// other nodes fetch. A tombstone outranks what is known of a life that began before it, and ends
/// when the member joins again.
package struct Tombstones: Equatable, Sendable {
    /// The raw value is on the wire and in the journal.
    enum Reason: String, Sendable {
        /// An operator has forgotten or retired the member.
        case forgotten
        /// The member's time in the list was over, and nothing missed it.
        case expired
    }

    struct Tombstone: Equatable, Sendable {
        let reason: Reason
        /// When the member was forgotten, or had ended; in milliseconds since 1970.
        let time: Int64

        /// Whether the entry is older news; `isOverdue` if its time in this node's list is over.
        ///
        /// Nodes may keep members for different times. So an expiry elsewhere does not shorten the
        /// time for which this node lists the same end.
        func outranks(_ entry: FormerMembers.Entry, isOverdue: Bool) -> Bool {
            if reason == .forgotten || entry.isUnseen { return entry.aliveAt <= time }
            let later: Int64 = entry.member.sinceUnixMilliseconds - time
            return later < (isOverdue ? Tombstones.spread : -Tombstones.spread)
        }
    }

    /// Tombstones kept; above it the oldest expired one goes, or else the oldest.
    static let limit: Int = 1_000
    /// Milliseconds by which the times differ at which nodes see one end.
    private static let spread: Int64 = 60_000
    private static let nameBytes: Int = 512
    /// The highest age that is read, in milliseconds: a century.
    private static let ageLimit: UInt64 = 3_155_760_000_000

    private(set) var byName: [String: Tombstone] = [:]

    /// Keeps the later of two tombstones for one name.
    mutating func add(_ tombstone: Tombstone, for name: String) {
        guard name.utf8.count <= Self.nameBytes, byName[name]?.time ?? .min < tombstone.time
        else { return }
        byName[name] = tombstone
        guard byName.count > Self.limit else { return }
        let least = byName.min {
            ($0.value.reason == .expired ? 0 : 1, $0.value.time)
                < ($1.value.reason == .expired ? 0 : 1, $1.value.time)
        }
        if let least { byName[least.key] = nil }
    }

    @discardableResult
    mutating func remove(_ name: String) -> Tombstone? { byName.removeValue(forKey: name) }
}

/// The reply of the method `pingd.tombstones`; it has ages, since the nodes' clocks may differ.
extension Tombstones {
    private struct Entry: APIBody {
        let name: String
        let reason: String
        let age: UInt64
    }

    func json(at now: Int64) -> [UInt8] {
        byName.map { name, tombstone in
            let age = UInt64(max(0, now - tombstone.time))
            return Entry(name: name, reason: tombstone.reason.rawValue, age: age)
        }.json
    }

    /// Reads another node's reply, and skips the reasons that it does not know.
    init(json: [UInt8], at now: Int64) throws {
        self.init()
        for entry in try [Entry](json: json) where byName.count < Self.limit {
            guard let reason = Reason(rawValue: entry.reason), entry.age <= Self.ageLimit else {
                continue
            }
            add(Tombstone(reason: reason, time: now - Int64(entry.age)), for: entry.name)
        }
    }
}
