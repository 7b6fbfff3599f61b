// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// Seven ways to lose a member, each made for real, and what a healthy node says of it.
@Suite(
    .scoped,
    .whenAsked,
    .unlabelled,
    .enabled(if: TestRun.hasNamespaces, "needs root, and ip of the package iproute2")
)
struct CauseTests {
    struct Report: Decodable {
        struct Finding: Decodable {
            let code: String
            let severity: String
            let member: String?
            let summary: String
            let advice: String
        }

        let ok: Bool
        let findings: [Finding]
    }

    /// Three nodes on hosts of their own; `db` is the one that gets into trouble.
    private struct Cluster {
        let network: PartedNetwork
        let watcher: NodeProcess
        let other: NodeProcess
        let db: NodeProcess

        /// A fourth host, on which nothing runs.
        var spare: Place { network.west[3] }

        static func start(
            flags: [String] = [],
            db special: [String] = [],
            isHealthy: Bool = true
        ) throws -> Cluster {
            let network = try PartedNetwork(west: 4, east: 0)
            let watcher = try NodeProcess.local("web1", flags, at: network.west[0], port: 7946)
            let join = ["--join", watcher.address]
            let other = try NodeProcess.local(
                "web2",
                flags + join,
                at: network.west[1],
                port: 7946
            )
            let db = try NodeProcess.local(
                "db-1",
                flags + join + special,
                at: network.west[2],
                port: 7946
            )
            let cluster = Cluster(network: network, watcher: watcher, other: other, db: db)
            guard isHealthy else { return cluster }
            for node in [watcher, other, db] { try node.sees(alive: "db-1", "web1", "web2") }
            let status = try watcher.curl("/status").decode(Report.self)
            #expect(status.ok && status.findings.isEmpty, "\(status.findings)")
            return cluster
        }

        /// Expects that status and doctor of the healthy nodes name `db-1` and this cause, soon
        /// after they name `db-1` at all.
        func blame(_ cause: String, words: String) throws {
            try eventually("web1 to notice db-1", within: .seconds(60)) {
                try findings("/status", of: watcher).contains { $0.member == "db-1" }
            }
            for (node, path) in [(watcher, "/status"), (watcher, "/doctor"), (other, "/status")] {
                var last: [Report.Finding] = []
                do {
                    try eventually(
                        "\(node.name)\(path) to say \(cause)",
                        within: .untilSynced
                    ) {
                        last = try findings(path, of: node)
                        // That warning is true as well, from the tenth such packet on.
                        if cause == "other-key" { last.removeAll { $0.code == "foreign-packets" } }
                        return last.map(\.code) == [cause] && last[0].member == "db-1"
                    }
                } catch {
                    Issue.record("\(node.name)\(path) says \(last)")
                    throw error
                }
                #expect(last[0].summary.contains(words), "\(last[0].summary)")
                #expect(last[0].advice.hasSuffix("."))
            }
        }

        /// The findings but for notes.
        private func findings(_ path: String, of node: NodeProcess) throws -> [Report.Finding] {
            try node.curl(path).decode(Report.self).findings.filter { $0.severity != "note" }
        }
    }

    @Test func `a killed process`() throws {
        let cluster = try Cluster.start()
        cluster.db.program.send(signal: SIGKILL)
        try cluster.blame("process-ended", words: "port 7946 refuses connections")
    }

    @Test func `a stopped process`() throws {
        let cluster = try Cluster.start()
        cluster.db.program.send(signal: SIGSTOP)
        try cluster.blame("unresponsive", words: "the process does not respond")
    }

    @Test func `UDP that is blocked one way`() throws {
        let cluster = try Cluster.start()
        try cluster.network.refuseArrivals(at: cluster.db.place, "ipproto udp")
        try cluster.blame("udp-blocked", words: "it responds over TCP, but not over UDP")
        try cluster.watcher.sees(alive: "db-1", "web1", "web2")
    }

    @Test func `a way on which nothing gets through any more`() throws {
        let cluster = try Cluster.start()
        try cluster.network.refuseArrivals(at: cluster.db.place)
        try cluster.blame("one-way", words: "its packets arrive")
    }

    @Test func `a key that one node missed`() throws {
        let cluster = try Cluster.start(flags: ["--key", Self.key(1)])
        let nodes = [cluster.watcher, cluster.other]
        let old = try cluster.watcher.keys()
        for node in nodes {
            try node.changeKeys(#"{"action":"install","key":"\#(Self.key(2))"}"#)
        }
        let new = try cluster.watcher.keys().filter { !old.contains($0) }
        for node in nodes {
            try node.changeKeys(#"{"action":"use","id":"\#(new[0])"}"#)
        }
        for node in nodes {
            let removed = try node.curl("/keys?id=\(old[0])", ["--request", "DELETE"])
            #expect(removed.status == 200, "\(removed.body)")
        }
        try cluster.blame("other-key", words: "another key")
    }

    @Test func `a second node of one name`() throws {
        let cluster = try Cluster.start()
        _ = try NodeProcess.local(
            "db-1",
            ["--join", cluster.watcher.address],
            at: cluster.spare,
            port: 7946
        )
        try cluster.blame("name-claimed", words: "uses the same name")
    }

    @Test func `an advertised address that leads nowhere`() throws {
        let cluster = try Cluster.start(
            db: ["--advertise", "10.77.0.99:7946"],
            isHealthy: false
        )
        try cluster.blame("wrong-address", words: "10.77.0.99:7946")
    }

    private static func key(_ byte: UInt8) -> String {
        Data(repeating: byte, count: 32).base64EncodedString()
    }
}

extension NodeProcess {
    /// The names of its keys.
    fileprivate func keys() throws -> [String] {
        struct Keys: Decodable {
            struct Key: Decodable {
                let id: String
            }

            let keys: [Key]
        }
        return try curl("/keys").decode(Keys.self).keys.map(\.id)
    }

    fileprivate func changeKeys(_ json: String) throws {
        let changed = try curl("/keys", ["--data", json])
        #expect(changed.status == 200, "\(changed.body)")
    }
}
