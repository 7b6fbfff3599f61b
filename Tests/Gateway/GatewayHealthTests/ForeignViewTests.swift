// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import Inspection
import LinkDiagnosis
import Reactor
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import Memberlist

/// What the doctor makes of the table of a member that is not pingd.
@Suite(.scoped) struct ForeignViewTests {
    /// The findings of `pingd` beside `go1` and `go2`, when `go1` answers a look with this table.
    ///
    /// - `isSettled`: whether the members have been alive for long.
    private func findings(
        _ table: [MemberName: MemberState],
        isSettled: Bool = true
    ) async throws -> [String] {
        let entries = table.map { name, state in
            PushNodeState(
                name: name,
                endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: 1),
                metadata: [],
                incarnation: 1,
                state: Int(state.rawValue),
                versions: .standard
            )
        }
        let view = try MemberView(PushPull(join: false, nodes: entries), transport: .plain, at: 1)
        let station = try await Station.start("pingd")
        let services = try #require(station.gateway.core.node)
        let own = try #require(station.node.snapshot.members.first)
        // A time in the future is recent on any machine.
        let since: Int64 = isSettled ? 0 : UnixTime.now.milliseconds + 3_600_000
        let members = ["go1", "go2", "pingd"].map { name in
            Member(
                name: name,
                address: own.address,
                state: .alive,
                incarnation: 1,
                metadata: [],
                protocolVersions: own.protocolVersions,
                delegateVersions: own.delegateVersions,
                sinceUnixMilliseconds: since
            )
        }
        let roster = MemberSnapshot(version: 1, localName: "pingd", members: members)
        let statistics = await withCheckedContinuation { continuation in
            services.access.report { continuation.resume(returning: $0) }
        }
        let examined = SelfCheck.Result(
            report: try #require(statistics),
            roster: roster,
            members: RosterFacts().members(of: roster),
            troubles: [],
            node: NodeFacts(name: "asker"),
            isReady: true
        )
        var run = DoctorRun(
            asker: "pingd",
            living: ["go1", "go2"],
            testers: [],
            dead: [],
            probeTimeout: .seconds(1),
            limit: .seconds(3),
            seed: 1
        )
        var linkTest = LinkTest()
        (linkTest.small, linkTest.connection, linkTest.bulk) = (
            PacketTally(sent: 24), .answered, .answered
        )
        var report = DoctorReport()
        report.add(.init(answers: [.init(member: members[0], view: .success(view))]), known: roster)
        report.add(
            .success(["go1": linkTest, "go2": linkTest]),
            of: "pingd",
            to: &run,
            isSecond: false
        )
        return report.body(run.conclusion(), own: examined, ClusterView(members: nil)).findings
            .map { "\($0.code): \($0.summary)" }
    }

    @Test func `a table that agrees gives no finding`() async throws {
        #expect(try await findings(["go1": .alive, "go2": .suspect, "pingd": .alive]) == [])
    }

    @Test func `a table that lacks a living member is a finding, once that is settled`()
        async throws
    {
        let table: [MemberName: MemberState] = ["go1": .alive, "pingd": .alive]
        #expect(
            try await findings(table) == [
                "partial-view: go1 does not have go2 in its list, but other members see them alive."
            ]
        )
        #expect(try await findings(table, isSettled: false) == [])
    }

    @Test func `a table in which a member that answers is dead is a finding`() async throws {
        let table: [MemberName: MemberState] = ["go1": .alive, "go2": .dead, "pingd": .alive]
        #expect(
            try await findings(table) == [
                "views-differ: go2 responds to pings, but is dead for go1."
            ]
        )
        #expect(try await findings(table, isSettled: false) == [])
    }

    @Test func `a table with a member that this node lacks is a finding`() async throws {
        let found = try await findings([
            "go1": .alive, "go2": .alive, "go3": .alive, "pingd": .alive,
        ])
        #expect(found.count == 1 && found[0].hasPrefix("partial-view: pingd does not have go3"))
    }
}
