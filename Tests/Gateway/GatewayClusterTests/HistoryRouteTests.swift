// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /history` and what `GET /members` shows of former members, over a real socket.
@Suite(.scoped) struct HistoryRouteTests {
    private let clock = HandClock()

    /// A node that has seen web-1 come and go, and db-1 die.
    private func run(_ body: (ServedNode, MemberHistory) async throws -> Void) async throws {
        let history = MemberHistory(clock: { [clock] in clock.reading })
        history.hear(.changed(.joined(Member("web-1")), isSelf: false))
        history.hear(.missed("db-1", .refused))
        history.hear(.changed(.suspected(Member("db-1", .suspect)), isSelf: false))
        clock.pass(60_000)
        history.hear(.died("db-1"))
        history.hear(.left("web-1"))
        try await ServedNode.run(history: history) { served in
            served.node.publish(.of([Member("node1")]))
            try await body(served, history)
        }
    }

    private func types(_ query: String, _ served: ServedNode) throws -> [String] {
        let answer = try served.ask("GET /history\(query)")
        #expect(answer.status == 200, "\(answer.body)")
        return try answer.decoded(HistoryBody.self).entries.map(\.type)
    }

    @Test func `the history says what has happened, in order, and why`() async throws {
        try await run { served, _ in
            let body: HistoryBody = try served.ask("GET /history").decoded()
            #expect(
                body.entries.map(\.type)
                    == ["member-join", "member-suspect", "member-dead", "member-leave"]
            )
            #expect(body.entries.map(\.cause) == [nil, "process-ended", "process-ended", nil])
            #expect(body.last == body.entries.last?.number)
            #expect(body.entries[2].at == "2026-11-22T10:01:00.000Z")
            #expect(body.entries[2].evidence.contains { $0.result == "refused" })
            let rest = "?after=\(body.entries[1].number)"
            #expect(try types(rest, served) == ["member-dead", "member-leave"])
            #expect(try types("?after=\(body.last)", served) == [])
        }
    }

    @Test(arguments: [
        ("?member=db-1", ["member-suspect", "member-dead"]),
        ("?types=member-dead,member-leave", ["member-dead", "member-leave"]),
        ("?types=member-dead&types=member-join", ["member-join", "member-dead"]),
        ("?limit=1", ["member-leave"]), ("?limit=1&after=0", ["member-join"]),
        ("?since=1000h&limit=2", ["member-join", "member-suspect"]),
        ("?since=9999999999h&limit=1", ["member-join"]),
        ("?since=1970-01-01T00:00:00Z&limit=1", ["member-join"]),
        ("?member=db-1&types=member-join", []),
    ])
    func `filters let through what they say`(query: String, expected: [String]) async throws {
        try await run { served, _ in
            let types = try types(query, served)
            #expect(types == expected)
        }
    }

    @Test(arguments: [
        ("?since=yesterday", "since", "such as 1h"),
        ("?since=9999-01-01T00:00:00Z", "since", "since must be in the past"),
        ("?since=2026-02-30T00:00:00Z", "since", "such as 1h"),
        ("?since=", "since", "such as 1h"),
        ("?types=member-died", "types", "member-suspect, member-alive, member-dead"),
        ("?types=", "types", "use member-join"), ("?limit=0", "limit", "1 to 10000"),
        ("?limit=10001", "limit", "1 to 10000"), ("?after=x", "after", "whole number"),
        ("?member=", "member", "must be the name"),
        ("?members=db-1", "members", "did you mean member?"),
    ])
    func `a parameter that cannot be meant is refused with what can`(
        query: String,
        field: String,
        words: String
    ) async throws {
        try await run { served, _ in
            let answer = try served.ask("GET /history\(query)")
            #expect(answer.status == 400)
            let problem: ProblemBody = try answer.decoded()
            #expect(problem.field == field)
            #expect(problem.detail.contains(words), "\(problem.detail)")
        }
    }

    @Test func `an unknown member is refused with the nearest name`() async throws {
        try await run { served, _ in
            for path in ["/history?member=db-2", "/members/db-2", "/members/DB-1"] {
                let answer = try served.ask("GET \(path)")
                #expect(answer.status == 404)
                let problem: ProblemBody = try answer.decoded()
                #expect(problem.code == "unknown-member")
                #expect(problem.detail.contains(#"the nearest name is "db-1""#), "\(problem)")
            }
        }
    }

    @Test func `a member that the node has forgotten is shown with its cause and history`()
        async throws
    {
        try await run { served, _ in
            let list: MembersBody = try served.ask("GET /members").decoded()
            #expect(list.members.map(\.name) == ["db-1", "node1", "web-1"])
            #expect(list.members.map(\.state) == ["dead", "alive", "left"])
            #expect(list.members.map(\.cause) == ["process-ended", nil, nil])
            #expect(list.counts == .init(alive: 1, suspect: 0, dead: 1, left: 1))
            #expect(list.members.allSatisfy { $0.history == nil })
            let dead: MembersBody = try served.ask("GET /members?state=dead").decoded()
            #expect(dead.members.map(\.name) == ["db-1"])
            let member: MemberBody = try served.ask("GET /members/db-1").decoded()
            #expect(member.state == "dead" && member.cause == "process-ended")
            #expect(member.history?.map(\.type) == ["member-dead", "member-suspect"])
            let own: MemberBody = try served.ask("GET /members/node1").decoded()
            #expect(own.history == [])
        }
    }

    @Test func `who waits for a change hears that a member's time is over`() async throws {
        try await run { served, history in
            let version = try served.ask("GET /members").decoded(MembersBody.self).version
            let waiting = try served.open("GET /members?after=\(version)&wait=60s")
            try await served.parks(1)
            clock.pass(72 * 3_600_000)
            // As the alarm does.
            history.keep(Retention())
            let answer = try waiting.lastResponse()
            #expect(try answer.decoded(MembersBody.self).members.map(\.name) == ["node1"])
            #expect(answer.fields["etag"] != "\"\(version)\"")
        }
    }

    @Test func `a claim of a member's name makes a client look again`() async throws {
        try await run { served, history in
            let tag = try #require(try served.ask("GET /members/node1").fields["etag"])
            let claim = MemberEvent.conflict(existing: Member("node1"), claimant: Member("node1"))
            history.hear(.changed(claim, isSelf: true))
            let answer = try served.ask("GET /members/node1", fields: ["If-None-Match: \(tag)"])
            let member: MemberBody = try answer.decoded()
            #expect(member.history?.map(\.type) == ["name-conflict"])
        }
    }

    @Test(
        arguments: [
            ("2026-11-22T10:00:00Z", 1_795_341_600_000),
            ("2026-11-22T11:00:00+01:00", 1_795_341_600_000),
            ("2026-11-22t09:30:00.25-00:30", 1_795_341_600_250),
            ("2024-02-29T23:59:59.9999Z", 1_709_251_199_999), ("1970-01-01 00:00:00Z", 0),
            ("2023-02-29T00:00:00Z", nil), ("2026-13-01T00:00:00Z", nil), ("2026-11-22", nil),
            ("2026-11-22T10:00:00", nil), ("2026-11-22T10:00:00.Z", nil),
            ("1969-12-31T23:59:59Z", -1_000), ("0001-01-01T00:00:00Z", -62_135_596_800_000),
            ("2026-04-31T00:00:00Z", nil), ("0000-01-01T00:00:00Z", nil),
            ("2026-11-22T24:00:00Z", nil), ("2026-11-22T10:00:00Zx", nil), ("", nil),
        ] as [(String, Int64?)]
    )
    func `a time of RFC 3339 is read`(text: String, milliseconds: Int64?) {
        #expect(Timestamp.unixMilliseconds(rfc3339: text) == milliseconds)
    }
}
