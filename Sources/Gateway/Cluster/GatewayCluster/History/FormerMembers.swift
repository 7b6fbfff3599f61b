// SPDX-License-Identifier: Apache-2.0

import DequeModule
import GatewayRequests
import Journal
import LinkDiagnosis
import MemberTraits
import Memberlist

/// The members that died or left, for as long as operators may ask for them.
///
/// The node's own table forgets them after some 30 s (protocol §8.7). With a member that an
/// operator has removed, the opposite holds: the table may still have it, and it is not shown.
///
/// A member stays beyond its time while a site, a service or a group misses it. Otherwise a timer
/// would turn a lost gateway into "all is well". A retired member is *unreplaced* until a
/// self-check finds others in its place. Then nothing misses it, even if its service ends later.
package struct FormerMembers: Sendable {
    /// Members kept; above it the oldest go.
    static let limit = 10_000

    package enum Ending: CaseIterable {
        case died, left
        /// An operator has removed the member.
        case removed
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

        /// Gossip does not say when a member has ended, so any `forget` may have come afterwards.
        func entry(at now: ClockReading) -> Entry {
            Entry(member, cause: cause, aliveAt: hasLastTags ? nil : 0, at: now)
        }
    }

    private(set) var entries: [String: Entry] = [:]
    var retention: Retention
    var tombstones = Tombstones()
    /// The members whose time is over, and that stay until a self-check finds them spare.
    private var overdue: Set<String> = []
    /// The members that have been added as unreplaced; some may have returned since.
    private(set) var unreplaced: Set<String> = []
    /// When this node heard of each member that left before it joined, and whose tags it lacks.
    ///
    /// These members are not listed, but a group may miss them.
    private var unlistedLeaves: [String: Int64] = [:]
    /// The entries by their ending, the oldest first; some of the places are outdated.
    private(set) var order: [Ending: Deque<Place>] = [:]
    /// Members that are alive again, whom the next snapshot shows as such.
    private var returned: Set<String> = []
    /// When each member has joined that has not ended since, in milliseconds since 1970.
    private var present: [String: Int64] = [:]

    init(retention: Retention) { self.retention = retention }

    /// Adds a member, or replaces its entry.
    mutating func insert(_ entry: Entry) {
        let name = entry.member.name
        entries[name] = entry
        if entry.ending != .removed { tombstones.remove(name) }
        unlistedLeaves[name] = nil
        returned.remove(name)
        present[name] = nil
        overdue.remove(name)
        if entry.member.isUnreplaced, entry.ending == .left { unreplaced.insert(name) }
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
        guard present[told.name] == nil else { return false }
        let known: Entry? = entries[told.name]
        let entry: Entry = end.entry(at: now)
        if isOutranked(entry, by: tombstones, at: now) { return false }
        if end.hasLastTags, let known, entry.follows(known) {
            insert(entry)
            return true
        }
        if end.hasLastTags, let known, known.member.isUnreplaced, !told.isUnreplaced,
            told.metadata == known.member.metadata
        {
            unreplaced.remove(told.name)
            entries[told.name] = known.replaced
            return true
        }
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
        insert(entry)
        return true
    }

    /// Lists a member that a site, a service, a group or a queue may miss.
    private mutating func adopt(unseenLeave end: Told, at now: ClockReading) -> Bool {
        let told: Member = end.member
        guard end.hasLastTags else {
            if unlistedLeaves.count < Self.limit { unlistedLeaves[told.name] = now.steady }
            return false
        }
        unlistedLeaves[told.name] = nil
        let entry: Entry = end.entry(at: now)
        guard !entry.hasHandedOver, entries.count < Self.limit else { return false }
        insert(entry)
        return true
    }

    /// Notes an end that this node has seen; `lastAnswer` is the member's, if it has given one.
    mutating func end(
        _ member: Member,
        _ ending: Ending,
        cause: String?,
        lastAnswer: Int64?,
        at now: ClockReading
    ) {
        let aliveAt: Int64? = present[member.name].map { max($0, lastAnswer ?? $0) }
        let tags: MemberTags = member.parsedTags.duties
        var member: Member = member
        member.isUnreplaced = ending == .left && tags.isRetired && tags.hasDuties
        let entry = Entry(member, cause: cause, ending, at: now.steady, aliveAt: aliveAt)
        let isGhost: Bool =
            ending == .died && isOutranked(entry, by: tombstones, at: now)
        insert(isGhost ? Entry(member, cause: nil, .removed, at: now.steady) : entry)
    }

    private func isOutranked(_ entry: Entry, by tombstones: Tombstones, at now: ClockReading)
        -> Bool
    {
        tombstones.byName[entry.member.name]?.outranks(
            entry,
            isOverdue: expiry(of: entry) <= now.steady
        ) == true
    }

    /// Stops listing a member at an operator's word.
    mutating func forget(_ member: Member, at now: ClockReading) {
        insert(Entry(member, cause: nil, .removed, at: now.steady))
        tombstones.add(.init(reason: .forgotten, time: now.wall), for: member.name)
    }

    /// Stops listing a member that Serf has forgotten; returns whether it was listed.
    mutating func reap(_ name: String, isPruned: Bool, at now: ClockReading) -> Bool {
        unlistedLeaves[name] = nil
        guard let entry = entries[name], entry.ending != .removed else { return false }
        if isPruned {
            forget(entry.member, at: now)
            return true
        }
        guard !entry.hasCrashed, !entry.mayBeMissed else { return false }
        expire(entry)
        insert(Entry(entry.member, cause: nil, .removed, at: now.steady))
        return true
    }

    /// The tombstones for other nodes, without those of members that seem to be back.
    var sharedTombstones: Tombstones {
        var shared: Tombstones = tombstones
        for name in tombstones.byName.keys where present[name] != nil { shared.remove(name) }
        return shared
    }

    /// Takes another node's tombstones, and returns the members that they have removed.
    mutating func adopt(_ told: Tombstones, at now: ClockReading) -> [String] {
        var removed: [String] = []
        for (name, tombstone) in told.byName where present[name] == nil {
            if let entry = entries[name], entry.ending != .removed {
                guard isOutranked(entry, by: told, at: now), !entry.hasHandedOver else { continue }
                insert(Entry(entry.member, cause: nil, .removed, at: now.steady))
                removed.append(name)
            }
            unlistedLeaves[name] = nil
            tombstones.add(tombstone, for: name)
        }
        return removed
    }

    /// Takes a forgotten member's join for stale gossip; returns whether that has removed it.
    mutating func discountJoin(
        of name: String,
        _ tombstone: Tombstones.Tombstone,
        at now: ClockReading
    ) -> Bool {
        tombstones.add(tombstone, for: name)
        if present[name] != nil { present[name] = tombstone.time }
        guard present[name] == nil, let entry = entries[name], entry.ending == .died else {
            return false
        }
        insert(Entry(entry.member, cause: nil, .removed, at: now.steady))
        return true
    }

    /// Returns whether the member was among `unlistedLeaves`.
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
    mutating func welcome(_ name: String, joinedAt time: Int64) {
        present[name] = time
        overdue.remove(name)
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
                order[ending]?.removeFirst()
                if ending != .removed, entry.mayBeMissed {
                    overdue.insert(entry.member.name)
                } else {
                    expire(entry)
                    expired.append(entry.member.name)
                }
            }
        }
        return expired
    }

    /// Takes the members that nothing misses; returns those that are now replaced, or removed.
    mutating func release(_ spare: Set<String>) -> [String] {
        let names: Set<String> = overdue.intersection(spare)
        overdue.subtract(names)
        for entry in names.compactMap({ entries[$0] }) { expire(entry) }
        unreplaced = unreplaced.filter { entries[$0]?.ending == .left && present[$0] == nil }
        let replaced: Set<String> = unreplaced.intersection(spare)
        unreplaced.subtract(replaced)
        for name in replaced { entries[name] = entries[name]?.replaced }
        return Array(names.union(replaced))
    }

    private mutating func expire(_ entry: Entry) {
        let member: Member = entry.member
        entries[member.name] = nil
        guard entry.ending != .removed, present[member.name] == nil else { return }
        let reason: Tombstones.Reason = entry.tags.isRetired ? .forgotten : .expired
        tombstones.add(.init(reason: reason, time: member.sinceUnixMilliseconds), for: member.name)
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
