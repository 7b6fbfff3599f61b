// SPDX-License-Identifier: Apache-2.0

import OutboxSimulation
import TestSupport
import Testing

/// Simulated senders and recipients; `scripts/simulate outbox` runs many more seeds.
@Suite(.scoped) struct OutboxScenarioTests {
    /// Messages after a snapshot that were once lost: with a failed call, and a failed renewal.
    private static let knownBad: [UInt64] = [40, 448]

    @Test(.longerWhenAsked)
    func `each durable message arrives once and in order, and the outbox ends empty`() {
        let seeds = Self.knownBad + TestRun.seeds(short: 100, full: 500, long: 2_000)
        let results = seeds.map { OutboxScenario.run(seed: $0) }
        for (seed, result) in zip(seeds, results) {
            #expect(result.violations == [], "seed \(seed)")
        }
        #expect(results.contains { $0.windowCalls > 0 && $0.lostDisks > 0 && $0.renewals > 0 })
    }

    @Test(arguments: [
        (OutboxScenario.PlantedFault.recipientForgetsNumbers, "is repeated"),
        (.recipientIgnoresOrder, "is lost"),
    ])
    func `the checker notices a planted fault`(fault: OutboxScenario.PlantedFault, words: String) {
        let isNoticed = (1...50).contains { seed in
            OutboxScenario.run(seed: seed, planting: fault).violations.contains {
                $0.hasSuffix(words)
            }
        }
        #expect(isNoticed)
    }

    @Test func `a seed gives the same run again`() {
        #expect(OutboxScenario.run(seed: 4) == OutboxScenario.run(seed: 4))
    }
}
