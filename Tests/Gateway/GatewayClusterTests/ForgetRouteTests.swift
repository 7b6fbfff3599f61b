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

/// `POST /members/{name}/forget`, over a real socket.
@Suite(.scoped) struct ForgetRouteTests {
    /// A node that has seen db-1 die, beside members that answer calls like this.
    private func run(
        _ answers: [String: CallEvent] = [:],
        _ body: (ServedNode, MemberHistory) async throws -> Void
    ) async throws {
        let history = MemberHistory()
        history.hear(.died("db-1"))
        try await ServedNode.run(history: history) { served in
            let others = answers.keys.sorted().map { Member($0) }
            served.node.publish(.of([Member("node1")] + others))
            served.node.script.withLock { script in
                script.call = { order, listener in
                    listener(answers[order.member] ?? .ended(.notCapable))
                    return CallHandle { _ in }
                }
            }
            try await body(served, history)
        }
    }

    private static func reply(_ text: String) -> CallEvent {
        .reply(.ok, body: Array(text.utf8), isStreamed: false)
    }

    @Test func `a dead member is taken off all lists, and who was silent is named`() async throws {
        let answers: [String: CallEvent] = [
            "pingd2": Self.reply("removed"), "pingd3": Self.reply("unknown"),
            "pingd4": .ended(.deadline), "pingd5": Self.reply("nonsense"),
            "old": .reply(.unknownMethod, body: [], isStreamed: false),
            "stock": .ended(.notCapable),
        ]
        try await run(answers) { served, _ in
            let answer = try served.ask("POST /members/db-1/forget")
            #expect(answer.status == 200, "\(answer.body)")
            let body: ForgetBody = try answer.decoded()
            #expect(body.name == "db-1" && body.forgotten == ["node1", "pingd2"])
            #expect(body.silent == ["pingd4", "pingd5"])
            #expect(try served.ask("GET /members/db-1").status == 404)
            #expect(try served.ask("POST /members/db-1/forget").status == 200)
        }
    }

    @Test func `a name that nobody lists is refused with the nearest one`() async throws {
        try await run(["pingd2": Self.reply("unknown"), "pingd4": .ended(.deadline)]) { served, _ in
            let answer = try served.ask("POST /members/db-2/forget")
            #expect(answer.status == 404)
            #expect(try answer.decoded(ProblemBody.self).detail.contains(#"is "db-1""#))
        }
    }

    @Test func `a member that is alive, here or elsewhere, is not forgotten`() async throws {
        try await run(["pingd2": Self.reply("alive")]) { served, _ in
            for name in ["pingd2", "node1", "db-2"] {
                let answer = try served.ask("POST /members/\(name)/forget")
                #expect(answer.status == 409, "\(name)")
                #expect(try answer.decoded(ProblemBody.self).code == "member-alive")
            }
        }
    }

    @Test func `a body and parameters that mean nothing are refused`() async throws {
        try await run { served, history in
            let body = try served.post(#"{"name":"db-1"}"#, to: "/members/db-1/forget")
            #expect(body.status == 400)
            #expect(try served.ask("POST /members/db-1/forget?timeout=2h").status == 400)
            #expect(history.roster(.of([])).members.map(\.name) == ["db-1"])
        }
    }

    @Test func `other nodes forget the member too, and look for it no more`() async throws {
        let first = try await Station.start("node1")
        let second = try await Station.start("node2", join: [first.node.boundAddress])
        let third = try await Station.start("node3", join: [first.node.boundAddress])
        for (station, name) in [(first, "node2"), (first, "node3"), (second, "node3")] {
            try station.sees(name, as: .alive)
        }
        await third.stop()
        for station in [first, second] { try station.sees("node3", as: .dead) }
        let answer = try first.served.ask("POST /members/node3/forget?timeout=30s")
        #expect(try answer.decoded(ForgetBody.self).forgotten == ["node1", "node2"])
        for station in [first, second] {
            let list: MembersBody = try station.served.ask("GET /members").decoded()
            #expect(list.members.map(\.name) == ["node1", "node2"])
            #expect(station.node.snapshot.member(named: "node3")?.state == .dead)
        }
    }
}
