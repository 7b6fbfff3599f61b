// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Serf
import Simulation
import TestSupport
import Testing
import Wire

/// Serf's messages in whole clusters: docs/internals/serf-protocol.md §8 to §12.
@Suite(.scoped) struct SerfClusterTests {
    private func settings(nodes: Int, loss: Double) -> ClusterSettings {
        var settings = ClusterSettings(nodes: nodes)
        settings.speaksSerf = true
        settings.conditions.loss = loss
        settings.conditions.duplication = 0.05
        settings.conditions.reordering = 0.05
        settings.checksEvery = 0
        return settings
    }

    /// With 500 members if every test runs in full length.
    @Test(.longerWhenAsked) func `each event reaches each member once, whatever is lost`() throws {
        var settings = settings(nodes: TestRun.isFull ? 500 : 150, loss: 0.1)
        settings.followsViews = false
        settings.startsAcquainted = true
        // Gossip misses one member now and then; a push/pull brings what it has missed.
        settings.membership.pushPullInterval = .seconds(2)
        var cluster = Cluster(settings, seed: 18)
        cluster.run(to: .origin + .seconds(1))
        var sent: Set<[UInt8]> = []
        for number in 0..<10 {
            let payload = [UInt8(number)]
            sent.insert(payload)
            try cluster.callSerf(number * 14) { serf, _ in
                try serf.send(event: "deploy", payload: payload)
            }
            cluster.run(to: cluster.now + .milliseconds(50))
        }
        repeat {
            cluster.run(to: cluster.now + .seconds(3))
        } while cluster.now < .origin + .seconds(40)
            && cluster.nodes.contains { $0.userEvents.count < sent.count }
        #expect(cluster.checker.violations.isEmpty)
        for (number, node) in cluster.nodes.enumerated() {
            let payloads = node.userEvents.map(\.payload)
            #expect(payloads.count == sent.count, "node\(number) has \(payloads.count)")
            #expect(Set(payloads) == sent, "node\(number)")
        }
    }

    @Test(.whenAsked) func `in a small cluster each event reaches everybody by gossip alone`()
        throws
    {
        var settings = settings(nodes: 9, loss: 0)
        settings.startsAcquainted = true
        settings.membership.pushPullInterval = .zero
        var cluster = Cluster(settings, seed: 3)
        for number in 0..<200 {
            try cluster.callSerf(number % 9) { serf, _ in
                try serf.send(event: "deploy", payload: [UInt8(number)])
            }
            cluster.run(to: cluster.now + .seconds(2))
        }
        #expect(cluster.checker.violations.isEmpty)
        #expect(cluster.nodes.map(\.userEvents.count) == Array(repeating: 200, count: 9))
    }

    @Test(.whenAsked) func `who leaves cleanly has left for everybody, and who crashes has failed`()
    {
        var settings = settings(nodes: 40, loss: 0.02)
        let leavers = Array(20..<36)
        for (place, number) in leavers.enumerated() {
            settings.plan.add(.leave(number), at: .origin + .seconds(15 + place))
        }
        settings.plan.add(.crash(38), at: .origin + .seconds(16))
        var cluster = Cluster(settings, seed: 4)
        cluster.run(to: .origin + .seconds(70))
        #expect(cluster.checker.violations.isEmpty)
        for observer in 0..<20 {
            let serf = cluster.nodes[observer].serf
            for number in leavers {
                let name = MemberName("node\(number)")
                #expect(serf?[name]?.status == .left, "node\(observer) about \(name)")
            }
            #expect(serf?["node38"]?.status == .failed, "node\(observer)")
        }
    }

    /// Three members exchange states with one that is leaving, before its intent reaches them.
    @Test(.whenAsked) func `a leave that a state has hidden becomes known with the next exchanges`()
    {
        var settings = settings(nodes: 30, loss: 0)
        settings.followsViews = false
        settings.startsAcquainted = true
        settings.plan.add(.leave(4), at: .origin + .seconds(5))
        var cluster = Cluster(settings, seed: 6)
        cluster.run(to: .origin + .seconds(5))
        let state = cluster.nodes[4].serf?.userState ?? []
        for number in [7, 8, 29] { cluster.callSerf(number) { $0.merge(userState: state, at: $1) } }
        func count(_ status: SerfStatus) -> Int {
            cluster.nodes.count { $0.serf?["node4"]?.status == status }
        }
        cluster.run(to: .origin + .seconds(20))
        #expect(count(.failed) == 3)
        cluster.run(to: .origin + .seconds(100))
        #expect(cluster.checker.violations.isEmpty)
        #expect(count(.failed) == 0 && count(.left) >= 29)
    }

    @Test func `a member that comes back is alive, and stays it`() {
        var settings = settings(nodes: 8, loss: 0)
        settings.plan.add(.leave(5), at: .origin + .seconds(10))
        settings.plan.add(.restart(5), at: .origin + .seconds(30))
        var cluster = Cluster(settings, seed: 9)
        cluster.run(to: .origin + .seconds(25))
        #expect(cluster.nodes[0].serf?["node5"]?.status == .left)
        cluster.run(to: .origin + .seconds(150))
        #expect(cluster.checker.violations.isEmpty)
        for node in cluster.nodes { #expect(node.serf?["node5"]?.status == .alive) }
    }
}
