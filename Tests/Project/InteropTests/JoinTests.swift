// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// One cluster, one view, whoever came to whom.
    @Suite(.enabled(if: Installation.hasGoPeer, "no Go peer: scripts/test --peers"))
    struct JoinTests {
        @Test func `a Go node joins pingd`() throws {
            let swift = try NodeProcess.local("swift1", ["--meta", "zone=1a"])
            let go = try GoPeer.start("go1", ["-meta", "plain", "-join", swift.address])
            try go.event("join", of: "swift1")
            try swift.sees(alive: "go1", "swift1")
            try Self.expectAgreement(swift, go)
        }

        @Test func `pingd joins a Go node`() throws {
            let go = try GoPeer.start("go1", ["-meta", "plain"])
            let swift = try NodeProcess.local("swift1", ["--join", go.address])
            try go.event("join", of: "swift1")
            try swift.sees(alive: "go1", "swift1")
            try Self.expectAgreement(swift, go)
            #expect(try swift.curl("/readyz").status == 200)
        }

        @Test func `pingd joins by name and address`() throws {
            let go = try GoPeer.start("go1")
            let swift = try NodeProcess.local("swift1", ["--join", "go1/localhost:\(go.port)"])
            try swift.sees(alive: "go1", "swift1")
        }

        @Test func `a join that reaches nobody succeeds once somebody is there`() throws {
            let port = TestPort.next()
            let swift = try NodeProcess.local("swift1", ["--join", "127.0.0.1:\(port)"])
            #expect(try swift.curl("/readyz").status == 503)
            #expect(try swift.curl("/healthz").status == 200)
            _ = try GoPeer.start("go1", port: port)
            try swift.sees(alive: "go1", "swift1", within: .seconds(60))
            #expect(try swift.curl("/readyz").status == 200)
        }

        @Test func `metadata changed at a Go node reaches pingd`() throws {
            let go = try GoPeer.start("go1", ["-meta", "before"])
            let swift = try NodeProcess.local("swift1", ["--join", go.address])
            try swift.sees(alive: "go1", "swift1")
            var order = GoPeer.Order(cmd: "update_meta")
            order.data = Data(#"{"zone":"2b"}"#.utf8)
            #expect(try go.run(order).ok == true)
            try swift.members("new metadata") { $0["go1"]?.metaBase64 == order.data }
            #expect(try swift.members()["go1"]?.incarnation == 2)
            try Self.expectAgreement(swift, go)
        }

        @Test func `a Go node that compresses is understood`() throws {
            let go = try GoPeer.start("go1", ["-compress=true"])
            let swift = try NodeProcess.local("swift1", ["--join", go.address])
            try swift.sees(alive: "go1", "swift1")
            try go.event("join", of: "swift1")
            let ping = Array(#"{"key":"note","value":7}"#.utf8)
            try go.send(ping, to: "swift1", reliable: true)
            try swift.prints("received msg: key=note value=7")
        }

        /// Names, ports, metadata, states and incarnations become the same in both tables.
        static func expectAgreement(
            _ swift: NodeProcess,
            _ go: GoPeer,
            within limit: Duration = .untilSynced
        ) throws {
            var ours: [GoTable.Row] = []
            var theirs: [GoTable.Row] = []
            try? eventually("one view", within: limit) {
                ours = try rows(swift)
                theirs = try GoTable.ask(go).rows.sorted { $0.name < $1.name }
                return ours == theirs
            }
            #expect(ours == theirs)
            #expect(!ours.isEmpty && ours.allSatisfy { $0.incarnation >= 1 })
        }

        private static func rows(_ node: NodeProcess) throws -> [GoTable.Row] {
            try node.members().members.map { member in
                GoTable.Row(
                    name: member.name,
                    port: member.address.split(separator: ":").last.flatMap { UInt64($0) } ?? 0,
                    meta: Array(member.metaBase64),
                    incarnation: UInt64(member.incarnation),
                    state: member.state == "alive" ? .alive : nil
                )
            }
        }
    }
}
