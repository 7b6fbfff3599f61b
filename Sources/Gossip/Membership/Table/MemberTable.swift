// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// All members that this participant knows, in any state; its own entry is in slot 0 (protocol §8).
///
/// A slot is an index that stays valid until `remove(where:)`.
struct MemberTable: Sendable {
    private(set) var members: [Member]
    private var index = NameIndex()
    /// The same members for other threads; `nil` until `share`.
    private var shared: NameMap<Member>?
    /// How many members are in each state.
    private var counts = StateCounts()
    /// Grows with every change.
    private(set) var version: UInt64 = 0

    init(local: Member) {
        members = [local]
        fillIndex()
        counts[local.state] = 1
    }

    /// The slot of this participant's own entry, which is never removed (protocol §8.7).
    static let localSlot = 0

    var local: Member { members[Self.localSlot] }
    var count: Int { counts.total }
    var byName: NameMap<Member> { shared ?? NameMap(members, by: \.name) }

    /// Keeps `byName` up to date from now on.
    mutating func share() { shared = byName }

    func count(of state: MemberState) -> Int { counts[state] }

    /// Whether every member is alive, so that states need not be looked at one by one.
    var isAllAlive: Bool { counts[.alive] == counts.total }

    /// Whether another member is alive or suspect, and so can still receive messages.
    var hasActivePeers: Bool {
        let active = count(of: .alive) + count(of: .suspect)
        let localState = local.state
        return active > (localState == .alive || localState == .suspect ? 1 : 0)
    }

    func slot(of name: MemberName) -> Int? {
        index.slot(name.hashValue) { members[$0].name == name }
    }

    /// The slot of the member that `announcement` is about.
    func slot(of announcement: Announcement) -> Int? {
        index.slot(announcement.nameHash) { slot in
            let known = members[slot].announcement
            return known === announcement || known.alive.node == announcement.alive.node
        }
    }

    subscript(slot: Int) -> Member { members[slot] }

    /// The state of the member in a slot, read without touching its announcement.
    func state(_ slot: Int) -> MemberState { members[slot].state }

    subscript(name: MemberName) -> Member? { slot(of: name).map { members[$0] } }

    /// Adds a member whose name is not in the table.
    mutating func insert(_ member: Member) -> Int {
        precondition(slot(of: member.announcement) == nil, "\(member.name) is in the table already")
        let slot = members.count
        members.append(member)
        let members = members
        index.insert(slot, member.announcement.nameHash) { members[$0].announcement.nameHash }
        counts[member.state] += 1
        shared?[member.name] = member
        version += 1
        return slot
    }

    mutating func update(_ slot: Int, _ change: (inout Member) -> Void) {
        counts[members[slot].state] -= 1
        change(&members[slot])
        counts[members[slot].state] += 1
        shared?[members[slot].name] = members[slot]
        version += 1
    }

    /// Removes the members that `condition` accepts, never the local entry; all slots but 0 may
    /// change.
    ///
    /// - Returns: the names of the removed members.
    mutating func remove(where condition: (Member) -> Bool) -> [MemberName] {
        var gone: [MemberName] = []
        var kept: [Member] = []
        for (slot, member) in members.enumerated() {
            if slot != Self.localSlot && condition(member) {
                gone.append(member.name)
            } else {
                kept.append(member)
            }
        }
        guard !gone.isEmpty else { return [] }
        members = kept
        for name in gone { shared?[name] = nil }
        fillIndex()
        counts = StateCounts()
        for member in kept { counts[member.state] += 1 }
        version += 1
        return gone
    }

    private mutating func fillIndex() {
        index = NameIndex()
        let members = members
        for (slot, member) in members.enumerated() {
            index.insert(slot, member.announcement.nameHash) { members[$0].announcement.nameHash }
        }
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        precondition(!members.isEmpty, "the local entry is gone")
        precondition(index.count == members.count, "\(index.count) names, \(members.count) members")
        var counted = StateCounts()
        for slot in members.indices {
            let found = self.slot(of: members[slot].announcement)
            precondition(found == slot, "\(members[slot].name) is not found at \(slot)")
            counted[members[slot].state] += 1
        }
        precondition(counts == counted, "\(counts), but there are \(counted)")
        precondition(shared.map { $0.values == members.sorted { $0.name < $1.name } } ?? true)
    }
}

/// One member as this participant sees it: 24 bytes, and a shared announcement.
package struct Member: Sendable {
    /// What the member last said of itself and this participant believed.
    package internal(set) var announcement: Announcement
    /// When `state` last changed.
    package internal(set) var since: Instant
    /// The incarnation of the last message about the member; an accusation may have a higher one
    /// than the announcement.
    package internal(set) var incarnation: Incarnation
    package internal(set) var state: MemberState

    package init(
        _ announcement: Announcement,
        incarnation: Incarnation,
        state: MemberState,
        since: Instant
    ) {
        self.announcement = announcement
        self.since = since
        self.incarnation = incarnation
        self.state = state
    }

    package var name: MemberName { announcement.alive.node }
    package var endpoint: Endpoint { announcement.alive.endpoint }
    package var metadata: [UInt8] { announcement.alive.metadata }
    package var versions: VersionVector { announcement.alive.versions }
}

extension Member: Equatable {
    /// Compares everything but the incarnation of the announcement.
    package static func == (a: Self, b: Self) -> Bool {
        a.state == b.state && a.incarnation == b.incarnation && a.since == b.since
            && (a.announcement === b.announcement
                || a.name == b.name && a.endpoint == b.endpoint && a.metadata == b.metadata
                    && a.versions == b.versions)
    }
}

struct StateCounts: Equatable, Sendable {
    private var alive = 0
    private var suspect = 0
    private var dead = 0
    private var left = 0

    var total: Int { alive + suspect + dead + left }

    subscript(state: MemberState) -> Int {
        get {
            switch state {
            case .alive: alive
            case .suspect: suspect
            case .dead: dead
            case .left: left
            }
        }
        set {
            switch state {
            case .alive: alive = newValue
            case .suspect: suspect = newValue
            case .dead: dead = newValue
            case .left: left = newValue
            }
        }
    }
}
