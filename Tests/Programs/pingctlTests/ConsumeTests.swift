// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// `pingctl consume` and `pingctl consumers`, and durable messages, against a node with a journal.
@Suite(.scoped) struct ConsumeTests {
    /// A node with a data directory.
    private final class KeepingNode {
        let node: NodeProcess
        let folder = Temporary.path()

        /// - `backup`: a file to begin with, put into the data directory as the manual says.
        init(_ name: String, _ arguments: [String] = [], restoring backup: String? = nil) throws {
            if let backup {
                let files = FileManager.default
                try files.createDirectory(atPath: folder, withIntermediateDirectories: false)
                try files.copyItem(atPath: backup, toPath: folder + "/journal.sqlite")
            }
            node = try NodeProcess(name, ["--data-dir", folder] + arguments)
        }

        /// Runs pingctl; words behind `--` stay at the end, because they are another command's.
        func ask(_ arguments: [String]) throws -> TestProgram.Outcome {
            let words = arguments.prefix { $0 != "--" }
            return try TestProgram("pingctl").run(
                words + ["--url", node.url] + arguments[words.endIndex...],
                environment: ["PATH": "/usr/bin:/bin"]
            )
        }

        /// Sends messages from the node to itself, and waits until its inbox holds them.
        func fill(_ texts: [String]) throws {
            for text in texts {
                let sent = try ask(["send", "--to", node.name, "--text", text])
                #expect(sent.status == 0, "\(sent.errors)")
            }
            let watch = try ask(["messages", "--follow", "--limit", "\(texts.count)"])
            #expect(watch.status == 0, "\(watch.errors)")
        }

        func consumers() throws -> [String] {
            let outcome = try ask(["consumers"])
            return outcome.output.split(separator: "\n").map { line in
                line.split(separator: " ").prefix(3).joined(separator: " ")
            }
        }
    }

    private struct Shown: Decodable {
        let seq: UInt64
        let text: String
        let attempt: Int

        static func read(_ lines: String) throws -> [Shown] {
            try lines.split(separator: "\n")
                .map { try JSONDecoder().decode(Shown.self, from: Data($0.utf8)) }
        }
    }

    @Test func `each name gets every message once, those who share a name share them`() throws {
        let node = try KeepingNode("node1")
        try node.fill(["one", "two", "three"])
        let first = try node.ask(["consume", "mailer", "--count", "2", "-o", "ndjson"])
        #expect(first.status == 0, "\(first.errors)")
        #expect(try Shown.read(first.output).map(\.text) == ["one", "two"])
        let rest = try node.ask(["consume", "mailer", "--drain", "-o", "ndjson"])
        #expect(try Shown.read(rest.output).map(\.text) == ["three"])
        #expect(try node.ask(["consume", "mailer", "--drain", "-o", "ndjson"]).output == "")
        let other = try node.ask(["consume", "audit", "--drain"])
        #expect(other.output.split(separator: "\n").count == 4, "\(other.output)")
        #expect(other.output.hasPrefix("SEQ"))
        let late = try node.ask(["consume", "late", "--drain", "--start", "next"])
        #expect(late == .init(status: 0, output: "", errors: ""))
        #expect(
            try node.consumers() == ["NAME BEHIND LEASED", "audit 0 0", "late 0 0", "mailer 0 0"]
        )
        #expect(try node.ask(["consumers", "forget", "late"]).status == 0)
        let unknown = try node.ask(["consumers", "forget", "late"])
        #expect(unknown.status == 1)
        #expect(unknown.errors.contains("\"late\""), "\(unknown.errors)")
    }

    @Test func `a node can begin with the backup of another, made while that ran`() throws {
        let node = try KeepingNode("node1")
        try node.fill(["one", "two"])
        #expect(try node.ask(["consume", "mailer", "--count", "1"]).status == 0)
        let file = node.folder + ".sqlite"
        try Data("an older backup".utf8).write(to: URL(fileURLWithPath: file))
        let done = TestProgram.Outcome(status: 0, output: "", errors: "")
        #expect(try node.ask(["backup", file]) == done)
        #expect(!FileManager.default.fileExists(atPath: file + ".part"))
        try node.fill(["three"])
        let restored = try KeepingNode("node2", restoring: file)
        let rest = try restored.ask(["consume", "mailer", "--drain", "-o", "ndjson"])
        #expect(try Shown.read(rest.output).map(\.text) == ["two"])
        let nowhere = try node.ask(["backup", node.folder + "/none/file"])
        #expect(nowhere.status == 64)
        #expect(nowhere.errors.contains("cannot write"), "\(nowhere.errors)")
    }

    @Test func `what comes while it stays is shown, and Ctrl-C ends it with nothing leased`() throws
    {
        let node = try KeepingNode("node1")
        let consumer = try TestProgram("pingctl")
            .start(["consume", "mailer", "-o", "ndjson", "--url", node.node.url])
        for text in ["a", "b", "c"] {
            #expect(try node.ask(["send", "--to", "node1", "--text", text]).status == 0)
            _ = try #require(consumer.output.wait(for: "\"text\":\"\(text)\""))
        }
        consumer.send(signal: SIGINT)
        #expect(try consumer.waitForExit() == 0)
        #expect(try node.consumers().last == "mailer 0 0")
    }

    @Test func `a command deals with each message, and exit code 0 acknowledges it`() throws {
        let node = try KeepingNode("node1")
        try node.fill(["good", "bad", "better"])
        let script = """
            text=$(cat)
            [ "$text" = bad ] && { echo 'not today' >&2; exit 3; }
            echo "$PINGCTL_CONSUMER $PINGCTL_MESSAGE_ATTEMPT $text"
            """
        let outcome = try node.ask([
            "consume", "jobs", "--lease", "1s", "--count", "3", "--", "sh", "-c", script,
        ])
        #expect(outcome.status == 2)
        #expect(outcome.output == "jobs 1 good\njobs 1 better\n")
        let complaint = outcome.errors.split(separator: "\n").last ?? ""
        #expect(complaint.hasPrefix("pingctl: message "), "\(outcome.errors)")
        #expect(complaint.hasSuffix(": not today"), "\(outcome.errors)")
        // The failed message comes again as soon as its lease is over.
        let again = try node.ask([
            "consume", "jobs", "--count", "1", "--", "sh", "-c",
            "echo \"$PINGCTL_MESSAGE_ATTEMPT $(cat)\"",
        ])
        #expect(again == .init(status: 0, output: "2 bad\n", errors: ""))
        #expect(try node.consumers().last == "jobs 0 0")
    }

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "process 1 of a new namespace needs root")
    )
    func `as process 1 of a container it removes what commands leave behind`() throws {
        let node = try KeepingNode("node1")
        try node.fill(["leave", "wait", "look"])
        let note = node.folder + ".orphan"
        let script = """
            orphan=$(cat "$0" 2>&-)
            case $(cat) in
                leave) sleep 0.1 >&- 2>&- & echo $! > "$0" ;;
                wait) while grep -q 'State:.[RSD]' /proc/$orphan/status; do sleep 0.01; done ;;
                look) test ! -e /proc/$orphan ;;
            esac
            """
        let outcome = try TestProgram(path: "/usr/bin/unshare").run(
            ["--pid", "--fork", "--mount-proc", TestProgram("pingctl").path, "consume", "jobs"]
                + ["--url", node.node.url, "--count", "3", "--", "sh", "-c", script, note],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(outcome.status == 0, "\(outcome.errors)")
    }

    @Test func `a message that is being dealt with is finished before the end`() throws {
        let node = try KeepingNode("node1")
        try node.fill(["slow", "never"])
        let gate = node.folder + ".gate"
        #expect(mkfifo(gate, 0o600) == 0)
        let consumer = try TestProgram("pingctl").start(
            [
                "consume", "jobs", "--url", node.node.url, "--", "sh", "-c",
                "echo begun >&2; cat '\(gate)'; cat",
            ],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        _ = try #require(consumer.errors.wait(for: "begun\n"))
        consumer.send(signal: SIGTERM)
        let end = try #require(FileHandle(forWritingAtPath: gate))
        try end.write(contentsOf: Data("opened ".utf8))
        try end.close()
        #expect(try consumer.waitForExit() == 0)
        #expect(consumer.output.waitForEnd() == "opened slow")
        #expect(try node.consumers().last == "jobs 1 0")
    }

    @Test func `messages are leased and acknowledged by hand, or become dead letters`() throws {
        let node = try KeepingNode("node1", ["--delivery-attempts", "1"])
        try node.fill(["kept"])
        let leased = try node.ask(["consumers", "next", "m", "--lease", "1h", "-o", "ndjson"])
        #expect(leased.status == 0, "\(leased.errors)")
        let messages = try Shown.read(leased.output)
        #expect(messages.map(\.text) == ["kept"])
        #expect(messages.map(\.attempt) == [1])
        let kept = try #require(messages.first).seq
        let none = try node.ask(["consumers", "next", "m"])
        #expect(
            none == .init(status: 1, output: "", errors: "pingctl: no message for m\n")
        )
        let ack = try node.ask(["consumers", "ack", "m", "\(kept)"])
        #expect(ack == .init(status: 0, output: "acknowledged 1 of 1\n", errors: ""))
        let again = try node.ask(["consumers", "ack", "m", "\(kept)"])
        #expect(again.status == 1)
        #expect(again.errors == "pingctl: message \(kept) no longer belongs to m\n")
        try node.fill(["lost"])
        let last = try node.ask(["consumers", "next", "m", "--lease", "1s", "--wait", "60s"])
        #expect(last.output.contains("lost"), "\(last.errors)")
        // Waits until the lease of this message is over.
        let news = try node.ask(["consumers", "next", "m", "--wait", "60s"])
        #expect(news.status == 1)
        #expect(
            news.errors == "pingctl: 1 message had too many attempts or a wrong checksum; "
                + "see pingctl consumers "
                + "dead\npingctl: no message for m\n"
        )
        let dead = try node.ask(["consumers", "dead"])
        let rows = dead.output.split(separator: "\n")
        try #require(rows.count == 2, "\(dead.output)")
        #expect(rows[0].hasPrefix("NUMBER  CONSUMER  TIMES"))
        #expect(rows[1].hasSuffix("lost"))
        let number = String(rows[1].prefix { $0 != " " })
        #expect(
            try node.ask(["consumers", "dead", "--consumer", "n", "-o", "ndjson"]).output == ""
        )
        #expect(try node.ask(["consumers", "discard", number]).status == 0)
        #expect(try node.ask(["consumers", "discard", number]).status == 1)
        #expect(try node.ask(["consumers", "dead", "-o", "ndjson"]).output == "")
    }

    @Test func `dead letters are processed again, and only those that fail stay`() throws {
        let node = try KeepingNode("node1", ["--delivery-attempts", "1"])
        try node.fill(["bad", "good"])
        for flags in [["--lease", "1s"], ["--wait", "60s"]] {
            _ = try node.ask(["consumers", "next", "m", "--limit", "2"] + flags)
        }
        #expect(try node.ask(["consume", "other", "--dead", "--", "cat"]).output == "")
        #expect(try node.ask(["consume", "m", "--dead", "--topic", "t", "--", "cat"]).output == "")
        let first = try node.ask(["consume", "m", "--dead", "--", "grep", "good"])
        #expect((first.status, first.output) == (2, "good\n"))
        #expect(try node.ask(["consume", "m", "--dead", "--", "cat"]).output == "bad")
        #expect(try node.ask(["consumers", "dead", "-o", "ndjson"]).output == "")
    }

    @Test func `a durable message waits in the node for a member that is away`() throws {
        let node = try KeepingNode("node1")
        let away = try NodeProcess("node2", ["--join", node.node.address])
        _ = try node.ask(["reachability"])
        away.program.send(signal: SIGKILL)
        _ = try away.program.waitForExit()
        let sent = try node.ask([
            "send", "--to", "node2", "--durable", "--ttl", "1h", "--text", "later", "-o", "json",
        ])
        #expect(sent.status == 0, "\(sent.errors)")
        #expect(sent.output.contains("\"status\":\"queued\",\"via\":\"outbox\""), "\(sent.output)")
        // With bytes as the body, `durable` stands in the query.
        let bytes = try node.node.ask(
            ["send", "--to", "node2", "--durable", "--file", "-"],
            input: "bytes"
        )
        #expect(bytes.status == 0, "\(bytes.errors)")
        let followed = try node.ask([
            "send", "--to", "node2", "--durable", "--wait", "delivered", "--timeout", "100ms",
            "--text", "x",
        ])
        #expect(followed.status == 75, "\(followed.errors)")
    }

    @Test func `without a journal there are no consumers, and that is said`() throws {
        let node = try NodeProcess("node1")
        for arguments in [
            ["consume", "a"], ["consumers"], ["consumers", "next", "a"],
            ["consumers", "ack", "a", "1"], ["consumers", "dead"], ["consumers", "discard", "1"],
            ["send", "--durable", "--text", "x"],
        ] {
            let outcome = try node.ask(arguments)
            #expect(outcome.status == 1, "\(arguments)")
            #expect(outcome.output == "")
            #expect(outcome.errors.contains("--data-dir"), "\(outcome.errors)")
        }
    }

    @Test(arguments: [
        (["consume"], "give the name of a consumer, or --queue NAME"),
        (["consume", ""], "a consumer's name must be 1 to 255 bytes without control characters"),
        (["consume", "a", "--count", "0"], "--count must be at least 1"),
        (["consume", "a", "--lease", "2h"], "--lease must be 1s to 1h"),
        (["consume", "a", "--start", "now"], "the value 'now' is invalid for '--start"),
        (["consume", "a", "--", "no-such-program"], "\"no-such-program\" is not a program"),
        (["consumers", "next", "a", "--limit", "1001"], "--limit must be 1 to 1000"),
        (["consumers", "next", "a", "--wait", "6m"], "--wait must be at most 5m"),
        (["consumers", "ack", "a"], "missing expected argument '<seq> ...'"),
        (["consumers", "ack", "a", "x"], "the value 'x' is invalid for '<seq>'"),
        (["consumers", "dead", "--limit", "0"], "--limit must be at least 1"),
        (
            ["consumers", "forgt", "a"],
            "unknown command \"consumers forgt\"; did you mean pingctl consumers forget?"
        ),
        (["send", "--ttl", "1h", "--text", "x"], "--ttl works only with --durable"),
        (
            ["send", "--durable", "--best-effort", "--text", "x"],
            "use either --durable or --best-effort"
        ),
    ])
    func `wrong usage is one line and exit code 64`(
        arguments: [String],
        sentence: String
    ) throws {
        let outcome = try TestProgram("pingctl").run(
            arguments,
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: " + sentence), "\(outcome.errors)")
        #expect(outcome.errors.split(separator: "\n").count == 1)
    }
}
