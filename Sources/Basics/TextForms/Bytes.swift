// SPDX-License-Identifier: Apache-2.0

// All unsafe code that HTTP's parsers and writers need. Each access checks its bounds.

/// Writes a short text of several parts into memory that is lent: the stack, or a part of an array.
///
/// Appending each part to an array costs a call to the runtime. A value must not outlive the
/// closure that gets it.
@usableFromInline
package struct ShortText {
    /// Bytes of the longest number.
    @inlinable package static var digitLimit: Int { 20 }

    @usableFromInline let start: UnsafeMutablePointer<UInt8>
    @usableFromInline let capacity: Int
    @usableFromInline var count: Int = 0

    @inlinable
    package init(buffer: UnsafeMutableBufferPointer<UInt8>) {
        // An empty buffer may have no address, and takes no byte.
        self.init(buffer.baseAddress ?? .init(mutating: StaticString().utf8Start), buffer.count)
    }

    @inlinable
    init(_ start: UnsafeMutablePointer<UInt8>, _ capacity: Int) {
        (self.start, self.capacity) = (start, capacity)
    }

    @inlinable package var length: Int { count }
    @inlinable package var room: Int { capacity &- count }
    @inlinable package var written: UnsafeBufferPointer<UInt8> { .init(start: start, count: count) }

    /// Appends what `write` writes to `bytes`; writing more than `capacity` traps.
    @inlinable @inline(__always)
    package static func append(
        to bytes: inout [UInt8],
        capacity: Int,
        _ write: (inout ShortText) -> Void
    ) {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: capacity) { buffer in
            var cursor = ShortText(buffer: buffer)
            write(&cursor)
            let text: UnsafeBufferPointer<UInt8> = cursor.written
            if bytes.capacity == 0 { bytes = [UInt8](text) } else { bytes.append(contentsOf: text) }
        }
    }

    /// Lends an array as three texts, which end at `first`, at `second` and with the array.
    ///
    /// The first two go on at the index `filled`.
    @inlinable @inline(__always)
    package static func edit<Result, Failure>(
        _ bytes: inout [UInt8],
        _ first: (filled: Int, end: Int),
        _ second: (filled: Int, end: Int),
        _ body: (ShortText, ShortText, ShortText) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try bytes.withUnsafeMutableBufferPointer { all throws(Failure) in
            precondition(
                0 <= first.filled && first.filled <= first.end && first.end <= second.filled
                    && second.filled <= second.end && second.end <= all.count,
                "parts that do not fit the array"
            )
            @inline(__always)
            func part(_ start: Int, _ filled: Int, _ end: Int) -> ShortText {
                var text = ShortText(ShortText(buffer: all).start + start, end &- start)
                text.count = filled &- start
                return text
            }
            return try body(
                part(0, first.filled, first.end),
                part(first.end, second.filled, second.end),
                part(second.end, second.end, all.count)
            )
        }
    }

    /// Lends what is written, and the room behind it; only for a part of an array.
    @inlinable @inline(__always)
    package func withBytes<Result, Failure>(
        _ body: (borrowing Span<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let bytes = UnsafeBufferPointer(start: start, count: capacity)
        return try body(bytes.span)
    }

    /// Goes on at the beginning.
    @inlinable package mutating func rewind() { count = 0 }

    @inlinable @inline(__always)
    package mutating func put(_ bytes: borrowing Span<UInt8>) {
        bytes.withUnsafeBufferPointer { put(bytes: $0) }
    }

    /// Writes a value as it lies in memory; see `Span.load`.
    @inlinable @inline(__always)
    package mutating func put<Value: BitwiseCopyable>(record: Value) {
        UnsafeMutableRawPointer(take(MemoryLayout<Value>.stride))
            .storeBytes(of: record, as: Value.self)
    }

    @inlinable @inline(__always)
    package mutating func put(_ text: StaticString) {
        put(bytes: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable @inline(__always)
    package mutating func put(bytes: UnsafeBufferPointer<UInt8>) {
        guard let source = bytes.baseAddress else { return }
        // The bytes may lie in this text's own room.
        UnsafeMutableRawPointer(take(bytes.count)).copyMemory(from: source, byteCount: bytes.count)
    }

    @inlinable @inline(__always)
    package mutating func put(byte: UInt8) { take(1).initialize(to: byte) }

    /// Writes a number in decimal.
    @inlinable @inline(__always)
    package mutating func put(digitsOf value: UInt64) {
        var length: Int = 1
        var bound: UInt64 = 10
        while length < Self.digitLimit, value >= bound {
            length = length &+ 1
            bound = bound &* 10
        }
        let target: UnsafeMutablePointer<UInt8> = take(length)
        var rest: UInt64 = value
        while length > 0 {
            length &-= 1
            target[length] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest % 10)
            rest /= 10
        }
    }

    /// Writes two lower-case digits for each byte.
    package mutating func put(inHexadecimal bytes: UnsafeRawBufferPointer) {
        let digits: UnsafePointer<UInt8> = ("0123456789abcdef" as StaticString).utf8Start
        let target: UnsafeMutablePointer<UInt8> = take(2 * bytes.count)
        for index in bytes.indices {
            target[2 &* index] = digits[Int(bytes[index] >> 4)]
            target[2 &* index &+ 1] = digits[Int(bytes[index] & 15)]
        }
    }

    /// Returns the place for the next bytes.
    @inlinable @inline(__always)
    mutating func take(_ length: Int) -> UnsafeMutablePointer<UInt8> {
        precondition(length <= room, "the text is longer than its capacity")
        defer { count &+= length }
        return start + count
    }
}

extension Span<UInt8> {
    /// Reads an integer, or a value that was written by `put(record:)` or `store`.
    @inlinable @inline(__always)
    package func load<Value: BitwiseCopyable>(_ type: Value.Type, at offset: Int) -> Value {
        precondition(offset >= 0 && offset <= count &- MemoryLayout<Value>.size, "beyond the bytes")
        return bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: type)
    }

    /// Returns the index of the first word from `start` on that `isFound`.
    ///
    /// The search also ends at a word that would begin at `end`, or reach beyond the span.
    @inlinable @inline(__always)
    package func scanWords(from start: Int, to end: Int, until isFound: (UInt64) -> Bool) -> Int {
        precondition(start >= 0 && end <= count, "a search beyond the bytes")
        let stop: Int = Swift.min(end, count &- 7)
        var index: Int = start
        while index < stop {
            let word = bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: UInt64.self)
            if isFound(UInt64(littleEndian: word)) { break }
            index &+= 8
        }
        return index
    }

    /// Invalid UTF-8 becomes U+FFFD.
    @inlinable
    package func string(_ range: Range<Int>) -> String {
        extracting(range).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
    }
}

extension [UInt8] {
    package init(_ bytes: borrowing Span<UInt8>) {
        self = bytes.withUnsafeBufferPointer { Array($0) }
    }

    package mutating func append(contentsOf bytes: borrowing Span<UInt8>) {
        bytes.withUnsafeBufferPointer { append(contentsOf: $0) }
    }

    /// Overwrites bytes with a value as it lies in memory.
    @inlinable @inline(__always)
    package mutating func store<Value: BitwiseCopyable>(_ value: Value, at offset: Int) {
        precondition(offset >= 0 && offset <= count &- MemoryLayout<Value>.size, "beyond the bytes")
        withUnsafeMutableBytes { $0.storeBytes(of: value, toByteOffset: offset, as: Value.self) }
    }
}

extension StaticString {
    @inlinable @inline(__always)
    package func withBytes<Result, Failure>(
        _ body: (borrowing Span<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let bytes = UnsafeBufferPointer(start: utf8Start, count: utf8CodeUnitCount)
        return try body(bytes.span)
    }
}

extension String {
    @inlinable @inline(__always)
    package func withBytes<Result>(_ body: (borrowing Span<UInt8>) -> Result) -> Result {
        // With `utf8.span`, the optimiser of Swift 6.3 can drop the bytes of a short literal.
        var text: String = self
        return text.withUTF8 { body($0.span) }
    }
}
