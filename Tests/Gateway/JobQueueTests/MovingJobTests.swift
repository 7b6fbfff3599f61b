// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue
import JobSimulation
import TestSupport
import Testing

/// What must travel with jobs that move to another holder, and what must not hold them up.
@Suite(.scoped) struct MovingJobTests {
    @Test(.whenAsked)
    func `a holder that is cut off during a move has the pause with its first job`() {
        let moved = (1...4).map { calls in
            let cluster = Holders(3, absent: [0], limitBytes: 1 << 24)
            cluster.set(at: 1, .paused) { $0.isPaused = true }
            _ = cluster.ask(.add(cluster.jobs(1_500, bytes: 4_000), minCopies: 2), at: 1)
            cluster.pass(.seconds(70))
            cluster.start(cluster.ranked[0], limitBytes: 1 << 24)
            cluster.callsLeft[cluster.ranked[0]] = calls
            cluster.pass(.zero)
            for name in cluster.ranked.dropFirst() { cluster.kill(name) }
            cluster.pass(.seconds(100))
            #expect(cluster.count()?.settings?.values?.isPaused == true && cluster.work() == [])
            return cluster.count()?.waiting ?? 0
        }
        #expect(moved.contains { 1..<1_500 ~= $0 }, "\(moved)")
    }

    /// Counts as one round that has taken this time.
    private func count(_ replies: [String: QueueReply?], after time: Duration = .zero) -> Int? {
        var answers = HolderAnswers()
        for (member, reply) in replies { answers.note(reply, of: member, after: time) }
        guard answers.moving.isEmpty else { return nil }
        return QueueCounts(answers.replies).parts.reduce(0) { $0 + $1.jobs }
    }

    @Test(arguments: 0...4)
    func `a count during a move is true or not known, whenever each member counts`(calls: Int) {
        let cluster = Holders(2, absent: [0])
        let (taker, giver) = (cluster.ranked[0], cluster.ranked[1])
        _ = cluster.ask(.add(cluster.jobs(100), minCopies: 1), at: 1)
        var rounds: [[String: QueueReply?]] = []
        func countBoth() {
            rounds.append([taker: cluster.ask(.count), giver: cluster.ask(.count, at: 1)])
        }
        cluster.start(taker)
        cluster.callsLeft[taker] = calls
        countBoth()
        cluster.pass(.zero)
        cluster.callsLeft = [:]
        cluster.silent = []
        cluster.pass(.seconds(1))
        countBoth()
        for (one, other) in [(0, 1), (1, 0)] {
            let mixed = [taker: rounds[one][taker] ?? nil, giver: rounds[other][giver] ?? nil]
            #expect(count(mixed, after: .seconds(1)) ?? 100 == 100)
        }
        // The asked node has not heard of the new holder.
        #expect(count([giver: rounds[1][giver] ?? nil]) ?? 100 == 100)
        for _ in 0..<2 { cluster.pass(.seconds(1)) }
        countBoth()
        #expect(count(rounds[2]) == 100 && cluster.count()?.jobs == 100)
    }

    @Test func `a holder names the replica that has not confirmed a cancel`() {
        let cluster = Holders(2)
        let jobs = cluster.jobs(1)
        cluster.add(jobs)
        cluster.pass(.seconds(1))
        cluster.frozen = [cluster.ranked[1]]
        #expect(cluster.ask(.cancel([jobs[0].id])) == .outcomes([.changed]))
        let ticket = cluster.begin(.confirm)
        #expect(cluster.replies[ticket] == nil)
        cluster.pass(.seconds(2))
        #expect(cluster.replies[ticket] == .outcomes([.ask(cluster.ranked[1])]))
        cluster.thaw()
        cluster.pass(.seconds(2))
        #expect(cluster.ask(.confirm) == .outcomes([]))
    }

    @Test func `a job without a good copy is a dead letter, which moves and never runs`() throws {
        let cluster = Holders(4)
        let jobs = cluster.jobs(2)
        cluster.add(jobs)
        for name in cluster.ranked { cluster.tables[name]?.damage(jobs[0].id) }
        #expect(cluster.work() == [jobs[1].id])
        #expect(cluster.count()?.dead == 1 && cluster.count()?.damaged == 0)
        for name in cluster.ranked.prefix(2) { cluster.members[name]?.holderState = .draining }
        for _ in 0..<3 { cluster.pass(.seconds(1)) }
        #expect((0..<4).map { cluster.holdings(at: $0)?.jobs } == [0, 0, 1, 1])
        let retry = QueueRequest.Action.endDead([jobs[0].id], isDiscarded: false)
        #expect(cluster.ask(retry, at: 2) == .outcomes([.changed]))
        cluster.pass(.seconds(20))
        #expect(cluster.work(at: 2) == [])
        let list = cluster.ask(.listDead(after: nil, limit: 9, hasPayloads: true), at: 2)
        guard case .dead(let letters) = list else { throw TestFailure("no list") }
        #expect(letters.map(\.history.isLost) == [true] && letters.first?.content == nil)
    }

    @Test func `a damaged job waits for the replica that is away`() {
        let cluster = Holders(2)
        let jobs = cluster.jobs(1)
        cluster.add(jobs)
        cluster.tables[cluster.ranked[0]]?.damage(jobs[0].id)
        cluster.kill(cluster.ranked[1])
        for _ in 0..<10 { cluster.pass(.seconds(10)) }
        #expect(cluster.count()?.damaged == 1 && cluster.count()?.dead == 0)
    }
}
