// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// What pingctl shows of messages that wait: in the outbox, and for a reader.
@Suite(.scoped) struct OutboxTests {
    /// Runs pingctl, which must succeed, and returns the words of each line.
    @discardableResult
    private func rows(_ node: NodeProcess, _ command: String) throws -> [[String]] {
        let arguments = command.split(separator: " ").map(String.init) + ["--url", node.url]
        let outcome = try TestProgram("pingctl").run(arguments)
        #expect(outcome.status == 0, "\(command): \(outcome.errors)")
        return outcome.output.split(separator: "\n").map {
            $0.split(separator: " ").map(String.init)
        }
    }

    @Test func `the outbox shows what waits for a member that left, and two commands free it`()
        throws
    {
        let one = try NodeProcess("one", ["--data-dir", Temporary.path()])
        let two = try NodeProcess("two", ["--join", one.address])
        try one.wait(forMembers: 2)
        try two.stop()
        try one.wait(forMembers: 1)
        let send = "send --to two --durable --text job"
        for _ in 0..<2 { try rows(one, send) }
        let row = try #require(rows(one, "outbox").last)
        #expect(row.prefix(3) == ["two", "2", "140"] && row.last == "member-away")
        #expect(try rows(one, "outbox cancel two").last == ["two", "2", "140"])
        #expect(
            try rows(one, send).last?.joined(separator: " ").hasSuffix("dead or has left") == true
        )
        let forgotten = try TestProgram("pingctl").run(["forget", "two", "--url", one.url])
        #expect(forgotten.errors.hasSuffix("messages for two: 1, with 70 bytes\n"))
        #expect(try rows(one, "outbox").count == 1)
    }

    @Test func `a limit that is set holds for a consumer too, whose loss has a column`() throws {
        let node = try NodeProcess(
            "one",
            ["--data-dir", Temporary.path(), "--inbox-messages", "2"]
        )
        #expect(try node.ask("GET /messages?consumer=mailer&topic=mail").status == 200)
        for text in ["a", "b", "c"] {
            try rows(node, "send --to one --topic mail --wait delivered --text \(text)")
        }
        let row = try #require(rows(node, "consumers").last)
        #expect(row.prefix(2) == ["mailer", "2"] && row.suffix(2) == ["1", "mail"])
    }

    @Test func `a look at the messages of a topic leaves them waiting for their reader`() throws {
        let node = try NodeProcess("one", ["--data-dir", Temporary.path()])
        for topic in ["a", "b", "a", "b"] {
            try rows(node, "send --to one --durable --wait delivered --topic \(topic) --text x")
        }
        func isOwed(_ count: Int) throws -> Bool {
            // The journal answers in order, so it has had every earlier fetch.
            _ = try node.ask("GET /consumers")
            return try node.ask("GET /metrics").body.contains(
                "\npingd_inbox_owed_messages \(count)\n"
            )
        }
        #expect(
            try rows(node, "messages --topic a --limit 1").dropFirst().map { $0.suffix(2) } == [
                ["[a]", "x"]
            ]
        )
        #expect(try rows(node, "messages").count == 5 && isOwed(4))
        #expect(try rows(node, "messages --topic a --after 0").count == 3 && isOwed(2))
    }
}
