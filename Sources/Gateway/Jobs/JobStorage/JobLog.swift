// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Journal
import TextForms

/// The latest single jobs with a key, of which the table `job_log` has only the changes.
///
/// Most are done within moments, and so a transaction appends one page for all of them. When the
/// log is full or old, its rows move to the other tables, and it begins anew. No job returns to it.
/// docs/internals/job-queue.md#storage has the bytes.
struct JobLog: Sendable {
    /// A row, with what the queries of the schedule compare.
    struct Scheduled: Sendable {
        let row: JobRow
        let queue: String
        let primary: String
        let position: JobPosition
    }

    /// What follows the record of a change.
    private enum Content: UInt8 { case none, inline, apart }

    /// Each query of the schedule reads all scheduled rows, and a restart sends all rows again.
    private static let limit: (scheduled: Int, rows: Int, bytes: Int) = (256, 1_024, 1 << 20)
    /// The bytes of a row of the table; SQLite could not check the pages of a longer one.
    private static let pageBytes: Int = 4_000
    /// How long the payloads of finished jobs may stay.
    static let time: Duration = .seconds(10)

    /// Both are by the key, of which the log has at most one row.
    private(set) var scheduled: [UInt64: Scheduled] = [:]
    private(set) var finished: [UInt64: JobRow] = [:]
    /// When the rows must move; `nil` until the time is known.
    var end: Instant?
    /// The changes that are still to be written, cut into rows of the table.
    private(set) var pages: [[UInt8]] = []
    private var bytes: (committed: Int, all: Int) = (0, 0)

    init() {}

    /// Repeats the changes of the table.
    init(reading connection: Connection) throws(StorageFailure) {
        var number: Int64 = 0
        try connection.scan("SELECT number, changes FROM job_log ORDER BY number") {
            page throws(StorageFailure) in
            number += 1
            guard try page.integer(0) == number else { throw .malformed("job_log has a gap") }
            var cursor = ByteCursor(UnsafeRawBufferPointer(try page.blob(1)))
            bytes.all += cursor.remaining
            while cursor.remaining > 0 {
                guard let row = read(&cursor) else { throw .malformed("a job cannot be read") }
                replace(self[row.ids.start.key], by: row)
            }
            return true
        }
        commit()
    }

    static func takes(_ record: JobRecord) -> Bool {
        record.isLoneKey && record.isSmall
            && (record.endedAt == nil ? record.isScheduled : record.remembersKey)
    }

    var isEmpty: Bool { scheduled.isEmpty && finished.isEmpty }
    var isFull: Bool {
        scheduled.count > Self.limit.scheduled || bytes.all > Self.limit.bytes
            || scheduled.count + finished.count > Self.limit.rows
    }

    var rows: [JobRow] { scheduled.values.map(\.row) + finished.values }

    subscript(key: UInt64) -> JobRow? { scheduled[key]?.row ?? finished[key] }

    /// The scheduled jobs of a primary, in no order.
    func scheduled(in queue: String, of primary: String, where holds: (JobPosition) -> Bool)
        -> [Scheduled]
    {
        scheduled.values.filter { holds($0.position) && $0.queue == queue && $0.primary == primary }
    }

    /// Changes only the memory; a row of another place counts as none.
    mutating func replace(_ former: JobRow?, by next: JobRow?) {
        let next: JobRow? = next?.place == .log ? next : nil
        if let former, former.place == .log,
            next == nil || (former.review == nil) != (next?.review == nil)
        {
            let key: UInt64 = former.ids.start.key
            if former.review == nil { scheduled[key] = nil } else { finished[key] = nil }
        }
        guard let next else { return }
        guard next.review == nil else { return finished[next.ids.start.key] = next }
        let (queue, primary, position) = next.record.turn
        scheduled[next.ids.start.key] =
            Scheduled(row: next, queue: queue, primary: primary, position: position)
    }

    // MARK: Bytes

    /// - `isContentNew`: false if an earlier change has the row's content.
    mutating func append(_ row: JobRow, isContentNew: Bool) {
        let record: [UInt8] = row.record.bytes
        let contents: StoredContents? = isContentNew ? row.contents : nil
        let capacity: Int = record.count + 32 + min(contents?.size ?? 0, StoredContents.inlineLimit)
        if pages.last.map({ $0.count + capacity > Self.pageBytes }) != false {
            pages.append([])
            pages[pages.count - 1].reserveCapacity(Self.pageBytes)
        }
        bytes.all += capacity
        ShortText.append(to: &pages[pages.count - 1], capacity: capacity) { change in
            func put(_ kind: Content, size: Int, _ single: StoredContents.Single) {
                change.put(byte: kind.rawValue)
                change.put(record: UInt32(size).bigEndian)
                change.put(record: UInt32(single.attributeBytes).bigEndian)
                change.put(record: ((single.checksum ?? 0) ^ Seal.of(job: row.ids.end)).bigEndian)
            }
            change.put(record: UInt32(record.count).bigEndian)
            change.put(record.span)
            switch contents {
            case nil, .bundled: change.put(byte: Content.none.rawValue)
            case .inline(let bytes, let single):
                put(.inline, size: bytes.count, single)
                change.put(bytes.span)
            case .apart(let number, let size, let single):
                put(.apart, size: size, single)
                change.put(record: number.bigEndian)
            }
        }
    }

    private func read(_ cursor: inout ByteCursor) -> JobRow? {
        guard let length: UInt32 = cursor.nextBigEndian(),
            let record = cursor.next(Int(length)).flatMap(JobRecord.read), Self.takes(record),
            let kind = cursor.nextByte().flatMap(Content.init)
        else { return nil }
        guard record.endedAt == nil else {
            return JobRow(record, nil, review: record.earliestRemoval, in: .log)
        }
        let id: Job.ID = record.ids.end
        let contents: StoredContents? =
            kind == .none ? self[id.key]?.contents : Self.contents(kind, of: id, in: &cursor)
        return contents.map { JobRow(record, $0, review: nil, in: .log) }
    }

    private static func contents(_ kind: Content, of id: Job.ID, in cursor: inout ByteCursor)
        -> StoredContents?
    {
        guard let size: UInt32 = cursor.nextBigEndian(),
            let attributes: UInt32 = cursor.nextBigEndian(),
            let checksum: UInt32 = cursor.nextBigEndian()
        else { return nil }
        let single = StoredContents.Single(
            checksum: checksum ^ Seal.of(job: id),
            attributeBytes: Int(attributes)
        )
        guard kind == .apart else {
            return cursor.next(Int(size)).map { .inline(Array($0), single) }
        }
        return cursor.nextBigEndian().map { .apart(number: $0, size: Int(size), single) }
    }

    // MARK: Transactions

    mutating func takePages() -> [[UInt8]] { exchange(&pages, with: []) }

    /// The table is empty again.
    mutating func restart() { (pages, bytes.all, end) = ([], 0, nil) }

    mutating func commit() { bytes.committed = bytes.all }

    /// The caller takes back the changes of the rows.
    mutating func rollBack() { (pages, bytes.all) = ([], bytes.committed) }
}
