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
    private var lagging: Set<String> = []

    package init(_ settings: StoredSettings, at now: Instant) {
        self.settings = settings
        end = now + timeout
    }

    /// The members that others have named, and this node does not know; and those that lag behind.
    package var unreached: Set<String> { named.subtracting(asked).union(lagging) }

    package mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
        let new: [String] = members.filter { !asked.contains($0) }
        guard !new.isEmpty || !unreached.isEmpty && now < end else { return nil }
        asked.formUnion(new)
        var round = RoundOfCalls(.learn(settings), for: new + members.filter(lagging.contains))
        if new.isEmpty { round.pause = Self.pause }
        return round
    }

    package mutating func take(_ answers: HolderAnswers) {
        named.formUnion(answers.named)
        guard settings.values?.isPaused == true else { return }
        // A member of 0.6.0 counts instead, and pauses only once the record has reached it.
        for case (let member, .counts(let counts, _)) in answers.replies {
            guard let count = counts.first, count.waiting + count.running + count.delayed > 0,
                count.settings?.revision ?? 0 < settings.revision
            else {
                lagging.remove(member)
                continue
            }
            lagging.insert(member)
        }
    }
}
