// SPDX-License-Identifier: Apache-2.0

/// The characters of HTTP's grammar (RFC 9110 §5.6, RFC 5234 appendix B).
package enum ASCII {
    static let tab: UInt8 = 0x09
    static let lineFeed: UInt8 = 0x0A
    static let carriageReturn: UInt8 = 0x0D
    static let space: UInt8 = 0x20
    static let colon: UInt8 = 0x3A
    static let delete: UInt8 = 0x7F

    @inline(__always)
    static func lowercased(_ byte: UInt8) -> UInt8 {
        byte &- 0x41 < 26 ? byte | 0x20 : byte
    }

    /// A space or a tab.
    @inline(__always)
    static func isBlank(_ byte: UInt8) -> Bool { byte <= space && (byte == space || byte == tab) }

    /// `tchar` of RFC 9110 §5.6.2.
    @inline(__always)
    static func isToken(_ byte: UInt8) -> Bool { tokens.contains(byte) }

    /// The characters of a path: `pchar` and `/` of RFC 3986 §3.3, and `%`.
    @inline(__always)
    static func isPath(_ byte: UInt8) -> Bool { path.contains(byte) }

    /// The characters of a query: those of RFC 3986 §3.4, and those that browsers do not encode.
    @inline(__always)
    static func isQuery(_ byte: UInt8) -> Bool { query.contains(byte) }

    /// The value of a decimal digit.
    @inline(__always)
    static func digit(_ byte: UInt8) -> Int? {
        let value = byte &- 0x30
        return value < 10 ? Int(value) : nil
    }

    /// The value of a hexadecimal digit.
    @inline(__always)
    package static func hexDigit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x41 + 10
        case 0x61...0x66: byte - 0x61 + 10
        default: nil
        }
    }

    // Numbers, which become static data: tables computed from strings would be initialised lazily,
    // with a check at each use. `CharacterTableTests` compares them with the characters.
    static let tokens = CharacterTable(low: 0x03FF_6CFA_0000_0000, high: 0x57FF_FFFF_C7FF_FFFE)
    static let path = CharacterTable(low: 0x2FFF_FFF2_0000_0000, high: 0x47FF_FFFE_87FF_FFFF)
    static let query = CharacterTable(low: 0xAFFF_FFF2_0000_0000, high: 0x7FFF_FFFF_EFFF_FFFF)
    /// The characters of a host name.
    static let hostName = CharacterTable(low: 0x03FF_6000_0000_0000, high: 0x47FF_FFFE_87FF_FFFE)
    /// The characters of an IPv6 address.
    static let hostAddress = CharacterTable(low: 0x07FF_4000_0000_0000, high: 0x0000_007E_0000_007E)
}

/// A set of ASCII characters.
struct CharacterTable: Sendable {
    /// Bit n is the character n.
    let low: UInt64
    /// Bit n is the character 64 + n.
    let high: UInt64

    @inline(__always)
    func contains(_ byte: UInt8) -> Bool {
        let word = byte < 64 ? low : byte < 128 ? high : 0
        return (word &>> UInt64(byte & 63)) & 1 == 1
    }
}

extension Span<UInt8> {
    /// Whether the bytes in `range` are `text`.
    @inline(__always)
    func holds(_ text: StaticString, at range: Range<Int>) -> Bool {
        holds(text, at: range, ignoresCase: false)
    }

    /// The same, ignoring case; `text` has no other sign above `?` than letters.
    @inline(__always)
    func holdsIgnoringCase(_ text: StaticString, at range: Range<Int>) -> Bool {
        holds(text, at: range, ignoresCase: true)
    }

    /// Compares several bytes at once; the last word may overlap the one before it.
    @inline(__always)
    private func holds(_ text: StaticString, at range: Range<Int>, ignoresCase: Bool) -> Bool {
        let length: Int = text.utf8CodeUnitCount
        guard range.upperBound &- range.lowerBound == length else { return false }
        let own: RawSpan = bytes.extracting(range)
        @inline(__always)
        func agrees<Word: FixedWidthInteger & BitwiseCopyable>(at offset: Int, _ sixth: Word)
            -> Bool
        {
            let wanted = UnsafeRawPointer(text.utf8Start + offset).loadUnaligned(as: Word.self)
            let found = own.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Word.self)
            // Letters have bit 6, and their cases differ in bit 5.
            return (wanted ^ found) & ~(ignoresCase ? (wanted & sixth) &>> 1 : 0) == 0
        }
        if length >= 8 {
            let sixth: UInt64 = 0x4040_4040_4040_4040
            var offset: Int = length &- 8
            while offset > 0 {
                guard agrees(at: offset, sixth) else { return false }
                offset &-= 8
            }
            return agrees(at: 0, sixth)
        }
        if length >= 4 {
            let sixth: UInt32 = 0x4040_4040
            return agrees(at: 0, sixth) && agrees(at: length &- 4, sixth)
        }
        guard length >= 2 else { return length == 0 || agrees(at: 0, 0x40 as UInt8) }
        return agrees(at: 0, 0x4040 as UInt16) && agrees(at: length &- 2, 0x4040 as UInt16)
    }

    /// Removes spaces and tabs from the ends of `range` (OWS, RFC 9110 §5.6.3).
    @inline(__always)
    func trimmed(_ range: Range<Int>) -> Range<Int> {
        var (start, end): (Int, Int) = (range.lowerBound, range.upperBound)
        while start < end, ASCII.isBlank(self[start]) { start &+= 1 }
        while start < end, ASCII.isBlank(self[end &- 1]) { end &-= 1 }
        return Range(uncheckedBounds: (start, end))
    }

    /// The next element of a comma-separated list, trimmed, or `nil` at the end; moves `start`
    /// behind it.
    @inline(__always)
    func nextListElement(from start: inout Int, to end: Int) -> Range<Int>? {
        guard start <= end else { return nil }
        let comma: Int = first(UInt8(ascii: ","), from: start, to: end)
        defer { start = comma + 1 }
        return trimmed(start..<comma)
    }

    /// The index of the first control character or tab from `start` on; `end` if there is none.
    @inline(__always)
    func firstControl(from start: Int, to end: Int) -> Int {
        search(from: start, to: end) { word, ones in
            ((word &- ones &* 0x20) | ((word ^ (ones &* 0x7F)) &- ones)) & ~word
        }
    }

    /// The index of the first such byte from `start` on; `end` if there is none.
    @inline(__always)
    func first(_ byte: UInt8, from start: Int, to end: Int) -> Int {
        search(from: start, to: end) { word, ones in
            let zeros: UInt64 = word ^ (ones &* UInt64(byte))
            return (zeros &- ones) & ~zeros
        }
    }

    /// Looks at eight bytes at once: `mark` sets the high bit of the first that is wanted.
    ///
    /// It does so by a subtraction, whose borrow can mark only bytes behind that one.
    @inline(__always)
    private func search(from start: Int, to end: Int, _ mark: (UInt64, _ ones: UInt64) -> UInt64)
        -> Int
    {
        precondition(start >= 0 && end <= count, "a search beyond the bytes")
        let ones: UInt64 = 0x0101_0101_0101_0101
        var index: Int = start
        // A word may reach beyond `end`, but not beyond the span.
        let stop: Int = Swift.min(end, count &- 7)
        while index < stop {
            let word = bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: UInt64.self)
            let found: UInt64 = mark(UInt64(littleEndian: word), ones) & (ones &* 0x80)
            if found != 0 { return Swift.min(end, index &+ found.trailingZeroBitCount / 8) }
            index &+= 8
        }
        while index < end, mark(UInt64(self[index]), ones) & 0x80 == 0 { index &+= 1 }
        return Swift.min(end, index)
    }

    /// Whether the bytes in `range` may be the value of a field.
    @inline(__always)
    func isFieldValue(_ range: Range<Int>) -> Bool {
        var index: Int = firstControl(from: range.lowerBound, to: range.upperBound)
        while index < range.upperBound, self[index] == ASCII.tab {
            index = firstControl(from: index + 1, to: range.upperBound)
        }
        return index == range.upperBound
    }

    func string(_ range: Range<Int>) -> String {
        extracting(range).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
    }
}

/// Splits bytes into lines while they arrive, and scans each byte once.
///
/// Only CR LF ends a line of a request, which is stricter than RFC 9112 §2.2. Control characters
/// other than the tab are refused at once, so that the result does not depend on how the bytes
/// were split.
///
/// The parsers of heads and of chunked bodies read their lines with it.
struct LineScanner: Equatable, Sendable {
    private(set) var lineStart = 0
    private var scanned = 0

    enum Found: Equatable {
        /// The line without its end.
        case line(Range<Int>)
        case more
        /// The line exceeds the limit.
        case tooLong
        case flaw(RequestFlaw)
    }

    /// The next line of `bytes`, which must begin with the same byte at each call.
    @inline(__always)
    mutating func next(in bytes: borrowing Span<UInt8>, limit: Int, isLenient: Bool = false)
        -> Found
    {
        let stop = min(bytes.count, lineStart + limit + 1)
        var index = scanned
        while index < stop {
            index = bytes.firstControl(from: index, to: stop)
            guard index < stop else { break }
            let byte = bytes[index]
            if byte == ASCII.tab {
                index += 1
                continue
            }
            if byte == ASCII.carriageReturn {
                guard index &+ 1 < bytes.count else { break }
                guard bytes[index &+ 1] == ASCII.lineFeed else { return .flaw(.bareCarriageReturn) }
            } else if byte != ASCII.lineFeed || !isLenient {
                return .flaw(byte == ASCII.lineFeed ? .bareLineFeed : .controlCharacter)
            }
            let line = lineStart..<index
            lineStart = index &+ (byte == ASCII.lineFeed ? 1 : 2)
            scanned = lineStart
            return .line(line)
        }
        scanned = index
        return index - lineStart > limit ? .tooLong : .more
    }
}
