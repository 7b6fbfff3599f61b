// SPDX-License-Identifier: Apache-2.0

package import Memberlist
import Messaging

/// The roster at one moment: the members of the node's table, and the former ones.
package struct RosterSnapshot: Sendable {
    package let snapshot: MemberSnapshot
    /// Why failed members died, as `MemberCause`, by their names.
    package let causes: [String: String]
    /// False while the node has not found its cluster, so that members may be missing.
    package let isComplete: Bool

    /// Shows the node's table as it is, under the roster's version.
    init(_ table: MemberSnapshot, version: UInt64, isComplete: Bool) {
        snapshot = table.with(table.members, version: version)
        causes = [:]
        self.isComplete = isComplete
    }

    /// Merges the node's table with the former members, by the bytes of their names.
    ///
    /// A member that both have is shown as in the table, since the node knows better.
    init(
        _ snapshot: MemberSnapshot,
        _ former: [String: FormerMembers.Entry],
        version: UInt64,
        isComplete: Bool
    ) {
        var causes: [String: String] = [:]
        let others = former.values.sorted { $0.member.precedes($1.member) }
        var members: [Member] = []
        members.reserveCapacity(snapshot.members.count + others.count)
        var index = 0
        for entry in others {
            let name = entry.member.name
            while index < snapshot.members.count, snapshot.members[index].precedes(entry.member) {
                members.append(snapshot.members[index])
                index += 1
            }
            var shown = entry.ending == .removed ? nil : entry.member
            if index < snapshot.members.count,
                snapshot.members[index].name.utf8.elementsEqual(name.utf8)
            {
                let known = snapshot.members[index]
                let isGone = known.state == .dead || known.state == .left
                shown = isGone && entry.ending == .removed ? nil : known
                index += 1
            }
            guard var shown else { continue }
            shown.hasCrashed = shown.state == .left && entry.hasCrashed
            members.append(shown)
            if shown.hasFailed { causes[name] = entry.cause }
        }
        members += snapshot.members[index...]
        self.snapshot = snapshot.with(members, version: version)
        self.causes = causes
        self.isComplete = isComplete
    }
}

extension MemberSnapshot {
    fileprivate func with(_ members: [Member], version: UInt64) -> MemberSnapshot {
        MemberSnapshot(version: version, localName: localName, members: members)
    }

    /// Compares the bytes of names; `==` would also equate other spellings of a character.
    package func isLocal(_ member: Member) -> Bool {
        member.name.utf8.elementsEqual(localName.utf8)
    }

    /// The names of the other members that are alive or suspect.
    package var otherLiveMembers: [String] {
        members.filter { $0.isPresent && !isLocal($0) }.map(\.name)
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
    fileprivate func precedes(_ other: Member) -> Bool {
        name.utf8.lexicographicallyPrecedes(other.name.utf8)
    }
}

extension Member {
    /// Whether the member counts as living: it may refute a suspicion.
    package var isPresent: Bool { state == .alive || state == .suspect }

    /// Whether the member announces lanes.
    package var hasLanes: Bool { LaneCapability(metadata: metadata) != nil }
}
