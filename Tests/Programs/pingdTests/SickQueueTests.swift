// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import TestSupport
import Testing

/// Jobs beside disks that are full, and beside a frozen node that workers ask.
@Suite(.scoped) struct SickQueueTests {
    private static let job = #"{"text":"a"}"#

    private func node(_ name: String, onDiskOf size: String, _ options: [String] = []) throws
        -> NodeProcess
    {
        let place = try Temporary.folder().path
        let script = """
            mount --make-rprivate / && mount -t tmpfs -o size=\(size) tmpfs "$1" &&
            shift && exec "$@"
            """
        let node = try NodeProcess(
            name,
            ["--data-dir", place + "/data"] + options,
            at: Place(entry: ["unshare", "--mount", "sh", "-c", script, "sh", place])
        )
        try eventually { try node.ask("GET /readyz").status == 200 }
        return node
    }

    private func lease(at node: NodeProcess) throws -> [LeasedJobsBody.Job] {
        (try? node.ask("POST /queues/q/lease").decoded(LeasedJobsBody.self).jobs) ?? []
    }

    private func tag(of name: String, at node: NodeProcess, is letter: String) throws {
        try eventually {
            try node.ask("GET /members/\(name)").body.contains(#"jobs":"\#(letter)-"#)
        }
    }

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces, "needs root, and unshare"))
    func `a disk that jobs have filled has room again when they are done`() throws {
        let node = try node("one", onDiskOf: "24m")
        let large = #"{"text":"\#(String(repeating: "x", count: 500_000))"}"#
        let counts: [Int] = try (1...2).map { _ in
            let count = try (0..<100).prefix { _ in
                try node.ask("POST /queues/q/jobs", body: large).status == 200
            }.count
            while let job = try lease(at: node).first {
                _ = try node.ask("POST /queues/q/ack", body: #"{"tokens":["\#(job.token)"]}"#)
            }
            return count
        }
        #expect((20..<100).contains(counts[0]) && counts[1] >= counts[0] - 4)
    }

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces, "needs root, and unshare"))
    func `a job runs for which the only holder has no room`() throws {
        let first = try NodeProcess("first", ["--data-dir", Temporary.path()])
        try eventually { try first.ask("POST /queues/q/jobs", body: Self.job).status == 200 }
        let small = try node("small", onDiskOf: "3m", ["--join", first.address])
        try tag(of: "small", at: first, is: "d")
        _ = try first.ask("POST /jobs/drain?timeout=1s")
        try tag(of: "first", at: small, is: "d")
        try tag(of: "small", at: small, is: "h")
        try eventually { try lease(at: small).count == 1 }
    }

    @Test(.whenAsked) func `no job goes to the workers of a member that is suspect`() throws {
        let holder = try NodeProcess("holder", ["--data-dir", Temporary.path()])
        let front = try NodeProcess("front", ["--join", holder.address])
        try tag(of: "holder", at: front, is: "h")
        let worker = try TestConnection(
            front.httpAddress,
            request: "POST /queues/q/lease?wait=30s",
            body: []
        )
        try eventually { (try? holder.ask("GET /queues/q").decoded(QueueBody.self))?.workers == 1 }
        front.program.send(signal: SIGSTOP)
        defer { front.program.send(signal: SIGCONT) }
        try eventually { try holder.ask("GET /members/front").body.contains(#""state":"dead""#) }
        #expect(try holder.ask("POST /queues/q/jobs", body: Self.job).status == 200)
        #expect(try lease(at: holder).count == 1)
        worker.socket.shutDown()
    }
}
