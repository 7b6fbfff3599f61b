// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Messaging
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /nodes/{name}/{path}`: another member, read through this one.
@Suite(.scoped) struct NodesRouteTests {
    private static func withPair(
        second: GatewaySettings = GatewaySettings(version: "9.8.7"),
        lanes: Bool = true,
        _ body: (Station, Station) async throws -> Void
    ) async throws {
        let one = try await Station.start("one")
        let two = try await Station.start(
            "two",
            gateway: second,
            join: [one.node.boundAddress],
            lanes: lanes
        )
        try one.sees("two")
        try two.sees("one")
        do {
            try await body(one, two)
        } catch {
            await two.stop()
            await one.stop()
            throw error
        }
        await two.stop()
        await one.stop()
    }

    @Test func `any node shows what another one says of itself`() async throws {
        try await Self.withPair { one, two in
            for station in [one, two] {
                let me: SelfBody = try station.served.ask("GET /nodes/two/self").decoded()
                #expect(me.name == "two" && me.permissions == nil)
                let list: MembersBody = try station.served.ask("GET /nodes/two/members").decoded()
                #expect(list.localName == "two" && list.members.map(\.name) == ["one", "two"])
                let member = try station.served.ask("GET /nodes/two/members/one")
                #expect(member.status == 200 && member.body.contains(#""self":false"#))
                let status: StatusBody = try station.served.ask("GET /nodes/two/status").decoded()
                #expect(status.node.name == "two")
                let metrics = try station.served.ask("GET /nodes/two/metrics")
                #expect(metrics.fields["content-type"]?.hasPrefix("text/plain") == true)
                #expect(metrics.body.contains("pingd_build_info"))
            }
        }
    }

    @Test func `parameters and refusals are those of the member that is asked`() async throws {
        try await Self.withPair { one, _ in
            let some: MembersBody = try one.served.ask("GET /nodes/two/members?name=o*").decoded()
            #expect(some.members.map(\.name) == ["one"])
            let wrong = try one.served.ask("GET /nodes/two/members?colour=red")
            #expect(wrong.status == 400)
            #expect(wrong.fields["content-type"] == "application/problem+json")
            #expect(try wrong.decoded(ProblemBody.self).field == "colour")
            let missing = try one.served.ask("GET /nodes/two/members/on")
            #expect(missing.status == 404)
            let owner: OwnerBody = try one.served.ask("GET /nodes/two/owner?key=a").decoded()
            #expect(owner.candidates == 2)
        }
    }

    @Test func `a watcher of another node's list hears of its next change`() async throws {
        try await Self.withPair { one, two in
            let list: MembersBody = try one.served.ask("GET /nodes/two/members").decoded()
            let path = "GET /nodes/two/members?after=\(list.version)&wait=30s"
            let waiting = try one.served.open(path)
            _ = try two.served.ask("PUT /meta", body: Array(#"{"role":"db"}"#.utf8))
            let next: MembersBody = try waiting.lastResponse().decoded()
            #expect(next.version > list.version)
        }
    }

    @Test func `only what can be read is passed on`() async throws {
        try await Self.withPair { one, _ in
            for path in ["healthz", "messages", "keys", "leave", "openapi.yaml", "nodes"] {
                let answer = try one.served.ask("GET /nodes/two/\(path)")
                #expect(answer.status == 400, "\(path)")
                let problem: ProblemBody = try answer.decoded()
                #expect(problem.field == "path" && problem.detail.contains("members"))
            }
            #expect(try one.served.ask("POST /nodes/two/self", body: []).status == 405)
        }
    }

    @Test func `an unknown member is 404, with the nearest name`() async throws {
        try await Self.withPair { one, _ in
            let answer = try one.served.ask("GET /nodes/tow/self")
            #expect(answer.status == 404)
            let problem: ProblemBody = try answer.decoded()
            #expect(problem.code == "unknown-member")
            #expect(problem.detail.contains(#"the nearest name is "two""#), "\(problem.detail)")
        }
    }

    @Test func `a node that lets nobody read is not read through others`() async throws {
        var closed = GatewaySettings(version: "1")
        closed.allowed = [.send]
        try await Self.withPair(second: closed) { one, _ in
            let answer = try one.served.ask("GET /nodes/two/members")
            #expect(answer.status == 403)
            #expect(try answer.decoded(ProblemBody.self).code == "not-permitted")
        }
    }

    @Test func `who may send and not read gets nothing by calling the method`() async throws {
        var sender = GatewaySettings(version: "1")
        sender.allowed = [.send]
        let station = try await Station.start("one", gateway: sender)
        for method in [PeerMethod.read.rawValue, PeerMethod.view.rawValue] {
            let answer = try station.served.ask("POST /rpc/one/\(method)", body: [])
            #expect(answer.status == 403, "\(answer.body)")
        }
    }

    @Test func `a member without lanes cannot be read, and says so`() async throws {
        try await Self.withPair(lanes: false) { one, _ in
            let answer = try one.served.ask("GET /nodes/two/self")
            #expect(answer.status == 502)
            #expect(try answer.decoded(ProblemBody.self).code == "no-lane")
        }
    }

    /// Asks a member that answers calls like this.
    private static func ask(
        _ path: String,
        _ reply: @escaping @Sendable (OutgoingCall) -> (LaneStatus, String)
    ) async throws -> TestResponse {
        let node = ScriptedNode()
        node.script.withLock { script in
            script.snapshot = MemberSnapshot(
                version: 1,
                localName: "node1",
                members: [Member("node1"), Member("old")]
            )
            script.call = { outgoing, listener in
                let (status, body) = reply(outgoing)
                listener(.reply(status, body: Array(body.utf8), isStreamed: false))
                return CallHandle { _ in }
            }
        }
        var answer: TestResponse?
        try await ServedNode.run(node) { answer = try $0.ask("GET /nodes/old/\(path)") }
        return try #require(answer)
    }

    @Test func `a program that does not serve reads is not called old`() async throws {
        let members = try await Self.ask("members") { _ in (.unknownMethod, "") }
        #expect(try members.decoded(ProblemBody.self).code == "unknown-method")
    }

    @Test(arguments: [
        "", "200", "200 html\n<script>", "302 json\n{}", "99999 json\n{}", "200 json x\n{}",
        "HTTP/1.1 200 OK\r\n\r\n",
    ])
    func `what is no answer is not passed on`(bytes: String) async throws {
        let answer = try await Self.ask("members") { _ in (.ok, bytes) }
        #expect(answer.status == 502)
        #expect(try answer.decoded(ProblemBody.self).code == "broken-answer")
    }

    @Test func `an answer without end is refused at its limit`() async throws {
        let large = String(repeating: " ", count: PeerMethod.read.rules.replyLimit + 1)
        let answer = try await Self.ask("members") { _ in (.ok, large) }
        #expect(answer.status == 502)
        let problem: ProblemBody = try answer.decoded()
        #expect(
            problem.code == "answer-too-large" && problem.limit == PeerMethod.read.rules.replyLimit
        )
    }
}
