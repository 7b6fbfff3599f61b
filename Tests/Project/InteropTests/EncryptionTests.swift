// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Logging
import Memberlist
import TestNodes
import TestSupport
import Testing

extension RealPrograms {
    /// Gossip in secret with a Go node, in both directions (protocol §5.2, §6, §19).
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct EncryptionTests {
        private static func key(_ byte: UInt8, bytes: Int = 16) -> String {
            Data(repeating: byte, count: bytes).base64EncodedString()
        }

        @Test(arguments: [16, 24, 32], [true, false])
        func `pingd and a Go node with one key are one cluster`(
            bytes: Int,
            pingdJoins: Bool
        ) throws {
            let key = Self.key(9, bytes: bytes)
            let (swift, go) = try Self.pair(key, key, pingdJoins: pingdJoins)
            try go.event("join", of: "swift1")
            try swift.sees(alive: "go1", "swift1")
            try Self.talk(swift, go, value: 1)
            let drops = try swift.counters().filter {
                $0.value > 0 && $0.key.hasPrefix("dropped-packet-")
            }
            #expect(drops.isEmpty)
        }

        @Test func `a key is replaced while both run`() throws {
            let (old, new) = (Self.key(1), Self.key(2, bytes: 32))
            let file = Temporary.path()
            try Self.write([old], to: file)
            let swift = try NodeProcess.local("swift1", ["--keyring", file])
            let go = try GoPeer.start("go1", ["-key", old, "-join", swift.address])
            try swift.sees(alive: "go1", "swift1")

            try Self.reload(swift, [old, new], file)
            try Self.change(go, "key_add", new)
            try Self.talk(swift, go, value: 10)
            try Self.reload(swift, [new, old], file)
            try Self.talk(swift, go, value: 20)
            try Self.change(go, "key_use", new)
            try Self.talk(swift, go, value: 30)
            try Self.reload(swift, [new], file)
            try Self.change(go, "key_remove", old)
            try Self.talk(swift, go, value: 40)
            try swift.sees(alive: "go1", "swift1")
        }

        @Test(arguments: [true, false])
        func `another key, or none, is reported in words`(pingdJoins: Bool) async throws {
            let cases: [(String?, String?)] = [
                (Self.key(1), Self.key(2)), (Self.key(1), nil), (nil, Self.key(2)),
            ]
            for (ours, theirs) in cases {
                try await TestScope.run {
                    let (swift, _) = try Self.pair(
                        ours,
                        theirs,
                        pingdJoins: pingdJoins
                    )
                    let words =
                        pingdJoins
                        ? ["encrypt", "the key or the label differs"]
                        : ["a peer's encryption differs from ours"]
                    try swift.program.errors.firstLine("words", within: .seconds(20)) { line in
                        words.contains { line.contains($0) } ? () : nil
                    }
                    #expect(try swift.members().members.map(\.name) == ["swift1"])
                }
            }
        }

        @Test(arguments: [true, false])
        func `a cluster moves to encryption`(goSealsFirst: Bool) async throws {
            let text = Self.key(5, bytes: 24)
            let go = try GoPeer.start(
                "go1",
                ["-key", text, "-verify-incoming=false", "-verify-outgoing=\(goSealsFirst)"]
            )
            let node = try await Node.forTest("swift1") { settings in
                settings.keys = [[UInt8](repeating: 5, count: 24)]
                settings.verifyIncoming = false
                settings.verifyOutgoing = !goSealsFirst
            }
            #expect(await node.join([go.address]).contacted == 1)
            try go.event("join", of: "swift1")
            let bytes = Array("both ways".utf8)
            #expect(
                try await node.send(bytes, to: .named(["go1"]))
                    .map(\.failure) == [nil]
            )
            try go.message(bytes)
            let joined = try go.run(
                GoPeer.Order(cmd: "join", addrs: [node.boundAddress])
            )
            #expect(joined.contacted == 1)
        }

        // MARK: Clusters

        private static func pair(
            _ ours: String?,
            _ theirs: String?,
            pingdJoins: Bool
        ) throws -> (NodeProcess, GoPeer) {
            let ourFlags = ours.map { ["--key", $0] } ?? []
            let theirFlags = theirs.map { ["-key", $0] } ?? []
            if pingdJoins {
                let go = try GoPeer.start("go1", theirFlags)
                return (try NodeProcess.local("swift1", ourFlags + ["--join", go.address]), go)
            }
            let swift = try NodeProcess.local("swift1", ourFlags)
            let flags = theirFlags + ["-join", swift.address]
            return (swift, try GoPeer.start("go1", flags))
        }

        /// A ping from the Go node, answered with a pong, as a stream and as a packet.
        private static func talk(_ swift: NodeProcess, _ go: GoPeer, value: Int) throws {
            for (value, reliable) in [(value, true), (value + 1, false)] {
                let mark = go.mark
                let ping = Array(#"{"key":"ping","value":\#(value)}"#.utf8)
                try go.send(ping, to: "swift1", reliable: reliable)
                try swift.prints("received msg: key=ping value=\(value)")
                let pong = Array(#"{"key":"pong","value":\#(value + 1)}"#.utf8)
                try go.message(pong, from: mark)
            }
        }

        private static func write(_ keys: [String], to path: String) throws {
            try JSONEncoder().encode(keys).write(to: URL(filePath: path))
            try FileManager.default.setAttributes(
                [.posixPermissions: 0o600],
                ofItemAtPath: path
            )
        }

        private static func reload(_ node: NodeProcess, _ keys: [String], _ path: String) throws {
            let mark = node.program.errors.lineCount
            try write(keys, to: path)
            node.program.send(signal: SIGHUP)
            try node.program.errors.firstLine("reloaded", from: mark, within: .seconds(20)) {
                $0.contains("needs-restart=nothing") ? () : nil
            }
        }

        private static func change(_ go: GoPeer, _ command: String, _ key: String) throws {
            let result = try go.run(GoPeer.Order(cmd: command, key: key))
            #expect(result.ok == true)
        }
    }
}
