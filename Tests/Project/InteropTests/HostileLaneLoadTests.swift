// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import Wire

extension RealPrograms {
    /// Lanes without number of a member that is none, and a node that gives everything back.
    @Suite struct HostileLaneLoadTests {
        private static let key = [UInt8](repeating: 7, count: 32)
        /// Lanes in each of two loads.
        private static let streams = 5_000

        @Test func `mutated lanes take nothing, and the other lane goes on`() async throws {
            let nodes = try Self.start()
            let friend = try nodes.friend.counters()
            try Self.expectCounted(seed: 1, nodes)
            let warm = try #require(ProcessStatistics(of: nodes.victim.program))
            async let exchanged: Void = Self.exchange(nodes, times: 40)
            try Self.expectCounted(seed: 2, nodes)
            try await exchanged
            try Self.expectFlat(nodes.victim, since: warm)
            try nodes.expectWork()
            nodes.expectNeverLost()
            #expect(nodes.victim.warnings == [])
            let after = try nodes.friend.counters()
            #expect(after.grown("lane-connections-opened", since: friend) == 0)
            #expect(after.grown(prefix: "lane-ended-", since: friend) == 0)
        }

        /// A node with a friend and a lane to it, and members that are none, which nobody probes.
        private static func start(ghosts: Int = 1) throws -> HostileNodes {
            var options = ["--probe-interval", "0s", "--inbox-messages", "1000"]
            // A push/pull with a ghost fails, and would be counted among the attacker's streams.
            options += ["--push-pull-interval", "0s"]
            // The limits of lanes hold for each thread.
            options += ["--key", Data(key).base64EncodedString(), "--http-threads", "1"]
            let nodes = try HostileNodes.start(options)
            let encoder = PacketEncoder(
                compression: false,
                encryption: secrets.map { Encryption($0.envelope) }
            )
            let ping = encoder.encode(Ping(sequenceNumber: 1, node: "").encoded(), checksum: false)
            try Attacker.attack(nodes.victim, net: 98, tcpCheck: ping) { attacker in
                for number in 0..<ghosts {
                    let alive = Alive(
                        incarnation: Incarnation(rawValue: 1),
                        node: MemberName("ghost\(number)"),
                        endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: 9)
                    )
                    try attacker.packet(encoder.encode(alive.encoded(), checksum: false))
                }
                try attacker.drain()
            }
            try exchange(nodes, times: 1)
            return nodes
        }

        private static let secrets = LaneLiar.Secrets(key)

        /// Messages each way, by lane and confirmed.
        private static func exchange(_ nodes: HostileNodes, times: Int) throws {
            for _ in 0..<times {
                for (sender, name) in [(nodes.victim, "friend"), (nodes.friend, "victim")] {
                    let sent = try sender.send(
                        json: #"{"to":["\#(name)"],"text":"x","wait":"delivered"}"#
                    )
                    #expect(sent.results.map(\.status) == ["delivered"])
                    #expect(sent.results.map(\.via) == ["lane"])
                }
            }
        }

        /// Opens the lanes, one after the other; what became of each is counted.
        private static func expectCounted(seed: UInt64, _ nodes: HostileNodes) throws {
            let before = try nodes.victim.counters()
            try Attacker.attack(nodes.victim, net: UInt8(98 + seed)) { attacker in
                var mutation = Mutation(seed: seed)
                for number in 0..<streams {
                    let liar = try LaneLiar(attacker, secrets)
                    try speak(liar, number, &mutation)
                }
            }
            let after = try nodes.victim.counters()
            let answered = after.grown("lane-connections-answered", since: before)
            let unheard =
                after.grown(prefix: "lane-refused-", since: before)
                + after.grown(prefix: "dropped-stream-", since: before)
                + after.grown("dropped-lane-early-bytes", since: before)
            #expect(answered > streams / 2)
            let grown = after.keys.sorted().map { "\($0) \(after.grown($0, since: before))" }
            #expect(answered + unheard == streams, "\(grown)")
            #expect(after.grown(prefix: "lane-ended-", since: before) == answered)
            #expect(after.grown("lane-connections-dialled", since: before) == 0)
            #expect(after.grown(prefix: "dropped-lane-", since: before) > streams / 4)
        }

        private static func speak(
            _ liar: LaneLiar,
            _ number: Int,
            _ mutation: inout Mutation
        ) throws {
            let hello = LaneBytes.hello(
                "ghost0",
                to: "victim",
                random: mutation.bytes(32),
                key: liar.keyName,
                life: mutation.bytes(16)
            )
            if number % 8 == 0 {
                let bytes = mutation.applied(to: liar.framed(LaneBytes.opening(hello)))
                // Whoever says nothing at all is not counted.
                liar.write(bytes.isEmpty ? [0x70] : bytes)
                return try liar.leave()
            }
            _ = liar.open(number % 8 == 1 ? mutation.applied(to: hello) : hello)
            var conversation = LaneBytes.conversation
            let place = mutation.below(conversation.count)
            switch number % 8 {
            case 2: conversation.swapAt(place, mutation.below(conversation.count))
            case 3: conversation.insert(conversation[place], at: place)
            case 4: conversation.remove(at: place)
            default: conversation[place] = mutation.applied(to: conversation[place])
            }
            for (index, frames) in conversation.enumerated() where !frames.isEmpty {
                let record = liar.record(frames)
                let isChanged = number % 8 == 7 && index == place
                liar.write(isChanged ? mutation.applied(to: record) : record)
            }
            try liar.leave()
        }

        /// Memory and descriptors as they were.
        private static func expectFlat(_ node: NodeProcess, since warm: ProcessStatistics) throws {
            try eventually("the descriptors to be as before", within: .seconds(30)) {
                guard let now = ProcessStatistics(of: node.program) else { return false }
                return now.descriptors <= warm.descriptors
            }
            let now = try #require(ProcessStatistics(of: node.program))
            let grown = now.residentKiB - warm.residentKiB
            #expect(grown < 16 * 1_024, "from \(warm.residentKiB) KiB by \(grown) KiB")
        }

        @Test func `a flood of openings gets no more than its share, and nothing for long`() throws
        {
            let nodes = try Self.start(ghosts: 40)
            let friend = try nodes.friend.counters()
            let before = try nodes.victim.counters()
            let warm = try #require(ProcessStatistics(of: nodes.victim.program))
            let counts = try Attacker.attack(nodes.victim, net: 104) { attacker in
                try Self.flood(attacker, openings: 1_000, ghosts: 40)
            }
            // Of those whom nobody has proved, as many as may be, until their time is up.
            if counts.took < .seconds(5) { #expect(counts.hellos == 64) }
            #expect(counts.hellos >= 64)
            #expect(counts.hellos + counts.refusals == 1_000)
            let after = try nodes.victim.counters()
            #expect(after.grown("lane-refused-busy", since: before) == counts.refusals)
            #expect(after.grown("lane-ended-opening-timed-out", since: before) == counts.hellos)
            try Self.exchange(nodes, times: 1)
            try Self.expectFlat(nodes.victim, since: warm)
            try nodes.expectWork()
            #expect(
                try nodes.friend.counters().grown("lane-connections-opened", since: friend) == 0
            )
        }

        /// Opens and says nothing more, then waits until the node has hung up on each.
        private static func flood(
            _ attacker: Attacker,
            openings: Int,
            ghosts: Int
        ) throws -> (hellos: Int, refusals: Int, took: Duration) {
            let began = ContinuousClock.now
            var (hellos, refusals) = (0, 0)
            var liars: [LaneLiar] = []
            for number in 0..<openings {
                let liar = try LaneLiar(attacker, secrets)
                let name = "ghost\(number % ghosts)"
                switch liar.open(as: name, to: "victim", seed: UInt64(number))?.first {
                case 1: hellos += 1
                case 2: refusals += 1
                default: break
                }
                liars.append(liar)
            }
            let took = began.duration(to: .now)
            for liar in liars { try liar.waitForEnd() }
            return (hellos, refusals, took)
        }

        @Test func `openings that come in drops, and lanes that say nothing, end in their time`()
            throws
        {
            let nodes = try Self.start(ghosts: 40)
            let before = try nodes.victim.counters()
            let warm = try #require(ProcessStatistics(of: nodes.victim.program))
            try Attacker.attack(nodes.victim, net: 105) { attacker in
                try Self.tarry(attacker)
            }
            let after = try nodes.victim.counters()
            #expect(after.grown("streams-timed-out", since: before) == 40)
            #expect(after.grown("lane-ended-opening-timed-out", since: before) == 40)
            #expect(after.grown("lane-connections-opened", since: before) == 0)
            try Self.exchange(nodes, times: 1)
            try Self.expectFlat(nodes.victim, since: warm)
            try nodes.expectWork()
        }

        /// Half of an opening, and a whole one with half a record behind the answer.
        private static func tarry(_ attacker: Attacker) throws {
            var liars: [LaneLiar] = []
            for number in 0..<40 {
                let half = try LaneLiar(attacker, secrets)
                half.write(Array(half.framed([0x70, 1, 0, 0, 1, 1, 0]).prefix(7)))
                let silent = try LaneLiar(attacker, secrets)
                silent.open(as: "ghost\(number)", to: "victim", seed: UInt64(number))
                silent.write([0, 0, 0, 40, 1, 0])
                liars += [half, silent]
            }
            for liar in liars { try liar.waitForEnd() }
        }
    }
}
