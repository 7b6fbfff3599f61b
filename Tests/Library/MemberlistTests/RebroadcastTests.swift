// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// A node among the members of another program: their broadcasts, and their order (protocol §22.3).
@Suite(.scoped) struct RebroadcastTests {
    /// An author and a reader without lanes, and a node with lanes between them.
    private struct Trio {
        let author: Node
        let relay: Node
        let reader: Node
        let heard: Watched<[[UInt8]]>

        init(relaysAll: Bool = false) async throws {
            let heard = Watched<[[UInt8]]>([])
            let delegate = TestDelegate(events: { event in
                guard case .received(let message, _, _) = event else { return }
                heard.update { $0.append(message.payload) }
            })
            self.heard = heard
            author = try await Cluster.node("author")
            reader = try await Cluster.node("reader", delegate: delegate)
            relay = try await Cluster.node("relay") {
                $0.lanes = true
                $0.relaysBroadcasts = relaysAll
            }
            try await author.joins(relay)
            try await reader.joins(relay)
        }

        /// Sends a packet for each payload to the relay alone.
        func send(_ payloads: [UInt8]..., from node: Node? = nil) async throws {
            for payload in payloads {
                _ = try await (node ?? author).send(payload, to: .named(["relay"]), reliable: false)
            }
        }

        /// Returns what the reader has heard when `last` has arrived.
        func heard(through last: [UInt8]) async throws -> [[UInt8]] {
            try await eventually("the last message") { () async in heard.value.contains(last) }
            return heard.value
        }
    }

    private static func part(_ key: String, _ data: UInt8...) -> [UInt8] {
        [0x0A, 0x03] + Array(key.utf8) + [0x12, UInt8(data.count)] + data
    }

    @Test func `only the broadcasts of Alertmanager are passed on, and each once`() async throws {
        let trio = try await Trio()
        let (silence, entry) = (Self.part("sil", 1), Self.part("nfl", 2))
        let long = silence + [UInt8](repeating: 0, count: 700)
        try await trio.send(silence, silence, Array("hello".utf8), Self.part("abc"), long, entry)
        #expect(try await trio.heard(through: entry) == [silence, entry])
    }

    @Test func `the setting passes any message on, except those of nodes with lanes`() async throws
    {
        let trio = try await Trio(relaysAll: true)
        let other = try await Cluster.node("other") { $0.lanes = true }
        try await other.joins(trio.relay)
        try await trio.send([9], from: other)
        try await trio.send([1], [1], [2])
        #expect(try await trio.heard(through: [2]) == [[1], [2]])
    }

    @Test func `a cut state or broadcast is not taken for that of Alertmanager`() {
        let part = Self.part("nfl")
        let state: [UInt8] = [0x0A, 0x87, 0x01] + part
        for length in 0...state.count {
            #expect(AlertmanagerFormat.isState(Array(state.prefix(length))) == (length >= 8))
            #expect(AlertmanagerFormat.isBroadcast(Array(part.prefix(length))) == (length >= 5))
        }
        #expect(!AlertmanagerFormat.isState([0x0A] + [UInt8](repeating: 0xFF, count: 9) + part))
    }

    @Test(arguments: [("0-first", 1), ("watcher", 0)])
    func `a name that sorts before an Alertmanager's is warned of`(
        name: String,
        delayed: Int
    ) async throws {
        let host = try await Cluster.node("01MARAW5PKR9EPVE5RR7WQVQ95") {
            $0.hooks.localState = { _ in [0x0A, 0x07] + Self.part("sil") }
        }
        let log = CollectedLog()
        let node = try await Node.forTest(Cluster.settings(name), logger: log.logger)
        try await node.joins(host)
        #expect(node.readiness.delayedAlertmanagers == delayed)
        #expect(log.all.count { $0.contains("delays notifications") } == delayed)
        try await host.leave()
        try await eventually { () async in node.readiness.delayedAlertmanagers == 0 }
    }
}
