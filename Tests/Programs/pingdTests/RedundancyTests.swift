// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// What `status`, the doctor and `inspect` say when one of two gateways ends.
@Suite(.scoped) struct RedundancyTests {
    private let other: NodeProcess

    init() throws {
        let application = try ScriptedServer.application()
        other = try NodeProcess("other", ["--service", "web=\(application.url)"])
    }

    private func gateway(_ name: String, _ options: [String] = []) throws -> NodeProcess {
        let site = ["--public-listen", TestPort.address(), "--publish", "a.test=web"]
        return try NodeProcess(name, site + ["--join", other.address] + options)
    }

    private func run(_ words: String..., at node: NodeProcess) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(words + ["--url", node.url])
    }

    private func waitUntilServed(by gateways: String) throws {
        try eventually("the site at \(gateways)") {
            let status = try other.ask("GET /status").decoded(StatusBody.self)
            return status.ok
                && status.promises.contains { $0.seen == "a.test is published at \(gateways)." }
        }
    }

    @Test func `a stopped gateway is missed everywhere, until it returns or is forgotten`() throws {
        let (first, second) = (try gateway("web1"), try gateway("web2"))
        try waitUntilServed(by: "web1 and web2")
        try second.stop()
        let line = "recovering: web2 has stopped, so the site a.test has only web1 left.\n"
        for (command, node) in [("status", other), ("doctor", other), ("status", first)] {
            try eventually("\(command) at \(node.name)") {
                let result = try run(command, at: node)
                return result.status == 2 && result.output.hasPrefix(line)
            }
        }
        let waited = try run("wait", "--well", "--timeout", "100ms", at: other)
        #expect(waited.status == 1 && waited.errors.contains("web2 has stopped"))
        #expect(try TestProgram("pingctl").run(["inspect", other.address]).status != 0)
        let late = try NodeProcess("late", ["--join", other.address])
        try eventually("a later member to hear of the stop") {
            try run("status", at: late).output.contains("web2 has stopped")
        }
        let again = try second.restarted()
        #expect(try run("wait", "--well", "--timeout", "60s", at: again).status == 0)
        try waitUntilServed(by: "web1 and web2")
        try again.stop()
        try eventually { try run("forget", "web2", at: other).status == 0 }
        try waitUntilServed(by: "web1")
    }

    @Test(arguments: [[], ["--serf"]])
    func `a member that is retired is not missed, and one that stops is`(options: [String]) throws {
        let tags = options + ["--meta", "expect=3"]
        let first = try NodeProcess("a", tags)
        let rest = try ["b", "c"].map { try NodeProcess($0, tags + ["--join", first.address]) }
        try first.wait(forMembers: 3)
        #expect(try run("leave", "--yes", at: rest[0]).status != 1)
        try eventually("the leave") {
            let status = try run("status", at: first)
            return status.status == 0
                && status.output.contains("2 alive, 0 suspect, 0 dead, 1 left")
        }
        try rest[1].stop()
        try eventually("the stop") {
            try run("status", at: first).output
                .hasPrefix("recovering: c has stopped, so the group has 1 of 3 expected members.")
        }
    }

    @Test func `an instance that gets SIGTERM is missed over a restart, until retired`() throws {
        let options = ["--service-register", "127.0.0.1/32", "--join", other.address]
        let node = try NodeProcess("back", options + ["--data-dir", Temporary.folder().path()])
        let server = ["python3", "-m", "http.server", "--bind", "127.0.0.1", "{port}"]
        let instance = try TestProgram("pingctl")
            .start(["run", "--url", node.url, "--service", "web", "--"] + server, name: "run")
        try eventually { instance.errors.text.contains("is healthy at") }
        instance.send(signal: SIGTERM)
        #expect(try instance.waitForExit() == 0)
        let line = "recovering: The service web has stopped at back, and has only other left.\n"
        try eventually("the stop") { try run("status", at: other).output.hasPrefix(line) }
        let again = try node.restarted()
        try eventually("the stop again") { try run("status", at: again).output.hasPrefix(line) }
        #expect(try run("services", "retire", "web", at: again).status == 0)
        #expect(try run("wait", "--well", "--timeout", "60s", at: other).status == 0)
    }

    @Test func `a retired last gateway is an error, also for later members, until it is forgotten`()
        throws
    {
        let keeper = try NodeProcess(
            "keeper",
            ["--join", other.address, "--data-dir", Temporary.path()]
        )
        let only = try gateway("web1", ["--leave-on-stop"])
        try waitUntilServed(by: "web1")
        try eventually { try keeper.ask("GET /status").body.contains("is published at web1") }
        try only.stop()
        func expectError(at node: NodeProcess) throws {
            try eventually("the error at \(node.name)") {
                try run("status", "--local", at: node).output.contains(
                    "No gateway serves a.test: web1 has left."
                )
            }
        }
        try expectError(at: keeper)
        try expectError(at: NodeProcess("late", ["--join", other.address]))
        let again = try keeper.restarted()
        try expectError(at: again)
        try eventually { try run("forget", "web1", at: other).status == 0 }
        #expect(try run("wait", "--well", "--timeout", "60s", at: again).status == 0)
    }

    @Test(arguments: ["a reload", "a restart", "an empty disk"])
    func `an instance that nobody has removed is missed after`(way: String) throws {
        let application = try ScriptedServer { connection, _ in
            guard (try? connection.request()) != nil else { return }
            try connection.send("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        }
        let (file, folder) = (
            try TemporaryFile("service-register: [127.0.0.1/32]"), Temporary.path()
        )
        var node = try NodeProcess(
            "back",
            ["--config", file.path, "--join", other.address, "--data-dir", folder]
        )
        #expect(try run("services", "add", "web/one", application.url, at: node).status == 0)
        try eventually { try other.ask("GET /services/web").body.contains(#""healthy":2"#) }
        try "service-register: [192.0.2.0/24]".write(
            toFile: file.path,
            atomically: true,
            encoding: .utf8
        )
        if way == "a reload" {
            node.program.send(signal: SIGHUP)
        } else {
            try node.stop()
            try eventually { try other.ask("GET /members/back").body.contains(#""state":"left""#) }
            if way == "an empty disk" { try FileManager.default.removeItem(atPath: folder) }
            node = try node.restarted()
        }
        try eventually("the loss") {
            try run("status", at: other).output.replacing(/\s+/, with: " ").contains(
                "pingctl services retire web"
            )
        }
        #expect(try run("services", "retire", "web", at: node).status == 0)
        #expect(try run("wait", "--well", "--timeout", "60s", at: other).status == 0)
    }

    @Test func `a site without a reachable instance is not well, also in its first seconds`() throws
    {
        let node = try NodeProcess(
            "web",
            ["--public-listen", TestPort.address(), "--publish", "a.test=x"]
        )
        let status = try JSONDecoder()
            .decode(StatusBody.self, from: Data(node.ask("GET /status").body.utf8))
        #expect(!status.ok && status.promises.first { $0.name == "a.test" }?.kind != .kept)
    }

    @Test func `a refused token is logged without its text`() throws {
        let tokens = try TemporaryFile(String(repeating: "a", count: 32) + "\n")
        let node = try NodeProcess("guarded", ["--http-token-file", tokens.path])
        let wrong = try TemporaryFile(String(repeating: "b", count: 32) + "\n")
        #expect(try run("members", "--token-file", wrong.path, at: node).status != 0)
        try eventually { node.program.errors.text.contains("a token was refused") }
        #expect(!node.program.errors.text.contains("bbbbbbbb"))
    }
}
