// SPDX-License-Identifier: Apache-2.0

import Serf
import TestSupport
import Testing

@testable import Memberlist

/// User events and queries, as programs with the library use them.
@Suite(.scoped) struct SerfAPITests {
    private static func pair(keys: [[UInt8]] = []) async throws -> (Node, Node) {
        let serf: (inout NodeSettings) -> Void = { ($0.speaksSerf, $0.keys) = (true, keys) }
        let first = try await Cluster.node("first", serf)
        let second = try await Cluster.node("second", serf)
        try await second.joins(first)
        return (first, second)
    }

    @Test func `an event reaches the other member and its sender`() async throws {
        let (first, second) = try await Self.pair()
        let readers = [first.userEvents, second.userEvents]
        try await second.send(event: "deploy", payload: [7])
        for reader in readers {
            let event = try await within { try await reader.first { _ in true } }
            #expect(event?.name == "deploy" && event?.payload == [7])
        }
    }

    @Test func `a query gets one answer from the member that it names`() async throws {
        let (first, second) = try await Self.pair()
        let queries = second.queries
        async let result = first.query(
            "load",
            payload: [1],
            members: ["second"],
            timeout: .waitLimit
        )
        let query = try #require(try await within { try await queries.first { _ in true } })
        #expect(query.name == "load" && query.payload == [1] && query.sender == "first")
        try await query.respond([2])
        await #expect(throws: SerfError.queryEnded) { try await query.respond([3]) }
        #expect(try await result == SerfAnswers(answers: ["second": [2]], silent: []))
    }

    @Test func `members that do not answer a query are named`() async throws {
        let (first, _) = try await Self.pair()
        let result = try await first.query("load", timeout: .milliseconds(20))
        #expect(result == SerfAnswers(answers: [:], silent: ["first", "second"]))
    }

    @Test func `a query ends when its node shuts down`() async throws {
        let (first, second) = try await Self.pair()
        let queries = second.queries
        let asking = Task { try await first.query("load", timeout: .waitLimit) }
        _ = try await within { try await queries.first { _ in true } }
        await first.shutdown()
        await #expect(throws: SerfError.stopped) { try await asking.value }
    }

    @Test func `what cannot be sent is refused with its reason`() async throws {
        let plain = try await Cluster.node("plain")
        await #expect(throws: SerfError.notAMember) { try await plain.send(event: "a") }
        let node = try await Cluster.node("serf") { $0.speaksSerf = true }
        await #expect(throws: SerfError.reservedName) { try await node.query("_serf_list-keys") }
        let error = await #expect(throws: SerfError.self) {
            try await node.send(event: "a", payload: [UInt8](repeating: 0, count: 512))
        }
        guard case .tooLarge(_, limit: 512)? = error else { throw TestFailure("\(error as Any)") }
    }

    @Test func `a member installs the key that another one asks for`() async throws {
        let keys = [1, 2].map { [UInt8](repeating: $0, count: 16) }
        let (first, second) = try await Self.pair(keys: [keys[0]])
        _ = await first.ask(Question(.install, key: keys[1]))
        try await eventually { await second.keys() == keys }
    }
}
