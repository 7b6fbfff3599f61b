// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import JobSimulation
import TestSupport
import Testing

/// What a holder does by its own clock, without a poll.
@Suite(.scoped) struct JobTimerTests {
    private let cluster = Holders(2)

    private func add(_ count: Int, ttl: Int? = nil, attempts: Int? = nil) {
        var choices = JobChoices()
        choices.ttl = ttl.map { .seconds($0) }
        choices.attemptLimit = attempts
        cluster.add(cluster.jobs(count).map { NewJob(id: $0.id, choices, $0.content) })
    }

    @Test func `jobs expire in bounded steps, also behind others that do not`() {
        add(3)
        cluster.pass(.seconds(1))
        add(2_500, ttl: 5)
        cluster.pass(.seconds(4))
        #expect(cluster.count()?.dead == 0)
        cluster.frozen = [cluster.ranked[1]]
        cluster.pass(.seconds(1))
        #expect(cluster.tables[cluster.ranked[0]]?.all.count { $1.job.phase == .dead } == 997)
        for _ in 0..<2 { cluster.pass(.zero) }
        #expect(cluster.count()?.dead == 2_500 && cluster.count()?.waiting == 3)
    }

    @Test func `a lease that runs out is a failed attempt`() {
        add(1, attempts: 1)
        add(1)
        #expect(cluster.leased(cluster.wait(limit: 2))?.count == 2)
        cluster.pass(.seconds(29))
        #expect(cluster.count()?.running == 2)
        cluster.pass(.seconds(1))
        #expect(cluster.count()?.dead == 1 && cluster.count()?.delayed == 1)
    }

    @Test(arguments: [1, 2])
    func `a late worker keeps its lease until another has the job`(attempts: Int) {
        add(1, attempts: attempts)
        let tokens = cluster.leased(cluster.wait()) ?? []
        let extend = QueueRequest.Action.extend(tokens, by: .seconds(30), worker: "w")
        cluster.pass(.seconds(60))
        #expect(cluster.count()?.running == 0)
        #expect(cluster.ask(extend) == .outcomes([.changed]) && cluster.count()?.running == 1)
        cluster.pass(.seconds(60))
        let isTaken = cluster.leased(cluster.wait())?.count == 1
        #expect(isTaken == (attempts == 2))
        #expect(cluster.ask(.acknowledge(tokens)) == .outcomes([isTaken ? .outdated : .changed]))
    }
}
