// SPDX-License-Identifier: Apache-2.0

import DequeModule
import JobQueue

/// A row of the table `job`.
struct JobRow: Sendable {
    let record: JobRecord
    /// Bytes of the payload.
    let size: Int
    /// The number of the payload's row; `nil` in a tombstone.
    let payload: Int64?

    var entry: JobTally.Entry { (record, size) }
}

/// What `JobRows` keeps between transactions; all of it follows from the tables.
///
/// Its size grows with queues and members, but not with jobs.
struct JobMemory: Sendable {
    /// Rows in each of the two halves of the cache.
    private static let cacheLimit: Int = 4_096

    var tally = JobTally()
    var unsent: [String: UnsentJobs] = [:]
    private var lastPayload: Int64
    /// The latest rows; `nil` for an id that has none. A job is read six times within a moment.
    private var newer: [Job.ID: JobRow?] = [:]
    private var older: [Job.ID: JobRow?] = [:]
    /// The changes since the last commit.
    private var changes: [(former: JobRow?, next: JobRow?)] = []

    init(lastPayload: Int64) { self.lastPayload = lastPayload }

    func recent(_ id: Job.ID) -> JobRow?? { newer[id] ?? older[id] }

    mutating func remember(_ row: JobRow?, as id: Job.ID) {
        if newer.count >= Self.cacheLimit {
            swap(&newer, &older)
            newer.removeAll(keepingCapacity: true)
        }
        newer.updateValue(row, forKey: id)
    }

    mutating func takePayloadNumber() -> Int64 {
        lastPayload += 1
        return lastPayload
    }

    mutating func replace(_ former: JobRow?, by next: JobRow?) {
        guard let id = (next ?? former)?.record.job.id else { return }
        changes.append((former, next))
        tally.replace(former?.entry, by: next?.entry)
        if next != nil || recent(id) != nil { remember(next, as: id) }
        for copy in next?.record.copies ?? [] where copy.state != .current {
            unsent[copy.member, default: UnsentJobs()].add(id, isNew: copy.ownRun == nil)
        }
    }

    mutating func commit() {
        changes = []
        for member in unsent.keys.filter({ tally.unsent[$0] == nil }) { unsent[member] = nil }
    }

    mutating func rollBack() {
        for change in changes.reversed() {
            tally.replace(change.next?.entry, by: change.former?.entry)
        }
        changes = []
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
