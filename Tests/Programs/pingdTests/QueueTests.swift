// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

extension NodeProcess {
    @discardableResult
    fileprivate func add(_ numbers: ClosedRange<Int>, _ query: String = "") throws -> AddedJobsBody
    {
        let lines = numbers.map { #"{"text":"\#($0)"}"# }.joined(separator: "\n")
        return try ask("POST /queues/q/jobs\(query)", body: lines).decoded()
    }

    fileprivate func lease(_ query: String = "") throws -> [LeasedJobsBody.Job] {
        try ask("POST /queues/q/lease?wait=20s\(query)").decoded(LeasedJobsBody.self).jobs
    }

    @discardableResult
    fileprivate func end(_ jobs: [LeasedJobsBody.Job], by route: String = "ack") throws
        -> TestResponse
    {
        let tokens = jobs.map { "\"\($0.token)\"" }.joined(separator: ",")
        return try ask("POST /queues/q/\(route)", body: #"{"tokens":[\#(tokens)]}"#)
    }

    fileprivate func queue() throws -> QueueBody { try ask("GET /queues/q").decoded() }

    /// Works until this many jobs are done, and returns their numbers.
    fileprivate func work(_ count: Int) throws -> [Int] {
        var done: [Int] = []
        while done.count < count {
            let jobs = try lease("&limit=1000")
            try #require(!jobs.isEmpty)
            #expect(try end(jobs).status == 200)
            done += jobs.compactMap { Int($0.text ?? "") }
        }
        return done.sorted()
    }
}

/// Job queues between running nodes; clients ask `front`, which has no disk.
@Suite(.scoped) struct QueueTests {
    private final class Cluster {
        let front: NodeProcess
        var nodes: [String: NodeProcess] = [:]
        private(set) var folders: [String: String] = [:]

        init(holders: Int, _ arguments: [String] = []) throws {
            front = try NodeProcess("front", arguments)
            for name in (1...holders).map({ "back\($0)" }) {
                let folder = Temporary.path()
                folders[name] = folder
                nodes[name] =
                    try NodeProcess(
                        name,
                        ["--join", front.address, "--data-dir", folder] + arguments
                    )
            }
            for node in nodes.values + [front] { try node.wait(forMembers: holders + 1) }
            try eventually("all nodes to be ready") {
                try (nodes.values + [front]).allSatisfy { try $0.ask("GET /readyz").status == 200 }
            }
        }

        func holder(_ index: Int) throws -> NodeProcess {
            try #require(nodes[try front.queue().holders[index]])
        }

        func waitForRepair(of jobs: Int) throws {
            try eventually("two copies of each job") {
                let queue = try front.queue()
                return queue.waiting == jobs && queue.onOneDisk == 0 && queue.notKnown == []
            }
        }
    }

    @Test(arguments: [[], ["--serf"]])
    func `jobs outlast the first holder's disk, and then the second holder`(arguments: [String])
        throws
    {
        let cluster = try Cluster(holders: 2, arguments)
        let (first, second) = (try cluster.holder(0), try cluster.holder(1))
        #expect(try cluster.front.add(1...50, "?minCopies=2").copies == 2)
        first.program.kill()
        #expect(try cluster.front.add(51...51).copies == 1)
        let lost = try cluster.front.queue()
        #expect(lost.waiting == 51 && lost.onOneDisk == 51 && lost.notKnown == [first.name])
        try eventually("a warning against forgetting the holder") {
            let preview = try cluster.front.ask("GET /members/\(first.name)/forget/preview")
            return (try? preview.decoded(ForgetPreviewBody.self))?.mayHaveJobs == true
        }
        let refusal = try cluster.front.ask(
            "POST /queues/q/jobs?minCopies=2",
            body: #"{"text":""}"#
        )
        #expect(try refusal.decoded(ProblemBody.self).code == "too-few-holders")

        try FileManager.default.removeItem(atPath: try #require(cluster.folders[first.name]))
        let wiped = try first.restarted()
        try eventually("the wiped holder to have the jobs") {
            (try? wiped.ask("POST /jobs/resume").decoded(HoldingBody.self))?.jobs == 51
        }
        second.program.kill()
        #expect(try cluster.front.work(51) == Array(1...51))
    }

    @Test func `a member that starts later hears of a holder that has left with jobs`() throws {
        let cluster = try Cluster(holders: 1)
        try cluster.front.add(1...1)
        try cluster.holder(0).stop()
        let late = try NodeProcess("late", ["--join", cluster.front.address])
        try eventually("the finding of front") {
            let status = try? late.ask("GET /status").decoded(StatusBody.self)
            return status?.findings.contains { $0.code == "holder-away" } == true
        }
    }

    @Test func `a restart of the first holder repeats no job, and keeps a lease`() throws {
        let cluster = try Cluster(holders: 2)
        let front = cluster.front
        try front.add(1...20)
        let running = try front.lease("&lease=1h")
        try front.end(front.lease("&limit=9"))
        let first = try cluster.holder(0)
        try first.stop()
        #expect(try front.end(running, by: "extend?lease=1h").status == 200)
        #expect(try front.queue().notKnown == [first.name])
        cluster.nodes[first.name] = try first.restarted()
        try cluster.waitForRepair(of: 10)
        #expect(try front.work(10) == Array(11...20))
        #expect(try front.end(running).decoded() == TokensResultBody(done: 1, expired: []))
    }

    @Test func `a holder whose journal fails steps aside, and repeats no job on its return`() throws
    {
        let cluster = try Cluster(holders: 2)
        let (front, first) = (cluster.front, try cluster.holder(0))
        let folder = try #require(cluster.folders[first.name])
        try front.add(1...20)
        try FileManager.default.moveItem(atPath: folder, toPath: folder + "-moved")
        #expect(try front.work(20) == Array(1...20))
        let away = try front.queue()
        #expect(away.waiting == 0 && away.notKnown == [first.name])
        try FileManager.default.moveItem(atPath: folder + "-moved", toPath: folder)
        try eventually("its return") { try front.queue().holders.first == first.name }
        try front.add(21...21)
        #expect(try front.work(1) == [21])
    }

    @Test func `a sender waits while all holders restart`() throws {
        let cluster = try Cluster(holders: 1)
        let (front, only) = (cluster.front, try cluster.holder(0))
        try only.stop()
        try front.wait(forMembers: 1)
        let asked = try TestConnection(
            front.httpAddress,
            request: "POST /queues/q/jobs",
            fields: [],
            body: Array(#"{"text":"1"}"#.utf8)
        )
        cluster.nodes[only.name] = try only.restarted()
        // After a slow start, clients repeat `holder-unavailable`, unlike `no-holder`.
        let response = try asked.lastResponse()
        #expect(response.status == 200 || response.body.contains("holder-unavailable"))
    }

    @Test func `a drain empties a disk, unless that disk is needed for a second copy`() throws {
        let cluster = try Cluster(holders: 3)
        try cluster.front.add(1...30)
        for jobs in [0, 30] {
            let holder = try cluster.holder(0)
            let body: HoldingBody = try holder.ask("POST /jobs/drain").decoded()
            #expect(body == HoldingBody(holding: false, jobs: jobs, onlyHere: 0))
            try eventually("the drain to be known") {
                try !cluster.front.queue().holders.contains(holder.name)
            }
        }
        #expect(try cluster.front.work(30) == Array(1...30))
    }

    @Test func `dead letters are listed, retried and discarded through another node`() throws {
        let cluster = try Cluster(holders: 1)
        let front = cluster.front
        let ids = try front.add(1...3, "?attempts=1").ids
        let jobs = try front.lease("&limit=3")
        try front.end(jobs, by: "release")
        #expect(try front.end(jobs, by: "extend").decoded(ProblemBody.self).code == "lease-expired")
        let page: DeadJobsBody = try front.ask("GET /queues/q/dead?limit=1&after=\(ids[0])")
            .decoded()
        #expect(
            page.dead == 3 && page.jobs.map(\.text) == ["2"] && page.jobs[0].reason == "attempts"
        )
        for done in [1, 0] {
            let result: DeadJobsResultBody =
                try front.ask("POST /queues/q/discard", body: #"{"ids":["\#(ids[1])"]}"#).decoded()
            #expect(result.done == done && result.unknown.count == 1 - done && result.left == 2)
        }
        let all: DeadJobsResultBody =
            try front.ask("POST /queues/q/retry", body: #"{"all":true}"#).decoded()
        #expect(all.done == 2 && all.left == 0)
        #expect(try front.work(2) == [1, 3])
    }

    @Test func `a request that is refused stores nothing`() throws {
        let node = try NodeProcess(
            "one",
            ["--data-dir", Temporary.path(), "--queue-bytes", "1MiB"]
        )
        let job = #"{"text":"a"}"#
        let refusals: [(path: String, body: String, status: Int, words: String)] = [
            ("q/jobs", "\(job)\r\n\r\n{\"txet\":1}\r\n", 400, "Line 3: "),
            ("q/jobs", "\(job)\n{\"text\":\"b\",\"delay\":\"9000h\"}", 400, "No line was stored"),
            ("q/jobs", String(repeating: job + "\n", count: 5_000), 507, "--queue-bytes"),
            ("q/jobs", String(repeating: job + "\n", count: 10_001), 413, "10000 jobs"),
            ("q/jobs?attempts=0", job, 400, "attempts"),
            ("q%20/jobs", job, 400, "name of a queue"),
            ("q/ack", #"{"tokens":["x"]}"#, 400, "tokens of the queue q"),
            ("q/retry", "{}", 400, "either"),
        ]
        for (path, body, status, words) in refusals {
            let problem: ProblemBody = try node.ask("POST /queues/\(path)", body: body).decoded()
            #expect(problem.status == status && problem.detail.contains(words), "\(problem.detail)")
        }
        #expect(try node.ask("GET /queues").decoded() == QueuesBody(queues: [], notKnown: []))
    }

    @Test func `a key adds its jobs once, also after a crash`() throws {
        var node = try NodeProcess("one", ["--data-dir", Temporary.path()])
        func add(_ text: String) throws -> TestResponse {
            let body = #"{"text":"\#(text)"}"#
            return try node.ask("POST /queues/q/jobs", fields: ["Idempotency-Key: k"], body: body)
        }
        let first: AddedJobsBody = try add("1").decoded()
        #expect(try node.work(1) == [1])
        node = try node.restarted()
        #expect(try add("1").decoded(AddedJobsBody.self).ids == first.ids)
        #expect(try add("2").decoded(ProblemBody.self).code == "idempotency-key-reused")
        #expect(try node.queue().waiting == 0)
    }

    @Test func `a token for one queue reaches nothing else, and a sender cannot lease`() throws {
        let file = Temporary.path()
        try "worker queue=q\nsender send\n".write(toFile: file, atomically: false, encoding: .utf8)
        let node = try NodeProcess(
            "one",
            ["--data-dir", Temporary.path(), "--http-token-file", file]
        )
        func ask(_ line: String, as token: String, _ body: String = "") throws -> TestResponse {
            try node.ask(line, fields: ["Authorization: Bearer \(token)"], body: body)
        }
        let other: AddedJobsBody = try ask("POST /queues/r/jobs", as: "sender", #"{"text":""}"#)
            .decoded()
        #expect(try ask("POST /queues/r/lease?wait=0s", as: "sender").status == 403)
        #expect(try ask("POST /queues/q/jobs", as: "worker", #"{"text":""}"#).status == 200)
        let leased: LeasedJobsBody = try ask("POST /queues/q/lease", as: "worker").decoded()
        #expect(leased.jobs.count == 1)
        for line in ["POST /queues/r/lease", "GET /queues", "GET /members", "POST /jobs/drain"] {
            #expect(try ask(line, as: "worker").status == 403, "\(line)")
        }
        let guessed = #"{"tokens":["\#(other.ids[0]).1.6f6e65"]}"#
        #expect(try ask("POST /queues/q/ack", as: "worker", guessed).status == 400)
    }

    @Test func `tags that an earlier release had room for still start a node`() throws {
        let tag = "a=" + String(repeating: "x", count: 455)
        let node = try NodeProcess("one", ["--data-dir", Temporary.path(), "--meta", tag])
        #expect(node.program.errors.wait(for: "no room to announce that the node holds") != nil)
        #expect(try node.ask("PUT /meta", body: "{}").status == 200)
        #expect(try node.add(1...1).copies == 1)
    }
}
