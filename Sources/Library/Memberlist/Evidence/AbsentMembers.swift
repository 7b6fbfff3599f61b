// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Membership
import Reactor
import Serf
import Wire

/// Tells the delegate of members that failed or left before this node knew them.
///
/// A push/pull adds only members that are alive (protocol §8.4). Without this type, a node that
/// joins after a failure would take the cluster for complete.
final class AbsentMembers {
    /// Names that are remembered; above it all are forgotten, and may be reported once more.
    private static let limit: Int = 65_536
    /// Suspects that are listed.
    private static let suspectLimit: Int = 64

    private unowned let node: NodeLoop
    /// The end that the delegate knows of each member which the table lacks.
    private var reported: [MemberName: MemberState] = [:]
    private var suspected: [MemberName: (member: Member, seenAt: Instant)] = [:]
    private var isExchangePlanned: Bool = false

    init(_ node: NodeLoop) { self.node = node }

    /// The members that others suspect, and that this node has never seen alive.
    var suspects: [Member] {
        suspected.values.filter { node.loop.now - $0.seenAt < pause * 3 }.map(\.member)
            .sorted { $0.name < $1.name }
    }

    /// The time until another table is read, to learn what has become of a suspect.
    private var pause: Duration {
        node.participant.paced(node.participant.settings.probeInterval * 5)
    }

    func memberJoined(_ name: MemberName) {
        reported[name] = nil
        suspected[name] = nil
    }

    /// Notes a member that the table has dropped; the delegate has heard of its end.
    func memberReaped(_ name: MemberName) { remember(name, as: .left) }

    /// Reads another member's push/pull, after its merge.
    func witness(_ remote: PushPull) {
        guard node.delegate != nil else { return }
        let serf = node.settings.speaksSerf ? try? ExchangedState(userState: remote.userState) : nil
        let former = serf?.formerMembers(beside: remote.nodes)
        let left = Set<MemberName>(former?.left ?? [])
        var news: [Member] = []
        for entry in remote.nodes where entry.state != MemberState.alive.rawValue {
            // memberlist keeps a member for half a minute after Serf has pruned it.
            guard serf.map({ $0.statusTimes[entry.name] != nil }) ?? true,
                let member = member(entry, hasLeft: left.contains(entry.name))
            else { continue }
            if member.state == .suspect {
                noteSuspect(member)
            } else if isNews(member.name, member.state) {
                news.append(node.shown(member))
                node.restarts.add(member)
            }
        }
        news += (former?.failed ?? []).compactMap { nameOnly($0, .dead) }
        news += (former?.left ?? []).compactMap { nameOnly($0, .left) }
        guard !news.isEmpty else { return }
        // The delegate must not take its list for complete without those that are awaited.
        node.publishIfChanged()
        node.delegate?.receive(absent: news)
    }

    /// Takes a new leave intent about a member that Serf's table lacks.
    func hear(_ intent: LeaveIntent) {
        guard node.delegate != nil else { return }
        if intent.prune {
            guard isUnknown(intent.node) else { return }
            remember(intent.node, as: .left)
            node.delegate?.receive(pruned: intent.node.text)
        } else if let member = nameOnly(intent.node, .left) {
            node.delegate?.receive(absent: [member])
        }
    }

    /// `nil` for an entry that the table has, or would refuse, or that was never alive.
    private func member(_ entry: PushNodeState, hasLeft: Bool) -> Membership.Member? {
        guard let state = UInt8(exactly: entry.state).flatMap(MemberState.init),
            isUnknown(entry.name), entry.incarnation.rawValue > 0,
            entry.metadata.count <= node.participant.settings.maximumReceivedMetadata,
            entry.endpoint.socketAddress != nil,
            node.participant.settings.allows(entry.endpoint.address)
        else { return nil }
        let alive = Alive(
            incarnation: entry.incarnation,
            node: entry.name,
            endpoint: entry.endpoint,
            metadata: entry.metadata,
            versions: entry.versions
        )
        return Membership.Member(
            Announcement(alive),
            incarnation: entry.incarnation,
            state: hasLeft ? .left : state,
            since: node.loop.now
        )
    }

    /// A member of which Serf tells only the name; `nil` unless its end is news.
    private func nameOnly(_ name: MemberName, _ state: MemberState) -> Member? {
        guard isNews(name, state) else { return nil }
        return Member(
            name: name.text,
            address: "",
            state: state == .left ? .left : .dead,
            incarnation: 0,
            metadata: [],
            protocolVersions: .protocol(.none),
            delegateVersions: .delegate(.none),
            sinceUnixMilliseconds: node.wallClock.unixMilliseconds(at: node.loop.now)
        )
    }

    private func isUnknown(_ name: MemberName) -> Bool {
        !name.isEmpty && name.text.utf8.count <= node.participant.settings.maximumNameBytes
            && node.participant[name] == nil
    }

    /// Whether the delegate must hear of this end.
    ///
    /// A death after a leave is no news: members that have missed the leave report it.
    private func isNews(_ name: MemberName, _ state: MemberState) -> Bool {
        guard reported[name] != state, reported[name] != .left, isUnknown(name) else {
            return false
        }
        remember(name, as: state)
        return true
    }

    private func remember(_ name: MemberName, as state: MemberState) {
        guard node.delegate != nil else { return }
        if reported.count >= Self.limit { reported = [:] }
        reported[name] = state
        suspected[name] = nil
    }

    private func noteSuspect(_ member: Membership.Member) {
        let known: Member? = suspected[member.name]?.member
        guard reported[member.name] == nil, known != nil || suspected.count < Self.suspectLimit
        else { return }
        suspected[member.name] = (known ?? node.shown(member), node.loop.now)
        guard !isExchangePlanned else { return }
        isExchangePlanned = true
        node.loop.schedule(at: node.loop.now + pause) { [weak self] in self?.exchangeTables() }
    }

    /// Gossip of a suspect's death is ignored by a node that does not list it (protocol §8.3).
    private func exchangeTables() {
        isExchangePlanned = false
        suspected = suspected.filter { node.loop.now - $0.value.seenAt < pause * 3 }
        let living = node.participant.directory.others.filter { $0.state == .alive }
        guard !suspected.isEmpty, !node.participant.isLeaving, let peer = living.randomElement()
        else { return }
        node.run(node.participant.exchangeTables(with: peer.endpoint))
    }
}
