// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// `pingctl events -- COMMAND` against servers that stop and come back.
@Suite(.scoped) struct EventHandlerTests {
    private typealias Answer = CannedServer.Answer

    private static let opening = "retry: 50\nid: 41\n\n"

    private static func data(_ name: String) -> String {
        #"{"at":"2026-11-22T22:00:01.250Z","member":"# + Samples.member(name, state: "left") + "}"
    }

    private static func frame(_ id: Int, _ name: String, type: String = "member-leave") -> String {
        "event: \(type)\nid: \(id)\ndata: \(data(name))\n\n"
    }

    /// The answers come one after the other; the last one is a refusal, which ends pingctl.
    private func server(_ answers: Answer...) throws -> CannedServer {
        try CannedServer { count in
            count < answers.count
                ? answers[count] : .problem(401, "unauthorized", detail: "who are you?")
        }
    }

    private func run(
        _ words: [String],
        _ server: CannedServer,
        _ folder: TemporaryFolder,
        command: [String]
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(
            ["events", "--url", server.url] + words + ["--"] + command,
            environment: ["PATH": "/usr/bin:/bin", "HOME": folder.path]
        )
    }

    @Test func `a command gets each event in order, on its input and in variables`() throws {
        let folder = try TemporaryFolder()
        let events = [Self.opening, Self.frame(42, "web3"), Self.frame(43, "web4")]
        let outcome = try run(
            ["--types", "member-leave"],
            try server(.bytes(Answer.stream(events))),
            folder,
            command: [
                "sh", "-c",
                """
                echo "$PINGCTL_EVENT_ID $PINGCTL_EVENT_TYPE $PINGCTL_EVENT_MEMBER $1" \
                "$PINGCTL_EVENT_ADDRESS $PINGCTL_EVENT_STATE $PINGCTL_EVENT_ATTEMPT"; cat
                """,
                "sh", "a b",
            ]
        )
        #expect(
            outcome.output == """
                42 member-leave web3 a b 127.0.0.1:7947 left 1
                \(Self.data("web3"))
                43 member-leave web4 a b 127.0.0.1:7947 left 1
                \(Self.data("web4"))

                """
        )
        #expect(outcome.status == 77)
    }

    @Test func `a command gets one line, also from a node that escapes no line separator`() throws {
        let events = [Self.opening, Self.frame(42, "web\u{2028}3")]
        let server = try server(.bytes(Answer.stream(events)))
        let outcome = try run([], server, TemporaryFolder(), command: ["cat"])
        #expect(outcome.output == Self.data(#"web\u20283"#) + "\n")
    }

    @Test func `a command is told why a member died, in words and as a code`() throws {
        func entry(_ time: String, _ summary: String) -> String {
            """
            {"number":7,"at":"2026-11-22T\(time)Z","type":"member-dead","member":"web3",\
            "address":"10.0.0.3:7946","incarnation":1,"cause":"udp-blocked",\
            "summary":"\(summary)","evidence":[]}
            """
        }
        let entries = [
            entry("21:00:00.000", "earlier"), entry("22:00:01.249", "no answer over UDP"),
            entry("22:30:00.000", "later"),
        ]
        let stream = Answer.stream([Self.opening, Self.frame(42, "web3", type: "member-dead")])
        let server = try CannedServer { count, request in
            if request.hasPrefix("GET /history?member=web3&types=member-dead ") {
                return .json("{\"entries\":[\(entries.joined(separator: ","))],\"last\":9}")
            }
            return count == 0
                ? .bytes(stream) : .problem(401, "unauthorized", detail: "who are you?")
        }
        let outcome = try run(
            [],
            server,
            TemporaryFolder(),
            command: ["sh", "-c", "echo $PINGCTL_EVENT_CAUSE: $PINGCTL_EVENT_SUMMARY"]
        )
        #expect(outcome.output == "udp-blocked: no answer over UDP\n")
    }

    @Test func `a command is told the name of an event that a program has sent`() throws {
        let data = #"{"at":"2026-11-22T22:00:01.250Z","name":"deploy","from":"web1","bytes":0}"#
        let frame = "event: user-event\nid: 42\ndata: \(data)\n\n"
        let outcome = try run(
            [],
            try server(.bytes(Answer.stream([Self.opening, frame]))),
            TemporaryFolder(),
            command: ["sh", "-c", "echo $PINGCTL_EVENT_NAME $PINGCTL_EVENT_MEMBER"]
        )
        #expect(outcome.output == "deploy web1\n")
    }

    @Test func `a later start goes on behind the last event that was dealt with`() throws {
        let folder = try TemporaryFolder()
        let stream = Answer.bytes(Answer.stream([Self.opening, Self.frame(42, "web3")]))
        let server = try server(
            stream,
            .problem(401, "unauthorized", detail: "x"),
            stream,
            .problem(401, "unauthorized", detail: "x")
        )
        for _ in 0..<2 { _ = try run(["--after", "0"], server, folder, command: ["true"]) }
        #expect(server.requests[0].hasPrefix("GET /events?after=0 "))
        #expect(server.requests[2].hasPrefix("GET /events?after=42 "))
        // Another command has a place of its own, below the home unless it is named.
        _ = try run(["--after", "0"], server, folder, command: ["true", "x"])
        #expect(server.requests[4].hasPrefix("GET /events?after=0 "))
        let state = folder.path + "/.local/state/pingctl/events"
        let files = try FileManager.default.contentsOfDirectory(atPath: state)
        #expect(files.filter { $0.hasPrefix("true-") && $0.hasSuffix(".json") }.count == 1)
    }

    @Test func `a command that fails is run again, and then the next event comes`() throws {
        let folder = try TemporaryFolder()
        let events = [Self.opening, Self.frame(42, "web3"), Self.frame(43, "web4")]
        let outcome = try run(
            ["--attempts", "2"],
            try server(.bytes(Answer.stream(events))),
            folder,
            command: [
                "sh", "-c",
                """
                echo $PINGCTL_EVENT_ID $PINGCTL_EVENT_ATTEMPT
                [ $PINGCTL_EVENT_ID = 43 ] || exit 3
                """,
            ]
        )
        #expect(outcome.output == "42 1\n42 2\n43 1\n")
        let what = "pingctl: event 42 (member-leave of web3): sh exited with code 3; "
        let words = what + "trying again in 1s\n" + what + "skipped after attempt 2\n"
        #expect(outcome.errors.hasPrefix(words), "\(outcome.errors)")
    }

    @Test func `Ctrl-C lets the command end, and remembers its event`() throws {
        let folder = try TemporaryFolder()
        let events = [Self.opening, Self.frame(42, "web3"), Self.frame(43, "web4")]
        let server = try server(.held(Answer.stream(events)))
        let go = folder.path + "/go"
        #expect(mkfifo(go, 0o600) == 0)
        let state = folder.path + "/state"
        let running = try TestProgram("pingctl").start(
            [
                "events", "--url", server.url, "--state", state, "--", "sh", "-c",
                "echo begun; read line <'\(go)'; echo done",
            ],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        _ = try #require(running.output.wait(for: "begun"))
        let second = try TestProgram("pingctl").run(
            ["events", "--url", server.url, "--state", state, "--", "true"],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(second.status == 64)
        #expect(second.errors.contains("another pingctl events is using"), "\(second.errors)")
        running.send(signal: SIGINT)
        let pipe = try #require(FileHandle(forWritingAtPath: go))
        try pipe.write(contentsOf: Data("go\n".utf8))
        #expect(try running.waitForExit() == 0)
        #expect(running.output.waitForEnd() == "begun\ndone\n")
        let kept = try String(contentsOfFile: state, encoding: .utf8)
        #expect(kept == "{\"node\":\"\(server.url)\",\"last\":42}\n")
    }

    @Test(arguments: [SIGKILL, SIGHUP, SIGTERM])
    func `a command and its children do not outlive pingctl`(signal: Int32) throws {
        let server = try server(.held(Answer.stream([Self.opening, Self.frame(42, "web3")])))
        let script = "input=$(cat); sleep infinity & echo $! $PINGCTL_EVENT_NAME.; wait"
        let running = try TestProgram("pingctl").start(
            ["events", "--url", server.url, "--", "sh", "-c", script],
            environment: [
                "PATH": "/usr/bin:/bin", "HOME": try TemporaryFolder().path,
                "PINGCTL_EVENT_NAME": "of-another-event",
            ]
        )
        let words = try #require(running.output.wait(for: "\n")).split(separator: " ")
        #expect(words.last == ".\n")
        // The first SIGTERM lets the command go on.
        try eventually("the end of pingctl") {
            running.send(signal: signal)
            return running.hasEnded
        }
        try eventually("the end of the command's child") {
            let status = try? String(contentsOfFile: "/proc/\(words[0])/stat", encoding: .utf8)
            return status?.contains(") Z ") ?? true
        }
    }

    @Test func `events that are lost are said, and are none for the command`() throws {
        let folder = try TemporaryFolder()
        let gap = "event: gap\nid: 44\ndata: {\"reason\":\"forgotten\",\"first\":3,\"last\":9}\n\n"
        let outcome = try run(
            ["--after", "2"],
            try server(.bytes(Answer.stream([gap]))),
            folder,
            command: ["echo", "run"]
        )
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingctl: events 3 to 9 are lost"))
    }

    @Test func `a file that holds something else is left as it is`() throws {
        let folder = try TemporaryFolder()
        let server = try server()
        for (text, words) in [
            ("my notes\n", "was not written by pingctl events, so it is not changed"),
            (
                "{\"node\":\"http://10.0.0.9:8946\",\"last\":5}",
                "belongs to the events of http://10."
            ),
        ] {
            let file = try folder.write(text, to: "file")
            let outcome = try run(["--state", file], server, folder, command: ["true"])
            #expect(outcome.status == 64)
            #expect(outcome.errors.contains(words), "\(outcome.errors)")
            #expect(try String(contentsOfFile: file, encoding: .utf8) == text)
        }
        let pipe = try Temporary.pipe()
        let refused = try run(["--state", pipe], server, folder, command: ["true"])
        #expect(refused.errors.hasPrefix("pingctl: cannot write \(pipe): it is not a regular"))
        #expect(server.requests.isEmpty)
    }

    @Test(arguments: [
        (["--name", "x"], "--name, --state, --attempts and --kill-after need a command"),
        (["--name", "x", "--state", "y", "--", "true"], "use either --name or --state"),
        (["--name", "a b", "--", "true"], "--name must be 1 to 64 letters"),
        (["--attempts", "0", "--", "true"], "--attempts must be at least 1"),
        (["--url", "a", "--url", "b", "--", "true"], "a command gets the events of one node"),
        (["--", "/nonexistent"], "\"/nonexistent\" is not a program in PATH"),
    ])
    func `wrong usage is said before anything is asked`(words: [String], sentence: String) throws {
        let outcome = try TestProgram("pingctl").run(["events"] + words)
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: " + sentence), "\(outcome.errors)")
    }
}
