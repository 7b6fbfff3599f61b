// SPDX-License-Identifier: Apache-2.0

/// Reads untrusted bytes, and checks the bounds of each access.
///
/// Each read returns `nil` if the bytes end too early, and then consumes nothing. The cursor does
/// not own the bytes and must not outlive them.
@usableFromInline
package struct ByteCursor {
    @usableFromInline package let bytes: UnsafeRawBufferPointer
    @usableFromInline var position: Int

    @inlinable
    package init(_ bytes: UnsafeRawBufferPointer, at offset: Int = 0) {
        precondition(offset >= 0 && offset <= bytes.count, "an offset outside the bytes")
        self.bytes = bytes
        position = offset
    }

    @inlinable package var offset: Int { position }
    @inlinable package var remaining: Int { bytes.count - position }

    @inlinable
    package mutating func nextByte() -> UInt8? {
        guard position < bytes.count else { return nil }
        defer { position += 1 }
        return bytes[position]
    }

    /// Returns the next `count` bytes without copying them.
    @inlinable
    package mutating func next(_ count: Int) -> UnsafeRawBufferPointer? {
        guard count >= 0, count <= remaining else { return nil }
        defer { position += count }
        return UnsafeRawBufferPointer(rebasing: bytes[position..<position + count])
    }

    /// Reads an integer, the most significant byte first.
    @inlinable
    package mutating func nextBigEndian<Integer: FixedWidthInteger & BitwiseCopyable>() -> Integer?
    {
        next(MemoryLayout<Integer>.size).map {
            Integer(bigEndian: $0.loadUnaligned(as: Integer.self))
        }
    }

    /// Reads up to ten bytes with seven bits each, the lowest first, as protobuf writes numbers.
    @inlinable
    package mutating func nextVarint() -> UInt64? {
        var number: UInt64 = 0
        for index in 0..<min(10, remaining) {
            let byte = bytes[position + index]
            number |= UInt64(byte & 0x7F) &<< (7 &* index)
            guard byte < 0x80 else { continue }
            position += index + 1
            return number
        }
        return nil
    }
}
