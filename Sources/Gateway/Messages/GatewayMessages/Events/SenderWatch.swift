// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Journal
import Memberlist
import Synchronization
import Wire

/// Finds the changes of members after which user events may be missing here.
///
/// A sender tells what it has dropped, but not if it never returns. While it is cut off it goes on
/// accepting events, so one gap at its death is too early for those: another follows when it is
/// back or forgotten.
final class SenderWatch: Sendable {
    /// What matters of a member.
    enum Life: Equatable, Sendable {
        case present
        case failed
        /// `isAccounted`: whether all its events have come, or its next run would tell of others.
        case stopped(isAccounted: Bool)
    }

    private let access: NodeAccess
    private let feed: Feed
    private let latest = Mutex<RosterSnapshot?>(nil)

    init(_ access: NodeAccess, _ feed: Feed) { (self.access, self.feed) = (access, feed) }

    /// `nil` stands for a member that is not listed.
    ///
    /// - `isOpen`: whether events of the member have come, but not the mark of their end.
    static func mayLoseEvents(from old: Life?, to new: Life?, isOpen: @autoclosure () -> Bool)
        -> Bool
    {
        switch (old, new) {
        case (nil, _), (.present?, .present?), (.failed?, .failed?), (.stopped?, .stopped?): false
        case (.present?, .stopped?): isOpen()
        case (.stopped(let isAccounted)?, .present?): !isAccounted
        default: true
        }
    }

    func membersChanged() {
        latest.withLock { latest in
            let now: RosterSnapshot = access.roster.soFar
            defer { latest = now }
            guard let former = latest, now.isComplete, feed.use.hasBegun else { return }
            let (old, new): (MemberSnapshot, MemberSnapshot) = (former.snapshot, now.snapshot)
            if new.members.count > 1, wasUnknown(in: former) { return feed.noteGap(from: nil) }
            guard former.isComplete else { return }
            let names: [String] = new.byName.changes(since: old.byName).map(\.name.text)
                .filter { $0 != new.localName && mayLose(of: $0, old, new) }
            if !names.isEmpty { feed.noteGap(from: names.count == 1 ? names[0] : nil) }
        }
    }

    /// Whether a reader has waited here while no cluster knew this node, and kept events for it.
    private func wasUnknown(in former: RosterSnapshot) -> Bool {
        let marks: EventMarks = feed.userEvents.marks
        guard feed.use.hasHadReader, marks.positions.isEmpty, marks.nextSerfTime == nil else {
            return false
        }
        return former.isComplete ? former.snapshot.members.count == 1 : feed.journal?.run ?? 1 == 1
    }

    private func mayLose(of name: String, _ old: MemberSnapshot, _ new: MemberSnapshot) -> Bool {
        let (before, after): (Life?, Life?) = (life(name, in: old), life(name, in: new))
        if after == nil || after == .present && before != .present {
            feed.userEvents.forgetEnd(of: name)
        }
        return Self.mayLoseEvents(from: before, to: after, isOpen: feed.userEvents.isOpen(name))
    }

    /// `nil` also for a member that can send no events.
    private func life(_ name: String, in snapshot: MemberSnapshot) -> Life? {
        let speaksSerf: Bool = access.node.speaksSerf
        guard let member = snapshot.member(named: name), speaksSerf || member.hasLanes else {
            return nil
        }
        if member.isPresent { return .present }
        if member.hasFailed { return .failed }
        let hasEnded: Bool = feed.userEvents.hasEnded(name)
        return .stopped(isAccounted: hasEnded || !speaksSerf && member.parsedTags.jobs != nil)
    }
}
