// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The calls of `JobReplication` to one member; one is in progress at a time.
struct SyncPeer: Sendable {
    /// A call in progress.
    struct Call: Sendable {
        let start: Instant
        /// The member's run, as gossip had it at the start.
        let run: UInt64?
        let load: CallLoad
        var questions: [JobSyncCall.Question] = []
        /// Whether it has all that was unsent.
        var isComplete: Bool = false
        /// The start of the sweep, if that was over and the call is complete.
        var completedSweep: Instant?
    }

    /// The time between calls to an idle primary, once the members have stopped changing.
    private static let idlePause: Duration = .seconds(10)

    var call: Call?
    var lastCall: Instant
    /// Whether that call has failed, or the member was too full for all of it.
    var isStuck: Bool = false

    /// When the next call is due, unless a question waits for one.
    ///
    /// - `calm`: the time since the members have last changed.
    func nextCall(to member: String, among members: QueueMembers, hasUnsent: Bool, calm: Duration)
        -> Instant
    {
        // A run that gossip does not know may have ended too. A call that hangs in a cut link would
        // also hold up the next one after the member's return.
        if !members.answers(member), members.members[member]?.holderState == .away {
            return lastCall + QueueMembers.restartTime
        }
        if hasUnsent { return lastCall + (isStuck ? QueueBudget.probePause : .zero) }
        // While jobs move, their primary may be the only way to the member that workers ask.
        let isCalm: Bool = members.takesJobs(member) && calm > QueueMembers.restartTime
        return lastCall + (isCalm ? Self.idlePause : QueueBudget.probePause)
    }
}
