// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Every command reports the same failure in the same way.
@Suite(.scoped, .longerWhenAsked) struct FailureTests {
    /// One command line for each thing that a node can be asked.
    static let commands: [[String]] = [
        ["members"], ["members", "--watch"], ["owner", "k"], ["ping"], ["ping", "node2"],
        ["events"],
        ["join", "a:1"], ["leave", "--yes"], ["send", "--text", "x"], ["broadcast", "--text", "x"],
        ["messages"], ["messages", "--follow"], ["self"], ["health"], ["metrics"], ["meta"],
        ["meta", "set", "a=b"], ["meta", "unset", "a"], ["keys"], ["keys", "use", "a"],
        ["keys", "remove", "a"], ["rtt"], ["rtt", "node2"], ["reachability"], ["bench"],
        ["rpc", "node2", "echo"], ["rpc", "next"], ["rpc", "reply", "1"],
        ["rpc", "serve", "x", "--", "true"], ["proxy", "node2", "/"], ["receipt", "01M"],
        ["health", "--live"], ["send", "--to", "node2", "--text", "x", "--wait", "delivered"],
        ["consume", "a", "--drain"], ["consume", "a", "--drain", "--", "true"], ["consumers"],
        ["consumers", "next", "a"], ["consumers", "ack", "a", "1"], ["consumers", "forget", "a"],
        ["consumers", "dead"], ["consumers", "discard", "1"], ["queues"], ["queues", "dead", "q"],
        ["queues", "retry", "q", "--all"], ["consume", "--queue", "q", "--drain", "--", "true"],
    ]

    /// All of them in a full run; otherwise every fourth, from another one on in each test.
    private static func commands(from first: Int) -> [[String]] {
        TestRun.isFull
            ? commands : stride(from: first, to: commands.count, by: 4).map { commands[$0] }
    }

    private func run(_ command: [String], _ more: [String]) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(more + command)
    }

    @Test(arguments: commands(from: 0))
    func `a node that is down is one sentence and exit code 69`(command: [String]) throws {
        let outcome = try run(command, ["--url", "http://127.81.70.1:1"])
        #expect(outcome.status == 69)
        #expect(outcome.output == "")
        #expect(
            outcome.errors == "pingctl: cannot reach http://127.81.70.1:1: connection refused; "
                + "is pingd running there? (--url)\n"
        )
    }

    @Test(arguments: commands(from: 1))
    func `a flag that is none is one sentence with the way to help`(command: [String]) throws {
        let words = Array(command.prefix { $0 != "--" })
        let rest = Array(command[words.count...])
        let outcome = try run(words + ["--no-such-flag"] + rest, [])
        #expect(outcome.status == 64)
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingctl: unknown option '--no-such-flag'"))
        #expect(outcome.errors.contains("(see pingctl \(command[0])"), "\(outcome.errors)")
        #expect(outcome.errors.hasSuffix(" --help)\n"))
    }

    /// `cases` in `scripts/test --peers`; otherwise one of them for each command, in turn.
    private static func everyday<Case>(_ cases: [Case], for command: [String]) -> [Case] {
        guard !TestRun.isFull, let place = commands.firstIndex(of: command) else { return cases }
        return [cases[place % cases.count]]
    }

    private static let refusals: [(status: Int, code: String, exitStatus: Int32)] = [
        (401, "unauthorized", 77), (403, "not-permitted", 77), (404, "unknown-member", 1),
        (400, "invalid-request", 64), (503, "node-stopped", 75),
    ]

    @Test(arguments: commands(from: 2))
    func `a refusal is the node's own sentence`(command: [String]) throws {
        for (status, code, exitStatus) in Self.everyday(Self.refusals, for: command)
        where command[0] != "health" || status != 503 {
            let server = try CannedServer(.problem(status, code, detail: #"no \u001b[2J"#))
            let outcome = try run(command, ["--url", server.url])
            #expect(outcome.status == exitStatus)
            #expect(outcome.output == "")
            #expect(outcome.errors.hasPrefix(#"pingctl: no \u{1b}[2J ("#), "\(outcome.errors)")
        }
    }

    /// The commands that wait no longer than `--timeout`.
    static let promptCommands = commands.filter { command in
        Set([
            "bench", "send", "join", "leave", "set", "unset", "--follow", "next", "serve", "queues",
            "--queue",
        ])
        .isDisjoint(with: command.prefix { $0 != "--" }) || command[0] == "consumers"
    }

    @Test(arguments: promptCommands)
    func `a server that says nothing is exit code 75`(command: [String]) throws {
        let server = try CannedServer(.silence)
        var outcome = try run(command, ["--url", server.url, "--timeout", "100ms"])
        // On a slow machine that time can end before the connection is made, which is another case.
        for time in ["1s", "20s"] where outcome.errors.contains("\(server.url): timed out") {
            outcome = try run(command, ["--url", server.url, "--timeout", time])
        }
        #expect(outcome.status == 75)
        #expect(outcome.errors.contains("did not respond in time; to wait longer"))
    }

    @Test(arguments: commands(from: 3))
    func `what is not pingd is exit code 69`(command: [String]) throws {
        let answers: [CannedServer.Answer] = [
            .json("<html>", type: "text/html"), .json("[]"),
            .bytes(Array("SSH-2.0-x\r\n\r\n".utf8)),
        ]
        for answer in Self.everyday(answers, for: command) {
            let server = try CannedServer(answer)
            let outcome = try run(command, ["--url", server.url])
            #expect(outcome.status == 69)
            #expect(outcome.output == "")
            #expect(outcome.errors.hasSuffix("check the URL (--url)\n"), "\(outcome.errors)")
        }
    }

    @Test func `certificates are looked for where curl looks`() throws {
        // An empty file certifies no server, and is read before a connection is made.
        let server = try CannedServer(.silence)
        let url = server.url.replacingOccurrences(of: "http:", with: "https:")
        for variable in ["CURL_CA_BUNDLE", "SSL_CERT_FILE"] {
            let outcome = try TestProgram("pingctl")
                .run(["self", "--url", url], environment: [variable: "/nonexistent.pem"])
            #expect(outcome.status == 69)
            #expect(outcome.errors.contains("CA"), "\(outcome.errors)")
        }
    }

    @Test func `a password of netrc is sent only when asked for, and beside no token`() throws {
        let home = try Temporary.folder()
        try "machine 127.0.0.1 login me password secret\n"
            .write(to: home.appendingPathComponent(".netrc"), atomically: true, encoding: .utf8)
        let server = try CannedServer(.json(#"{"status":"ok"}"#))
        func ask(_ more: [String], _ environment: [String: String]) throws -> String {
            _ = try TestProgram("pingctl").run(
                ["health", "--url", server.url] + more,
                environment: environment.merging(["HOME": home.path]) { given, _ in given }
            )
            return server.requests.last ?? ""
        }
        #expect(!(try ask([], [:]).contains("Authorization")))
        #expect(try ask(["--netrc"], [:]).contains("Authorization: Basic bWU6c2VjcmV0\r\n"))
        let request = try ask(["--netrc"], ["PINGCTL_TOKEN": "token"])
        #expect(request.contains("Authorization: Bearer token\r\n"))
        #expect(!request.contains("Basic"))
    }
}
