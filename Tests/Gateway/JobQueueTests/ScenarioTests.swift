// SPDX-License-Identifier: Apache-2.0

import JobSimulation
import TestSupport
import Testing

/// Simulated clusters with queues; `scripts/simulate jobs` runs many more seeds.
@Suite(.scoped) struct ScenarioTests {
    /// Late calls that once brought a job back: just after its tombstone, and to a wiped disk.
    private static let knownBad: [UInt64] = [425, 2_667, 7_281]

    @Test(.longerWhenAsked)
    func
        `no job is lost with one disk, none is repeated without a fault, and all tables end empty`()
    {
        let seeds = Self.knownBad + (1...(TestRun.isLong ? 200 : TestRun.isFull ? 30 : 2))
        let results = seeds.map { QueueScenario.run(seed: $0) }
        for (seed, result) in zip(seeds, results) {
            #expect(result.violations == [] && result.jobs > 20, "seed \(seed)")
        }
        #expect(results.contains { $0.lostDisks > 0 })
    }

    @Test func `the check notices a planted loss`() {
        let violations = QueueScenario.run(seed: 2, plantsLoss: true).violations
        #expect(violations.contains { $0.hasSuffix("is lost") })
    }

    @Test func `a seed gives the same run again`() {
        #expect(QueueScenario.run(seed: 3) == QueueScenario.run(seed: 3))
    }
}
