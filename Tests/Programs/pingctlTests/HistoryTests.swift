// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import pingctl

/// `pingctl history`, `members NAME` and `forget` against a server that says what the test wants.
@Suite(.scoped) struct HistoryTests {
    private static let dead = """
        {"number":7,"at":"2026-12-23T03:12:44.123Z","type":"member-dead","member":"web3",\
        "address":"10.0.0.3:7946","incarnation":1,"cause":"udp-blocked",\
        "summary":"web3 is dead: it answers over TCP, but not over UDP.",\
        "evidence":[{"at":"2026-12-23T03:12:40.000Z","kind":"ping","result":"no-answer",\
        "text":"A ping over UDP got no answer."}]}
        """
    private static let history = "{\"entries\":[\(dead)],\"last\":7}"

    private func run(_ words: [String], _ server: CannedServer) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(words + ["--url", server.url])
    }

    private func unknown(_ name: String) -> CannedServer.Answer {
        .problem(
            404,
            "unknown-member",
            detail: "No member is called \\\"\(name)\\\"; did you mean \\\"web3\\\"?"
        )
    }

    @Test func `what happened is a row, and its evidence stands below if it is asked for`() throws {
        let server = try CannedServer(.json(Self.history))
        #expect(
            try run(["history"], server).output == """
                TIME                      MEMBER  EVENT        DETAIL
                2026-12-23T03:12:44.123Z  web3    member-dead  \
                web3 is dead: it answers over TCP, but not over UDP.

                """
        )
        #expect(
            try run(["history", "-v"], server).output == """
                TIME                      MEMBER  EVENT        DETAIL
                2026-12-23T03:12:44.123Z  web3    member-dead  \
                web3 is dead: it answers over TCP, but not over UDP.
                2026-12-23T03:12:40.000Z          ping         A ping over UDP got no answer.

                """
        )
        #expect(try run(["history", "-o", "ndjson"], server).output == Self.dead + "\n")
    }

    @Test func `sentences that repeat are one row with their number`() throws {
        let ping = #"{"at":"2026-12-23T03:12:41.000Z","kind":"ping","text":"No answer."}"#
        let evidence = [ping, ping, ping].joined(separator: ",")
        let entry = Self.dead.replacing(#/"evidence":.*/#, with: "\"evidence\":[\(evidence)]}")
        let server = try CannedServer(.json("{\"entries\":[\(entry)],\"last\":7}"))
        let lines = try run(["history", "-v"], server).output.split(separator: "\n")
        #expect(lines.count == 3 && lines.last?.hasSuffix("No answer. (3 times)") == true)
    }

    @Test func `a closed standard output is no place for a socket`() throws {
        let server = try CannedServer(.json(Self.history))
        let pingctl = try TestProgram("pingctl").path
        let outcome = try TestProgram(path: "/bin/sh")
            .run(["-c", "\"$0\" history --url \"$1\" >&-", pingctl, server.url])
        #expect(outcome == .init(status: 0, output: "", errors: ""))
        #expect(server.requests.count == 1)
    }

    @Test func `filters travel in the query`() throws {
        let server = try CannedServer(.json(Self.history))
        let words = [
            "history", "--since", "7d", "--member", "web 3", "--type", "member-dead", "--type",
            "member-leave", "--limit", "5",
        ]
        #expect(try run(words, server).status == 0)
        let target =
            "/history?member=web%203&since=7d&types=member-dead%2Cmember-leave&scope=cluster"
            + "&limit=5"
        #expect(server.requests[0].hasPrefix("GET \(target) HTTP/1.1"))
    }

    @Test func `a member is shown in full, with its cause and what led to it`() throws {
        let member = Samples.member("web3", state: "dead", meta: #"{"zone":"1a"}"#).dropLast()
        let answer = member + ",\"cause\":\"udp-blocked\",\"history\":[\(Self.dead)]}"
        let server = try CannedServer(.json(String(answer)))
        let outcome = try run(["members", "web3"], server)
        #expect(server.requests[0].hasPrefix("GET /members/web3 HTTP/1.1"))
        let lines = outcome.output.split(separator: "\n")
        let facts = lines.map { $0.split(separator: " ").prefix(2).joined(separator: " ") }
        for fact in ["name web3", "state dead", "cause udp-blocked", "tag zone"] {
            #expect(facts.contains(fact), "\(outcome.output)")
        }
        #expect(lines.last?.hasSuffix("A ping over UDP got no answer.") == true)
        #expect(outcome.status == 0)
    }

    @Test func `an unknown name is refused in the node's words, the others are shown`() throws {
        let server = try CannedServer { [self] _, request in
            request.hasPrefix("GET /members/web3 ") ? .json(Samples.member("web3")) : unknown("wb3")
        }
        let none = try run(["members", "wb3"], server)
        let words = "pingctl: No member is called \"wb3\"; did you mean \"web3\"?\n"
        #expect(none == .init(status: 1, output: "", errors: words))
        let partly = try run(["members", "web3", "wb3"], server)
        #expect(partly.status == 2 && partly.errors == words)
        let mixed = try run(["members", "web3", "--state", "dead"], server)
        #expect(mixed.status == 64)
    }

    @Test func `causes have a column behind the others, if there are any`() throws {
        let dead = Samples.member("web3", state: "dead").dropLast() + #","cause":"unreachable"}"#
        let server = try CannedServer(
            .json(Samples.members([Samples.member("web1", isSelf: true), String(dead)]))
        )
        let lines = try run(["members"], server).output.split(separator: "\n")
        #expect(lines[0].hasSuffix("META  CAUSE"))
        #expect(lines[1].hasSuffix("Z  -     -"))
        #expect(lines[2].hasSuffix("Z  -     unreachable"))
    }

    @Test func `who has forgotten a member is told, and who was silent is exit code 2`() throws {
        let server = try CannedServer { [self] _, request in
            if request.contains("/forget/preview ") {
                return .json(#"{"name":"any","listed":true,"outboxes":[],"notKnown":[]}"#)
            }
            if request.hasPrefix("POST /members/web3/forget ") {
                let rest = #""silent":["web4"],"cancelled":[]"#
                return .json(#"{"name":"web3","forgotten":["web1","web2"],\#(rest)}"#)
            }
            if request.hasPrefix("POST /members/web5/forget ") {
                return .json(#"{"name":"web5","forgotten":["web1"],"silent":[],"cancelled":[]}"#)
            }
            return unknown("wb3")
        }
        let partly = try run(["forget", "web3"], server)
        #expect(partly.status == 2)
        #expect(
            partly.output == """
                MEMBER  NODE  STATUS
                web3    web1  forgotten
                web3    web2  forgotten
                web3    web4  silent

                """
        )
        #expect(try run(["forget", "web5"], server).status == 0)
        #expect(try run(["forget", "wb3"], server).status == 1)
        #expect(try run(["forget", "web5", "wb3"], server).status == 2)
    }
}
