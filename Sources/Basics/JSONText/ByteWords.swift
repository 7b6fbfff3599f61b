// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Searches eight bytes at once; the readers of strings and of lines need that for each byte.
extension UInt64 {
    /// The word that has this byte eight times.
    @inline(__always)
    static func each(_ byte: UInt8) -> UInt64 { 0x0101_0101_0101_0101 &* UInt64(byte) }

    /// Sets the highest bit of the first byte below `limit` (up to 0x80), perhaps also of others.
    @inline(__always)
    func marks(below limit: UInt8) -> UInt64 { (self &- .each(limit)) & ~self & .each(0x80) }

    /// Sets the highest bit of the first byte with this value, and perhaps of later ones.
    @inline(__always)
    func marks(of byte: UInt8) -> UInt64 { (self ^ .each(byte)).marks(below: 1) }
}

extension Span<UInt8> {
    /// The index at which a string of JSON ends or has an escape, from `start` on; else `count`.
    package func firstQuoteOrBackslash(from start: Int) -> Int {
        var found: UInt64 = 0
        var index: Int = scanWords(from: start, to: count) { word in
            found = word.marks(of: UInt8(ascii: "\"")) | word.marks(of: UInt8(ascii: "\\"))
            return found != 0
        }
        guard found == 0 else { return index + found.trailingZeroBitCount / 8 }
        while index < count, self[index] != UInt8(ascii: "\""), self[index] != UInt8(ascii: "\\") {
            index += 1
        }
        return Swift.min(index, count)
    }
}

extension [UInt8] {
    /// The first eight bytes of a range, the first one lowest, filled up with zeros.
    @inline(__always)
    func word(of range: Range<Int>) -> UInt64 {
        guard range.lowerBound >= 0, range.lowerBound <= count &- 8 else {
            return lastWord(of: range)
        }
        let word: UInt64 = withUnsafeBytes {
            UInt64(
                littleEndian: $0.loadUnaligned(fromByteOffset: range.lowerBound, as: UInt64.self)
            )
        }
        let length: Int = range.upperBound &- range.lowerBound
        return length >= 8 ? word : word & (1 &<< UInt64(truncatingIfNeeded: 8 &* length) &- 1)
    }

    /// The same for a range within the last seven bytes.
    @inline(never)
    private func lastWord(of range: Range<Int>) -> UInt64 {
        var word: UInt64 = 0
        for index in range { word |= UInt64(self[index]) << (8 * (index - range.lowerBound)) }
        return word
    }
}
