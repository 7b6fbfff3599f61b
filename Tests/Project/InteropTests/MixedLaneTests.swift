// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// A cluster of pingd nodes with lanes, one without, and Go nodes.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct MixedLaneTests {
        private static let key = Data(repeating: 7, count: 32).base64EncodedString()

        @Test(arguments: [false, true])
        func `each member gets its messages by the best way that both know`(isSealed: Bool) throws {
            let ours = isSealed ? ["--key", Self.key] : []
            let theirs = isSealed ? ["-key", Self.key] : []
            let go1 = try GoPeer.start("go1", ["-v"] + theirs)
            let go2 = try GoPeer.start("go2", ["-v", "-join", go1.address] + theirs)
            // Each joins all that are there, so that nobody waits for a rumour.
            var join = ["--join", go1.address, "--join", go2.address] + ours
            let lane1 = try NodeProcess.local("lane1", join)
            join += ["--join", lane1.address]
            let lane2 = try NodeProcess.local("lane2", join)
            join += ["--join", lane2.address]
            let plain = try NodeProcess.local("plain", join + ["--no-lanes"])
            let (nodes, peers) = ([lane1, lane2, plain], [go1, go2])
            for node in nodes {
                try node.sees(alive: "go1", "go2", "lane1", "lane2", "plain")
            }
            for peer in peers {
                for node in nodes { try peer.event("join", of: node.name) }
            }
            // A node that is still joining refuses the dial of a watcher that it does not know yet.
            let joined = try nodes.map { try $0.counters() }
            for round in 1...3 {
                try Self.crossMessages(nodes, peers, round: round)
            }
            for peer in peers { #expect(Self.openings(seenBy: peer) == 0, "\(peer.name)") }
            let counters = try [lane1.counters(), lane2.counters(), plain.counters()]
            for (node, counters) in zip(nodes, counters) {
                let opened = counters["lane-connections-opened"] ?? 0
                #expect((opened > 0) == (node.name != "plain"), "\(node.name): \(opened)")
                #expect(node.warnings == [])
            }
            // A node without lanes would refuse a dial as `off`. Dials and answers need not agree
            // in number: of two that cross, one may be under way, or given up before its opening.
            for (before, after) in zip(joined, counters) {
                let refusals = after.filter {
                    $0.key.hasPrefix("lane-refused-") && $0.key != "lane-refused-crossed"
                }
                #expect(refusals == before.filter { $0.key == "lane-refused-wrong-name" })
            }
            #expect(counters[2]["lane-connections-dialled"] == 0)
        }

        /// Everybody sends to everybody else, and everything arrives.
        private static func crossMessages(
            _ nodes: [NodeProcess],
            _ peers: [GoPeer],
            round: Int
        ) throws {
            let inTotal = round * (nodes.count - 1 + peers.count)
            for sender in nodes {
                for receiver in nodes where receiver.name != sender.name {
                    let isLane = ![sender.name, receiver.name].contains("plain")
                    let sent = try sender.send(
                        Array("\(round) of \(sender.name)".utf8),
                        to: receiver.name
                    )
                    #expect(
                        sent.results.map(\.via) == [isLane ? "lane" : "stream"],
                        "\(sender.name) to \(receiver.name)"
                    )
                    #expect(sent.results.map(\.confirmable) == [isLane])
                }
                for receiver in peers {
                    let bytes = Array("\(round) of \(sender.name)".utf8)
                    let sent = try sender.send(bytes, to: receiver.name)
                    #expect(sent.results.map(\.via) == ["stream"])
                    #expect(sent.results.map(\.confirmable) == [false])
                    try receiver.message(bytes)
                }
            }
            for sender in peers {
                for receiver in nodes {
                    let bytes = Array("\(round) of \(sender.name)".utf8)
                    try sender.send(bytes, to: receiver.name, reliable: true)
                }
            }
            for receiver in nodes {
                let all = try receiver.inbox(holds: inTotal)
                #expect(all.count == inTotal)
                for message in all {
                    let sender = String(message.text?.split(separator: " ").last ?? "")
                    let isLane = sender.hasPrefix("lane") && receiver.name != "plain"
                    #expect(message.via == (isLane ? "lane" : "stream"), "\(message)")
                }
            }
        }

        /// A stock node whose metadata claims what it cannot do.
        @Test func `a Go node that claims to have lanes soon gets streams`() throws {
            let claim = #"{"pingd":{"v":1}}"#
            let go = try GoPeer.start("go1", ["-v", "-meta", claim, "-key", Self.key])
            let swift = try NodeProcess.local("swift1", ["--join", go.address, "--key", Self.key])
            try swift.sees(alive: "go1", "swift1")
            try go.event("join", of: "swift1")
            for number in 1...20 { try Self.exchange(swift, go, "\(number)") }
            #expect(Self.openings(seenBy: go) == 3)
            // It says something new of itself, and so is asked again.
            let other = #"{"pingd":{"v":1},"zone":"1a"}"#
            try go.run(GoPeer.Order(cmd: "update_meta", data: Data(other.utf8)))
            try swift.members("its new metadata", within: .untilSynced) {
                $0["go1"]?.metaBase64 == Data(other.utf8)
            }
            for number in 21...40 { try Self.exchange(swift, go, "\(number)") }
            #expect(Self.openings(seenBy: go) == 6)
            let counters = try swift.counters()
            #expect(counters["lane-connections-dialled"] == 6)
            #expect(counters["lane-ended-not-understood"] == 6)
            #expect(counters["lane-connections-opened"] == 0)
        }

        private static func exchange(_ swift: NodeProcess, _ go: GoPeer, _ text: String) throws {
            let sent = try swift.send(Array(text.utf8), to: "go1")
            #expect(sent.results.map(\.status) == ["sent"])
            #expect(sent.results.map(\.via) == ["stream"])
            try go.message(Array(text.utf8))
        }

        /// How many openings of lanes the Go node has met, by what its library logs of them.
        private static func openings(seenBy peer: GoPeer) -> Int {
            peer.program.errors.lines().count { $0.contains("invalid msgType (112)") }
        }
    }
}
