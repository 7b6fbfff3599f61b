// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// What `forget`, `leave` and the commands of `consumers` say and do about stored messages.
@Suite(.scoped) struct ConsequenceTests {
    private let directory: String
    private let node: NodeProcess

    init() throws {
        directory = Temporary.path()
        node = try NodeProcess("one", ["--data-dir", directory, "--delivery-attempts", "1"])
    }

    /// Runs pingctl, and returns its output and then its complaints.
    @discardableResult
    private func run(_ command: String, at other: NodeProcess? = nil, exitingWith status: Int32 = 0)
        throws -> String
    {
        let words = command.split(separator: " ").map(String.init)
        let outcome = try TestProgram("pingctl").run(words + ["--url", (other ?? node).url])
        #expect(outcome.status == status, "\(command): \(outcome.errors)")
        return outcome.output + outcome.errors
    }

    private func send(_ count: Int, as fields: String = #""to":"one","wait":"delivered""#) throws {
        for number in 1...count {
            let body = #"{\#(fields),"durable":true,"json":{"key":"ping","value":\#(number)}}"#
            #expect(try node.ask("POST /send", body: body).status / 100 == 2)
        }
    }

    private func drained(_ consumer: String, at other: NodeProcess? = nil) throws -> Int {
        try run("consume \(consumer) --no-pings --drain -o ndjson", at: other).count { $0 == "\n" }
    }

    @Test func `a durable message that looks like a ping is a job like any other`() throws {
        try send(3)
        let page = try node.ask("GET /messages?pings=false&peek=true").body
        #expect(page.contains(#""key":"ping","value":3"#))
        #expect(try drained("jobs") == 3)
    }

    @Test func `forget counts at every node first, and spares what follows its key`() throws {
        let worker = ["--join", node.address, "--meta", "role=worker", "--data-dir"]
        let old = try NodeProcess("old", worker + [Temporary.path()])
        let other = try NodeProcess("other", ["--join", node.address])
        for member in [node, other] { try member.wait(forMembers: 3) }
        try old.stop()
        for member in [node, other] { try member.wait(forMembers: 2) }
        try send(2, as: #""to":"old""#)
        try send(3, as: #""to":{"meta":{"role":"worker"},"owner":"k"},"follow":true"#)
        let said = """
            pingctl: this deletes 2 durable messages for old at one
            pingctl: one keeps 3 messages for the next owner of the key

            """
        for member in [node, other] { #expect(try run("forget old --dry-run", at: member) == said) }
        #expect(try run("forget old --dry-run -o json").contains(#""cancelled":2,"kept":3"#))
        try run("forget odl --dry-run", exitingWith: 1)
        let done = try run("forget old", at: other)
        #expect(done.contains(said) && done.contains("durable messages for old: 2,"))
        let new = try NodeProcess("new", worker + [Temporary.path()])
        try eventually { try node.ask("GET /outbox").body.contains(#""messages":0"#) }
        #expect(try drained("jobs", at: new) == 3)
    }

    @Test func `leave says what stays on the disk, and a dry run changes nothing`() throws {
        #expect(
            try run("leave --dry-run") == "pingctl: no message of this node would be affected\n"
        )
        try send(4)
        try run("consume jobs --count 1")
        let said = "only this node's disk has 3 messages for its readers"
        #expect(try run("leave --dry-run").contains(said))
        #expect(try run("leave --yes").contains(said))
    }

    @Test func `a deleted consumer starts over, unless its worker runs`() throws {
        try send(5)
        #expect(try drained("jobs") == 5)
        #expect(try run("consumers forget jobs").contains("will get 5 messages again"))
        let worker = try TestProgram("pingctl")
            .start(["consume", "jobs", "-o", "ndjson", "--url", node.url])
        try eventually { try node.ask("GET /metrics").body.contains("consumers_waiting 1") }
        try eventually { try node.ask("GET /consumers").body.contains(#""leased":0,"behind":0"#) }
        #expect(try run("consumers forget jobs").contains("a worker still reads as jobs"))
        try run("send --to one --durable --text last")
        try #require(worker.output.wait(for: #""text":"last""#) != nil)
        #expect(worker.output.text.components(separatedBy: #""seq""#).count - 1 == 6)
    }

    @Test func `the advice about unread messages that fill the inbox makes room`() throws {
        let full = try NodeProcess(
            "full",
            ["--data-dir", Temporary.path(), "--inbox-messages", "10"]
        )
        for _ in 1...9 { try run("send --to full --durable --topic old --text x", at: full) }
        var commands: [Substring] = []
        try eventually("the advice") {
            let status = try full.ask("GET /status").body
            commands = status.matches(of: #/pingctl ([^.]*trash[^.]*)\./#).map(\.1)
            return try !commands.isEmpty
                && full.ask("GET /outbox").body.contains(#""recipients":[]"#)
        }
        for command in commands { try run(String(command), at: full) }
        try run("send --to full --durable --topic new --text x --wait delivered", at: full)
        try eventually("its end") { try !full.ask("GET /status").body.contains("messages-unread") }
    }

    @Test func `a person at a shell is asked, and a script in a terminal is not`() throws {
        try send(2)
        #expect(try drained("jobs") == 2)
        let command = "\(try TestProgram("pingctl").path) consumers forget jobs --url \(node.url)"
        // script(1) makes the terminal, and `set -m` the job control of an interactive shell.
        func answeringNo(_ line: String) throws -> TestProgram.Outcome {
            try TestProgram(path: "/usr/bin/script")
                .run(["-qec", "sh -c '\(line); exit $?'", Temporary.emptyFile()], input: "n\n")
        }
        let typed = try answeringNo("set -m; " + command)
        #expect(typed.status == 1 && typed.output.contains("Continue? [y/N]"))
        let scripted = try answeringNo(command)
        #expect(scripted.status == 0 && scripted.output.contains("will get 2 messages again"))
    }

    @Test func `dead letters are retried and discarded in bulk`() throws {
        try send(6)
        try run("consumers next jobs --lease 1s")
        #expect(try node.ask("GET /messages?consumer=jobs&wait=60s").body.contains(#""dead":6"#))
        let discard = "consumers discard --consumer jobs --after 4"
        #expect(try run(discard + " --dry-run") == "pingctl: this deletes 2 dead letters of jobs\n")
        #expect(try run(discard).hasPrefix("discarded 2 dead letters\n"))
        #expect(try run("consumers retry jobs") == "retried 4 dead letters\n")
        #expect(try drained("jobs") == 4)
        try run("consumers retry jobs", exitingWith: 1)
        try run("consumers discard 1 --consumer jobs", exitingWith: 64)
        #expect(try node.ask("POST /messages/discard").status == 400)
    }

    @Test func `a name is no longer claimed once the claimant has another`() throws {
        let place: [String] = ["--bind", TestPort.address(), "--join", node.address]
        let namesake = try NodeProcess("one", place)
        try eventually { try node.ask("GET /status").body.contains("name-claimed") }
        namesake.program.kill()
        try NodeProcess("two", place).wait(forMembers: 2)
        try eventually { try !node.ask("GET /status").body.contains("name-claimed") }
    }

    @Test func `a clone and a restored backup are reported with their messages`() throws {
        try send(2)
        func start(_ name: String, from file: URL) throws -> NodeProcess {
            let folder = try Temporary.folder()
            try FileManager.default.copyItem(at: file, to: folder.appending(path: "journal.sqlite"))
            let join = name == "one" ? [] : ["--join", node.address]
            return try NodeProcess(name, join + ["--data-dir", folder.path()])
        }
        let backup = try Temporary.folder().appending(path: "backup")
        try run("backup \(backup.path())")
        let clone = try start("clone", from: backup)
        try clone.wait(forMembers: 2)
        let status = try clone.ask("GET /status").body
        #expect(
            status.contains("clone runs on a data directory that has had the name one, which is")
        )
        #expect(status.contains("may hand out 2 messages of the inbox"))
        #expect(clone.program.errors.wait(for: "former=one") != nil)
        let restored = try start("one", from: backup).ask("GET /status").body
        #expect(restored.contains(#""code":"journal-restored""#) && restored.contains("2 messages"))
    }
}
