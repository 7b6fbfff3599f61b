// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// The first of a set of nodes that all have the same join list, and nodes that only look like it.
@Suite(.scoped) struct ReadinessTests {
    private func wait(
        for node: Node,
        until wanted: @escaping @Sendable (Node.Readiness) -> Bool = { $0.isReady }
    ) async throws {
        try eventually { wanted(node.readiness) }
    }

    @Test func `the first node of a set is ready alone, and found by those that come later`()
        async throws
    {
        let ports = [TestPort.next(), TestPort.next()]
        let list = ports.map { "127.0.0.1:\($0)" }
        let first = try await Cluster.node("first") {
            $0.bindPort = ports[0]
            $0.join = list
        }
        try await wait(for: first)
        #expect(first.readiness.isFirst)
        #expect(!first.readiness.hasJoined)
        let second = try await Cluster.node("second") {
            $0.bindPort = ports[1]
            $0.join = list
        }
        try await first.waits { $0.member(named: "second")?.state == .alive }
        try await second.waits { $0.member(named: "first")?.state == .alive }
        try await wait(for: first) { $0.hasJoined && $0.isReady }
    }

    @Test func `the first node looks for others that do not know it`() async throws {
        let ports = [TestPort.next(), TestPort.next()]
        let first = try await Cluster.node("first") {
            $0.bindPort = ports[0]
            $0.join = ports.map { "127.0.0.1:\($0)" }
        }
        try await wait(for: first)
        let second = try await Cluster.node("second") { $0.bindPort = ports[1] }
        try await second.waits { $0.member(named: "first")?.state == .alive }
    }

    /// A cut network looks like an address that does not answer.
    @Test func `a node that remembers members is not the first while an address is silent`()
        async throws
    {
        let silent = try FullPeer()
        let port = TestPort.next()
        let settings: (inout NodeSettings) -> Void = {
            $0.bindPort = port
            $0.join = ["127.0.0.1:\(port)", "127.0.0.1:\(silent.port)"]
            $0.profile.tcpTimeout = .milliseconds(100)
        }
        let past = TestDelegate(formerMembers: [("other", "127.0.0.1:1")])
        let restarted = try await Cluster.node("node", delegate: past, settings)
        // The second dial begins after the first attempt has ended.
        try await restarted.waits(for: "dropped-stream-timed-out") { $0 >= 2 }
        #expect(!restarted.readiness.isReady)
        await restarted.shutdown()

        let new = try await Cluster.node("node", settings)
        try await wait(for: new)
        await new.shutdown()
        withExtendedLifetime(silent) {}
    }

    @Test func `a node that remembers members is the first when nothing runs at the others`()
        async throws
    {
        let ports = [TestPort.next(), TestPort.next()]
        let past = TestDelegate(formerMembers: [("other", "127.0.0.1:\(ports[1])")])
        let node = try await Cluster.node("node", delegate: past) {
            $0.bindPort = ports[0]
            $0.join = ports.map { "127.0.0.1:\($0)" }
        }
        try await wait(for: node)
        #expect(node.readiness.isFirst)
    }

    /// The virtual address of a service, or a port mapping.
    @Test func `a node that reaches itself through another address has joined nobody`()
        async throws
    {
        let proxy = try StreamProxy()
        let node = try await Cluster.node("node")
        proxy.lead(
            to: try #require(node.boundAddress.split(separator: ":").last.flatMap { UInt16($0) })
        )
        let report = await node.join(["127.0.0.1:\(proxy.port)"])
        #expect(report.contacted == 0)
        #expect(report.failures.map(\.reason) == ["it is the address of this node"])
        #expect(!node.readiness.hasJoined)
        await node.shutdown()
    }
}
