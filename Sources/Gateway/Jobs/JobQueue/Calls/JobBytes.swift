// SPDX-License-Identifier: Apache-2.0

import Determinism
import TextForms
import Wire

/// A version of the bytes of calls; each member gets the newest that it can read.
package enum JobForm: Comparable, CaseIterable, Sendable {
    /// That of 0.9.0. The journal's records are written in it too, without the mark.
    case third
    /// Adds a queue's target for dead letters, and the ids of a purge.
    case fourth

    /// Begins a call or a reply.
    fileprivate var mark: [UInt8] { self == .third ? [0x81, 0] : [0x82, 0] }
}

/// Writes the parts of jobs, for the disk and for calls (docs/internals/job-queue.md#bytes).
struct JobWriter: ~Copyable {
    /// An array would check for each byte whether it is shared.
    private var buffer: UnsafeMutableRawBufferPointer
    private var count: Int = 0

    let form: JobForm

    /// Begins a call or a reply, or without a form other bytes.
    init(capacity: Int, form: JobForm? = nil) {
        self.form = form ?? .third
        buffer = .allocate(byteCount: capacity, alignment: 1)
        form?.mark.withUnsafeBytes { put($0) }
    }

    deinit { buffer.deallocate() }

    var bytes: [UInt8] { Array(written) }
    var checksum: UInt32 { Checksum.of(written) }
    private var written: UnsafeRawBufferPointer { .init(rebasing: buffer[..<count]) }

    @inline(__always)
    private mutating func reserve(_ more: Int) { if more > buffer.count - count { grow(by: more) } }

    private mutating func grow(by more: Int) {
        let size: Int = max(count + more, 2 * buffer.count)
        let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 1)
        larger.copyMemory(from: written)
        exchange(&buffer, with: larger).deallocate()
    }

    @inline(__always)
    private mutating func put(_ bytes: UnsafeRawBufferPointer) {
        reserve(bytes.count)
        UnsafeMutableRawBufferPointer(rebasing: buffer[count...]).copyMemory(from: bytes)
        count += bytes.count
    }

    /// Seven bits in each byte, the lowest first; the highest bit says that more follow.
    mutating func add(_ number: UInt64) {
        reserve(10)
        var (rest, end): (UInt64, Int) = (number, count)
        while rest >= 0x80 {
            buffer[end] = UInt8(truncatingIfNeeded: rest) | 0x80
            rest >>= 7
            end &+= 1
        }
        buffer[end] = UInt8(rest)
        count = end &+ 1
    }

    mutating func add(_ count: Int) { add(UInt64(count)) }
    mutating func add(_ flag: Bool) { add(UInt64(flag ? 1 : 0)) }
    mutating func add(_ duration: Duration) { add(UInt64(max(0, duration.nanoseconds))) }

    /// The sign is the lowest bit.
    mutating func add(_ time: Instant) {
        add(UInt64(bitPattern: time.nanoseconds << 1 ^ time.nanoseconds >> 63))
    }

    /// Four bytes, the highest first.
    mutating func add(checksum: UInt32) { withUnsafeBytes(of: checksum.bigEndian) { put($0) } }

    mutating func add(_ id: Job.ID) { withUnsafeBytes(of: id.bigEndian) { put($0) } }

    mutating func add(_ text: String) {
        var text: String = text
        add(text.utf8.count)
        text.withUTF8 { put(UnsafeRawBufferPointer($0)) }
    }

    mutating func add(payload: [UInt8]) {
        add(payload.count)
        payload.withUnsafeBytes { put($0) }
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

    private var cursor: ByteCursor
    private var isValid: Bool = true
    private(set) var form: JobForm = .third

    var isAtEnd: Bool { cursor.remaining == 0 }

    /// Returns the result of `read`; `nil` unless it has read all bytes, and all were right.
    static func whole<Value>(_ bytes: UnsafeRawBufferPointer, _ read: (inout Self) -> Value?)
        -> Value?
    {
        var reader = JobReader(cursor: ByteCursor(bytes))
        let value = read(&reader)
        return reader.isValid && reader.isAtEnd ? value : nil
    }

    static func whole<Value>(_ bytes: [UInt8], _ read: (inout Self) -> Value?) -> Value? {
        bytes.withUnsafeBytes { whole($0, read) }
    }

    /// The same for a call or a reply, which shows its form.
    static func message<Value>(_ bytes: [UInt8], _ read: (inout Self) -> Value?) -> Value? {
        whole(bytes) { reader in
            let mark = reader.take(2)
            guard let form = JobForm.allCases.first(where: { mark.elementsEqual($0.mark) }) else {
                return nil
            }
            reader.form = form
            return read(&reader)
        }
    }

    /// Marks the bytes as malformed, and returns its argument.
    mutating func fail<Value>(with value: Value) -> Value {
        isValid = false
        _ = cursor.next(cursor.remaining)
        return value
    }

    mutating func number() -> UInt64 { cursor.nextVarint() ?? fail(with: 0) }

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
        cursor.next(count) ?? fail(with: .init(start: nil, count: 0))
    }

    mutating func checksum() -> UInt32 { cursor.nextBigEndian() ?? fail(with: 0) }

    mutating func id() -> Job.ID { cursor.nextBigEndian() ?? fail(with: 0) }

    mutating func text(atMost limit: Int = 1_024) -> String {
        let bytes = take(count(atMost: limit)).assumingMemoryBound(to: UInt8.self)
        return (try? String(copying: UTF8Span(validating: bytes.span))) ?? fail(with: "")
    }

    mutating func payload() -> [UInt8] { Array(take(count(atMost: JobContent.payloadLimit))) }

    mutating func optional<Value>(_ read: (inout Self) -> Value) -> Value? {
        flag() ? read(&self) : nil
    }

    mutating func list<Element>(atMost limit: Int, _ read: (inout Self) -> Element) -> [Element] {
        let count = count(atMost: min(limit, cursor.remaining))
        return (0..<count).map { _ in read(&self) }
    }
}
