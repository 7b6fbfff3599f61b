// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import JobSimulation
import TestSupport
import Testing

@testable import Journal

extension JobStore {
    @discardableResult
    fileprivate func change<Answer: Sendable>(
        _ work: @escaping @Sendable (inout JobRows) throws(JobRows.Failure) -> Answer
    ) async throws -> Answer {
        try await withCheckedThrowingContinuation { continuation in
            change({ rows, _, _ throws(JobRows.Failure) in try work(&rows) }) {
                continuation.resume(with: $0)
            }
        }
    }
}

/// The jobs in SQLite, beside the table that the simulation uses.
@Suite(.scoped) struct JobRowsTests {
    private typealias Change = (record: JobRecord, content: JobContent?)

    /// The answers of a table to all queries.
    private struct Answers: Equatable {
        var records: [[JobRecord]] = []
        var payloads: [JobContent?] = []
        var times: [Instant?] = []
        var counts: [Int] = []
        var sums: [[String: Int]] = []

        init<Table: JobTable>(of table: inout Table, at now: Instant) throws(Table.Failure) {
            records = [
                try table.records(after: nil, limit: 99), try table.records(after: 7, limit: 5),
            ]
            for id: Job.ID in 0..<30 { payloads.append(try table.content(id)) }
            for (queue, member) in [("p", "a"), ("p", "b"), ("q", "a"), ("q", "b")] {
                records.append(try table.due(in: queue, of: member, by: now, limit: 3))
                var range = JobRange()
                for phase in [nil, Job.Phase.running] {
                    records.append(try table.scheduled(in: queue, of: member, range, limit: 2))
                    range.after = records.last?.first?.job.position ?? .first
                    range.dueBy = now + .seconds(60)
                    range.phase = phase
                }
                records.append(try table.scheduled(in: queue, of: member, range, limit: 9))
                records.append(try table.deadLetters(in: queue, after: 3, limit: 3))
                records.append(
                    try table.unsent(to: member, limit: 99).sorted { $0.job.id < $1.job.id }
                )
                times.append(try table.nextDue(in: queue, of: member, after: now))
                let (delayed, running) = try table.notDue(in: queue, of: member, at: now)
                counts += [delayed, running, table.tally.bytes]
            }
            sums = [table.tally.primaries, table.tally.unsent]
        }
    }

    private static func record(_ id: Job.ID, in queue: String = "q", by primary: String = "a")
        -> JobRecord
    {
        JobRecord(Job(id, in: queue, JobOptions(), by: primary, replicas: ["a", "b"], at: .origin))
    }

    private static func change(_ chance: inout SplitMix64) -> Change {
        func one<Value>(of values: Value...) -> Value { values[chance.index(below: values.count)] }
        var record = record(
            Job.ID(chance.index(below: 30)),
            in: one(of: "p", "q"),
            by: one(of: "a", "b")
        )
        let time = Instant.origin + chance.part(of: .seconds(200)) - .seconds(50)
        record.job.state =
            one(
                of: .waiting(due: time),
                .running(until: time, place: .origin),
                .dead(since: time),
                .done
            )
        if record.job.state == .done || one(of: false, false, true) {
            record.endedAt = time
        }
        record.copies = [
            JobRecord.Copy(of: "b", one(of: .lacking, .behind, .current), ownRun: one(of: nil, 4))
        ]
        record.isDamaged = record.endedAt == nil && one(of: false, false, true)
        let payload = [UInt8](repeating: UInt8(record.job.id), count: chance.index(below: 1_000))
        return (record, JobContent(payload, attributes: one(of: [:], ["name": "välue"])))
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `the rows answer as the simulation's table does, also after failures and restarts`(
        seed: UInt64
    ) async throws {
        let folder = try Folder()
        var chance = SplitMix64(seed: seed)
        var model = MemoryTable()
        for _ in 0..<3 {
            try await folder.once { journal in
                let store = JobStore(journal)
                for _ in 0..<12 {
                    // Changes that leave the job as it is are written later.
                    let confirmed = model.records(after: nil, limit: 9).map { known in
                        var record = known
                        record.copies[0].state = chance.index(below: 2) == 0 ? .current : .behind
                        return Change(record, nil)
                    }
                    let changes = confirmed + (0..<8).map { _ in Self.change(&chance) }
                    let writesAll = chance.index(below: 4) == 0
                    let now = Instant.origin + chance.part(of: .seconds(100))
                    let fails = chance.index(below: 4) == 0
                    let result: Void? = try? await store.change { rows throws(JobRows.Failure) in
                        for (record, content) in changes { try rows.save(record, content: content) }
                        try rows.removeTombstones(by: now, limit: 99)
                        if writesAll { try rows.writeAll() }
                        if fails {
                            throw JobRows.Failure(cause: StorageFailure(code: 13, words: ""))
                        }
                    }
                    #expect((result == nil) == fails)
                    if !fails {
                        for (record, content) in changes { model.save(record, content: content) }
                        model.removeTombstones(by: now, limit: 99)
                    }
                    let answers = try await store.change { rows throws(JobRows.Failure) in
                        try Answers(of: &rows, at: now)
                    }
                    #expect(answers == Answers(of: &model, at: now), "seed \(seed)")
                }
                let review = try await store.change { rows throws(JobRows.Failure) in
                    try rows.writeAll()
                    return try rows.nextRemoval()
                }
                #expect(review ?? .distantFuture <= model.nextRemoval() ?? .distantFuture)
            }
        }
    }

    private static func fill(_ store: JobStore, _ ids: Range<Job.ID>, ownRun: UInt64? = 1)
        async throws
    {
        try await store.change { rows throws(JobRows.Failure) in
            for id in ids {
                var record = record(id)
                record.copies = [JobRecord.Copy(of: "b", .lacking, ownRun: ownRun)]
                try rows.save(record, content: JobContent([1]))
            }
        }
    }

    @Test func `after a restart all unsent jobs are found, and a new one goes before them`()
        async throws
    {
        let folder = try Folder()
        try await folder.once { try await Self.fill(JobStore($0), 0..<5_000) }
        try await folder.once { journal in
            let store = JobStore(journal)
            var sent: [[Job.ID]] = []
            for round in 0..<8 {
                if round == 1 { try await Self.fill(store, 9_000..<9_001, ownRun: nil) }
                let ids = try await store.change { rows throws(JobRows.Failure) in
                    let records = try rows.unsent(to: "b", limit: 1_000)
                    for var record in records {
                        record.copies[0].state = .current
                        try rows.save(record, content: nil)
                    }
                    return records.map(\.job.id)
                }
                sent.append(ids)
            }
            #expect(sent[1].first == 9_000)
            #expect(sent.joined().sorted() == Array(0..<5_000) + [9_000])
        }
    }

    @Test func `beyond the limit, only keys that every replica has confirmed are forgotten`()
        async throws
    {
        try await Folder().once { journal in
            let left = try await JobStore(journal).change { rows throws(JobRows.Failure) in
                for number: Job.ID in 0..<6 {
                    var record = Self.record(1 << 127 | number)
                    record.job.state = .done
                    record.endedAt = .origin + .seconds(Int(number))
                    record.copies = [
                        JobRecord.Copy(of: "b", number < 2 ? .behind : .current, ownRun: 1)
                    ]
                    try rows.save(record, content: nil)
                }
                rows.keyLimit = 4
                for _ in 0..<3 { try rows.removeTombstones(by: .origin + .seconds(600), limit: 9) }
                return try rows.records(after: nil, limit: 9).map { $0.job.id & 7 }
            }
            #expect(left == [0, 1, 4, 5])
        }
    }

    @Test func `leasing and finishing a job takes no more work beside a backlog`() async throws {
        let folder = try Folder()
        try await folder.once { journal in
            let store = JobStore(journal)
            let members = ["a": QueueMember(.holding, run: 1), "b": QueueMember(.away, run: 1)]
            let requests = JobExchange(name: "a", run: 1, members: members, at: .origin).requests
            var steps: [Int] = []
            for ids: Range<Job.ID> in [0..<20, 20..<2_000] {
                try await Self.fill(store, ids)
                let count = try await journal.steps {
                    try await store.change { rows throws(JobRows.Failure) in
                        let now = Instant.origin
                        let jobs = try requests.lease(
                            from: "q",
                            limit: 5,
                            for: .seconds(9),
                            to: "w",
                            in: &rows,
                            at: now
                        )
                        #expect(jobs.count == 5)
                        for job in jobs {
                            try requests.acknowledge(job.token, in: "q", &rows, at: now)
                        }
                        _ = try rows.nextDue(in: "q", of: "a", after: now)
                        _ = try rows.notDue(in: "q", of: "a", at: now)
                        _ = try rows.deadLetters(in: "q", after: nil, limit: 9)
                        try rows.removeTombstones(by: now, limit: 9)
                    }
                }
                steps.append(count)
            }
            #expect(steps[1] < 2 * steps[0], "\(steps)")
        }
    }
}
