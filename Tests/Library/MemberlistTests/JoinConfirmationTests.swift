// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Joins that a member answers, and then refuses (protocol §13.1).
@Suite(.scoped) struct JoinConfirmationTests {
    private func picky() async throws -> Node {
        try await Cluster.node("picky") { settings in
            settings.hooks.refusesMember = { $0.name == "wanted" ? nil : Refusal("unwanted") }
        }
    }

    @Test func `a node that the member does not list has not joined`() async throws {
        let picky = try await picky()
        let node = try await Cluster.node("other", delegate: TestDelegate()) {
            $0.confirmsJoins = true
        }
        let report = await node.join([picky.boundAddress])
        #expect(report.contacted == 0)
        let reason = try #require(report.failures.first).reason
        #expect(reason.contains("refuses this node") && reason.contains("--observe"))
        #expect(node.snapshot.members.map(\.name) == ["other"])
        #expect(!node.readiness.hasJoined)
    }

    @Test func `a member that has accepted the node knows it when the join returns`() async throws {
        let picky = try await picky()
        let node = try await Cluster.node("wanted") { $0.confirmsJoins = true }
        #expect(await node.join([picky.boundAddress]) == JoinReport(contacted: 1, failures: []))
        #expect(node.snapshot.members.map(\.name) == ["picky", "wanted"])
        _ = await picky.report()
        #expect(picky.snapshot.member(named: "wanted")?.state == .alive)
    }

    @Test func `a refused node is not the first of its cluster`() async throws {
        let picky = try await picky()
        let node = try await Cluster.node("other") {
            $0.confirmsJoins = true
            $0.join = ["127.0.0.1:\($0.bindPort)", picky.boundAddress]
        }
        try await eventually { () async in !node.readiness.joinFailures.isEmpty }
        #expect(node.readiness.isRefused)
        #expect(!node.readiness.isReady)
    }

    @Test(arguments: [(true, "use --serf"), (false, "leave out --serf")])
    func `a join between Serf and plain memberlist names the flag`(
        isSerfCluster: Bool,
        advice: String
    ) async throws {
        let member = try await Cluster.node("member") { $0.speaksSerf = isSerfCluster }
        let node = try await Cluster.node("node", delegate: TestDelegate()) {
            $0.confirmsJoins = true
            $0.speaksSerf = !isSerfCluster
        }
        let report = await node.join([member.boundAddress])
        #expect(report.failures.first?.reason.contains("\(advice); its members") == true)
    }

    @Test func `a join of an address without a port names the port that was tried`() async throws {
        let node = try await Cluster.node("node")
        let port = try #require(node.boundAddress.split(separator: ":").last)
        let report = await node.join(["127.0.0.2"])
        #expect(report.failures.first?.reason.hasSuffix("is tried: \(port)") == true)
    }
}
