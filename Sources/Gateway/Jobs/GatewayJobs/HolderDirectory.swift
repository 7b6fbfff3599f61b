// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import JobQueue
import Memberlist
import Messaging
import Synchronization

/// Reads from the members' tags who holds queues, once for each version of the roster.
final class HolderDirectory: Sendable {
    struct View: Sendable {
        var members = QueueMembers()
        /// The members beside this node that hold queues.
        var otherHolders: Int = 0
        /// The members that are away and may have jobs, and when this node has first seen that.
        var absentSince: [String: ContinuousClock.Instant] = [:]
        /// The members with a disk in any state, except those that have left without jobs.
        var disks: Int = 0

        var absent: [String] { absentSince.keys.sorted() }

        /// The members that can be asked for their jobs, sorted.
        var present: [String] {
            members.members.filter { $0.value.holderState != .away }.keys.sorted()
        }
    }

    private struct State: Sendable {
        var version: UInt64?
        var view = View()
        /// Each member's metadata, so that only changed metadata is read again.
        var tags: [String: (metadata: [UInt8], tag: JobTag?, isEnding: Bool)] = [:]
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

    /// Returns false while the members are not known.
    private func renew(_ state: inout State) -> Bool {
        if state.version == roster.version { return true }
        let present = roster.soFar
        if present.isComplete { state = next(of: present.snapshot, after: state) }
        return present.isComplete
    }

    private func next(of snapshot: MemberSnapshot, after former: State) -> State {
        var state = State(version: snapshot.version)
        var members: [String: QueueMember] = [:]
        for member in snapshot.members {
            let bytes: [UInt8] = member.metadata
            let parsed =
                former.tags[member.name].flatMap { $0.metadata == bytes ? $0 : nil }
                ?? (
                    metadata: bytes, tag: JobTag(inMetadata: bytes),
                    isEnding: MemberEnding(announcedIn: bytes) != nil
                )
            state.tags[member.name] = parsed
            var tag: JobTag? = parsed.tag
            if tag == nil, snapshot.isLocal(member) {
                tag = ownRun.map { JobTag(.draining, run: $0) }
            }
            guard let tag else { continue }
            let isRetired: Bool =
                member.state == .left && tag.holderState == .draining
                || member.isGone && tag.holderState == .holding
            if !isRetired { state.view.disks += 1 }
            let isServing = member.isPresent && tag.holderState != .stopped
            let holderState: QueueMember.HolderState =
                tag.holderState == .holding ? .holding : .draining
            let form: JobForm =
                switch tag.release {
                case .fifth: .first
                case .sixth: .second
                case .later: .third
                }
            members[member.name] = QueueMember(
                isServing ? holderState : .away,
                run: tag.run,
                form: form
            )
            members[member.name]?.isRetired = isRetired
            members[member.name]?.isEnding = parsed.isEnding
            // A node that ends with jobs says so before it leaves, which one that died could not.
            if tag.holderState == .stopped || roster.hasDied(member) {
                state.view.absentSince[member.name] = former.view.absentSince[member.name] ?? .now
            }
        }
        state.view.members.update(members, at: .origin)
        state.view.otherHolders = state.view.members.holding.count { $0 != roster.localName }
        return state
    }
}
