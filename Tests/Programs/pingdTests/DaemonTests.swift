// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// The built program: its words, its signals, its exit codes.
@Suite(.scoped) struct DaemonTests {
    private static let loopback = ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]

    @Test func `the help explains every setting once, and fits the terminal`() throws {
        let outcome = try TestProgram("pingd").run(["--help"], environment: ["COLUMNS": "80"])
        #expect(outcome.status == 0 && outcome.errors == "")
        let lines = outcome.output.split(separator: "\n")
        #expect(lines.filter { $0.count > 80 } == [])
        let entries = outcome.output.components(separatedBy: "\n  --").dropFirst()
        let settings = try TestProgram("pingd").run(
            ["--name", "n", "--check-config"] + Self.loopback
        )
        let names = settings.output.matches(of: #/^([a-z-]+):/#.anchorsMatchLineEndings()).map(\.1)
        #expect(names.count > 60)
        for name in names {
            let own = entries.filter { $0.prefix { !$0.isWhitespace } == name }
            #expect(own.count == 1, "\(name)")
            #expect(own.allSatisfy { $0.contains(".") }, "\(name) has no sentence")
        }
    }

    @Test func `the short help fits one screen, and agrees with the long one`() throws {
        let short = try TestProgram("pingd").run(["-h"])
        let lines = short.output.components(separatedBy: "\n")
        #expect(short.status == 0 && lines.count <= 24 && lines.allSatisfy { $0.count < 80 })
        #expect(short.output.contains("pingd --help"))
        let long = try TestProgram("pingd").run(["--help"], environment: ["COLUMNS": "1000"]).output
        let flags = short.output.matches(of: #/\n  --[a-z-]+ <.*?>/#).map(\.output)
        #expect(flags.count == 11)
        for part in flags + short.output.matches(of: #/[0-9.]+:[0-9]+\)/#).map(\.output) {
            #expect(long.contains(part), "\(part)")
        }
    }

    @Test func `the version is the whole answer`() throws {
        let outcome = try TestProgram("pingd").run(["--version"])
        #expect(outcome == .init(status: 0, output: ProgramVersion.text + "\n", errors: ""))
    }

    @Test(
        arguments: [
            (["--ping", "3x"], 64), (["--nmae", "x"], 64), (["--config", "/nonexistent"], 78),
            (["--http", "0.0.0.0:0"], 78),
            (["--http", "unix:/nonexistent/pingd.sock"], 78),
        ] as [([String], Int32)]
    )
    func `what cannot start says so in one line`(arguments: [String], status: Int32) throws {
        let addresses = arguments.contains("--http") ? ["--bind", "127.0.0.1:0"] : Self.loopback
        let outcome = try TestProgram("pingd").run(["--name", "n"] + addresses + arguments)
        #expect(outcome.status == status)
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingd: "))
        #expect(outcome.errors.split(separator: "\n").count == 1, "\(outcome.errors)")
    }

    @Test func `an occupied port is one line and exit code 78`() throws {
        let first = try NodeProcess("node1")
        let pingd = try TestProgram("pingd")
        let gossip = try pingd.run(["--name", "n", "--bind", first.address, "--http", ":0"])
        #expect(
            gossip
                == .init(
                    status: 78,
                    output: "",
                    errors: "pingd: the node cannot listen on \(first.address), because another "
                        + "program does; choose another port (--bind)\n"
                )
        )
        let http = try pingd.run(
            ["--name", "n", "--bind", "127.0.0.1:0", "--http", first.httpAddress]
        )
        #expect(
            http
                == .init(
                    status: 78,
                    output: "",
                    errors:
                        "pingd: the HTTP API cannot listen on \(first.httpAddress), because "
                        + "another program does; use another port (--http)\n"
                )
        )
    }

    @Test(arguments: [SIGTERM, SIGINT])
    func `a signal lets it leave and end with 0`(signal: Int32) throws {
        let program = try NodeProcess("node1").program
        program.send(signal: signal)
        #expect(try program.waitForExit() == 0)
        let log = program.errors.waitForEnd()
        #expect(log.contains("info  leaving signal=\(signal == SIGTERM ? "SIGTERM" : "SIGINT")"))
        #expect(log.contains("info  ended"))
        #expect(program.output.waitForEnd() == "")
    }

    @Test func `a join that is tried once ends with 1 when nobody is there`() throws {
        let outcome = try TestProgram("pingd").run(
            ["--name", "n", "--join", "127.81.70.1:1", "--join-once"] + Self.loopback
        )
        #expect(outcome.status == 1)
        #expect(outcome.errors.contains("warning not joined address=127.81.70.1:1 reason="))
        #expect(outcome.errors.contains("error no node could be joined"))
    }

    @Test func `two nodes play ping and pong on standard output`() throws {
        let ponger = try NodeProcess("node1")
        let pinger = try NodeProcess(
            "node2",
            ["--join", ponger.address, "--join-once", "--ping", "20ms", "--no-pong"]
        )
        #expect(ponger.program.output.wait(for: "key=ping value=4\n") != nil)
        // A ping that leaves before the pong has come says the same once more.
        var lines: [Substring] = []
        for line in ponger.program.output.text.split(separator: "\n") where !lines.contains(line) {
            lines.append(line)
        }
        #expect(
            lines.prefix(4) == [
                "received msg: key=ping value=0", "send to node2 msg: key=pong value=1",
                "received msg: key=ping value=2", "send to node2 msg: key=pong value=3",
            ]
        )
        #expect(pinger.program.output.text.hasPrefix("send to node1 msg: key=ping value=0\n"))
    }

    @Test func `a ping with a topic is no part of the game`() throws {
        let ponger = try NodeProcess("node1")
        let other = try NodeProcess("node2", ["--join", ponger.address, "--join-once"])
        for node in [ponger, other] { try node.wait(forMembers: 2) }
        let lines = """
            {"to":"node1","key":"ping","value":1,"topic":"jobs"}
            {"to":"node1","key":"last\\n","value":18446744073709551615}
            """
        let expected = "received msg: key=last\\n value=18446744073709551615\n"
        for (index, node) in [other, ponger].enumerated() {
            let answer = try node.ask("POST /send/batch?wait=delivered", fields: [], body: lines)
            #expect(answer.status == 200)
            let all = String(repeating: expected, count: index + 1)
            #expect(ponger.program.output.wait(for: all) != nil)
            #expect(ponger.program.output.text == all)
        }
    }

    @Test func `closed standard descriptors are survived`() throws {
        let pingd = try TestProgram("pingd").path
        let ponger = try NodeProcess("node1")
        let program = try TestProgram(path: "/bin/sh").start(
            ["-c", "exec \"$0\" \"$@\" <&- >&-", pingd, "--name", "node2"] + Self.loopback
                + ["--join", ponger.address, "--ping", "10ms"]
        )
        #expect(ponger.program.output.wait(for: "key=ping value=2") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test(.unlabelled)
    func `a hangup sets the level of the log, and names what needs a restart`() throws {
        let file = try TemporaryFile("log-level: info\nlabel: x\n")
        let program = try NodeProcess("node1", ["--config", file.path]).program
        try "log-level: debug\nlabel: y\nprofile: wan\n"
            .write(toFile: file.path, atomically: true, encoding: .utf8)
        program.send(signal: SIGHUP)
        #expect(
            program.errors.wait(
                for: "notice reloaded changed=log-level log-level=debug "
                    + "needs-restart=profile,label\n"
            ) != nil
        )
        try "log-level: loud\n".write(toFile: file.path, atomically: true, encoding: .utf8)
        program.send(signal: SIGHUP)
        let log = program.errors.wait(for: "error nothing was reloaded reason=")
        #expect(log?.contains("\(file.path):1: log-level: \\\"loud\\\" is unknown") == true)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test func `a second signal does not wait for open requests`() throws {
        let node = try NodeProcess("node1")
        let program = node.program
        let fields = ["Expect: 100-continue", "Content-Length: 9"]
        let request = try TestConnection(node.httpAddress, request: "POST /send", fields: fields)
        #expect(try request.response().status == 100)
        program.send(signal: SIGTERM)
        #expect(program.errors.wait(for: "leaving") != nil)
        program.send(signal: SIGINT)
        #expect(try program.waitForExit() == 128 + SIGINT)
        withExtendedLifetime(request) {}
    }

    @Test func `a JSON log has one object on every line`() throws {
        let program = try TestProgram("pingd")
            .start(["--name", "n", "--log-format", "json"] + Self.loopback)
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        let lines = program.errors.waitForEnd().split(separator: "\n")
        #expect(lines.count > 2)
        for line in lines {
            let object = try JSONSerialization.jsonObject(with: Data(line.utf8))
            #expect((object as? [String: Any])?["message"] is String)
        }
    }
}
