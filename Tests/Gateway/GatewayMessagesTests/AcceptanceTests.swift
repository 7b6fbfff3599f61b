// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import Memberlist
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayMessages
@testable import GatewayTestSupport

/// A node is ready when the members list it at its address.
@Suite(.scoped) struct AcceptanceTests {
    private func start(_ name: String, join: Station? = nil, serf: Bool = false) async throws
        -> Station
    {
        var settings = NodeSettings.forTest(name)
        (settings.confirmsJoins, settings.speaksSerf) = (true, serf)
        settings.join = join.map { [$0.node.boundAddress] } ?? []
        let parts = GatewayParts(feed: Feed(limits: FeedLimits(), first: 1))
        let station = try await Station.start(settings, GatewaySettings(version: "9.8.7"), parts)
        try await eventually { () async in
            join == nil || station.node.readiness.hasJoined && !station.node.readiness.isDialling
        }
        return station
    }

    private func isReady(_ station: Station) throws -> Bool {
        try station.served.ask("GET /readyz").status == 200
    }

    @Test(arguments: [false, true], [false, true])
    func `a node at a new address is ready when the members have that address`(
        serf: Bool,
        leaves: Bool
    ) async throws {
        let seed = try await start("seed", serf: serf)
        let old = try await start("web", join: seed, serf: serf)
        if leaves { try await old.node.leave() }
        await old.stop()
        let new = try await start("web", join: seed, serf: serf)
        try await eventually { () async throws in try isReady(new) }
        func listed() -> Member? { seed.node.snapshot.member(named: "web") }
        // A seed answers a join before it merges it. Until then it lists the member as left.
        #expect(listed().map { $0.address == new.node.boundAddress || $0.state == .left } == true)
        try await eventually { () async in listed()?.address == new.node.boundAddress }
    }

    @Test func `a second node with a member's name is not ready, and the member stays so`()
        async throws
    {
        let seed = try await start("seed")
        let owner = try await start("web", join: seed)
        let second = try await start("web", join: owner)
        _ = await owner.node.join([second.node.boundAddress])
        #expect(try [seed, owner, second].map(isReady) == [true, true, false])
        await owner.stop()
        await seed.stop()
        try await eventually { () async throws in try isReady(second) }
    }

    @Test func `a lone node stays ready when it meets a namesake`() async throws {
        let (lone, other) = try await (start("web"), start("web"))
        _ = await lone.node.join([other.node.boundAddress])
        #expect(try isReady(lone) && isReady(other))
    }

    @Test func `a name is no longer claimed once the claimant has got it`() async throws {
        let seed = try await start("seed")
        let old = try await start("web", join: seed)
        let new = try await start("web", join: seed)
        func isClaimed(at station: Station) throws -> Bool {
            let status: StatusBody = try station.served.ask("GET /status").decoded()
            return status.findings.contains { $0.code == "name-claimed" }
        }
        try await eventually { () async throws in try isClaimed(at: seed) && isClaimed(at: new) }
        await old.stop()
        try await eventually { () async throws in try isReady(new) }
        #expect(try [seed, new].map(isClaimed) == [false, false])
    }
}
