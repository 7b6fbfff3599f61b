// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Journal

/// A stored record; a class, because copies of its 250 bytes took a tenth of a job's time.
///
/// In the table `job`, the column `record` has all of a job or a series but the contents. The other
/// columns repeat what is searched; `id` is that of the last job, so that the first row from an id
/// on may have it.
final class JobRow: Sendable {
    /// The table that has a row.
    ///
    /// An id with a key is a hash, so in `job` each of its changes would write a page of its own.
    /// A single job therefore begins in the `JobLog`, and ends in `job_key`, which is in the order
    /// of time. It is in `job` only if it takes long, or while a replica has not confirmed its end.
    enum Place: Sendable { case table, log, keys }

    /// What `init(_:in:)` reads; of a tombstone, only the first two columns.
    static let select: String =
        "SELECT record, review, size, payload_number, payload, checksum, attribute_bytes, "
        + "bundle_offset, bundle_jobs, sealed FROM job "
    /// Both take what `bind` adds.
    static let insert: String =
        "INSERT OR FAIL INTO job VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
    static let update: String = """
        UPDATE OR FAIL job SET queue = ?2, primary_member = ?3, state = ?4, due = ?5, review = ?6,
            record = ?7, size = ?8, payload_number = ?9, payload = ?10, checksum = ?11,
            attribute_bytes = ?12, jobs = ?13, bundle_offset = ?14, bundle_jobs = ?15, sealed = ?16
        WHERE id = ?1
        """
    /// Takes what `bindSchedule` adds; it leaves the contents and the index of reviews alone.
    static let reschedule: String = """
        UPDATE OR FAIL job SET queue = ?2, primary_member = ?3, state = ?4, due = ?5, record = ?6
        WHERE id = ?1
        """

    let record: JobRecord
    let ids: JobSeries
    /// `nil` in a tombstone.
    let contents: StoredContents?
    /// When a tombstone is looked at; never later than its `removal`.
    let review: Instant?
    let place: Place

    init(
        _ record: JobRecord,
        _ contents: StoredContents?,
        review: Instant?,
        in place: Place = .table
    ) {
        self.place = place
        ids = record.ids
        self.record = record
        self.contents = contents
        self.review = review
    }

    convenience init(_ row: CurrentRow, in place: Place = .table) throws(StorageFailure) {
        guard let record = JobRecord.read(UnsafeRawBufferPointer(try row.blob(0))) else {
            throw .malformed("a job cannot be read")
        }
        guard record.endedAt == nil else {
            self.init(record, nil, review: Instant(nanoseconds: try row.integer(1)), in: place)
            return
        }
        self.init(record, try Self.contents(of: record.ids, in: row), review: nil)
    }

    private static func contents(of ids: JobSeries, in row: CurrentRow) throws(StorageFailure)
        -> StoredContents
    {
        let (size, offset, total) = (try row.count(2), try row.count(7), try row.count(8))
        guard (0...JobSeries.limit).contains(total), (0...max(1, total)).contains(offset),
            offset + ids.count <= max(1, total)
        else { throw .malformed("a job is not in its bundle") }
        let isSealed: Bool = try row.integer(9) != 0
        guard total == 0 else {
            let number: Int64 = try row.integer(3)
            return .bundled(
                .init(number: number, size: size, offset: offset, total: total, isSealed: isSealed)
            )
        }
        let stored: Int64 = try row.integer(5)
        let seal: UInt32 = isSealed ? Seal.of(job: ids.end) : 0
        let isChecked: Bool = Seal.isChecksum(stored, seal: seal)
        let single = StoredContents.Single(
            checksum: isChecked ? UInt32(truncatingIfNeeded: stored) ^ seal : nil,
            attributeBytes: try row.count(6)
        )
        return size > StoredContents.inlineLimit
            ? .apart(number: try row.integer(3), size: size, single)
            : .inline(try row.bytes(4), single)
    }

    var isSmall: Bool { record.isSmall }
    /// The place in the order of reviews.
    var position: JobPosition { JobPosition(turn: review ?? .origin, phase: .done, id: ids.end) }

    var entry: JobTally.Entry { (record, contents?.size ?? 0) }

    /// Whether only the news of the copies differs, which need not be written at once.
    func mayWait(for next: JobRecord) -> Bool {
        place != .keys && record.hasSameJob(as: next) && record.isDamaged == next.isDamaged
            && (review == nil) == (next.endedAt == nil) && isSmall
            && review ?? .origin <= next.removal ?? .origin
    }

    private func bindPlace(_ parameters: inout StatementParameters) {
        let job: Job = record.job
        parameters.add(id: ids.end)
        parameters.add(name: job.queue)
        parameters.add(name: job.primary)
        parameters.add(count: job.phase.rawValue)
        parameters.add(time: record.isScheduled ? job.turn : nil)
    }

    func bindSchedule(_ parameters: inout StatementParameters) {
        bindPlace(&parameters)
        parameters.add(bytes: record.bytes)
    }

    func bind(_ parameters: inout StatementParameters) {
        bindPlace(&parameters)
        parameters.add(time: review)
        parameters.add(bytes: record.bytes)
        parameters.add(count: contents?.size ?? 0)
        var single: StoredContents.Single?
        var part: StoredContents.Part?
        switch contents {
        case nil:
            parameters.addNull()
            parameters.addNull()
        case .inline(let bytes, let own):
            parameters.addNull()
            parameters.add(bytes: bytes)
            single = own
        case .apart(let number, _, let own):
            parameters.add(integer: number)
            parameters.addNull()
            single = own
        case .bundled(let own):
            parameters.add(integer: own.number)
            parameters.addNull()
            part = own
        }
        let checksum: Int64? = single?.checksum.map { Int64($0 ^ Seal.of(job: ids.end)) }
        parameters.add(integer: checksum ?? Seal.missingChecksum)
        parameters.add(count: single?.attributeBytes ?? 0)
        parameters.add(count: ids.count)
        parameters.add(count: part?.offset ?? 0)
        parameters.add(count: part?.total ?? 0)
        parameters.add(count: checksum != nil || part?.isSealed == true ? 1 : 0)
    }
}

extension JobRecord {
    /// Whether it may stay in memory, where thousands with long errors would take too much.
    var isSmall: Bool { errorBytes <= 256 }
    /// Whether it is of one job, which is the first of a request with a key.
    var isLoneKey: Bool { ids.count == 1 && ids.start.isFirstOfKey }
    /// Whether it belongs in `job_key`.
    var isSettledKey: Bool { endedAt != nil && isLoneKey && remembersKey && isConfirmed }
}

extension StatementParameters {
    mutating func add(id: Job.ID) { withUnsafeBytes(of: id.bigEndian) { add(blob: $0) } }

    mutating func add(time: Instant?) {
        if let time { add(integer: time.nanoseconds) } else { addNull() }
    }
}

extension CurrentRow {
    func id(_ column: Int) throws(StorageFailure) -> Job.ID {
        let bytes = UnsafeRawBufferPointer(try blob(column))
        guard bytes.count == 16 else { throw .wrongKind(in: column) }
        return Job.ID(bigEndian: bytes.loadUnaligned(as: Job.ID.self))
    }
}

extension StoredValue {
    /// `nil` is below every id.
    static func id(_ id: Job.ID?) -> StoredValue {
        .bytes(id.map { id in withUnsafeBytes(of: id.bigEndian) { [UInt8]($0) } } ?? [])
    }

    static func instant(_ time: Instant?) -> StoredValue { .time(time?.nanoseconds) }
}
