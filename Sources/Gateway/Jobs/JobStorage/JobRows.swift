// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue
import Journal

/// The jobs of queues as one transaction sees them; `JobStore` lends it.
package struct JobRows: JobTable {
    /// SQLite's error; it ends the transaction.
    package struct Failure: Error {
        let cause: StorageFailure
    }

    /// Jobs that one search for unsent records reads.
    private static let searchLimit: Int = 4_000

    let connection: Connection
    private let earlierChanges: Int
    private var payloads: JobPayloads
    var memory: JobMemory
    /// Finished jobs whose idempotency key is remembered; beyond, the oldest are forgotten early.
    var keyLimit: Int = 1_000_000
    var spare = SpareRoom()

    /// Counts the stored jobs if `memory` is `nil`.
    init(_ connection: Connection, memory: consuming JobMemory?) throws(StorageFailure) {
        self.connection = connection
        earlierChanges = connection.totalChanges
        let known: JobMemory =
            if let kept = memory.take() { kept } else { try JobMemory(counting: connection) }
        payloads = JobPayloads(connection, lastNumber: known.lastPayload)
        self.memory = known
    }

    package var tally: JobTally {
        _read { yield memory.tally }
        _modify { yield &memory.tally }
    }

    /// Whether the commit must write a row.
    package var hasChanges: Bool {
        connection.totalChanges > earlierChanges || !memory.log.pages.isEmpty
    }

    // MARK: Reading

    package mutating func record(_ ids: JobSeries) throws(Failure) -> JobRecord? {
        guard let row = try row(ids.start) else { return nil }
        let first: Int = row.ids.offset(above: ids.start) - 1
        return row.record.part(first..<min(row.ids.count, first + ids.count))
    }

    /// The row that has a job.
    ///
    /// A made-up token of another queue can leave a tombstone amid a series, which is passed over.
    mutating func row(_ id: Job.ID) throws(Failure) -> JobRow? {
        guard !memory.isAbsent(id) else { return nil }
        if let known = memory.recent(id) { return known }
        // No gap may reach an appended row.
        var gapLimit: Job.ID = 1 << 127
        if id.hasKey {
            let appended: JobRow? = try appendedRow(withKeyOf: id)
            if appended?.ids.start == id { return appended }
            gapLimit =
                appended.flatMap { $0.ids.start > id ? $0.ids.start : nil }
                ?? id.idsOfKey.upperBound
            // The query below would decode the row of another key.
            guard try lastID(withKeyOf: id) != nil else {
                memory.noteGap(from: id, to: gapLimit)
                return nil
            }
        }
        let reach: Job.ID = JobSeries.step * Job.ID(JobSeries.limit)
        let next: JobRow? = try rows(
            "WHERE id >= ?1 AND (substr(id, 14) = substr(?1, 14) OR id > ?2) ORDER BY id",
            [.id(id), .id(min(id, .max - reach) + reach)],
            jobs: 1
        ).first
        guard let next, next.ids.contains(id) else {
            let isOwn: Bool = next?.ids.end.isOfSameQueue(as: id) == true
            let end: Job.ID = next.map { isOwn ? $0.ids.start : $0.ids.end - reach } ?? .max
            memory.noteGap(from: id, to: min(end, gapLimit))
            return nil
        }
        memory.remember(next)
        return next
    }

    package mutating func contents(_ ids: JobSeries) throws(Failure) -> [JobContent?] {
        guard let row = try row(ids.start), let stored = row.contents else { return [] }
        return try withPayloads { payloads throws(StorageFailure) in
            try payloads.read(row.ids.offsets(of: ids), of: row.ids, from: stored)
        }
    }

    package mutating func unsent(to member: String, limit: Int) throws(Failure) -> [JobRecord] {
        let wanted: Int = min(limit, tally.unsent[member] ?? 0)
        guard wanted > 0 else { return [] }
        var unsent = memory.unsent.removeValue(forKey: member) ?? UnsentJobs()
        defer { memory.unsent[member] = unsent }
        var found: [JobRecord] = []
        var count: Int = 0
        while count < wanted, let id = unsent.takeFirst() {
            guard let row = try row(id), row.ids.start == id, row.record.isUnsent(to: member)
            else { continue }
            found.append(row.record)
            count += row.ids.count
        }
        if count < wanted {
            let page = try records(after: unsent.searched, limit: Self.searchLimit)
            unsent.searched = page.jobCount < Self.searchLimit ? nil : page.last?.ids.end
            let taken = Set<Job.ID>(found.map(\.ids.start))
            for record in page
            where record.isUnsent(to: member) && !taken.contains(record.ids.start) {
                guard count < wanted else {
                    unsent.add(record.ids.start)
                    continue
                }
                found.append(record)
                count += record.ids.count
            }
        }
        // A series that does not fit goes first next time, instead of being cut.
        if count > limit, found.count > 1 { unsent.putBack(found.removeLast().job.id) }
        unsent.keep(found, for: member, of: tally.unsent[member] ?? 0)
        return found.prefix(jobs: limit)
    }

    package mutating func nextRemoval() throws(Failure) -> Instant? {
        if memory.nextReview == nil {
            let first: JobRow? = try tombstones(after: .first, jobs: 1).first
            memory.nextReview = first?.review ?? .distantFuture
        }
        let next: Instant = min(
            memory.nextReview ?? .distantFuture,
            memory.log.end ?? .distantFuture
        )
        return next == .distantFuture ? nil : next
    }

    // MARK: Writing

    package mutating func save(_ record: JobRecord, contents: [JobContent]?) throws(Failure) {
        let all: JobSeries = record.ids
        if all.count == 1 {
            try save(record, contents, over: try row(all.start))
        } else {
            for (ids, known) in try parts(of: all) {
                let offsets: Range<Int> = all.offsets(of: ids)
                let former: JobRow? = known == nil ? nil : try row(ids.start)
                try save(record.part(offsets), contents.map { Array($0[offsets]) }, over: former)
            }
        }
        if memory.mustWrite { try writeAll() }
        if memory.log.isFull { try emptyLog() }
    }

    /// - `former`: the row that has all these jobs; `nil` if they are new.
    private mutating func save(_ given: JobRecord, _ own: [JobContent]?, over former: JobRow?)
        throws(Failure)
    {
        var part: JobRecord = given
        let ids: JobSeries = part.ids
        let known: JobRecord? = former.map { $0.record.part($0.ids.offsets(of: ids)) }
        guard part != known else { return }
        if former?.place == .log, !JobLog.takes(part) {
            try emptyLog()
            return try save(part, own, over: try row(ids.start))
        }
        if part.errorBytes > 0 { spare.fitErrors(of: &part, after: known) }
        guard let former else {
            try write(part, own, over: nil, stored: nil)
            return
        }
        guard former.ids != ids || !former.mayWait(for: part) else {
            let next = JobRow(part, former.contents, review: former.review, in: former.place)
            return memory.replace(former, by: next, isWritten: false)
        }
        var isNeeded: Bool = false
        for piece in try cut(ids, outOf: former) {
            let keeps: Bool = try write(
                piece.ids == ids ? part : piece.record,
                piece.ids == ids ? own : nil,
                over: piece,
                stored: piece.ids.end == former.ids.end ? former : nil
            )
            isNeeded = isNeeded || keeps
        }
        guard !isNeeded, let stored = former.contents else { return }
        try withPayloads { payloads throws(StorageFailure) in
            try payloads.release(stored, of: former.ids)
        }
    }

    /// Returns the part with `ids`, and those before and behind it; all must be written.
    private mutating func cut(_ ids: JobSeries, outOf row: JobRow) throws(Failure) -> [JobRow] {
        guard ids != row.ids else { return [row] }
        let middle: Range<Int> = row.ids.offsets(of: ids)
        let ranges: [Range<Int>] = [
            0..<middle.lowerBound, middle, middle.upperBound..<row.ids.count,
        ]
        .filter { !$0.isEmpty }
        let contents: [StoredContents?] = try withPayloads { payloads throws(StorageFailure) in
            try payloads.cut(row.contents, into: ranges)
        }
        let parts: [JobRow] = zip(ranges, contents).map {
            JobRow(row.record.part($0), $1, review: row.review)
        }
        memory.cut(row, into: parts)
        return parts
    }

    /// Returns whether the jobs have kept the contents of `former`.
    ///
    /// - `stored`: the disk's row with the record's last id.
    @discardableResult
    private mutating func write(
        _ record: JobRecord,
        _ given: [JobContent]?,
        over former: JobRow?,
        stored: JobRow?
    ) throws(Failure) -> Bool {
        let old: StoredContents? = former?.contents
        let mayCopy: Bool = old?.size ?? 0 <= spare.bytes
        let new: StoredContents? = try withPayloads { payloads throws(StorageFailure) in
            guard record.endedAt == nil else { return nil }
            guard let old, given == nil || former?.record.isDamaged == false else {
                let contents: [JobContent] = given ?? record.ids.ids.map { _ in JobContent([]) }
                return try payloads.store(contents, of: record.ids)
            }
            let hasDied: Bool = record.job.phase == .dead && former?.record.job.phase != .dead
            return mayCopy ? try payloads.separate(old, of: record, hasDied: hasDied) : nil
        }
        spare.bytes -= new?.size ?? 0
        let row = JobRow(
            record,
            record.endedAt == nil ? new ?? old : nil,
            review: record.earliestRemoval,
            in: place(of: record, after: former)
        )
        let keeps: Bool = record.endedAt == nil && new == nil
        try put(row, over: stored, keepsContents: keeps && stored === former)
        memory.replace(former, by: row)
        return keeps
    }

    package mutating func removeTombstones(by now: Instant, limit: Int) throws(Failure) {
        if memory.log.end == nil, !memory.log.isEmpty { memory.log.end = now + JobLog.time }
        if memory.log.end ?? .distantFuture <= now { try emptyLog() }
        guard memory.nextReview ?? now <= now || tally.keys.count > keyLimit else { return }
        memory.nextReview = nil
        for row in try tombstones(after: .first, until: now, jobs: limit) {
            if row.record.removal ?? now > now { try postpone(row) } else { try delete(row) }
        }
        guard tally.keys.count > keyLimit else { return }
        // The tombstones of the last minutes still guard against late calls.
        for row in try tombstones(
            after: JobPosition(turn: now + .seconds(120), phase: .done, id: .max),
            until: now + JobRecord.keyMemory,
            jobs: min(tally.keys.count - keyLimit, limit)
        ) {
            if !row.record.isConfirmed {
                // A replica that is away would run the job again.
                if row.review != row.record.removal { try postpone(row) }
            } else if tally.keys.count - row.ids.count >= keyLimit {
                try delete(row)
            }
        }
    }

    private mutating func postpone(_ former: JobRow) throws(Failure) {
        let row = JobRow(former.record, nil, review: former.record.removal, in: former.place)
        try put(row, over: former)
        memory.replace(former, by: row)
    }

    private mutating func delete(_ row: JobRow) throws(Failure) {
        try erase(row)
        memory.replace(row, by: nil)
    }

    // MARK: Statements

    func rows(_ condition: String, _ parameters: [StoredValue], jobs: Int) throws(Failure)
        -> [JobRow]
    {
        try values(JobRow.select + condition, parameters, jobs: jobs) {
            found throws(StorageFailure) in
            let row = try JobRow(found)
            return (memory.unwritten[row.ids.end] ?? row, row.ids.count)
        }
    }

    func time(_ sql: String, _ parameters: [StoredValue]) throws(Failure) -> Instant? {
        try values(sql, parameters, jobs: 1) { row throws(StorageFailure) in (try row.integer(0), 1)
        }
        .first.map(Instant.init)
    }

    /// Reads rows until the sum of their jobs reaches `jobs`.
    func values<Value>(
        _ sql: String,
        _ parameters: [StoredValue],
        jobs: Int,
        _ read: (CurrentRow) throws(StorageFailure) -> (Value, jobs: Int)
    ) throws(Failure) -> [Value] {
        var values: [Value] = []
        var left: Int = jobs
        guard left > 0 else { return [] }
        do {
            try connection.scan(sql, parameters) { row throws(StorageFailure) in
                let (value, count) = try read(row)
                values.append(value)
                left -= max(1, min(count, left))
                return left > 0
            }
        } catch {
            throw Failure(cause: error)
        }
        return values
    }

    private mutating func withPayloads<Value>(
        _ body: (inout JobPayloads) throws(StorageFailure) -> Value
    ) throws(Failure) -> Value {
        defer { memory.lastPayload = payloads.lastNumber }
        do { return try body(&payloads) } catch { throw Failure(cause: error) }
    }
}
