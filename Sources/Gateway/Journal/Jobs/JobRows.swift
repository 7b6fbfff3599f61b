// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue

/// The jobs of queues as one transaction sees them; `JobStore` lends it.
///
/// The column `record` has all of a job but its payload. The other columns repeat what is searched.
package struct JobRows: JobTable {
    /// SQLite's error; it ends the transaction.
    package struct Failure: Error {
        let cause: StorageFailure
    }

    /// Part of format 6.
    static let tables: String = """
        CREATE TABLE job (
            id BLOB PRIMARY KEY, queue BLOB NOT NULL, primary_member BLOB NOT NULL,
            state INTEGER NOT NULL, due INTEGER, removal INTEGER, payload INTEGER,
            size INTEGER NOT NULL, record BLOB NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX job_due ON job (queue, primary_member, due, state) WHERE due IS NOT NULL;
        CREATE INDEX job_dead ON job (queue) WHERE state = 2 AND removal IS NULL;
        CREATE INDEX job_removal ON job (removal) WHERE removal IS NOT NULL;
        CREATE TABLE job_payload (number INTEGER PRIMARY KEY, payload BLOB NOT NULL) STRICT;
        """

    private static let select: String = "SELECT record, size, payload FROM job "
    /// Finished jobs whose idempotency key is remembered; beyond, the oldest are forgotten early.
    private static let keyLimit: Int = 1_000_000
    /// Rows that one search for unsent records reads.
    private static let searchLimit: Int = 4_000

    private let connection: Connection
    var memory: JobMemory

    /// Counts the stored jobs if `memory` is `nil`.
    init(_ connection: Connection, memory: consuming JobMemory?) throws(StorageFailure) {
        self.connection = connection
        if let memory {
            self.memory = memory
            return
        }
        let last = try connection.row("SELECT ifnull(max(number), 0) FROM job_payload")
        var counted = JobMemory(lastPayload: try last?.integer(0) ?? 0)
        try connection.scan(Self.select) { row throws(StorageFailure) in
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
        if let known = memory.recent(id) { return known }
        let row = try storedRow(id)
        memory.remember(row, as: id)
        return row
    }

    private func storedRow(_ id: Job.ID) throws(Failure) -> JobRow? {
        try rows("WHERE id = ?", [.id(id)]).first
    }

    package func payload(_ id: Job.ID) throws(Failure) -> [UInt8]? {
        let row = if let known = memory.recent(id) { known } else { try storedRow(id) }
        guard let number = row?.payload else { return nil }
        return try values("SELECT payload FROM job_payload WHERE number = ?", [.integer(number)]) {
            row throws(StorageFailure) in try row.bytes(0)
        }.first
    }

    package mutating func records(after id: Job.ID?, limit: Int) throws(Failure) -> [JobRecord] {
        try rows("WHERE id > ? ORDER BY id LIMIT ?", [.id(id), .count(limit)]).map(\.record)
    }

    package mutating func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        throws(Failure) -> [JobRecord]
    {
        let ids = try values(
            "SELECT id FROM job WHERE queue = ? AND primary_member = ? AND due <= ? "
                + "ORDER BY due LIMIT ?",
            [.name(queue), .name(primary), .instant(now), .count(limit)]
        ) { row throws(StorageFailure) in try row.id(0) }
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
        -> (delayed: Int, leased: Int)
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
            "INDEXED BY job_dead WHERE queue = ? AND state = 2 AND removal IS NULL AND id > ? "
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
        try time("SELECT removal FROM job WHERE removal IS NOT NULL ORDER BY removal LIMIT 1", [])
    }

    // MARK: Writing

    package mutating func save(_ record: JobRecord, payload: [UInt8]?) throws(Failure) {
        let former = try row(record.job.id)
        var next = JobRow(record: record, size: former?.size ?? 0, payload: former?.payload)
        if record.endedAt != nil, let number = next.payload {
            try run("DELETE FROM job_payload WHERE number = ?", [.integer(number)])
            next = JobRow(record: record, size: 0, payload: nil)
        } else if record.endedAt == nil, next.payload == nil, let payload {
            next = JobRow(record: record, size: payload.count, payload: memory.takePayloadNumber())
            try run(
                "INSERT OR FAIL INTO job_payload VALUES (?, ?)",
                [.time(next.payload), .bytes(payload)]
            )
        }
        try write(next, over: former)
        memory.replace(former, by: next)
    }

    private func write(_ row: JobRow, over former: JobRow?) throws(Failure) {
        let (record, job) = (row.record, row.record.job)
        guard former?.hasColumns(of: row) != true else {
            // SQLite would write the entry of each index whose column the statement names.
            return try run(
                "UPDATE OR FAIL job SET record = ? WHERE id = ?",
                [.bytes(record.bytes), .id(job.id)]
            )
        }
        let columns: [StoredValue] = [
            .id(job.id), .name(job.queue), .name(job.primary), .count(job.state.rawValue),
            .instant(record.isScheduled ? job.due : nil), .instant(record.removal),
            .time(row.payload), .count(row.size), .bytes(record.bytes),
        ]
        let insert = "INSERT OR FAIL INTO job VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
        let update = """
            UPDATE OR FAIL job SET queue = ?2, primary_member = ?3, state = ?4, due = ?5,
                removal = ?6, payload = ?7, size = ?8, record = ?9 WHERE id = ?1
            """
        try run(former == nil ? insert : update, columns)
    }

    package mutating func removeTombstones(by now: Instant, limit: Int) throws(Failure) {
        let order = " ORDER BY removal LIMIT ?"
        var ended = try rows("WHERE removal <= ?" + order, [.instant(now), .count(limit)])
        if case let excess = tally.keys - Self.keyLimit, excess > 0 {
            // The tombstones of the last minutes still guard against late calls.
            let later: [StoredValue] = [.instant(now + .seconds(120)), .count(min(excess, limit))]
            ended += try rows("WHERE removal > ?" + order, later)
        }
        for row in ended {
            try run("DELETE FROM job WHERE id = ?", [.id(row.record.job.id)])
            memory.replace(row, by: nil)
        }
    }

    // MARK: Statements

    private func rows(_ condition: String, _ parameters: [StoredValue]) throws(Failure) -> [JobRow]
    {
        try values(Self.select + condition, parameters, JobRow.init)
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

    private func run(_ sql: String, _ parameters: [StoredValue]) throws(Failure) {
        do { try connection.run(sql, parameters) } catch { throw Failure(cause: error) }
    }
}

extension JobRow {
    fileprivate init(_ row: CurrentRow) throws(StorageFailure) {
        guard let record = JobRecord.read(UnsafeRawBufferPointer(try row.blob(0))) else {
            throw .malformed("a job cannot be read")
        }
        let payload = record.endedAt == nil ? try? row.integer(2) : nil
        self.init(record: record, size: try row.count(1), payload: payload)
    }

    /// Whether both rows differ only in the column `record`.
    fileprivate func hasColumns(of other: JobRow) -> Bool {
        let (own, theirs) = (record.job, other.record.job)
        return own.state == theirs.state && own.due == theirs.due && own.primary == theirs.primary
            && own.queue == theirs.queue && record.removal == other.record.removal
            && payload == other.payload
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
