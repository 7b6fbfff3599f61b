// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Synchronization
import TestSupport
import Testing
import TextForms

@testable import GatewayCluster
@testable import GatewayTestSupport
@testable import Memberlist

/// Who owns a key, and `/owner` over a real socket.
@Suite(.scoped) struct OwnerRouteTests {
    private struct Owner: Decodable {
        let key: String
        let owner: String
        let `self`: Bool
        let candidates: Int
        let version: UInt64
        let member: MemberBody
    }

    private static func snapshot(_ members: [Member], local: String = "node1") -> MemberSnapshot {
        MemberSnapshot(version: 17, localName: local, members: members)
    }

    private static let five = (1...5).map { Member("node\($0)") }

    private func served(
        _ members: [Member],
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        let node = ScriptedNode()
        node.script.withLock { $0.snapshot = Self.snapshot(members) }
        try await ServedNode.run(node) { served in try await body(served) }
    }

    /// Other programs test their own implementation with these vectors.
    @Test func `scores are those of the published vectors`() throws {
        struct Vectors: Decodable { let cases: [[String: String]] }
        let json = try Data(contentsOf: Repository.file("Tests/Vectors/ownership.json"))
        let cases = try JSONDecoder().decode(Vectors.self, from: json).cases
        for vector in cases {
            let key = try #require(vector["key"])
            let name = try #require(vector["name"])
            let score = try #require(vector["score_hex"])
            #expect(Ownership(of: key).score(name) == UInt64(score, radix: 16), "\(key) \(name)")
        }
        #expect(cases.count == 15)
    }

    @Test func `about one key of n moves when a member goes, and none between the others`() {
        let keys = (0..<20_000).map { "user-\($0)" }
        for count in [2, 5, 20] {
            let members = (1...count).map { Member("node\($0)") }
            let gone = members.filter { $0.name != "node2" }
            var owned: [String: Int] = [:]
            var moved = 0
            for key in keys {
                let before = Ownership(of: key).owners(1, among: members)[0].name
                let after = Ownership(of: key).owners(1, among: gone)[0].name
                owned[before, default: 0] += 1
                if before != after {
                    moved += 1
                    #expect(before == "node2" && after != "node2")
                }
            }
            let share = keys.count / count
            #expect(moved == owned["node2"])
            #expect(owned.count == count)
            for (name, number) in owned {
                #expect(abs(number - share) < share / 8, "\(name) owns \(number), not \(share)")
            }
        }
    }

    @Test func `dead and left members own nothing, suspect ones still do`() async throws {
        var members = Self.five
        for (index, state, name, count) in [
            (2, Member.State.suspect, "node3", 5), (2, .dead, "node1", 4), (0, .left, "node5", 3),
        ] {
            members[index] = Member(members[index].name, state)
            try await served(members) { served in
                let owner: Owner = try served.ask("GET /owner?key=user-42").decoded()
                #expect(owner.owner == name && owner.candidates == count)
            }
        }
    }

    @Test func `the owner is named with its address`() async throws {
        try await served(Self.five) { served in
            let answer = try served.ask("GET /owner?key=user-42")
            #expect(answer.status == 200)
            let owner: Owner = try answer.decoded()
            #expect(owner.key == "user-42" && owner.owner == "node3" && !owner.`self`)
            #expect(owner.candidates == 5 && owner.version == 17)
            #expect(owner.member.name == "node3" && owner.member.address == "127.0.0.1:7947")
            let mine: Owner = try served.ask("GET /owner?key=x%20x%C3%A9").decoded()
            #expect(mine.key == "x xé")
        }
    }

    @Test(arguments: [
        ("/owner", "parameter key is missing"), ("/owner?key=", "parameter key is missing"),
        ("/owner?key=a&key=a", "given twice"), ("/owner?kye=a", "did you mean key?"),
    ])
    func `a question without one key is refused`(path: String, detail: String) async throws {
        try await served(Self.five) { served in
            let answer = try served.ask("GET \(path)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).detail.contains(detail), "\(answer.body)")
        }
    }

    @Test func `where nobody lives nobody owns`() async throws {
        try await served([Member("node1", .left), Member("node2", .dead)]) { served in
            for answer in [
                try served.ask("GET /owner?key=a"),
                try served.post(#"{"text":"x","to":{"owner":"a"}}"#),
            ] {
                #expect(answer.status == 503)
                #expect(try answer.decoded(ProblemBody.self).code == "no-live-member")
            }
        }
    }

    @Test func `a message for the owner goes to the owner`() async throws {
        try await served(Self.five) { served in
            let fields = ["Content-Type: application/octet-stream"]
            for answer in [
                try served.post(#"{"text":"x","to":{"owner":"user-42"}}"#),
                try served.post(#"{"text":"x","owner":"user-42"}"#),
                try served.ask("POST /send?owner=user-42", fields: fields, body: [1]),
            ] {
                #expect(answer.status == 200, "\(answer.body)")
                #expect(served.node.lastOrder?.recipients == .named(["node3"]))
            }
            #expect(try served.post(#"{"text":"x","to":{"owner":"user-43"}}"#).status == 200)
            #expect(served.node.lastOrder?.recipients == .named(["node4"]))
        }
    }

    @Test(arguments: [
        #"{"text":"x","to":{}}"#, #"{"text":"x","to":{"owner":""}}"#,
        #"{"text":"x","to":{"owner":1}}"#, #"{"text":"x","to":{"key":"a"}}"#,
        #"{"text":"x","to":{"owner":"a","owner":"b"}}"#, #"{"text":"x","to":[{"owner":"a"}]}"#,
        #"{"text":"x","owner":""}"#, #"{"text":"x","owner":"a","to":"node1"}"#,
    ])
    func `what names no key reaches nobody`(body: String) async throws {
        try await served(Self.five) { served in
            let answer = try served.post(body)
            #expect(answer.status == 400, "\(answer.body)")
            #expect(served.node.lastOrder == nil)
        }
    }

    @Test(arguments: ["owner=", "owner=a&to=node2", "owner=a&owner=b"])
    func `an owner goes alone beside bytes too`(query: String) async throws {
        try await served(Self.five) { served in
            let fields = ["Content-Type: application/octet-stream"]
            let answer = try served.ask("POST /send?\(query)", fields: fields, body: [1])
            #expect(answer.status == 400 && served.node.lastOrder == nil)
            #expect(try answer.decoded(ProblemBody.self).field == "owner")
        }
    }
}
