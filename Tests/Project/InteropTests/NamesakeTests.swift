// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

extension RealPrograms {
    /// A node that was started under the name of a healthy one, and is stopped again.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct NamesakeTests {
        /// So that no push/pull tells the owner, and gossip alone reaches everybody.
        private static let gossip = ["-push-pull-interval", "1h", "-retransmit-mult", "10"]

        @Test(arguments: ["pingd", "memberlist"])
        func `Go nodes see the owner of a name again at once after a Go node has left under it`(
            owner: String
        ) throws {
            let go = try GoPeer.start("go1", Self.gossip)
            let join = ["-join", go.address] + Self.gossip
            let other = try GoPeer.start("go2", join)
            let list =
                ["--join", go.address] + Self.gossip.map { $0.hasPrefix("-") ? "-" + $0 : $0 }
            let watcher = try NodeProcess.local("swift1", list)
            if owner == "pingd" {
                _ = try NodeProcess.local("web", list)
            } else {
                _ = try GoPeer.start("web", join)
            }
            try watcher.sees(alive: "go1", "go2", "swift1", "web")
            try other.event("join", of: "web")

            let intruder = try GoPeer.start("web", join)
            #expect(try intruder.run(GoPeer.Order(cmd: "leave")).ok == true)
            // Some hear the goodbye first, others the refutation.
            for peer in [go, other] {
                try eventually("\(peer.name) to hear of the owner", within: .untilSynced) {
                    let seen = try GoTable.ask(peer)["web"]
                    return seen?.state == .alive && seen?.incarnation == 2
                }
            }
            try watcher.members("the owner again") { members in
                members["web"]?.state == "alive" && members["web"]?.incarnation == 2
            }
        }

        @Test func `a pingd that has the name of a Go node stops without harm`() throws {
            let go = try GoPeer.start("go1", Self.gossip)
            let owner = try GoPeer.start("web", ["-join", go.address] + Self.gossip)
            try go.event("join", of: "web")
            let mark = go.mark
            let intruder = try TestProgram("pingd").start([
                "--name", "web", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--join",
                go.address, "--gossip-insecure",
            ])
            try go.event("conflict", from: mark) { $0.event == "conflict" }
            #expect(try intruder.waitForExit(within: .seconds(10)) == 77)
            // What the intruder could have said has reached the Go node by now.
            try owner.send([1], to: "go1", reliable: false)
            try go.message([1], from: mark)
            let said = go.program.output.lines(from: mark)
            #expect(said.filter { $0.contains("\"leave\"") } == [])
            #expect(try GoTable.ask(go)["web"]?.state == .alive)
        }
    }
}
