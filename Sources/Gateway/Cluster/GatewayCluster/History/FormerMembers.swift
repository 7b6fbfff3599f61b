// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Findings
import GatewayRequests
import Journal
import LinkDiagnosis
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

        /// A crash stays a death when Serf calls it a leave, as Consul does for a server by itself.
        init(_ member: Member, cause: String?, _ ending: Ending, at endedAt: Int64) {
            self.member = member
            self.cause = cause
            let isCrash: Bool =
                ending == .left && member.delegateVersions.min == Member.Versions.serf.min
                && !member.address.isEmpty && cause.map(Self.unseenCauses.contains) == false
            self.ending = isCrash ? .died : ending
            self.endedAt = endedAt
        }

        /// Whether the member was seen to die, and is listed as left.
        var hasCrashed: Bool { member.state == .left && ending == .died }

        /// The causes of deaths at which this node did not run, and may have missed a leave.
        private static let unseenCauses: [String] = [MemberCause.notReturned, .selfImpaired]
            .map(\.rawValue)
    }

    /// Where an entry stands in the order, unless another one has replaced it.
    struct Place: Sendable {
        let name: String
        let endedAt: Int64
    }

    /// The end of a member, as another one tells it.
    struct Told {
        let member: Member
        let cause: String?
        /// Whether the tags are those of its end, as in another node's roster.
        let hasLastTags: Bool

        init(_ member: Member, causes: [String: String]?) {
            self.member = member
            cause = causes?[member.name]
            hasLastTags = causes != nil
        }
    }

    private(set) var entries: [String: Entry] = [:]
    var retention: Retention
    /// When this node heard of each member that left before it joined, and whose tags it lacks.
    ///
    /// These members are not listed, but a group may miss them.
    private var unlistedLeaves: [String: Int64] = [:]
    /// The entries by their ending, the oldest first; some of the places are outdated.
    private(set) var order: [Ending: Deque<Place>] = [:]
    /// Members that are alive again, whom the next snapshot shows as such.
    private var returned: Set<String> = []
    /// The members that have joined, and have not ended since.
    private var present: Set<String> = []

    init(retention: Retention) { self.retention = retention }

    /// Adds a member, or replaces its entry.
    mutating func insert(_ entry: Entry) {
        let name = entry.member.name
        entries[name] = entry
        unlistedLeaves[name] = nil
        returned.remove(name)
        present.remove(name)
        let before: Int? = order[entry.ending]?.lastIndex { $0.endedAt <= entry.endedAt }
        order[entry.ending, default: []]
            .insert(Place(name: name, endedAt: entry.endedAt), at: before.map { $0 + 1 } ?? 0)
        compact(entry.ending)
        if entries.count > Self.limit, let oldest = oldest() { entries[oldest.member.name] = nil }
    }

    /// Adds what another member tells of a member's end, unless this node knows better.
    ///
    /// - `expected`: the member as it was before this node's restart, if it was not heard of since.
    /// - Returns: whether the entry has changed.
    mutating func adopt(_ end: Told, expected: Member?, at now: ClockReading) -> Bool {
        let told: Member = end.member
        guard !present.contains(told.name) else { return false }
        let known: Entry? = entries[told.name]
        guard told.state == .dead else {
            if known == nil, expected == nil { return adopt(unseenLeave: end, at: now) }
            let isUnseen: Bool =
                known?.ending == .died
                && (known?.member.address == "" || known?.cause == MemberCause.notReturned.rawValue)
            guard let former = expected ?? (isUnseen ? known?.member : nil) else { return false }
            // The tags that a pingd node had before its leave may still announce jobs and services.
            guard !former.hasLanes || end.hasLastTags && told.incarnation >= former.incarnation
            else {
                return false
            }
            let left: Member = former.hasLanes ? told : former.ended(.left, since: now.wall)
            insert(Entry(left, cause: nil, .left, at: now.steady))
            return true
        }
        let isLater: Bool =
            known.map {
                $0.ending == .left
                    && (told.address.isEmpty || told.incarnation > $0.member.incarnation)
            } ?? (entries.count < Self.limit)
        guard isLater, expected == nil else { return false }
        let passed: Int64 = max(0, now.wall - told.sinceUnixMilliseconds)
        insert(Entry(told, cause: end.cause, .died, at: now.steady - passed))
        return true
    }

    /// Lists a member that has only stopped, since a site, a service or a group may miss it.
    private mutating func adopt(unseenLeave end: Told, at now: ClockReading) -> Bool {
        let told: Member = end.member
        guard end.hasLastTags else {
            if unlistedLeaves.count < Self.limit { unlistedLeaves[told.name] = now.steady }
            return false
        }
        unlistedLeaves[told.name] = nil
        guard !MemberTags(inMetadata: told.metadata).isRetired, entries.count < Self.limit else {
            return false
        }
        let passed: Int64 = max(0, now.wall - told.sinceUnixMilliseconds)
        insert(Entry(told, cause: end.cause, .left, at: now.steady - passed))
        return true
    }

    /// Returns whether the member was among `unlistedLeaves`.
    @discardableResult
    mutating func forget(unlisted name: String) -> Bool {
        unlistedLeaves.removeValue(forKey: name) != nil
    }

    /// The names of `unlistedLeaves` whose time is not over.
    func unlistedLeaves(at now: Int64) -> [String] {
        unlistedLeaves.filter { .milliseconds(now - $0.value) < retention.left }.keys.sorted()
    }

    /// Why the member died; `nil` if it has not, or has been alive since.
    func causeOfDeath(of name: String) -> String? {
        guard let entry = entries[name], !returned.contains(name) else { return nil }
        return entry.ending == .died ? entry.cause ?? "unknown" : entry.cause
    }

    /// Notes that a member is alive; its entry goes with the next snapshot, so that it is never
    /// missing in between.
    mutating func welcome(_ name: String) {
        present.insert(name)
        unlistedLeaves[name] = nil
        if entries[name] != nil { returned.insert(name) }
    }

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

extension MemberHistory {
    /// The result of an operator's request to remove a member.
    package enum Removal: String, Sendable {
        case removed
        /// No member has this name.
        case unknown
        /// The member is alive or suspect.
        case alive
    }
}

extension Member {
    /// Whether the member has failed, and has neither returned nor been forgotten.
    package var hasFailed: Bool { state == .dead || hasCrashed }

    /// The same member, dead since that time in milliseconds since 1970.
    package func dead(since time: Int64) -> Member { ended(.dead, since: time) }

    fileprivate func ended(_ state: State, since time: Int64) -> Member {
        Member(
            name: name,
            address: address,
            state: state,
            incarnation: incarnation,
            metadata: metadata,
            protocolVersions: protocolVersions,
            delegateVersions: delegateVersions,
            sinceUnixMilliseconds: time
        )
    }
}
