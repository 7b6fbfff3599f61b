// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// Leaving, dying, pausing: what each side sees of the other.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct FailureTests {
        @Test func `a Go node that leaves is left in pingd's eyes`() throws {
            try MessageTests.pair { swift, go in
                #expect(try go.run(GoPeer.Order(cmd: "leave")).ok == true)
                try swift.members("go1 left") { $0["go1"]?.state == "left" }
            }
        }

        @Test func `pingd leaves when it is asked to end, and a Go node sees it left`() throws {
            try MessageTests.pair { swift, go in
                let mark = go.mark
                swift.program.send(signal: SIGTERM)
                try go.event("leave", of: "swift1", from: mark, within: .seconds(5))
                #expect(try GoTable.ask(go)["swift1"]?.state == .left)
                #expect(try swift.program.waitForExit(within: .seconds(10)) == 0)
            }
        }

        @Test func `a killed Go node is dead in pingd's eyes, in time`() throws {
            try MessageTests.pair { swift, go in
                let bounds = Suspicion(members: 2)
                let killed = ContinuousClock.now
                go.program.send(signal: SIGKILL)
                try swift.members("go1 suspect", within: bounds.most) {
                    $0["go1"]?.state != "alive"
                }
                try swift.members("go1 dead", within: bounds.most) {
                    $0["go1"]?.state == "dead"
                }
                Self.expect(since: killed, within: bounds)
            }
        }

        @Test func `a killed pingd is dead in a Go node's eyes, in time`() throws {
            try MessageTests.pair { swift, go in
                let bounds = Suspicion(members: 2)
                let mark = go.mark
                let killed = ContinuousClock.now
                swift.program.send(signal: SIGKILL)
                try go.event("leave", of: "swift1", from: mark, within: bounds.most)
                Self.expect(since: killed, within: bounds)
                #expect(try GoTable.ask(go)["swift1"]?.state == .dead)
            }
        }

        @Test func `a Go node is asked about a crash, and believes the verdict`() throws {
            let go = try GoPeer.start("go1")
            let times = ["--probe-interval", "2s", "--probe-timeout", "2s"]
            let watcher = try NodeProcess.local("swift1", ["--join", go.address] + times)
            let victim = try NodeProcess.local("swift2", ["--join", go.address])
            try eventually("a lane between the two", within: .untilSynced) {
                try watcher.curl("/metrics").body.contains("\npingd_lanes_open 1\n")
            }
            let mark = go.mark
            victim.program.send(signal: SIGKILL)
            try go.event("leave", of: "swift2", from: mark, within: Suspicion(members: 3).most)
            #expect(try GoTable.ask(go)["swift2"]?.state == .dead)
            let history = try watcher.curl("/history?member=swift2").body
            #expect(history.contains("go1 was asked to ping it, and got no response either."))
            #expect(history.contains("This node declared it dead immediately"))
        }

        @Test func `a suspected pingd refutes when it goes on`() throws {
            try MessageTests.pair { swift, go in
                let mark = go.mark
                let before = try #require(try GoTable.ask(go)["swift1"])
                swift.program.send(signal: SIGSTOP)
                try eventually("suspicion", within: Suspicion(members: 2).most) {
                    try GoTable.ask(go)["swift1"]?.state == .suspect
                }
                swift.program.send(signal: SIGCONT)
                try eventually("refutation", within: .untilSynced) {
                    let row = try GoTable.ask(go)["swift1"]
                    return row?.state == .alive && row?.incarnation ?? 0 > before.incarnation
                }
                // It was never dead, so the Go node's application heard nothing of it.
                let said = go.program.output.lines(from: mark).filter { $0.contains("leave") }
                #expect(said == [])
                try JoinTests.expectAgreement(swift, go)
            }
        }

        @Test func `a pingd taken for dead is alive again when it goes on`() throws {
            try MessageTests.pair { swift, go in
                let mark = go.mark
                swift.program.send(signal: SIGSTOP)
                let most = Suspicion(members: 2).most
                try go.event("leave", of: "swift1", from: mark, within: most)
                #expect(try GoTable.ask(go)["swift1"]?.state == .dead)
                let continued = go.mark
                swift.program.send(signal: SIGCONT)
                try go.event("join", of: "swift1", from: continued, within: .untilSynced)
                try eventually("one view", within: .untilSynced) {
                    try GoTable.ask(go)["swift1"]?.state == .alive
                }
                try swift.sees(alive: "go1", "swift1")
                try JoinTests.expectAgreement(swift, go)
            }
        }

        @Test func `a pingd that was killed and comes back is alive again`() throws {
            let go = try GoPeer.start("go1")
            let swift = try NodeProcess.local("swift1", ["--join", go.address])
            try go.event("join", of: "swift1")
            let mark = go.mark
            swift.program.send(signal: SIGKILL)
            let most = Suspicion(members: 2).most
            try go.event("leave", of: "swift1", from: mark, within: most)
            let again = try NodeProcess.local(
                "swift1",
                ["--join", go.address],
                port: swift.port
            )
            try go.event("join", of: "swift1", from: mark)
            try again.sees(alive: "go1", "swift1")
            try eventually("one view", within: .untilSynced) {
                let theirs = try GoTable.ask(go)["swift1"]?.incarnation
                let ours = try again.members()["swift1"]?.incarnation
                return theirs == ours.map(UInt64.init)
            }
        }

        private static func expect(since start: ContinuousClock.Instant, within bounds: Suspicion) {
            let took = ContinuousClock.now - start
            #expect(took >= bounds.least, "sooner than a suspicion lasts")
            #expect(took <= bounds.most, "later than a suspicion lasts")
        }
    }
}
