// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import TestSupport
import Testing

@testable import JobStorage
@testable import Journal

/// Single jobs with a key, on their way through `job_log` to `job_key`.
@Suite(.scoped) struct AppendedJobsTests {
    private static let holder = JobRowsTests.alone

    private static func id(_ number: Int) -> Job.ID {
        var chance = SplitMix64(seed: UInt64(number))
        return 1 << 127 | Job.ID(chance.next()) << 64 | 9 << 40
    }

    @discardableResult
    private static func add(_ numbers: Range<Int>, to store: JobStore) async throws -> Int {
        try await store.change { rows throws(JobRows.Failure) in
            var new = 0
            for number in numbers {
                let content = JobContent(Array("job \(number)".utf8))
                new += try holder.add(
                    [content],
                    from: id(number),
                    to: "q",
                    JobOptions(),
                    in: &rows,
                    at: .origin
                )
            }
            return new
        }
    }

    /// Finishes all jobs, and returns their payloads.
    @discardableResult
    private static func work(at store: JobStore) async throws -> Set<String> {
        try await store.change { rows throws(JobRows.Failure) in
            let jobs = try holder.lease(
                from: "q",
                limit: 1_000,
                for: .seconds(9),
                to: "w",
                in: &rows,
                at: .origin
            )
            try holder.acknowledge(jobs.map(\.token), in: "q", &rows, at: .origin)
            return Set(jobs.map { String(decoding: $0.content.payload, as: UTF8.self) })
        }
    }

    private static func pass(_ time: Duration, at store: JobStore) async throws {
        try await store.change { rows throws(JobRows.Failure) in
            try rows.removeTombstones(by: .origin + time, limit: 9_999)
        }
    }

    @Test func `finished jobs leave no row in the table of ids, and keep their keys for a day`()
        async throws
    {
        let folder = try Folder()
        try await folder.once { journal in
            let store = JobStore(journal)
            for first in stride(from: 0, to: 2_500, by: 50) {
                try await Self.add(first..<first + 50, to: store)
                #expect(try await Self.work(at: store).count == 50)
            }
            #expect(try await journal.count("job") == 0)
            #expect(try await journal.count("job_key") > 2_000)
            #expect(try await journal.count("job_log", of: "max(length(changes))") <= 4_000)
        }
        try await folder.once { journal in
            let store = JobStore(journal)
            #expect(try await Self.add(0..<2_500, to: store) == 0)
            try await Self.pass(.zero, at: store)
            try await Self.pass(JobRecord.keyMemory, at: store)
            #expect(try await journal.count("job_key") == 0)
            #expect(try await Self.add(0..<10, to: store) == 10)
        }
    }

    @Test func `the log keeps neither a backlog nor the payload of a finished job`() async throws {
        try await Folder().once { journal in
            let store = JobStore(journal)
            try await Self.add(0..<600, to: store)
            #expect(try await journal.count("job") > 500)
            #expect(try await Self.work(at: store) == Set((0..<600).map { "job \($0)" }))
            try await Self.pass(.zero, at: store)
            let end = try await store.change { rows throws(JobRows.Failure) in
                try rows.nextRemoval()
            }
            #expect(end == .origin + JobLog.time)
            try await Self.pass(JobLog.time, at: store)
            #expect(try await journal.count("job_log") == 0)
            #expect(try await journal.count("job_key") == 600)
        }
    }

    @Test func `a flipped bit in the log costs one payload, or keeps the journal from opening`()
        async throws
    {
        let folder = try Folder()
        try await folder.once { journal in
            try await Self.add(0..<2, to: JobStore(journal))
            let page = try await journal.perform(
                .reading { journal throws(StorageFailure) in
                    try journal.connection.row("SELECT changes FROM job_log")?.bytes(0) ?? []
                }
            )
            var spared = 0
            for index in page.indices.dropFirst(page.count / 2) {
                var flipped = page
                flipped[index] ^= 0x10
                let payloads = try await Self.payloads(of: flipped, in: journal)
                #expect(payloads == nil || payloads == ["job 0"] || payloads == ["job 0", "job 1"])
                spared += payloads == ["job 0"] ? 1 : 0
            }
            #expect(spared >= "job 1".count)
        }
    }

    /// The intact payloads of a log with this page; `nil` if it is refused.
    private static func payloads(of page: [UInt8], in journal: JournalStore) async throws
        -> [String]?
    {
        try await journal.perform(
            .writing { journal throws(StorageFailure) in
                try journal.connection.run("UPDATE job_log SET changes = ?", [.bytes(page)])
                guard var rows = try? JobRows(journal.connection, memory: nil) else { return nil }
                return (0..<2).flatMap { (try? rows.contents(JobSeries(id($0)))) ?? [] }
                    .compactMap { $0?.isIntact == true ? $0?.payload : nil }
                    .map { String(decoding: $0, as: UTF8.self) }
            }
        )
    }
}
