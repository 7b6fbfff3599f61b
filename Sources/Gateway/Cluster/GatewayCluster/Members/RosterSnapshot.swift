// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
package import Memberlist
import Wire

/// The roster at one moment: the members of the node's table, and the former ones.
package struct RosterSnapshot: Sendable {
    package let snapshot: MemberSnapshot
    /// Why failed members died, as `MemberCause`, by their names.
    package let causes: [String: String]
    /// False while the node has not found its cluster, so that members may be missing.
    package let isComplete: Bool
    /// The addresses of the join list, while this is a first node that has reached none of them.
    ///
    /// Such a node serves what it has. But it may as well be cut off from its cluster.
    package internal(set) var silentAddresses: [String] = []

    /// Why nothing can be said of the whole cluster; `nil` if all members are known.
    package var doubt: Problem? {
        guard isComplete else { return .membersNotKnown }
        return silentAddresses.isEmpty ? nil : .membersNotKnown(at: silentAddresses)
    }

    /// Shows the node's table as it is, under the roster's version.
    init(_ table: MemberSnapshot, version: UInt64, isComplete: Bool) {
        self.init(table.with(version: version), causes: [:], isComplete: isComplete)
    }

    fileprivate init(_ snapshot: MemberSnapshot, causes: [String: String], isComplete: Bool) {
        (self.snapshot, self.causes, self.isComplete) = (snapshot, causes, isComplete)
    }
}

/// Merges the node's table with the former members, and looks only at what differs from last time.
struct RosterMerger: Sendable {
    private(set) var latest: RosterSnapshot?
    private var table = NameMap<Member>()
    private var former: [String: FormerMembers.Entry] = [:]
    private var formerChanges: UInt64?
    private var shown = NameMap<Member>()
    private var causes: [String: String] = [:]

    /// - `changes`: how often the former members have changed.
    mutating func merge(
        _ snapshot: MemberSnapshot,
        _ former: [String: FormerMembers.Entry],
        changes: UInt64,
        version: UInt64,
        isComplete: Bool
    ) -> RosterSnapshot {
        if latest == nil { (table, shown) = (snapshot.byName, snapshot.byName) }
        var names: [MemberName] = snapshot.byName.changes(since: table).map(\.name)
        if changes != formerChanges {
            names += [self.former, former].flatMap(\.values).map { MemberName($0.member.name) }
        }
        (table, self.former, formerChanges) = (snapshot.byName, former, changes)
        for name in names { show(name) }
        let merged = MemberSnapshot(version: version, localName: snapshot.localName, byName: shown)
        let roster = RosterSnapshot(merged, causes: causes, isComplete: isComplete)
        latest = roster
        return roster
    }

    /// A member that both have is shown as in the table, since the node knows better.
    private mutating func show(_ name: MemberName) {
        var member: Member? = table[name]
        let entry: FormerMembers.Entry? = former[name.text]
        if let entry, MemberName(entry.member.name) == name {
            if member?.isPresent != true, entry.ending == .removed {
                member = nil
            } else if member == nil {
                member = entry.member
            }
            let hasCrashed: Bool = member?.state == .left && entry.hasCrashed
            let isUnreplaced: Bool = member?.state == .left && entry.member.isUnreplaced
            member?.hasCrashed = hasCrashed
            member?.isUnreplaced = isUnreplaced
            note(member?.hasFailed == true ? entry.cause : nil, of: name)
        } else if entry == nil {
            note(nil, of: name)
        }
        if shown[name] != member { shown[name] = member }
    }

    private mutating func note(_ cause: String?, of name: MemberName) {
        if causes[name.text] != cause { causes[name.text] = cause }
    }
}

extension MemberSnapshot {
    /// Compares the bytes of names; `==` would also equate other spellings of a character.
    package func isLocal(_ member: Member) -> Bool {
        MemberName(member.name) == MemberName(localName)
    }

    /// The names of the other members that are alive or suspect.
    package var otherLiveMembers: [String] {
        members.filter { $0.isPresent && !isLocal($0) }.map(\.name)
    }

    package var hasOtherLiveMembers: Bool {
        byName.first { $0.isPresent && !isLocal($0) } != nil
    }

    /// The names of the members that died or left, and whose address another member has taken.
    ///
    /// `address` returns one kind of address, such as that of the HTTP API; `nil` without one.
    func displacedMembers(at address: (Member) -> String?) -> Set<String> {
        var holders: [String: Member] = [:]
        var displaced: Set<String> = []
        for member in members {
            guard let address = address(member) else { continue }
            guard let other = holders[address] else {
                holders[address] = member
                continue
            }
            let isNewer =
                member.isPresent
                || !other.isPresent && member.sinceUnixMilliseconds > other.sinceUnixMilliseconds
            let former = isNewer ? other : member
            if isNewer { holders[address] = member }
            if !former.isPresent { displaced.insert(former.name) }
        }
        return displaced
    }
}

extension Member {
    /// Whether the member counts as living: it may refute a suspicion.
    package var isPresent: Bool { state == .alive || state == .suspect }
}
