// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Tells all members of settings that a holder has stored, so that none hands out a paused job.
///
/// Each member names those whom the settings concern, since one may have joined a moment ago.
package struct SettingsNotice: QueueControl {
    private static let pause: Duration = .milliseconds(200)

    package let timeout: Duration = QueueBudget.round
    private let settings: StoredSettings
    private let end: Instant
    private var asked: Set<String> = []
    private var named: Set<String> = []

    package init(_ settings: StoredSettings, at now: Instant) {
        self.settings = settings
        end = now + timeout
    }

    /// The members that others have named, and this node does not know.
    package var unreached: Set<String> { named.subtracting(asked) }

    package mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
        let new: [String] = members.filter { !asked.contains($0) }
        guard !new.isEmpty || !unreached.isEmpty && now < end else { return nil }
        asked.formUnion(new)
        var round = RoundOfCalls(.learn(settings), for: new)
        if new.isEmpty { round.pause = Self.pause }
        return round
    }

    package mutating func take(_ answers: HolderAnswers) { named.formUnion(answers.named) }
}
