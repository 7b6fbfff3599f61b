// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Nodes that end without a leave, as their watchers and senders see it.
@Suite(.scoped) struct CrashDetectionTests {
    /// A suspicion lasts for a quarter of an hour, so only evidence can make a member dead.
    private static func node(
        _ name: String,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) async throws -> Node {
        try await Cluster.node(name) {
            ($0.lanes, $0.profile.suspicionMult) = (true, 1_000)
            // A check gives up after this time, which a busy machine may need for one step.
            ($0.profile.probeInterval, $0.profile.probeTimeout) = (.seconds(2), .seconds(2))
            change(&$0)
        }
    }

    /// Three nodes that watch each other, of which the last has ended and is known dead.
    private static func afterCrash() async throws -> (sender: Node, port: UInt16) {
        let nodes = [try await node("a"), try await node("b"), try await node("c")]
        try await nodes[1].joins(nodes[0])
        try await nodes[2].joins(nodes[0], nodes[1])
        for node in nodes { try await node.waits(for: "lanes-open") { $0 == 2 } }
        let port = nodes[2].port
        await nodes[2].shutdown()
        for node in nodes[..<2] { try await node.waits { $0.member(named: "c")?.state == .dead } }
        return (nodes[0], port)
    }

    @Test func `a message and a call reach a member that starts again`() async throws {
        let (sender, port) = try await Self.afterCrash()
        async let sent = sender.send(
            [7],
            to: .named(["c"]),
            confirm: .delivered,
            timeout: .waitLimit
        )
        async let reply = sender.call("echo", of: "c", body: [8], timeout: .waitLimit)
        try await sender.waits(for: "calls-made") { $0 == 1 }
        try await Self.node("c") { $0.bindPort = port }.joins(sender)
        #expect(try await sent.map(\.status) == [.delivered])
        #expect(try await reply == [8])
    }

    @Test func `a refusal that lasts is reported as one`() async throws {
        let (sender, _) = try await Self.afterCrash()
        try await eventually("a refused message") {
            try await sender.send([7], to: .named(["c"]), timeout: .milliseconds(100)).map(
                \.failure
            )
                == [.connectionRefused]
        }
        let batch = [BatchMessage([7], to: .named(["c"]))]
        let result = try await sender.send(batch: batch, timeout: .milliseconds(100))
        #expect(result.incomplete.map(\.delivery.failure) == [.connectionRefused])
    }

    @Test func `the setting leaves lanes closed`() async throws {
        let first = try await Self.node("first") { $0.detectsCrashes = false }
        let second = try await Self.node("second") { $0.detectsCrashes = false }
        try await second.joins(first)
        try await first.waits(for: "probes") { $0 >= 2 }
        try await first.waits(for: "lanes-open") { $0 == 0 }
    }
}
