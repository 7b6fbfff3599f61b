// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Makes the members of a snapshot, and describes only those that have changed.
///
/// A cluster that forms publishes its table after almost every packet.
struct MemberListing {
    /// What the description of each member depends on, beside the member.
    struct Context: Equatable {
        let clock: Instant
        let zones: UInt64
        var keyHolders: UInt64 = 0
    }

    private var source = NameMap<Membership.Member>()
    private var shown = NameMap<Member>()
    private var dead: Set<MemberName> = []
    private var context: Context?
    private var endings: UInt64 = 0

    /// - `endings`: changes when a dead member may have left since, or be awaited.
    mutating func members(
        of table: NameMap<Membership.Member>,
        in context: Context,
        endings: UInt64,
        show: (Membership.Member) -> Member
    ) -> NameMap<Member> {
        if self.context != context { self = MemberListing() }
        for (name, _, member) in table.changes(since: source) {
            shown[name] = member.map(show)
            if member?.state == .dead { dead.insert(name) } else { dead.remove(name) }
        }
        for name in endings == self.endings ? [] : dead {
            if case let member = table[name].map(show), member != shown[name] {
                shown[name] = member
            }
        }
        (source, self.context, self.endings) = (table, context, endings)
        return shown
    }
}
