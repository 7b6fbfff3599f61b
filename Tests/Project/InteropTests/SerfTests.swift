// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// In one cluster with Serf agents, as one of them (protocol §22.2).
///
/// Beside the tests of `RealPrograms`, not among them: most of their time they wait.
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .serialized,
    .enabled(if: TestRun.has("serf"), "no serf: scripts/test --peers")
)
struct SerfTests {
    @Test(arguments: [true, false])
    func `pingd and Serf are one cluster until one leaves`(pingdJoins: Bool) throws {
        let (swift, serf) = try Self.pair(
            pingdJoins: pingdJoins,
            ours: ["--meta", "zone=1a"]
        )
        let listed = try serf.lists("swift1", "alive")
        #expect(listed.addr == swift.address)
        let own = "1@127.0.0.1:\(swift.httpPort)"
        #expect(listed.tags == ["zone": "1a", "pingd": own, "pingd.found": "0"])
        try swift.sees(alive: "serf1", "swift1")

        // What Serf tells its own kind is no trouble of ours.
        #expect(try serf.run("event", ["deploy", "now"]).status == 0)
        #expect(try serf.run("query", ["-timeout=1s", "load"]).status == 0)
        #expect(try serf.run("tags", ["-set", "role=web"]).status == 0)
        try swift.members("new tags") { view in
            view["serf1"]?.metaBase64.range(of: Data("web".utf8)) != nil
        }
        #expect(try swift.curl("/members?meta.role=web").body.contains(#""name":"serf1""#))
        #expect(try swift.curl("/messages").body.contains(#""messages":[]"#))
        #expect(swift.warnings == [])

        swift.program.send(signal: SIGTERM)
        #expect(try swift.program.waitForExit(within: .seconds(10)) == 0)
        try serf.lists("swift1", "left")
    }

    /// A small form of scripts/soak --serf.
    @Test func `Serf's tools have nothing to complain about in a mixed cluster`() throws {
        // With the timings of one machine each message is told only twice.
        let answer = ["-profile=lan", "-event-handler=query:load=echo idle"]
        let first = try SerfAgent.start("serf1", answer)
        var agents = [first]
        for name in ["serf2", "serf3", "serf4"] {
            agents.append(try SerfAgent.start(name, answer + ["-join=\(first.address)"]))
        }
        var nodes: [NodeProcess] = []
        for name in ["swift1", "swift2", "swift3", "swift4", "swift5"] {
            // With Serf's own four copies, a query misses one of nine members now and then.
            let flags = [
                "--serf", "--profile", "lan", "--retransmit-mult", "12", "--join", first.address,
            ]
            nodes.append(try NodeProcess.local(name, flags))
        }
        let names = agents.map(\.name) + nodes.map(\.name)
        for agent in agents { for name in names { try agent.lists(name, "alive") } }
        for node in nodes {
            try node.members("everybody") { view in
                names.allSatisfy { view[$0]?.state == "alive" }
            }
        }

        let (goingAgent, goingNode) = (agents.removeLast(), nodes.removeLast())
        #expect(try goingAgent.run("leave").status == 0)
        goingNode.program.send(signal: SIGTERM)
        #expect(try goingNode.program.waitForExit(within: .seconds(10)) == 0)
        for name in [goingAgent.name, goingNode.name] {
            for agent in agents { try agent.lists(name, "left") }
            for node in nodes {
                try node.members("\(name) left") { $0[name]?.state == "left" }
            }
        }

        let asked = try first.run("query", ["-format=json", "load"])
        for agent in agents {
            #expect(asked.output.contains("\"\(agent.name)\""), "\(asked)")
        }
        for agent in agents {
            let reached = try agent.run("reachability")
            #expect(reached.status == 0, "\(reached)")
        }
        for node in nodes {
            // An agent probes one member each second.
            try eventually("a round trip to \(node.name)", within: .seconds(60)) {
                try first.run("rtt", [node.name]).status == 0
            }
        }
    }

    @Test func `pingd nodes have lanes in a Serf cluster too`() throws {
        let (one, serf) = try Self.pair(pingdJoins: true)
        let two = try NodeProcess.local("swift2", ["--serf", "--join", serf.address])
        for node in [one, two] { try node.sees(alive: "serf1", "swift1", "swift2") }
        let sent = try one.send(json: #"{"to":"swift2","text":"hi","wait":"delivered"}"#)
        #expect(sent.results.map(\.via) == ["lane"])
        #expect(sent.results.map(\.status) == ["delivered"])
        // The agent is never asked for a lane: it would log an unknown type of message.
        #expect(serf.said("[ERR]").isEmpty && serf.said("[WARN]").isEmpty)
    }

    @Test func `a member that serf forces out has left in pingd's eyes, and pruned it is gone`()
        throws
    {
        let (swift, serf) = try Self.pair(pingdJoins: true)
        let other = try SerfAgent.start("serf2", ["-join=\(serf.address)"])
        try swift.sees(alive: "serf1", "serf2", "swift1")
        other.program.send(signal: SIGKILL)
        let limit = Suspicion(members: 3).most
        try swift.members("serf2 dead", within: limit) { $0["serf2"]?.state == "dead" }
        try serf.lists("serf2", "failed", within: limit)
        #expect(try serf.run("force-leave", ["serf2"]).status == 0)
        try swift.members("serf2 left") { $0["serf2"]?.state == "left" }
        #expect(try swift.curl("/status").body.contains(#""code":"member-failed""#))
        let forgotten = try swift.curl("/members/serf2/forget", ["--request", "POST"])
        #expect(forgotten.status == 200, "\(forgotten)")
        try eventually("serf1 to forget serf2", within: .untilSynced) {
            try !serf.members().contains { $0.name == "serf2" }
        }
    }

    /// An agent without other members quits as soon as a node claims its name.
    @Test func `a node with the name of an agent stops, and the agent hears no claim`() throws {
        let serf = try SerfAgent.start("app")
        let outcome = try TestProgram("pingd").run([
            "--serf", "--name", "app", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--join",
            serf.address, "--gossip-insecure",
        ])
        #expect(outcome.status == 77)
        #expect(outcome.errors.contains("at \(serf.address); start this node with another --name"))
        #expect(try serf.lists("app", "alive").addr == serf.address)
        #expect(serf.said("[ERR]").isEmpty && serf.said("[WARN]").isEmpty)
    }

    /// Serf believes a leave only if its Lamport time is above that of the last one it knows.
    @Test func `who comes back and leaves again has left again`() throws {
        let serf = try SerfAgent.start("serf1")
        let port = TestPort.next()
        for _ in 0..<3 {
            let flags = ["--serf", "--join", serf.address]
            let swift = try NodeProcess.local("swift1", flags, port: port)
            try serf.lists("swift1", "alive")
            swift.program.send(signal: SIGTERM)
            #expect(try swift.program.waitForExit(within: .seconds(10)) == 0)
            try serf.lists("swift1", "left")
        }
        #expect(serf.said("member-failed").isEmpty)
    }

    @Test(arguments: [true, false])
    func `a Serf agent that leaves has left in pingd's eyes`(pingdJoins: Bool) throws {
        let (swift, serf) = try Self.pair(pingdJoins: pingdJoins)
        try swift.sees(alive: "serf1", "swift1")
        #expect(try serf.run("leave").status == 0)
        try swift.members("serf1 left") { $0["serf1"]?.state == "left" }
    }

    @Test func `whoever of both is killed is found dead by the other`() throws {
        let (swift, serf) = try Self.pair(pingdJoins: true)
        let other = try SerfAgent.start("serf2", ["-join=\(swift.address)"])
        try serf.lists("serf2", "alive")
        try serf.lists("swift1", "alive")
        let limit = Suspicion(members: 3).most
        other.program.send(signal: SIGKILL)
        try swift.members("serf2 dead", within: limit) { $0["serf2"]?.state == "dead" }
        swift.program.send(signal: SIGKILL)
        try serf.lists("swift1", "failed", within: limit)
        try serf.lists("serf2", "failed", within: limit)
    }

    @Test(arguments: [true, false])
    func `pingd and Serf gossip in secret`(pingdJoins: Bool) throws {
        let key = Data(repeating: 7, count: 32).base64EncodedString()
        let (swift, serf) = try Self.pair(
            pingdJoins: pingdJoins,
            ours: ["--key", key],
            theirs: ["-encrypt=\(key)"]
        )
        try serf.lists("swift1", "alive")
        try swift.sees(alive: "serf1", "swift1")
        swift.program.send(signal: SIGTERM)
        #expect(try swift.program.waitForExit(within: .seconds(10)) == 0)
        try serf.lists("swift1", "left")
    }

    private static func pair(
        pingdJoins: Bool,
        ours: [String] = [],
        theirs: [String] = []
    ) throws -> (NodeProcess, SerfAgent) {
        let ours = ["--serf"] + ours
        if pingdJoins {
            let serf = try SerfAgent.start("serf1", theirs)
            return (try NodeProcess.local("swift1", ours + ["--join", serf.address]), serf)
        }
        let swift = try NodeProcess.local("swift1", ours)
        return (swift, try SerfAgent.start("serf1", theirs + ["-join=\(swift.address)"]))
    }
}
