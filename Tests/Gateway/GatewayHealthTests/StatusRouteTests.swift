// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import LinkDiagnosis
import MessageBuffers
import Messaging
import Reactor
import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /status` of a node with these members and observations.
@Suite(.scoped) struct StatusRouteTests {
    private static func status(
        _ members: [Member],
        _ facts: [String: [MemberObservation.Fact]],
        witness: ClusterView? = nil
    ) async throws -> StatusBody {
        let node = ScriptedNode()
        node.script.withLock { script in
            script.snapshot = MemberSnapshot(version: 1, localName: "node1", members: members)
            script.call = { order, listener in
                if let witness, order.member == "web2", order.method == PeerMethod.view.rawValue {
                    listener(.reply(.ok, body: witness.json, isStreamed: false))
                } else {
                    listener(.ended(.notCapable))
                }
                return CallHandle { _ in }
            }
        }
        let history = MemberHistory()
        for (name, facts) in facts {
            for fact in facts {
                let observation = MemberObservation(
                    name: name,
                    address: "127.0.0.1:7947",
                    at: NodeTime(1_795_341_600_000),
                    fact: fact
                )
                history.hear(.observed(observation))
            }
        }
        var status: StatusBody?
        try await ServedNode.run(node, history: history) {
            status = try $0.ask("GET /status").decoded()
        }
        return try #require(status)
    }

    @Test func `a member before 0.9.0 is too old, and another program is only counted`()
        async throws
    {
        let front = try await Station.start("front")
        for (name, version) in ["old": "0.8.0", "last": "0.9.0", "other": nil] {
            let node = try await Node.forTest(name) { $0.lanes = true }
            if let version {
                try node.serve("pingd.findings") { _ in SharedFindings().json }
                try node.serve("pingd.view") { _ in
                    ClusterView(version: version, clock: UnixTime.now.milliseconds).json
                }
            }
            _ = await node.join([front.node.advertisedAddress])
        }
        try eventually {
            let status: StatusBody = try front.served.ask("GET /status").decoded()
            return status.reports?.older == ["old"] && status.reports?.unable == 1
                && status.reports?.current == 2
                && status.findings.map(\.code) == ["member-too-old"]
        }
        let doctor: DoctorBody = try front.served.ask("GET /doctor").decoded()
        #expect(doctor.findings.filter { $0.code == "member-too-old" }.map(\.member) == ["old"])
        #expect(doctor.silent.isEmpty)
    }

    @Test func `a node that knows a death only from another asks that one for the cause`()
        async throws
    {
        let members = [Member("db-1", .dead, port: 7_950), Member("node1"), Member("web2")]
        let facts = ["db-1": [MemberObservation.Fact.declaredDead(by: "web2")]]
        let alone = try await Self.status(members, facts)
        #expect(alone.findings.map(\.code) == ["reported-by-others"])
        #expect(alone.findings[0].summary == "db-1 is dead: reported by web2.")

        let trouble = MemberTrouble(
            name: "db-1",
            address: "127.0.0.1:7947",
            state: .dead,
            since: 1,
            diagnosis: Diagnosis(.processEnded, of: "db-1", at: "127.0.0.1:7947")
        )
        let view = ClusterView(version: "1", clock: 1, troubles: [trouble])
        let told = try await Self.status(members, facts, witness: view)
        #expect(told.findings.map(\.code) == ["process-ended"])
        #expect(told.findings[0].evidence.first == "Reported by web2.")
    }

    @Test func `a node that hears nobody any more names itself, and not all others`() async throws {
        let members = [
            Member("db-1", .dead, port: 7_950), Member("node1"), Member("web2", .suspect),
        ]
        let silent = MemberObservation.Fact.missedProbe(.timedOut)
        let status = try await Self.status(members, ["db-1": [silent], "web2": [silent]])
        #expect(status.findings.map(\.code) == ["isolated"])
        #expect(status.findings[0].member == "node1")
        // One that refuses connections is reached.
        let refused = MemberObservation.Fact.missedProbe(.refused)
        let reached = try await Self.status(members, ["db-1": [refused], "web2": [silent]])
        #expect(Set(reached.findings.map(\.code)) == ["process-ended", "unreachable"])
    }

    @Test func `a thousand dead members make a short answer`() async throws {
        let members =
            (0..<1_000).map { Member("db-\(1_000 + $0)", .dead, port: 7_950) } + [Member("node1")]
            + [Member("web2")]
        let facts = Dictionary(
            uniqueKeysWithValues: members.prefix(1_000).map {
                ($0.name, [MemberObservation.Fact.missedProbe(.refused)])
            }
        )
        let status = try await Self.status(members, facts)
        #expect(status.counts == .init(alive: 2, dead: 1_000))
        #expect(status.findings.map(\.code) == ["process-ended"])
        #expect(status.findings[0].summary.hasPrefix("1000 members "))
    }

    @Test func `members that have left, and living ones with a lost packet, are no finding`()
        async throws
    {
        let members = [Member("db-1", .left), Member("node1"), Member("web2")]
        let lost = MemberObservation.Fact.missedProbe(.answered, isFailed: false)
        let status = try await Self.status(members, ["web2": [lost, lost]])
        #expect(status.ok && status.findings == [])
    }
}
