// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// `pingctl` and built nodes, the whole way.
@Suite(.scoped, .whenAsked) struct ClusterTests {
    @Test func `pings come back from each member, and Ctrl-C sums them up`() throws {
        let nodes = try NodeProcess.cluster(3)
        let counted = try nodes[0].ask(["ping", "--count", "3", "--interval", "20ms"])
        #expect(counted.status == 0, "\(counted.output) \(counted.errors)")
        let lines = counted.output.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines[0] == "PING node2, node3 through \(nodes[0].url)")
        for member in ["node2", "node3"] {
            for sequence in 1...3 {
                let start = "pong from \(member): seq=\(sequence) time="
                #expect(lines.count { $0.hasPrefix(start) && $0.hasSuffix(" ms") } == 1)
            }
        }
        #expect(counted.output.contains("\n6 pings, 6 pongs, 0% loss, in "))
        for node in nodes {
            #expect(try node.ask("GET /messages").body.contains(#""messages":[]"#))
        }
        let running = try TestProgram("pingctl")
            .start(["ping", "node3", "--interval", "20ms", "--url", nodes[0].url])
        _ = try #require(running.output.wait(for: "pong from node3: seq=2 "))
        running.send(signal: SIGINT)
        #expect(try running.waitForExit() == 0)
        let summed = running.output.waitForEnd()
        #expect(summed.contains("\nMEMBER  SENT  FAILED  PONGS  LOSS"))
        #expect(!summed.contains("from node2"))
    }

    @Test func `a script can wait for members`() throws {
        let nodes = try NodeProcess.cluster(2)
        let silence = TestProgram.Outcome(status: 0, output: "", errors: "")
        #expect(try nodes[0].ask(["wait", "--members", "2", "--member", "node2"]) == silence)
        let few = try nodes[0].ask(["wait", "--members", "3", "--timeout", "50ms"])
        #expect(few.errors == "pingctl: 2 of 3 members are alive after 50ms; see pingctl status\n")
        let away = try nodes[0].ask(["wait", "--member", "node3", "--timeout", "50ms"])
        #expect(away.errors == "pingctl: not alive: node3 after 50ms; see pingctl status\n")
        #expect(few.status == 1 && away.status == 1)
        let waiting = try TestProgram("pingctl")
            .start(["wait", "--member", "node3", "--timeout", "60s", "--url", nodes[0].url])
        let third = try NodeProcess("node3", ["--join", nodes[0].address])
        #expect(try waiting.waitForExit() == 0)
        #expect(try third.ask(["wait"]).status == 64)
    }

    @Test func `pings go on when the node has been started anew`() throws {
        let socket = Temporary.path()
        let other = try NodeProcess("node2")
        let pingd = try TestProgram("pingd")
        let arguments = [
            "--name", "node1", "--bind", "127.0.0.1:0", "--http", "unix:" + socket, "--join",
            other.address,
        ]
        let first = try pingd.start(arguments)
        let there = "\"alive\":2"
        let watch = try TestProgram("pingctl")
            .start(["members", "--watch", "-o", "json", "--url", other.url])
        _ = try #require(watch.output.wait(for: there))
        let pings = try TestProgram("pingctl")
            .start(["ping", "--interval", "50ms", "--url", "unix:" + socket])
        _ = try #require(pings.output.wait(for: "pong from node2: seq=2 "))
        first.send(signal: SIGTERM)
        #expect(try first.waitForExit() == 0)
        _ = try #require(pings.errors.wait(for: "trying again for 1m"))
        let before = pings.output.text.components(separatedBy: "pong from").count
        let second = try pingd.start(arguments)
        _ = try #require(pings.errors.wait(for: "connected again"))
        _ = try #require(pings.output.wait(for: "pong from", times: before + 1))
        pings.send(signal: SIGINT)
        #expect(try pings.waitForExit() == 0)
        second.send(signal: SIGTERM)
        #expect(try second.waitForExit() == 0)
    }

    @Test func `who does not answer is told of, and is exit code 2 or 1`() throws {
        let nodes = try NodeProcess.cluster(3)
        nodes[2].program.send(signal: SIGSTOP)
        defer { nodes[2].program.send(signal: SIGCONT) }
        let arguments = ["ping", "--count", "1", "--wait", "1s", "-o", "ndjson"]
        let both = try nodes[0].ask(arguments + ["node2", "node3"])
        #expect(both.status == 2)
        let lines = both.output.split(separator: "\n")
        #expect(lines.count == 3)
        #expect(lines[0].hasPrefix(#"{"member":"node2","seq":1,"status":"pong","ms":"#))
        #expect(lines[1] == #"{"member":"node3","seq":1,"status":"missing"}"#)
        #expect(
            lines[2].hasPrefix(#"{"sent":2,"failed":0,"pongs":1,"duplicates":0,"lossPercent":50"#)
        )
        let none = try nodes[0].ask(arguments + ["node3"])
        #expect(none.status == 1)
    }

    @Test func `nobody is pinged who is not there`() throws {
        let node = try NodeProcess("node1")
        let alone = try node.ask(["ping"])
        #expect(
            alone
                == .init(
                    status: 1,
                    output: "",
                    errors: "pingctl: no other pingd node can be pinged; see pingctl members\n"
                )
        )
        let unknown = try node.ask(["ping", "nobody"])
        #expect(unknown.status == 1)
        #expect(unknown.errors == "pingctl: no member is called \"nobody\"; see pingctl members\n")
        let itself = try node.ask(["ping", "node1"])
        #expect(itself.status == 64)
        #expect(itself.errors.contains("is the node that sends the pings"))
    }

    @Test func `what one sends another shows, as messages and as events`() throws {
        let nodes = try NodeProcess.cluster(2)
        let watched = try TestProgram("pingctl")
            .start(["events", "--after", "0", "--url", nodes[1].url])
        let followed = try TestProgram("pingctl")
            .start(["messages", "--follow", "--limit", "2", "--url", nodes[1].url])
        _ = try #require(watched.output.wait(for: "member-join"))
        #expect(try nodes[0].ask(["send", "--text", "by lane"]).status == 0)
        _ = try #require(watched.output.wait(for: "by lane"))
        let told = try nodes[0].ask(["broadcast", "--text", "for all"])
        #expect(told.status == 0)
        #expect(told.output.split(separator: "\n").last?.hasSuffix(" 1") == true)
        _ = try #require(watched.output.wait(for: "for all"))
        #expect(try followed.waitForExit() == 0)
        let rows = followed.output.waitForEnd().split(separator: "\n")
        #expect(rows.count == 3)
        let words = rows.dropFirst().map { $0.split(separator: " ").dropFirst(2) }
        #expect(
            words == [
                ["node1", "lane", "7", "by", "lane"], ["node1", "lane", "7", "for", "all"],
            ]
        )
        watched.send(signal: SIGINT)
        #expect(try watched.waitForExit() == 130)
        let lines = try nodes[1].ask(["messages", "-o", "ndjson"]).output
        #expect(lines.split(separator: "\n").count == 2)
    }

    @Test func `tags are told to the cluster, and there is word of the room`() throws {
        let nodes = try NodeProcess.cluster(2)
        #expect(try nodes[0].ask(["meta", "set", "zone=1a", "role=web"]).status == 0)
        let changed = try nodes[0].ask(["meta", "unset", "role"])
        #expect(changed.status == 0)
        #expect(changed.output.contains("TAG   VALUE\nzone  1a\n"))
        #expect(changed.output.contains(" of 512 bytes used"))
        let shown = try nodes[1].ask(["members", "--name", "node1"])
        #expect(shown.output.hasSuffix("  zone=1a\n"))
        let large = try nodes[0].ask(["meta", "set", "x=" + String(repeating: "x", count: 600)])
        #expect(large.status == 64)
        #expect(large.errors.contains("the limit is 512"))
    }

    @Test func `nodes are joined, name one owner, and leave`() throws {
        let (first, second) = (try NodeProcess("node1"), try NodeProcess("node2"))
        let partly = try first.ask(["join", second.address, "127.0.0.1:9"])
        #expect(partly.status == 2, "\(partly.output) \(partly.errors)")
        let none = try first.ask(["join", "127.0.0.1:9"])
        #expect(none.status == 1)
        #expect(none.output.contains("failed"))
        let owners = try [first, second].map { try $0.ask(["owner", "user-42"]).output }
        let names = owners.map { $0.split(separator: "\n")[1].prefix { $0 != " " } }
        #expect(names[0] == names[1])
        let left = try second.ask(["leave", "--yes"])
        #expect(left == .init(status: 0, output: "left\n", errors: ""))
        #expect(try second.program.waitForExit() == 0)
        #expect(try first.ask(["members", "--state", "left"]).output.contains("\nnode2 "))
        let dead = try first.ask(["send", "--to", "node2", "--text", "x"])
        #expect(dead.status == 1)
    }

    @Test func `a key is made, installed, used, and the old one removed`() throws {
        let file = Temporary.path()
        let first = try TestProgram("pingctl").run(["keys", "generate"]).output
        let second = try TestProgram("pingctl").run(["keys", "generate", "--bits", "128"]).output
        let node = try NodeProcess("node1", ["--keyring", file, "--key", String(first.dropLast())])
        func ids(_ outcome: TestProgram.Outcome) throws -> [String] {
            #expect(outcome.status == 0, "\(outcome.errors)")
            #expect(outcome.errors == "")
            return outcome.output.split(separator: "\n").dropFirst().map { String($0.prefix(16)) }
        }
        let before = try ids(node.ask(["keys"]))
        let both = try ids(node.ask(["keys", "install", "-"], input: second))
        #expect(both.count == 2 && both.first == before.first)
        #expect(try ids(node.ask(["keys", "use", both[1]])) == both.reversed())
        let primary = try node.ask(["keys", "remove", both[1]])
        #expect(primary.status == 1)
        #expect(try ids(node.ask(["keys", "remove", both[0]])) == [both[1]])
        #expect(try node.ask(["keys", "use", "0000000000000000"]).status == 1)
    }

    @Test func `a stream goes on when the node has been started anew, and says what is lost`()
        throws
    {
        let socket = Temporary.path()
        let pingd = try TestProgram("pingd")
        let arguments = ["--name", "node1", "--bind", "127.0.0.1:0", "--http", "unix:" + socket]
        let first = try pingd.start(arguments)
        _ = try #require(first.errors.wait(for: "HTTP API is listening"))
        let watched = try TestProgram("pingctl")
            .start(["events", "--after", "0", "-o", "ndjson", "--url", "unix:" + socket])
        _ = try #require(watched.output.wait(for: "\"name\":\"node1\""))
        first.send(signal: SIGTERM)
        #expect(try first.waitForExit() == 0)
        _ = try #require(watched.errors.wait(for: "trying again for 1m"))
        let second = try pingd.start(arguments)
        _ = try #require(watched.output.wait(for: "\"reason\":\"restarted\""))
        _ = try #require(watched.errors.wait(for: "because the node has restarted"))
        watched.send(signal: SIGINT)
        #expect(try watched.waitForExit() == 130)
        second.send(signal: SIGTERM)
        #expect(try second.waitForExit() == 0)
    }

    @Test(arguments: [(SIGTERM, false), (SIGTERM, true), (SIGKILL, false)])
    func `a stream speaks of loss unless it has seen the last run end`(
        signal: Int32,
        missesRun: Bool
    ) throws {
        let socket = Temporary.path()
        let arguments = [
            "--name", "node1", "--bind", "127.0.0.1:0", "--data-dir", Temporary.path(),
        ]
        func start(at socket: String) throws -> RunningProgram {
            let node = try TestProgram("pingd").start(arguments + ["--http", "unix:" + socket])
            _ = try #require(node.errors.wait(for: "HTTP API is listening"))
            return node
        }
        let first = try start(at: socket)
        let watched = try TestProgram("pingctl")
            .start(["events", "--after", "0", "-o", "ndjson", "--url", "unix:" + socket])
        _ = try #require(watched.output.wait(for: "\"name\":\"node1\""))
        first.send(signal: signal)
        _ = try first.waitForExit()
        if missesRun {
            let unseen = try start(at: Temporary.path())
            unseen.send(signal: SIGTERM)
            _ = try unseen.waitForExit()
        }
        _ = try start(at: socket)
        _ = try #require(watched.errors.wait(for: "the node has restarted"))
        let errors = watched.errors.text
        #expect(errors.contains("closed the event stream") == (signal == SIGTERM))
        #expect(errors.contains("may be lost") == (signal == SIGKILL || missesRun))
    }

    @Test func `a token that may not is told so, and one that is wrong too`() throws {
        let file = Temporary.path()
        try "reader-token read\n".write(toFile: file, atomically: true, encoding: .utf8)
        _ = chmod(file, 0o600)
        let node = try NodeProcess("node1", ["--http-token-file", file])
        let pingctl = try TestProgram("pingctl")
        func status(_ words: [String], _ token: String) throws -> Int32 {
            try pingctl.run(words + ["--url", node.url], environment: ["PINGCTL_TOKEN": token])
                .status
        }
        #expect(try status(["members"], "reader-token") == 0)
        for words in [
            ["send", "--text", "x"], ["leave", "--yes"], ["keys"], ["meta", "set", "a=b"],
        ] {
            #expect(try status(words, "reader-token") == 77)
        }
        #expect(try status(["events"], "wrong-token") == 77)
        #expect(try status(["health"], "") == 0)
    }
}

extension ClusterTests {
    @Test func `a call prints the reply, and says why there is none`() throws {
        let nodes = try NodeProcess.cluster(2)
        let echo = try nodes[0].ask(["rpc", "node2", "echo", "--text", "hello"])
        #expect(echo == .init(status: 0, output: "hello", errors: ""))
        let piped = try nodes[0].ask(["rpc", "node2", "echo", "--file", "-"], input: "piped")
        #expect(piped == .init(status: 0, output: "piped", errors: ""))
        let ping = try nodes[0].ask(["rpc", "node2", "ping"])
        #expect(ping == .init(status: 0, output: "", errors: ""))
        let unknown = try nodes[0].ask(["rpc", "node2", "fly"])
        #expect(unknown.status == 1, "\(unknown)")
        #expect(unknown.errors.contains("fly"))
        #expect(try nodes[0].ask("POST /rpc/*/ping").status == 200)
        #expect(try nodes[0].ask("POST /rpc/*/get?owner=k").body.contains("Add service=NAME"))
        let nobody = try nodes[0].ask(["rpc", "nobody", "ping"])
        #expect(nobody.status == 1, "\(nobody)")
        #expect(nobody.errors == "pingctl: No member is called \"nobody\" (see pingctl members)\n")
        let both = try nodes[0].ask(["rpc", "node2", "echo", "--text", "a", "--json", "1"])
        #expect(both.status == 64)
    }
}
