// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue

/// The jobs of queues as one transaction sees them; `JobStore` lends it.
package struct JobRows: JobTable {
    /// SQLite's error; it ends the transaction.
    package struct Failure: Error {
        let cause: StorageFailure
    }

    /// Rows that `JobMemory.unwritten` may have.
    private static let unwrittenLimit: Int = 16_384
    /// Rows that one search for unsent records reads.
    private static let searchLimit: Int = 4_000

    private let connection: Connection
    var memory: JobMemory
    /// Finished jobs whose idempotency key is remembered; beyond, the oldest are forgotten early.
    var keyLimit: Int = 1_000_000

    /// Counts the stored jobs if `memory` is `nil`.
    init(_ connection: Connection, memory: consuming JobMemory?) throws(StorageFailure) {
        self.connection = connection
        if let memory {
            self.memory = memory
            return
        }
        let last = try connection.row("SELECT ifnull(max(number), 0) FROM job_payload")
        var counted = JobMemory(lastPayload: try last?.integer(0) ?? 0)
        try connection.scan(JobRow.select) { row throws(StorageFailure) in
            counted.tally.replace(nil, by: try JobRow(row).entry)
            return true
        }
        self.memory = counted
    }

    package var tally: JobTally {
        get { memory.tally }
        _modify { yield &memory.tally }
    }

    // MARK: Reading

    package mutating func record(_ id: Job.ID) throws(Failure) -> JobRecord? { try row(id)?.record }

    private mutating func row(_ id: Job.ID) throws(Failure) -> JobRow? {
        guard !memory.gap.contains(id) else { return nil }
        if let known = memory.recent(id) { return known }
        let next = try rows("WHERE id >= ? ORDER BY id LIMIT 1", [.id(id)]).first
        guard let next, next.record.job.id == id else {
            memory.gap = id..<(next?.record.job.id ?? .max)
            return nil
        }
        memory.remember(next)
        return next
    }

    package func content(_ id: Job.ID) throws(Failure) -> JobContent? {
        let row =
            if let known = memory.recent(id) { known } else {
                try rows("WHERE id = ?", [.id(id)]).first
            }
        guard let content = row?.content else { return nil }
        switch content.place {
        case .inline(let bytes): return content.whole(bytes)
        case .apart(let number, _):
            let sql = "SELECT payload FROM job_payload WHERE number = ?"
            return try values(sql, [.integer(number)]) { row throws(StorageFailure) in
                content.whole(try row.bytes(0))
            }.first
        }
    }

    package mutating func records(after id: Job.ID?, limit: Int) throws(Failure) -> [JobRecord] {
        try rows("WHERE id > ? ORDER BY id LIMIT ?", [.id(id), .count(limit)]).map(\.record)
    }

    package mutating func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        throws(Failure) -> [JobRecord]
    {
        try records(
            "due <= ? ORDER BY due LIMIT ?",
            [.name(queue), .name(primary), .instant(now), .count(limit)]
        )
    }

    package mutating func scheduled(
        in queue: String,
        of primary: String,
        _ range: JobRange,
        limit: Int
    )
        throws(Failure) -> [JobRecord]
    {
        let after: JobPosition = range.after
        return try records(
            "due IS NOT NULL AND (due, state, id) > (?, ?, ?) AND due <= ? "
                + "AND state BETWEEN ? AND ? ORDER BY due, state, id LIMIT ?",
            [
                .name(queue), .name(primary), .instant(after.turn), .count(after.phase.rawValue),
                .id(after.id), .instant(range.dueBy), .count((range.phase ?? .waiting).rawValue),
                .count((range.phase ?? .running).rawValue), .count(limit),
            ]
        )
    }

    /// Finds ids in the index of the schedule, whose records are often in the cache.
    private mutating func records(_ condition: String, _ parameters: [StoredValue]) throws(Failure)
        -> [JobRecord]
    {
        let sql: String =
            "SELECT id FROM job WHERE queue = ? AND primary_member = ? AND " + condition
        let ids = try values(sql, parameters) { row throws(StorageFailure) in try row.id(0) }
        var records: [JobRecord] = []
        for id in ids { if let record = try record(id) { records.append(record) } }
        return records
    }

    package func nextDue(in queue: String, of primary: String, after now: Instant) throws(Failure)
        -> Instant?
    {
        try time(
            "SELECT due FROM job WHERE queue = ? AND primary_member = ? AND due > ? "
                + "ORDER BY due LIMIT 1",
            [.name(queue), .name(primary), .instant(now)]
        )
    }

    package func notDue(in queue: String, of primary: String, at now: Instant) throws(Failure)
        -> (delayed: Int, running: Int)
    {
        try values(
            "SELECT count(*), ifnull(sum(state = 1), 0) FROM job "
                + "WHERE queue = ? AND primary_member = ? AND due > ?",
            [.name(queue), .name(primary), .instant(now)]
        ) { row throws(StorageFailure) in (try row.count(0) - row.count(1), try row.count(1)) }
        .first ?? (0, 0)
    }

    package mutating func deadLetters(in queue: String, after id: Job.ID?, limit: Int)
        throws(Failure) -> [JobRecord]
    {
        try rows(
            "INDEXED BY job_dead WHERE queue = ? AND state = 2 AND review IS NULL AND id > ? "
                + "ORDER BY id LIMIT ?",
            [.name(queue), .id(id), .count(limit)]
        ).map(\.record)
    }

    package mutating func unsent(to member: String, limit: Int) throws(Failure) -> [JobRecord] {
        let wanted = min(limit, tally.unsent[member] ?? 0)
        var unsent = memory.unsent.removeValue(forKey: member) ?? UnsentJobs()
        defer { if wanted > 0 { memory.unsent[member] = unsent } }
        var found: [JobRecord] = []
        while found.count < wanted, let id = unsent.takeFirst() {
            if let record = try record(id), record.isUnsent(to: member) { found.append(record) }
        }
        if found.count < wanted {
            let listed = Set(found.map(\.job.id))
            let page = try records(after: unsent.searched, limit: Self.searchLimit)
            unsent.searched = page.count < Self.searchLimit ? nil : page.last?.job.id
            for record in page where record.isUnsent(to: member) && !listed.contains(record.job.id)
            {
                if found.count < wanted { found.append(record) } else { unsent.add(record.job.id) }
            }
        }
        // They stay unsent until the member has answered.
        for record in found { unsent.add(record.job.id) }
        return found
    }

    package func nextRemoval() throws(Failure) -> Instant? {
        try time("SELECT review FROM job WHERE review IS NOT NULL ORDER BY review LIMIT 1", [])
    }

    // MARK: Writing

    package mutating func save(_ record: JobRecord, content: JobContent?) throws(Failure) {
        let former = try row(record.job.id)
        if let former, former.record.job == record.job, former.record.isDamaged == record.isDamaged,
            (former.review == nil) == (record.endedAt == nil), former.isSmall,
            former.review ?? .origin <= record.removal ?? .origin
        {
            let next = JobRow(record, former.content, review: former.review)
            memory.replace(former, by: next, isWritten: false)
            if memory.unwritten.count > Self.unwrittenLimit { try writeAll() }
            return
        }
        var kept: JobRow.Content? = former?.content
        if record.endedAt != nil || former?.record.isDamaged == true && content != nil {
            if case .apart(let number, _) = kept.take()?.place {
                try run("DELETE FROM job_payload WHERE number = ?") { $0.add(integer: number) }
            }
        }
        if record.endedAt == nil, kept == nil { kept = try store(content ?? JobContent([])) }
        try write(JobRow(record, kept, review: record.earliestRemoval), over: former)
    }

    private mutating func store(_ content: JobContent) throws(Failure) -> JobRow.Content {
        let attributes: [UInt8] = content.encodedAttributes
        let bytes: [UInt8] = attributes.isEmpty ? content.payload : content.payload + attributes
        var place = JobRow.Content.Place.inline(bytes)
        if bytes.count > JobRow.inlineLimit {
            let number = memory.takePayloadNumber()
            try run("INSERT OR FAIL INTO job_payload VALUES (?, ?)") {
                $0.add(integer: number)
                $0.add(bytes: bytes)
            }
            place = .apart(number: number, size: bytes.count)
        }
        return JobRow.Content(
            place: place,
            checksum: content.checksum,
            attributeBytes: attributes.count
        )
    }

    private mutating func write(_ row: JobRow, over former: JobRow?) throws(Failure) {
        try run(former == nil ? JobRow.insert : JobRow.update, bind: row.bind)
        memory.replace(former, by: row)
    }

    /// Writes what only memory has of the copies.
    mutating func writeAll() throws(Failure) {
        for (id, row) in memory.unwritten.sorted(by: { $0.key < $1.key }) {
            try run("UPDATE OR FAIL job SET record = ? WHERE id = ?") {
                $0.add(bytes: row.record.bytes)
                $0.add(id: id)
            }
            memory.replace(row, by: row)
        }
    }

    package mutating func removeTombstones(by now: Instant, limit: Int) throws(Failure) {
        let order = " ORDER BY review LIMIT ?"
        for row in try rows("WHERE review <= ?" + order, [.instant(now), .count(limit)]) {
            if let removal = row.record.removal, removal > now {
                try write(JobRow(row.record, nil, review: removal), over: row)
            } else {
                try delete(row)
            }
        }
        guard case let excess = tally.keys - keyLimit, excess > 0 else { return }
        // The tombstones of the last minutes still guard against late calls.
        let span: [StoredValue] = [
            .instant(now + .seconds(120)), .instant(now + JobRecord.keyMemory),
            .count(min(excess, limit)),
        ]
        for row in try rows("WHERE review > ? AND review <= ?" + order, span) {
            if row.record.isConfirmed {
                try delete(row)
            } else if row.review != row.record.removal {
                // A replica that is away would run the job again.
                try write(JobRow(row.record, nil, review: row.record.removal), over: row)
            }
        }
    }

    private mutating func delete(_ row: JobRow) throws(Failure) {
        try run("DELETE FROM job WHERE id = ?") { $0.add(id: row.record.job.id) }
        memory.replace(row, by: nil)
    }

    // MARK: Statements

    private func rows(_ condition: String, _ parameters: [StoredValue]) throws(Failure) -> [JobRow]
    {
        try values(JobRow.select + condition, parameters, JobRow.init)
            .map { memory.unwritten[$0.record.job.id] ?? $0 }
    }

    private func time(_ sql: String, _ parameters: [StoredValue]) throws(Failure) -> Instant? {
        try values(sql, parameters) { row throws(StorageFailure) in try row.integer(0) }
            .first.map(Instant.init)
    }

    private func values<Value>(
        _ sql: String,
        _ parameters: [StoredValue],
        _ read: (CurrentRow) throws(StorageFailure) -> Value
    ) throws(Failure) -> [Value] {
        var values: [Value] = []
        do {
            try connection.scan(sql, parameters) { row throws(StorageFailure) in
                values.append(try read(row))
                return true
            }
        } catch {
            throw Failure(cause: error)
        }
        return values
    }

    private func run(_ sql: String, bind: (inout StatementParameters) -> Void) throws(Failure) {
        do { try connection.run(sql, bind: bind) } catch { throw Failure(cause: error) }
    }
}

extension CurrentRow {
    fileprivate func id(_ column: Int) throws(StorageFailure) -> Job.ID {
        let bytes = UnsafeRawBufferPointer(try blob(column))
        guard bytes.count == 16 else { throw .wrongKind(in: column) }
        return Job.ID(bigEndian: bytes.loadUnaligned(as: Job.ID.self))
    }
}

extension StoredValue {
    /// `nil` is below every id.
    fileprivate static func id(_ id: Job.ID?) -> StoredValue {
        .bytes(id.map { id in withUnsafeBytes(of: id.bigEndian) { [UInt8]($0) } } ?? [])
    }

    fileprivate static func instant(_ time: Instant?) -> StoredValue { .time(time?.nanoseconds) }
}
