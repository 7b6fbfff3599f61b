// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Decides when a holder gives up its role because of its disk, and when it takes it again.
///
/// A member whose disk hangs still answers gossip, so its queues would stand still while it counts
/// as alive. So the holder judges its own commits, and gives up when they hang, fail, stay slow or
/// lack room. It returns after a pause, once a trial commit is quick. The pause doubles with each
/// relapse, so that a disk which comes and goes does not move the jobs each time. A member keeps
/// its role while no other could do better: of two holders, a slow one stays, because a slow second
/// disk is better than none.
///
/// A full member must not hold beside another holder: workers ask the first holder, and would miss
/// the jobs that only the second has. Two full members may give up at once, and then both return.
/// The one with the later name gives up again, while the other waits for that.
package struct DiskHealth: Sendable {
    package enum Trouble: Sendable {
        case hangs
        case slow
        case fails
        /// The member still serves, and hands its jobs over.
        case full

        /// The other holders that must be there; a slow second disk is better than none.
        fileprivate var relief: Int { self == .slow ? 2 : 1 }
    }

    /// What a transaction has shown of the disk.
    package struct Commit: Sendable {
        /// The time that was spent outside the holder's own work; `nil` if nothing was written.
        let wait: Duration?
        /// The bytes that the disk still takes, and those of the jobs on it.
        let room: Int
        let held: Int

        package init(wait: Duration?, room: Int, held: Int) {
            self.wait = wait
            self.room = room
            self.held = held
        }

        /// Whether it took so long that calls to healthy members may seem late, which they are not.
        package var hasDelayedCalls: Bool { wait.map { $0 > QueueBudget.step / 2 } ?? false }
    }

    /// A disk is slow once commits that take longer than this have taken `slowTimeLimit` in a row.
    private static let slowCommit: Duration = QueueBudget.step / 4
    private static let slowTimeLimit: Duration = QueueBudget.step * 1.2
    private static let memory: Duration = .seconds(600)
    /// The number of pauses during which a full member waits for room for its former jobs.
    ///
    /// Those jobs may have been done or purged elsewhere, so afterwards the member tries.
    private static let pausesOfFull: Int = 8
    /// The room with which a disk that has failed serves again: most of its reserve is free.
    ///
    /// With less, its small trial commit would pass, and the next handover would fail again.
    private static let leastRoom: Int = -1 << 20
    /// How long a full member that had to return leaves it to later names to give up.
    private static let precedenceTime: Duration = QueueBudget.step * 2

    package private(set) var trouble: Trouble?
    private var slowTime: Duration = .zero
    private var since: Instant?
    /// The least time without the role; it doubles with each relapse within `memory`.
    private var backoff = Backoff(.seconds(1), atMost: .seconds(60))
    /// The bytes of the jobs at the start of the trouble; they would come back with the role.
    private var held: Int = 0
    /// When the member last had to return for lack of other holders.
    ///
    /// It keeps sick members that have all given up from doing so again and again.
    private var recalledAt: Instant?

    package init() {}

    /// Whether the member refuses all requests and calls; it begins a new run afterwards.
    package var isStopped: Bool { trouble != nil && trouble != .full }

    /// Whether workers may get their jobs while the commit of their leases waits for the disk.
    ///
    /// If that commit fails, the lease is one that was not copied yet, which another holder would
    /// not know either. A holder that is alone has no such cause to repeat a job.
    package func mayLeaseEarly(otherHolders: Int) -> Bool {
        trouble == nil && slowTime == .zero && otherHolders > 0
    }

    /// Notes a transaction that has waited for the disk for a whole step.
    package mutating func noteHang(otherHolders: Int, at now: Instant) {
        if !isStopped, otherHolders >= Trouble.hangs.relief { begin(.hangs, at: now) }
    }

    package mutating func noteFailure(at now: Instant) {
        if !isStopped { begin(.fails, at: now) }
    }

    /// Notes a transaction; during a trouble, one that writes must follow each probe's pause.
    ///
    /// - `isPreceded`: whether one of the other holders has an earlier name than this member.
    package mutating func note(
        _ commit: Commit,
        otherHolders: Int,
        isPreceded: Bool = false,
        at now: Instant
    ) {
        if let wait = commit.wait { slowTime = wait > Self.slowCommit ? slowTime + wait : .zero }
        if let trouble, otherHolders < trouble.relief {
            self.trouble = nil
            recalledAt = now
            // The disk has not recovered, so giving up again is no relapse.
            if trouble == .full { since = nil }
        } else if trouble != nil {
            if hasRecovered(commit, at: now) {
                trouble = nil
            } else if trouble != .fails || commit.room >= Self.leastRoom,
                isQuickAgain(commit, at: now)
            {
                // Only a member that serves can hand its jobs over, or purge them.
                trouble = .full
            }
        } else if let found = trouble(in: commit, isPreceded: isPreceded, at: now),
            otherHolders >= found.relief
        {
            begin(found, at: now)
            held = commit.held
        }
    }

    private func trouble(in commit: Commit, isPreceded: Bool, at now: Instant) -> Trouble? {
        func isRecalled(within time: Duration) -> Bool {
            recalledAt.map { now - $0 < time } ?? false
        }
        if commit.room < Holder.callBytes {
            return isPreceded || !isRecalled(within: Self.precedenceTime) ? .full : nil
        }
        return slowTime >= Self.slowTimeLimit && !isRecalled(within: backoff.longest) ? .slow : nil
    }

    private func isQuickAgain(_ commit: Commit, at now: Instant) -> Bool {
        commit.wait != nil && slowTime == .zero && now - (since ?? now) >= backoff.pause
    }

    private func hasRecovered(_ commit: Commit, at now: Instant) -> Bool {
        let time: Duration = now - (since ?? now)
        guard isQuickAgain(commit, at: now) else { return false }
        let isCautious: Bool = trouble == .full && time < backoff.pause * Self.pausesOfFull
        return commit.room >= Holder.callBytes + (isCautious ? Holder.callBytes + held : 0)
    }

    private mutating func begin(_ found: Trouble, at now: Instant) {
        let isRelapse: Bool = since.map { now - $0 < Self.memory } ?? false
        if isRelapse { backoff.next() } else { backoff.reset() }
        since = now
        trouble = found
    }
}
