// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// Whatever two nodes may differ in, by settings or by age, and still be one cluster.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct VersionTests {
        /// Who speaks which protocol version; the Go library knows 1 to 5 as well, and speaks 2.
        struct Versions: CustomTestStringConvertible, Sendable {
            let ours: UInt8
            let theirs: UInt8

            var testDescription: String { "pingd \(ours), Go \(theirs)" }
        }

        private static let versions: [Versions] =
            (1...5).map { Versions(ours: 2, theirs: $0) }
            + [1, 3, 4, 5].map { Versions(ours: $0, theirs: 2) }
            + [1, 3, 4, 5].map { Versions(ours: $0, theirs: $0) }
            + [Versions(ours: 1, theirs: 5), Versions(ours: 5, theirs: 1)]

        /// One port at two addresses: who speaks version 1 takes its own port for everybody's.
        @Test(arguments: versions, [true, false])
        func `nodes of different protocol versions are one cluster`(
            versions: Versions,
            pingdJoins: Bool
        ) throws {
            let (swift, go) = try Self.pair(
                ours: ["--protocol-version", "\(versions.ours)"],
                theirs: ["-protocol", "\(versions.theirs)"],
                at: Place(host: "127.0.0.2"),
                pingdJoins: pingdJoins
            )
            try Self.expectCluster(swift, go)
            let listed = try go.members().first { $0.name == "swift1" }
            #expect(listed?.pcur == versions.ours)
        }

        @Test(arguments: [true, false], [true, false])
        func `each side may compress or not`(ours: Bool, theirs: Bool) async throws {
            for pingdJoins in [true, false] {
                try await TestScope.run {
                    let (swift, go) = try Self.pair(
                        ours: ours ? [] : ["--no-compression"],
                        theirs: ["-compress=\(theirs)", "-user-state", Self.largeState],
                        pingdJoins: pingdJoins
                    )
                    try Self.expectCluster(swift, go)
                    let first = try GoTable.firstByte(of: swift.port)
                    #expect(first == (ours ? 0x09 : 0x06), "a compressed or a plain push/pull")
                    #expect(try GoTable.firstByte(of: go.port) == (theirs ? 0x09 : 0x06))
                }
            }
        }

        @Test(arguments: [true, false])
        func `a cluster may speak IPv6`(pingdJoins: Bool) throws {
            let (swift, go) = try Self.pair(
                at: .loopback6,
                from: .loopback6,
                pingdJoins: pingdJoins
            )
            try Self.expectCluster(swift, go)
            #expect(try swift.members()["go1"]?.address == go.address)
            #expect(try go.members().map(\.addr) == ["::1", "::1"])
            let mark = go.mark
            swift.program.send(signal: SIGTERM)
            try go.event("leave", of: "swift1", from: mark)
        }

        /// Application state of a stock node is as long as it likes, up to 20 MiB (protocol §6.2).
        @Test(arguments: [true, false], [true, false])
        func `a push/pull may carry megabytes`(pingdJoins: Bool, compressed: Bool) throws {
            // A debug build takes longer than the local profile's second to unfold the state.
            let go = try GoPeer.start(
                "go1",
                ["-compress=\(compressed)", "-tcp-timeout=60s"]
            )
            var order = GoPeer.Order(cmd: "set_state")
            var noise = SplitMix64(seed: 6)
            order.data = .init(noise.bytes(6 << 20))
            #expect(try go.run(order).ok == true)
            if pingdJoins {
                let swift = try NodeProcess.local("swift1", ["--join", go.address])
                try Self.expectCluster(swift, go)
            } else {
                let swift = try NodeProcess.local("swift1")
                let joined = try go.run(GoPeer.Order(cmd: "join", addrs: [swift.address]))
                #expect(joined.contacted == 1)
                try Self.expectCluster(swift, go)
            }
        }

        // MARK: Clusters

        private static let largeState = String(repeating: "state of an application ", count: 4_000)

        private static func pair(
            ours: [String] = [],
            theirs: [String] = [],
            at place: Place = .loopback,
            from otherPlace: Place = .loopback,
            pingdJoins: Bool
        ) throws -> (NodeProcess, GoPeer) {
            let port = TestPort.next()
            let otherPort = place.host == otherPlace.host ? TestPort.next() : port
            if pingdJoins {
                let go = try GoPeer.start("go1", theirs, at: otherPlace, port: otherPort)
                let flags = ours + ["--join", go.address]
                return (try NodeProcess.local("swift1", flags, at: place, port: port), go)
            }
            let swift = try NodeProcess.local("swift1", ours, at: place, port: port)
            let flags = theirs + ["-join", swift.address]
            return (swift, try GoPeer.start("go1", flags, at: otherPlace, port: otherPort))
        }

        /// They know each other, and what one says the other hears, as stream and as packet.
        private static func expectCluster(_ swift: NodeProcess, _ go: GoPeer) throws {
            try go.event("join", of: "swift1")
            try swift.sees(alive: "go1", "swift1")
            for (value, reliable) in [(10, true), (20, false)] {
                let mark = go.mark
                let ping = Array(#"{"key":"ping","value":\#(value)}"#.utf8)
                try go.send(ping, to: "swift1", reliable: reliable)
                try swift.prints("received msg: key=ping value=\(value)")
                try go.message(
                    Array(#"{"key":"pong","value":\#(value + 1)}"#.utf8),
                    from: mark
                )
                let sent = try swift.send(
                    json: #"{"text":"\#(value)","reliable":\#(reliable)}"#
                )
                #expect(sent.sent == 1)
                try go.message(Array("\(value)".utf8), from: mark)
            }
            #expect(swift.warnings == [])
        }
    }
}
