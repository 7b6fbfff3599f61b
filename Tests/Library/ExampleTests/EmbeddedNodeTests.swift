// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@Suite(.scoped) struct EmbeddedNodeTests {
    @Test func `two embedded nodes greet each other, and one sees the other leave`() throws {
        let alice = try start("alice")
        let address = try #require(
            alice.output.wait(for: "\n")?.split(separator: " ").last.map(String.init)
        ).trimmingCharacters(in: .newlines)
        let bob = try start("bob", joining: address)

        try hears("alice: hello", bob)
        try hears("alice: welcome", bob)
        try hears("bob: hello", alice)
        try hears("bob: welcome", alice)
        #expect(alice.output.text.contains("joined: bob 127.0.0.1:"))
        #expect(alice.output.text.contains("sent to bob by stream, 12 bytes in "))

        bob.send(signal: SIGINT)
        #expect(try bob.waitForExit() == 0, "\(bob.errors.waitForEnd())")
        #expect(bob.output.waitForEnd().hasSuffix("bob has left\n"))
        #expect(alice.output.wait(for: "left: bob 127.0.0.1:") != nil, "\(alice.output.text)")

        alice.send(signal: SIGINT)
        #expect(try alice.waitForExit() == 0, "\(alice.errors.waitForEnd())")
        #expect(alice.output.waitForEnd().hasSuffix("alice has left\n"))
    }

    @Test func `without a name and a port it says how it is called`() throws {
        let outcome = try TestProgram("embedded-node").run(["alice"])
        #expect(outcome.status == 64)
        #expect(outcome.output == "Usage: embedded-node NAME PORT [ADDRESS-TO-JOIN]...\n")
    }

    private func hears(_ words: String, _ program: RunningProgram) throws {
        try #require(
            program.output.wait(for: "heard: \"\(words)\"\n") != nil,
            "\(program.output.text)\(program.errors.text)"
        )
    }

    /// Line by line, as on a terminal, which `stdbuf` is for; it becomes the program itself.
    private func start(_ name: String, joining address: String? = nil) throws -> RunningProgram {
        let program = try TestProgram("embedded-node")
        return try TestProgram(path: "/usr/bin/stdbuf").start(
            ["-oL", program.path, name, "0"] + (address.map { [$0] } ?? []),
            environment: ["PINGD_KEY": TestKey.text]
        )
    }
}

@Suite(.scoped) struct CallingNodeTests {
    @Test func `two nodes call each other, and know that their messages arrived`() throws {
        let alice = try start("alice")
        let address = try #require(
            alice.output.wait(for: "\n")?.split(separator: " ").last.map(String.init)
        ).trimmingCharacters(in: .newlines)
        let bob = try start("bob", joining: address)
        for (program, other, name) in [(alice, "bob", "alice"), (bob, "alice", "bob")] {
            for words in [
                "delivered to \(other) by lane, \(11 + name.utf8.count) bytes in ",
                "\(other) makes of quiet: \"QUIET\"\n",
                "\(other) was given so many bytes: \"10485760\"\n",
                "heard: \"hello from \(other)\"\n",
            ] {
                try #require(
                    program.output.wait(for: words) != nil,
                    "\(words): \(program.output.text)\(program.errors.text)"
                )
            }
        }
        for (program, name) in [(bob, "bob"), (alice, "alice")] {
            program.send(signal: SIGINT)
            #expect(try program.waitForExit() == 0, "\(program.errors.waitForEnd())")
            #expect(program.output.waitForEnd().hasSuffix("\(name) has left\n"))
        }
    }

    @Test func `without a name and a port it says how it is called`() throws {
        let outcome = try TestProgram("calling-node").run(["alice"])
        #expect(outcome.status == 64)
        #expect(outcome.output == "Usage: calling-node NAME PORT [ADDRESS-TO-JOIN]...\n")
    }

    /// Line by line, as on a terminal.
    private func start(_ name: String, joining address: String? = nil) throws -> RunningProgram {
        let program = try TestProgram("calling-node")
        return try TestProgram(path: "/usr/bin/stdbuf").start(
            ["-oL", program.path, name, "0"] + (address.map { [$0] } ?? []),
            environment: ["PINGD_KEY": TestKey.text]
        )
    }
}

@Suite(.scoped) struct PingPongTests {
    @Test(.unlabelled) func `the example plays ping-pong with a pingd`() throws {
        let pingd = try NodeProcess("alice", ["--ping", "100ms"])
        let example = try TestProgram(path: "/usr/bin/stdbuf").start(
            ["-oL", try TestProgram("ping-pong").path, "bob", "0", pingd.address],
            environment: ["PINGD_KEY": TestKey.text]
        )
        #expect(example.output.wait(for: #"Ball(key: "ping""#) != nil, "\(example.errors.text)")
        #expect(pingd.program.output.wait(for: "key=pong") != nil, "\(pingd.program.output.text)")
    }
}

/// The two Python programs that speak to each other through two nodes.
@Suite(.scoped) struct PythonRPCTests {
    private static let examples = Repository.file("Sources/Library/Examples/python-rpc")
    private static let environment = ["PATH": "/usr/bin:/bin"]

    @Test func `a program beside one node answers a program beside another`() throws {
        let urls = try NodeProcess.cluster(2).map(\.url)
        let python = TestProgram(path: "/usr/bin/python3")
        let server = try python.start(
            [Self.examples.appending(path: "serve.py").path(), urls[1]],
            environment: Self.environment
        )
        var outcome = TestProgram.Outcome(status: 1, output: "", errors: "never called")
        try eventually("the second node to know that the method is served") {
            outcome = try python.run(
                [Self.examples.appending(path: "call.py").path(), urls[0], "node2", "hello"],
                environment: Self.environment
            )
            return outcome.status == 0
        }
        #expect(outcome == .init(status: 0, output: "HELLO\n", errors: ""))
        #expect(server.output.wait(for: "node1 called upper\n") != nil)
        server.send(signal: SIGKILL)
    }

    @Test(arguments: ["serve.py", "call.py"])
    func `each is about twenty lines`(name: String) throws {
        let text = try String(contentsOf: Self.examples.appending(path: name), encoding: .utf8)
        #expect(text.split(separator: "\n").count <= 20)
    }
}
