// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import JSONText
import Serf
import Synchronization
import TestSupport
import Testing

@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// Tags of members of a Serf cluster, in `/members` and `/meta`.
@Suite(.scoped) struct SerfTagTests {
    private struct Meta: Decodable {
        let meta: [String: String]
        let bytes: Int
        let reserved: Int
    }

    private static let pingd = "1@10.0.0.1:80"

    private func run(
        _ members: [Member],
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        let node = ScriptedNode()
        node.script.withLock { script in
            script.snapshot = MemberSnapshot(version: 17, localName: "node1", members: members)
        }
        try await ServedNode.run(node, { _ in }, body)
    }

    private func told(_ served: ServedNode) -> [[String: String]?] {
        served.node.script.withLock { $0.metadata.map { Tags.exact($0) } }
    }

    @Test func `tags are shown as metadata, and selected by`() async throws {
        let members = [
            Member("node1", meta: #"{"role":"json"}"#), Member("plain", tags: [:]),
            Member("web1", tags: ["role": "web", "port": "80", "pingd": Self.pingd]),
        ]
        try await run(members) { served in
            let list: MembersBody = try served.ask("GET /members").decoded()
            let web = try #require(list.members.last)
            #expect(web.meta?["role"] == .string("web") && web.meta?["port"] == .string("80"))
            #expect(web.http == "10.0.0.1:80")
            #expect(list.members[1].meta == .object([]))
            let selected: MembersBody = try served.ask("GET /members?meta.port=80&meta.role=web")
                .decoded()
            #expect(selected.members.map(\.name) == ["web1"])
        }
    }

    @Test func `tags change as texts, and the node's own stays`() async throws {
        let own = Member("node1", tags: ["zone": "1a", "pingd": Self.pingd])
        try await run([own]) { served in
            let before: Meta = try served.ask("GET /meta").decoded()
            #expect(before.meta == ["zone": "1a"])
            #expect(before.bytes == own.metadata.count && before.reserved == 20)
            let patch = Array(#"{"zone":null,"port":8080,"canary":true,"role":"web"}"#.utf8)
            let answer = try served.ask("PATCH /meta", body: patch)
            #expect(answer.status == 200, "\(answer.body)")
            let tags = ["port": "8080", "canary": "true", "role": "web"]
            #expect(try answer.decoded(Meta.self).meta == tags)
            #expect(told(served) == [tags.merging(["pingd": Self.pingd]) { $1 }])
            #expect(try served.ask("PUT /meta", body: Array("{}".utf8)).status == 200)
            #expect(told(served).last == ["pingd": Self.pingd])
        }
    }

    @Test(arguments: [
        ("PUT", #"{"a":{"b":"c"}}"#), ("PUT", #"{"x":"y","a":["b"]}"#), ("PUT", #"{"a":null}"#),
        ("PATCH", #"{"a":{"b":"c"}}"#),
    ])
    func `what cannot be a text is refused by its name`(method: String, body: String) async throws {
        try await run([Member("node1", tags: ["zone": "1a"])]) { served in
            let answer = try served.ask("\(method) /meta", body: Array(body.utf8))
            #expect(answer.status == 400)
            let problem: ProblemBody = try answer.decoded()
            #expect(problem.field == "a")
            #expect(problem.detail.contains("the tags of a Serf cluster are text"))
            #expect(told(served) == [])
        }
    }

    @Test func `the limit is that of Serf's form`() async throws {
        try await run([Member("node1", tags: [:])]) { served in
            // FF 81 A1 "a" DA and two bytes of length.
            for (count, status) in [(505, 200), (506, 413)] {
                let value = String(repeating: "x", count: count)
                let answer = try served.ask("PUT /meta", body: Array(#"{"a":"\#(value)"}"#.utf8))
                #expect(answer.status == status, "\(answer.body)")
            }
        }
    }

    @Test func `the address of the API is announced in a tag`() async throws {
        let node = ScriptedNode()
        node.script.withLock { script in
            let members = [Member("node1", tags: ["a": "b"])]
            script.snapshot = MemberSnapshot(version: 17, localName: "node1", members: members)
        }
        try await ServedNode.run(node) {
            $0.announces = true
            $0.hasLanes = true
        } _: { served in
            #expect(told(served) == [["a": "b", "pingd": "1@\(served.address)"]])
        }
    }

    @Test func `who is forgotten at one node is forgotten in the whole Serf cluster`()
        async throws
    {
        // Without lanes, so that only Serf's messages can tell the second node.
        let first = try await Station.start("node1", lanes: false, serf: true)
        let join = [first.node.boundAddress]
        let second = try await Station.start("node2", join: join, lanes: false, serf: true)
        let third = try await Station.start("node3", join: join, lanes: false, serf: true)
        for station in [first, second] { try station.sees("node3", as: .alive) }
        await third.stop()
        for station in [first, second] { try station.sees("node3", as: .dead) }
        let answer = try first.served.ask("POST /members/node3/forget?timeout=30s")
        #expect(try answer.decoded(ForgetBody.self).forgotten == ["node1"])
        for station in [first, second] {
            try eventually {
                let list: MembersBody = try station.served.ask("GET /members").decoded()
                return list.members.map(\.name) == ["node1", "node2"]
            }
        }
    }
}

extension Member {
    fileprivate init(_ name: String, tags: [String: String]) {
        self.init(
            name: name,
            address: "127.0.0.1:7946",
            state: .alive,
            incarnation: 1,
            metadata: Tags.encoded(tags),
            protocolVersions: .gossip,
            delegateVersions: .serf,
            sinceUnixMilliseconds: 1_795_341_600_000
        )
    }
}
