// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import TestSupport
import Testing

/// The records of instances in simulated clusters.
@Suite(.scoped) struct CatalogueTests {
    @Test(arguments: [0, 20])
    func `a change is known soon, few ask its owner, and rest is silent`(others: Int) throws {
        var scenario = CatalogueScenario(64, instances: 20, others: others, seed: 1)
        for _ in 0..<3 {
            let result = scenario.change()
            let change = try #require(result)
            #expect(change.record < .milliseconds(1_500))
            #expect(change.callers <= (others == 0 ? 6 : 20))
        }
        let (calls, join) = (scenario.rest(), scenario.join())
        #expect(calls == 0 && join != nil)
    }

    @Test(arguments: UInt64(1)...8)
    func `all get the latest records after cuts, restarts and late gossip`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let nodes = 0..<24
        let first = ServiceRecord([], version: RecordVersion(chance: 1))
        var network = RecordNetwork(nodes.map { _ in first }, seed: seed)
        var heard = nodes.map { _ in Instant.origin }
        for _ in 0..<40 {
            network.cutOff = Set(nodes.filter { _ in random.index(below: 4) == 0 })
            let owner = random.index(below: nodes.count)
            let restarts = random.index(below: 3) == 0
            let version =
                restarts ? RecordVersion(chance: random.next()) : network.records[owner].version
            network.publish(ServiceRecord([], version: version.next), at: owner)
            for node in nodes {
                heard[node] = max(heard[node], network.now + random.part(of: .seconds(3)))
                network.tell(node, of: owner, at: heard[node])
            }
            network.run(to: network.now + random.part(of: .seconds(2)))
        }
        network.cutOff = []
        network.run(to: network.now + .seconds(60))
        #expect(network.arrivals.values.allSatisfy { $0.count == nodes.count })
        let calls = network.calls
        network.run(to: network.now + .seconds(3_600))
        #expect(network.calls == calls)
    }

    @Test(arguments: 0..<16) func `a node that hangs holds no other up for long`(hung: Int) {
        let first = ServiceRecord([], version: RecordVersion(chance: 1))
        var network = RecordNetwork(Array(repeating: first, count: 17), seed: 1)
        network.cutOff = [hung]
        network.publish(ServiceRecord([], version: first.version.next), at: 16)
        for node in 0..<16 { network.tell(node, of: 16, at: .origin) }
        network.run(to: .origin + .seconds(6))
        #expect(network.arrivals[16]?.count == 16)
    }
}
