// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue
import JobSimulation
import TestSupport
import Testing

/// The smallest case of each rule about sick members; the scenarios mix them.
@Suite(.scoped) struct SickHolderTests {
    private let twice = QueueReply.added(copies: 2, isRepeated: false)
    private let step = QueueBudget.step + .milliseconds(1)

    @Test func `a sender gets its second copy from a third disk when the second is silent`() {
        let cluster = Holders(3)
        cluster.add(cluster.jobs(1))
        cluster.frozen = [cluster.ranked[1]]
        let jobs = [cluster.jobs(1), cluster.jobs(1)]
        let tickets = jobs.map { cluster.begin(.add($0, minCopies: 2)) }
        #expect(tickets.allSatisfy { cluster.replies[$0] == nil })
        cluster.pass(step)
        #expect(tickets.map { cluster.replies[$0] } == [twice, twice])
        #expect(jobs.allSatisfy { cluster.disks(with: $0[0]) == [0, 2] })
    }

    @Test func `the second holder serves for a frozen first one, which then repeats no job`() {
        let cluster = Holders(3)
        cluster.add(cluster.jobs(5))
        cluster.frozen = [cluster.ranked[0]]
        cluster.pass(step)
        let waiting = cluster.wait(at: 1, limit: 9)
        cluster.pass(step)
        let tokens = cluster.leased(waiting) ?? []
        #expect(tokens.count == 5)
        _ = cluster.ask(.acknowledge(tokens), at: 1)
        cluster.thaw()
        #expect(cluster.work() == [])
        #expect(cluster.count()?.waiting == 0)
    }

    @Test(.whenAsked) func `one reply of a former primary frees only the jobs that it is about`() {
        let cluster = Holders(2)
        let (first, second) = (cluster.ranked[0], cluster.ranked[1])
        let batches = (0..<2).map { _ in cluster.jobs(JobSyncCall.entryLimit) }
        for batch in batches { cluster.add(batch) }
        // Behind a cut link, the second holder takes the jobs over while the first ends them.
        cluster.silent = [first, second]
        cluster.members[second]?.holderState = .draining
        for _ in 0..<8 { cluster.pass(step) }
        for batch in batches { _ = cluster.ask(.cancel(batch.map(\.id))) }
        cluster.step(second, .sighting(of: first))
        let waiting = cluster.wait(at: 1)
        cluster.silent = [second]
        cluster.now += QueueBudget.probePause
        cluster.step(second, nil)
        #expect(cluster.leased(waiting) == [] && cluster.holdings(at: 1)?.jobs == 0)
    }

    @Test(arguments: [true, false])
    func `a holder that was missed awaits a frozen one, unless it has just started`(isNew: Bool) {
        let cluster = Holders(3)
        cluster.add(cluster.jobs(1))
        if !isNew { cluster.pass(step * 2) }
        cluster.frozen = [cluster.ranked[1]]
        cluster.add(cluster.jobs(1))
        cluster.pass(step)
        cluster.step(cluster.ranked[0], .missed)
        #expect(cluster.work().count == (isNew ? 2 : 0))
    }

    @Test(arguments: [true, false])
    func `the end of a silence is no return if the member has just started`(isNew: Bool) {
        let cluster = Holders(3)
        let third = cluster.ranked[2]
        cluster.add(cluster.jobs(1))
        cluster.pass(step * 2)
        cluster.frozen = [cluster.ranked[1]]
        cluster.silent = [third]
        cluster.add(cluster.jobs(1))
        if isNew { cluster.start(third) }
        cluster.pass(step)
        cluster.step(cluster.ranked[0], .sighting(of: third))
        #expect(cluster.work().count == (isNew ? 2 : 0))
    }

    @Test func `a worker at the second holder is sent back while the first is well`() {
        let cluster = Holders(2)
        cluster.add(cluster.jobs(1))
        cluster.pass(step)
        let action = QueueRequest.Action.lease(limit: 1, duration: nil, wait: .zero, worker: "w")
        #expect(cluster.ask(action, at: 1) == .later)
    }

    @Test func `a new first holder knows keys and settings before they have reached its disk`() {
        let cluster = Holders(3, absent: [0])
        _ = cluster.ask(.add(cluster.keyed(3, payloads: 1), minCopies: 2), at: 1)
        #expect(cluster.work(at: 1).count == 3)
        cluster.set(at: 1, .paused) { $0.isPaused = true }
        // The former holders do not see the new member yet.
        cluster.start(cluster.ranked[0])
        #expect(cluster.add(cluster.keyed(4, payloads: 2)) == .refused(.keyReused, limit: 3))
        #expect(cluster.add(cluster.jobs(1)) == twice && cluster.work() == [])
        cluster.pass(.zero)
        for name in cluster.ranked.dropFirst() { cluster.kill(name) }
        #expect(cluster.add(cluster.keyed(4, payloads: 2)) == .refused(.keyReused, limit: 3))
        #expect(cluster.count()?.settings?.values?.isPaused == true)
    }

    @Test func `a purge that arrives late spares the jobs that were added since its start`() throws
    {
        let cluster = Holders(2)
        let earlier = cluster.jobs(2)
        cluster.add(earlier)
        cluster.pass(.seconds(1))
        guard case .cutoff(let cutoff) = cluster.ask(.cutoff(age: .zero)) else { throw NoReply() }
        cluster.pass(.seconds(1))
        let later = cluster.jobs(3)
        cluster.add(later)
        cluster.pass(.seconds(1))
        let purge = JobPurge([.waiting], upTo: cutoff, includesCopies: true)
        let ids = [JobSeries(earlier[0].id, count: 2)]
        #expect(cluster.ask(.purge(purge)) == .purged(2, ids: ids, next: nil))
        #expect(Set(cluster.work()) == Set(later.map(\.id)))
        cluster.start(cluster.ranked[0])
        #expect(cluster.ask(.purge(purge)) == .later)
    }

    private struct NoReply: Error {}

    @Test func `a change of settings that arrives late undoes no later one`() {
        let cluster = Holders(2)
        var late = SettingsChange(QueueSettings(), revision: 1)
        late.fields = [.paused]
        cluster.set(.paused) { $0.isPaused = true }
        #expect(cluster.ask(.settings(late)) == .superseded(by: 1))
        #expect(cluster.count()?.settings?.values?.isPaused == true)
    }

    @Test func `settings are not known while both holders are away, unless they are forgotten`() {
        let cluster = Holders(3)
        cluster.set(.paused) { $0.isPaused = true }
        for name in cluster.ranked.prefix(2) { cluster.kill(name) }
        #expect(cluster.ask(.settings(nil), at: 2) == .later)
        #expect(cluster.set(at: 2, .attempts) { $0.defaults.attemptLimit = 3 } == .later)
        for name in cluster.ranked.prefix(2) { cluster.members[name]?.isRetired = true }
        cluster.pass(.zero)
        #expect(cluster.ask(.settings(nil), at: 2) == .settings(nil, copies: 0))
    }

    @Test(arguments: [true, false])
    func `a holder that returns learns of the ends that a leaver has handed over`(isTold: Bool) {
        let cluster = Holders(4)
        let (first, second) = (cluster.ranked[0], cluster.ranked[1])
        let jobs = cluster.jobs(3)
        cluster.add(jobs)
        cluster.kill(first)
        _ = cluster.ask(.cancel(jobs.map(\.id)), at: 1)
        cluster.members[second]?.holderState = .draining
        // The others have not heard of the drain when they get the tombstones.
        cluster.showMembers(to: second)
        cluster.step(second, nil)
        cluster.kill(second)
        cluster.pass(.seconds(30))
        cluster.start(first, disk: cluster.tables[first] ?? MemoryTable())
        cluster.showMembers()
        if isTold {
            cluster.pass(.seconds(1))
            #expect(cluster.disks(with: jobs[0]) == [])
        }
        let (ticket, later) = (cluster.wait(limit: 9), cluster.jobs(1))
        cluster.add(later)
        cluster.pass(.milliseconds(100))
        #expect(cluster.leased(ticket)?.map(\.job) == [later[0].id])
    }

    @Test func `a drain does not wait for the restart of the other holder`() {
        let cluster = Holders(4)
        let jobs = cluster.jobs(1)
        cluster.add(jobs)
        cluster.kill(cluster.ranked[0])
        cluster.members[cluster.ranked[1]]?.holderState = .draining
        cluster.pass(.seconds(1))
        #expect(cluster.disks(with: jobs[0]) == [2, 3])
    }

    @Test func `a drained disk does not count on another drained one`() {
        let cluster = Holders(2)
        cluster.add(cluster.jobs(3))
        cluster.members[cluster.ranked[0]]?.holderState = .draining
        cluster.pass(.zero)
        #expect(cluster.holdings(at: 0)?.withoutOtherHolder == 0)
        #expect(cluster.holdings(at: 1)?.withoutOtherHolder == 3)
    }

    @Test func `a holder that leaves hands over the ends of jobs that an absent one has`() {
        let cluster = Holders(3)
        let (first, second) = (cluster.ranked[0], cluster.ranked[1])
        let jobs = cluster.jobs(3)
        cluster.add(jobs)
        cluster.kill(first)
        _ = cluster.ask(.cancel(jobs.map(\.id)), at: 1)
        cluster.members[second]?.holderState = .draining
        cluster.pass(.zero)
        cluster.kill(second)
        cluster.pass(.seconds(600))
        cluster.start(first, disk: cluster.tables[first] ?? MemoryTable())
        cluster.pass(.zero)
        cluster.pass(.seconds(5))
        #expect(cluster.work() == [] && cluster.disks(with: jobs[0]) == [])
    }

    @Test func `the jobs of a forgotten holder get another copy at once`() {
        let cluster = Holders(3)
        let job = cluster.jobs(1)
        cluster.add(job)
        cluster.kill(cluster.ranked[0])
        #expect(cluster.disks(with: job[0]) == [1])
        cluster.members[cluster.ranked[0]]?.isRetired = true
        cluster.pass(.zero)
        #expect(cluster.disks(with: job[0]) == [1, 2])
    }

    @Test(arguments: [0, 1])
    func `a damaged copy is repaired from the other, and reported`(index: Int) {
        let cluster = Holders(2)
        let job = cluster.jobs(1)
        cluster.add(job)
        cluster.tables[cluster.ranked[index]]?.damage(job[0].id)
        if index == 1 { cluster.pass(.seconds(10)) }
        let ticket = cluster.wait()
        guard case .leased(let jobs) = cluster.replies[ticket] else {
            return #expect(Bool(false), "no job was leased")
        }
        #expect(jobs.map(\.content) == [job[0].content])
        #expect(cluster.damaged == [job[0].id] && cluster.disks(with: job[0]) == [0, 1])
    }

    @Test func `a member whose clock was set back hears of its higher run`() {
        let cluster = Holders(2)
        let first = cluster.ranked[0]
        cluster.start(first, run: 9)
        cluster.pass(.zero)
        cluster.add(cluster.jobs(1))
        cluster.start(first, run: 5)
        cluster.pass(.zero)
        #expect(cluster.higherRuns == [first: 9])
    }

    // MARK: Disks

    @Test func `only a good disk beside another holder lets leases go ahead of their commit`() {
        var health = DiskHealth()
        #expect(health.mayLeaseEarly(otherHolders: 1) && !health.mayLeaseEarly(otherHolders: 0))
        health.note(commit(.seconds(1)), otherHolders: 1, at: .origin)
        #expect(!health.mayLeaseEarly(otherHolders: 1))
        health.note(commit(), otherHolders: 1, at: .origin)
        #expect(health.mayLeaseEarly(otherHolders: 1))
        health.noteFailure(at: .origin)
        #expect(!health.mayLeaseEarly(otherHolders: 1))
    }

    @Test func `a transaction that writes nothing shows nothing of a slow disk`() {
        var health = DiskHealth()
        for wait: Duration? in [.seconds(2), nil, .seconds(2)] {
            health.note(commit(wait), otherHolders: 2, at: .origin)
        }
        health.note(commit(nil), otherHolders: 2, at: .origin + .seconds(100))
        #expect(health.trouble == .slow)
        health.note(commit(), otherHolders: 2, at: .origin + .seconds(100))
        #expect(health.trouble == nil)
    }

    private func commit(_ wait: Duration? = .zero, room: Int = 1 << 30) -> DiskHealth.Commit {
        DiskHealth.Commit(wait: wait, room: room, held: 50 << 20)
    }

    @Test(arguments: [(0, false, false), (1, true, false), (2, true, true)])
    func `a sick disk keeps its role unless others can do better`(
        others: Int,
        hangs: Bool,
        isSlow: Bool
    ) {
        var (hanging, slow) = (DiskHealth(), DiskHealth())
        hanging.noteHang(otherHolders: others, at: .origin)
        for _ in 0..<3 { slow.note(commit(.seconds(1)), otherHolders: others, at: .origin) }
        #expect(hanging.isStopped == hangs && slow.isStopped == isSlow)
    }

    @Test func `each relapse doubles the time without the role`() {
        var health = DiskHealth()
        var now = Instant.origin
        var pauses: [Int] = []
        for _ in 0..<8 {
            health.noteHang(otherHolders: 1, at: now)
            let start = now
            while health.isStopped {
                now += .seconds(1)
                health.note(commit(), otherHolders: 1, at: now)
            }
            pauses.append(Int((now - start) / .seconds(1)))
        }
        #expect(pauses == [1, 2, 4, 8, 16, 32, 60, 60])
    }

    @Test func `a full disk that has failed serves again once its reserve is free`() {
        var health = DiskHealth()
        health.noteFailure(at: .origin)
        health.note(commit(room: -4 << 20), otherHolders: 1, at: .origin + .seconds(2))
        #expect(health.isStopped)
        health.note(commit(room: 0), otherHolders: 1, at: .origin + .seconds(3))
        #expect(health.trouble == .full && !health.isStopped)
    }

    @Test func `a full disk that has hung serves again, so that it can be emptied`() {
        var health = DiskHealth()
        health.noteHang(otherHolders: 1, at: .origin)
        health.note(commit(room: 0), otherHolders: 1, at: .origin + .seconds(2))
        #expect(health.trouble == .full && !health.isStopped)
    }

    @Test func `a full disk hands over, and returns when its jobs would fit again`() {
        var health = DiskHealth()
        health.note(commit(room: 0), otherHolders: 1, at: .origin)
        #expect(health.trouble == .full && !health.isStopped)
        health.note(commit(room: 50 << 20), otherHolders: 1, at: .origin + .seconds(6))
        #expect(health.trouble == .full)
        health.note(commit(room: 60 << 20), otherHolders: 1, at: .origin + .seconds(7))
        #expect(health.trouble == nil)
    }

    @Test func `an emptied disk is tried again, and later after each relapse`() {
        var health = DiskHealth()
        var now = Instant.origin
        var waits: [Duration] = []
        for _ in 1...8 {
            let start = now
            health.note(commit(room: 0), otherHolders: 1, at: now)
            while health.trouble == .full {
                now = now + .seconds(1)
                health.note(commit(room: 50 << 20), otherHolders: 1, at: now)
            }
            waits.append(now - start)
        }
        #expect(waits == [8, 16, 32, 64, 128, 256, 480, 480].map { .seconds($0) })
    }
}
