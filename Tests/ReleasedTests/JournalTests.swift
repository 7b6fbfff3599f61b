// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// A data directory that a released version left, opened by today's `pingd`.
///
/// `Tests/Released/README.md` says what is in it, and how a further format is recorded.
@Suite(.scoped) struct JournalTests {
    static let formats = ["journal-v1", "journal-v2", "journal-v3"]
    private static let durable = 1...3

    private static func expectSame(
        _ answer: TestResponse,
        as file: String,
        status: Int = 200,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        #expect(answer.status == status, "\(file)", sourceLocation: sourceLocation)
        let losses = try JSONDifference().losses(from: Released.data(file), to: Data(answer.bytes))
        #expect(losses.isEmpty, "\(file): \(losses)", sourceLocation: sourceLocation)
    }

    @Test(arguments: formats)
    func `a released journal has its messages, consumers, dead letters and durable ones`(
        format: String
    ) throws {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", ["--data-dir", journal.path])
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

    @Test(arguments: formats)
    func `a consumer of a released journal goes on where it was`(format: String) throws {
        let journal = try ReleasedJournal(format)
        let node = try NodeProcess("one", ["--data-dir", journal.path])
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
        let one = try NodeProcess("one", ["--data-dir", journal.path])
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

    @Test func `a released journal has the members that died, and their history`() throws {
        let journal = try ReleasedJournal("journal-v3")
        let node = try NodeProcess("one", ["--data-dir", journal.path])
        try Self.expectSame(node.ask("GET /history"), as: "journal-v3/history.json")
        let former = try node.ask("GET /members/two").decoded(Former.self)
        #expect(
            former
                == (try JSONDecoder().decode(
                    Former.self,
                    from: Released.data("journal-v3/member.json")
                ))
        )
        #expect(former.state == "dead" && former.cause == "process-ended")
        try node.stop()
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
