// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Simulation
import TestSupport
import Testing

/// Nodes that start at once on a machine which their ordinary work keeps half busy.
@Suite(.scoped) struct OverloadTests {
    /// Returns the suspicions and the share of the processor from 80 to 100 s after the start.
    private func afterStart(seed: UInt64, _ change: (inout MembershipSettings) -> Void = { _ in })
        -> (suspicions: Int, load: Double)
    {
        var settings = ClusterSettings(nodes: 40)
        (settings.joinList, settings.checksEvery) = (1, 0)
        settings.processor = SimulatedCPU(
            turn: .microseconds(700),
            call: .microseconds(800),
            change: .milliseconds(8)
        )
        change(&settings.membership)
        var cluster = Cluster(settings, seed: seed)
        cluster.run(to: .origin + .seconds(80))
        let before = cluster.counts
        cluster.run(to: .origin + .seconds(100))
        #expect(cluster.checker.violations.isEmpty)
        return (
            cluster.counts.suspicions - before.suspicions,
            (cluster.counts.processorTime - before.processorTime) / .seconds(20)
        )
    }

    @Test(.whenAsked, arguments: [1, 2, 3] as [UInt64])
    func `an overloaded cluster calms down`(seed: UInt64) {
        let (suspicions, load) = afterStart(seed: seed)
        #expect(suspicions == 0 && load < 0.6, "\(suspicions), \(load)")
    }

    @Test(.whenAsked) func `it does not if starved nodes accuse at once`() {
        let (suspicions, load) = afterStart(seed: 1) { $0.probesWhenStarved = 1 }
        #expect(suspicions > 100 && load > 0.95)
    }
}
