// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import JobQueue

/// What `JobRows` keeps between transactions; all of it follows from the tables.
///
/// Its size grows with queues and members, but not with jobs.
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
    /// See `JobPayloads.lastNumber`.
    var lastPayload: Int64
    /// No tombstone is to be looked at earlier; `nil` if the table must be asked.
    var nextReview: Instant?
    /// The ids of one queue that have no row; the jobs of one request lie in one such gap.
    private var gap: Range<Job.ID> = 0..<0
    /// The idempotency keys that this transaction has found without a row.
    private(set) var absentKeys: Set<UInt64> = []
    /// The latest rows, by their first and last ids; each is read six times within a moment.
    private var newer: [Job.ID: JobRow] = [:]
    private var older: [Job.ID: JobRow] = [:]
    /// The very last, which is also found by the ids within it.
    private var latest: JobRow?
    /// Rows in which only the news of their copies is not on the disk yet, by their last id.
    ///
    /// Most are soon written anyway. If the process ends first, their jobs are offered again.
    private(set) var unwritten: [Job.ID: JobRow] = [:]
    /// At least the number of those that remember a key.
    var unwrittenKeys: Int = 0
    /// The changes since the last commit; a cut has changed no sum.
    private var changes: [(former: JobRow?, next: JobRow?, isCut: Bool)] = []

    init(lastPayload: Int64) { self.lastPayload = lastPayload }

    /// Reads every row once.
    init(counting connection: Connection) throws(StorageFailure) {
        let last = try connection.row("SELECT ifnull(max(number), 0) FROM job_payload")
        lastPayload = try last?.integer(0) ?? 0
        var previous: Job.ID?
        var listed: Int = 0
        try connection.scan(JobRow.select + "ORDER BY id") { values throws(StorageFailure) in
            let row = try JobRow(values)
            // A misplaced block has rows with good checksums, and hides those that were there.
            if let former = exchange(&previous, with: row.ids.end), former >= row.ids.end {
                throw .malformed("the rows of the table job are out of order")
            }
            tally.replace(nil, by: row.entry)
            // A search for these few would read all keys again.
            if listed < Self.listedAtStart, !row.record.isConfirmed {
                list(row)
                listed += 1
            }
            return true
        }
    }

    var mustWrite: Bool {
        unwritten.count > Self.unwrittenLimit.rows || unwrittenKeys > Self.unwrittenLimit.keys
    }

    /// A row that is found is mostly saved next, so it becomes the `latest`.
    mutating func recent(_ id: Job.ID) -> JobRow? {
        if latest?.ids.contains(id) == true { return latest }
        guard let row = newer[id] ?? older[id] ?? unwritten[id] else { return nil }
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
        if !isWritten || !unwritten.isEmpty { unwritten[row.ids.end] = isWritten ? nil : next }
        guard former !== next else { return }
        if !isWritten, row.record.remembersKey { unwrittenKeys += 1 }
        if former == nil, row.ids.start.hasKey { absentKeys.remove(row.ids.start.key) }
        if let review = next?.review, review < nextReview ?? review { nextReview = review }
        tally.replace(former?.entry, by: next?.entry)
        guard let next else { return forget(row) }
        list(next)
        guard former == nil, gap.overlaps(next.ids.start...next.ids.end) else { return }
        let following: Job.ID = next.ids.end &+ JobSeries.step
        gap = isAbsent(following) ? following..<gap.upperBound : 0..<0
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
        absentKeys.removeAll(keepingCapacity: true)
        for member in unsent.keys.filter({ tally.unsent[$0] == nil }) { unsent[member] = nil }
    }

    mutating func rollBack() {
        for (former, next, isCut) in changes.reversed() {
            if !isCut { tally.replace(next?.entry, by: former?.entry) }
            if let id = (next ?? former)?.ids.end { unwritten[id] = former }
        }
        changes = []
        gap = 0..<0
        absentKeys = []
        nextReview = nil
        newer = [:]
        older = [:]
        latest = nil
    }
}

/// The first ids of the rows that may have to be sent to one member, in the order of sending.
///
/// It spares the table an index that each change would write twice. It may list jobs that are sent,
/// and lack others; `JobRows` then searches the table.
struct UnsentJobs: Sendable {
    private static let limit: Int = 30_000

    /// The id up to which the table has been searched.
    var searched: Job.ID?
    /// Those whose sender waits.
    private var new: Deque<Job.ID> = []
    private var changed: Deque<Job.ID> = []
    private var listed: Set<Job.ID> = []
    /// The number of all unsent jobs at the last call.
    private var backlog: Int = 0

    mutating func add(_ id: Job.ID, isNew: Bool = false) {
        guard (isNew ? new.count : changed.count) < Self.limit, listed.insert(id).inserted else {
            return
        }
        if isNew { new.append(id) } else { changed.append(id) }
    }

    /// Lists the records of a call again, since they stay unsent until the member has answered.
    ///
    /// Those that a full member keeps refusing are left to the search. They would fill every call,
    /// and the search would never reach the rows that are not listed.
    mutating func keep(_ sent: [JobRecord], for member: String, of backlog: Int) {
        let count: Int = sent.reduce(0) { $0 + $1.ids.count }
        let isStuck: Bool = exchange(&self.backlog, with: backlog) == backlog && backlog > count
        for record in sent {
            let isRefused: Bool =
                isStuck && record.copies.contains { $0.member == member && $0.isKnownToLack }
            if !isRefused { add(record.ids.start) }
        }
    }

    mutating func putBack(_ id: Job.ID) { if listed.insert(id).inserted { new.prepend(id) } }

    mutating func takeFirst() -> Job.ID? {
        (new.popFirst() ?? changed.popFirst()).flatMap { listed.remove($0) }
    }
}
