// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A version of the byte format of jobs and calls; each member gets the newest that it can read.
package enum JobForm: Comparable, CaseIterable, Sendable {
    /// That of 0.5.0, without checksums, attributes, histories and settings.
    case first
    /// That of 0.6.0; docs/internals/job-queue.md#bytes says what the third adds.
    case second
    case third

    /// Begins a call or a reply; no number is written like this.
    fileprivate var mark: [UInt8] {
        switch self {
        case .first: []
        case .second: [0x80, 0]
        case .third: [0x81, 0]
        }
    }
}

/// Writes the parts of jobs, for the disk and for calls (docs/internals/job-queue.md#bytes).
struct JobWriter {
    private(set) var bytes: [UInt8] = []

    let form: JobForm

    /// Begins a call or a reply, or without a form other bytes.
    init(capacity: Int, form: JobForm = .first) {
        self.form = form
        bytes.reserveCapacity(capacity)
        bytes += form.mark
    }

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

    /// Four bytes, the highest first.
    mutating func add(checksum: UInt32) { withUnsafeBytes(of: checksum.bigEndian) { bytes += $0 } }

    mutating func add(_ id: Job.ID) { withUnsafeBytes(of: id.bigEndian) { bytes += $0 } }

    mutating func add(_ text: String) {
        var text: String = text
        add(text.utf8.count)
        text.withUTF8 { bytes.append(contentsOf: $0) }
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
}

/// Reads what `JobWriter` writes.
///
/// After a fault every value is empty and `isValid` is false, so only `whole` checks.
struct JobReader {
    /// Above every count and version, and so far below the end of `Int` that no sum can trap.
    private static let numberLimit: UInt64 = 1 << 48

    private var rest: UnsafeRawBufferPointer
    private var isValid: Bool = true
    private(set) var form: JobForm = .first

    var isAtEnd: Bool { rest.isEmpty }

    /// Returns the result of `read`; `nil` unless it has read all bytes, and all were right.
    static func whole<Value>(_ bytes: UnsafeRawBufferPointer, _ read: (inout Self) -> Value?)
        -> Value?
    {
        var reader = JobReader(rest: bytes)
        let value = read(&reader)
        return reader.isValid && reader.rest.isEmpty ? value : nil
    }

    static func whole<Value>(_ bytes: [UInt8], _ read: (inout Self) -> Value?) -> Value? {
        bytes.withUnsafeBytes { whole($0, read) }
    }

    /// The same for a call or a reply, which shows its form.
    static func message<Value>(_ bytes: [UInt8], _ read: (inout Self) -> Value?) -> Value? {
        whole(bytes) { reader in
            reader.form = JobForm.allCases.last { reader.rest.starts(with: $0.mark) } ?? .first
            _ = reader.take(reader.form.mark.count)
            return read(&reader)
        }
    }

    /// Marks the bytes as malformed, and returns its argument.
    mutating func fail<Value>(with value: Value) -> Value {
        isValid = false
        rest = UnsafeRawBufferPointer(start: nil, count: 0)
        return value
    }

    mutating func number() -> UInt64 {
        var number: UInt64 = 0
        for index in 0..<min(10, rest.count) {
            let byte: UInt8 = rest[index]
            number |= UInt64(byte & 0x7F) &<< (7 &* index)
            guard byte < 0x80 else { continue }
            _ = take(index + 1)
            return number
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
        let start: UnsafeRawPointer? = rest.baseAddress
        rest = UnsafeRawBufferPointer(start: start?.advanced(by: count), count: rest.count - count)
        return UnsafeRawBufferPointer(start: start, count: count)
    }

    mutating func checksum() -> UInt32 { take(4).reduce(0) { $0 << 8 | UInt32($1) } }

    mutating func id() -> Job.ID {
        let bytes = take(16)
        return bytes.isEmpty ? 0 : Job.ID(bigEndian: bytes.loadUnaligned(as: Job.ID.self))
    }

    mutating func text(atMost limit: Int = 1_024) -> String {
        let bytes = take(count(atMost: limit)).assumingMemoryBound(to: UInt8.self)
        return (try? String(copying: UTF8Span(validating: bytes.span))) ?? fail(with: "")
    }

    mutating func payload() -> [UInt8] { Array(take(count(atMost: JobContent.payloadLimit))) }

    mutating func optional<Value>(_ read: (inout Self) -> Value) -> Value? {
        flag() ? read(&self) : nil
    }

    mutating func list<Element>(atMost limit: Int, _ read: (inout Self) -> Element) -> [Element] {
        let count = count(atMost: min(limit, rest.count))
        return (0..<count).map { _ in read(&self) }
    }
}
