// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// `/self`, health, the description, and what the server says by itself.
@Suite(.scoped) struct NodeRouteTests {
    @Test func `a node says of itself what it knows, with the counters of HTTP`() async throws {
        try await ServedNode.run { served in
            _ = try served.ask("GET /nothing")
            let answer = try served.ask("GET /self")
            #expect(answer.status == 200)
            let body: SelfBody = try answer.decoded()
            #expect(body.name == "node1" && body.version == "9.8.7")
            #expect(body.address == "192.0.2.1:7946" && body.bind == "0.0.0.0:7946")
            #expect(body.http == served.address)
            #expect(body.uptimeSeconds == 12.345)
            #expect(body.incarnation == 3 && body.healthScore == 1)
            #expect(body.protocolVersions == VersionsBody(min: 1, max: 5, current: 2))
            #expect(body.ready && !body.joined && !body.leaving)
            #expect(body.counters["packets-received"] == .max)
            #expect(body.counters["http-responses-4xx"] == 1)
            #expect(body.counters["http-connections-accepted"] == 2)
            #expect(body.queues["broadcasts"] == 2 && body.queues["http-parked"] == 0)
            #expect(body.queues["http-connections"]! >= 1)
            #expect(answer.body.hasPrefix(#"{"name":"node1","version":"9.8.7","address":"#))
        }
    }

    @Test func `a node that has stopped cannot speak of itself`() async throws {
        try await ServedNode.run { served in
            served.node.script.withLock { $0.report = nil }
            let answer = try served.ask("GET /self")
            #expect(answer.status == 503)
            #expect(try answer.decoded(ProblemBody.self).code == "node-stopped")
        }
    }

    @Test func `health is whether the node's thread answers`() async throws {
        try await ServedNode.run { served in
            let well = try served.ask("GET /healthz")
            #expect(well.status == 200 && well.body == "{\"status\":\"ok\"}\n")
            served.node.script.withLock { $0.answersReports = false }
            let hung = try served.ask("GET /healthz")
            #expect(hung.status == 503)
            #expect(
                try hung.decoded(HealthBody.self)
                    == HealthBody(status: "unavailable", reason: "The node does not respond.")
            )
        }
    }

    @Test func `a node is ready when it has joined as it was asked to, and is not leaving`()
        async throws
    {
        try await ServedNode.run { served in
            let cases = [
                (Node.Readiness(wantsToJoin: false, hasJoined: false, isLeaving: false), 200),
                (Node.Readiness(wantsToJoin: true, hasJoined: false, isLeaving: false), 503),
                (Node.Readiness(wantsToJoin: true, hasJoined: true, isLeaving: false), 200),
                (Node.Readiness(wantsToJoin: false, hasJoined: true, isLeaving: true), 503),
            ]
            for (readiness, status) in cases {
                served.node.script.withLock { $0.readiness = readiness }
                let answer = try served.ask("GET /readyz")
                #expect(answer.status == status, "\(readiness)")
                let body: HealthBody = try answer.decoded()
                #expect((body.reason == nil) == (status == 200))
            }
        }
    }

    @Test func `a path that leads nowhere is 404 as a problem`() async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /nothing")
            #expect(answer.status == 404)
            #expect(answer.fields["content-type"] == "application/problem+json")
            #expect(try answer.decoded(ProblemBody.self).code == "not-found")
        }
    }

    @Test(arguments: [
        ("DELETE /members", "GET, HEAD"), ("POST /members/node1", "GET, HEAD"),
        ("GET /send", "POST"), ("PUT /self", "GET, HEAD"), ("POST /healthz", "GET, HEAD"),
    ])
    func `a wrong method is 405 with those that are right`(
        request: String,
        allowed: String
    ) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask(request, body: [])
            #expect(answer.status == 405)
            let allow = Set(answer.fields["allow"]!.split(separator: ", ").map(String.init))
            #expect(
                allow.subtracting(["OPTIONS"])
                    == Set(allowed.split(separator: ", ").map(String.init))
            )
            #expect(try answer.decoded(ProblemBody.self).code == "method-not-allowed")
        }
    }

    @Test func `bytes that are no request are a problem, not a riddle`() async throws {
        try await ServedNode.run { served in
            let connection = try TestConnection(served.address)
            try connection.send(Array("HELLO\r\n\r\n".utf8))
            let answer = try connection.lastResponse()
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).code == "bad-request")
        }
    }

    @Test func `the id of a request comes back, in answers and in problems`() async throws {
        try await ServedNode.run { served in
            for path in ["/members", "/self", "/nothing", "/members?x=y"] {
                let answer = try served.ask("GET \(path)", fields: ["X-Request-Id: abc-1"])
                #expect(answer.fields["x-request-id"] == "abc-1", "\(path)")
                let made = try served.ask("GET \(path)").fields["x-request-id"]
                #expect(made?.isEmpty == false, "\(path)")
            }
        }
    }
}

/// However many ask, the node makes one report at a time.
@Suite(.scoped) struct SharedReportsTests {
    /// Makes a report when the test says so.
    private final class Node: Sendable {
        let asked = Mutex<[SharedReports.Completion]>([])

        func answer() {
            let askers = asked.withLock { asked in
                defer { asked = [] }
                return asked
            }
            for asker in askers { asker(nil) }
        }
    }

    @Test func `a thousand who ask at once share a report that begins after they have asked`() {
        let node = Node()
        let answered = Mutex(0)
        let reports = SharedReports { completion in node.asked.withLock { $0.append(completion) } }
        for _ in 0..<1_000 { reports.ask { _ in answered.withLock { $0 += 1 } } }
        #expect(node.asked.withLock { $0.count } == 1)
        #expect(answered.withLock { $0 } == 0)
        node.answer()
        #expect(answered.withLock { $0 } == 1 && node.asked.withLock { $0.count } == 1)
        node.answer()
        #expect(answered.withLock { $0 } == 1_000 && node.asked.withLock { $0.isEmpty })
        reports.ask { _ in answered.withLock { $0 += 1 } }
        #expect(node.asked.withLock { $0.count } == 1)
        node.answer()
        #expect(answered.withLock { $0 } == 1_001)
    }

    @Test func `a node that hangs keeps so many askers and no more`() {
        let node = Node()
        let answered = Mutex(0)
        let reports = SharedReports { completion in node.asked.withLock { $0.append(completion) } }
        for _ in 0..<SharedReports.waitingLimit + 10 {
            reports.ask { _ in answered.withLock { $0 += 1 } }
        }
        for _ in 0..<2 { node.answer() }
        #expect(answered.withLock { $0 } == SharedReports.waitingLimit)
    }
}

/// `GET /probes`, and what `/self` says of who asks.
@Suite(.scoped) struct ProbesRouteTests {
    private static func probedNode() -> ScriptedNode {
        let node = ScriptedNode()
        node.probe("node2", in: .microseconds(412))
        node.probe("a\"b", in: nil, at: 1_795_341_601_000)
        return node
    }

    @Test func `a probe without an answer has no round-trip time`() async throws {
        try await ServedNode.run(Self.probedNode()) { served in
            let answer = try served.ask("GET /probes")
            #expect(answer.status == 200)
            #expect(answer.fields["cache-control"] == "no-store")
            #expect(
                answer.body
                    == #"{"probes":[{"number":7,"name":"node2","at":"2026-11-22T10:00:00.000Z","#
                    + #""rttMs":0.412},{"number":8,"name":"a\"b","#
                    + #""at":"2026-11-22T10:00:01.000Z"}],"last":8}"# + "\n"
            )
            let body: ProbesBody = try answer.decoded()
            #expect(body.probes.map(\.rttMs) == [0.412, nil])
        }
    }

    @Test func `only newer probes are listed`() async throws {
        try await ServedNode.run(Self.probedNode()) { served in
            let body: ProbesBody = try served.ask("GET /probes?after=7").decoded()
            #expect(body.probes.map(\.number) == [8])
        }
    }

    @Test(arguments: ["after=", "after=-1", "after=x", "after=1&after=2", "before=3"])
    func `what cannot be meant is refused`(query: String) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /probes?\(query)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).code == "invalid-request")
        }
    }

    @Test func `a node says what whoever asks may do`() async throws {
        try await ServedNode.run {
            $0.tokens = [
                BearerToken(Array("all".utf8)), BearerToken(Array("look".utf8), Grant([.read])),
            ]
            $0.allowed = [.read, .send]
        } _: { served in
            for (token, permissions) in [("all", ["read", "send"]), ("look", ["read"])] {
                let answer = try served.ask("GET /self", fields: ["Authorization: Bearer \(token)"])
                #expect(try answer.decoded(SelfBody.self).permissions == permissions)
            }
        }
        try await ServedNode.run { served in
            let body: SelfBody = try served.ask("GET /self").decoded()
            #expect(body.permissions == ["read", "send", "operate"])
        }
    }
}
