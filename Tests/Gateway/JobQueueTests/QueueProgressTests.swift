// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import TestSupport
import Testing

@testable import JobQueue

/// When a queue with busy workers stands still, and when a job is overdue.
@Suite(.scoped) struct QueueProgressTests {
    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    private func standstill(_ progress: QueueProgress, at second: Int, waiting: Int? = 1_000)
        -> Duration?
    {
        var count = QueueCount(queue: "q")
        count.running = 1
        count.oldest = waiting.map { .seconds($0) }
        return progress.standstill(of: count, at: at(second))
    }

    @Test func `a minute without a job that begins or ends counts, if other jobs wait as long`() {
        var progress = QueueProgress()
        progress.move("q", at: at(0))
        progress.know("q", at: at(30))
        #expect(standstill(progress, at: 59) == nil && standstill(progress, at: 60) == .seconds(60))
        #expect(standstill(progress, at: 500, waiting: nil) == nil)
        #expect(standstill(progress, at: 500, waiting: 59) == nil)
    }

    @Test func `a long job that succeeds raises the limit for a day, and one that fails does not`()
    {
        var progress = QueueProgress()
        progress.move("q", at: at(0))
        progress.move("q", at: at(300))
        #expect(standstill(progress, at: 360) != nil)
        progress.finish(in: "q", after: .seconds(300), at: at(600))
        #expect(standstill(progress, at: 1_199) == nil && standstill(progress, at: 1_200) != nil)
        progress.move("q", at: at(90_000))
        #expect(standstill(progress, at: 90_060) != nil)
    }

    private func lease(_ cluster: Holders, to worker: String) throws -> [LeaseToken] {
        cluster.add(cluster.jobs(1))
        let ticket = cluster.begin(
            .lease(limit: 1, duration: .seconds(7_200), wait: .zero, worker: worker)
        )
        return try #require(cluster.leased(ticket))
    }

    @Test(arguments: [(nil, 900), (1, 60), (2_000, 2_000)] as [(Int?, Int)])
    func `a job is overdue after 15 minutes or maxWait, while other jobs get done`(
        maxWait: Int?,
        limit: Int
    ) throws {
        let cluster = Holders(2)
        if let maxWait { cluster.set(.maxWait) { $0.maxWait = .seconds(maxWait) } }
        let hanging = try lease(cluster, to: "w")
        cluster.pass(.seconds(limit - 1))
        _ = cluster.ask(.acknowledge(try lease(cluster, to: "quick")))
        #expect(try #require(cluster.ownCount()).overdue == nil)
        cluster.pass(.seconds(1))
        _ = try lease(cluster, to: "quick")
        let overdue = try #require(cluster.ownCount()?.overdue)
        #expect(overdue.id == hanging[0].job && overdue.worker == "w")
    }

    @Test func `after a long job has succeeded, the next may take twice as long`() throws {
        let cluster = Holders(2)
        let first = try lease(cluster, to: "w")
        cluster.pass(.seconds(1_000))
        _ = cluster.ask(.acknowledge(first))
        _ = try lease(cluster, to: "w")
        cluster.pass(.seconds(1_990))
        #expect(try #require(cluster.ownCount()).overdue == nil)
        cluster.pass(.seconds(20))
        #expect(cluster.ownCount()?.overdue != nil)
    }

    @Test func `a worker that has ended its jobs counts for seconds, not for its lease`() throws {
        let cluster = Holders(2)
        let tokens = try ["a", "b"].map { try lease(cluster, to: $0) }
        cluster.add(cluster.jobs(1))
        cluster.pass(.seconds(30))
        #expect(cluster.count()?.workers == 2)
        for (ended, left) in zip(tokens, [1, 0]) {
            _ = cluster.ask(.acknowledge(ended))
            #expect(try #require(cluster.count()).workers > left)
            cluster.pass(.seconds(6))
            #expect(cluster.count()?.workers == left)
        }
    }
}
