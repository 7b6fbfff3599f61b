// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Membership
import Messaging
import Reactor
import Wire

/// The members that stopped or crashed before this process knew them, and may be restarting.
///
/// The participant awaits only members whose end it has seen, and never adds one that has ended
/// (protocol §8.4). So when two restarts overlap, the first node to return would refuse requests
/// for the other. These members are in the snapshot and known to the lanes, but are not gossiped.
final class EarlierRestarts {
    /// The most members; further ones are not awaited.
    private static let limit: Int = 1_024

    private unowned let node: NodeLoop
    private var awaited: [MemberName: (member: Membership.Member, until: Instant)] = [:]
    /// Grows with each change.
    private(set) var version: UInt64 = 0

    init(_ node: NodeLoop) { self.node = node }

    /// The participant's members, and these.
    var directory: MemberDirectory {
        let table: MemberDirectory = node.inspect { $0.directory }
        return awaited.isEmpty ? table : table.awaiting(awaited.values)
    }

    func awaitedUntil(_ name: MemberName) -> Instant? { awaited[name]?.until }

    /// Awaits a member that has ended, unless it has retired, has no lanes, or ended long ago.
    func add(_ member: Membership.Member, isRemembered: Bool = false) {
        let name: MemberName = member.name
        let end: Instant =
            min(member.since, node.loop.now) + node.inspect { $0.directory }.restartTime
        guard node.loop.now < end, awaited[name] == nil, awaited.count < Self.limit,
            node.participant.member(name) == nil, LanePool.announcesLanes(member),
            member.state == .dead || MemberEnding.isStop(leavingWith: member.metadata)
        else { return }
        awaited[name] = (member, end)
        if isRemembered { node.keyHolders.remember(member) }
        noteChange()
        node.loop.schedule(at: end) { [weak self] in self?.giveUp(name) }
    }

    /// The same for a member that the program remembers.
    func add(remembered member: Member) {
        guard let address = (try? JoinAddress(member.address, defaultPort: 0))?.literal else {
            return
        }
        let (own, delegate) = (member.protocolVersions, member.delegateVersions)
        let alive = Alive(
            incarnation: Incarnation(rawValue: member.incarnation),
            node: MemberName(member.name),
            endpoint: Endpoint(address),
            metadata: member.metadata,
            versions: VersionVector([
                own.min, own.max, own.current, delegate.min, delegate.max, delegate.current,
            ])
        )
        add(
            Membership.Member(
                Announcement(alive),
                incarnation: alive.incarnation,
                state: member.state == .left ? .left : .dead,
                since: node.wallClock.instant(atUnixMilliseconds: member.sinceUnixMilliseconds)
            ),
            isRemembered: true
        )
    }

    func memberJoined(_ name: MemberName) {
        if awaited.removeValue(forKey: name) != nil { noteChange() }
    }

    private func giveUp(_ name: MemberName) {
        guard awaited.removeValue(forKey: name) != nil else { return }
        noteChange()
        node.lanes.tell(of: name) { $0.lanes.memberRemoved(name) }
    }

    private func noteChange() {
        version += 1
        node.publishAnew()
    }
}

extension Node {
    /// How long a member is expected back with the default settings, among up to ten members.
    package static let usualRestartTime: Duration = MembershipSettings().restartTime(members: 1)

    /// Awaits members that ended before this process knew them, and shows them in the snapshot.
    package func expectBack(_ members: [Member]) {
        post { node in
            for member in members { node.restarts.add(remembered: member) }
            node.publishIfChanged()
        }
    }
}
