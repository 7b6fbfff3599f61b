// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Coming back, and finding again who is not seen.
@Suite(.scoped) struct RejoinTests {
    private func value(_ name: String, of node: Node) async throws -> UInt64 {
        let report = try #require(await node.report())
        return (report.counters + report.queues).first { $0.name == name }?.value ?? 0
    }

    @Test func `addresses of the join list at which nobody is seen are dialled, and no others`()
        async throws
    {
        let port = TestPort.next()
        let first = try await Cluster.node("first")
        let second = try await Cluster.node("second") {
            $0.join = [first.boundAddress, "localhost:\(port)"]
            $0.rejoinInterval = .milliseconds(100)
        }
        try await second.waits { $0.member(named: "first")?.state == .alive }
        // Several dials have failed; `first`, which is alive, is not dialled.
        try await second.waits(for: "dropped-stream-dial-failed") { $0 >= 6 }
        #expect(try await value("rejoins", of: second) == 0)
        _ = try await Cluster.node("late") { $0.bindPort = port }
        try await second.waits { $0.member(named: "late")?.state == .alive }
        try await first.waits { $0.member(named: "late")?.state == .alive }
        #expect(try await value("rejoins", of: second) == 1)
    }

    @Test func `members from before a restart are joined where they answer under their names`()
        async throws
    {
        let first = try await Cluster.node("first")
        let stranger = try await Cluster.node("stranger")
        let past = TestDelegate(formerMembers: [
            ("gone", stranger.boundAddress), ("first", first.boundAddress), ("unreadable", "?"),
        ])
        let second = try await Cluster.node("second", delegate: past)
        try await second.waits { $0.member(named: "first")?.state == .alive }
        try await first.waits { $0.member(named: "second")?.state == .alive }
        try await second.waits(for: "dropped-stream-closed-before-reply") { $0 >= 1 }
        #expect(stranger.snapshot.members.map(\.name) == ["stranger"])
    }

    @Test func `a node restarted under its name and port beats what is remembered of it`()
        async throws
    {
        let first = try await Cluster.node("first")
        let second = try await Cluster.node("second") {
            $0.join = [first.boundAddress]
            $0.metadata = [1]
        }
        try await first.waits { $0.member(named: "second")?.state == .alive }
        for change in 2...4 as ClosedRange<UInt8> {
            try await second.updateMetadata([change])
        }
        try await first.waits { $0.member(named: "second")?.metadata == [4] }
        let port = second.port
        await second.shutdown()
        _ = try await Cluster.node("second") {
            $0.bindPort = port
            $0.join = [first.boundAddress]
            $0.metadata = [9]
        }
        try await first.waits {
            $0.member(named: "second")?.metadata == [9]
                && $0.member(named: "second")?.state == .alive
        }
    }

    @Test func `a node that died has its name at a new address before the old one is forgotten`()
        async throws
    {
        let (first, second) = try await Cluster.pair()
        await second.shutdown()
        try await first.waits { $0.member(named: "second")?.state == .dead }
        let moved = try await Cluster.node("second") { $0.join = [first.boundAddress] }
        #expect(moved.boundAddress != second.boundAddress)
        try await first.waits {
            $0.member(named: "second")?.state == .alive
                && $0.member(named: "second")?.address == moved.boundAddress
        }
        #expect(try await value("name-takeovers", of: first) == 1)
        #expect(try await value("push-pull-state-bytes", of: first) > 0)
    }
}
