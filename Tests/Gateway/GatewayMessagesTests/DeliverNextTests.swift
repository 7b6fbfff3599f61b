// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import OutboxProtocol
import TestNodes
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Journal

/// `pingd.deliver-next` between real nodes.
@Suite(.scoped) struct DeliverNextTests {
    private let one: Station

    init() async throws { one = try await Station.start("node1", journal: Self.journal()) }

    private static func journal(room: Int = .max) throws -> JournalStore {
        let journal = try DataFolder().open { $0.inboxMessages = room }
        TestScope.atEnd { await journal.close() }
        return journal
    }

    private func recipient(_ journal: JournalStore? = nil) async throws -> Station {
        let two = try await Station.start("node2", join: [one.node.boundAddress], journal: journal)
        if journal == nil { try two.keepReading() }
        try one.sees("node2")
        return two
    }

    /// Starts a recipient that replies with `answer`; a round's first batch has no header.
    private func script(
        _ answer: @escaping @Sendable (NextBatchHeader?, OutboxBatch) throws -> [UInt8]
    ) async throws {
        let node = try await Node.forTest("node2") {
            ($0.join, $0.lanes) = ([one.node.boundAddress], true)
        }
        try node.serve("pingd.deliver-checked") { request in
            let bytes = try await request.body.collect(upTo: PeerMethod.deliver.rules.bodyLimit)
            let call = try #require(CheckedBatch(bytes))
            let batch = OutboxBatch(call.body, from: call.isNext ? NextBatchHeader.length : 0)
            return try answer(call.isNext ? NextBatchHeader(call.body) : nil, try #require(batch))
        }
        try one.sees("node2")
    }

    private static func reply(highest: UInt64) -> [UInt8] {
        OutboxReply(highest: highest).bytes
    }

    private func send(_ count: Int, _ query: String = "&wait=delivered&timeout=60s") throws {
        let lines = (0..<count).map { #"{"to":"node2","text":"\#($0)"}\#n"# }.joined()
        let response = try one.served.ask(
            "POST /send/batch?durable=true\(query)",
            body: Array(lines.utf8)
        )
        try #require(response.status == (query.isEmpty ? 202 : 200))
    }

    private func reading(_ name: String) throws -> UInt64? {
        let body: SelfBody = try one.served.ask("GET /self").decoded()
        return body.counters[name] ?? body.queues[name]
    }

    @Test func `a checked batch with any flipped bit is refused, and an intact one is stored`()
        async throws
    {
        let two = try await recipient(Self.journal())
        let batch = OutboxBatch(identity: 7, entries: [.init(number: 1, payload: [49])])
        let bytes = CheckedBatch(body: batch.bytes, isNext: false).bytes
        for index in bytes.indices {
            var flipped = bytes
            flipped[index] ^= 1
            #expect(CheckedBatch(flipped) == nil)
        }
        func call(_ body: [UInt8]) async throws -> [UInt8] {
            try await one.node
                .call("pingd.deliver-checked", of: "node2", body: body, timeout: .waitLimit)
        }
        await #expect(throws: CallError.failed("damaged")) {
            try await call([1] + bytes.dropFirst())
        }
        #expect(try await call(bytes) == OutboxReply(highest: 0).bytes)
        #expect(try texts(two) == ["1"])
    }

    /// Calls node2 with the message `number`; the first one goes by `pingd.deliver`.
    private func call(_ number: UInt8, change: (inout [UInt8]) -> Void = { _ in }) -> Task<
        [UInt8], any Error
    > {
        let fields: [UInt8] =
            number == 1 ? [7, 1] : [number - 1, number - 2, number - 1, 7, number]
        var body: [UInt8] = fields.flatMap { [0, 0, 0, 0, 0, 0, 0, $0] }
        body += [0, 0, 0, 1, 48 + number]
        change(&body)
        let method = number == 1 ? "pingd.deliver" : "pingd.deliver-next"
        return Task { [body, node = one.node] in
            try await node.call(method, of: "node2", body: body, timeout: .waitLimit)
        }
    }

    private func texts(_ station: Station) throws -> [String?] {
        try station.served.ask("GET /messages?limit=1000").decoded(MessagesBody.self).messages.map(
            \.text
        )
    }

    @Test(arguments: [false, true])
    func `batches that are sent in reverse are stored in order, and once`(hasJournal: Bool)
        async throws
    {
        let two = try await recipient(hasJournal ? Self.journal() : nil)
        _ = try await call(1).value
        for task in (2...9).reversed().map({ call($0) }) { _ = try await task.value }
        _ = try await call(1).value
        await #expect(throws: CallError.failed("out-of-order")) { try await call(2).value }
        #expect(try texts(two) == (1...9).map { "\($0)" })
    }

    @Test func `a malformed body or one of an unknown outbox stores nothing`() async throws {
        let two = try await recipient()
        await #expect(throws: CallError.failed("out-of-order")) { try await call(3).value }
        _ = try await call(1).value
        let short = (0..<45).map { count in call(2) { $0 = Array($0.prefix(count)) } }
        let (noToken, notAbove) = (call(2) { $0[23] = 0 }, call(2) { $0[39] = 1 })
        for task in short + [noToken, notAbove] {
            await #expect(throws: CallError.failed(OutboxBatch.refusal)) { try await task.value }
        }
        #expect(try texts(two) == ["1"])
    }

    @Test func `an inbox that fills in the middle of a window gets all messages once and in order`()
        async throws
    {
        let two = try await recipient(Self.journal(room: 5_000))
        try send(12_000, "")
        try await eventually("a full inbox") { () async throws in
            try one.served.ask("GET /outbox").decoded(OutboxBody.self).recipients.first?.reason
                == "inbox-full"
        }
        var texts: [String?] = []
        while texts.count < 12_000 {
            let lease: LeaseBody = try two.served.ask(
                "GET /messages?limit=1000&wait=30s&consumer=c"
            ).decoded()
            try #require(!lease.messages.isEmpty)
            texts += lease.messages.map(\.message.text)
            let body = #"{"consumer":"c","seqs":\#(lease.messages.map(\.message.seq))}"#
            _ = try two.served.ask(
                "POST /messages/ack",
                fields: ["Content-Type: application/json"],
                body: Array(body.utf8)
            )
        }
        #expect(texts == (0..<12_000).map { "\($0)" })
        #expect(try reading("journal-outdated") == 0)
    }

    /// In both cases the recipient's highest number rises while the window's call fails.
    @Test(arguments: [false, true])
    func `a window tells a copy of the journal from a lost reply`(isCopy: Bool) async throws {
        let highest = Watched<[UInt64: UInt64]>([:])
        try await script { header, batch in
            let last = batch.entries[batch.entries.count - 1].number
            let before = highest.update { $0.updateValue(last, forKey: batch.identity) }
            guard header == nil else { throw CallError.failed(isCopy ? "out-of-order" : "") }
            return Self.reply(highest: before ?? 0)
        }
        try send(3_000)
        #expect(Array(highest.value.values) == (isCopy ? [3_000, 3_000] : [3_000]))
        #expect(try reading("journal-outdated") == (isCopy ? 1 : 0))
    }
}
