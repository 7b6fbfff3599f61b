// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Cancels, runs, frees, retries or discards jobs by their ids.
///
/// It asks again for the jobs that are changing hands, until a primary has decided.
package struct JobSteering: QueueControl {
    private static let pause: Duration = .milliseconds(200)

    package let timeout: Duration = QueueBudget.round
    package private(set) var changed: Set<Job.ID> = []
    /// The jobs that no primary has decided about.
    package private(set) var open: [Job.ID]
    private let action: @Sendable ([Job.ID]) -> QueueRequest.Action
    private var end: Instant?

    package init(_ ids: [Job.ID], by action: @escaping @Sendable ([Job.ID]) -> QueueRequest.Action)
    {
        open = ids
        self.action = action
    }

    package mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
        guard !open.isEmpty, now < end ?? .distantFuture else { return nil }
        var round = RoundOfCalls(action(open), for: members)
        if end == nil { end = now + QueueBudget.search } else { round.pause = Self.pause }
        return round
    }

    package mutating func take(_ answers: HolderAnswers) {
        let outcomes: [String: [JobRequests.Outcome]] = answers.replies.compactMapValues {
            if case .outcomes(let all) = $0, all.count == open.count { all } else { nil }
        }
        var unsure: Set<Job.ID> = []
        for own in outcomes.values {
            for (index, id) in open.enumerated() {
                switch own[index] {
                case .changed: changed.insert(id)
                case .outdated: break
                case .later: unsure.insert(id)
                // While a job passes from one to another, each of the two names the other.
                case .ask(let primary):
                    if outcomes[primary]?[index] != .outdated { unsure.insert(id) }
                }
            }
        }
        open = open.filter { unsure.contains($0) && !changed.contains($0) }
    }
}
