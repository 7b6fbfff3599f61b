// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Makes the sorted list of a snapshot, and describes only the members that have changed.
///
/// A cluster that forms publishes its table after almost every packet.
struct MemberListing {
    /// By the slots of the table.
    private var entries: [(source: Membership.Member, shown: Member)] = []
    private var order = NameOrder()
    private var slots: [Int] = []
    private var context: Context?

    /// What the description of a member depends on, beside the member.
    struct Context: Equatable {
        let clock: Instant
        let zones: UInt64
    }

    mutating func members(
        of table: [Membership.Member],
        in context: Context,
        show: (Membership.Member) -> Member
    ) -> [Member] {
        if exchange(&self.context, with: context) != context { entries = [] }
        var hasOtherNames: Bool = entries.count != table.count
        entries.removeLast(max(0, entries.count - table.count))
        for slot in entries.indices where !Self.isCurrent(entries[slot].source, for: table[slot]) {
            hasOtherNames = hasOtherNames || entries[slot].source.name != table[slot].name
            entries[slot] = (table[slot], show(table[slot]))
        }
        entries += table[entries.count...].map { ($0, show($0)) }
        if hasOtherNames { slots = order.slots(of: table) }
        return slots.map { entries[$0].shown }
    }

    /// A dead member is described anew each time: it may have left since, or be awaited.
    private static func isCurrent(_ known: Membership.Member, for member: Membership.Member) -> Bool
    {
        known.announcement === member.announcement && known.incarnation == member.incarnation
            && known.state == member.state && known.since == member.since && member.state != .dead
    }
}
