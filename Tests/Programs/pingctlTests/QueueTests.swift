// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import GatewayAPI
import JSONText
import TestSupport
import Testing

@testable import pingctl

/// `pingctl send --queue`, `pingctl queues`, and what becomes of jobs when a node goes.
@Suite(.scoped) struct QueueTests {
    @Test func `each kind of payload becomes a job, and one copy is a warning`() throws {
        let node = try NodeProcess.holder("one")
        for payload in ["--text a", "--json [1]", "--key k --value 7", "--file -"] {
            let sent = try node.run("send --queue q \(payload)", input: "b\n")
            #expect(sent.output.contains(#/ID +QUEUE +COPIES\n\w{32} +q +1\n/#))
            #expect(sent.errors.contains("only one disk has the job"))
        }
        try node.run("send --queue q --text refused --min-copies 2", exitingWith: 75)
        let later = "send --queue q --text later --delay 300d --ttl 365d --idempotency-key k"
        let (first, second) = (try node.run(later), try node.run(later))
        #expect(first.output == second.output && second.errors.contains("not sent again"))
        let listed = try node.run("queues")
        #expect(listed.output.contains(#/\nq +4 +0 +1 +0 +\w+ +0 +one\n/#), "\(listed)")
        #expect(listed.errors.contains("only one disk has 5 jobs of q"))
        let done = try node.run("consume --queue q --drain -- cat")
        #expect(done.output == #"a[1]{"key":"k","value":7}b"# + "\n")
    }

    @Test func `a bad line is named with the lines that are stored, and a rerun adds the rest`()
        throws
    {
        let node = try NodeProcess.holder("one", ["--http-max-body", "4096"])
        let send = "send --queue q --lines --idempotency-key k"
        let long = String(repeating: "x", count: 5_000)
        let stopped = try node.run(send, input: "a\n\nb\n\(long)\nd\n", exitingWith: 64)
        #expect(stopped.errors.contains("lines 1 to 3 are stored, and "), "\(stopped)")
        #expect(stopped.errors.contains("pingctl: Line 4: "))
        let again = try node.run(send, input: "a\n\nb\nc\nd\n")
        #expect(again.errors.contains("has added 2 of 4 jobs"), "\(again)")
        let shown = try node.run("consume --queue q --drain -o ndjson").output
        #expect(shown.matches(of: #/"text":"(\w)"/#).map(\.1) == ["a", "b", "c", "d"])
        #expect(try node.queue().bytes == 0)
    }

    @Test func `a request whose answer is lost is repeated under the same key`() throws {
        let server = try CannedServer { count in
            switch count {
            case 0: .bytes([])
            case 1: .problem(503, "holder-unavailable", detail: "No answer.", retryable: true)
            default: .json(#"{"queue":"q","ids":["17"],"copies":2}"#)
            }
        }
        let send = ["send", "--queue", "q", "--text", "x", "-o", "name", "--timeout", "2m"]
        for _ in 0..<2 {
            #expect(try TestProgram("pingctl").run(send + ["--url", server.url]).output == "17\n")
        }
        let keys = server.requests.compactMap { $0.firstMatch(of: #/Idempotency-Key: (\w+)/#)?.1 }
        try #require(keys.count == 4)
        #expect(Set(keys[..<3]).count == 1 && keys[3] != keys[0])
    }

    @Test func `a holder that leaves strands no job`() throws {
        let nodes = try NodeProcess.holders(3)
        try nodes[0].add(40)
        let holders = try nodes[0].queue().holders
        let leaving = try #require(nodes.first { $0.name == holders.first })
        let heir = try #require(nodes.first { !holders.contains($0.name) })
        #expect(try leaving.run("leave --yes --timeout 60s").errors == "")
        try leaving.program.waitForExit()
        // Only the hand-over can have brought the jobs to the third member.
        nodes.first { $0.name == holders.last }?.program.kill()
        let done = try heir.run("consume --queue q --count 40 --parallel 4 -- awk 1").output
        #expect(done.split(separator: "\n").compactMap { Int($0) }.sorted() == Array(1...40))
    }

    @Test func `a drain and a leave say how many jobs no other member has`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(3)
        let drained = try node.run("queues drain", exitingWith: 2)
        #expect(drained.errors.contains("no member that holds queues has 3 jobs"))
        #expect(try node.run("queues resume").output == "resumed; this node's disk has 3 jobs\n")
        #expect(try node.run("queues resume").output.hasPrefix("this node was not drained; "))
        for (leave, status) in [("leave --dry-run", Int32(0)), ("leave --yes", 2)] {
            let errors = try node.run(leave, exitingWith: status).errors
            #expect(errors.contains("only this node's disk has 3 jobs"))
        }
    }

    @Test func `a leave warns of jobs whose other copy is at a drained node`() throws {
        let nodes = try NodeProcess.holders(2)
        try nodes[0].add(3)
        try nodes[1].run("queues drain")
        let warning = "no other holder can take 3 jobs"
        try eventually { try nodes[0].run("leave --dry-run").errors.contains(warning) }
        #expect(try nodes[0].run("leave --yes", exitingWith: 2).errors.contains(warning))
    }

    @Test func `a first node does not answer for the cluster behind its silent join address`()
        throws
    {
        let (own, other) = (TestPort.address(), TestPort.address())
        let first = try NodeProcess.holder(
            "one",
            ["--bind", own, "--join", "\(own),\(other)", "--service", "own=file:/usr"]
        )
        try first.run("services own", exitingWith: 2)
        #expect(try first.run("queues", exitingWith: 2).errors.contains(other))
        try first.run("send --queue q job")
        for line in [
            "queues q", "queues dead q", "queues purge other --yes", "services", "members",
        ] {
            try first.run(line, exitingWith: 2)
        }
        #expect(try first.run("consume --queue q --drain", exitingWith: 2).output.contains("job"))
        for line in ["GET /owner?key=a", "GET /services/web", "GET /members/two", "POST /events/a"]
        {
            let response = try first.ask(line)
            #expect(response.status == 503 && response.body.contains(other), "\(line)")
        }
        try first.run("send --durable --text all", exitingWith: 75)
        #expect(try first.ask("GET /readyz").status == 200)
        let second = try NodeProcess.holder("two", ["--bind", other, "--join", own])
        try second.wait(forMembers: 2)
        try eventually { try first.ask("GET /queues").body.contains(#""notKnown":[]"#) }
        for line in ["services", "members", "send --durable --text all"] { try first.run(line) }
    }

    @Test func `a leave warns of settings that end with their last holder`() throws {
        let first = try NodeProcess.holder("one")
        for change in ["pause q", "pause other", "unpause other"] {
            try first.run("queues \(change)")
        }
        let warning = "no other holder can take the settings of 1 queue (q)"
        #expect(try first.run("leave --dry-run").errors.contains(warning))
        let second = try NodeProcess.holder("two", ["--join", first.address])
        try eventually("a second holder") { try first.queue().holders.count == 2 }
        #expect(try first.run("leave --yes --timeout 60s").errors == "")
        try first.program.waitForExit()
        try second.wait(forMembers: 1)
        #expect(try second.queue().isPaused)
        #expect(try second.run("leave --yes").errors.ranges(of: warning).count == 1)
    }

    @Test func `a holder that is listed but takes no copy gives a leave no all-clear`() throws {
        let nodes = try NodeProcess.holders(2)
        nodes[1].program.send(signal: SIGSTOP)
        try nodes[0].add(3)
        let errors = try nodes[0].run("leave --dry-run").errors
        #expect(errors.contains("only this node's disk has 3 jobs"), "\(errors)")
    }

    @Test func `a leave beside a stopped holder says that its jobs were taken over`() throws {
        let nodes = try NodeProcess.holders(3)
        try nodes[0].add(3)
        let holders = try nodes[0].queue().holders.flatMap { name in
            nodes.filter { $0.name == name }
        }
        try holders[0].stop()
        let errors = try holders[1].run("leave --yes --timeout 60s").errors
        // On a slow machine, the jobs get their second copy before the leave.
        #expect(errors.isEmpty || errors.hasSuffix("have taken those jobs over\n"), "\(errors)")
    }

    @Test(arguments: ["SIGTERM", "leave"])
    func `the only holder tells the others that it ends with jobs`(ending: String) throws {
        let holder = try NodeProcess.holder("one")
        let front = try NodeProcess("front", ["--join", holder.address])
        for node in [holder, front] { try node.wait(forMembers: 2) }
        try holder.add(3)
        if ending == "leave" {
            try holder.run("leave --yes", exitingWith: 2)
        } else {
            holder.program.send(signal: SIGTERM)
        }
        try holder.program.waitForExit()
        try eventually { try front.ask("GET /members/one").body.contains(#""state":"left""#) }
        #expect(try front.queue().notKnown == ["one"])
        #expect(try front.run("status", exitingWith: 1).output.contains("holder-away"))
        let forget = try front.run("forget --dry-run one").errors
        #expect(forget.contains("one has not handed its jobs over"))
    }

    @Test func `a node without queues tells that the only holder is drained`() throws {
        let holder = try NodeProcess.holder("one")
        let front = try NodeProcess("front", ["--join", holder.address])
        for node in [holder, front] { try node.wait(forMembers: 2) }
        try holder.add(3)
        try holder.run("queues drain", exitingWith: 2)
        try eventually { try front.ask("GET /status").body.contains("no-holder") }
    }

    @Test func `dead letters are listed, retried and discarded`() throws {
        let node = try NodeProcess.holder("one")
        try node.add(4, with: "--attempts 1")
        try node.run("consume --queue q --drain -- false", exitingWith: 1)
        let ids = try node.run("queues dead q -o name").output.split(separator: "\n")
        try #require(ids.count == 4)
        #expect(try node.run("queues retry q \(ids[0])").output == "retried 1 dead letter\n")
        let some = try node.run("queues discard q \(ids[0]) \(ids[1])", exitingWith: 2)
        #expect(some.output == "discarded 1 dead letter\n" && some.errors.contains(ids[0]))
        let dry = try node.run("queues discard q --all --dry-run")
        #expect(dry.errors == "pingctl: this deletes 2 dead letters of q\n")
        #expect(try node.run("queues retry q --all").output == "retried 2 dead letters\n")
        try node.run("queues discard q --all", exitingWith: 1)
        #expect(try node.queue().waiting == 3)
    }

    @Test(arguments: ["queues", "consume --queue q --drain", "consume --queue q --drain -- true"])
    func `a member that is not known is not taken to have no jobs`(command: String) throws {
        var queue = QueueBody(name: "q")
        queue.notKnown = ["back1"]
        var json = JSONWriter()
        queue.write(to: &json)
        let server = try CannedServer { [json = json.bytes] _, request in
            request.hasPrefix("GET /queues/q ")
                ? .json(String(decoding: json, as: UTF8.self))
                : .json(#"{"queue":"q","jobs":[],"queues":[],"notKnown":["back1"]}"#)
        }
        let words = ["--url", server.url] + command.split(separator: " ").map(String.init)
        let outcome = try TestProgram("pingctl").run(words)
        #expect(outcome.status == 2 && outcome.output == "")
        #expect(outcome.errors.contains("there may be more jobs: back1 is down"))
        #expect(outcome.errors.contains("or moving jobs"))
    }

    @Test(arguments: [
        ("send --queue q --text x --to a", "--to cannot be used with --queue"),
        ("send --queue q --text x --durable", "--durable cannot be used with --queue"),
        ("send --text x --delay 1s", "--delay works only for jobs"),
        ("send --queue a/b --text x", "a queue's name must be"),
        ("consume --queue q --topic t", "--topic cannot be used with --queue"),
        ("consume --queue q --parallel 2", "need a command"),
        ("consume c --kill-after 2s -- true", "work only for jobs"),
        ("consume --queue q --no-retry-exit 65", "need a command"),
        ("consume --queue q --no-retry-exit 65,0 -- true", "from 1 to 255"),
        ("send --queue q --text x --attribute a", "as NAME=TEXT"),
        ("send --queue q --text x --attribute a=1 --attribute a=2", "given twice"),
        ("queues show q ../dead", "hexadecimal digits"),
        ("queues settings q --ttl 1h --unset ttl", "either --ttl or --unset ttl"),
        ("consume c --queue q", "either a consumer's name or --queue"),
        ("consume -- true", "give the name of a consumer, or --queue"),
        ("queues discard q", "either ids of dead letters, or --all"),
        ("queues discard q 17 --dry-run", "--dry-run needs --all"),
    ])
    func `an option that does not fit is refused`(line: String, reason: String) throws {
        let error = try #require(throws: (any Error).self) {
            try PingctlCommand.read(line.split(separator: " ").map(String.init))
        }
        #expect(PingctlCommand.message(for: error).contains(reason))
    }
}

extension NodeProcess {
    /// A node with a disk.
    static func holder(_ name: String, _ more: [String] = []) throws -> NodeProcess {
        try NodeProcess(name, ["--data-dir", Temporary.path()] + more)
    }

    /// Such nodes that know each other.
    static func holders(_ count: Int) throws -> [NodeProcess] {
        let first = try holder("node1")
        let nodes =
            try [first] + (2...count).map { try holder("node\($0)", ["--join", first.address]) }
        for node in nodes { try node.wait(forMembers: count) }
        return nodes
    }

    /// Runs pingctl with the words of a line, and expects its exit code.
    @discardableResult
    func run(_ line: String, input: String = "", exitingWith status: Int32 = 0) throws
        -> TestProgram.Outcome
    {
        let outcome = try TestProgram("pingctl").run(
            ["--url", url] + line.split(separator: " ").map(String.init),
            environment: ["PATH": "/usr/bin:/bin"],
            input: input
        )
        #expect(outcome.status == status, "\(line): \(outcome.errors)")
        return outcome
    }

    /// Adds jobs whose payloads count from 1.
    func add(_ count: Int, to queue: String = "q", with options: String = "") throws {
        let lines = (1...count).map { "\($0)\n" }.joined()
        try run("send --queue \(queue) --lines \(options)", input: lines)
    }

    func queue(_ name: String = "q") throws -> QueueBody {
        try ask("GET /queues/\(name)").decoded(QueueBody.self)
    }
}
