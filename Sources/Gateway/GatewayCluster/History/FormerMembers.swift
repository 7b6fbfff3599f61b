// SPDX-License-Identifier: Apache-2.0

import DequeModule
import GatewayRequests
package import Memberlist

/// The members that died or left, for as long as operators may ask for them.
///
/// The node's own table forgets them after some 30 s (protocol §8.7). With a member that an
/// operator has removed, the opposite holds: the table may still have it, and it is not shown.
package struct FormerMembers: Sendable {
    /// Members kept; above it the oldest go.
    static let limit = 10_000

    package enum Ending: CaseIterable {
        case died, left
        /// An operator has removed the member.
        case removed
    }

    /// One of the members; an object, so that a copy of all entries costs little.
    package final class Entry: Sendable {
        package let member: Member
        /// Why the member died, as a `MemberCause`; stays if Serf turns the death into a leave.
        let cause: String?
        package let ending: Ending
        /// When the member died, left or was removed, by the steady clock in milliseconds.
        let endedAt: Int64

        init(_ member: Member, cause: String?, _ ending: Ending, at endedAt: Int64) {
            self.member = member
            self.cause = cause
            self.ending = ending
            self.endedAt = endedAt
        }
    }

    /// Where an entry stands in the order, unless another one has replaced it.
    struct Place: Sendable {
        let name: String
        let endedAt: Int64
    }

    private(set) var entries: [String: Entry] = [:]
    var retention: Retention
    /// The entries by their ending, the oldest first; some of the places are outdated.
    private(set) var order: [Ending: Deque<Place>] = [:]
    /// Members that are alive again, whom the next snapshot shows as such.
    private var returned: Set<String> = []

    init(retention: Retention) { self.retention = retention }

    /// Adds a member, or replaces its entry; the members must come in the order of their endings.
    mutating func insert(_ entry: Entry) {
        let name = entry.member.name
        entries[name] = entry
        returned.remove(name)
        order[entry.ending, default: []].append(Place(name: name, endedAt: entry.endedAt))
        compact(entry.ending)
        if entries.count > Self.limit, let oldest = oldest() { entries[oldest.member.name] = nil }
    }

    /// Why the member died; `nil` if it has not, or has been alive since.
    func causeOfDeath(of name: String) -> String? {
        guard let entry = entries[name], !returned.contains(name) else { return nil }
        return entry.ending == .died ? entry.cause ?? "unknown" : entry.cause
    }

    /// Notes that a member is alive; its entry goes with the next snapshot, so that it is never
    /// missing in between.
    mutating func welcome(_ name: String) { if entries[name] != nil { returned.insert(name) } }

    /// Removes the members that are alive again, once the node has published them.
    ///
    /// - Returns: whether there were any.
    mutating func removeReturned(in table: MemberSnapshot) -> Bool {
        let listed = returned.filter { table.member(named: $0) != nil }
        for name in listed { entries[name] = nil }
        returned.subtract(listed)
        return !listed.isEmpty
    }

    /// Removes the members whose time is over, and returns their names.
    mutating func removeExpired(at now: Int64) -> [String] {
        var expired: [String] = []
        for ending in Ending.allCases {
            while let entry = oldest(ending), expiry(of: entry) <= now {
                entries[entry.member.name] = nil
                expired.append(entry.member.name)
            }
        }
        return expired
    }

    /// When the next member's time is over, by the steady clock.
    mutating func nextExpiry() -> Int64? {
        Ending.allCases.compactMap { oldest($0).map(expiry) }.min()
    }

    private func expiry(of entry: Entry) -> Int64 {
        let kept =
            switch entry.ending {
            case .died: retention.dead
            case .left: retention.left
            case .removed: Retention.removed
            }
        return entry.endedAt + Int64(kept / .milliseconds(1))
    }

    private mutating func oldest() -> Entry? {
        Ending.allCases.compactMap { oldest($0) }.min { $0.endedAt < $1.endedAt }
    }

    /// The oldest entry with this ending; drops outdated places before it.
    private mutating func oldest(_ ending: Ending) -> Entry? {
        while let place = order[ending]?.first {
            if let entry = entry(at: place, ending) { return entry }
            order[ending]?.removeFirst()
        }
        return nil
    }

    private func entry(at place: Place, _ ending: Ending) -> Entry? {
        guard let entry = entries[place.name], entry.ending == ending,
            entry.endedAt == place.endedAt
        else { return nil }
        return entry
    }

    /// Drops outdated places when they are the most; otherwise a member that dies again and again
    /// would leave one each time.
    private mutating func compact(_ ending: Ending) {
        guard let places = order[ending], places.count > 2 * entries.count + 64 else { return }
        order[ending] = places.filter { entry(at: $0, ending) != nil }
    }
}

extension Member {
    /// The same member, dead since that time in milliseconds since 1970.
    package func dead(since time: Int64) -> Member {
        Member(
            name: name,
            address: address,
            state: .dead,
            incarnation: incarnation,
            metadata: metadata,
            protocolVersions: protocolVersions,
            delegateVersions: delegateVersions,
            sinceUnixMilliseconds: time
        )
    }
}
