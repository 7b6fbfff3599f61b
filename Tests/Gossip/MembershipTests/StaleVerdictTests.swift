// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

@Suite(.scoped) struct StaleVerdictTests {
    private let verdict = Dead(incarnation: 1, node: "n1", from: "n0")

    /// A participant that takes `n0` for dead.
    private func missingAuthor() -> Participant {
        var node = Participant.fixture(peers: 4)
        node.declareDead(Dead(incarnation: 1, node: "n0", from: "n2"), at: .origin)
        return node
    }

    @Test func `a verdict of an absent member is gossiped as an accusation, until its time is up`()
    {
        var node = missingAuthor()
        node.empty()
        for _ in 1...2 { _ = node.receive(.dead(verdict), from: home(10), at: .seconds(1)) }
        #expect(node["n1"]?.state == .suspect)
        #expect(node.queued == [.suspect(Suspect(incarnation: 1, node: "n1", from: "n0"))])
        _ = node.run(until: .seconds(25))
        #expect(node["n1"]?.state == .dead)
    }

    @Test(arguments: [(32, MemberState.suspect), (33, .dead)])
    func `a member is believed again when its old suspicions are over`(
        seconds: Double,
        state: MemberState
    ) {
        var node = missingAuthor()
        node.addMember(0, incarnation: 2)
        _ = node.receive(.dead(verdict), from: home(10), at: .seconds(seconds))
        #expect(node["n1"]?.state == state)
    }

    @Test func `a refused port, and a suspect's own leave, are believed`() {
        var (node, crash) = (missingAuthor(), verdict)
        crash.isRefused = true
        let messages: [Message] = [
            .dead(crash), .suspect(Suspect(incarnation: 1, node: "n3", from: "n2")),
            .dead(Dead(incarnation: 1, node: "n3", from: "n3")),
        ]
        for message in messages { _ = node.receive(message, from: home(10), at: .seconds(1)) }
        #expect(node["n1"]?.state == .dead && node["n3"]?.state == .left)
    }

    @Test func `an accuser that has missed the refutation gets it again, once for a packet`() {
        var node = Participant.fixture(peers: 2)
        let accusation = Message.suspect(Suspect(incarnation: 1, node: "self", from: "n0"))
        #expect(node.receive(accusation, from: home(10), at: .seconds(1)).isEmpty)
        #expect(node.receive(accusation, from: home(99), at: .seconds(2)).isEmpty)
        let outputs = (1...3).flatMap { _ in
            node.receive(accusation, from: home(10), at: .seconds(3))
        }
        #expect(outputs.sent.map(\.message) == [.alive(node.announcement())])
        #expect(outputs.sent.map(\.to) == [home(10)] && node.incarnation == 2)
    }

    /// How often the members that stayed together have dropped one of their own.
    private func falseDeaths(away: Int, doubts: Bool) -> Int {
        var settings = MembershipSettings.lan
        settings.doubtsStaleVerdicts = doubts
        return stride(from: 5, through: 60, by: 5).reduce(0) { sum, seconds in
            var cluster = VirtualCluster(6, settings: settings, seed: UInt64(seconds))
            cluster.run(for: .seconds(60))
            #expect(cluster.agrees(that: 0..<6, are: .alive))
            cluster.cutOff = 0..<away
            cluster.run(for: .seconds(seconds))
            cluster.cutOff = 0..<0
            cluster.run(for: .seconds(90))
            #expect(cluster.agrees(that: 0..<6, are: .alive))
            let others = cluster.nodes[away...]
            let deaths = others.flatMap(\.changes).count { change in
                guard case .died(let member) = change else { return false }
                return others.contains { $0.participant.name == member.name }
            }
            return sum + deaths
        }
    }

    @Test(.whenAsked, arguments: [1, 2])
    func `members that return from a cut take no healthy member down`(away: Int) {
        #expect(falseDeaths(away: away, doubts: false) > 0)
        #expect(falseDeaths(away: away, doubts: true) == 0)
    }
}
