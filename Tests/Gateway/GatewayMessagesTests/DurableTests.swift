// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import GatewayAPI
import Glibc
import Memberlist
import MessageBuffers
import OutboxProtocol
import TestNodes
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Journal

/// Messages that are kept: in the outbox of one real node, and in the inbox of another.
@Suite(.scoped) struct DurableTests {
    private func post(_ body: String, _ station: Station) throws -> TestResponse {
        try station.served.ask(
            "POST /send",
            fields: ["Content-Type: application/json"],
            body: Array(body.utf8)
        )
    }

    private func texts(_ station: Station, after: UInt64 = 0) throws -> [String?] {
        let page: MessagesBody = try station.served.ask("GET /messages?after=\(after)&limit=1000")
            .decoded()
        return page.messages.map(\.text)
    }

    /// Asks until nothing is under way any more.
    private func settled(_ id: String, _ station: Station) throws -> SendResultBody {
        func report() throws -> SendResultBody {
            try station.served.ask("GET /send/\(id)").decoded()
        }
        try eventually("\(id) to be settled") { try report().pending == 0 }
        return try report()
    }

    private struct Waited: Error {}

    @Test(arguments: [[], [[UInt8](repeating: 7, count: 32)]])
    func `what is confirmed is in the inbox after a restart, each message once`(keys: [[UInt8]])
        async throws
    {
        let folder = try DataFolder()
        let one = try await Station.start("node1", keys: keys)
        var journal = try folder.open()
        var two = try await Station.start(
            "node2",
            keys: keys,
            join: [one.node.boundAddress],
            journal: journal
        )
        try one.sees("node2")
        for text in ["a", "b"] {
            let body = #"{"to":"node2","text":"\#(text)","wait":"delivered","timeout":"60s"}"#
            let answer = try post(body, one)
            #expect(answer.status == 200, "\(answer.body)")
        }
        #expect(try texts(two) == ["a", "b"])
        await two.stop()
        await journal.close()
        journal = try folder.open()
        two = try await Station.start(
            "node2",
            keys: keys,
            join: [one.node.boundAddress],
            journal: journal
        )
        #expect(try texts(two) == ["a", "b"])
        try two.sees("node1", as: .alive)
        try one.sees("node2", as: .alive)
        let body = #"{"to":"node2","text":"c","wait":"delivered","timeout":"60s"}"#
        let answer = try post(body, one)
        #expect(answer.status == 200, "\(answer.body)")
        #expect(try texts(two) == ["a", "b", "c"])
        await one.stop()
        await two.stop()
        await journal.close()
    }

    @Test func `a durable message waits for a member that is away`() async throws {
        let (oneFolder, twoFolder) = (try DataFolder(), try DataFolder())
        let (oneJournal, twoJournal) = (try oneFolder.open(), try twoFolder.open())
        let one = try await Station.start("node1", journal: oneJournal)
        var two = try await Station.start("node2", join: [one.node.boundAddress])
        try one.sees("node2")
        let port = two.node.port
        await two.stop()
        try one.sees("node2", as: .dead)
        let answer = try post(#"{"to":"node2","text":"kept","durable":true}"#, one)
        #expect(answer.status == 202, "\(answer.body)")
        let result: SendResultBody = try answer.decoded()
        #expect((result.pending, result.results[0].status) == (1, "queued"))
        #expect(result.results[0].via == "outbox")
        two = try await Station.start(
            "node2",
            join: [one.node.boundAddress],
            port: port,
            journal: twoJournal
        )
        let report = try settled(result.id, one)
        #expect((report.delivered, report.results[0].status) == (1, "delivered"))
        #expect(try texts(two) == ["kept"])
        await one.stop()
        await two.stop()
        await oneJournal.close()
        await twoJournal.close()
    }

    @Test func `the outbox goes on after a restart of the sender, and its ids are known`()
        async throws
    {
        let folder = try DataFolder()
        var journal = try folder.open()
        let two = try await Station.start("node2")
        try two.keepReading()
        var one = try await Station.start("node1", join: [two.node.boundAddress], journal: journal)
        try one.sees("node2")
        let first = try post(#"{"to":"node2","text":"1","durable":true,"wait":"delivered"}"#, one)
        #expect(first.status == 200, "\(first.body)")
        await two.stop()
        try one.sees("node2", as: .dead)
        let second: SendResultBody = try post(#"{"to":"node2","text":"2","durable":true}"#, one)
            .decoded()
        await one.stop()
        await journal.close()
        journal = try folder.open()
        let three = try await Station.start("node2")
        try three.keepReading()
        one = try await Station.start("node1", join: [three.node.boundAddress], journal: journal)
        let report = try settled(second.id, one)
        #expect(report.results.map(\.status) == ["delivered"])
        #expect(try texts(three) == ["2"])
        await one.stop()
        await three.stop()
        await journal.close()
    }

    @Test func `an inbox in memory confirms a message when it is read, also after a restart`()
        async throws
    {
        let journal = try DataFolder().open()
        let one = try await Station.start("node1", journal: journal)
        var two = try await Station.start("node2", join: [one.node.boundAddress])
        try one.sees("node2")
        let sent: [SendResultBody] = try ["a", "b"].map {
            try post(#"{"to":"node2","text":"\#($0)","durable":true}"#, one).decoded()
        }
        func peek() throws -> [String?] {
            try two.served.ask("GET /messages?peek=true").decoded(MessagesBody.self).messages
                .map(\.text)
        }
        try eventually {
            try peek() == ["a", "b"] && one.served.ask("GET /outbox").body.contains("unread")
        }
        _ = try two.served.ask("GET /messages?limit=1")
        #expect(try settled(sent[0].id, one).delivered == 1)
        #expect(try peek() == ["a", "b"] && journal.statistics.outboxMessages == 1)
        let port = two.node.port
        await two.stop()
        two = try await Station.start("node2", join: [one.node.boundAddress], port: port)
        try eventually { try texts(two) == ["b"] }
        #expect(try settled(sent[1].id, one).delivered == 1)
        await one.stop()
        await journal.close()
    }

    @Test func `an unread message that newer ones have pushed out of memory comes again`() async {
        let feed = Feed(limits: FeedLimits(inboxMessages: 2, inboxBytes: 1 << 20), first: 1)
        let message = InboxMessage(
            receivedAtUnixMilliseconds: 0,
            sender: "a",
            carrier: .lane,
            payload: [1]
        )
        let offer = [(message, StreamPosition(peer: "a", stream: .outbox(7), sequence: 1))]
        func confirmed() async -> Int {
            await feed.unconfirmed.offer(offer, to: feed, waiting: .zero)
        }
        for _ in 1...2 { #expect(await confirmed() == 0 && feed.messagesReceived == 1) }
        feed.take([message, message])
        feed.noteFetch(of: [2, 3])
        #expect(await confirmed() == 0 && feed.messagesReceived == 4)
        feed.noteFetch(of: [4])
        #expect(await confirmed() == 1 && feed.messagesReceived == 4)
    }

    @Test func `a message that was postponed before a restart is sent when its time comes`()
        async throws
    {
        let folder = try DataFolder()
        let journal = try folder.open()
        let ttl = Duration.seconds(3_600)
        let post = OutboxPost(Array("kept".utf8), to: ["node2"], as: "1", ttl: ttl)
        _ = try await journal.perform(.post([post]))
        #expect(try await journal.perform(.postpone(1, for: .seconds(2))))
        let two = try await Station.start("node2")
        let one = try await Station.start("node1", join: [two.node.boundAddress], journal: journal)
        let page: MessagesBody = try two.served.ask("GET /messages?after=0&wait=30s").decoded()
        #expect(page.messages.map(\.text) == ["kept"])
        await one.stop()
        await two.stop()
        await journal.close()
    }

    @Test func `a restarted node is sent messages at once, whatever came last on its lane`()
        async throws
    {
        let (oneFolder, twoFolder) = (try DataFolder(), try DataFolder())
        let (oneJournal, twoJournal) = (try oneFolder.open(), try twoFolder.open())
        let one = try await Station.start("node1", journal: oneJournal)
        let join = [one.node.boundAddress]
        var two = try await Station.start("node2", join: join, journal: twoJournal)
        try one.sees("node2")
        // A durable message travels as a call, which the journal does not count as a message.
        for option in ["", #""durable":true,"#] {
            let body = #"{"to":"node2","text":"x",\#(option)"wait":"delivered","timeout":"60s"}"#
            #expect(try post(body, one).status == 200)
        }
        await two.stop()
        await twoJournal.close()
        let journal = try twoFolder.open()
        two = try await Station.start("node2", join: join, journal: journal)
        try two.sees("node1", as: .alive)
        try one.sees("node2", as: .alive)
        let body = #"{"to":"node2","text":"y","wait":"delivered","timeout":"60s"}"#
        let result: SendResultBody = try post(body, one).decoded()
        #expect(result.results.map(\.status) == ["delivered"])
        #expect(try texts(two) == ["x", "x", "y"])
        await one.stop()
        await two.stop()
        await oneJournal.close()
        await journal.close()
    }

    @Test func `a member that the node has forgotten is still sent durable messages`() async throws
    {
        let folder = try DataFolder()
        let journal = try folder.open()
        let member = KnownMember(name: "node2", address: "127.0.0.1:1")
        try await journal.perform(.updateMembers(seen: [member]))
        let one = try await Station.start("node1", journal: journal)
        #expect(try post(#"{"to":"node2","text":"x","durable":true}"#, one).status == 202)
        let answer = try post(#"{"to":["node2","node3"],"text":"x","durable":true}"#, one)
        #expect(answer.status == 404)
        #expect(try answer.decoded(ProblemBody.self).code == "unknown-member")
        #expect(journal.statistics.outboxMessages == 1)
        await one.stop()
        await journal.close()
    }

    @Test(arguments: [false, true])
    func `a message without a ttl has an end only once its recipient has left for good`(
        leaves: Bool
    ) async throws {
        let journal = try DataFolder().open()
        let one = try await Station.start("node1", journal: journal)
        let two = try await Station.start("node2", join: [one.node.boundAddress])
        try one.sees("node2")
        if leaves { try await two.node.leave(timeout: .waitLimit) }
        await two.stop()
        try one.sees("node2", as: leaves ? .left : .dead)
        // The second one has the outbox look at what expires.
        for ttl in ["", #","ttl":"1s""#] {
            #expect(
                try post(#"{"to":"node2","text":"x","durable":true\#(ttl)}"#, one).status == 202
            )
        }
        try eventually {
            let waiting: OutboxBody = try one.served.ask("GET /outbox").decoded()
            return waiting.messages == 1
                && (waiting.recipients[0].expiresAt == OutboxBody.never) != leaves
        }
        await one.stop()
        await journal.close()
    }

    @Test func `a member without lanes is sent the message, and confirms nothing`() async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let two = try await Station.start("node2", lanes: false)
        let one = try await Station.start("node1", join: [two.node.boundAddress], journal: journal)
        try one.sees("node2")
        let answer = try post(
            #"{"to":"node2","text":"x","durable":true,"wait":"delivered","timeout":"60s"}"#,
            one
        )
        #expect(answer.status == 200, "\(answer.body)")
        let result: SendResultBody = try answer.decoded()
        #expect(result.results.map(\.status) == ["sent"])
        #expect(result.results.map(\.confirmable) == [false])
        let page: MessagesBody = try two.served.ask("GET /messages?wait=60s").decoded()
        #expect(page.messages.map(\.text) == ["x"])
        await one.stop()
        await two.stop()
        await journal.close()
    }

    @Test func `a durable message that nobody takes in time has failed`() async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let one = try await Station.start("node1", journal: journal)
        let two = try await Station.start("node2", join: [one.node.boundAddress])
        try one.sees("node2")
        await two.stop()
        try one.sees("node2", as: .dead)
        let answer = try post(
            #"{"to":"node2","text":"x","durable":true,"ttl":"1s","wait":"sent","timeout":"60s"}"#,
            one
        )
        #expect(answer.status == 502, "\(answer.body)")
        let problem = try answer.decoded(ProblemBody.self)
        #expect(problem.results?.map(\.code) == ["expired"])
        await one.stop()
        await journal.close()
    }

    @Test func `what a durable message cannot be is refused`() async throws {
        try await ServedNode.run { served in
            let cases = [
                (#"{"text":"x","durable":true,"reliable":false}"#, 400, "durable"),
                (#"{"text":"x","ttl":"1h"}"#, 400, "ttl"),
                (#"{"text":"x","durable":true,"ttl":"0s"}"#, 400, "ttl"),
                (#"{"text":"x","durable":true,"ttl":"200h"}"#, 400, "ttl"),
                (#"{"text":"x","durable":true}"#, 409, nil),
            ]
            for (body, status, field) in cases {
                let answer = try served.post(body, type: "application/json")
                #expect(answer.status == status, "\(body): \(answer.body)")
                #expect(try answer.decoded(ProblemBody.self).field == field)
            }
        }
    }
}

/// Two copies of one journal, which give the same numbers to different messages.
@Suite(.scoped) struct CopiedJournalTests {
    private func post(_ text: String, _ station: Station) throws {
        let body =
            #"{"to":"node2","text":"\#(text)","durable":true,"wait":"delivered","timeout":"60s"}"#
        let answer = try station.served.ask(
            "POST /send",
            fields: ["Content-Type: application/json"],
            body: Array(body.utf8)
        )
        #expect(answer.status == 200, "\(answer.body)")
    }

    private func texts(_ station: Station) throws -> [String?] {
        let page: MessagesBody = try station.served.ask("GET /messages?after=0").decoded()
        return page.messages.map(\.text)
    }

    private func isOutdated(_ station: Station) throws -> Bool {
        let answer = try station.served.ask("GET /self")
        return answer.body.contains(#""journal-outdated":1"#)
    }

    @Test(arguments: [false, true])
    func `messages arrive after an older copy of the journal was restored`(keepsJournal: Bool)
        async throws
    {
        let (folder, other) = (try DataFolder(), try DataFolder())
        let journal = keepsJournal ? try other.open() : nil
        let two = try await Station.start("node2", journal: journal)
        try two.keepReading()
        func once(_ texts: String...) async throws -> Bool {
            let journal = try folder.open()
            let one = try await Station.start(
                "node1",
                join: [two.node.boundAddress],
                journal: journal
            )
            try one.sees("node2")
            for text in texts { try post(text, one) }
            let isOutdated = try isOutdated(one)
            await one.stop()
            await journal.close()
            return isOutdated
        }
        #expect(try await !once("a"))
        try FileManager.default.copyItem(
            atPath: folder.path + "/data",
            toPath: folder.path + "/copy"
        )
        #expect(try await !once("b", "c"))
        try FileManager.default.removeItem(atPath: folder.path + "/data")
        try FileManager.default.moveItem(
            atPath: folder.path + "/copy",
            toPath: folder.path + "/data"
        )
        #expect(try await once("d", "e", "f"))
        #expect(try texts(two) == ["a", "b", "c", "d", "e", "f"])
        await two.stop()
        await journal?.close()
    }

    /// As after a virtual machine was set back with the running node in it.
    @Test func `messages arrive though their numbers were used under the same identity`()
        async throws
    {
        let folder = try DataFolder()
        let journal = try folder.open()
        let two = try await Station.start("node2")
        try two.keepReading()
        let one = try await Station.start("node1", join: [two.node.boundAddress], journal: journal)
        try one.sees("node2")
        let batch = OutboxBatch(
            identity: journal.statistics.outboxIdentity,
            entries: [.init(number: 2, payload: Array("lost".utf8))]
        )
        let reply = try await one.node.call(
            PeerMethod.deliver.rawValue,
            of: "node2",
            body: batch.bytes,
            timeout: .seconds(60)
        )
        #expect(reply == [UInt8](repeating: 0, count: 8))
        for text in ["a", "b", "c"] { try post(text, one) }
        #expect(try texts(two) == ["lost", "a", "b", "c"])
        #expect(try isOutdated(one))
        await one.stop()
        await two.stop()
        await journal.close()
    }
}

@Suite(.scoped) struct ParcelTests {
    private let parcel = OutboxBatch(
        identity: 0x0102_0304_0506_0708,
        entries: [.init(number: 5, payload: [9]), .init(number: 7, payload: [])]
    )

    @Test func `a parcel is its numbers and payloads, the highest byte first`() {
        let bytes: [UInt8] = [
            1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 1, 9, 0, 0, 0, 0, 0, 0, 0, 7,
            0, 0, 0, 0,
        ]
        #expect(parcel.bytes == bytes)
        #expect(OutboxBatch(bytes) == parcel)
        for count in 0..<bytes.count where count != 21 {
            #expect(OutboxBatch(Array(bytes.prefix(count))) == nil, "\(count)")
        }
    }

    @Test func `numbers that do not grow, and lengths above the limit, are no parcel`() {
        var same = parcel
        same.entries[1].number = 5
        #expect(OutboxBatch(same.bytes) == nil)
        var long = OutboxBatch(identity: 1, entries: [.init(number: 1, payload: [])]).bytes
        long.replaceSubrange(16..<20, with: [0, 0x10, 0, 1])
        #expect(OutboxBatch(long + [UInt8](repeating: 0, count: (1 << 20) + 1)) == nil)
    }

    @Test func `any bytes are a parcel that says them again, or none`() {
        var chance = SplitMix64(seed: 41)
        for _ in 0..<20_000 {
            var bytes = parcel.bytes
            for _ in 0...chance.index(below: 3) {
                bytes[chance.index(below: bytes.count)] = UInt8(chance.index(below: 256))
            }
            if let read = OutboxBatch(bytes) { #expect(read.bytes == bytes) }
        }
    }

    @Test func `what has come from an outbox is known by its number`() {
        var filter = OutboxDuplicateFilter()
        func place(_ number: UInt64, _ identity: UInt64 = 1) -> StreamPosition {
            StreamPosition(peer: "a", stream: .outbox(identity), sequence: number)
        }
        let answers = [place(3), place(3), place(2), place(4), place(3, 2)].map {
            filter.isRepeat($0)
        }
        #expect(answers == [false, true, true, false, false])
    }

    @Test func `a reply is the highest number and the other outboxes, or none`() throws {
        var filter = OutboxDuplicateFilter()
        for (identity, number) in [(1, 7), (2, 3), (1, 8), (3, 1)] as [(UInt64, UInt64)] {
            let stream = SenderStream.outbox(identity)
            _ = filter.isRepeat(StreamPosition(peer: "a", stream: stream, sequence: number))
        }
        let reply = OutboxReply(to: 1, try #require(filter["a"]))
        #expect((reply.highest, reply.others) == (8, [2, 3]))
        #expect(OutboxReply(reply.bytes) == reply)
        #expect(OutboxReply(to: 9, []).bytes == [0, 0, 0, 0, 0, 0, 0, 0])
        #expect([0, 7, 9].allSatisfy { OutboxReply([UInt8](repeating: 0, count: $0)) == nil })
    }
}
