// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import TestSupport
import Testing
import Wire

@testable import Simulation

@Suite(.scoped) struct SimulatedCrashTests {
    private static func cluster(_ nodes: Int, seed: UInt64 = 1) -> Cluster {
        var settings = ClusterSettings(nodes: nodes)
        (settings.membership.detectsCrashes, settings.membership.reportsEvidence) = (true, true)
        (settings.startsAcquainted, settings.followsViews, settings.joinList) = (true, false, 0)
        settings.plan.add(.healAll, at: .origin)
        var cluster = Cluster(settings, seed: seed)
        cluster.run(to: .origin + .seconds(3))
        return cluster
    }

    @Test(arguments: [2, 3, 4, 16])
    func `all know of a crash within a second`(nodes: Int) {
        let scenario = CrashScenario(nodes: nodes, samples: 3, detectsCrashes: true)
        let (times, violations) = scenario.run(seed: 1)
        #expect(violations == [] && times.count == scenario.samples)
        #expect(times.allSatisfy { $0 > .milliseconds(500) && $0 < .seconds(1) }, "\(times)")
        let before = CrashScenario(nodes: nodes, samples: 1, detectsCrashes: false).run(seed: 1)
        #expect(before.times.count == 1 && before.times[0] > .seconds(4))
    }

    @Test(.whenAsked, arguments: FalseDeathScenario.Disturbance.allCases)
    func `a fault that is no crash is not taken for one`(kind: FalseDeathScenario.Disturbance) {
        let scenario = FalseDeathScenario(detectsCrashes: true, disturbances: [kind])
        let counts = (1...2).map(scenario.run).reduce(FalseDeaths(), +)
        #expect(counts.violations == [] && counts.wrongCrashes == 0 && counts.checks > 0)
    }

    @Test func `a port that rejects all members looks like a crash`() {
        var cluster = Self.cluster(5)
        let others = Set(1..<5)
        cluster.apply(
            .impair(1, Impairment(from: others, to: [0], traffic: .both, effect: .reject))
        )
        cluster.apply(.resetLanes(of: 0, with: others))
        cluster.run(to: cluster.now + .seconds(1))
        #expect(cluster.counts.wrongCrashes > 0)
        cluster.apply(.mend(1))
        cluster.run(to: cluster.now + .seconds(3))
        #expect(cluster.disagreement == nil)
    }

    @Test func `a machine that is cut off keeps its suspicion`() {
        var cluster = Self.cluster(5)
        cluster.apply(.cut(1, from: [0], to: Set(1..<5)))
        cluster.apply(.crash(0))
        cluster.run(to: cluster.now + .seconds(4))
        #expect(cluster.countUnaware(of: 0) == 4)
    }

    @Test func `a member whose watchers crash with it is found too`() {
        var cluster = Self.cluster(20)
        let crashing = [0] + cluster.lanes(of: 0)
        for node in crashing { cluster.apply(.crash(node)) }
        cluster.run(to: cluster.now + .seconds(3))
        #expect(crashing.map(cluster.countUnaware) == [0, 0, 0])
    }

    @Test func `a member that restarts without a join list is found again`() {
        var cluster = Self.cluster(8)
        cluster.apply(.crash(3))
        cluster.run(to: cluster.now + .seconds(3))
        #expect(cluster.countUnaware(of: 3) == 0)
        cluster.apply(.restart(3))
        cluster.run(to: cluster.now + .seconds(3))
        #expect((0..<8).allSatisfy { cluster.view($0, of: 3) == .alive })
        #expect(cluster.disagreement == nil)
        #expect(cluster.checker.violations == [])
    }
}
