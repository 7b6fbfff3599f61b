// SPDX-License-Identifier: Apache-2.0

import Logging
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// A label or a key that differs is said in words, and not for every packet.
@Suite(.scoped) struct MismatchTests {
    private func value(_ name: String, of node: Node) async throws -> UInt64 {
        try #require(await node.report()).counters.first { $0.name == name }?.value ?? 0
    }

    @Test func `a label that differs is logged once, by whoever sees it`() async throws {
        let (blueLog, greenLog) = (CollectedLog(), CollectedLog())
        var settings = Cluster.settings("blue")
        settings.label = Array("blue".utf8)
        let blue = try await Node.forTest(settings, logger: blueLog.logger)
        settings = Cluster.settings("green")
        settings.label = Array("green".utf8)
        let green = try await Node.forTest(settings, logger: greenLog.logger)
        for _ in 0..<3 {
            let report = await green.join([blue.boundAddress])
            let reason = report.failures.first?.reason
            #expect(
                reason == "the peer closed the connection without an answer; compare label and key"
            )
        }
        #expect(try await value("dropped-stream-label-mismatch", of: blue) == 3)
        #expect(try await value("dropped-stream-closed-before-reply", of: green) == 3)
        #expect(blueLog.all.count { $0 == "a peer's label differs from ours" } == 1)
        #expect(greenLog.all.count { $0 == "a peer closed the connection" } == 1)
    }

    @Test func `a label that differs on packets is logged once`() async throws {
        let log = CollectedLog()
        var settings = Cluster.settings("blue")
        settings.label = Array("blue".utf8)
        let node = try await Node.forTest(settings, logger: log.logger)
        let digits = try #require(node.boundAddress.split(separator: ":").last)
        let port = try #require(UInt16(digits))
        for _ in 0..<10_000 {
            try HostilePeer.say(port: port, [8, 1, 2])
            if try await value("dropped-packet-label-mismatch", of: node) >= 20 { break }
        }
        #expect(try await value("dropped-packet-label-mismatch", of: node) >= 20)
        #expect(log.all.count { $0 == "a peer's label differs from ours" } == 1)
    }

    @Test func `a key that differs is logged by both`() async throws {
        let (firstLog, secondLog) = (CollectedLog(), CollectedLog())
        var settings = Cluster.settings("first")
        settings.keys = [[UInt8](repeating: 1, count: 16)]
        let first = try await Node.forTest(settings, logger: firstLog.logger)
        settings = Cluster.settings("second")
        settings.keys = [[UInt8](repeating: 2, count: 16)]
        let second = try await Node.forTest(settings, logger: secondLog.logger)
        #expect(await second.join([first.boundAddress]).contacted == 0)
        let words = "a peer's encryption differs from ours"
        #expect(firstLog.all.count { $0 == words } == 1)
        // What the other answers is encrypted with a key that we do not have either.
        #expect(secondLog.all.count { $0 == words } == 1)
    }
}

/// Versions that a node announces, and what follows from them (protocol §7).
@Suite(.scoped) struct VersionTests {
    @Test(arguments: 1...5 as ClosedRange<UInt8>)
    func `nodes that speak any two versions are one cluster`(version: UInt8) async throws {
        let first = try await Cluster.node("first")
        let second = try await Cluster.node("second") { $0.protocolVersion = version }
        let report = await second.join([first.boundAddress])
        #expect(report == JoinReport(contacted: 1, failures: []))
        try await first.waits { $0.member(named: "second")?.state == .alive }
        let spoken = first.snapshot.member(named: "second")?.protocolVersions
        #expect(spoken == Member.Versions(min: 1, max: 5, current: version))
    }

    @Test func `who has not Serf's versions is refused by who has, and told why`() async throws {
        let first = try await Cluster.node("first") { $0.delegateVersions = .serf }
        let plain = try await Cluster.node("plain")
        let refused = await plain.join([first.boundAddress])
        #expect(refused.contacted == 0)
        let words = "plain speaks delegate version 0; no version suits all live members"
        #expect(refused.failures.first?.reason.contains(words) == true, "\(refused)")
        let agent = try await Cluster.node("agent") { $0.delegateVersions = .serf }
        let report = await agent.join([first.boundAddress])
        #expect(report == JoinReport(contacted: 1, failures: []))
        try await first.waits { $0.member(named: "agent")?.state == .alive }
        #expect(first.snapshot.member(named: "plain") == nil)
    }

    @Test func `versions that cannot be are refused`() async throws {
        for version in [0, 6] as [UInt8] {
            await #expect(throws: NodeStartError.invalidProtocolVersion(version)) {
                _ = try await Cluster.node("node") { $0.protocolVersion = version }
            }
        }
        for versions in [
            Member.Versions(min: 2, max: 1, current: 2), .init(min: 1, max: 2, current: 0),
            .init(min: 0, max: 2, current: 3),
        ] {
            await #expect(throws: NodeStartError.invalidDelegateVersions(versions)) {
                _ = try await Cluster.node("node") { $0.delegateVersions = versions }
            }
        }
    }
}
