// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Keys and distances in one cluster with Serf agents (docs/internals/serf-protocol.md §15, §17).
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .serialized,
    .enabled(if: TestRun.has("serf"), "no serf: scripts/test --peers")
)
struct SerfKeysTests {
    private static let old = Data(repeating: 7, count: 32).base64EncodedString()
    private static let new = Data(repeating: 8, count: 32).base64EncodedString()

    @Test func `serf keys replaces the key of a pingd too, which keeps it for its next start`()
        throws
    {
        let folder = try Temporary.folder().path
        let serf = try SerfAgent.start("serf1", ["-encrypt=\(Self.old)"])
        let flags = ["--serf", "--key", Self.old, "--keyring", "\(folder)/ring"]
        let swift = try NodeProcess.local("swift1", flags + ["--join", serf.address])
        try serf.lists("swift1", "alive")
        for change in ["-install=\(Self.new)", "-use=\(Self.new)", "-remove=\(Self.old)"] {
            let done = try serf.run("keys", [change])
            #expect(done.status == 0, "\(change): \(done.output)\(done.errors)")
        }
        let list = try serf.run("keys", ["-list"])
        #expect(list.output.contains(Self.new), "\(list.output)")
        #expect(list.output.contains("[2/2]"), "\(list.output)")
        #expect(!list.output.contains(Self.old))
        let ring = try Data(contentsOf: URL(fileURLWithPath: "\(folder)/ring"))
        #expect(try JSONDecoder().decode([String].self, from: ring) == [Self.new])
        try serf.lists("swift1", "alive")
        try swift.sees(alive: "serf1", "swift1")
    }

    @Test func `pingctl replaces the key of Serf agents`() throws {
        let serf = try SerfAgent.start("serf1", ["-encrypt=\(Self.old)"])
        let flags = [
            "--serf", "--key", Self.old, "--keyring", Temporary.path(), "--join", serf.address,
        ]
        let swift = try NodeProcess.local("swift1", flags)
        try serf.lists("swift1", "alive")
        try swift.sees(alive: "serf1", "swift1")
        let done = try TestProgram("pingctl").run(["keys", "rotate", "--url", swift.url]
        )
        #expect(done.status == 0, "\(done.errors)")
        #expect(done.output.contains("removed"), "\(done.output)")
        let list = try serf.run("keys", ["-list"])
        #expect(list.status == 0 && list.output.contains("[2/2]"), "\(list.output)")
        #expect(!list.output.contains(Self.old))
    }

    @Test func `serf rtt and pingctl rtt find the same members`() throws {
        let serf = try SerfAgent.start("serf1")
        let swift = try NodeProcess.local("swift1", ["--serf", "--join", serf.address])
        let other = try SerfAgent.start("serf2", ["-join=\(serf.address)"])
        try swift.sees(alive: "serf1", "serf2", "swift1")
        try eventually("serf rtt to know pingd", within: .untilSynced) {
            try other.run("rtt", ["swift1", "serf1"]).status == 0
        }
        try eventually("pingctl rtt to know both agents", within: .untilSynced) {
            let arguments = ["rtt", "serf1", "serf2", "--url", swift.url]
            let trip = try TestProgram("pingctl").run(arguments)
            return trip.status == 0 && trip.output.contains("estimated")
        }
    }
}
