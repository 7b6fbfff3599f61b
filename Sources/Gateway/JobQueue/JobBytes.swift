// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Writes the parts of jobs, for the disk and for calls (docs/internals/job-queue.md#bytes).
struct JobWriter {
    private(set) var bytes: [UInt8] = []

    init(capacity: Int) { bytes.reserveCapacity(capacity) }

    /// Seven bits in each byte, the lowest first; the highest bit says that more follow.
    mutating func add(_ number: UInt64) {
        var rest = number
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }

    mutating func add(_ count: Int) { add(UInt64(count)) }
    mutating func add(_ flag: Bool) { bytes.append(flag ? 1 : 0) }
    mutating func add(_ duration: Duration) { add(UInt64(max(0, duration.nanoseconds))) }

    /// The sign is the lowest bit.
    mutating func add(_ time: Instant) {
        add(UInt64(bitPattern: time.nanoseconds << 1 ^ time.nanoseconds >> 63))
    }

    mutating func add(_ id: Job.ID) { withUnsafeBytes(of: id.bigEndian) { bytes += $0 } }

    mutating func add(_ text: String) {
        add(text.utf8.count)
        bytes += text.utf8
    }

    mutating func add(payload: [UInt8]) {
        add(payload.count)
        bytes += payload
    }

    mutating func add<Value>(optional value: Value?, _ write: (inout Self, Value) -> Void) {
        add(value != nil)
        if let value { write(&self, value) }
    }

    mutating func add<Element>(list: [Element], _ write: (inout Self, Element) -> Void) {
        add(list.count)
        for element in list { write(&self, element) }
    }

    mutating func add(_ options: JobOptions) {
        add(options.delay)
        add(options.ttl)
        add(options.attempts)
        add(options.backoff)
    }

    mutating func add(_ job: Job) {
        add(job.id)
        add(job.queue)
        add(job.options)
        add(job.primary)
        add(job.state.rawValue)
        add(job.due)
        add(job.expiry)
        add(job.attempts)
        add(job.leases)
        add(job.term)
        add(job.version)
        add(list: job.keepers) { $0.add($1) }
    }

    mutating func add(_ token: LeaseToken) {
        add(token.job)
        add(token.lease)
        add(token.member)
    }
}

/// Reads what `JobWriter` writes.
///
/// After a fault every value is empty and `isValid` is false, so only `whole` checks.
struct JobReader {
    /// Above every count and version, and so far below the end of `Int` that no sum can trap.
    private static let numberLimit: UInt64 = 1 << 48

    private var rest: UnsafeRawBufferPointer.SubSequence
    private var isValid: Bool = true

    /// Returns the result of `read`; `nil` unless it has read all bytes, and all were right.
    static func whole<Value>(_ bytes: UnsafeRawBufferPointer, _ read: (inout Self) -> Value?)
        -> Value?
    {
        var reader = JobReader(rest: bytes[...])
        let value = read(&reader)
        return reader.isValid && reader.rest.isEmpty ? value : nil
    }

    static func whole<Value>(_ bytes: [UInt8], _ read: (inout Self) -> Value?) -> Value? {
        bytes.withUnsafeBytes { whole($0, read) }
    }

    /// Marks the bytes as malformed, and returns its argument.
    mutating func fail<Value>(with value: Value) -> Value {
        isValid = false
        rest = rest.suffix(0)
        return value
    }

    mutating func number() -> UInt64 {
        var number: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            guard let byte = rest.popFirst() else { break }
            number |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return number }
        }
        return fail(with: 0)
    }

    mutating func count(atMost limit: Int = Int(numberLimit)) -> Int {
        let number = number()
        return number <= limit ? Int(number) : fail(with: 0)
    }

    mutating func flag() -> Bool { count(atMost: 1) == 1 }

    mutating func duration() -> Duration { .nanoseconds(count(atMost: .max)) }

    mutating func time() -> Instant {
        let number = number()
        return Instant(nanoseconds: Int64(number >> 1) ^ -Int64(number & 1))
    }

    private mutating func take(_ count: Int) -> UnsafeRawBufferPointer {
        guard count <= rest.count else { return fail(with: .init(start: nil, count: 0)) }
        defer { rest = rest.dropFirst(count) }
        return UnsafeRawBufferPointer(rebasing: rest.prefix(count))
    }

    mutating func id() -> Job.ID {
        let bytes = take(16)
        return bytes.isEmpty ? 0 : Job.ID(bigEndian: bytes.loadUnaligned(as: Job.ID.self))
    }

    mutating func text() -> String { String(decoding: take(count(atMost: 1_024)), as: UTF8.self) }

    mutating func payload() -> [UInt8] { Array(take(count(atMost: NewJob.payloadLimit))) }

    mutating func optional<Value>(_ read: (inout Self) -> Value) -> Value? {
        flag() ? read(&self) : nil
    }

    mutating func list<Element>(atMost limit: Int, _ read: (inout Self) -> Element) -> [Element] {
        let count = count(atMost: min(limit, rest.count))
        return (0..<count).map { _ in read(&self) }
    }

    mutating func options() -> JobOptions {
        var options = JobOptions()
        options.delay = duration()
        options.ttl = duration()
        options.attempts = count()
        options.backoff = duration()
        return options
    }

    mutating func job() -> Job {
        var job = Job(id(), in: text(), options(), by: text(), keepers: [], at: .origin)
        job.state = Job.State(rawValue: count()) ?? fail(with: .done)
        job.due = time()
        job.expiry = time()
        job.attempts = count()
        job.leases = count()
        job.term = UInt64(count())
        job.version = UInt64(count())
        job.keepers = list(atMost: 1_024) { $0.text() }
        return job
    }

    mutating func token() -> LeaseToken { LeaseToken(job: id(), lease: count(), member: text()) }
}

/// The column `record` of the journal's table `job`.
extension JobRecord {
    package var bytes: [UInt8] {
        var writer = JobWriter(capacity: 160)
        writer.add(job)
        writer.add(optional: endedAt) { $0.add($1) }
        writer.add(list: copies) { writer, copy in
            writer.add(copy.member)
            writer.add(copy.state.rawValue)
            writer.add(optional: copy.ownRun) { $0.add($1) }
            writer.add(optional: copy.run) { $0.add($1) }
        }
        return writer.bytes
    }

    package static func read(_ bytes: UnsafeRawBufferPointer) -> JobRecord? {
        JobReader.whole(bytes) { reader in
            var record = JobRecord(reader.job())
            record.endedAt = reader.optional { $0.time() }
            record.copies = reader.list(atMost: .max) { reader in
                Copy(
                    of: reader.text(),
                    Copy.State(rawValue: reader.count()) ?? reader.fail(with: .lacking),
                    ownRun: reader.optional { $0.number() },
                    run: reader.optional { $0.number() }
                )
            }
            return record
        }
    }
}
