// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// A data directory that a released version left, opened by today's `pingd`.
///
/// `Tests/Released/README.md` says what is in it, and how a further format is recorded.
@Suite(.scoped) struct JournalTests {
    static let formats = (1...11).map { "journal-v\($0)" }
    /// Of format 3, as 0.3.0 wrote it.
    private static let batches: String = "journal-v3-batches"
    private static let durable = 1...3

    private static func expectSame(
        _ answer: TestResponse,
        as file: String,
        status: Int = 200,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        #expect(answer.status == status, "\(file)", sourceLocation: sourceLocation)
        let losses = try JSONDifference(varying: ["idleSeconds"])
            .losses(from: Released.data(file), to: Data(answer.bytes))
        #expect(losses.isEmpty, "\(file): \(losses)", sourceLocation: sourceLocation)
    }

    @Test(arguments: formats)
    func `a released journal has its messages, consumers, dead letters and durable ones`(
        format: String
    ) throws {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", journal.options)
        try Self.expectSame(node.ask("GET /messages?limit=1000"), as: "\(format)/messages.json")
        try Self.expectSame(node.ask("GET /consumers"), as: "\(format)/consumers.json")
        try Self.expectSame(
            node.ask("GET /messages/dead?consumer=flaky"),
            as: "\(format)/dead.json"
        )
        for number in Self.durable {
            let file = "\(format)/durable-\(number).json"
            let id = try SentMessage(Released.data(file)).id
            try Self.expectSame(node.ask("GET /send/\(id)"), as: file)
        }
        try node.stop()
    }

    @Test func `a journal of format 7 has its settings, attributes and errors`() throws {
        let node = try NodeProcess("one", ReleasedJournal("journal-v7").options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        try Self.expectSame(node.ask("GET /queues/r/settings"), as: "journal-v7/settings.json")
        let job = try node.ask("GET /queues/r/jobs?state=delayed").decoded(JobPageBody.self).jobs[0]
        #expect(job.text == "failed" && job.attributes == ["trace": "a1"])
        #expect(job.failures.map(\.error) == ["no database"] && job.worker == "w1")
        try node.stop()
    }

    @Test func `a journal of format 8 tells its cancelled job from its finished one`() throws {
        let node = try NodeProcess("one", ReleasedJournal("journal-v8").options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        for (file, isCancelled) in [("job-cancelled", true), ("job-done", nil)] {
            let added = try JSONDecoder()
                .decode(AddedJobsBody.self, from: Released.data("journal-v8/\(file).json"))
            let job: JobBody = try node.ask("GET /queues/\(added.queue)/jobs/\(added.ids[0])")
                .decoded()
            #expect(job.state == "done" && job.cancelled == isCancelled)
        }
        try node.stop()
    }

    @Test func `a journal of format 9 has each job of a series that was cut`() throws {
        let node = try NodeProcess("one", ReleasedJournal("journal-v9").options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        for (state, numbers) in [("running", [5, 6, 8, 9, 10]), ("waiting", Array(11...40))] {
            let page: JobPageBody = try node.ask("GET /queues/s/jobs?state=\(state)&limit=100")
                .decoded()
            #expect(page.jobs.map(\.text) == numbers.map { "job \($0)" })
        }
        let dead: DeadJobsBody = try node.ask("GET /queues/s/dead").decoded()
        #expect(dead.jobs.map(\.text) == ["job 7"])
        try node.stop()
    }

    @Test func `a journal of format 10 has its sealed jobs`() throws {
        let node = try NodeProcess("one", ReleasedJournal("journal-v10").options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        let leased: LeasedJobsBody = try node.ask("POST /queues/t/lease?limit=9").decoded()
        #expect(leased.jobs.map(\.text) == (1...4).map { "job \($0)" })
        try node.stop()
    }

    @Test func `a journal of format 11 has its appended jobs and keys`() throws {
        let node = try NodeProcess("one", ReleasedJournal("journal-v11").options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        for key in ["stored", "logged"] {
            let again = try node.ask(
                "POST /queues/u/jobs",
                fields: ["Idempotency-Key: \(key)"],
                body: #"{"text":"\#(key)"}"#
            )
            let first = try JSONDecoder()
                .decode(AddedJobsBody.self, from: Released.data("journal-v11/key-\(key).json"))
            #expect(try again.decoded(AddedJobsBody.self).ids == first.ids)
        }
        let leased: LeasedJobsBody = try node.ask("POST /queues/u/lease?limit=9").decoded()
        #expect(leased.jobs.map(\.text) == ["small", String(repeating: "large", count: 200)])
        try node.stop()
    }

    @Test(arguments: formats.dropFirst(5))
    func `a released journal has its jobs, its lease, its dead letter and its key`(format: String)
        throws
    {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", journal.options)
        try eventually("the member two to count as dead") {
            try node.ask("GET /queues").status == 200
        }
        let queue: QueueBody = try node.ask("GET /queues/q").decoded()
        #expect(queue.waiting == 2 && queue.running == 1 && queue.delayed == 1 && queue.dead == 1)
        let leased: LeasedJobsBody = try node.ask("POST /queues/q/lease?limit=9").decoded()
        #expect(leased.jobs.map(\.text) == ["small", String(repeating: "large", count: 200)])
        let earlier = try JSONDecoder().decode(
            LeasedJobsBody.self,
            from: Released.data("\(format)/job-leased.json")
        )
        let tokens = #"{"tokens":["\#(earlier.jobs[0].token)"]}"#
        #expect(try node.ask("POST /queues/q/extend", body: tokens).status == 200)
        let again = try node.ask(
            "POST /queues/q/jobs",
            fields: ["Idempotency-Key: k"],
            body: #"{"text":"done"}"#
        )
        try Self.expectSame(again, as: "\(format)/job-done.json")
        #expect(
            try node.ask("POST /queues/q/lease?wait=0s").decoded(LeasedJobsBody.self).jobs == []
        )
        try node.stop()
    }

    @Test(arguments: formats)
    func `a consumer of a released journal goes on where it was`(format: String) throws {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", journal.options)
        // `mail` acknowledges what it leased from the released version, and gets what follows.
        let leased = try Lease(Released.data("\(format)/leased.json"))
        let numbers = leased.messages.map(\.seq)
        let answer = try node.ask(
            "POST /messages/ack",
            body: #"{"consumer":"mail","seqs":\#(numbers)}"#
        )
        #expect(answer.status == 200)
        let result = try answer.decoded(AckResult.self)
        #expect(result == AckResult(acknowledged: numbers.count, unknown: []))
        let all = try Lease(Released.data("\(format)/messages.json")).messages.map(\.seq)
        for (consumer, had) in [("mail", 5), ("audit", 3)] {
            let page = try node.ask("GET /messages?consumer=\(consumer)&lease=1m&limit=1000")
            #expect(
                try page.decoded(Lease.self).messages.map(\.seq) == Array(all[had...]),
                "\(consumer)"
            )
        }
        try node.stop()
    }

    @Test(arguments: formats)
    func `durable messages of a released journal reach the member that it knows`(
        format: String
    ) throws {
        let two = try NodeProcess("two")
        let journal = try ReleasedJournal(format, member: two.address)
        let one = try NodeProcess("one", journal.options)
        var texts: [String?] = []
        var next = "GET /messages?wait=30s&after=0"
        while texts.count < Self.durable.count {
            let page = try two.ask(next).decoded(Lease.self)
            let last = try #require(page.messages.last, "only \(texts) came within 30 s")
            texts += page.messages.map(\.text)
            next = "GET /messages?wait=30s&after=\(last.seq)"
        }
        #expect(texts == Self.durable.map { "durable \($0)" })
        // The requests that posted them, repeated with their keys, get the answers of then.
        for number in Self.durable {
            let answer = try one.ask(
                "POST /send",
                fields: [
                    "Content-Type: application/x-www-form-urlencoded",
                    "Idempotency-Key: d1-\(number)",
                ],
                body: #"{"to":"two","text":"durable \#(number)","durable":true,"ttl":"168h"}"#
            )
            try Self.expectSame(answer, as: "\(format)/durable-\(number).json", status: 202)
        }
        try one.stop()
        try two.stop()
    }

    @Test(arguments: formats.dropFirst(2))
    func `a released journal has the members that died, and their history`(format: String) throws {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", journal.options)
        try Self.expectSame(node.ask("GET /history"), as: "\(format)/history.json")
        let former = try node.ask("GET /members/two").decoded(Former.self)
        #expect(
            former
                == (try JSONDecoder().decode(
                    Former.self,
                    from: Released.data("\(format)/member.json")
                ))
        )
        #expect(former.state == "dead" && former.cause == "process-ended")
        try node.stop()
    }

    @Test func `the open leases of a released journal stay open, and acknowledged ones stay done`()
        throws
    {
        let journal = try ReleasedJournal(Self.batches)
        let node = try NodeProcess("one", journal.options)
        try Self.expectSame(
            node.ask("GET /messages?limit=1000"),
            as: "\(Self.batches)/messages.json"
        )
        try Self.expectSame(node.ask("GET /consumers"), as: "\(Self.batches)/consumers.json")
        let page = try node.ask("GET /messages?consumer=mail&lease=1m&limit=1000")
        #expect(try page.decoded(Lease.self).messages.map(\.text) == (7...12).map { "job \($0)" })
        let leased = try Lease(Released.data("\(Self.batches)/leased.json")).messages.map(\.seq)
        let answer = try node.ask(
            "POST /messages/ack",
            body: #"{"consumer":"mail","seqs":\#(leased)}"#
        )
        #expect(
            try answer.decoded(AckResult.self)
                == AckResult(acknowledged: 4, unknown: [leased[1], leased[3]])
        )
        try node.stop()
    }

    @Test func `the waiting batches of a released journal arrive once, whoever repeats them`()
        throws
    {
        let port = TestPort.next()
        let journal = try ReleasedJournal(Self.batches, member: "127.0.0.1:\(port)")
        let one = try NodeProcess("one", journal.options)
        let id = try SentMessage(Released.data("\(Self.batches)/batch.json")).id
        try Self.expectSame(one.ask("GET /send/\(id).5"), as: "\(Self.batches)/line-5.json")
        let two = try NodeProcess("two", ["--join", one.address], port: port)
        try one.wait(forMembers: 2)
        let batch = try one.ask(
            "POST /send/batch?durable=true&ttl=168h",
            fields: ["Content-Type: application/x-ndjson", "Idempotency-Key: b1"],
            body: (1...5).map { #"{"to":"two","text":"batch \#($0)"}"# + "\n" }.joined()
        )
        try Self.expectSame(batch, as: "\(Self.batches)/batch.json", status: 202)
        // Today's pingctl finds the batches that the released one has sent of this file.
        let lines: [String] = (1...2_003).map { "\($0)" }
        let file = try Temporary.folder().appending(path: "lines")
        try Data((lines.joined(separator: "\n") + "\n").utf8).write(to: file)
        let outcome = try TestProgram("pingctl").run([
            "send", "--url", one.url, "--to", "two", "--lines", "--file", file.path(),
            "--durable", "--ttl", "168h", "--idempotency-key", "file", "-o", "json",
        ])
        #expect(outcome.status == 0, "\(outcome.errors)")
        #expect(outcome.output.contains(#""replayed":2003"#))
        let last = try one.ask("POST /send", body: #"{"to":"two","text":"last","durable":true}"#)
        #expect(last.status == 202)
        var texts: [String?] = []
        var after: UInt64 = 0
        while texts.last != "last" {
            let page = try two.ask("GET /messages?wait=30s&limit=1000&after=\(after)")
                .decoded(Lease.self)
            after = try #require(page.messages.last, "only \(texts.count) came").seq
            texts += page.messages.map(\.text)
        }
        #expect(texts == (1...5).map { "batch \($0)" } + lines + ["last"])
        try one.stop()
        try two.stop()
    }

    /// What is read here of a member; the copy of the journal has it die later.
    private struct Former: Decodable, Equatable {
        let name: String
        let address: String
        let state: String
        let incarnation: Int
        let metaBase64: String
        let cause: String
    }

    /// What is read here of messages, leased or not.
    private struct Lease: Decodable {
        struct Message: Decodable {
            let seq: UInt64
            let text: String?
        }
        let messages: [Message]

        init(_ data: Data) throws { self = try JSONDecoder().decode(Self.self, from: data) }
    }

    private struct AckResult: Decodable, Equatable {
        let acknowledged: Int
        let unknown: [UInt64]
    }

    private struct SentMessage: Decodable {
        let id: String

        init(_ data: Data) throws { self = try JSONDecoder().decode(Self.self, from: data) }
    }
}
