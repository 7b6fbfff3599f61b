// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MessageBuffers
import Messaging
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayTestSupport
@testable import Memberlist

/// Members that are chosen by a service, by tags and by a key, in each route that takes a choice.
///
/// For the key `user-42`, the members rank node3, node1, node5, node4, node2.
@Suite(.scoped) struct MemberChoiceTests {
    private static let members: [Member] = [
        member("node1", zone: "a", "api:hfit000000"), member("node2", zone: "b", "api:hfit000000"),
        member("node3", zone: "b", "api:href000000;db:tout000000"),
        member("node4", zone: "b", "api:hfit000000"), member("node5", zone: "c", ""),
    ]

    private static func member(_ name: String, zone: String, _ services: String) -> Member {
        Member(name, meta: #"{"zone":"\#(zone)","pingd":{"v":1},"pingd.svc":"\#(services)"}"#)
    }

    /// Runs a node whose members reply to each call with their names.
    private func served(_ body: (ServedNode) async throws -> Void) async throws {
        let node = ScriptedNode()
        node.script.withLock { script in
            script.snapshot = MemberSnapshot(version: 1, localName: "node1", members: Self.members)
            script.call = { order, listener in
                listener(.reply(.ok, body: Array(order.member.utf8), isStreamed: false))
                return CallHandle { _ in }
            }
        }
        try await ServedNode.run(node) { served in try await body(served) }
    }

    @Test(arguments: [
        ("service=api", "node1"), ("meta.zone=b", "node3"), ("service=API&meta=zone=b", "node4"),
    ])
    func `all routes find the same owner`(choice: String, name: String) async throws {
        try await served { served in
            let owner: OwnerBody = try served.ask("GET /owner?key=user-42&\(choice)").decoded()
            #expect(owner.owner == name && owner.owners == nil)
            #expect(
                try served.ask("POST /rpc/*/who?owner=user-42&\(choice)", body: []).body == name
            )
            let call = try served.ask("POST /rpc/*/who?owner=user-42&\(choice)", body: [])
            #expect(call.fields["pingd-member"] == name)
            let type = "application/octet-stream"
            _ = try served.post("x", type: type, to: "/send?owner=user-42&\(choice)")
            #expect(served.node.lastOrder?.recipients == .named([name]))
        }
    }

    @Test func `a call prefers a member that is reached directly, but an owner stays`() async throws
    {
        try await served { served in
            func call(_ query: String) throws -> [String?] {
                let response = try served.ask("POST /rpc/*/who?meta.zone=b\(query)", body: [])
                return [response.body, response.fields["pingd-detour"]]
            }
            served.node.routes.set(.unreachable, for: "node3")
            served.node.routes.set(.detour("node 5"), for: "node2")
            try #expect(call("") == ["node4", nil])
            served.node.routes.set(.unreachable, for: "node4")
            #expect(try call("") == ["node2", "node%205"])
            #expect(try call("&owner=user-42") == ["node3", nil])
        }
    }

    @Test func `replicas are the owner and those that would follow it`() async throws {
        try await served { served in
            func owners(_ query: String) throws -> [String]? {
                try served.ask("GET /owner?key=user-42&\(query)").decoded(OwnerBody.self).owners?
                    .map(\.name)
            }
            let one = try owners("count=1")
            #expect(one == ["node3"])
            #expect(try owners("count=3") == ["node3", "node1", "node5"])
            #expect(try owners("count=9&service=api") == ["node1", "node4", "node2"])
        }
    }

    @Test(arguments: [
        (#""to":{"service":"api"}"#, ["node1", "node2", "node4"]),
        (#""service":"api","meta":{"zone":"b"}"#, ["node2", "node4"]),
        (#""to":{"service":"api","near":1}"#, ["node1"]),
        (#""to":{"meta":{"zone":"b"},"service":"api","owner":"user-42"}"#, ["node4"]),
        (#""owner":"user-42","service":"api""#, ["node1"]),
    ])
    func `a message and a batch reach healthy instances only`(to: String, names: [String])
        async throws
    {
        try await served { served in
            let line = #"{\#(to),"text":"x"}"#
            let answer = try served.post(line)
            #expect(answer.status == 200)
            #expect(served.node.lastOrder?.recipients == .named(names))
            #expect(try served.post(line + "\n" + line, to: "/send/batch").status == 200)
            let sent = served.node.script.withLock { $0.batches.last?.messages.map(\.recipients) }
            #expect(sent == [.named(names), .named(names)])
        }
    }

    @Test func `a query asks the healthy instances`() async throws {
        try await served { served in
            func asked(_ query: String) throws -> [String] {
                try served.ask("POST /queries/who?\(query)", body: [])
                    .decoded(QueryResultBody.self).answers.map(\.from).sorted()
            }
            let all = try asked("service=api")
            #expect(all == ["node1", "node2", "node4"])
            #expect(try asked("service=api&meta.zone=b") == ["node2", "node4"])
            #expect(try asked("service=api&to=node3&to=node4") == ["node4"])
            #expect(try asked("service=api&meta.zone=c") == [])
        }
    }

    @Test(arguments: [
        ("service=apj", 404, #"nearest name is \"api\""#), ("service=db", 503, "node3"),
        ("service=api&meta.zone=c", 503, "has these tags"), ("meta.zone=x", 503, "has these tags"),
        ("service=", 400, "service is empty"), ("service=a&service=b", 400, "given twice"),
        ("servise=api", 400, "did you mean service"),
    ])
    func `a choice without a member reaches no member`(choice: String, status: Int, text: String)
        async throws
    {
        try await served { served in
            for answer in [
                try served.ask("GET /owner?key=k&\(choice)"),
                try served.ask("POST /rpc/*/who?owner=k&\(choice)", body: []),
                try served.post(
                    "x",
                    type: "application/octet-stream",
                    to: "/send?owner=k&\(choice)"
                ),
            ] {
                #expect(answer.status == status && answer.body.contains(text), "\(answer.body)")
            }
            #expect(served.node.lastOrder == nil)
        }
    }

    @Test(arguments: [
        (#""to":"node2","service":"api""#, "to"), (#""to":{"owner":"k","near":1}"#, "owner"),
        (#""owner":"k","follow":true"#, "follow"),
        (#""service":"api","durable":true,"follow":true"#, "follow"),
        (
            #""owner":"\#(String(repeating: "k", count: 1_025))","durable":true,"follow":true"#,
            "follow"
        ),
    ])
    func `a choice that contradicts itself is refused`(fields: String, field: String) async throws {
        try await served { served in
            let answer = try served.post(#"{\#(fields),"text":"x"}"#)
            #expect(try answer.status == 400 && answer.decoded(ProblemBody.self).field == field)
        }
    }

    @Test func `a stored choice is read as it was made`() throws {
        var choice = MemberChoice()
        try choice.setKey("a \"key\"\u{0}")
        #expect(MemberChoice(stored: choice.stored) == choice)
        try choice.setService("api")
        choice.require(tag: "zone", "")
        #expect(MemberChoice(stored: choice.stored) == choice)
        #expect(MemberChoice(stored: #"["k"]"#) == nil)
    }
}
