// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import Journal

/// Durable messages between two real nodes, whose readers are late or whose inbox is full.
@Suite(.scoped) struct BacklogTests {
    private struct Pair {
        let one: Station, two: Station
        let journals: [JournalStore]

        /// Sends the numbers as one durable batch.
        @discardableResult
        func send(_ numbers: Range<Int>, _ query: String = "", key: String? = nil) throws
            -> TestResponse
        {
            try one.served.ask(
                "POST /send/batch?durable=true\(query)",
                fields: key.map { ["Idempotency-Key: \($0)"] } ?? [],
                body: Array(numbers.map { #"{"to":"node2","text":"\#($0)"}\#n"# }.joined().utf8)
            )
        }

        func outbox() throws -> OutboxBody { try one.served.ask("GET /outbox").decoded() }

        func page(_ query: String) throws -> MessagesBody {
            try two.served.ask("GET /messages?limit=1000&\(query)").decoded()
        }

        func findings(_ station: Station) throws -> [String] {
            try station.served.ask("GET /status").decoded(StatusBody.self).findings.map(\.code)
        }

        /// Leases and acknowledges this many messages.
        func consume(_ count: Int, _ query: String = "consumer=jobs") throws -> [String?] {
            var texts: [String?] = []
            while texts.count < count {
                let lease: LeaseBody = try two.served.ask(
                    "GET /messages?limit=1000&wait=30s&\(query)"
                ).decoded()
                try #require(!lease.messages.isEmpty && lease.lost == 0)
                let numbers = lease.messages.map(\.message.seq)
                let body = #"{"consumer":"\#(lease.consumer)","seqs":\#(numbers)}"#
                try #require(two.post("/messages/ack", body).status == 200)
                texts += lease.messages.map(\.message.text)
            }
            return texts
        }
    }

    private static func run(
        _ limits: (inout JournalLimits) -> Void = { _ in },
        _ body: (Pair) async throws -> Void
    ) async throws {
        let journals = try (0..<2).map { _ in
            try DataFolder().open {
                $0.recent.messages = 10
                limits(&$0)
            }
        }
        let one = try await Station.start("node1", journal: journals[0])
        let two = try await Station.start(
            "node2",
            join: [one.node.boundAddress],
            journal: journals[1]
        )
        try one.sees("node2")
        try await body(Pair(one: one, two: two, journals: journals))
        for station in [one, two] { await station.stop() }
        for journal in journals { await journal.close() }
    }

    private static let delivered = "&wait=delivered&timeout=60s"

    @Test func `a consumer that starts late gets every durable message, and they are counted`()
        async throws
    {
        try await Self.run { pair async throws in
            #expect(try pair.send(0..<3_000, Self.delivered).status == 200)
            #expect(try pair.consume(3_000) == (0..<3_000).map { "\($0)" })
            #expect(pair.journals[1].statistics.inboxMessages == 10)
            func count(_ name: String, at station: Station) throws -> UInt64? {
                try station.served.ask("GET /self").decoded(SelfBody.self).counters[name]
            }
            try eventually("the count") { try count("messages-sent", at: pair.one) == 3_000 }
            #expect(try count("lane-messages-received", at: pair.two) == 3_000)
        }
    }

    @Test func `at a full inbox they wait in the outbox and say why, and all else goes on`()
        async throws
    {
        try await Self.run({ $0.inboxMessages = 100 }) { pair async throws in
            let batch: BatchResultBody = try pair.send(0..<500).decoded()
            try eventually("the refusal") { try pair.outbox().messages == 410 }
            try eventually("its reason") {
                try pair.outbox().recipients.map(\.reason) == ["inbox-full"]
            }
            let receipt: SendResultBody = try pair.one.served.ask("GET /send/\(batch.id ?? "").91")
                .decoded()
            #expect(
                (receipt.results[0].status, receipt.results[0].reason) == ("queued", "inbox-full")
            )
            #expect(try pair.findings(pair.one).contains("outbox-blocked"))
            #expect(
                try Set(pair.findings(pair.two)).isSuperset(of: ["inbox-full", "messages-unread"])
            )
            #expect(try pair.one.post("/rpc/node2/echo", "{}").status == 200)
            let other = #"{"to":"node2","text":"other","wait":"delivered","timeout":"60s"}"#
            #expect(try pair.one.post("/send", other).status == 200)
            #expect(try pair.consume(501).filter { $0 != "other" } == (0..<500).map { "\($0)" })
            try eventually("an empty outbox") { try pair.outbox().recipients.isEmpty }
        }
    }

    @Test func `senders go on once the consumer is deleted whose messages fill the inbox`()
        async throws
    {
        try await Self.run({ $0.inboxMessages = 100 }) { pair async throws in
            #expect(try pair.two.served.ask("GET /messages?consumer=old").status == 200)
            try pair.send(0..<120)
            try eventually("the refusal") { try pair.outbox().messages == 30 }
            let preview: ConsumerPreviewBody = try pair.two.served.ask("GET /consumers/old/preview")
                .decoded()
            #expect((preview.discarded, preview.kept) == (90, 0))
            #expect(try pair.two.served.ask("DELETE /consumers/old").status == 204)
            try eventually("an empty outbox") { try pair.outbox().recipients.isEmpty }
            #expect(try pair.consume(30).suffix(30) == (90..<120).map { "\($0)" })
        }
    }

    @Test func `an inbox that was read is not full, although its senders have given up`()
        async throws
    {
        try await Self.run({ $0.inboxMessages = 100 }) { pair async throws in
            try pair.send(0..<500)
            try eventually("the refusal") { try pair.findings(pair.two).contains("inbox-full") }
            #expect(try pair.one.served.ask("DELETE /outbox/node2").status == 200)
            _ = try pair.consume(90)
            #expect(try !pair.findings(pair.two).contains("inbox-full"))
        }
    }

    @Test func `a consumer that has lost messages is an error, with their number`() async throws {
        try await Self.run({ $0.inboxMessages = 10 }) { pair async throws in
            #expect(try pair.two.served.ask("GET /messages?consumer=jobs").status == 200)
            let lines = String(repeating: #"{"to":"node2","text":"x"}\#n"#, count: 25)
            let target = "POST /send/batch?wait=delivered&timeout=60s"
            #expect(try pair.one.served.ask(target, body: Array(lines.utf8)).status == 200)
            let status: StatusBody = try pair.two.served.ask("GET /status").decoded()
            let loss = try #require(status.findings.first { $0.code == "messages-lost" })
            #expect(loss.severity == "error" && loss.summary.contains("lost 15 messages"))
            #expect(
                try pair.two.served.ask("GET /consumers").decoded(ConsumersBody.self).consumers.map(
                    \.lost
                ) == [15]
            )
        }
    }

    @Test func `a reader frees durable messages by a page or by events, but not by peeking`()
        async throws
    {
        try await Self.run { pair async throws in
            func unread() async throws -> Int {
                // Operations of the journal keep their order.
                try await pair.journals[1].perform(.unread(limit: 1)).topics.first?.messages ?? 0
            }
            try pair.send(0..<50, Self.delivered)
            #expect(try pair.page("peek=true").messages.count == 50)
            #expect(try pair.two.served.ask("HEAD /messages").status == 200)
            let looking = try EventReader(
                pair.two.gateway.address,
                "/events?after=0&types=message&peek=true"
            )
            _ = try looking.next(50)
            #expect(try await unread() == 50)
            #expect(try pair.two.served.ask("GET /messages?limit=20").status == 200)
            #expect(try await unread() == 30)
            let reading = try EventReader(pair.two.gateway.address, "/events?after=0&types=message")
            _ = try reading.next(50)
            try eventually("the fetch") { pair.journals[1].statistics.backlog.unread == 0 }
        }
    }

    @Test func `a reader that waits sees no gap after a burst that memory cannot hold`()
        async throws
    {
        try await Self.run { pair async throws in
            let waiting = try TestConnection(
                pair.two.gateway.address,
                request: "GET /messages?wait=60s"
            )
            try eventually("the request to wait") {
                try pair.two.served.ask("GET /self").decoded(SelfBody.self).queues["http-parked"]
                    == 1
            }
            try pair.send(0..<2_000)
            let page: MessagesBody = try waiting.lastResponse().decoded()
            #expect(!page.gap && page.messages.first?.text == "0")
        }
    }

    @Test func `readers and consumers of a topic get only its messages, and no gap of another`()
        async throws
    {
        try await Self.run { pair async throws in
            try pair.send(0..<5, "&topic=mail" + Self.delivered)
            try pair.send(5..<1_500, "&topic=logs" + Self.delivered)
            #expect(try pair.consume(1_495, "consumer=logger&topic=logs").first == "5")
            let mail = try pair.page("topic=mail&topic=other&wait=30s")
            #expect(mail.messages.map(\.topic) == Array(repeating: "mail", count: 5) && !mail.gap)
            #expect(try pair.page("topic=logs").gap)
            let target = "GET /messages?topic=late&after=0&wait=60s"
            let waiting = try TestConnection(pair.two.gateway.address, request: target)
            try pair.send(0..<1, "&topic=late")
            #expect(
                try waiting.lastResponse().decoded(MessagesBody.self).messages.map(\.topic) == [
                    "late"
                ]
            )
            let other = try pair.two.served.ask("GET /messages?consumer=logger&topic=mail")
            #expect(try other.decoded(ProblemBody.self).code == "consumer-topics-differ")
        }
    }

    @Test func `a dead member's full share refuses only its messages, until it is forgotten`()
        async throws
    {
        try await Self.run({ $0.outboxMessages = 3 }) { pair async throws in
            let three = try await Station.start("node3", join: [pair.one.node.boundAddress])
            for station in [pair.one, pair.two] { try station.sees("node3") }
            await three.stop()
            for station in [pair.one, pair.two] { try station.sees("node3", as: .dead) }
            let named = #"{"to":"node3","text":"x","durable":true}"#
            let first: SendResultBody = try pair.one.post("/send", named).decoded()
            #expect(first.results[0].reason == "member-away")
            for station in [pair.one, pair.one, pair.two] {
                #expect(try station.post("/send", named).status == 202)
            }
            #expect(
                try pair.one.post("/send", named).decoded(ProblemBody.self).members == ["node3"]
            )
            let toAll = #"{"text":"x","durable":true,"wait":"delivered","timeout":"60s"}"#
            let all: SendResultBody = try pair.one.post("/send", toAll).decoded()
            #expect(all.results.map { $0.code ?? $0.status } == ["delivered", "overloaded"])
            let forgotten: ForgetBody = try pair.one.post("/members/node3/forget?timeout=60s", "{}")
                .decoded()
            #expect(
                forgotten.cancelled.map { "\($0.node) \($0.messages)" } == ["node1 3", "node2 1"]
            )
            #expect(pair.journals.map(\.statistics.outboxMessages) == [0, 0])
            let receipt: SendResultBody = try pair.one.served.ask("GET /send/\(first.id)").decoded()
            #expect(receipt.results[0].code == "given-up")
        }
    }

    @Test func `cancelling ends the wait of a batch, and a repetition gets that response`()
        async throws
    {
        try await Self.run({ $0.inboxMessages = 1 }) { pair async throws in
            let waiting = try TestConnection(
                pair.one.gateway.address,
                request: "POST /send/batch?durable=true" + Self.delivered,
                fields: ["Idempotency-Key: k"],
                body: Array((0..<3).map { #"{"to":"node2","text":"\#($0)"}\#n"# }.joined().utf8)
            )
            try eventually("the refusal") { try pair.outbox().messages == 2 }
            // The key is stored already, with the size of its batch.
            #expect(
                try pair.send(0..<4, Self.delivered, key: "k").decoded(ProblemBody.self).messages
                    == 3
            )
            #expect(
                try pair.one.served.ask("DELETE /outbox/node2").decoded(CancelledBody.self).messages
                    == 2
            )
            let result: BatchResultBody = try waiting.lastResponse().decoded()
            #expect((result.delivered, result.failed) == (1, 2))
            #expect(
                try pair.send(0..<3, Self.delivered, key: "k").decoded(BatchResultBody.self)
                    == result
            )
            #expect(try pair.one.served.ask("DELETE /outbox/node9").status == 404)
        }
    }
}

extension Station {
    fileprivate func post(_ target: String, _ body: String) throws -> TestResponse {
        try served.ask(
            "POST \(target)",
            fields: ["Content-Type: application/json"],
            body: Array(body.utf8)
        )
    }
}
