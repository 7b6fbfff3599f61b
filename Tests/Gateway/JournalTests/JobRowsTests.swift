// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import JobSimulation
import TestSupport
import Testing

@testable import JobStorage
@testable import Journal

extension JobStore {
    @discardableResult
    func change<Answer: Sendable>(
        _ work: @escaping @Sendable (inout JobRows) throws(JobRows.Failure) -> Answer
    ) async throws -> Answer {
        try await withCheckedThrowingContinuation { continuation in
            change({ rows, _, _ throws(JobRows.Failure) in try work(&rows) }) {
                continuation.resume(with: $0)
            }
        }
    }
}

extension JournalStore {
    func count(_ rows: String, of sum: String = "count(*)") async throws -> Int {
        try await perform(
            .reading { journal throws(StorageFailure) in
                try journal.connection.row("SELECT ifnull(\(sum), 0) FROM \(rows)")?.count(0) ?? 0
            }
        )
    }
}

/// The jobs in SQLite, beside the table that the simulation uses.
@Suite(.scoped) struct JobRowsTests {
    private typealias Change = (record: JobRecord, contents: [JobContent]?)

    private static let used = "SELECT payload_number FROM job WHERE payload_number IS NOT NULL"
    private static let ids = JobSeries(5, count: 40)
    private static let keyedIDs = JobSeries(1 << 127 | 7 << 64 | 9 << 40 | 5, count: 40)
    /// Two have one key, two the same lower half of it, and one the key of `keyedIDs`.
    private static let loneIDs: [Job.ID] = [
        id(key: 1, 9), id(key: 2, 9), id(key: 2, 8), id(key: 3, 9), id(key: 0x1_0000_0003, 9),
        id(key: 7, 10), id(key: 8, 9),
    ]

    private static func id(key: Job.ID, _ payloads: Job.ID) -> Job.ID {
        let bits: Job.ID = key << 64 | payloads << 40
        return bits | 1 << 127 | 5
    }

    /// The answers of a table to all queries.
    private struct Answers: Equatable {
        var records: [[JobRecord]] = []
        var payloads: [[JobContent?]] = []
        var times: [Instant?] = []
        var counts: [Int] = []
        var sums: [[String: Int]] = []
        var lastOfKeys: [Job.ID?] = []

        init<Table: JobTable>(of table: inout Table, at now: Instant) throws(Table.Failure) {
            let limit = PageLimit(jobs: 30, rows: 1)
            var all: [JobRecord] = []
            var last: Job.ID?
            repeat {
                let page = try table.jobs(after: last, limit)
                all += page.records
                last = page.last
            } while last != nil
            counts = [all.count { $0.remembersKey }]
            var position: JobPosition? = .first
            while let after = position {
                let page = try table.keys(after: after, limit)
                all += page.records
                position = page.last
            }
            counts += [all.filter(\.remembersKey).jobCount, table.tally.keys.count]
            for id in loneIDs { lastOfKeys.append(try table.ids(withKeyOf: id)?.upperBound) }
            records = [all.flatMap(\.singles).sorted { $0.job.id < $1.job.id }]
            for record in records[0] {
                payloads.append(try table.contents(record.ids).filter { $0 != nil })
            }
            for id in ids.ids + keyedIDs.ids + loneIDs.sorted() {
                records.append(try table.record(JobSeries(id)).map { [$0] } ?? [])
            }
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
                records.append(try table.deadLetters(in: queue, after: ids[3], limit: 3))
                records.append(
                    try table.unsent(to: member, limit: 999).flatMap(\.singles).sorted {
                        $0.job.id < $1.job.id
                    }
                )
                times.append(try table.nextDue(in: queue, of: member, after: now))
                let (delayed, running) = try table.notDue(in: queue, of: member, at: now)
                counts += [delayed, running, table.tally.bytes]
            }
            records = records.map { $0.flatMap(\.singles) }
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
        let lone = JobSeries(loneIDs[chance.index(below: loneIDs.count)])
        let ids = one(of: ids, keyedIDs, lone)
        let first = chance.index(below: ids.count)
        // A made-up token of another queue leaves a tombstone amid the others.
        let isForeign = chance.index(below: 10) == 0
        var record = record(
            ids[first] + (isForeign ? 1 : 0),
            in: one(of: "p", "q"),
            by: one(of: "a", "b")
        )
        record.job.count = min(ids.count - first, one(of: 1, 1, 2, 5, 20))
        let time = Instant.origin + chance.part(of: .seconds(200)) - .seconds(50)
        record.job.state =
            one(
                of: .waiting(due: time),
                .running(until: time, place: .origin),
                .dead(since: time),
                .done
            )
        if isForeign || record.job.state == .done || one(of: false, false, true) {
            record.endedAt = time
        }
        record.copies = [
            JobRecord.Copy(of: "b", one(of: .lacking, .behind, .current), ownRun: one(of: nil, 4))
        ]
        record.isDamaged = record.endedAt == nil && record.job.count == 1 && one(of: false, true)
        let contents = (first..<first + record.job.count).map { offset in
            JobContent(
                [UInt8](repeating: UInt8(offset), count: chance.index(below: 1_000)),
                attributes: one(of: [:], ["name": "välue"])
            )
        }
        return (record, contents)
    }

    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 2, full: 24))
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
                    let confirmed =
                        (model.records(after: nil, limit: 9)
                        + Self.loneIDs.compactMap { model.all[$0] }).map { known in
                            var record = known
                            record.copies[0].state =
                                chance.index(below: 2) == 0 ? .current : .behind
                            return Change(record, nil)
                        }
                    let changes = confirmed + (0..<8).map { _ in Self.change(&chance) }
                    let writesAll = chance.index(below: 4) == 0
                    let now = Instant.origin + chance.part(of: .seconds(100))
                    let fails = chance.index(below: 4) == 0
                    let result: Void? = try? await store.change { rows throws(JobRows.Failure) in
                        for (record, contents) in changes {
                            try rows.save(record, contents: contents)
                        }
                        try rows.removeTombstones(by: now, limit: 999)
                        if writesAll { try rows.writeAll() }
                        if fails {
                            throw JobRows.Failure(cause: StorageFailure(code: 13, words: ""))
                        }
                    }
                    #expect((result == nil) == fails)
                    if !fails {
                        for (record, contents) in changes { model.save(record, contents: contents) }
                        model.removeTombstones(by: now, limit: 999)
                    }
                    let answers = try await store.change { rows throws(JobRows.Failure) in
                        try Answers(of: &rows, at: now)
                    }
                    #expect(answers == Answers(of: &model, at: now), "seed \(seed)")
                }
                let (review, apart) = try await store.change { rows throws(JobRows.Failure) in
                    try rows.writeAll()
                    let logged = rows.memory.log.rows
                    for row in logged { rows.memory.log.append(row, isContentNew: false) }
                    let apart = logged.count { $0.contents?.size ?? 0 > StoredContents.inlineLimit }
                    return (try rows.nextRemoval(), apart)
                }
                #expect(review ?? .distantFuture <= model.nextRemoval() ?? .distantFuture)
                #expect(
                    try await journal.count("job_payload WHERE number NOT IN (\(Self.used))")
                        == apart
                )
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
                try rows.save(record, contents: [JobContent([1])])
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
                        try rows.save(record, contents: nil)
                    }
                    return records.map(\.job.id)
                }
                sent.append(ids)
            }
            #expect(sent[1].first == 9_000)
            #expect(sent.joined().sorted() == Array(0..<5_000) + [9_000])
        }
    }

    @Test func `jobs that a full member refuses keep no others from being offered`() async throws {
        let folder = try Folder()
        try await folder.once { try await Self.fill(JobStore($0), 0..<5_000) }
        try await folder.once { journal in
            let store = JobStore(journal)
            var offered: Set<Job.ID> = []
            for _ in 0..<12 {
                let ids = try await store.change { rows throws(JobRows.Failure) in
                    try rows.unsent(to: "b", limit: 1_000).map(\.job.id)
                }
                offered.formUnion(ids)
            }
            #expect(offered.count == 5_000)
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
                    try rows.save(record, contents: nil)
                }
                rows.keyLimit = 4
                for _ in 0..<3 { try rows.removeTombstones(by: .origin + .seconds(600), limit: 9) }
                return try rows.records(after: nil, limit: 9).map { $0.job.id & 7 }
            }
            #expect(left == [0, 1, 4, 5])
        }
    }

    @Test func `a page of a walk takes no more work beside ten times as many keys`() async throws {
        try await Folder().once { journal in
            let store = JobStore(journal)
            var steps: [Int] = []
            for numbers: Range<Job.ID> in [0..<300, 300..<3_000] {
                try await store.change { rows throws(JobRows.Failure) in
                    for number in numbers {
                        var record = Self.record(1 << 127 | number << 64)
                        record.job.state = .done
                        record.endedAt = .origin + .seconds(Int(number))
                        try rows.save(record, contents: nil)
                    }
                }
                let count = try await journal.steps {
                    try await store.change { rows throws(JobRows.Failure) in
                        let limit = PageLimit(jobs: 1_000, rows: 10)
                        let jobs = try rows.jobs(after: nil, limit).records
                        let late = JobPosition(turn: .origin + .seconds(2_000), phase: .done, id: 0)
                        let keys = try rows.keys(after: late, limit).records
                        #expect(jobs.isEmpty && keys.count == 10)
                    }
                }
                steps.append(count)
            }
            #expect(steps[1] < 2 * steps[0], "\(steps)")
        }
    }

    @Test func `leasing and finishing a job takes no more work beside a backlog`() async throws {
        let folder = try Folder()
        try await folder.once { journal in
            let store = JobStore(journal)
            let members = ["a": QueueMember(.holding, run: 1), "b": QueueMember(.away, run: 1)]
            let requests = JobReplication(name: "a", run: 1, members: members, at: .origin).requests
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
                        try requests.acknowledge(jobs.map(\.token), in: "q", &rows, at: now)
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

    static let alone = JobReplication(
        name: "a",
        run: 1,
        members: ["a": QueueMember(.holding, run: 1)],
        at: .origin
    ).requests

    private static func add(_ count: Int, to store: JobStore) async throws -> [JobContent] {
        let contents = (0..<count).map { JobContent([UInt8](repeating: UInt8($0), count: 100)) }
        try await store.change { rows throws(JobRows.Failure) in
            try alone.add(contents, from: 0, to: "q", JobOptions(), in: &rows, at: .origin)
        }
        return contents
    }

    private static func lease(_ limit: Int, from rows: inout JobRows) throws(JobRows.Failure)
        -> [JobRequests.Leased]
    {
        try alone.lease(from: "q", limit: limit, for: .seconds(9), to: "w", in: &rows, at: .origin)
    }

    @Test(arguments: [1, 7, 200])
    func `dead letters keep no payload of their neighbours`(limit: Int) async throws {
        try await Folder().once { journal in
            let store = JobStore(journal)
            let contents = try await Self.add(200, to: store)
            #expect(try await journal.count("job") == 1)
            let letters = try await store.change { rows throws(JobRows.Failure) in
                while case let tokens = try Self.lease(limit, from: &rows).map(\.token),
                    !tokens.isEmpty
                {
                    let failed = tokens.filter { ($0.job >> 24) % 10 == 3 }
                    let report = FailureReport(isFinal: true)
                    _ = try Self.alone.release(failed, delay: nil, report, in: &rows, at: .origin)
                    let done = tokens.filter { !failed.contains($0) }
                    try Self.alone.acknowledge(done, in: "q", &rows, at: .origin)
                }
                var letters: [JobContent?] = []
                for record in try rows.deadLetters(in: "q", after: nil, limit: 99) {
                    letters += try rows.contents(record.ids)
                }
                return letters
            }
            #expect(letters == stride(from: 3, to: 200, by: 10).map { contents[$0] })
            #expect(try await journal.count("job_payload") == 0)
            #expect(try await journal.count("job", of: "sum(length(payload))") == 20 * 100)
        }
    }

    /// The bytes are in the start, the two lengths and the checksum of an entry, and in a payload.
    @Test(arguments: [32, 35, 36, 39, 43, 47, 80 + 250])
    func `a flipped bit in a bundle costs one job`(offset: Int) async throws {
        try await Folder().once { journal in
            let store = JobStore(journal)
            var contents = try await Self.add(5, to: store)
            try await journal.perform(
                .writing { journal throws(StorageFailure) in
                    let connection = journal.connection
                    var bytes =
                        try connection.row("SELECT payload FROM job_payload")?.bytes(0) ?? []
                    bytes[offset] ^= 0x10
                    try connection.run("UPDATE job_payload SET payload = ?", [.bytes(bytes)])
                }
            )
            let (leased, bytes) = try await store.change { rows throws(JobRows.Failure) in
                let leased = try Self.lease(5, from: &rows)
                let all = JobSeries(0, count: 5).ids.map {
                    LeaseToken(job: $0, lease: 1, member: "a")
                }
                try Self.alone.acknowledge(all, in: "q", &rows, at: .origin)
                return (leased, rows.tally.bytes)
            }
            contents.remove(at: 2)
            #expect(leased.map(\.content) == contents && bytes == 0)
        }
    }

    /// A zeroed page may begin or end within an entry.
    @Test(arguments: [0..<64, 16..<32, 20..<64, 18..<32, 0..<24])
    func `zeros in a bundle of format 9 do not pass for empty jobs`(zeros: Range<Int>) {
        let sent = ["a", "b", "", ""].map { JobContent(Array($0.utf8)) }
        let ids = JobSeries(0, count: 4)
        var bytes = ContentBundle(sent, of: ids).bytes
        for (index, content) in sent.enumerated() {
            let checksum = withUnsafeBytes(of: content.checksum.bigEndian, Array.init)
            bytes.replaceSubrange(16 * index + 12..<16 * index + 16, with: checksum)
        }
        let part = StoredContents.Part(number: 1, size: 2, offset: 0, total: 4, isSealed: false)
        func read() -> [JobContent?] {
            (0..<4).map { ContentBundle(bytes: bytes).content(at: $0, in: part, of: ids[$0]) }
        }
        #expect(read() == sent)
        for index in zeros { bytes[index] = 0 }
        #expect(read()[1]?.isIntact != true)
        #expect(zip(read(), sent).allSatisfy { $0?.isIntact != true || $0 == $1 })
    }
}
