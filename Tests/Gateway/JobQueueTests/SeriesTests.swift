// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobSimulation
import TestSupport
import Testing

@testable import JobQueue

/// Series of jobs, and the requests of several clients in one call.
@Suite(.scoped) struct SeriesTests {
    private let twice = QueueReply.added(copies: 2, isRepeated: false)

    @Test func `a request's jobs form series of equal options and bounded size`() {
        let cluster = Holders(1)
        var jobs = cluster.jobs(600)
        #expect(jobs.series.map(\.ids.count) == [256, 256, 88])
        jobs[10].fallback = .sqs
        #expect(jobs.series.map(\.ids.count) == [10, 1, 256, 256, 77])
        #expect(cluster.jobs(5, bytes: 30_000).series.map(\.ids.count) == [2, 2, 1])
        #expect((cluster.jobs(2) + cluster.jobs(2)).series.map(\.indices) == [0..<2, 2..<4])
    }

    @Test func `a series travels as one entry, and its answers may cut it`() throws {
        var job = Job(7, in: "q", JobOptions(), by: "a", replicas: ["a"], at: .origin)
        job.count = 3
        let contents = (1...3).map { JobContent([$0]) }
        let call = JobSyncCall(run: 1, entries: [.init(job: job, contents: contents)])
        let entries = try #require(JobSyncCall.read(call.bytes)).entries
        #expect(entries.count == 1)
        #expect(entries.flatMap(\.job.ids.ids) == job.ids.ids)
        #expect(entries.flatMap { $0.contents ?? [] } == contents)
        let reply = JobSyncReply(run: 2, answers: [.stored(2), .lacking(1)])
        let answers = try #require(JobSyncReply.read(reply.bytes)?.answers(to: [job]))
        #expect(answers.map(\.sent.ids) == [JobSeries(7, count: 2), JobSeries(job.ids.end)])
        #expect(reply.answers(to: [job, job]) == nil)
    }

    @Test func `a call has no more jobs than its limit, and no series leaves its request`() {
        var job = Job(0, in: "q", JobOptions(), by: "a", replicas: ["a"], at: .origin)
        job.count = JobSeries.limit
        var last = Job(.max, in: "q", JobOptions(), by: "a", replicas: ["a"], at: .origin)
        last.count = 2
        for (jobs, isRead) in [
            ([job, job, job], true), ([job, job, job, job], false), ([last], false),
        ] {
            let call = JobSyncCall(run: 1, entries: jobs.map { .init(job: $0) })
            #expect((JobSyncCall.read(call.bytes) != nil) == isRead)
        }
    }

    @Test func `jobs of a series that fail together do not return together`() {
        let cluster = Holders(2)
        cluster.add(cluster.jobs(20))
        _ = cluster.ask(.release(cluster.leased(cluster.wait(limit: 20)) ?? [], delay: nil))
        #expect(
            Set(cluster.tables[cluster.ranked[1]]?.all.values.map(\.job.turn) ?? []).count == 20
        )
    }

    @Test func `one call adds several new keys, and none if one of them is known`() {
        let cluster = Holders(2)
        func job(key: UInt8, payload: UInt8 = 0) -> NewJob {
            let ids = JobIDs.keyed(
                1,
                key: Array(repeating: key, count: 8),
                payloads: [payload, 0, 0],
                for: "q"
            )
            return NewJob(id: ids[0], JobChoices(), JobContent([payload]))
        }
        #expect(cluster.add([job(key: 1)]) == twice)
        #expect(cluster.add([job(key: 2), job(key: 3)]) == twice)
        for second in [job(key: 1), job(key: 1, payload: 9)] {
            #expect(cluster.add([job(key: 4), second]) == .separate)
        }
        #expect(cluster.add([job(key: 4), job(key: 5), job(key: 4, payload: 9)]) == .separate)
        #expect(cluster.add([job(key: 4), job(key: 4, payload: 9)]) == .separate)
        #expect(cluster.add([job(key: 4), job(key: 4)]) == .separate)
        #expect(cluster.count()?.waiting == 3)
    }

    @Test func `each demand of a lease gets its own duration and name, unless its wait is over`() {
        let cluster = Holders(2)
        let ticket = cluster.begin(
            .lease(
                [("early", 1, 5), ("a", 9, 10), ("b", 9, 20)].map {
                    JobDemand(limit: 2, duration: .seconds($2), wait: .seconds($1), worker: $0)
                }
            )
        )
        _ = cluster.ask(.attend(["b", "c"]))
        #expect(cluster.count()?.workers == 4)
        cluster.pass(.seconds(2))
        let jobs = cluster.jobs(3)
        cluster.add(jobs)
        let leased =
            if case .leased(let all) = cluster.replies[ticket] { all } else {
                [JobRequests.Leased]()
            }
        #expect(leased.map(\.demand) == [1, 1, 2])
        #expect(leased.map(\.duration) == [.seconds(10), .seconds(10), .seconds(20)])
        let workers = jobs.map { cluster.tables[cluster.ranked[0]]?.all[$0.id]?.job.history.worker }
        #expect(workers == ["a", "a", "b"])
    }
}
