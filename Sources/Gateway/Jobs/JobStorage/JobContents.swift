// SPDX-License-Identifier: Apache-2.0

import JobQueue
import Journal

/// Where the contents of a row's jobs lie.
enum StoredContents: Sendable {
    /// The payload and the attributes of a single job, with what tells them apart.
    struct Single: Sendable {
        let checksum: UInt32?
        let attributeBytes: Int

        func content(of bytes: UnsafeRawBufferPointer) -> JobContent {
            let count: Int = min(max(0, attributeBytes), bytes.count)
            return JobContent(
                Array(bytes.dropLast(count)),
                encodedAttributes: count == 0 ? [] : Array(bytes.suffix(count)),
                checksum: checksum
            )
        }
    }

    /// The jobs from `offset` on of a `ContentBundle`, which has `total` jobs.
    struct Part: Sendable {
        let number: Int64
        var size: Int
        var offset: Int
        let total: Int
        /// False for a bundle of format 9; see `Seal`.
        let isSealed: Bool
    }

    /// Bytes of the largest content in the row; SQLite gives a row above 1,000 a page of its own.
    static let inlineLimit: Int = 512

    case inline([UInt8], Single)
    /// In the table `job_payload`, so that a lease does not write it again.
    case apart(number: Int64, size: Int, Single)
    /// In a bundle of that table.
    case bundled(Part)

    var size: Int {
        switch self {
        case .inline(let bytes, _): bytes.count
        case .apart(_, let size, _): size
        case .bundled(let part): part.size
        }
    }
}

/// The contents of a series as one value, which never changes, however its record is cut.
///
/// Each job has an entry of four numbers at the front: where its bytes begin, the lengths of its
/// payload and its attributes, and its checksum with the `Seal` of its id. So a flipped bit costs
/// one job, wherever it is.
struct ContentBundle {
    private static let entryBytes: Int = 16

    let bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }

    init(_ contents: [JobContent], of ids: JobSeries) {
        var start: Int = contents.count * Self.entryBytes
        var bytes: [UInt8] = []
        bytes.reserveCapacity(contents.reduce(start) { $0 + $1.size })
        for (offset, content) in contents.enumerated() {
            let checksum: UInt32 = content.checksum ^ Seal.of(job: ids[offset])
            let entry: (UInt32, UInt32, UInt32, UInt32) = (
                UInt32(start).bigEndian, UInt32(content.payload.count).bigEndian,
                UInt32(content.encodedAttributes.count).bigEndian, checksum.bigEndian
            )
            withUnsafeBytes(of: entry) { bytes.append(contentsOf: $0) }
            start += content.size
        }
        for content in contents {
            bytes += content.payload
            bytes += content.encodedAttributes
        }
        self.bytes = bytes
    }

    /// `nil` if the entry is damaged; the content is not checked.
    func content(at offset: Int, in part: StoredContents.Part, of id: Job.ID) -> JobContent? {
        let index: Int = part.offset + offset
        guard let (start, payload, attributes, stored) = entry(index) else { return nil }
        // Zeros pass for an empty job without a seal, so the entry must fit its neighbours.
        if !part.isSealed, payload + attributes == 0 {
            let end: Int? = index + 1 < part.total ? entry(index + 1)?.start : bytes.count
            guard start >= part.total * Self.entryBytes, start == end else { return nil }
        }
        let checksum: UInt32 = part.isSealed ? stored ^ Seal.of(job: id) : stored
        return bytes.withUnsafeBytes { bytes in
            StoredContents.Single(checksum: checksum, attributeBytes: attributes)
                .content(of: .init(rebasing: bytes[start..<start + payload + attributes]))
        }
    }

    func size(of indices: Range<Int>) -> Int {
        indices.reduce(0) { $0 + (entry($1).map { $0.payload + $0.attributes } ?? 0) }
    }

    private func entry(_ index: Int) -> (start: Int, payload: Int, attributes: Int, UInt32)? {
        guard index >= 0, index < bytes.count / Self.entryBytes else { return nil }
        return bytes.withUnsafeBytes { bytes in
            func number(_ place: Int) -> UInt32 {
                let offset: Int = index * Self.entryBytes + 4 * place
                return UInt32(
                    bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
                )
            }
            let (start, payload, attributes) = (Int(number(0)), Int(number(1)), Int(number(2)))
            return start + payload + attributes <= bytes.count
                ? (start, payload, attributes, number(3)) : nil
        }
    }
}

/// The table `job_payload`, as one transaction sees it.
struct JobPayloads {
    private let connection: Connection
    /// The highest number that was given.
    private(set) var lastNumber: Int64
    /// A lease reads a bundle for its contents, and again to cut the record.
    private var lastRead: (number: Int64, bundle: ContentBundle)?

    init(_ connection: Connection, lastNumber: Int64) {
        self.connection = connection
        self.lastNumber = lastNumber
    }

    /// Returns one content for each of the offsets within the row, which has the jobs `ids`.
    mutating func read(_ offsets: Range<Int>, of ids: JobSeries, from stored: StoredContents)
        throws(StorageFailure) -> [JobContent?]
    {
        switch stored {
        case .inline(let bytes, let single): return [bytes.withUnsafeBytes(single.content)]
        case .apart(let number, _, let single):
            return [try bytes(number)?.withUnsafeBytes(single.content)]
        case .bundled(let part):
            let bundle: ContentBundle = try bundle(part.number)
            return offsets.map { bundle.content(at: $0, in: part, of: ids[$0]) }
        }
    }

    private func bytes(_ number: Int64) throws(StorageFailure) -> [UInt8]? {
        try connection.row("SELECT payload FROM job_payload WHERE number = ?", [.integer(number)])?
            .bytes(0)
    }

    private mutating func bundle(_ number: Int64) throws(StorageFailure) -> ContentBundle {
        if let lastRead, lastRead.number == number { return lastRead.bundle }
        let bundle = ContentBundle(bytes: try bytes(number) ?? [])
        lastRead = (number, bundle)
        return bundle
    }

    /// The contents of each part of a row; their sizes add up, also if the bundle is damaged.
    mutating func cut(_ stored: StoredContents?, into parts: [Range<Int>]) throws(StorageFailure)
        -> [StoredContents?]
    {
        guard case .bundled(let whole) = stored else { return parts.map { _ in stored } }
        let bundle: ContentBundle = try bundle(whole.number)
        var left: Int = whole.size
        return parts.map { offsets in
            var part: StoredContents.Part = whole
            part.offset += offsets.lowerBound
            let indices: Range<Int> = part.offset..<part.offset + offsets.count
            part.size = offsets == parts.last ? left : min(left, bundle.size(of: indices))
            left -= part.size
            return .bundled(part)
        }
    }

    mutating func store(_ contents: [JobContent], of ids: JobSeries) throws(StorageFailure)
        -> StoredContents
    {
        guard contents.count == 1, let content = contents.first else {
            let bundle = ContentBundle(contents, of: ids)
            let number: Int64 = try insert(bundle.bytes)
            lastRead = (number, bundle)
            let size: Int = contents.reduce(0) { $0 + $1.size }
            return .bundled(
                .init(number: number, size: size, offset: 0, total: contents.count, isSealed: true)
            )
        }
        let attributes: [UInt8] = content.encodedAttributes
        let bytes: [UInt8] = attributes.isEmpty ? content.payload : content.payload + attributes
        let single = StoredContents.Single(
            checksum: content.checksum,
            attributeBytes: attributes.count
        )
        guard bytes.count > StoredContents.inlineLimit else { return .inline(bytes, single) }
        return .apart(number: try insert(bytes), size: bytes.count, single)
    }

    private mutating func insert(_ bytes: [UInt8]) throws(StorageFailure) -> Int64 {
        lastNumber += 1
        try connection.run("INSERT OR FAIL INTO job_payload VALUES (?, ?)") { [lastNumber] in
            $0.add(integer: lastNumber)
            $0.add(bytes: bytes)
        }
        return lastNumber
    }

    /// Gives jobs that may stay for long contents of their own, so that their neighbours' can go.
    ///
    /// Those are single jobs, such as one that has failed, new dead letters, and the last eighth of
    /// a bundle. A running job is soon done, and a damaged content may still be readable later.
    mutating func separate(_ stored: StoredContents, of record: JobRecord, hasDied: Bool)
        throws(StorageFailure) -> StoredContents?
    {
        let count: Int = record.job.count
        guard case .bundled(let part) = stored, count < part.total,
            record.job.phase != .running, !record.isDamaged,
            count == 1 || count * 8 <= part.total || hasDied
        else { return nil }
        let intact: [JobContent] = try read(0..<count, of: record.ids, from: stored).compactMap {
            $0?.isIntact == true ? $0 : nil
        }
        guard intact.count == count, intact.reduce(0, { $0 + $1.size }) == part.size else {
            return nil
        }
        return try store(intact, of: record.ids)
    }

    /// Deletes the contents that these jobs have had, unless a row still needs their bundle.
    func release(_ stored: StoredContents, of ids: JobSeries) throws(StorageFailure) {
        let number: Int64
        switch stored {
        case .inline: return
        case .apart(let own, _, _): number = own
        case .bundled(let part):
            number = part.number
            let first: Job.ID = ids.start &- JobSeries.step &* Job.ID(part.offset)
            let all = JobSeries(first, count: part.total)
            // Jobs end in their order, so that the last row mostly answers.
            let sql =
                "SELECT 1 FROM job WHERE id BETWEEN ? AND ? AND payload_number = ? ORDER BY id DESC"
            let values: [StoredValue] = [.id(all.start), .id(all.end), .integer(number)]
            if ids.count < part.total, try connection.row(sql, values) != nil { return }
        }
        try connection.run("DELETE FROM job_payload WHERE number = ?") { $0.add(integer: number) }
    }
}
