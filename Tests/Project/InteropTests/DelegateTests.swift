// SPDX-License-Identifier: Apache-2.0

import Foundation
import Logging
import Memberlist
import TestNodes
import TestSupport
import Testing

extension RealPrograms {
    /// Broadcasts, pings and the application's say, with a Go node that has all its delegates.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct DelegateTests {
        @Test func `a broadcast reaches a Go node, and the other way round`() async throws {
            try await Self.pair { node, go in
                let words = Array("to all who hear".utf8)
                let outcome = try await node.broadcast(words)
                #expect(outcome == .told)
                try go.message(words)

                let heard = Watched<[[UInt8]]>([])
                let messages = node.messages
                let reading = Task {
                    for try await message in messages {
                        heard.update { $0.append(message.payload) }
                    }
                }
                let answer = Array("heard".utf8)
                try go.run(GoPeer.Order(cmd: "broadcast", data: Data(answer)))
                try eventually { heard.value.contains(answer) }
                reading.cancel()
            }
        }

        @Test func `the states of both applications cross in a push/pull`() async throws {
            let states = Watched<[[UInt8]]>([])
            try await Self.pair(["-user-state", "of Go"]) { settings in
                settings.hooks.localState = { isJoin in [1, 2, isJoin ? 3 : 4] }
                settings.hooks.mergeRemoteState = { state, _ in states.update { $0.append(state) } }
            } body: { _, go in
                try eventually { states.value.contains(Array("of Go".utf8)) }
                let theirs = try go.event("remote_state")
                #expect(theirs.data == Data([1, 2, 3]))
            }
        }

        @Test func `acks carry what the other's application puts into them`() async throws {
            try await Self.pair(["-ack-payload", "pong"]) { settings in
                settings.hooks.ackPayload = { [9, 9] }
            } body: { node, go in
                let replies = Watched<[ProbeReply]>([])
                let probes = node.probes
                let reading = Task {
                    for try await reply in probes { replies.update { $0.append(reply) } }
                }
                let reply = try #require(replies.wait { $0.first })
                #expect(reply.member.name == "go1")
                #expect(reply.payload == Array("pong".utf8))
                let theirs = try go.program.output.firstLine("a ping", within: .untilSynced) {
                    line in
                    let ping = try? JSONDecoder().decode(Ping.self, from: Data(line.utf8))
                    return ping?.event == "ping" ? ping : nil
                }
                #expect(theirs.node == "swift1")
                #expect(theirs.payload == Data([9, 9]))
                reading.cancel()
            }
        }

        @Test func `a ping is answered by a Go node, and one of theirs by us`() async throws {
            try await Self.pair { node, go in
                let roundTrip = try await node.ping("go1", timeout: .seconds(20))
                #expect(roundTrip > .zero)
                #expect(try go.run(GoPeer.Order(cmd: "ping", to: "swift1")).ok == true)
            }
        }

        @Test func `a Go node that is not wanted stays unknown`() async throws {
            let go = try GoPeer.start("go1")
            let node = try await Node.forTest("swift1") { settings in
                settings.hooks.refusesMember = { $0.name == "go1" ? Refusal("go1") : nil }
            }
            let join = GoPeer.Order(cmd: "join", addrs: [node.boundAddress])
            #expect(try go.run(join).ok == true)
            try go.event("join", of: "swift1")
            #expect(node.snapshot.members.map(\.name) == ["swift1"])
            let counters = try #require(await node.report()).counters
            #expect(counters.contains { $0.name == "refused-member-go1" && $0.value > 0 })
            await node.shutdown()
        }

        /// What the Go node says of a probe.
        private struct Ping: Decodable {
            let event: String
            let node: String
            let payload: Data
        }

        /// A node in this process and a Go node that know each other.
        private static func pair(
            _ arguments: [String] = [],
            settings change: (inout NodeSettings) -> Void = { _ in },
            body: (Node, GoPeer) async throws -> Void
        ) async throws {
            let go = try GoPeer.start("go1", arguments)
            let node = try await Node.forTest("swift1", change)
            #expect(await node.join([go.address]).contacted == 1)
            try go.event("join", of: "swift1")
            try await body(node, go)
        }
    }
}
