// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import JSONText
import MessageBuffers
import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Journal
@testable import Memberlist

/// `POST /send/batch`: what it refuses before a scripted node, and what it sends between real ones.
@Suite(.scoped) struct BatchRouteTests {
    private static func post(
        _ body: String,
        _ query: String = "",
        key: String? = nil,
        to served: ServedNode
    ) throws -> TestResponse {
        let field = key.map { ["Idempotency-Key: \($0)"] } ?? []
        return try served.ask(
            "POST /send/batch" + query,
            fields: ["Content-Type: application/x-ndjson"] + field,
            body: Array(body.utf8)
        )
    }

    private static func lines(_ numbers: Range<Int>, _ more: String = "") -> String {
        numbers.map { #"{"to":"node2","text":"\#($0)"\#(more)}"# + "\n" }.joined()
    }

    private static func numbers(at station: Station) throws -> [Int?] {
        let page: MessagesBody = try station.served.ask("GET /messages?limit=1000").decoded()
        return page.messages.map { Int($0.text ?? "") }
    }

    private static func counts(_ answer: TestResponse) throws -> [Int] {
        let body: BatchResultBody = try answer.decoded()
        return [answer.status, body.messages, body.sent, body.delivered, body.failed, body.pending]
    }

    @Test func `a null beside a payload leaves the payloads of all lines whole`() async throws {
        try await ServedNode.run { served throws in
            let lines = [
                #"{"json":null,"text":"a"}"#, #"{"base64":"Yg==","json":null}"#, #"{"text":"c"}"#,
                #"{"json":null,"key":"k","value":1}"#, #"{"json":null}"#, #"{"json":[ 1 ]}"#,
            ]
            #expect(try Self.post(lines.joined(separator: "\n"), to: served).status == 200)
            let payloads = served.node.script.withLock { $0.batches }.flatMap(\.messages)
                .map { String(decoding: $0.payload, as: UTF8.self) }
            #expect(payloads == ["a", "b", "c", #"{"key":"k","value":1}"#, "null", "[1]"])
        }
    }

    @Test func `a file as an editor saves it is one order for the node`() async throws {
        try await ServedNode.run { served throws in
            let body =
                "\u{FEFF}{\"to\":\"a\",\"text\":\"x\"}\r\n\r\n \n"
                + #"{"base64":"AAE=","reliable":false,"timeout":"3s"}"#
            #expect(try Self.post(body, "?timeout=3s", to: served).status == 200)
            let orders = served.node.script.withLock { $0.batches }
            let expected = [
                BatchMessage([0x78], to: .named(["a"])),
                BatchMessage([0, 1], to: .everyoneElse, reliable: false),
            ]
            #expect(orders.map(\.messages) == [expected])
            #expect(orders.map(\.timeout) == [.seconds(3)] && orders[0].confirm == .delivered)
            #expect(try Self.counts(Self.post("\n", to: served)) == [200, 0, 0, 0, 0, 0])
        }
    }

    @Test(arguments: [
        (#"{"text":"a""#, nil as String?), ("[]", nil), (#"{"text":"a"} {"text":"b"}"#, nil),
        (#"{"text":""}"#, nil), (#"{"txt":"a"}"#, "txt"), (#"{"text":"a","ttl":"1h"}"#, "ttl"),
        (#"{"text":"a","durable":true}"#, "durable"),
        (#"{"text":"a","timeout":"1s"}"#, "timeout"),
    ])
    func `a wrong line gives its number, and nothing is sent`(line: String, field: String?)
        async throws
    {
        try await ServedNode.run { served in
            let answer = try Self.post(Self.lines(0..<2) + "\n" + line, to: served)
            let problem: ProblemBody = try answer.decoded()
            #expect(answer.status == 400 && problem.line == 4 && problem.field == field)
            #expect(problem.detail.hasPrefix("Line 4: "))
            #expect(served.node.script.withLock { $0.batches.isEmpty })
        }
    }

    @Test(arguments: [
        #"{"to":"a","text":"x"#, #"{"to":"a","text":"x","to":"a"}"#, #"{"to":"a"x,"text":"x"}"#,
        #"{"to":"a"#, "a=b", "\u{FEFF}{\"to\":1}", #"{"json":{"a":1,"\u0061":2}}"#, #"{"key":"k"}"#,
    ])
    func `a wrong line gets the error that it gets alone`(line: String) async throws {
        try await ServedNode.run { served in
            let alone: ProblemBody = try served.post(line).decoded()
            let good = #"{"to":"a","text":"\n"}"#
            let inBatch: ProblemBody = try Self.post("\(good)\n\(line)\n\(good)", to: served)
                .decoded()
            #expect(inBatch.detail.lowercased() == "line 2: " + alone.detail.lowercased())
        }
    }

    @Test func `each line has its own recipients, however many lists a batch has`() async throws {
        try await ServedNode.run { served throws in
            let lists = (0..<60).map { n in (0...n % 3).map { "a long name \((n + $0) % 11)" } }
            let body = lists.map { #"{"to":\#($0),"text":"x"}"# + "\n" }.joined()
            #expect(try Self.post(body, to: served).status == 200)
            let messages = served.node.script.withLock { $0.batches.flatMap(\.messages) }
            #expect(messages.map(\.recipients) == lists.map { .named($0) })
        }
    }

    @Test func `a page has the same bytes for a message as its event`() {
        let payloads = ["a", "", "ab", "Grüße\n\u{7F}", #" {"key":"k","value":3}"#]
        var (writer, page, bodies) = (MessageWriter(), JSONWriter(), JSONWriter())
        for (index, payload) in (payloads.map { Array($0.utf8) } + [[0xFF, 1, 2]]).enumerated() {
            let message = InboxMessage(
                receivedAtUnixMilliseconds: Int64(index / 3),
                sender: index == 5 ? nil : "a",
                carrier: index == 2 ? .packet : .lane,
                payload: payload
            )
            writer.write(JournalMessage(message), sequence: 10, attempt: 2, to: &page)
            MessageBody(message, sequence: 10).write(to: &bodies, attempt: 2)
        }
        #expect(page.bytes == bodies.bytes)
    }

    @Test func `wrong parameters and types are refused`() async throws {
        try await ServedNode.run { served throws in
            for query in ["?to=node2", "?wait=soon", "?timeout=2m", "?ttl=1h", "?durable=yes"] {
                #expect(try Self.post(Self.lines(0..<1), query, to: served).status == 400)
            }
            #expect(try Self.post(Self.lines(0..<1), "?durable=true", to: served).status == 409)
            #expect(
                try served.post("{}", type: "application/json", to: "/send/batch").status == 415
            )
        }
    }

    @Test(arguments: [
        (BatchError.invalidMessage(index: 1, .unknownMembers(["a"])), 404, "unknown-member", 3),
        (.invalidMessage(index: 0, .membersNotAlive(["a"])), 409, "member-not-alive", 2),
        (.invalidMessage(index: 0, .payloadTooLarge(limit: 9)), 413, "payload-too-large", 2),
        (.tooManyCopies(limit: 1), 413, "batch-too-large", 0),
        (.overloaded, 429, "overloaded", 0), (.stopped, 503, "node-stopped", 0),
    ])
    func `a refusal of the node has its status`(
        error: BatchError,
        status: Int,
        code: String,
        line: Int
    ) async throws {
        try await ServedNode.run { served in
            served.node.script.withLock { $0.batchAnswer = .failure(error) }
            let problem: ProblemBody = try Self.post("\n" + Self.lines(0..<2), to: served).decoded()
            #expect(problem.status == status && problem.code == code)
            #expect((problem.line ?? 0) == line)
        }
    }

    @Test(arguments: [(1, 0, 200), (1, 1, 202), (0, 0, 502)])
    func `a copy that failed has the number of its line`(sent: Int, pending: Int, status: Int)
        async throws
    {
        let delivery = Delivery(
            recipient: "node2",
            path: .lane,
            bytes: 1,
            elapsed: .zero,
            status: .failed,
            isConfirmable: true,
            failure: .timedOut
        )
        let copies = [BatchResult.Incomplete(index: 1, delivery: delivery)]
        let result = BatchResult(sent: sent, failed: 1, pending: pending, incomplete: copies)
        try await ServedNode.run { served in
            served.node.script.withLock { $0.batchAnswer = .success(result) }
            let answer = try Self.post("\n" + Self.lines(0..<2), to: served)
            #expect(answer.status == status)
            #expect(answer.body.contains(#""results":[{"line":3,"to":"node2","status":"failed""#))
            #expect(answer.body.contains(#""retryable":true"#) == (status == 502))
        }
    }

    @Test func `a node that has not found its cluster sends no batch to all`() async throws {
        let node = ScriptedNode()
        node.script.withLock {
            $0.readiness = Node.Readiness(wantsToJoin: true, hasJoined: false, isLeaving: false)
            $0.batchAnswer = .failure(.invalidMessage(index: 0, .unknownMembers(["node2"])))
        }
        try await ServedNode.run(node) { served in
            for body in [#"{"text":"a"}"#, #"{"owner":"k","text":"a"}"#, Self.lines(0..<1)] {
                let problem: ProblemBody = try Self.post(body, to: served).decoded()
                #expect(problem.code == "members-not-known")
            }
        }
    }

    @Test func `lookups of owners are limited, and those of one key are shared`() async throws {
        let node = ScriptedNode()
        let members = (1_000..<6_000).map { Member("node\($0)") }
        node.publish(MemberSnapshot(version: 18, localName: "node1000", members: members))
        try await ServedNode.run(node) { served in
            let same = String(repeating: #"{"owner":"k","text":"a"}"# + "\n", count: 300)
            #expect(try Self.post(same, to: served).status == 200)
            let different = (0..<300).map { #"{"owner":"\#($0)","text":"a"}"# + "\n" }.joined()
            let problem: ProblemBody = try Self.post(different, to: served).decoded()
            #expect(problem.code == "batch-too-large")
        }
    }

    @Test(arguments: [false, true])
    func `a batch that is repeated under its key arrives once and in order`(isDurable: Bool)
        async throws
    {
        let journal = try DataFolder().open()
        let one = try await Station.start("node1", suspicionMult: 1_000, journal: journal)
        let two = try await Station.start(
            "node2",
            join: [one.node.boundAddress],
            suspicionMult: 1_000,
            journal: try DataFolder().open()
        )
        try one.sees("node2")
        let query = "?wait=delivered&timeout=60s&durable=\(isDurable)"
        for isReplay in [false, true] {
            let answer = try Self.post(Self.lines(0..<300), query, key: "k", to: one.served)
            #expect(try Self.counts(answer) == [200, 300, 300, 300, 0, 0])
            #expect((answer.fields["idempotency-replayed"] != nil) == isReplay)
        }
        #expect(try Self.numbers(at: two) == Array(0..<300))
        let queues = try one.served.ask("GET /self").decoded(SelfBody.self).queues
        #expect(queues["sends-remembered"] == 0)
    }

    /// A node with a journal whose member `node2` is dead, and the port that this member had.
    private static func beforeAbsentMember(
        _ journal: JournalStore
    ) async throws -> (Station, UInt16) {
        // Requests would wait for the restart of a member whose crash was detected.
        let one = try await Station.start("node1", detectsCrashes: false, journal: journal)
        let two = try await Station.start("node2", join: [one.node.boundAddress])
        try one.sees("node2")
        let port = two.node.port
        await two.stop()
        try one.sees("node2", as: .dead)
        return (one, port)
    }

    @Test(arguments: [true, false])
    func `a durable batch waits for a member that is away, and the next one for room`(lanes: Bool)
        async throws
    {
        let journal = try DataFolder().open { $0.outboxMessages = 50 }
        let (one, port) = try await Self.beforeAbsentMember(journal)
        #expect(try Self.post(Self.lines(0..<1), to: one.served).status == 409)
        let stranger = Self.lines(0..<2) + #"{"to":"web9","text":"a"}"#
        let unknown: ProblemBody = try Self.post(stranger, "?durable=true", to: one.served)
            .decoded()
        #expect(unknown.code == "unknown-member" && unknown.line == 3)
        let stored = try Self.post(Self.lines(0..<40, #","durable":true"#), to: one.served)
        #expect(try Self.counts(stored) == [202, 40, 0, 0, 0, 40])
        let full = try Self.post(Self.lines(40..<60), "?durable=true&timeout=1ms", to: one.served)
        #expect(full.status == 507 && journal.statistics.outboxMessages == 40)
        let waiting = try one.served.open(
            "POST /send/batch?durable=true&wait=delivered&timeout=60s",
            body: Array(Self.lines(40..<60).utf8)
        )
        let seed = [one.node.boundAddress]
        let two = try await Station.start("node2", join: seed, port: port, lanes: lanes)
        try two.keepReading()
        #expect(try Self.counts(waiting.lastResponse()) == [200, 20, 20, lanes ? 20 : 0, 0, 0])
        try eventually("all messages") { try Self.numbers(at: two).count == 60 }
        #expect(try Self.numbers(at: two) == Array(0..<60))
        let id = try #require(stored.decoded(BatchResultBody.self).id)
        let report: SendResultBody = try one.served.ask("GET /send/\(id).40").decoded()
        #expect(report.sent == 1 && report.pending == 0)
    }

    @Test func `lines of a durable batch that wait or expire are named`() async throws {
        let (one, _) = try await Self.beforeAbsentMember(try DataFolder().open())
        let query = "?durable=true&wait=delivered&timeout="
        let late = try Self.post("\n" + Self.lines(0..<2), query + "1ms", to: one.served)
        #expect(try Self.counts(late) == [202, 2, 0, 0, 0, 2])
        #expect(try late.decoded(BatchResultBody.self).results.map(\.line) == [2, 3])
        let expired: ProblemBody = try Self.post(
            Self.lines(0..<2),
            query + "60s&ttl=1s",
            to: one.served
        ).decoded()
        #expect(expired.status == 502 && expired.results?.map(\.code) == ["expired", "expired"])
        let id = try #require(expired.id)
        try eventually("a receipt") {
            var (place, content) = (one.served.feed.start(after: 0).place, [UInt8]())
            _ = one.served.feed.read(from: &place, .all, into: &content, room: 100_000)
            return String(decoding: content, as: UTF8.self).contains(#""id":"\#(id).2""#)
        }
    }
}
