// SPDX-License-Identifier: Apache-2.0

import Determinism
package import JobQueue
import Journal

/// The queries that walk through a range of the rows, a page at a time.
extension JobRows {
    /// The keys that a page passes over for each of its rows; that takes about as long.
    private static let keysOfRow: Int = 16

    /// The records that end above an id, in that order, except those of `job_key`.
    ///
    /// The last one may exceed the limit.
    func records(after id: Job.ID?, limit: Int) throws(Failure) -> [JobRecord] {
        let stored: [JobRow] = try rows("WHERE id > ? ORDER BY id", [.id(id)], jobs: limit)
        let logged: [JobRow] = memory.log.rows.filter { $0.ids.end > id ?? 0 }
        return PageLimit(jobs: limit, rows: limit).page(of: stored, and: logged, by: \.ids.end)
            .map(\.record)
    }

    package func jobs(after id: Job.ID?, _ limit: PageLimit) throws(Failure) -> JobPage<Job.ID> {
        var bound: Job.ID?
        if tally.keys.count > 0 {
            bound = try firstID(
                "SELECT id FROM job WHERE id > ? ORDER BY id LIMIT 1 OFFSET ?",
                [.id(id), .count(Self.keysOfRow * limit.rows)]
            )
        }
        let stored: [JobRow] = try rows(
            "WHERE id > ? AND id <= ? AND (state < 3 OR id < x'80') ORDER BY id LIMIT ?",
            [.id(id), .id(bound ?? .max), .count(limit.rows)],
            jobs: limit.jobs
        )
        let logged: [JobRow] = memory.log.scheduled.values.map(\.row).filter {
            $0.ids.end > id ?? 0 && $0.ids.end <= bound ?? .max
        }
        let page: [JobRecord] = limit.page(of: stored, and: logged, by: \.ids.end).map(\.record)
        return (page, limit.isReached(by: page) ? page.last?.ids.end : bound)
    }

    /// A row is reviewed when its key ends, or later.
    package func keys(after position: JobPosition, _ limit: PageLimit) throws(Failure)
        -> JobPage<JobPosition>
    {
        let stored: [JobRow] = try tombstones(after: position, jobs: limit.jobs, rows: limit.rows)
        let logged: [JobRow] = memory.log.finished.values.filter {
            ($0.position.turn, $0.ids.end) > (position.turn, position.id)
        }
        let page: [JobRow] = limit.page(of: stored, and: logged, by: \.position)
        let records: [JobRecord] = page.map(\.record)
        let next: JobPosition? = limit.isReached(by: records) ? page.last?.position : nil
        return (records.filter(\.remembersKey), next)
    }

    /// Those that are not in the log, in the order of their reviews.
    func tombstones(
        after position: JobPosition,
        until end: Instant = .distantFuture,
        jobs: Int,
        rows: Int = .max
    ) throws(Failure) -> [JobRow] {
        try values(
            """
            SELECT record, review, id, FALSE FROM job INDEXED BY job_review
                WHERE (review, id) > (?1, ?2) AND review <= ?3
            UNION ALL SELECT record, review, id, TRUE FROM job_key
                WHERE (review, id) > (?1, ?2) AND review <= ?3
            ORDER BY review, id LIMIT ?4
            """,
            [.instant(position.turn), .id(position.id), .instant(end), .count(rows)],
            jobs: jobs
        ) { found throws(StorageFailure) in
            let row = try JobRow(found, in: found.integer(3) == 0 ? .table : .keys)
            return (memory.unwritten[row.ids.end] ?? row, row.ids.count)
        }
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
        let appended: Job.ID? = try appendedRow(withKeyOf: id)?.ids.start
        guard let last = try lastID(withKeyOf: id) else { return appended.map { $0...$0 } }
        let first: Job.ID? = try firstID(
            "SELECT id FROM job WHERE id >= ? ORDER BY id",
            [.id(id.idsOfKey.lowerBound)]
        )
        return min(first ?? last, appended ?? last)...max(last, appended ?? last)
    }

    /// Looks only at the table `job`.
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
    /// Merges rows of the log into a page that is in this order.
    fileprivate func page(
        of stored: [JobRow],
        and logged: [JobRow],
        by order: (JobRow) -> some Comparable
    ) -> [JobRow] {
        guard !logged.isEmpty else { return stored }
        var left: Int = jobs
        return (stored + logged).sorted { order($0) < order($1) }.prefix(rows).filter { row in
            defer { left -= row.ids.count }
            return left > 0
        }
    }

    fileprivate func isReached(by page: [JobRecord]) -> Bool {
        page.count >= rows || page.jobCount >= jobs
    }
}
