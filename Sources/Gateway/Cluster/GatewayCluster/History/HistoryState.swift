// SPDX-License-Identifier: Apache-2.0

import Journal
import LinkDiagnosis
import Memberlist

/// All that `MemberHistory` keeps under its lock.
struct HistoryState: Sendable {
    var former: FormerMembers
    /// The other members that are alive or suspect, if there is a journal to keep them.
    var living: [String: Member]
    /// Those of `living` that the node has not heard of since its restart.
    var unheard: Set<String>
    var troubles = MemberTroubles()
    var lives = FormerLives()
    var log: HistoryLog
    /// Changes of the former members, and claims of names, which no snapshot has.
    var changes: UInt64 = 0
    var whenChanged: @Sendable () -> Void = {}
    /// Knows when members last answered, and may be a member of a Serf cluster.
    var node: (any ClusterNode)?

    /// When a member last answered directly.
    func lastAnswer(_ name: String) -> NodeTime? { node?.latestProbes.lastAnswer(of: name) }

    /// Applies a change of a member to the former members.
    mutating func note(
        _ event: MemberEvent,
        _ cause: MemberCause?,
        at now: ClockReading
    ) {
        let ending: FormerMembers.Ending
        var cause: String? = cause?.rawValue
        switch event {
        case .joined(let member):
            troubles.remove(member.name)
            if let entry = former.entries[member.name] { lives.add(entry, returningAt: now.wall) }
            return former.welcome(member.name, joinedAt: now.wall)
        case .died: ending = .died
        case .left(let member):
            troubles.remove(member.name)
            ending = .left
            cause = former.causeOfDeath(of: member.name)
        case .conflict:
            changes += 1
            return
        case .updated, .suspected, .recovered: return
        }
        let lastAnswer: Int64? = self.lastAnswer(event.member.name)?.unixMilliseconds
        former.end(event.member, ending, cause: cause, lastAnswer: lastAnswer, at: now)
        changes += 1
    }
}
