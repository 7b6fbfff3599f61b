// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import TestSupport
import Testing

/// A node whose data directory is on a disk that runs full, which it takes root to mount.
@Suite(.scoped)
struct FullDiskTests {
    private static let node = [
        "--profile", "local",
        // Under a sanitizer, a page of large messages takes longer than the default.
        "--http-write-timeout", "10m",
    ]

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux")
    )
    func `a node whose disk is full confirms nothing, stays a member, and goes on with room`()
        throws
    {
        let place = try Temporary.folder().path
        let script = """
            mount --make-rprivate / && mount -t tmpfs -o size=6m tmpfs "$1" &&
            fallocate --length 3MiB "$1/filler" && shift && exec "$@"
            """
        let mounted = Place(entry: ["unshare", "--mount", "sh", "-c", script, "sh", place])
        let receiver = try NodeProcess(
            "receiver",
            Self.node + ["--data-dir", place + "/data"],
            at: mounted
        )
        let sender = try NodeProcess("sender", ["--join", receiver.address] + Self.node)
        let isThere: (TestResponse) throws -> Bool = { answer in
            try answer.decoded(MembersBody.self).members.contains { $0.name == "receiver" }
        }
        try sender.wait(for: "GET /members?state=alive", isThere)

        let payload = String(repeating: "A", count: 64 * 1_024)
        let body =
            #"{"to":"receiver","base64":"\#(payload)","wait":"delivered","timeout":"5s"}"#
        var delivered = 0
        var waiting: SendResultBody?
        while waiting == nil, delivered < 1_000 {
            let answer = try sender.ask("POST /send", body: body)
            if answer.status == 200 { delivered += 1 } else { waiting = try answer.decoded() }
        }
        let id = try #require(waiting?.id)
        #expect(waiting?.pending == 1)
        #expect(delivered > 3)
        try receiver.wait(for: "GET /readyz") { $0.status == 503 }
        #expect(receiver.program.errors.text.contains("messages cannot be stored"))
        // What was confirmed is there, and nothing else is shown; the member is as alive as before.
        #expect(try receiver.inboxCount == delivered)
        #expect(try isThere(sender.ask("GET /members?state=alive")))

        // Its disk is seen through it alone.
        let filler = "/proc/\(receiver.program.pid)/root\(place)/filler"
        #expect(unlink(filler) == 0)
        try sender.wait(for: "GET /send/\(id)") {
            try $0.decoded(SendResultBody.self).delivered == 1
        }
        try receiver.wait(for: "GET /readyz") { $0.status == 200 }
        #expect(try receiver.inboxCount == delivered + 1)

        // A disk that another program fills is reported before a message fails.
        fill(filler)
        #expect(try receiver.ask("GET /readyz").status == 503)
        for program in [sender.program, receiver.program] {
            program.send(signal: SIGTERM)
            #expect(try program.waitForExit() == 0)
        }
    }

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux"),
        arguments: [SIGTERM, SIGKILL]
    )
    func `a node starts on a full disk, reads what it has, and goes on with room`(signal: Int32)
        throws
    {
        let place = try Temporary.folder().path
        let script = """
            mount --make-rprivate / && mount -t tmpfs -o size=16m tmpfs "$1" &&
            echo mounted && exec sleep 600
            """
        let disk = try TestProgram(path: "/usr/bin/unshare")
            .start(["--mount", "sh", "-c", script, "sh", place])
        try #require(disk.output.wait(for: "mounted") != nil)
        let inside = "/proc/\(disk.pid)/root\(place)"
        var node = try NodeProcess(
            "one",
            ["--data-dir", place + "/data"],
            at: Place(entry: ["nsenter", "--mount", "--target", "\(disk.pid)"])
        )
        let job = #"{"text":"a"}"#
        try node.wait(for: "GET /readyz") { $0.status == 200 }
        #expect(try node.ask("POST /queues/q/jobs", body: job).status == 200)
        let message = #"{"to":"one","text":"a","wait":"delivered"}"#
        #expect(try node.ask("POST /send", body: message).status == 200)

        for _ in 1...2 {
            node.program.send(signal: signal)
            _ = try node.program.waitForExit()
            // What the node frees does not become its own, as when root has taken the last blocks.
            unlink(inside + "/data/journal.sqlite-shm")
            fill(inside + "/filler")
            node = try node.restarted()
            #expect(try node.inboxCount == 1)
            #expect(signal == SIGKILL || node.program.errors.text.contains("stores nothing"))
            // Closing a log that a kill has left makes room.
            if signal == SIGKILL { fill(inside + "/filler") }
            try node.wait(for: "GET /status?local=true") { $0.body.contains("journal-failing") }
            #expect(try node.ask("POST /queues/q/jobs", body: job).status != 200)
        }

        #expect(unlink(inside + "/filler") == 0)
        try node.wait(for: "GET /readyz") { $0.status == 200 }
        try eventually { try node.ask("POST /queues/q/jobs", body: job).status == 200 }
        #expect(try node.ask("POST /send", body: message).status == 200)
        #expect(try node.ask("POST /backup").status == 200)
        let again = try node.restarted()
        #expect(try again.inboxCount == 2)
        try again.wait(for: "GET /queues/q") { (try? $0.decoded(QueueBody.self))?.waiting == 2 }
    }

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux"),
        arguments: [20, 2_000]
    )
    func `jobs that fill the disk and then all fail can still be counted and purged`(size: Int)
        throws
    {
        let place = try Temporary.folder().path
        let script = #"mount -t tmpfs -o size=8m tmpfs "$1" && shift && exec "$@""#
        let mounted = Place(entry: ["unshare", "--mount", "sh", "-c", script, "sh", place])
        let node = try NodeProcess("one", ["--data-dir", place + "/data"], at: mounted)
        let job = #"{"text":"\#(String(repeating: "x", count: size))"}"#
        let batch = #"{"jobs":[\#(Array(repeating: job, count: 100).joined(separator: ","))]}"#
        func add() throws -> Int {
            try node.ask("POST /queues/q/batch?backoff=1h", body: batch).status
        }
        var stored = 0
        while stored < 1_000_000, try add() == 200 { stored += 100 }
        #expect(try add() == 507 && node.ask("GET /status").body.contains("journal-failing"))
        for _ in 0..<stored / 100 {
            let leased = try node.ask("POST /queues/q/lease?limit=100").body
            let tokens = leased.components(separatedBy: #""token":"#).dropFirst()
                .map { $0.prefix { !",}".contains($0) } }
            let error = String(repeating: "y", count: 900)
            let report = #"{"error":"\#(error)","tokens":[\#(tokens.joined(separator: ","))]}"#
            try #require(try node.ask("POST /queues/q/release", body: report).status == 200)
        }
        #expect(try node.ask("GET /queues/q").decoded(QueueBody.self).delayed == stored)
        let purge = try TestProgram("pingctl").run([
            "queues", "purge", "q", "--yes", "--url", node.url,
        ])
        #expect(purge.status == 0 && purge.output.contains("deleted \(stored) "))
        try eventually { try add() == 200 }
    }

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux")
    )
    func `a disk without room for a batch is reported before a refusal, which is logged`() throws {
        let place = try Temporary.folder().path
        let script = #"mount -t tmpfs -o size=24m tmpfs "$1" && shift && exec "$@""#
        let mounted = Place(entry: ["unshare", "--mount", "sh", "-c", script, "sh", place])
        let node = try NodeProcess("one", ["--data-dir", place + "/data"], at: mounted)
        #expect(try !node.ask("GET /status").body.contains("journal-failing"))
        // The reserve takes 3 MiB, and data needs twice its size.
        let filler = "/proc/\(node.program.pid)/root\(place)/filler"
        var disk = statvfs()
        try Data().write(to: URL(fileURLWithPath: filler))
        try #require(statvfs(filler, &disk) == 0)
        let bytes = Int(disk.f_bavail * disk.f_frsize) - 3_500 << 10
        try Data(count: bytes).write(to: URL(fileURLWithPath: filler))
        try node.wait(for: "GET /status") { $0.body.contains("pingd keeps a reserve") }

        let line = String(repeating: "x", count: 1_000) + "\n"
        let input = Temporary.path()
        try String(repeating: line, count: 2_000)
            .write(toFile: input, atomically: true, encoding: .utf8)
        let sent = try TestProgram("pingctl").run([
            "send", "--to", "one", "--durable", "--lines", "--file", input, "--url", node.url,
        ])
        #expect(sent.status == 75)
        #expect(node.program.errors.wait(for: "durable messages are refused") != nil)
        #expect(unlink(filler) == 0)
        try node.wait(for: "GET /status") { !$0.body.contains("journal-failing") }
    }

    @Test(
        .whenAsked,
        .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux")
    )
    func `a lease and a purge name the disk whose reserve another program has taken`() throws {
        let place = try Temporary.folder().path
        let script = #"mount -t tmpfs -o size=8m tmpfs "$1" && shift && exec "$@""#
        let mounted = Place(entry: ["unshare", "--mount", "sh", "-c", script, "sh", place])
        let node = try NodeProcess("one", ["--data-dir", place + "/data"], at: mounted)
        let jobs = Array(repeating: #"{"text":"a"}"#, count: 100).joined(separator: ",")
        try #require(
            try node.ask("POST /queues/q/batch", body: #"{"jobs":[\#(jobs)]}"#).status == 200
        )
        let filler = "/proc/\(node.program.pid)/root\(place)/filler"
        fill(filler)
        // The first leases may still fit into the log.
        try node.wait(for: "POST /queues/q/lease?wait=0s") { $0.body.contains("free 4 MiB") }
        let refusal = try node.ask("POST /queues/q/purge")
        #expect(refusal.status == 503 && refusal.body.contains("free 4 MiB"))
        #expect(unlink(filler) == 0)
        try node.wait(for: "POST /queues/q/purge") { $0.body.contains(#""deleted":100"#) }
    }

    private func fill(_ path: String) {
        let file = open(path, O_CREAT | O_WRONLY | O_APPEND | O_CLOEXEC, 0o600)
        let block = [UInt8](repeating: 0, count: 4_096)
        while write(file, block, block.count) > 0 {}
        close(file)
    }
}

extension NodeProcess {
    /// Asks again until the response is as wanted.
    fileprivate func wait(for line: String, _ isWanted: (TestResponse) throws -> Bool) throws {
        try eventually("another response to \(line)") { try isWanted(ask(line)) }
    }

    fileprivate var inboxCount: Int {
        get throws {
            var (count, after): (Int, UInt64) = (0, 0)
            while true {
                let page: MessagesBody = try ask("GET /messages?after=\(after)").decoded()
                guard !page.messages.isEmpty else { return count }
                count += page.messages.count
                after = page.next - 1
            }
        }
    }
}
