// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

/// In one cluster with Alertmanager, a memberlist node with delegate versions 0 (protocol §22.3).
///
/// Beside the tests of `RealPrograms`, not among them: most of their time they wait.
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .serialized,
    .enabled(
        if: TestRun.has("prometheus-alertmanager"),
        "no prometheus-alertmanager: scripts/test --peers"
    )
)
struct AlertmanagerTests {
    @Test(arguments: [true, false])
    func `pingd and Alertmanager are one cluster until one leaves`(pingdJoins: Bool) throws {
        let (swift, other) = try Self.pair(pingdJoins: pingdJoins)
        let name = try other.cluster().name
        try swift.sees(alive: name, "swift1")
        try other.lists(swift.address, other.address)
        #expect(try other.cluster().peers.contains { $0.name == "swift1" })

        // What it gossips to its own kind is no trouble of ours, nor the reverse.
        #expect(swift.warnings == [])
        #expect(try swift.counters()["probes-failed"] == 0)
        swift.program.send(signal: SIGTERM)
        #expect(try swift.program.waitForExit(within: .seconds(10)) == 0)
        try other.lists(other.address)
    }

    @Test func `an Alertmanager that ends has left, and a killed one is dead`() throws {
        let (swift, leaving) = try Self.pair(pingdJoins: true)
        let dying = try Alertmanager.start(["--cluster.peer=\(swift.address)"])
        try swift.members("three alive") { $0.names("alive").count == 3 }
        let names = (try leaving.cluster().name, try dying.cluster().name)
        leaving.program.send(signal: SIGTERM)
        dying.program.send(signal: SIGKILL)
        try swift.members("one left") { $0[names.0]?.state == "left" }
        let limit = Suspicion(members: 3).most
        try swift.members("one dead", within: limit) { $0[names.1]?.state == "dead" }
    }

    @Test func `Alertmanager finds a killed pingd dead`() throws {
        let (swift, other) = try Self.pair(pingdJoins: false)
        try other.lists(swift.address, other.address)
        swift.program.send(signal: SIGKILL)
        let limit = Suspicion(members: 2, multiplier: 4).most
        try other.lists(other.address, within: limit)
        #expect(try other.metric("alertmanager_cluster_failed_peers") == 1)
    }

    @Test func `each silence reaches three Alertmanagers beside three pingd nodes`() throws {
        // A push/pull would bring what gossip has lost.
        let flags = ["--cluster.pushpull-interval=1h"]
        let first = try Alertmanager.start(flags)
        let others = try (0..<2).map { _ in
            try Alertmanager.start(flags + ["--cluster.peer=\(first.address)"])
        }
        let nodes = try (1...3).map {
            try NodeProcess.local("watcher\($0)", ["--join", first.address])
        }
        for node in nodes { try node.wait(forMembers: 6) }
        try eventually { try first.cluster().peers.count == 6 }
        for number in 1...12 {
            try first.silence(job: "job\(number)")
            try eventually("silence \(number) at all") {
                try others.allSatisfy { try $0.silences() == number }
            }
        }
        #expect(nodes.flatMap(\.warnings) == [])
    }

    @Test func `a name that delays notifications is a finding`() throws {
        let other = try Alertmanager.start()
        let node = try NodeProcess.local("0-first", ["--join", other.address])
        try eventually { try node.ask("GET /status").body.contains("name-delays-alerts") }
    }

    private static func pair(
        pingdJoins: Bool
    ) throws -> (NodeProcess, Alertmanager) {
        if pingdJoins {
            let other = try Alertmanager.start()
            return (try NodeProcess.local("swift1", ["--join", other.address]), other)
        }
        let swift = try NodeProcess.local("swift1")
        return (swift, try Alertmanager.start(["--cluster.peer=\(swift.address)"]))
    }
}
