// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import MessageBuffers
import Synchronization
import TestSupport
import Testing

@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Memberlist

/// `POST /queries/{name}` and the programs that answer, over real nodes.
@Suite(.scoped) struct QueryTests {
    private static let lines = ["Accept: application/x-ndjson"]

    private func withStations(
        _ count: Int,
        serf: Bool = false,
        _ body: ([ServedNode]) async throws -> Void
    ) async throws {
        var stations = [try await Station.start("node1", serf: serf)]
        let address = stations[0].node.boundAddress
        for number in 2...count {
            stations.append(try await Station.start("node\(number)", join: [address], serf: serf))
        }
        for station in stations {
            for number in 1...count { try station.sees("node\(number)", as: .alive) }
        }
        do {
            try await body(stations.map(\.served))
        } catch {
            for station in stations { await station.stop() }
            throw error
        }
        for station in stations { await station.stop() }
    }

    /// Makes a program known that answers a query, and has gone again.
    private func announce(_ name: String, at nodes: [ServedNode]) throws {
        for node in nodes {
            #expect(try node.ask("GET /queries/next?names=\(name)").status == 204)
        }
    }

    private func take(_ name: String, at node: ServedNode) throws -> TakenQueryBody {
        try node.ask("GET /queries/next?names=\(name)&wait=60s").decoded()
    }

    private func answer(
        _ query: TakenQueryBody,
        _ words: String,
        at node: ServedNode,
        status: String = "ok"
    ) throws -> TestResponse {
        let line = "POST /queries/\(query.id)/answer?status=\(status)"
        return try node.ask(line, body: Array(words.utf8))
    }

    @Test func `programs beside members answer, and the others are named at once`() async throws {
        try await withStations(3) { nodes in
            try announce("load", at: Array(nodes[..<2]))
            let asker = try nodes[0].open("POST /queries/load?timeout=60s", body: Array("1".utf8))
            let own = try take("load", at: nodes[0])
            let taken = try take("load", at: nodes[1])
            #expect((taken.name, taken.from, taken.text) == ("load", "node1", "1"))
            #expect(taken.deadline != nil && taken.limit == 1 << 20)
            #expect(try answer(taken, "0.42", at: nodes[1]).status == 204)
            #expect(try answer(own, "no disk", at: nodes[0], status: "failed").status == 204)
            let result: QueryResultBody = try asker.lastResponse().decoded()
            #expect(result.name == "load" && result.silent == ["node3"])
            #expect(result.answers.map(\.from) == ["node2"])
            #expect((result.answers[0].text, result.answers[0].base64) == ("0.42", "MC40Mg=="))
            #expect(result.failed.map(\.from) == ["node1"])
            #expect(result.failed[0].error == "no disk")
            #expect(try answer(taken, "late", at: nodes[1]).status == 409)
        }
    }

    @Test func `each answer is a line as soon as it is there`() async throws {
        try await withStations(2) { nodes in
            try announce("load", at: nodes)
            let asker = try nodes[0].open("POST /queries/load", fields: Self.lines, body: [])
            _ = try answer(try take("load", at: nodes[1]), "first", at: nodes[1])
            var seen = ""
            while !seen.contains("\"first\"") {
                let bytes = try asker.receive()
                try #require(!bytes.isEmpty)
                seen += String(decoding: bytes, as: UTF8.self)
            }
            #expect(seen.contains("Content-Type: application/x-ndjson; charset=utf-8\r\n"))
            #expect(!seen.contains("silent"))
            _ = try answer(try take("load", at: nodes[0]), "second\u{2028}", at: nodes[0])
            while case let bytes = try asker.receive(), !bytes.isEmpty {
                seen += String(decoding: bytes, as: UTF8.self)
            }
            #expect(seen.contains(#""second\u2028""#))
            #expect(seen.contains("{\"silent\":[]}\n\r\n0\r\n\r\n"))
        }
    }

    @Test func `a reader of lines that leaves gives the query up`() async throws {
        try await withStations(2) { nodes in
            try announce("load", at: nodes)
            var asker: TestConnection? = try nodes[0].open(
                "POST /queries/load?to=node2&timeout=60s",
                fields: Self.lines,
                body: []
            )
            let taken = try take("load", at: nodes[1])
            #expect(asker != nil)
            asker = nil
            try eventually {
                let me: SelfBody = try nodes[1].ask("GET /self").decoded()
                return me.queues["queries-leased"] == 0
            }
            let late = try answer(taken, "late", at: nodes[1])
            #expect(try late.decoded(ProblemBody.self).code == "call-over")
        }
    }

    @Test func `only the members that were chosen are asked`() async throws {
        try await withStations(2) { nodes in
            let chosen: QueryResultBody = try nodes[0].ask("POST /queries/a?to=node2").decoded()
            #expect(chosen.silent == ["node2"])
            let none: QueryResultBody = try nodes[0].ask("POST /queries/a?meta.role=db").decoded()
            #expect(none.silent.isEmpty && none.answers.isEmpty)
            let unknown = try nodes[0].ask("POST /queries/a?to=node2&to=node7")
            #expect(unknown.status == 404)
            #expect(try unknown.decoded(ProblemBody.self).members == ["node7"])
        }
    }

    @Test func `members of a Serf cluster answer, no longer than Serf carries`() async throws {
        try await withStations(2, serf: true) { nodes in
            try announce("load", at: nodes)
            let asker = try nodes[0].open("POST /queries/load?timeout=60s", body: Array("1".utf8))
            let own = try take("load", at: nodes[0])
            let taken = try take("load", at: nodes[1])
            #expect((taken.from, taken.text) == ("node1", "1"))
            let long = String(repeating: "x", count: taken.limit + 1)
            let refusal = try answer(taken, long, at: nodes[1])
            #expect(refusal.status == 413)
            #expect(try refusal.decoded(ProblemBody.self).limit == taken.limit)
            _ = try answer(taken, String(long.dropLast()), at: nodes[1])
            _ = try answer(own, "short", at: nodes[0])
            let result: QueryResultBody = try asker.lastResponse().decoded()
            #expect(Set(result.answers.map(\.from)) == ["node1", "node2"])
            #expect(result.silent.isEmpty && result.failed.isEmpty)
            let silent: QueryResultBody = try nodes[0].ask("POST /queries/a?timeout=1ms").decoded()
            #expect(silent.silent == ["node1", "node2"])
            let tooLong = [UInt8](repeating: 1, count: 1_024)
            let answer = try nodes[0].ask("POST /queries/a", fields: Self.lines, body: tooLong)
            #expect(answer.status == 413)
            let limit = try answer.decoded(ProblemBody.self).limit ?? 0
            #expect(limit > 800)
        }
    }

    @Test(arguments: [
        ("_serf_ping", "name"), ("a?timeout=61s", "timeout"), ("a?to=", "to"),
        ("a?relay=9", "relay"), ("a?relay=-1", "relay"), ("a?role=db", "role"),
        ("a?meta.=db", "meta."),
    ])
    func `what cannot be meant is refused by name`(target: String, field: String) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("POST /queries/\(target)", body: [])
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).field == field)
        }
    }

    @Test func `so many queries are under way, and no more`() async throws {
        try await ServedNode.run { served in
            served.node.publish(.of([Member("node1")]))
            served.node.script.withLock { $0.call = { _, _ in CallHandle { _ in } } }
            let waiting = try (0..<QueryAsker.limit).map { _ in
                try served.open("POST /queries/a", fields: Self.lines, body: [])
            }
            // The head of a stream comes when its query is on its way.
            for connection in waiting {
                let head = try connection.receive()
                #expect(!head.isEmpty)
            }
            let answer = try served.ask("POST /queries/a", body: [])
            #expect((answer.status, answer.fields["retry-after"]) == (429, "1"))
        }
    }

    @Test func `the body of a call for a query can be read again, and no other`() {
        let query = QueryMessage(name: "load", payload: [0, 1])
        #expect(query.bytes == [4] + Array("load".utf8) + [0, 1])
        #expect(QueryMessage(query.bytes) == query)
        for bytes in [[], [0], [0, 1], [2, 0x61], [1, 0xFF]] as [[UInt8]] {
            #expect(QueryMessage(bytes) == nil)
        }
    }
}
