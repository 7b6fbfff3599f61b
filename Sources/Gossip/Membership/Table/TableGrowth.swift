// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// What has been added to the table since the last periodic push/pull (protocol §13.4).
package struct TableGrowth: Sendable {
    /// Members up to which a join goes just as in memberlist.
    package static let smallCluster: Int = 32
    /// New members that bring the next push/pull forward.
    static let fastMembers: Int = 16

    fileprivate var added: Int = 0
    /// The members of the first table, which this node has not gossiped on.
    fileprivate var withheld: Set<MemberName> = []
    /// Whether the first table is being merged.
    var isWithholding: Bool = false

    /// Whether the news of this member must not be gossiped on; notes the member then.
    mutating func withholds(_ name: MemberName) -> Bool {
        if isWithholding { withheld.insert(name) }
        return isWithholding
    }
}

extension Participant {
    /// Brings the next push/pull forward while the cluster grows fast.
    ///
    /// Gossip misses the members that few others know yet. Without this, they would lack some
    /// members for a whole interval, which is minutes in a large cluster.
    mutating func noteGrowth(at now: Instant) {
        growth.added += 1
        guard growth.added == TableGrowth.fastMembers, let due = nextPushPull else { return }
        nextPushPull = min(due, now + settings.pushPullInterval / 4)
    }

    /// Decides what to gossip of the table that answers a push/pull of this node.
    ///
    /// A large cluster knows its own members, so a newcomer need not repeat them all. If a further
    /// table lacks some of them, this node links two parts of a cluster, and tells them after all.
    mutating func beginAnswer(naming names: some Collection<MemberName>) {
        growth.isWithholding = table.count == 1 && names.count > TableGrowth.smallCluster
        guard !growth.withheld.isEmpty else { return }
        let lacking: Set<MemberName> = growth.withheld.subtracting(names)
        growth.withheld.subtract(lacking)
        for member in table.members where member.state == .alive && lacking.contains(member.name) {
            enqueueBroadcast(member.announcement)
        }
    }
}
