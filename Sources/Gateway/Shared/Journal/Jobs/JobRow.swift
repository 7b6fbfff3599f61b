// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// A row of the table `job`; a class, because copies of its 250 bytes took a tenth of a job's time.
///
/// The column `record` has all of a job but its payload. The other columns repeat what is searched.
final class JobRow: Sendable {
    /// A `JobContent` as it is stored.
    struct Content: Sendable {
        enum Place: Sendable {
            case inline([UInt8])
            /// In the table `job_payload`, so that a lease does not write it again.
            case apart(number: Int64, size: Int)
        }

        let place: Place
        let checksum: UInt32?
        let attributeBytes: Int

        /// Takes the stored bytes apart.
        func whole(_ bytes: [UInt8]) -> JobContent {
            let count: Int = min(max(0, attributeBytes), bytes.count)
            let payload: [UInt8] = count == 0 ? bytes : Array(bytes.dropLast(count))
            return JobContent(
                payload,
                encodedAttributes: Array(bytes.suffix(count)),
                checksum: checksum
            )
        }
    }

    /// Part of format 6.
    static let tables: String = """
        CREATE TABLE job (
            id BLOB PRIMARY KEY, queue BLOB NOT NULL, primary_member BLOB NOT NULL,
            state INTEGER NOT NULL, due INTEGER, review INTEGER, record BLOB NOT NULL,
            size INTEGER NOT NULL, payload_number INTEGER, payload BLOB
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX job_due ON job (queue, primary_member, due, state) WHERE due IS NOT NULL;
        CREATE INDEX job_dead ON job (queue) WHERE state = 2 AND review IS NULL;
        CREATE INDEX job_review ON job (review) WHERE review IS NOT NULL;
        CREATE TABLE job_payload (number INTEGER PRIMARY KEY, payload BLOB NOT NULL) STRICT;
        """
    /// Format 7: a job's attributes follow its payload, and a job of format 6 has no checksum.
    static let contentColumns: String = """
        ALTER TABLE job ADD COLUMN checksum INTEGER NOT NULL DEFAULT -1;
        ALTER TABLE job ADD COLUMN attribute_bytes INTEGER NOT NULL DEFAULT 0;
        """
    /// Bytes of the largest content in the row; SQLite gives a row above 1,000 a page of its own.
    static let inlineLimit: Int = 512

    /// What `init(_:)` reads.
    static let select: String =
        "SELECT record, review, size, payload_number, payload, checksum, attribute_bytes FROM job "
    /// Both take what `bind` adds.
    static let insert: String =
        "INSERT OR FAIL INTO job VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
    static let update: String = """
        UPDATE OR FAIL job SET queue = ?2, primary_member = ?3, state = ?4, due = ?5, review = ?6,
            record = ?7, size = ?8, payload_number = ?9, payload = ?10, checksum = ?11,
            attribute_bytes = ?12 WHERE id = ?1
        """

    let record: JobRecord
    /// `nil` in a tombstone.
    let content: Content?
    /// When a tombstone is looked at; never later than its `removal`.
    let review: Instant?

    init(_ record: JobRecord, _ content: Content?, review: Instant?) {
        self.record = record
        self.content = content
        self.review = review
    }

    convenience init(_ row: CurrentRow) throws(StorageFailure) {
        guard let record = JobRecord.read(UnsafeRawBufferPointer(try row.blob(0))) else {
            throw .malformed("a job cannot be read")
        }
        guard record.endedAt == nil else {
            self.init(record, nil, review: Instant(nanoseconds: try row.integer(1)))
            return
        }
        let size = try row.count(2)
        let place: Content.Place =
            size > Self.inlineLimit
            ? .apart(number: try row.integer(3), size: size) : .inline(try row.bytes(4))
        let checksum = UInt32(exactly: try row.integer(5))
        let content = Content(place: place, checksum: checksum, attributeBytes: try row.count(6))
        self.init(record, content, review: nil)
    }

    var size: Int {
        switch content?.place {
        case nil: 0
        case .inline(let bytes): bytes.count
        case .apart(_, let size): size
        }
    }

    /// Whether the row may stay in memory, where thousands with long errors would take too much.
    var isSmall: Bool { record.job.history.failures.reduce(0) { $0 + $1.error.utf8.count } <= 256 }

    var entry: JobTally.Entry { (record, size) }

    func bind(_ parameters: inout StatementParameters) {
        parameters.add(id: record.job.id)
        parameters.add(name: record.job.queue)
        parameters.add(name: record.job.primary)
        parameters.add(count: record.job.phase.rawValue)
        parameters.add(time: record.isScheduled ? record.job.turn : nil)
        parameters.add(time: review)
        parameters.add(bytes: record.bytes)
        parameters.add(count: size)
        if case .apart(let number, _) = content?.place {
            parameters.add(integer: number)
        } else {
            parameters.addNull()
        }
        if case .inline(let bytes) = content?.place {
            parameters.add(bytes: bytes)
        } else {
            parameters.addNull()
        }
        parameters.add(integer: content?.checksum.map(Int64.init) ?? -1)
        parameters.add(count: content?.attributeBytes ?? 0)
    }
}

extension StatementParameters {
    mutating func add(id: Job.ID) { withUnsafeBytes(of: id.bigEndian) { add(blob: $0) } }

    fileprivate mutating func add(time: Instant?) {
        if let time { add(integer: time.nanoseconds) } else { addNull() }
    }
}
