// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import TestSupport
import Testing

/// When findings begin and end.
@Suite(.scoped) struct FindingTrackerTests {
    private func lost(_ subject: String, _ summary: String = "") -> FindingBody {
        FindingBody(.instanceLost, about: subject, summary, advice: "")
    }

    @Test func `a finding stays the same while its words change`() {
        var tracker = FindingTracker()
        #expect(tracker.update([lost("i1", "ACTIVE")], knowsMembers: true, at: 0).count == 1)
        let later = [lost("i1", "LEAVING"), lost("i2", "LEAVING")]
        #expect(tracker.update(later, knowsMembers: true, at: 0).map(\.finding) == [later[1]])
    }

    @Test func `a finding ends after two assessments without it, if the members are known`() {
        var tracker = FindingTracker()
        _ = tracker.update([lost("a")], knowsMembers: true, at: 0)
        for findings in [[], [lost("a")], []] {
            #expect(tracker.update(findings, knowsMembers: true, at: 0) == [])
        }
        #expect(tracker.update([], knowsMembers: false, at: 0) == [])
        #expect(tracker.update([], knowsMembers: true, at: 0).map(\.hasEnded) == [true])
    }

    @Test func `a finding is dated by its own beginning, and by its first absence`() {
        var tracker = FindingTracker()
        let finding = FindingBody(.instanceLost, since: 12_000, "", advice: "")
        let times = [[], [finding], [], []].enumerated().flatMap {
            tracker.update($1, knowsMembers: true, at: Int64($0) * 30_000).map(\.at)
        }
        #expect(times == [12_000, 60_000])
    }

    @Test func `notes are not followed, and a flood is cut`() {
        var tracker = FindingTracker()
        #expect(
            tracker.update(
                [FindingBody(.versionsDiffer, "", advice: "")],
                knowsMembers: true,
                at: 0
            ) == []
        )
        #expect(
            tracker.update((0..<500).map { lost("i\($0)") }, knowsMembers: true, at: 0).count == 100
        )
    }
}
