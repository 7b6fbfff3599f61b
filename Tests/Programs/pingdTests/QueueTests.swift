// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// Job queues between running nodes.
@Suite(.scoped) struct QueueTests {
    @Test(arguments: [[], ["--serf"]])
    func `jobs outlast the first holder's disk, and then the second holder`(arguments: [String])
        throws
    {
        let cluster = try QueueCluster(holders: 2, arguments)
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
        let cluster = try QueueCluster(holders: 1)
        try cluster.front.add(1...1)
        try cluster.holder(0).stop()
        let late = try NodeProcess("late", ["--join", cluster.front.address])
        try eventually("the finding of front") {
            let status = try? late.ask("GET /status").decoded(StatusBody.self)
            return status?.findings.contains { $0.code == "holder-away" } == true
        }
    }

    @Test func `the first count of a later member names a holder that was retired with jobs`()
        throws
    {
        let cluster = try QueueCluster(holders: 1)
        let holder = try cluster.holder(0)
        try cluster.front.add(1...1)
        #expect(try holder.ask("POST /leave").status == 200)
        try holder.program.waitForExit()
        try eventually("the leave") {
            try cluster.front.ask("GET /members/back1").body.contains(#""state":"left""#)
        }
        let late = try NodeProcess(
            "late",
            ["--join", cluster.front.address, "--data-dir", Temporary.path()]
        )
        #expect(try late.queue().notKnown != [])
        try eventually("the holder's name") { try late.queue().notKnown == ["back1"] }
        #expect(try cluster.front.ask("POST /members/back1/forget").status == 200)
        try eventually("a whole count") { try late.queue().notKnown == [] }
    }

    @Test func `a restart of the first holder repeats no job, and keeps a lease`() throws {
        let cluster = try QueueCluster(holders: 2)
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
        let cluster = try QueueCluster(holders: 2)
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
        let cluster = try QueueCluster(holders: 1)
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
        let cluster = try QueueCluster(holders: 3)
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
        let cluster = try QueueCluster(holders: 1)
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
            // An id that is named twice counts once.
            let body = #"{"ids":\#(Array(repeating: ids[1], count: 1 + done))}"#
            let result: DeadJobsResultBody =
                try front.ask("POST /queues/q/discard", body: body).decoded()
            #expect(result.done == done && result.unknown.count == 1 - done && result.left == 2)
        }
        let all: DeadJobsResultBody =
            try front.ask("POST /queues/q/retry", body: #"{"all":true}"#).decoded()
        #expect(all.done == 2 && all.left == 0)
        #expect(try front.work(2) == [1, 3])
    }

    @Test func `a job shows its attributes and errors, until it is given up`() throws {
        let cluster = try QueueCluster(holders: 2)
        let front = cluster.front
        let body = #"{"json":{"order": 17},"attributes":{"trace":"a\u001b1"}}"#
        let id = try front.ask("POST /queues/q/jobs", body: body).decoded(AddedJobsBody.self).ids[0]
        func job() throws -> JobBody { try front.ask("GET /queues/q/jobs/\(id)").decoded() }
        func fail(_ fields: String) throws {
            let response = try front.ask("POST /queues/q/lease?worker=w1")
            #expect(response.body.contains(#""json":{"order":17}"#))
            let leased = try response.decoded(LeasedJobsBody.self).jobs[0]
            #expect(leased.attributes == ["trace": "a\u{1b}1"] && leased.addedAt != nil)
            #expect(try job().state == "running" && job().worker == "w1")
            let report = #"{"tokens":["\#(leased.token)"],\#(fields)}"#
            #expect(try front.ask("POST /queues/q/release?delay=1h", body: report).status == 200)
        }
        try fail(#""error":"no database""#)
        #expect(try job().state == "delayed" && job().failures.map(\.error) == ["no database"])
        let run: SteeredJobsBody = try front.ask("POST /queues/q/run", body: #"{"ids":"\#(id)"}"#)
            .decoded()
        #expect(run.done == 1)
        try fail(#""error":"bad order","retry":false"#)
        let letter = try front.ask("GET /queues/q/dead").decoded(DeadJobsBody.self).jobs[0]
        #expect(
            letter.givenUp == true && letter.failures.map(\.error) == ["no database", "bad order"]
        )
        let status = try front.ask("GET /status").body
        #expect(status.contains("jobs-dead") && !status.contains("bad order"))
        let other = id.prefix(9) + (id.dropFirst(9).first == "0" ? "1" : "0") + id.dropFirst(10)
        #expect(try front.ask("GET /queues/q/jobs/\(other)").status == 404)
        try cluster.holder(0).stop()
        #expect(
            try front.ask("GET /queues/q/jobs/\(other)").decoded(ProblemBody.self).code
                == "job-not-known"
        )
        #expect(try job().failures.count == 2)
    }

    @Test func `pages list each job once, and no returning holder brings back what was purged`()
        throws
    {
        let cluster = try QueueCluster(holders: 2)
        let front = cluster.front
        func all(_ state: String) throws -> [String] {
            var page = JobPageBody(queue: "q", notKnown: [])
            var texts: [String] = []
            repeat {
                let after = page.after.map { "&after=\($0)" } ?? ""
                page = try front.ask(
                    "GET /queues/q/jobs?state=\(state)&limit=4\(after)"
                ).decoded()
                texts += page.jobs.compactMap(\.text)
            } while page.after != nil
            return texts
        }
        let ids = try front.add(1...11).ids
        try front.add(12...1_020, "?delay=1h")
        _ = try front.lease("&limit=2&lease=1h")
        let cancelled: SteeredJobsBody = try front.ask(
            "POST /queues/q/cancel",
            body: #"{"ids":"\#(ids[10])"}"#
        ).decoded()
        #expect(cancelled.done == 1)
        #expect(try all("running") == ["1", "2"] && all("waiting") == (3...10).map { "\($0)" })
        let first = try cluster.holder(0)
        try first.stop()
        try eventually("the second holder to serve") { try front.queue().delayed == 1_009 }
        let delayed: PurgedJobsBody = try front.ask(
            "POST /queues/q/purge",
            body: #"{"states":["delayed"]}"#
        ).decoded()
        #expect(delayed.deleted == 1_009 && delayed.notKnown == [first.name] && !delayed.more)
        #expect(try front.ask("POST /queues/q/purge").decoded(PurgedJobsBody.self).deleted == 10)
        cluster.nodes[first.name] = try first.restarted()
        try eventually("its return") { try front.queue().holders.first == first.name }
        try front.add(0...0)
        #expect(try front.work(1) == [0])
    }

    @Test func `settings outlast their first holder, and a paused queue is well`() throws {
        let cluster = try QueueCluster(holders: 2)
        let front = cluster.front
        func change(_ patch: String) throws -> QueueSettingsBody {
            try front.ask("PATCH /queues/q/settings", body: patch).decoded()
        }
        #expect(try change(#"{"lease":"5m","attempts":3,"ttl":"1h","paused":true}"#).copies == 2)
        #expect(
            try front.ask("GET /queues").decoded(QueuesBody.self).queues.map(\.isPaused) == [true]
        )
        try front.add(1...1)
        #expect(try front.ask("GET /status").body.contains("q is paused, and has 1 job"))
        try cluster.holder(0).program.kill()
        #expect(
            try front.ask("POST /queues/q/lease?wait=0s").decoded(LeasedJobsBody.self).jobs == []
        )
        let changed = try change(#"{"paused":false,"ttl":null}"#)
        #expect(changed.lease == "5m" && changed.ttl == nil)
        let leased: LeasedJobsBody = try front.ask("POST /queues/q/lease").decoded()
        #expect(leased.leaseSeconds == 300 && leased.jobs.map(\.attempts) == [3])
        try front.end(leased.jobs)
        #expect(try front.ask("DELETE /queues/q/settings").status == 200)
        #expect(try front.queue().settings == nil)
        #expect(try change(#"{"attempts":4}"#).lease == nil)
    }

    @Test func `maxWait outlasts its first holder, and a wait that is not positive is refused`()
        throws
    {
        let cluster = try QueueCluster(holders: 2)
        func change(_ value: String) throws -> TestResponse {
            try cluster.front.ask("PATCH /queues/q/settings", body: #"{"maxWait":\#(value)}"#)
        }
        #expect(try change(#""2h""#).decoded(QueueSettingsBody.self).copies == 2)
        for value in [#""0s""#, #""-1h""#, #""soon""#, "5", #""366d""#] {
            #expect(try change(value).status == 400, "\(value)")
        }
        try cluster.holder(0).program.kill()
        let kept: QueueSettingsBody = try cluster.front.ask("GET /queues/q/settings").decoded()
        #expect(kept.maxWait == "2h")
        #expect(try change("null").decoded(QueueSettingsBody.self).maxWait == nil)
    }

    @Test func `a payload that is damaged on the first holder's disk is fetched from the second`()
        throws
    {
        let cluster = try QueueCluster(holders: 2)
        let (front, first) = (cluster.front, try cluster.holder(0))
        try front.add(123_456_789...123_456_789)
        try first.stop()
        let file = URL(filePath: try #require(cluster.folders[first.name]) + "/journal.sqlite")
        try Data(contentsOf: file).replacing(Data("123456789".utf8), with: Data("023456789".utf8))
            .write(to: file)
        let damaged = try first.restarted()
        try eventually("its return") { try front.queue().holders.first == first.name }
        #expect(damaged.program.errors.wait(for: "a job is damaged") != nil)
        #expect(try front.work(1) == [123_456_789])
        #expect(try damaged.ask("GET /status").body.contains("jobs-damaged"))
    }

    @Test func `damaged jobs are listed page by page, and are dead once both disks lack them`()
        throws
    {
        let cluster = try QueueCluster(holders: 2)
        let ids = try cluster.front.add(123_456_781...123_456_783, "?minCopies=2").ids
        for (name, node) in cluster.nodes {
            try node.stop()
            let file = URL(filePath: try #require(cluster.folders[name]) + "/journal.sqlite")
            try Data(contentsOf: file).replacing(Data("12345678".utf8), with: Data("02345678".utf8))
                .write(to: file)
        }
        let stopped = Array(cluster.nodes.values)
        let node = try stopped[0].restarted()
        try eventually("it to find the damage") { (try? node.queue())?.damaged == 3 }
        let target = "GET /queues/q/jobs?state=damaged&limit=2"
        let first: JobPageBody = try node.ask(target).decoded()
        let second: JobPageBody = try node.ask("\(target)&after=\(first.after ?? "")").decoded()
        #expect((first.jobs + second.jobs).map(\.id) == ids.sorted() && second.after == nil)
        let other = try stopped[1].restarted()
        try eventually("the dead letters") { (try? other.queue())?.dead == 3 }
        #expect(try node.ask("GET /queues/q/dead").body.contains(#""damaged":true"#))
    }

    @Test func `a node without jobs is drained without a wait`() throws {
        let cluster = try QueueCluster(holders: 2)
        let start = ContinuousClock.now
        let drained = try cluster.holder(0).ask("POST /jobs/drain?timeout=1m")
        #expect(.now - start < .seconds(60), "the drain has waited for its timeout")
        #expect(try drained.decoded(HoldingBody.self).holding == false)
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
            ("q/batch", #"{"jobs":[\#(job),{"text":"b","ttl":"0s"}]}"#, 400, "jobs[1]: ttl"),
            ("q/batch", #"{"jobs":[\#(job),7]}"#, 400, "jobs[1]: "),
            ("q/batch", #"{"jobs":[]}"#, 400, "no job"),
            ("q/jobs", #"{"jobs":[\#(job)]}"#, 400, "/batch"),
            ("q/jobs?attempts=0", job, 400, "attempts"),
            ("q/jobs", #"{"text":"a","attributes":{"a b":""}}"#, 400, "name of an attribute"),
            (
                "q/jobs",
                #"{"text":"a","attributes":{"a":"\#(String(repeating: "x", count: 65_536))"}}"#,
                400,
                "65536 bytes"
            ),
            ("q/purge", #"{"states":["dead"]}"#, 400, "/discard"),
            ("q%20/jobs", job, 400, "name of a queue"),
            ("q/ack", #"{"tokens":["x"]}"#, 400, "tokens of the queue q"),
            ("q/retry", "{}", 400, "either"),
        ]
        for (path, body, status, words) in refusals {
            let problem: ProblemBody = try node.ask("POST /queues/\(path)", body: body).decoded()
            #expect(problem.status == status && problem.detail.contains(words), "\(problem.detail)")
        }
        #expect(try node.ask("GET /queues").decoded() == QueuesBody(queues: [], notKnown: []))
        let batch = try node.ask("POST /queues/q/batch", body: #"{"jobs":[\#(job), \#(job)]}"#)
        #expect(try batch.decoded(AddedJobsBody.self).ids.count == 2)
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
        let file = try TemporaryFile("worker queue=q\nsender send\nreader read\n").path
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
        for line in [
            "POST /queues/r/lease", "GET /queues", "GET /members", "POST /jobs/drain",
            "POST /queues/q/purge",
        ] {
            #expect(try ask(line, as: "worker").status == 403, "\(line)")
        }
        let seen: JobBody = try ask("GET /queues/r/jobs/\(other.ids[0])", as: "reader").decoded()
        #expect(seen.bytes == 0 && seen.base64 == nil)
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
