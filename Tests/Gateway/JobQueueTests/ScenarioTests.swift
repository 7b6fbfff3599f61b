// SPDX-License-Identifier: Apache-2.0

import JobSimulation
import TestSupport
import Testing

/// Simulated clusters with queues; `scripts/simulate jobs` runs many more seeds.
@Suite(.scoped) struct ScenarioTests {
    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 1, full: 24, long: 200))
    func `no job is lost with one disk, none is repeated without a fault, and all tables end empty`(
        seed: UInt64
    ) {
        let result = QueueScenario.run(seed: seed)
        #expect(result.violations == [] && result.jobs > 20)
    }

    @Test(.whenAsked) func `a holder that was cut off asks the others about a key`() {
        #expect(QueueScenario.run(seed: 9_692).violations == [])
    }

    @Test(.whenAsked)
    func `a holder that took jobs over behind a cut link asks their former primary`() {
        #expect(QueueScenario.run(seed: 7_691).violations == [])
    }

    @Test(.whenAsked) func `a seed that loses a disk gives the same run again`() {
        let result = QueueScenario.run(seed: 1)
        #expect(result.lostDisks > 0 && result == QueueScenario.run(seed: 1))
    }

    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 1, full: 8, long: 60))
    func `no job starts after a plain cancel, purge or pause, and none is counted twice`(
        seed: UInt64
    ) {
        let result = ControlScenario.run(seed: seed)
        #expect(result.violations == [] && result.plain + result.partial > 3)
    }

    @Test(.whenAsked) func `the check notices a planted loss`() {
        let violations = QueueScenario.run(seed: 6, plantsLoss: true).violations
        #expect(violations.contains { $0.hasSuffix("is lost") })
    }
}
