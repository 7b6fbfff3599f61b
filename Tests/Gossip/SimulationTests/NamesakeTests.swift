// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Simulation
import TestSupport
import Testing
import Wire

/// A second node is started under the name of a healthy one, and stopped again.
@Suite(.scoped, .longerWhenAsked) struct NamesakeTests {
    private static let owner = 5
    private static let intruder = 16
    /// With the second one, an unprotected owner is away for half a minute.
    private static let seeds: [UInt64] = TestRun.isFull ? [1, 2] : [2]

    /// For how long each of the other members has seen the owner as left.
    ///
    /// `unprotected` nodes behave like those of memberlist.
    private func absences(seed: UInt64, unprotected: Set<Int>) -> [Duration] {
        var settings = ClusterSettings(nodes: Self.intruder + 1)
        settings.namesakes = [Self.intruder: Self.owner]
        settings.unprotected = unprotected
        settings.plan.add(.restart(Self.intruder), at: .origin + .seconds(20))
        settings.plan.add(.leave(Self.intruder), at: .origin + .seconds(25))
        var cluster = Cluster(settings, seed: seed)
        cluster.keepsChanges = true
        cluster.watched = [Self.owner]
        cluster.run(to: .origin + .seconds(200))
        #expect(cluster.checker.violations.isEmpty, "seed \(seed)")
        #expect(cluster.disagreement == nil, "seed \(seed)")
        #expect(!cluster.nodes[Self.intruder].isUp)
        let departures = cluster.changes.filter { $0.kind == .left }
        return departures.map { departure in
            let isReturn = { (change: ObservedChange) in
                change.node == departure.node && change.kind == .joined && change.at > departure.at
            }
            let back = cluster.changes.first(where: isReturn)
            return (back?.at ?? cluster.now) - departure.at
        }
    }

    @Test(arguments: NamesakeTests.seeds)
    func `its goodbye hurts the owner for a moment, if it is one of memberlist's`(seed: UInt64) {
        let absences = absences(seed: seed, unprotected: [Self.intruder])
        #expect(!absences.isEmpty)
        #expect(absences.allSatisfy { $0 < .seconds(2) }, "seed \(seed): \(absences)")
    }

    @Test(arguments: NamesakeTests.seeds)
    func `a single member that protects names is enough`(seed: UInt64) {
        let others = Set(0...Self.intruder).subtracting([3])
        let absences = absences(seed: seed, unprotected: others)
        #expect(!absences.isEmpty)
        #expect(absences.allSatisfy { $0 < .seconds(3) }, "seed \(seed): \(absences)")
    }

    @Test(arguments: NamesakeTests.seeds)
    func `it leaves without harm if it protects names itself`(seed: UInt64) {
        let others = Set(0..<Self.intruder)
        #expect(absences(seed: seed, unprotected: others).isEmpty, "seed \(seed)")
    }

    @Test(arguments: NamesakeTests.seeds)
    func `when the owner leaves, the other one has the name soon`(seed: UInt64) {
        var settings = ClusterSettings(nodes: Self.intruder + 1)
        settings.namesakes = [Self.intruder: Self.owner]
        settings.plan.add(.restart(Self.intruder), at: .origin + .seconds(20))
        settings.plan.add(.leave(Self.owner), at: .origin + .seconds(100))
        var cluster = Cluster(settings, seed: seed)
        cluster.run(to: .origin + .seconds(110))
        #expect(cluster.checker.violations.isEmpty, "seed \(seed)")
        let name = cluster.nodes[Self.owner].participant.name
        let heir = cluster.nodes[Self.intruder].participant.local
        for number in 0..<Self.intruder where number != Self.owner {
            let seen = cluster.nodes[number].participant[name]
            #expect(seen?.state == .alive && seen?.endpoint == heir.endpoint, "seed \(seed)")
        }
    }

    @Test(.whenAsked) func `without any of that the owner is away until it exchanges tables`() {
        let longest = Self.seeds
            .flatMap { absences(seed: $0, unprotected: Set(0...Self.intruder)) }
            .max()
        #expect(longest ?? .zero > .seconds(5))
    }
}
