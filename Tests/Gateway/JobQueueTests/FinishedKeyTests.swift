// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import JobSimulation
import TestSupport
import Testing

extension Holders {
    fileprivate func job(key: Int, isBrief: Bool = false, delay: Duration? = nil) -> NewJob {
        let hash: [UInt8] = [0, 0, 0, 0, 0, 0, UInt8(key >> 8), UInt8(key & 255)]
        let ids =
            isBrief
            ? JobIDs.brieflyKeyed(1, hash: hash, for: "q")
            : JobIDs.keyed(1, key: hash, payloads: [0, 0, 0], for: "q")
        var choices = JobChoices()
        choices.delay = delay
        return NewJob(id: ids[0], choices, JobContent([1]))
    }

    /// Adds and finishes a job for each key, and lets the clients go.
    fileprivate func finish(keys: Range<Int>, at index: Int = 0) {
        for key in keys { _ = ask(.add([job(key: key)], minCopies: 2), at: index) }
        #expect(work(at: index).count == keys.count)
        pass(.seconds(2))
    }

    fileprivate func restart(_ index: Int, run: UInt64 = 2, disk: MemoryTable? = nil) {
        kill(ranked[index])
        calls = []
        start(ranked[index], disk: disk ?? self.disk(index), run: run)
        for _ in 0..<3 { pass(.seconds(2)) }
    }

    fileprivate func disk(_ index: Int) -> MemoryTable { tables[ranked[index]] ?? MemoryTable() }
    fileprivate func keys(at index: Int) -> Int { disk(index).tally.keys.count }
    fileprivate var sentJobs: Int { calls.joined().count }
}

/// The idempotency keys of finished jobs, over restarts and changes of disks.
@Suite(.scoped) struct FinishedKeyTests {
    @Test(arguments: [0, 1])
    func `a restart with the same disk sends no key`(index: Int) {
        let cluster = Holders(3)
        cluster.finish(keys: 0..<50)
        cluster.restart(index)
        #expect(cluster.sentJobs == 0 && cluster.holdings(at: 1 - index)?.isSwept == true)
    }

    @Test func `a holder that returns gets only the keys that it has missed`() {
        let cluster = Holders(3)
        cluster.finish(keys: 0..<50)
        cluster.kill(cluster.ranked[0])
        cluster.finish(keys: 50..<53, at: 1)
        cluster.restart(0)
        #expect(cluster.keys(at: 0) == 53 && Set(cluster.calls.joined().map(\.id)).count == 3)
    }

    @Test(arguments: [0, 1])
    func `an empty disk gets the keys of all earlier runs`(index: Int) {
        let cluster = Holders(2)
        cluster.finish(keys: 0..<20)
        cluster.restart(index)
        cluster.finish(keys: 20..<50)
        cluster.restart(index, run: 3, disk: MemoryTable())
        #expect(cluster.keys(at: index) == 50)
    }

    @Test func `a restored disk gets only the keys of the run in which it was saved`() {
        let cluster = Holders(2)
        cluster.finish(keys: 0..<20)
        cluster.restart(0)
        cluster.finish(keys: 20..<25)
        let backup = cluster.disk(0)
        cluster.finish(keys: 25..<30)
        cluster.restart(0, run: 3, disk: backup)
        #expect(cluster.keys(at: 0) == 30 && Set(cluster.calls.joined().map(\.id)).count == 10)
    }

    @Test func `a restored disk is noticed though it has the job that was finished last`() {
        let cluster = Holders(2)
        cluster.add([cluster.job(key: 99, delay: .seconds(3))])
        let backup = cluster.disk(0)
        cluster.finish(keys: 0..<5)
        cluster.pass(.seconds(2))
        #expect(cluster.work().count == 1)
        cluster.restart(0, disk: backup)
        #expect(cluster.keys(at: 0) == 6)
    }

    @Test func `an empty disk is noticed though it has got the last key since its start`() {
        let cluster = Holders(2)
        cluster.finish(keys: 0..<20)
        let last = LeaseToken(job: cluster.job(key: 19).id, lease: 1, member: cluster.ranked[0])
        cluster.start(cluster.ranked[0], disk: MemoryTable())
        _ = cluster.ask(.acknowledge([last]))
        for _ in 0..<3 { cluster.pass(.seconds(2)) }
        #expect(cluster.keys(at: 0) == 20)
    }

    @Test func `a brief key ends after half an hour, and that passes for no lost disk`() {
        let cluster = Holders(2)
        cluster.finish(keys: 0..<5)
        cluster.add([cluster.job(key: 9, isBrief: true)])
        cluster.work()
        cluster.pass(.seconds(29 * 60))
        #expect(cluster.keys(at: 0) == 6)
        cluster.pass(.seconds(2 * 60))
        cluster.restart(0)
        #expect([0, 1].map(cluster.keys) == [5, 5] && cluster.sentJobs == 0)
    }

    @Test(.whenAsked) func `living jobs are repaired before any key`() {
        let cluster = Holders(2)
        cluster.finish(keys: 0..<1_000)
        cluster.finish(keys: 1_000..<1_500)
        let living = cluster.job(key: 2_000, delay: .seconds(999))
        cluster.add([living])
        cluster.restart(1, disk: MemoryTable())
        #expect(cluster.calls.joined().first?.id == living.id)
        #expect(cluster.keys(at: 1) == 1_500 && cluster.disks(with: living) == [0, 1])
    }
}
