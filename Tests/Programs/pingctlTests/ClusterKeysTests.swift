// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `pingctl keys` for all members, against a server that says what the test wants.
@Suite(.scoped) struct ClusterKeysTests {
    private func run(
        _ arguments: [String],
        _ server: CannedServer,
        input: String = ""
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(arguments + ["--url", server.url], input: input)
    }

    /// An answer in which web1 has these keys, the first its primary, and the others are as given.
    private static func answer(
        id: String? = nil,
        keys: [String] = [],
        others: String = "",
        complete: Bool = true,
        dead: String = "",
        left: String = ""
    ) -> String {
        let ring = keys.enumerated().map { index, key in
            #"{"id":"\#(key)","primary":\#(index == 0),"bits":256}"#
        }
        let named = id.map { #""id":"\#($0)","# } ?? ""
        return #"{\#(named)"complete":\#(complete),"members":[{"name":"web1","status":"done","#
            + #""keys":[\#(ring.joined(separator: ","))]}\#(others)],"#
            + #""dead":[\#(dead)],"left":[\#(left)]}"#
    }

    private static let stock = #",{"name":"stock","status":"unable","reason":"It is no pingd."}"#

    @Test func `the keys of all members are a table, and who has none to tell is a remark`() throws
    {
        let body = Self.answer(keys: ["aa", "bb", "cc"], others: Self.stock, complete: false)
        let server = try CannedServer(.json(body))
        let outcome = try run(["keys", "--all"], server)
        #expect(
            outcome.output == """
                MEMBER  ENCRYPTS WITH  ALSO HAS  REMARK
                web1    aa             bb,cc     -
                stock   -              -         It is no pingd.

                """
        )
        #expect(outcome.status == 2)
        #expect(server.requests[0].hasPrefix("GET /keys?scope=cluster&timeout=10s HTTP/1.1"))
    }

    @Test(arguments: [
        (["use", "aa", "--all"], "POST /keys?scope=cluster&timeout=10s "),
        (["use", "aa", "--all", "--force"], "POST /keys?scope=cluster&force=true&timeout=10s "),
        (["remove", "aa", "--all"], "DELETE /keys?id=aa&scope=cluster&timeout=10s "),
        (["install", "-", "--all"], "POST /keys?scope=cluster&timeout=10s "),
    ])
    func `a change for all members says who has made it`(words: [String], start: String) throws {
        let server = try CannedServer(.json(Self.answer(id: "aa", dead: #""web9""#)))
        let outcome = try run(["keys"] + words, server, input: "AAECAwQFBgcICQoLDA0ODw==\n")
        #expect(outcome.output == "MEMBER  STATUS  REMARK\nweb1    done    -\n")
        #expect(outcome.status == 0)
        #expect(outcome.errors.contains("before they start again: web9"))
        #expect(server.requests.last?.hasPrefix(start) == true, "\(server.requests)")
    }

    @Test func `a rotation installs, uses and removes, and shows each step`() throws {
        let server = try CannedServer { count, request in
            switch count {
            case 0: .json(Self.answer(keys: ["old1", "old2"]))
            case 1, 2: .json(Self.answer(id: "new1"))
            default: .json(Self.answer(id: request.contains("id=old1") ? "old1" : "old2"))
            }
        }
        let outcome = try run(["keys", "rotate"], server)
        #expect(outcome.status == 0, "\(outcome.errors)")
        let lines = outcome.output.split(separator: "\n")
            .map { $0.split(separator: " ").map(String.init) }
        #expect(
            lines == [
                ["STEP", "KEY", "MEMBERS"], ["installed", "new1", "1", "of", "1"],
                ["used", "new1", "1", "of", "1"], ["removed", "old1", "1", "of", "1"],
                ["removed", "old2", "1", "of", "1"],
            ]
        )
        #expect(server.requests[1].contains(#"{"action":"install","key":"#))
        #expect(server.requests[2].hasSuffix(#"{"action":"use","id":"new1"}"#))
    }

    @Test func `a rotation stops at the step that a member cannot follow`() throws {
        let server = try CannedServer { count in
            .json(
                count == 0
                    ? Self.answer(keys: ["old1"])
                    : Self.answer(id: "new1", others: Self.stock, complete: false)
            )
        }
        let outcome = try run(["keys", "rotate"], server)
        #expect(outcome.status == 2)
        #expect(outcome.errors.contains("pingctl: stock: It is no pingd.\n"))
        #expect(server.requests.count == 3)
        #expect(
            server.requests.last?.hasPrefix("DELETE /keys?id=new1&scope=cluster&force=") == true
        )
    }

    @Test func `a rotation stops if the node has lost members of its first step`() throws {
        let web2 = #",{"name":"web2","status":"done"}"#
        let server = try CannedServer { count in
            let others = count < 2 ? web2 : ""
            return .json(Self.answer(id: "new1", keys: ["old1"], others: others, dead: #""web9""#))
        }
        let outcome = try run(["keys", "rotate"], server)
        #expect(outcome.status == 2 && outcome.errors.contains("pingctl: web2: "))
        #expect(outcome.errors.contains("before they start again: web9"))
        #expect(!server.requests.contains { $0.hasPrefix("DELETE") })
    }

    @Test func `a rotation clears a crowded ring first, and names who may be locked out`() throws {
        let body = Self.answer(id: "new1", keys: ["k0", "k1", "k2", "k3", "k4"], left: #""web7""#)
        let server = try CannedServer(.json(body))
        let outcome = try run(["keys", "rotate"], server)
        let steps = server.requests.dropFirst().map {
            $0.hasPrefix("POST") ? "+" : $0.dropFirst(16).prefix(2)
        }
        #expect(steps == ["k1", "k2", "k3", "k4", "+", "+", "k0"])
        #expect(outcome.errors.contains("start again: web7"))
        #expect(outcome.errors.contains("-keyring-file: web1"))
    }

    @Test func `a rotation that a restart would undo does not begin`() throws {
        let unsaved = #",{"name":"web2","status":"done","saved":false}"#
        let server = try CannedServer(.json(Self.answer(id: "new1", keys: ["k"], others: unsaved)))
        let outcome = try run(["keys", "rotate"], server)
        #expect(outcome.status == 1 && outcome.errors.contains("restart: web2;"))
        #expect(server.requests.count == 1)
    }

    @Test func `a rotation does not begin beside a member that tells no keys`() throws {
        let body = Self.answer(keys: ["old1"], others: Self.stock, complete: false)
        let server = try CannedServer(.json(body))
        let outcome = try run(["keys", "rotate"], server)
        #expect(outcome.status == 1)
        #expect(outcome.errors.contains("nothing was changed"))
        #expect(server.requests.count == 1)
    }

    @Test func `what a change leaves undone is said first, and stops a rotation`() throws {
        let body = Self.answer(id: "new1", keys: ["old1"]).dropLast() + #","undone":["The WAN."]}"#
        let server = try CannedServer(.json(String(body)))
        let refused = try run(["keys", "rotate"], server)
        #expect(refused.status == 1 && refused.errors.hasPrefix("pingctl: The WAN.\n"))
        #expect(server.requests.allSatisfy { $0.hasPrefix("GET ") })
        for words in [
            ["rotate", "--lan-only"], ["use", "aa", "--all"], ["remove", "aa", "--all"],
        ] {
            let outcome = try run(["keys"] + words, server)
            #expect(outcome.status == 0 && outcome.errors.hasPrefix("pingctl: The WAN.\n"))
        }
    }
}

/// `pingctl rtt` for two members.
@Suite(.scoped) struct RoundTripTests {
    private static let members = Samples.members(
        ["node1", "node2", "node3"].map { Samples.member($0) }
    )

    private func run(_ arguments: [String], _ trip: CannedServer.Answer) throws
        -> (TestProgram.Outcome, [String])
    {
        let server = try CannedServer { _, request in
            request.hasPrefix("GET /members ") ? .json(Self.members) : trip
        }
        let outcome = try TestProgram("pingctl").run(["rtt"] + arguments + ["--url", server.url])
        return (outcome, server.requests)
    }

    @Test func `the distance of two members of a Serf cluster is an estimate`() throws {
        let trip =
            #"{"from":"node2","to":"node3","rttMs":1.5,"estimated":true,"#
            + #""at":"2026-11-22T10:00:00.000Z"}"#
        let (outcome, requests) = try run(["node2", "node3"], .json(trip))
        #expect(
            outcome.output == """
                FROM   TO     MS    MEASURED
                node2  node3  1.50  estimated

                """,
            "\(outcome.errors)"
        )
        #expect(requests.last?.hasPrefix("GET /rtt?from=node2&to=node3 ") == true)
        let json = try run(["node2", "node3", "-o", "ndjson"], .json(trip)).0.output
        #expect(json.contains(#""rttMs":1.5,"at":"2026-11-22T10:00:00.000Z","estimated":true"#))
    }

    @Test func `a distance that nobody knows is exit code 1`() throws {
        let problem = CannedServer.Answer.problem(404, "no-round-trip", detail: "not yet")
        let (outcome, _) = try run(["node2", "node3"], problem)
        #expect(outcome.status == 1)
        #expect(outcome.errors == "pingctl: not yet (try again in a minute)\n")
    }
}
