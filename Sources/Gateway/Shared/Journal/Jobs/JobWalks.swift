// SPDX-License-Identifier: Apache-2.0

import Determinism
package import JobQueue

/// The queries that walk through a range of the table `job`, a page at a time.
extension JobRows {
    /// The keys that a page passes over for each of its rows; that takes about as long.
    private static let keysOfRow: Int = 16

    /// The records that end above an id, in that order; the last one may exceed the limit.
    func records(after id: Job.ID?, limit: Int) throws(Failure) -> [JobRecord] {
        try rows("WHERE id > ? ORDER BY id", [.id(id)], jobs: limit).map(\.record)
    }

    package func jobs(after id: Job.ID?, _ limit: PageLimit) throws(Failure) -> JobPage<Job.ID> {
        var bound: Job.ID?
        if tally.keys.count > 0 {
            bound = try firstID(
                "SELECT id FROM job WHERE id > ? ORDER BY id LIMIT 1 OFFSET ?",
                [.id(id), .count(Self.keysOfRow * limit.rows)]
            )
        }
        let page: [JobRecord] = try rows(
            "WHERE id > ? AND id <= ? AND (state < 3 OR id < x'80') ORDER BY id LIMIT ?",
            [.id(id), .id(bound ?? .max), .count(limit.rows)],
            jobs: limit.jobs
        ).map(\.record)
        return (page, limit.isReached(by: page) ? page.last?.ids.end : bound)
    }

    /// A row is reviewed when its key ends, or later.
    package func keys(after position: JobPosition, _ limit: PageLimit) throws(Failure)
        -> JobPage<JobPosition>
    {
        let page: [JobRow] = try rows(
            "INDEXED BY job_review WHERE review IS NOT NULL AND (review, id) > (?, ?) "
                + "ORDER BY review, id LIMIT ?",
            [.instant(position.turn), .id(position.id), .count(limit.rows)],
            jobs: limit.jobs
        )
        let records: [JobRecord] = page.map(\.record)
        var next: JobPosition?
        if limit.isReached(by: records), let last = page.last, let review = last.review {
            next = JobPosition(turn: review, phase: .done, id: last.ids.end)
        }
        return (records.filter(\.remembersKey), next)
    }

    package mutating func deadLetters(in queue: String, after id: Job.ID?, limit: Int)
        throws(Failure) -> [JobRecord]
    {
        try rows(
            "INDEXED BY job_dead WHERE queue = ? AND state = 2 AND review IS NULL AND id > ? "
                + "ORDER BY id",
            [.name(queue), .id(id)],
            jobs: limit + JobSeries.limit - 1
        )
        .compactMap { $0.record.suffix(from: id.map($0.ids.offset(above:)) ?? 0) }
        .prefix(jobs: limit)
    }

    package mutating func ids(withKeyOf id: Job.ID) throws(Failure) -> ClosedRange<Job.ID>? {
        guard let last = try lastID(withKeyOf: id) else { return nil }
        let first: Job.ID? = try firstID(
            "SELECT id FROM job WHERE id >= ? ORDER BY id",
            [.id(id.idsOfKey.lowerBound)]
        )
        return min(first ?? last, last)...last
    }

    mutating func lastID(withKeyOf id: Job.ID) throws(Failure) -> Job.ID? {
        guard !memory.absentKeys.contains(id.key) else { return nil }
        let last: Job.ID? = try firstID(
            "SELECT id FROM job WHERE id BETWEEN ? AND ? ORDER BY id DESC",
            [.id(id.idsOfKey.lowerBound), .id(id.idsOfKey.upperBound)]
        )
        if last == nil { memory.noteAbsence(ofKey: id.key) }
        return last
    }

    private func firstID(_ sql: String, _ parameters: [StoredValue])
        throws(Failure) -> Job.ID?
    {
        try values(sql, parameters, jobs: 1) {
            row throws(StorageFailure) in (try row.id(0), 1)
        }
        .first
    }
}

extension PageLimit {
    fileprivate func isReached(by page: [JobRecord]) -> Bool {
        page.count >= rows || page.jobCount >= jobs
    }
}
