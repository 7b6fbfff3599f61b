// SPDX-License-Identifier: Apache-2.0

import DequeModule
import JobQueue

/// What `JobRows` keeps between transactions; all of it follows from the tables.
///
/// Its size grows with queues and members, but not with jobs.
struct JobMemory: Sendable {
    /// Rows in each of the two halves of the cache.
    private static let cacheLimit: Int = 16_384

    var tally = JobTally()
    var unsent: [String: UnsentJobs] = [:]
    private var lastPayload: Int64
    /// Ids that have no row; the jobs of one request lie in one such gap.
    var gap: Range<Job.ID> = 0..<0
    /// The latest rows; a job is read six times within a moment.
    private var newer: [Job.ID: JobRow] = [:]
    private var older: [Job.ID: JobRow] = [:]
    /// Rows in which only the news of their copies is not on the disk yet.
    ///
    /// Most are soon written anyway. If the process ends first, their jobs are offered again.
    private(set) var unwritten: [Job.ID: JobRow] = [:]
    /// The changes since the last commit.
    private var changes: [(former: JobRow?, next: JobRow?)] = []

    init(lastPayload: Int64) { self.lastPayload = lastPayload }

    func recent(_ id: Job.ID) -> JobRow? { newer[id] ?? older[id] ?? unwritten[id] }

    mutating func remember(_ row: JobRow) {
        guard row.isSmall else {
            newer[row.record.job.id] = nil
            older[row.record.job.id] = nil
            return
        }
        if newer.count >= Self.cacheLimit {
            swap(&newer, &older)
            newer.removeAll(keepingCapacity: true)
        }
        newer[row.record.job.id] = row
    }

    mutating func takePayloadNumber() -> Int64 {
        lastPayload += 1
        return lastPayload
    }

    /// - `isWritten`: whether the table has `next`.
    mutating func replace(_ former: JobRow?, by next: JobRow?, isWritten: Bool = true) {
        guard let id = (next ?? former)?.record.job.id else { return }
        changes.append((former, next))
        if !isWritten || !unwritten.isEmpty { unwritten[id] = isWritten ? nil : next }
        guard former !== next else { return }
        tally.replace(former?.entry, by: next?.entry)
        guard let next else {
            newer[id] = nil
            older[id] = nil
            return
        }
        remember(next)
        if gap.contains(id) { gap = id + 1..<gap.upperBound }
        for copy in next.record.copies where next.record.isUnsent(copy) {
            unsent[copy.member, default: UnsentJobs()].add(id, isNew: copy.ownRun == nil)
        }
    }

    mutating func commit() {
        changes = []
        for member in unsent.keys.filter({ tally.unsent[$0] == nil }) { unsent[member] = nil }
    }

    mutating func rollBack() {
        for (former, next) in changes.reversed() {
            tally.replace(next?.entry, by: former?.entry)
            if let id = (next ?? former)?.record.job.id { unwritten[id] = former }
        }
        changes = []
        gap = 0..<0
        newer = [:]
        older = [:]
    }
}

/// The jobs that may have to be sent to one member, in the order in which they should be.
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

    mutating func add(_ id: Job.ID, isNew: Bool = false) {
        guard (isNew ? new.count : changed.count) < Self.limit, listed.insert(id).inserted else {
            return
        }
        if isNew { new.append(id) } else { changed.append(id) }
    }

    mutating func takeFirst() -> Job.ID? {
        (new.popFirst() ?? changed.popFirst()).flatMap { listed.remove($0) }
    }
}
