// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobSimulation
import TestSupport
import Testing

@testable import JobQueue

/// What operators do with a queue, and what they are told of it.
@Suite(.scoped) struct ControlTests {
    private let step = QueueBudget.step + .milliseconds(1)

    private func answers(_ replies: [String: QueueReply?]) -> HolderAnswers {
        var answers = HolderAnswers()
        for (member, reply) in replies { answers.note(reply, of: member, after: .zero) }
        return answers
    }

    private func shown(_ job: NewJob, in cluster: Holders, at index: Int) -> Job? {
        guard case .jobs(let views, _) = cluster.ask(.show(job.id), at: index) else { return nil }
        return views.first?.job
    }

    /// A seed takes seconds unless it is optimised, so a release runs more with `scripts/simulate`.
    @Test(.whenAsked)
    func `after a plain success no ended or paused job starts, and no later job is deleted`() {
        let seeds = 1...UInt64(TestRun.isLong ? 200 : 6)
        let results = seeds.map(ControlScenario.run)
        for (seed, result) in zip(seeds, results) {
            #expect(result.violations == [] && result.plain > 0, "seed \(seed)")
        }
        #expect(results.contains { $0.partial > 0 })
    }

    /// A pause just after a join that gossip has told nobody, beside a disk that hangs or is slow.
    @Test(.whenAsked, arguments: [21, 63, 6_014])
    func `a job that moves to a new holder does not outrun a pause`(seed: UInt64) {
        #expect(ControlScenario.run(seed: seed).violations == [])
    }

    @Test func `a repeated add gets its second disk at once while the first holder is away`() {
        let cluster = Holders(3)
        let jobs = cluster.keyed(1, payloads: 1)
        cluster.add(jobs)
        cluster.kill(cluster.ranked[0])
        #expect(cluster.ask(.add(jobs, minCopies: 2), at: 1) == .added(copies: 2, isRepeated: true))
        #expect(cluster.disks(with: jobs[0]) == [1, 2])
    }

    @Test func `settings get a third disk when the second holder freezes`() {
        let cluster = Holders(3)
        cluster.add(cluster.jobs(1))
        cluster.frozen = [cluster.ranked[1]]
        var values = QueueSettings()
        values.isPaused = true
        var change = SettingsChange(values, revision: 1)
        change.fields = [.paused]
        let ticket = cluster.begin(.settings(change))
        cluster.pass(step)
        #expect(cluster.replies[ticket] == .settings(values, copies: 2))
    }

    @Test func `settings that have become empty are deleted`() {
        let cluster = Holders(2)
        cluster.set(.paused) { $0.isPaused = true }
        #expect(cluster.set(.paused) { $0.isPaused = false } == .settings(nil, copies: 2))
    }

    @Test(arguments: [0, 1])
    func `a job that is given back keeps its place, also at the other holder`(index: Int) throws {
        let cluster = Holders(2)
        let jobs = cluster.jobs(3)
        cluster.add(jobs)
        cluster.pass(.seconds(1))
        let tokens = try #require(cluster.leased(cluster.wait()))
        if index == 1 { cluster.kill(cluster.ranked[0]) }
        #expect(cluster.ask(.giveBack(tokens), at: index) == .outcomes([.changed]))
        #expect(cluster.work(at: index) == jobs.map(\.id))
    }

    @Test func `both holders tell a cancelled job from a finished one`() {
        let cluster = Holders(2)
        let jobs = cluster.jobs(2)
        cluster.add(jobs)
        _ = cluster.ask(.cancel([jobs[0].id]))
        cluster.work()
        for index in 0...1 {
            let flags = jobs.map { shown($0, in: cluster, at: index)?.history.isCancelled }
            #expect(flags == [true, false])
        }
    }

    @Test func `freeing ends only leases, and their jobs run again at once`() throws {
        let cluster = Holders(2)
        let jobs = cluster.jobs(1) + cluster.jobs(1, delay: .seconds(60))
        cluster.add(jobs)
        let tokens = try #require(cluster.leased(cluster.wait()))
        #expect(cluster.ask(.free(jobs.map(\.id))) == .outcomes([.changed, .outdated]))
        #expect(cluster.ask(.extend(tokens, by: nil, worker: "w")) == .outcomes([.outdated]))
        #expect(cluster.work() == [jobs[0].id])
    }

    @Test func `jobs count once although their primary seems gone to the second holder`() throws {
        let cluster = Holders(2)
        cluster.add(cluster.jobs(5))
        cluster.silent = [cluster.ranked[0]]
        for _ in 0..<3 { cluster.pass(step) }
        let first = try [cluster.ranked[0]: #require(cluster.ask(.count))]
        let second = try [cluster.ranked[1]: #require(cluster.ask(.count, at: 1))]
        for replies in [first, second, first.merging(second) { $1 }] {
            #expect(QueueCounts(replies).parts.reduce(0) { $0 + $1.waiting } == 5)
        }
    }

    @Test(arguments: [false, true])
    func `a purge counts each job once although both holders delete it`(isTakenOver: Bool) {
        let cluster = Holders(2)
        cluster.add(cluster.jobs(500) + cluster.jobs(1))
        cluster.silent = Set(cluster.ranked)
        for _ in 0..<3 { cluster.pass(step) }
        if isTakenOver { #expect(cluster.leased(cluster.wait(at: 1, limit: 70))?.count == 70) }
        var purge = QueuePurge([.waiting, .running], addedBy: cluster.now, at: cluster.now)
        while let round = purge.nextRound(among: cluster.ranked, at: cluster.now) {
            var replies: [String: QueueReply?] = [:]
            for (index, member) in cluster.ranked.enumerated() {
                if let action = round.actions[member] {
                    replies[member] = cluster.ask(action, at: index)
                }
            }
            purge.take(answers(replies))
        }
        #expect(purge.deleted == 501)
    }

    @Test func `a purge counts the jobs of a member that cannot name them`() {
        var purge = QueuePurge([.waiting], addedBy: .origin, at: .origin)
        let reply = QueueReply.purged(3, ids: [JobSeries(7, count: 3)], next: nil)
        purge.take(answers(["a": QueueReply.read(reply.bytes(in: .third))]))
        #expect(purge.deleted == 3)
    }

    @Test func `a job that changes hands is asked for again`() {
        var steering = JobSteering([1, 2]) { .run($0) }
        _ = steering.nextRound(among: ["a", "b"], at: .origin)
        steering.take(
            answers([
                "a": .outcomes([.ask("b"), .outdated]), "b": .outcomes([.ask("a"), .ask("a")]),
            ])
        )
        #expect(steering.nextRound(among: ["a"], at: .origin)?.actions == ["a": .run([1])])
    }

    @Test func `dead letters of all members come once, in order, and up to a full page's end`() {
        func page(_ letters: KeyValuePairs<Job.ID, String>) -> QueueReply {
            .dead(
                letters.map {
                    .init(
                        id: $0,
                        attempt: 1,
                        isExpired: false,
                        age: .zero,
                        content: nil,
                        primary: $1
                    )
                }
            )
        }
        // The letter 2 has been retried at its primary, and the letter 6 may follow at `b`.
        let all = answers([
            "a": page([1: "a", 7: "a"]), "b": page([1: "a", 2: "a", 5: "b"]), "c": nil,
        ])
        let (letters, after) = all.deadLetters(limit: 3)
        #expect(letters.map(\.id) == [1, 5] && after == 5 && all.missed == ["c"])
        #expect(all.deadLetters(limit: 4).letters.map(\.id) == [1, 5, 7])
    }
}
