// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import MessageBuffers
import Messaging
import Serf
import Synchronization
import TestSupport
import Testing
import Wire

@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Memberlist

/// `POST /events/{name}`, and what members hear of it.
@Suite(.scoped) struct UserEventTests {
    private static let lanes = #"{"pingd":{"v":1}}"#

    /// The events that a node has told its readers, from the first one on.
    private static func events(_ count: Int, of served: ServedNode) throws -> [UserEventBody] {
        let reader = try EventReader(served.address, "/events?types=user-event&after=0")
        return try reader.next(count).map { event in
            try JSONDecoder().decode(UserEventBody.self, from: Data(event.data.utf8))
        }
    }

    private static func send(
        _ name: String,
        _ payload: String = "",
        by served: ServedNode
    ) throws -> EventResultBody {
        let answer = try served.ask("POST /events/\(name)", body: Array(payload.utf8))
        #expect(answer.status == 202, "\(answer.body)")
        return try answer.decoded()
    }

    /// A node whose calls are answered as the test says; the stream has what they have carried.
    private func run(
        answering answer: @escaping @Sendable (OutgoingCall) -> CallEvent = { _ in
            .reply(.ok, body: [], isStreamed: false)
        },
        _ body: (ServedNode, AsyncStream<(String, OutboxBatch)>) async throws -> Void
    ) async throws {
        let (batches, continuation) = AsyncStream<(String, OutboxBatch)>.makeStream()
        try await ServedNode.run { served in
            served.node.script.withLock { script in
                script.call = { outgoing, listener in
                    #expect(outgoing.method == "pingd.event")
                    if let batch = OutboxBatch(outgoing.body) {
                        continuation.yield((outgoing.member, batch))
                    }
                    listener(answer(outgoing))
                    return CallHandle { _ in }
                }
            }
            try await body(served, batches)
        }
    }

    private static func names(_ batch: OutboxBatch?) -> [String] {
        (batch?.entries ?? []).map { entry in
            guard case .event(let event)? = try? SerfMessage(entry.payload) else { return "?" }
            return event.name.text
        }
    }

    @Test func `a reader gets only the user events that it names`() async throws {
        try await run { served, _ in
            for name in ["deploy", "flush", "a,b", "deploy"] { _ = try Self.send(name, by: served) }
            served.feed.hear("a message")
            _ = try Self.send("a,b", by: served)
            func read(_ query: String, _ count: Int) throws -> [String] {
                try EventReader(served.address, "/events?after=0&\(query)").next(count).map {
                    (try? JSONDecoder().decode(UserEventBody.self, from: Data($0.data.utf8)))?.name
                        ?? $0.type ?? ""
                }
            }
            #expect(try read("name=deploy&name=a,b", 4) == ["deploy", "a,b", "deploy", "a,b"])
            #expect(try read("name=flush&types=message", 2) == ["flush", "message"])
            #expect(try served.ask("GET /events?name=").status == 400)
        }
    }

    @Test func `an event is told here and to the members that have lanes, and no other`()
        async throws
    {
        try await run { served, batches in
            served.node.publish(
                .of([
                    Member("node1"), Member("node2", meta: Self.lanes), Member("stock"),
                    Member("node3", .left, meta: Self.lanes),
                ])
            )
            let answer = try served.ask("POST /events/a%20b?coalesce=true", body: [0xFF])
            let result: EventResultBody = try answer.decoded()
            #expect(result == EventResultBody(name: "a b", bytes: 1, members: 1))
            let event = try Self.events(1, of: served)[0]
            #expect((event.name, event.from, event.bytes) == ("a b", "node1", 1))
            #expect((event.text, event.base64, event.coalesce) == (nil, "/w==", true))
            #expect(event.time == nil)
            var calls = batches.makeAsyncIterator()
            let call = await calls.next()
            #expect(call?.0 == "node2" && Self.names(call?.1) == ["a b"])
        }
    }

    @Test func `a member that was away gets what it has missed, and nothing twice`() async throws {
        try await run { served, batches in
            var calls = batches.makeAsyncIterator()
            let away = Member("node2", .dead, meta: Self.lanes)
            served.node.publish(.of([Member("node1"), away]))
            let results = try ["a", "b"].map { try Self.send($0, by: served) }
            #expect(results.map(\.members) == [0, 0])
            let back = Member("node2", meta: Self.lanes)
            served.node.publish(.of([Member("node1"), back]))
            let missed = await calls.next()?.1
            #expect(Self.names(missed) == ["a", "b"])
            served.node.publish(.of([Member("node1"), back, Member("node3", meta: Self.lanes)]))
            #expect(try Self.send("c", by: served).members == 2)
            for _ in 0..<2 {
                let next = await calls.next()?.1
                #expect(Self.names(next) == ["c"])
                #expect(next?.identity == missed?.identity && next?.entries[0].number == 3)
            }
        }
    }

    @Test func `an event that may not have arrived is sent again under its number`() async throws {
        let attempts = Counted()
        try await run(answering: { _ in
            attempts.add()
            return attempts.value > 1
                ? .reply(.ok, body: [], isStreamed: false) : .ended(.deadline)
        }) { served, batches in
            served.node.publish(.of([Member("node1"), Member("node2", meta: Self.lanes)]))
            _ = try Self.send("a", by: served)
            var calls = batches.makeAsyncIterator()
            let (first, second) = (await calls.next()?.1, await calls.next()?.1)
            #expect(first != nil && first == second)
        }
    }

    @Test func `every node of a cluster gets each event once, in the sender's order`() async throws
    {
        let first = try await Station.start("node1")
        let second = try await Station.start("node2", join: [first.node.boundAddress])
        for (station, name) in [(first, "node2"), (second, "node1")] {
            try station.sees(name, as: .alive)
        }
        for number in 0..<50 { _ = try Self.send("e\(number)", by: first.served) }
        for station in [first, second] {
            let events = try Self.events(50, of: station.served)
            #expect(events.map(\.name) == (0..<50).map { "e\($0)" })
            #expect(events.allSatisfy { $0.from == "node1" })
        }
        _ = try Self.send("back", by: second.served)
        #expect(try Self.events(51, of: first.served).last?.from == "node2")
    }

    @Test func `every member of a Serf cluster gets an event once, with its time`() async throws {
        let first = try await Station.start("node1", serf: true)
        let second = try await Station.start(
            "node2",
            join: [first.node.boundAddress],
            serf: true
        )
        try first.sees("node2", as: .alive)
        try second.sees("node1", as: .alive)
        let results = try ["a", "b"].map { try Self.send($0, "x", by: first.served) }
        #expect(results.map(\.members) == [1, 1])
        for station in [first, second] {
            let events = try Self.events(2, of: station.served).sorted { $0.name < $1.name }
            #expect(events.map(\.time) == results.map(\.time))
            #expect(events.allSatisfy { $0.from == nil && $0.text == "x" })
        }
        let tooLong = [UInt8](repeating: 1, count: 600)
        let answer = try first.served.ask("POST /events/deploy", body: tooLong)
        #expect(answer.status == 413)
        let limit = try #require(try answer.decoded(ProblemBody.self).limit)
        for (bytes, status) in [(limit + 1, 413), (limit, 202)] {
            let payload = [UInt8](repeating: 1, count: bytes)
            #expect(try first.served.ask("POST /events/deploy", body: payload).status == status)
        }
    }

    @Test(arguments: [
        ("_serf_ping", 400, "name"), (String(repeating: "a", count: 256), 400, "name"),
        ("a?coalesce=yes", 400, "coalesce"), ("a?to=node2", 400, "to"),
    ])
    func `what cannot be meant is refused by name`(
        target: String,
        status: Int,
        field: String
    ) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("POST /events/\(target)", body: [])
            #expect(answer.status == status)
            #expect(try answer.decoded(ProblemBody.self).field == field)
        }
    }

    @Test func `more than readers of events can be told is refused with the limit`() async throws {
        try await ServedNode.run { served in
            let payload = [UInt8](repeating: 0x61, count: 16 * 1024 + 1)
            let answer = try served.ask("POST /events/a", body: payload)
            #expect(answer.status == 413)
            #expect(try answer.decoded(ProblemBody.self).limit == 16 * 1024)
            #expect(try served.ask("POST /events/a", body: payload.dropLast()).status == 202)
            #expect(try Self.events(1, of: served)[0].text?.utf8.count == 16 * 1024)
        }
    }

    @Test func `an event with an idempotency key is sent once`() async throws {
        try await ServedNode.run { served in
            let key = ["Idempotency-Key: deploy-17"]
            for _ in 0..<2 {
                let answer = try served.ask("POST /events/a", fields: key, body: [])
                #expect(answer.status == 202)
            }
            _ = try Self.send("b", by: served)
            #expect(try Self.events(2, of: served).map(\.name) == ["a", "b"])
        }
    }
}
