// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Follows a cancel, a discard or a purge, until no replica of those jobs can run one.
///
/// A member that was asked may have got a job just afterwards, and a new holder may not be known
/// here at all. But the member that has ended a job knows its replicas. So each member says who has
/// not confirmed its ends. Two rounds without a name are needed, since a job may have moved on from
/// a member that had answered already.
package struct EndConfirmation: QueueControl {
    private static let cleanRoundsNeeded: Int = 2

    package let timeout: Duration = QueueBudget.round
    /// The members that may still have a job that was ended.
    package private(set) var unconfirmed: Set<String> = []
    private var asked: Set<String> = []
    private var cleanRounds: Int = 0
    private var end: Instant?

    package init() {}

    package mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
        end = end ?? now + QueueBudget.step * 2
        guard cleanRounds < Self.cleanRoundsNeeded, cleanRounds > 0 || now < end ?? now else {
            return nil
        }
        asked = Set(members)
        return RoundOfCalls(.confirm, for: members)
    }

    package mutating func take(_ answers: HolderAnswers) {
        unconfirmed = answers.named
        // The others are reported, and need not be waited for.
        let isClean: Bool = unconfirmed.isDisjoint(with: asked.subtracting(answers.missed))
        cleanRounds = isClean ? cleanRounds + 1 : 0
    }
}
