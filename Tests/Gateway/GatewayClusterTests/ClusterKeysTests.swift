// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTPServer
import JSONText
import MessageBuffers
import Messaging
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist
@testable import Serf

/// `/keys?scope=cluster` over a real socket, before members that answer as the test says.
@Suite(.scoped) struct ClusterKeysTests {
    private static let first = [UInt8](repeating: 1, count: 32)
    private static let second = [UInt8](repeating: 2, count: 16)
    private static let ids = (first: Node.keyID(of: first), second: Node.keyID(of: second))

    /// A member's answer to every call: its ring.
    private static func ring(_ keys: [UInt8]...) -> CallEvent {
        let body = KeysBody(keys: [KeysBody.Key](ring: keys), saved: true)
        return reply(RemoteAnswer(Response(json: body)).bytes)
    }

    private static func reply(_ bytes: [UInt8]) -> CallEvent {
        .reply(.ok, body: bytes, isStreamed: false)
    }

    @Test func `an agent that does not name its primary key lists it first`() throws {
        var response = KeyResponse(failure: "")
        response.succeeded = true
        response.keys = [Self.first, Self.second].map { Base64.encode($0) }
        var answers = KeyAnswers()
        answers.add(response.payload, of: "old", isList: true)
        #expect(throws: Problem.self) {
            try answers.check(.remove(id: Self.ids.first), isForced: false)
        }
        try answers.check(.remove(id: Self.ids.second), isForced: false)
    }

    @Test func `in a Serf cluster a node without a file for its keys says so`() async throws {
        let one = try await Station.start("one", keys: [Self.first], serf: true)
        let join = [one.node.boundAddress]
        _ = try await Station.start("two", keys: [Self.first], join: join, serf: true)
        try one.sees("two", as: .alive)
        let body: ClusterKeysBody = try one.served.ask("GET /keys?scope=cluster").decoded()
        #expect(body.members.map(\.saved) == [false, false])
    }

    private let calls = Calls()

    private func run(
        _ answers: [String: CallEvent],
        keys: [[UInt8]] = [Self.first],
        dead: [String] = [],
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        try await ServedNode.run { served in
            let names = (answers.keys + ["node1"]).sorted()
            let members = names.map { Member($0) } + dead.map { Member($0, .dead) }
            served.node.publish(.of(members))
            served.node.script.withLock { [calls] script in
                script.keys = keys
                script.call = { outgoing, listener in
                    calls.add(outgoing)
                    listener(answers[outgoing.member] ?? .ended(.notCapable))
                    return CallHandle { _ in }
                }
            }
            try await body(served)
        }
    }

    @Test func `the list says which member has which keys, and who cannot be asked`()
        async throws
    {
        let answers: [String: CallEvent] = [
            "node2": Self.ring(Self.first, Self.second), "old": Self.reply(Array("pong".utf8)),
            "slow": .ended(.deadline), "stock": .ended(.notCapable),
        ]
        try await run(answers, dead: ["zombie"]) { served in
            let body: ClusterKeysBody = try served.ask("GET /keys?scope=cluster").decoded()
            #expect(body.members.map(\.name) == ["node1", "node2", "old", "slow", "stock"])
            #expect(
                body.members.map(\.status) == ["done", "done", "unable", "silent", "unable"]
            )
            #expect(body.members[1].keys?.map(\.id) == [Self.ids.first, Self.ids.second])
            #expect(!body.complete && body.dead == ["zombie"] && body.id == nil)
        }
    }

    @Test func `a key is used when all have it, and not before`() async throws {
        let use = #"{"action":"use","id":"\#(Self.ids.second)"}"#
        let both = [Self.first, Self.second]
        let lacking = ["node2": Self.ring(Self.first), "node3": Self.ring(Self.first, Self.second)]
        try await run(lacking, keys: both) { served in
            let refused = try served.post(use, to: "/keys?scope=cluster")
            #expect(refused.status == 409)
            let problem: ProblemBody = try refused.decoded()
            #expect(problem.code == "members-cut-off" && problem.members == ["node2"])
            #expect(problem.detail.contains(#""node2" does not have the key"#))
            #expect(calls.changes.isEmpty)
            #expect(served.node.script.withLock { $0.keys } == both)
            let forced = try served.post(use, to: "/keys?scope=cluster&force=true")
            #expect(forced.status == 200)
            #expect(calls.changes.map(\.member).sorted() == ["node2", "node3"])
            #expect(served.node.script.withLock { $0.keys } == both.reversed())
        }
    }

    @Test func `a key that encrypts somewhere is not removed`() async throws {
        let answers = ["node2": Self.ring(Self.first, Self.second)]
        try await run(answers, keys: [Self.second, Self.first]) { served in
            let answer = try served.ask("DELETE /keys?id=\(Self.ids.first)&scope=cluster")
            #expect(answer.status == 409)
            #expect(try answer.decoded(ProblemBody.self).detail.contains("encrypts with it"))
            #expect(calls.changes.isEmpty)
        }
    }

    @Test func `a member that cannot be asked holds up what could cut it off, and is named`()
        async throws
    {
        let answers = ["node2": Self.ring(Self.first), "stock": .ended(.notCapable)]
        try await run(answers) { served in
            let key = #"{"action":"install","key":"\#(Base64.encode(Self.second))"}"#
            let installed: ClusterKeysBody = try served.post(key, to: "/keys?scope=cluster")
                .decoded()
            #expect(installed.id == Self.ids.second && !installed.complete)
            #expect(installed.members.map(\.status) == ["done", "done", "unable"])
            let use = #"{"action":"use","id":"\#(Self.ids.first)"}"#
            let problem: ProblemBody = try served.post(use, to: "/keys?scope=cluster").decoded()
            #expect(problem.members == ["stock"])
            #expect(problem.detail.contains(#"the keys of "stock" are unknown"#))
        }
    }

    @Test func `a new key goes only to members that know what it is for`() async throws {
        let answers = ["node2": Self.ring(Self.first), "old": Self.reply(Array("pong".utf8))]
        try await run(answers) { served in
            let key = #"{"action":"install","key":"\#(Base64.encode(Self.second))"}"#
            let answer = try served.post(key, to: "/keys?scope=cluster")
            #expect(answer.status == 200)
            #expect(calls.changes.map(\.member) == ["node2"])
        }
    }

    @Test func `a key that no member has is not found`() async throws {
        try await run(["node2": Self.ring(Self.first)]) { served in
            for answer in [
                try served.ask("DELETE /keys?id=0123456789abcdef&scope=cluster"),
                try served.ask("DELETE /keys?id=0123456789abcdef&scope=cluster&force=true"),
                try served.post(
                    #"{"action":"use","id":"0123456789abcdef"}"#,
                    to: "/keys?scope=cluster"
                ),
            ] {
                #expect(answer.status == 404)
                #expect(try answer.decoded(ProblemBody.self).code == "unknown-key")
            }
        }
    }

    @Test(arguments: [
        ("scope=all", "scope"), ("force=true", "force"), ("timeout=1s", "timeout"),
        ("scope=cluster&force=yes", "force"), ("scope=cluster&timeout=2h", "timeout"),
        ("scope=cluster&x=1", "x"), ("scope=node&scope=node", "scope"),
    ])
    func `parameters that cannot be meant are refused`(
        query: String,
        field: String
    ) async throws {
        try await run([:]) { served in
            let answer = try served.ask("GET /keys?\(query)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).field == field)
        }
    }

    @Test func `a client that may only send cannot change keys by a call`() async throws {
        try await ServedNode.run {
            $0.allowed = [.read, .send]
        } _: { served in
            served.node.publish(.of([Member("node1"), Member("node2")]))
            for method in ["pingd.keys", "pingd.forget"] {
                let answer = try served.post("list", to: "/rpc/node2/\(method)")
                #expect(answer.status == 403, "\(method)")
            }
        }
    }
}

/// The calls that a node was asked to make.
private final class Calls: Sendable {
    private let orders = Mutex<[OutgoingCall]>([])

    var all: [OutgoingCall] { orders.withLock { $0 } }
    /// Those that are more than a question.
    var changes: [OutgoingCall] { all.filter { $0.body != Array("list".utf8) } }

    func add(_ outgoing: OutgoingCall) { orders.withLock { $0.append(outgoing) } }
}

/// The keys of three real nodes, changed through one of them.
@Suite(.scoped) struct KeyRotationTests {
    private static let old = [UInt8](repeating: 1, count: 32)
    private static let new = [UInt8](repeating: 2, count: 32)

    private func ask(
        _ station: Station,
        _ line: String,
        _ body: String = ""
    ) throws -> ClusterKeysBody {
        let answer = try station.served.ask(line, body: Array(body.utf8))
        #expect(answer.status == 200, "\(answer.body)")
        return try answer.decoded()
    }

    @Test(arguments: [false, true])
    func `a key is replaced on all nodes, by calls and by queries of Serf`(
        serf: Bool
    ) async throws {
        let first = try await Station.start("node1", keys: [Self.old], serf: serf)
        let join = [first.node.boundAddress]
        let others = [
            try await Station.start("node2", keys: [Self.old], join: join, serf: serf),
            try await Station.start("node3", keys: [Self.old], join: join, serf: serf),
        ]
        for name in ["node2", "node3"] { try first.sees(name, as: .alive) }
        // A query must also reach the node that joined last.
        try others[0].sees("node3", as: .alive)
        let (query, names) = ("scope=cluster&timeout=60s", ["node1", "node2", "node3"])
        let key = #"{"action":"install","key":"\#(Base64.encode(Self.new))"}"#
        let installed = try ask(first, "POST /keys?\(query)", key)
        #expect(installed.complete && installed.members.map(\.name) == names)
        let id = try #require(installed.id)
        let used = try ask(first, "POST /keys?\(query)", #"{"action":"use","id":"\#(id)"}"#)
        #expect(used.complete)
        let old = Node.keyID(of: Self.old)
        #expect(try ask(first, "DELETE /keys?id=\(old)&\(query)").complete)
        for station in [first] + others {
            #expect(await station.node.keys() == [Self.new])
            let rings = try ask(station, "GET /keys?\(query)")
            #expect(
                rings.complete && rings.members.map { $0.keys?.map(\.id) } == [[id], [id], [id]]
            )
        }
    }
}
