// SPDX-License-Identifier: Apache-2.0

/// Writes a short text of several parts on the stack.
///
/// Appending each part to an array costs a call to the runtime. The writer of JSON and the
/// ping/pong game use it for texts that each message needs.
@usableFromInline
package struct ShortText {
    /// Bytes of the longest number.
    @inlinable package static var digitLimit: Int { 20 }

    @usableFromInline let buffer: UnsafeMutableBufferPointer<UInt8>
    @usableFromInline var count: Int

    @inlinable
    package init(buffer: UnsafeMutableBufferPointer<UInt8>) { (self.buffer, count) = (buffer, 0) }

    @inlinable package var written: UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(rebasing: buffer[..<count])
    }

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

    @inlinable @inline(__always)
    package mutating func put(_ text: StaticString) {
        put(bytes: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable @inline(__always)
    package mutating func put(bytes: UnsafeBufferPointer<UInt8>) {
        guard let target = take(bytes.count), let source = bytes.baseAddress else { return }
        target.initialize(from: source, count: bytes.count)
    }

    @inlinable @inline(__always)
    package mutating func put(byte: UInt8) { take(1)?.initialize(to: byte) }

    /// Writes a number in decimal.
    @inlinable @inline(__always)
    package mutating func put(digitsOf value: UInt64) {
        var length: Int = 1
        var bound: UInt64 = 10
        while length < Self.digitLimit, value >= bound {
            length = length &+ 1
            bound = bound &* 10
        }
        guard let target = take(length) else { return }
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
        guard let target = take(2 * bytes.count) else { return }
        for index in bytes.indices {
            target[2 &* index] = digits[Int(bytes[index] >> 4)]
            target[2 &* index &+ 1] = digits[Int(bytes[index] & 15)]
        }
    }

    /// Returns the place for the next bytes.
    @inlinable @inline(__always)
    mutating func take(_ length: Int) -> UnsafeMutablePointer<UInt8>? {
        precondition(length <= buffer.count &- count, "the text is longer than its capacity")
        defer { count &+= length }
        return buffer.baseAddress.map { $0 + count }
    }
}
