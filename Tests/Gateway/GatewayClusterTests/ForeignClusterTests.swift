// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import Journal
import LinkDiagnosis
import Serf
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// What a gateway knows of failures that others have seen, and says about other programs.
@Suite(.scoped) struct ForeignClusterTests {
    private static let server = Tags.encoded(["role": "consul", "dc": "dc1", "vsn": "2"])

    private func agent(
        _ name: String,
        _ state: Member.State,
        at address: String = "10.0.0.7:8301",
        metadata: [UInt8] = server
    ) -> Member {
        Member(
            name: name,
            address: address,
            state: state,
            incarnation: 1,
            metadata: metadata,
            protocolVersions: Member.Versions(min: 1, max: 5, current: 2),
            delegateVersions: .serf,
            sinceUnixMilliseconds: ClockReading.now.wall
        )
    }

    private func failed(in history: MemberHistory, _ table: [Member] = []) -> [String] {
        var facts = ClusterFacts(from: .inside)
        facts.members = .known(RosterFacts().members(of: history.roster(.of(table))))
        return Assessment(facts).findings.filter { $0.kind == .memberFailed }.compactMap(\.member)
    }

    @Test func `a crash stays when Serf calls it a leave, until the member returns or is pruned`() {
        let history = MemberHistory()
        for name in ["a", "b"] {
            history.hear(.changed(.died(agent(name, .dead)), isSelf: false))
            history.hear(.changed(.left(agent(name, .left)), isSelf: false))
            history.hide(name, isPruned: false)
        }
        #expect(history.roster(.of([])).members.map(\.state) == [.left, .left])
        #expect(failed(in: history) == ["a", "b"])
        history.hide("b", isPruned: true)
        history.hear(.changed(.joined(agent("a", .alive)), isSelf: false))
        #expect(failed(in: history, [agent("a", .alive)]) == [])
        history.hear(.changed(.left(agent("a", .left)), isSelf: false))
        #expect(failed(in: history) == [])
    }

    @Test func `a restart keeps a crash, and learns who has left meanwhile`() async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let first = try await MemberHistory.keeping(in: journal)
        first.hear(.changed(.died(agent("crashed", .dead)), isSelf: false))
        first.hear(.changed(.left(agent("crashed", .left)), isSelf: false))
        first.hear(.changed(.joined(agent("stopped", .alive)), isSelf: false))
        await first.save()
        let second = try await MemberHistory.keeping(in: journal)
        second.adopt(["crashed", "stopped"].map { agent($0, .left, at: "") })
        #expect(second.declareUnheardMembersDead() == [])
        #expect(failed(in: second) == ["crashed"])
    }

    @Test func `what others tell replaces nothing that this node has seen`() {
        let history = MemberHistory()
        history.hear(.changed(.joined(agent("living", .alive)), isSelf: false))
        history.hear(.changed(.died(agent("forgotten", .dead)), isSelf: false))
        history.hide("forgotten", isPruned: true)
        history.adopt(["living", "forgotten", "told"].map { agent($0, .dead, at: "") })
        #expect(failed(in: history) == ["told"])
        history.adopt([agent("told", .left, at: "")])
        #expect(failed(in: history) == [])
    }

    @Test(arguments: [false, true])
    func `a node lists a member that failed before it joined`(serf: Bool) async throws {
        let seed = try await Station.start("seed", serf: serf)
        let address = [seed.node.boundAddress]
        let lost = try await Station.start("lost", join: address, serf: serf)
        try seed.sees("lost")
        await lost.stop()
        try seed.sees("lost", as: .dead)
        let late = try await Station.start("late", join: address, serf: serf)
        try eventually {
            let list: MembersBody = try late.served.ask("GET /members?state=dead").decoded()
            return list.members.map(\.name) == ["lost"]
        }
        let status: StatusBody = try late.served.ask("GET /status?local=true").decoded()
        #expect(status.findings.contains { $0.member == "lost" && $0.isError })
    }

    @Test func `a node learns from another's roster of a death that gossip has forgotten`()
        async throws
    {
        var settings = NodeSettings.forTest("seed")
        settings.lanes = true
        settings.metadata = NodeAdvertisement.metadata(tags: [], nil, findings: .nothing)
        let parts = GatewayParts(feed: Feed(limits: FeedLimits(), first: 1))
        let seed = try await Station.start(settings, GatewaySettings(version: "9.8.7"), parts)
        seed.served.core.history.adopt([agent("lost", .dead)], causes: ["lost": "process-ended"])
        let late = try await Station.start("late", join: [seed.node.boundAddress])
        try eventually { late.served.core.roster.soFar.causes == ["lost": "process-ended"] }
    }

    @Test(arguments: [server, Tags.encoded([:]), []])
    func `no advice about a member of another program has a flag of pingd`(metadata: [UInt8]) {
        let member = agent("db", .alive, metadata: metadata)
        for cause in MemberCause.allCases {
            let diagnosis = Diagnosis(cause, of: member.name, at: member.address)
            var facts = ClusterFacts(from: .inside)
            facts.members = .known([MemberFacts(member)])
            facts.measured = [
                MemberTrouble(
                    name: "db",
                    address: "",
                    state: .alive,
                    since: 0,
                    diagnosis: diagnosis
                )
                .finding
            ]
            let advice: String = Assessment(facts).findings.map(\.advice).joined()
            for words in ["--", "udp-buffer-size", "pingctl keys", "pingctl status"] {
                #expect(!advice.isEmpty && !advice.contains(words), "\(cause): \(advice)")
            }
        }
    }

    @Test func `a change says what stays in Consul's WAN pool`() {
        let client = Tags.encoded(["role": "node", "dc": "dc1", "vsn": "2"])
        let consul = MemberSnapshot.of([
            agent("a", .dead), agent("b", .dead, metadata: client),
            agent("c", .dead, at: "", metadata: []),
        ])
        #expect(consul.undoneByKeyChange != nil)
        #expect(
            ["a", "b", "c"].map { consul.undoneByForgetting($0) != nil } == [true, false, true]
        )
        let serf = MemberSnapshot.of([agent("a", .dead, metadata: Tags.encoded([:]))])
        #expect(serf.undoneByKeyChange == nil && serf.undoneByForgetting("a") == nil)
        #expect(serf.undoneByForgetting("a", atObserver: true) != nil)
    }
}
