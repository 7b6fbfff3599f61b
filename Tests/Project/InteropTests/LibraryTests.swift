// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Memberlist
import TestNodes
import TestSupport
import Testing

extension RealPrograms {
    /// The library `Memberlist` in this process, with a Go node as its peer: what pingd's own API
    /// does not show, the bytes that came in.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct LibraryTests {
        @Test(arguments: [1, 24, 31, 32, 65_535, 65_536, 700 * 1_024])
        func `a stream from a Go node arrives whole`(size: Int) async throws {
            try await Self.pair { node, go, messages in
                var noise = SplitMix64(seed: UInt64(size))
                let bytes = noise.bytes(size)
                try go.send(bytes, to: "swift1", reliable: true)
                let message = try #require(messages.wait { $0.first })
                #expect(message.payload == bytes)
                #expect(message.path == .stream)
                #expect(message.source == nil)
            }
        }

        @Test(arguments: [1, 24, 1_300])
        func `a packet from a Go node arrives whole`(size: Int) async throws {
            try await Self.pair { node, go, messages in
                var noise = SplitMix64(seed: UInt64(size))
                let bytes = noise.bytes(size)
                try go.send(bytes, to: "swift1", reliable: false)
                let message = try #require(messages.wait { $0.first })
                #expect(message.payload == bytes)
                #expect(message.path == .packet)
                #expect(message.source == go.address)
            }
        }

        @Test func `an empty stream delivers nothing`() async throws {
            try await Self.pair { node, go, messages in
                try go.send([], to: "swift1", reliable: true)
                try go.send([0x2E], to: "swift1", reliable: true)
                _ = try #require(messages.wait { $0.first })
                #expect(messages.value.map(\.payload) == [[0x2E]])
            }
        }

        @Test func `the library says the same words as pingd`() async throws {
            try await Self.pair { node, go, _ in
                let words = Array("from Swift".utf8)
                let deliveries = try await node.send(words, to: .named(["go1"]))
                #expect(deliveries.map(\.failure) == [nil])
                try go.message(words)

                let mark = go.mark
                try await node.updateMetadata(Array("new".utf8))
                let update = try go.event("update", of: "swift1", from: mark)
                #expect(update.node.map { Array($0.meta) } == Array("new".utf8))

                try await node.leave()
                try go.event("leave", of: "swift1", from: mark)
                #expect(try GoTable.ask(go)["swift1"]?.state == .left)
            }
        }

        /// A node in this process and a Go node that know each other.
        private static func pair(
            _ body: (Node, GoPeer, Watched<[ReceivedMessage]>) async throws -> Void
        ) async throws {
            let go = try GoPeer.start("go1")
            let node = try await Node.forTest("swift1")
            let received = Watched<[ReceivedMessage]>([])
            let messages = node.messages
            let reading = Task {
                for try await message in messages { received.update { $0.append(message) } }
            }
            #expect(await node.join([go.address]).contacted == 1)
            try go.event("join", of: "swift1")
            try await body(node, go, received)
            await node.shutdown()
            try await reading.value
        }
    }
}
