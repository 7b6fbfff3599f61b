// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

extension RealPrograms {
    /// Two Go nodes alone, so that a failure elsewhere is pingd's and not the peer's.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct GoPeerTests {
        @Test func `two Go nodes meet, talk and part`() throws {
            let one = try GoPeer.start("go1", ["-meta", "first"])
            let two = try GoPeer.start("go2", ["-join", one.address])
            try one.event("join", of: "go2")
            #expect(try two.members().map(\.name) == ["go1", "go2"])
            try two.send(Array("hello".utf8), to: "go1", reliable: true)
            try one.message(Array("hello".utf8))
            let row = try #require(try GoTable.ask(two)["go1"])
            #expect(row.state == .alive)
            #expect(row.incarnation == 1)
            #expect(row.meta == Array("first".utf8))
            #expect(try two.run(GoPeer.Order(cmd: "leave")).ok == true)
            try one.event("leave", of: "go2")
            #expect(try GoTable.ask(one)["go2"]?.state == .left)
        }
    }
}
