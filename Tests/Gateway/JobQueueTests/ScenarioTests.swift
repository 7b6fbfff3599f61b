// SPDX-License-Identifier: Apache-2.0

import JobSimulation
import TestSupport
import Testing

/// Simulated clusters with queues; `scripts/simulate jobs` runs many more seeds.
@Suite(.scoped) struct ScenarioTests {
    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 3, full: 24, long: 200))
    func `no job is lost with one disk, none is repeated without a fault, and all tables end empty`(
        seed: UInt64
    ) {
        let result = QueueScenario.run(seed: seed)
        #expect(result.violations == [] && result.jobs > 20)
    }

    @Test func `a seed that loses a disk gives the same run again`() {
        let result = QueueScenario.run(seed: 1)
        #expect(result.lostDisks > 0 && result == QueueScenario.run(seed: 1))
    }

    /// An unnoticed return, a slow inquiry, a primary that seems to lack a job, damage that passes.
    @Test(.whenAsked, arguments: [1_439, 3_905, 5_117, 8_409, 6_934])
    func `rare orders of events keep the promises too`(seed: UInt64) {
        #expect(QueueScenario.run(seed: seed).violations == [])
    }

    /// A new first holder gives up for its slow disk, with a late answer in its last commit.
    @Test(.whenAsked) func `the last commit of a slow holder does not stop the others`() {
        #expect(QueueScenario.run(seed: 2_411).violations == [])
    }

    /// A wiped holder's disk hangs for just under a step, so that its call seems to be late.
    @Test(.whenAsked) func `a holder does not take its own delay for another's silence`() {
        #expect(QueueScenario.run(seed: 3_260).violations == [])
    }

    @Test func `the check notices a planted loss`() {
        let violations = QueueScenario.run(seed: 3, plantsLoss: true).violations
        #expect(violations.contains { $0.hasSuffix("is lost") })
    }
}
