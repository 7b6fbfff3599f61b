// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Deletes the jobs that a queue had at one moment, page by page at all members.
///
/// Each member first translates that moment to its own clock. In the first pass it deletes and
/// counts the jobs that it answers for, and in the second also its copies. A job that has moved
/// meanwhile may have dodged a pass, so they go on until one finds nothing.
///
/// Two members may answer for one job: a primary that is back after a freeze, and a replica that
/// still takes it for gone. So the members name the jobs, and each id counts once.
package struct QueuePurge: QueueControl {
    /// How long one request works.
    package static let workTime: Duration = .seconds(10)
    /// A member's cutoff is late by the time that the call took to get there, by this at most.
    package static let tolerance: Duration = .milliseconds(50)

    package let timeout: Duration = QueueBudget.request
    package private(set) var deleted: Int = 0
    /// Whether the time was over first.
    package private(set) var hasMore: Bool = false
    private let states: Set<JobView.State>
    private let moment: Instant
    private let end: Instant
    private var cutoffs: [String: JobPurge.Cutoff] = [:]
    /// The members that were asked for their cutoff, and those that are asked once more.
    private var asked: Set<String> = []
    private var slow: Set<String> = []
    /// The next step at each member that has not finished this pass.
    private var steps: [String: JobPurge] = [:]
    /// The jobs in `deleted`: a bit for each of 64 neighbours, since there may be millions.
    private var counted: [Job.ID: UInt64] = [:]
    private var passes: Int = 0
    private var needsPass: Bool = true

    package init(_ states: Set<JobView.State>, addedBy moment: Instant, at now: Instant) {
        self.states = states
        self.moment = moment
        end = now + Self.workTime
    }

    package mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
        let new: [String] = members.filter { !asked.contains($0) }
        guard new.isEmpty else {
            asked.formUnion(new)
            return RoundOfCalls(.cutoff(age: now - moment), for: new)
        }
        hasMore = now >= end && steps.values.contains { $0.after != nil }
        if steps.isEmpty, needsPass {
            steps = cutoffs.mapValues { JobPurge(states, upTo: $0, includesCopies: passes > 0) }
            needsPass = passes == 0
            passes += 1
        }
        return steps.isEmpty || hasMore ? nil : RoundOfCalls(steps.mapValues { .purge($0) })
    }

    package mutating func take(_ answers: HolderAnswers) {
        for (member, reply) in answers.replies {
            switch reply {
            case .cutoff(let cutoff):
                note(cutoff, of: member, after: answers.times[member] ?? .zero)
            case .purged(let count, let ids, let next):
                // A member of 0.9.0 or earlier names no jobs.
                if ids.isEmpty { deleted += count }
                for id in ids.flatMap(\.ids) { note(deleted: id) }
                needsPass = needsPass || count > 0
                if next == nil { steps[member] = nil } else { steps[member]?.after = next }
            default: steps[member] = nil
            }
        }
        for member in answers.missed {
            cutoffs[member] = nil
            steps[member] = nil
        }
    }

    private mutating func note(deleted id: Job.ID) {
        let place = id.line % UInt64.bitWidth
        let first = id - Job.ID(place) * JobSeries.step
        let bits = counted[first] ?? 0
        if bits & 1 << place == 0 { deleted += 1 }
        counted[first] = bits | 1 << place
    }

    private mutating func note(_ told: JobPurge.Cutoff, of member: String, after time: Duration) {
        // The first call may have waited for a connection.
        if time > Self.tolerance, slow.insert(member).inserted { asked.remove(member) }
        // In doubt, a job stays; one that is added over so slow a way was confirmed as late.
        var cutoff: JobPurge.Cutoff = told
        cutoff.time = told.time - max(.zero, time - Self.tolerance)
        if let former = cutoffs[member], former.run == cutoff.run, former.time > cutoff.time {
            return
        }
        cutoffs[member] = cutoff
        needsPass = true
    }
}
