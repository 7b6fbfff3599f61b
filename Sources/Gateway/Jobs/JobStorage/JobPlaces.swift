// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Journal

/// Finds and writes rows in each `JobRow.Place`, and moves them from one to another.
extension JobRows {
    /// The row with this key in the log or in `job_key`; both together have at most one.
    func appendedRow(withKeyOf id: Job.ID) throws(Failure) -> JobRow? {
        if let row = memory.log[id.key] { return row }
        guard let review = memory.keys[id] else { return nil }
        return try values(
            "SELECT record, review FROM job_key WHERE review = ? AND id BETWEEN ? AND ?",
            [.instant(review), .id(id.idsOfKey.lowerBound), .id(id.idsOfKey.upperBound)],
            jobs: 1
        ) { row throws(StorageFailure) in (try JobRow(row, in: .keys), 1) }
        .first
    }

    /// Where a record is written; one in the log must still fit there.
    func place(of record: JobRecord, after former: JobRow?) -> JobRow.Place {
        if former?.place == .log { return .log }
        let isKey: Bool = record.isSettledKey
        guard isKey || former == nil && JobLog.takes(record), case let id = record.ids.start,
            former?.place == .keys || memory.keys[id] == nil && memory.log[id.key] == nil
        else { return .table }
        return isKey ? .keys : .log
    }

    /// - `stored`: the row with the same last id that the disk has.
    mutating func put(_ row: JobRow, over stored: JobRow?, keepsContents: Bool = false)
        throws(Failure)
    {
        let isUpdate: Bool = stored?.place == .table && row.place == .table
        if let stored, !isUpdate { try erase(stored) }
        switch row.place {
        case .log: memory.log.append(row, isContentNew: !keepsContents)
        case .table where isUpdate && keepsContents:
            try run(JobRow.reschedule, bind: row.bindSchedule)
        case .table: try run(isUpdate ? JobRow.update : JobRow.insert, bind: row.bind)
        case .keys:
            try run("INSERT OR FAIL INTO job_key VALUES (?, ?, ?)") {
                $0.add(time: row.review)
                $0.add(id: row.ids.end)
                $0.add(bytes: row.record.bytes)
            }
        }
    }

    /// A row of the log goes only with the whole log.
    func erase(_ row: JobRow) throws(Failure) {
        switch row.place {
        case .log: break
        case .table: try run("DELETE FROM job WHERE id = ?") { $0.add(id: row.ids.end) }
        case .keys:
            try run("DELETE FROM job_key WHERE review = ? AND id = ?") {
                $0.add(time: row.review)
                $0.add(id: row.ids.end)
            }
        }
    }

    private mutating func move(_ row: JobRow, to place: JobRow.Place) throws(Failure) {
        let moved = JobRow(row.record, row.contents, review: row.review, in: place)
        try put(moved, over: row)
        memory.move(row, to: moved)
    }

    /// Writes what only memory has of the copies of rows in `job`.
    mutating func writeAll() throws(Failure) {
        for (id, row) in memory.unwritten.sorted(by: { $0.key < $1.key }) {
            guard place(of: row.record, after: row) == .table else {
                try move(row, to: .keys)
                continue
            }
            try run("UPDATE OR FAIL job SET record = ? WHERE id = ?") {
                $0.add(bytes: row.record.bytes)
                $0.add(id: id)
            }
            memory.replace(row, by: row)
        }
        memory.unwrittenKeys = 0
    }

    /// Moves all rows of the log to the other tables.
    mutating func emptyLog() throws(Failure) {
        let rows: [JobRow] = memory.log.rows
        for row in JobPosition.order(of: rows.map(\.position)).lazy.map({ rows[$0] }) {
            let isKey: Bool = row.record.isSettledKey && memory.keys[row.ids.start] == nil
            try move(row, to: isKey ? .keys : .table)
        }
        try run("DELETE FROM job_log") { _ in }
        memory.log.restart()
    }

    /// Ends the work of a transaction.
    mutating func writeLog() throws(Failure) {
        for page in memory.log.takePages() {
            try run("INSERT OR FAIL INTO job_log (changes) VALUES (?)") { $0.add(bytes: page) }
        }
    }

    private func run(_ sql: String, bind: (inout StatementParameters) -> Void) throws(Failure) {
        do { try connection.run(sql, bind: bind) } catch { throw Failure(cause: error) }
    }
}

/// Leads from a key to the `review` of its row in `job_key`, with 16 to 32 bytes for each.
///
/// It has only half of each key. A key whose half is taken, one in thousands, stays in `job`.
struct KeyIndex: Sendable {
    private var reviews: [UInt32: Instant] = [:]

    subscript(id: Job.ID) -> Instant? { reviews[UInt32(truncatingIfNeeded: id.key)] }

    /// A row of another place counts as none.
    mutating func replace(_ former: JobRow?, by next: JobRow?) {
        guard let row = next ?? former, former?.place == .keys || next?.place == .keys else {
            return
        }
        reviews[UInt32(truncatingIfNeeded: row.ids.start.key)] =
            next?.place == .keys ? next?.review : nil
        if reviews.isEmpty { reviews = [:] }
    }
}
