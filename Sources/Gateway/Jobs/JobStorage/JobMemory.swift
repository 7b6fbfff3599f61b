// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Journal

/// What `JobRows` keeps between transactions; all of it follows from the tables.
///
/// Its size grows with queues, members and remembered keys, but not with waiting jobs.
struct JobMemory: Sendable {
    /// Rows in each of the two halves of the cache.
    private static let cacheLimit: Int = 16_384
    /// Rows that `unwritten` may have, and keys among them.
    ///
    /// Keys are not written again anyway, and each lies on a page of its own. Writing more at once
    /// would hold clients up, and a restart would send them all again.
    private static let unwrittenLimit: (rows: Int, keys: Int) = (16_384, 1_024)
    /// The unsent rows that a start lists; a backlog in the list would delay new changes.
    private static let listedAtStart: Int = 4_096

    var tally = JobTally()
    var unsent: [String: UnsentJobs] = [:]
    var log = JobLog()
    private(set) var keys = KeyIndex()
    /// See `JobPayloads.lastNumber`.
    var lastPayload: Int64
    /// No tombstone is to be looked at earlier; `nil` if the table must be asked.
    var nextReview: Instant?
    /// The ids of one queue that have no row; the jobs of one request lie in one such gap.
    private var gap: Range<Job.ID> = 0..<0
    /// The idempotency keys that this transaction has found without a row in `job`.
    private(set) var absentKeys: Set<UInt64> = []
    /// The latest rows, by their first and last ids; each is read six times within a moment.
    private var newer: [Job.ID: JobRow] = [:]
    private var older: [Job.ID: JobRow] = [:]
    /// The very last, which is also found by the ids within it.
    private var latest: JobRow?
    /// Rows of `job` in which only the news of their copies is not on the disk, by their last id.
    ///
    /// Most are soon written anyway. If the process ends first, their jobs are offered again.
    private(set) var unwritten: [Job.ID: JobRow] = [:]
    /// At least the number of those that remember a key.
    var unwrittenKeys: Int = 0
    /// The changes since the last commit; a cut or a move has changed no sum.
    private var changes: [(former: JobRow?, next: JobRow?, keepsSums: Bool)] = []

    init(lastPayload: Int64) { self.lastPayload = lastPayload }

    /// Reads every row once.
    init(counting connection: Connection) throws(StorageFailure) {
        let last = try connection.row("SELECT ifnull(max(number), 0) FROM job_payload")
        lastPayload = try last?.integer(0) ?? 0
        log = try JobLog(reading: connection)
        var listed: Int = 0
        func count(_ row: JobRow) {
            tally.replace(nil, by: row.entry)
            keys.replace(nil, by: row)
            // A search for these few would read all keys again.
            guard listed < Self.listedAtStart, !row.record.isConfirmed else { return }
            list(row)
            listed += 1
        }
        log.rows.sorted { $0.ids.end < $1.ids.end }.forEach(count)
        let tables: [(place: JobRow.Place, sql: String)] = [
            (.table, JobRow.select + "ORDER BY id"),
            (.keys, "SELECT record, review FROM job_key ORDER BY review, id"),
        ]
        for (place, sql) in tables {
            var previous: (Instant, Job.ID)?
            try connection.scan(sql) { values throws(StorageFailure) in
                let row = try JobRow(values, in: place)
                let order = (place == .keys ? row.position.turn : .origin, row.ids.end)
                // A misplaced block has rows with good checksums, and hides those that were there.
                if let former = exchange(&previous, with: order), former >= order {
                    throw .malformed("the rows of a table of jobs are out of order")
                }
                count(row)
                return true
            }
        }
    }

    var mustWrite: Bool {
        unwritten.count > Self.unwrittenLimit.rows || unwrittenKeys > Self.unwrittenLimit.keys
    }

    /// A row that is found is mostly saved next, so it becomes the `latest`.
    mutating func recent(_ id: Job.ID) -> JobRow? {
        if latest?.ids.contains(id) == true { return latest }
        var found: JobRow? = id.isFirstOfKey ? log[id.key] : nil
        if found?.ids.start != id { found = newer[id] ?? older[id] ?? unwritten[id] }
        guard let row = found else { return nil }
        latest = row
        return row
    }

    func isAbsent(_ id: Job.ID) -> Bool {
        gap.contains(id) && id.isOfSameQueue(as: gap.lowerBound)
    }

    /// Notes that no row has `id`, or a later one of its queue below `end`.
    mutating func noteGap(from id: Job.ID, to end: Job.ID) { gap = id..<max(id, end) }

    mutating func noteAbsence(ofKey key: UInt64) {
        if absentKeys.count < Self.cacheLimit { absentKeys.insert(key) }
    }

    mutating func remember(_ row: JobRow) {
        guard row.place != .log else { return latest = row }
        guard row.isSmall else { return forget(row) }
        if newer.count >= Self.cacheLimit {
            swap(&newer, &older)
            newer.removeAll(keepingCapacity: true)
        }
        latest = row
        newer[row.ids.start] = row
        if row.ids.count > 1 { newer[row.ids.end] = row }
    }

    private mutating func forget(_ row: JobRow) {
        latest = nil
        for id in [row.ids.start, row.ids.end] { (newer[id], older[id]) = (nil, nil) }
    }

    /// Both rows must be of the same jobs.
    ///
    /// - `isWritten`: whether the table has `next`.
    mutating func replace(_ former: JobRow?, by next: JobRow?, isWritten: Bool = true) {
        guard let row = next ?? former else { return }
        changes.append((former, next, false))
        if former?.place == .table, !isWritten || !unwritten.isEmpty {
            unwritten[row.ids.end] = isWritten ? nil : next
            if !isWritten, row.record.remembersKey { unwrittenKeys += 1 }
        }
        guard former !== next else { return }
        locate(former, next)
        tally.replace(former?.entry, by: next?.entry)
        guard let next else { return forget(row) }
        list(next)
        guard former == nil, gap.overlaps(next.ids.start...next.ids.end) else { return }
        let following: Job.ID = next.ids.end &+ JobSeries.step
        gap = isAbsent(following) ? following..<gap.upperBound : 0..<0
    }

    /// Both rows must have the same record.
    mutating func move(_ row: JobRow, to moved: JobRow) {
        changes.append((row, moved, true))
        locate(row, moved)
        latest = nil
        if row.place == .table { unwritten[row.ids.end] = nil }
        if moved.place == .table { remember(moved) } else if row.place == .table { forget(row) }
    }

    /// Notes where the jobs of a row are now.
    private mutating func locate(_ former: JobRow?, _ next: JobRow?) {
        log.replace(former, by: next)
        keys.replace(former, by: next)
        guard let next, next.place != .log else { return }
        if let review = next.review, review < nextReview ?? review { nextReview = review }
        if next.place == .table, former?.place != .table, next.ids.start.hasKey {
            absentKeys.remove(next.ids.start.key)
        }
    }

    /// Replaces a row by its parts, which the caller must all write.
    mutating func cut(_ row: JobRow, into parts: [JobRow]) {
        changes.append((row, nil, true))
        unwritten[row.ids.end] = nil
        for part in parts {
            changes.append((nil, part, true))
            list(part)
        }
    }

    private mutating func list(_ row: JobRow) {
        remember(row)
        for copy in row.record.copies where row.record.isUnsent(copy) {
            unsent[copy.member, default: UnsentJobs()].add(row.ids.start, isNew: copy.ownRun == nil)
        }
    }

    mutating func commit() {
        changes = []
        log.commit()
        absentKeys.removeAll(keepingCapacity: true)
        for member in unsent.keys.filter({ tally.unsent[$0] == nil }) { unsent[member] = nil }
    }

    mutating func rollBack() {
        for (former, next, keepsSums) in changes.reversed() {
            if !keepsSums { tally.replace(next?.entry, by: former?.entry) }
            locate(next, former)
            guard let id = (next ?? former)?.ids.end else { continue }
            unwritten[id] = former?.place == .table ? former : nil
        }
        log.rollBack()
        changes = []
        gap = 0..<0
        absentKeys = []
        nextReview = nil
        newer = [:]
        older = [:]
        latest = nil
    }
}
