// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// Whatever comes from the network: counted, dropped, survived.
    @Suite struct HostileInputTests {
        @Test func `garbage packets are counted and the node lives`() throws {
            let node = try NodeProcess.local("swift1")
            let before = try node.counters()
            var noise = SplitMix64(seed: 1)
            for type in UInt8.min...UInt8.max {
                try TestSocket(SOCK_DGRAM, to: node.address).send([type])
                try TestSocket(SOCK_DGRAM, to: node.address).send([type] + noise.bytes(200))
            }
            // A label, a checksum, a compound and a compression that each promise too much.
            try TestSocket(SOCK_DGRAM, to: node.address).send([0xF4, 0xFF, 0x61])
            try TestSocket(SOCK_DGRAM, to: node.address).send([0x0C, 0, 0, 0, 0, 0x01])
            try TestSocket(SOCK_DGRAM, to: node.address).send([0x07, 0xFF, 0xFF, 0xFF])
            try TestSocket(SOCK_DGRAM, to: node.address).send(
                [0x09, 0x82, 0xA4] + Array("Algo".utf8)
            )
            try TestSocket(SOCK_DGRAM, to: node.address).send(
                [UInt8](repeating: 0x07, count: 60_000)
            )
            try node.countsDrops(since: before, within: .seconds(10))
            #expect(try node.curl("/healthz").status == 200)
            #expect(!node.program.hasEnded)
            #expect(node.warnings == [])
        }

        @Test func `garbage streams are counted and the node lives`() throws {
            let node = try NodeProcess.local("swift1")
            let before = try node.counters()
            var noise = SplitMix64(seed: 2)
            for type in UInt8.min...UInt8.max where type % 4 == 0 || type < 16 {
                try TestSocket(to: node.address).converse([type] + noise.bytes(100))
            }
            // A user message and a push/pull that announce more than anybody may send.
            let huge: [UInt8] = [0xCE, 0xFF, 0xFF, 0xFF, 0xFF]
            try TestSocket(to: node.address).converse(
                [0x08, 0x81, 0xAA] + Array("UserMsgLen".utf8) + huge
            )
            try TestSocket(to: node.address).converse(
                [0x06, 0x81, 0xA5] + Array("Nodes".utf8) + huge
            )
            try TestSocket(to: node.address).converse([])
            try node.countsDrops(since: before, within: .seconds(10))
            #expect(try node.curl("/healthz").status == 200)
            #expect(!node.program.hasEnded)
            #expect(node.warnings == [])
        }

        @Test(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
        func `a node under garbage stays alive in a Go node's eyes`() throws {
            try MessageTests.pair { swift, go in
                let mark = go.mark
                var noise = SplitMix64(seed: 3)
                for _ in 0..<2_000 {
                    try TestSocket(SOCK_DGRAM, to: swift.address).send(noise.bytes(600))
                }
                let bytes = Array(#"{"key":"ping","value":0}"#.utf8)
                try go.send(bytes, to: "swift1", reliable: true)
                try go.message(Array(#"{"key":"pong","value":1}"#.utf8), from: mark)
                #expect(try GoTable.ask(go)["swift1"]?.state == .alive)
            }
        }
    }
}
