// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobSimulation
import TestSupport
import Testing

@testable import JobQueue

/// Which member moves which dead letters to the queue that the settings name, and with which key.
@Suite(.scoped) struct MovableLetterTests {
    private let cluster = Holders(2)

    private func giveUp(_ jobs: [NewJob]) throws {
        cluster.add(jobs)
        let tokens = try #require(cluster.leased(cluster.wait(limit: jobs.count)))
        _ = cluster.ask(.release(tokens, delay: nil, FailureReport(isFinal: true)))
    }

    private func keys(at index: Int) -> [String] {
        cluster.movableLetters(at: index).map { $0.key(at: cluster.now.nanoseconds / 1_000_000) }
    }

    @Test func `a queue is redirected only while it has both dead letters and a target`() throws {
        var redirected: [Set<String>?] {
            cluster.ranked.map { cluster.tables[$0]?.tally.redirected }
        }
        let jobs = cluster.jobs(1)
        try giveUp(jobs)
        #expect(redirected == [[], []])
        for target in ["failed", nil, "failed"] {
            cluster.set(.deadLetterQueue) { $0.deadLetterQueue = target }
            #expect(redirected == (target == nil ? [[], []] : [["q"], ["q"]]))
        }
        _ = cluster.ask(.endDead(jobs.map(\.id), isDiscarded: true))
        #expect(redirected == [[], []])
    }

    @Test func `the second holder moves letters only in place of the first, with the same keys`()
        throws
    {
        try giveUp(cluster.jobs(2) + cluster.keyed(1, payloads: 1))
        let first = keys(at: 0)
        #expect(Set(first).count == 3 && keys(at: 1) == [])
        cluster.kill(cluster.ranked[0])
        cluster.pass(.seconds(3_600))
        #expect(keys(at: 1) == first)
    }

    @Test func `a holder that has restarted moves no letter that was discarded meanwhile`() throws {
        let jobs = cluster.jobs(1)
        try giveUp(jobs)
        let name = cluster.ranked[0]
        cluster.kill(name)
        _ = cluster.ask(.endDead(jobs.map(\.id), isDiscarded: true), at: 1)
        cluster.start(name, disk: try #require(cluster.tables[name]))
        #expect(keys(at: 0) == [])
    }

    @Test func `a job that reuses a forgotten idempotency key is not taken for the earlier one`() {
        let id = cluster.keyed(1, payloads: 1)[0].id
        let letter = MovableLetters.Letter(id: id, content: JobContent([]), age: .seconds(1))
        #expect(letter.key(at: 60_000) != letter.key(at: 60_000 + 30 * 60_000))
    }
}
