// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import JobQueue
import Memberlist
import Messaging
import Synchronization
import Wire

/// Reads from the members' tags who holds queues, once for each version of the roster.
final class HolderDirectory: Sendable {
    struct View: Sendable {
        var members = QueueMembers()
        /// The members beside this node that hold queues.
        var otherHolders: Int = 0
        /// The members that are away and may have jobs, and when this node has first seen that.
        var absentSince: [String: ContinuousClock.Instant] = [:]
        /// When this node has first seen each member in its present run and state.
        var changedAt: [String: ContinuousClock.Instant] = [:]
        /// The members with a disk in any state, except those that have left without jobs.
        var disks: Int = 0

        var absent: [String] { absentSince.keys.sorted() }

        /// The members that can be asked for their jobs, sorted.
        var present: [String] {
            members.members.filter { $0.value.holderState != .away }.keys.sorted()
        }

        /// The queues whose first holder has come after `time`, or has taken another one's place.
        func moved(among queues: [String], after time: ContinuousClock.Instant) -> Set<String> {
            let changed: [String] = changedAt.filter { $0.value > time }.map(\.key)
            guard !changed.isEmpty else { return [] }
            return Set(queues).filter { queue in
                let rivals: [String] = changed + members.servers(of: queue).prefix(1)
                return QueueMembers.owners(1, of: queue, among: rivals).allSatisfy(changed.contains)
            }
        }
    }

    private struct State: Sendable {
        var version: UInt64?
        var view = View()
        var members = NameMap<Member>()
        /// Those of them with a tag for jobs.
        var holders = NameMap<(member: Member, tag: JobTag, isEnding: Bool)>()
        /// Whether a holder has left; the roster can learn later that it had died before.
        var hasLeftHolders: Bool = false
    }

    private let roster: Roster
    /// What counts for this node if its metadata has no room for the tag.
    private let ownRun: UInt64?
    private let state = Mutex(State())

    init(_ roster: Roster, ownRun: UInt64?) {
        self.roster = roster
        self.ownRun = ownRun
    }

    /// `nil` while the node has not found its cluster.
    var view: View? { state.withLock { renew(&$0) ? $0.view : nil } }

    /// 0 while the members are not known.
    var otherHolders: Int { state.withLock { renew(&$0) ? $0.view.otherHolders : 0 } }

    /// Whether a member with an earlier name than this node holds queues.
    var isPreceded: Bool { view?.members.holding.first.map { $0 < roster.localName } ?? false }

    /// Returns false while the members are not known.
    private func renew(_ state: inout State) -> Bool {
        if state.version == roster.version { return true }
        let present = roster.soFar
        if present.isComplete { follow(present.snapshot, &state) }
        return present.isComplete
    }

    private func follow(_ snapshot: MemberSnapshot, _ state: inout State) {
        var isOutdated: Bool = state.hasLeftHolders
        for (name, _, member) in snapshot.byName.changes(since: state.members) {
            let holder = member.flatMap { member in
                let own: UInt64? = snapshot.isLocal(member) ? ownRun : nil
                return (member.parsedTags.jobs ?? own.map { JobTag(.draining, run: $0) })
                    .map { (member, $0, MemberEnding(announcedIn: member.metadata) != nil) }
            }
            isOutdated = isOutdated || holder != nil || state.holders[name] != nil
            state.holders[name] = holder
        }
        (state.version, state.members) = (snapshot.version, snapshot.byName)
        if isOutdated { makeView(&state) }
    }

    private func makeView(_ state: inout State) {
        let former: View = exchange(&state.view, with: View())
        state.hasLeftHolders = false
        var members: [String: QueueMember] = [:]
        for (member, tag, isEnding) in state.holders.values {
            if member.state == .left { state.hasLeftHolders = true }
            let isRetired: Bool =
                member.state == .left && tag.holderState == .draining
                || member.isGone && tag.holderState == .holding
            if !isRetired { state.view.disks += 1 }
            let isServing = member.isPresent && tag.holderState != .stopped
            let holderState: QueueMember.HolderState =
                tag.holderState == .holding ? .holding : .draining
            members[member.name] = QueueMember(
                isServing ? holderState : .away,
                run: tag.run,
                form: tag.hasFourthForm ? .fourth : .third
            )
            members[member.name]?.isRetired = isRetired
            members[member.name]?.isEnding = isEnding
            // A node that ends with jobs says so before it leaves, which one that died could not.
            if tag.holderState == .stopped || roster.hasDied(member) {
                state.view.absentSince[member.name] = former.absentSince[member.name] ?? .now
            }
        }
        for (name, member) in members {
            let before: QueueMember? = former.members.members[name]
            let isSame: Bool =
                before?.run == member.run && before?.holderState == member.holderState
            state.view.changedAt[name] = isSame ? former.changedAt[name] : .now
        }
        state.view.members.update(members, at: .origin)
        state.view.otherHolders = state.view.members.holding.count { $0 != roster.localName }
    }
}
