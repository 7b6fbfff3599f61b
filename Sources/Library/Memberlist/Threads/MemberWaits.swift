// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// A call or a message that waits in `MemberWaits`.
protocol MemberWaiter: AnyObject {
    /// The wait has ended; the waiter goes on, fails, or waits again.
    func memberHasNews()
}

/// What waits on one traffic thread for a member that restarts, and cannot wait on its lane.
///
/// News ends the wait: another state or incarnation of the member, a lane that opens, or the end of
/// the time in which the member is expected back.
final class MemberWaits {
    private struct Group {
        let state: MemberState
        let incarnation: Incarnation
        var waiters: [ObjectIdentifier: any MemberWaiter] = [:]
        var timer: TimerID?
    }

    /// The most waiters for one member.
    private static let limit: Int = 4_096

    private unowned let node: LaneLoop
    private var groups: [MemberName: Group] = [:]

    init(_ node: LaneLoop) { self.node = node }

    /// Until when a member that has ended, or whose port refuses, is expected back; else `nil`.
    func awaitedUntil(_ member: Membership.Member) -> Instant? {
        let end: Instant? =
            member.isPresent
            ? node.lanes.peers[member.name]?.refusedUntil : node.members.awaitedUntil(member.name)
        return end.flatMap { node.loop.now < $0 ? $0 : nil }
    }

    /// Returns false if too many wait for the member.
    func add(_ waiter: any MemberWaiter, for member: Membership.Member) -> Bool {
        let name: MemberName = member.name
        var group: Group =
            groups.removeValue(forKey: name)
            ?? Group(state: member.state, incarnation: member.incarnation)
        defer { groups[name] = group }
        guard group.waiters.count < Self.limit else { return false }
        group.waiters[ObjectIdentifier(waiter)] = waiter
        if group.timer == nil, let end = awaitedUntil(member) {
            group.timer = node.loop.schedule(at: end) { [weak self] in self?.wake(name) }
        }
        return true
    }

    func remove(_ waiter: any MemberWaiter, for name: MemberName) {
        groups[name]?.waiters[ObjectIdentifier(waiter)] = nil
    }

    /// Follows a new member table.
    func membersChanged() {
        for (name, group) in groups {
            let member: Membership.Member? = node.members[name]
            if member?.state != group.state || member?.incarnation != group.incarnation {
                wake(name)
            }
        }
    }

    func wake(_ name: MemberName) {
        guard let group = groups.removeValue(forKey: name) else { return }
        group.timer.map(node.loop.cancel)
        for waiter in group.waiters.values { waiter.memberHasNews() }
    }
}
