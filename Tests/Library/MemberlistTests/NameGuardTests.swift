// SPDX-License-Identifier: Apache-2.0

import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// A node never takes the name of another program: docs/internals/serf-protocol.md §16.
@Suite(.scoped) struct NameGuardTests {
    /// A member that is not pingd to the others.
    private func agent(_ name: String, serf: Bool = true) async throws -> Node {
        try await Cluster.node(name) { ($0.speaksSerf, $0.lanes) = (serf, false) }
    }

    private func guest(_ name: String, joining seed: Node, serf: Bool = true) async throws -> Node {
        try await Cluster.node(name) {
            ($0.speaksSerf, $0.lanes, $0.confirmsJoins) = (serf, true, true)
            $0.join = [seed.boundAddress]
        }
    }

    private func expectStop(of node: Node, for holder: Node) async throws {
        try await eventually { () async in await node.report() == nil }
        #expect(node.readiness.nameHolder == holder.boundAddress)
    }

    @Test(arguments: [true, false])
    func `a node stops beside a living member of another program`(serf: Bool) async throws {
        let (seed, owner) = try await (agent("seed", serf: serf), agent("app", serf: serf))
        try await owner.joins(seed)
        try await seed.waits { $0.member(named: "app") != nil }
        try await expectStop(of: guest("app", joining: seed, serf: serf), for: owner)
        let listed = seed.snapshot.member(named: "app")
        #expect(listed?.address == owner.boundAddress && listed?.state == .alive)
    }

    @Test func `a node does not take the name of an agent that has left to restart`() async throws {
        let (seed, owner) = try await (agent("seed"), agent("app"))
        try await owner.joins(seed)
        try await owner.leave()
        try await seed.waits { $0.member(named: "app")?.state == .left }
        await owner.shutdown()
        try await expectStop(of: guest("app", joining: seed), for: owner)
        #expect(seed.snapshot.member(named: "app")?.state != .alive)
    }

    @Test func `a node that has left gets its own name back at another address`() async throws {
        let seed = try await agent("seed")
        let old = try await guest("app", joining: seed)
        try eventually { old.readiness.hasJoined }
        try await old.leave()
        await old.shutdown()
        let new = try await guest("app", joining: seed)
        try await seed.waits { $0.member(named: "app")?.address == new.boundAddress }
        #expect(new.readiness.nameHolder == nil)
    }

    @Test func `a node does not join through a member whose table it could not read`() async throws
    {
        let connections = Mutex(0)
        let frozen = try ScriptedServer { connection, _ in
            connections.withLock { $0 += 1 }
            try connection.skipUntilClose()
        }
        let node = try await Cluster.node("app") {
            ($0.speaksSerf, $0.lanes, $0.confirmsJoins) = (true, true, true)
            $0.profile.tcpTimeout = .milliseconds(200)
        }
        _ = await node.join([String(frozen.url.dropFirst("http://".count))])
        try eventually { connections.withLock { $0 } > 0 }
        #expect(await node.report()?.counters.first { $0.name == "push-pulls-dialled" }?.value == 0)
    }
}
