// SPDX-License-Identifier: Apache-2.0

import TextForms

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

    /// The value of a decimal digit.
    @inline(__always)
    static func digit(_ byte: UInt8) -> Int? {
        let value = byte &- 0x30
        return value < 10 ? Int(value) : nil
    }

    // Numbers, which become static data: tables computed from strings would be initialised lazily,
    // with a check at each use. `CharacterTableTests` compares them with the characters.
    static let tokens = CharacterTable(low: 0x03FF_6CFA_0000_0000, high: 0x57FF_FFFF_C7FF_FFFE)
    /// The characters of a path: `pchar` and `/` of RFC 3986 §3.3, and `%`.
    static let path = CharacterTable(low: 0x2FFF_FFF2_0000_0000, high: 0x47FF_FFFE_87FF_FFFF)
    /// The characters of a query: those of RFC 3986 §3.4, and those that browsers do not encode.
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

    var withoutPercent: Self { Self(low: low & ~(1 << 0x25), high: high) }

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
        let own: Span<UInt8> = extracting(range)
        @inline(__always)
        func agrees<Word: FixedWidthInteger & BitwiseCopyable>(at offset: Int, _ sixth: Word)
            -> Bool
        {
            let wanted: Word = text.withBytes { $0.load(Word.self, at: offset) }
            let found: Word = own.load(Word.self, at: offset)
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

    @inline(__always)
    func hasLineEnd(at index: Int) -> Bool {
        index <= count &- 2 && load(UInt16.self, at: index) == UInt16(littleEndian: 0x0A0D)
    }

    /// The eight bytes from `index` on, the first as the lowest; those beyond the end are zero.
    @inline(__always)
    func word(at index: Int) -> UInt64 {
        guard index >= 0, index <= count &- 8 else { return lastWord(at: index) }
        return UInt64(littleEndian: load(UInt64.self, at: index))
    }

    private func lastWord(at start: Int) -> UInt64 {
        precondition(start >= 0 && start > count &- 8, "a word that is not the last")
        guard count < 8 else {
            let last: UInt64 = load(UInt64.self, at: count &- 8)
            return UInt64(littleEndian: last) >> (8 &* (start &+ 8 &- count))
        }
        var word: UInt64 = 0
        for index in (start..<count).reversed() { word = word << 8 | UInt64(self[index]) }
        return word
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

    /// The index of the first byte that is no printable ASCII from `start` on; else `end`.
    @inline(__always)
    func firstUnprintable(from start: Int, to end: Int) -> Int {
        search(from: start, to: end) { word, ones in (word &- ones &* 0x20) | (word &+ ones) }
    }

    /// The same, where a space counts as not printable.
    @inline(__always)
    func firstInvisible(from start: Int, to end: Int) -> Int {
        search(from: start, to: end) { word, ones in (word &- ones &* 0x21) | (word &+ ones) }
    }

    /// The index of the first control character but the tab from `start` on; else `end`.
    @inline(__always)
    func firstControl(from start: Int, to end: Int) -> Int {
        let index: Int = firstUnprintable(from: start, to: end)
        guard index < end, self[index] != ASCII.carriageReturn else { return index }
        return firstControl(amongAnyFrom: index, to: end)
    }

    /// The same with a dearer test, which passes over bytes above ASCII.
    @inline(never)
    private func firstControl(amongAnyFrom start: Int, to end: Int) -> Int {
        var index: Int = start
        while true {
            index = search(from: index, to: end) { word, ones in
                ((word &- ones &* 0x20) | ((word ^ (ones &* 0x7F)) &- ones)) & ~word
            }
            guard index < end, self[index] == ASCII.tab else { return index }
            index &+= 1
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

    /// The index of the first colon of a line; the end of a line without a colon.
    @inline(__always)
    func colon(in line: Range<Int>) -> Int {
        first(ASCII.colon, from: line.lowerBound, to: line.upperBound)
    }

    /// Looks at eight bytes at once: `mark` sets the high bit of the first that is wanted.
    ///
    /// It does so by sums and differences, whose carry can mark only bytes behind that one.
    @inline(__always)
    private func search(from start: Int, to end: Int, _ mark: (UInt64, _ ones: UInt64) -> UInt64)
        -> Int
    {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var found: UInt64 = 0
        let index: Int = scanWords(from: start, to: end) { word in
            found = mark(word, ones) & (ones &* 0x80)
            return found != 0
        }
        if found == 0 {
            guard index < end else { return end }
            found = mark(lastWord(at: index), ones) & (ones &* 0x80)
        }
        return Swift.min(end, index &+ found.trailingZeroBitCount / 8)
    }

    /// The index of the first byte from `start` on that is not in `table`; else `end`.
    @inline(__always)
    func first(notIn table: CharacterTable, from start: Int, to end: Int) -> Int {
        precondition(start >= 0 && end <= count, "a search beyond the bytes")
        var index: Int = start
        while index < end, table.contains(self[index]) { index &+= 1 }
        return index
    }

    /// Whether the bytes in `range` may be the value of a field.
    @inline(__always)
    func isFieldValue(_ range: Range<Int>) -> Bool {
        firstControl(from: range.lowerBound, to: range.upperBound) == range.upperBound
    }

    package func equals(_ other: borrowing Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        var index: Int = 0
        while index < count, word(at: index) == other.word(at: index) { index &+= 8 }
        return index >= count
    }

    /// Spreads texts over a table; a sender can choose texts that collide.
    package var hash: UInt64 {
        var (hash, index): (UInt64, Int) = (UInt64(count), 0)
        while index < count {
            hash = (hash ^ word(at: index)) &* 0x9E37_79B9_7F4A_7C15
            hash ^= hash >> 32
            index &+= 8
        }
        return hash
    }

    package func equalsIgnoringCase(_ other: borrowing Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        for index in indices
        where self[index] != other[index]
            && ASCII.lowercased(self[index]) != ASCII.lowercased(other[index])
        {
            return false
        }
        return true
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
        let stop: Int = min(bytes.count, lineStart + limit + 1)
        let index: Int = bytes.firstUnprintable(from: scanned, to: stop)
        guard index < stop, bytes.hasLineEnd(at: index) else {
            return judge(from: max(scanned, index), of: bytes, stop, limit, isLenient)
        }
        return takeLine(to: index, next: index &+ 2)
    }

    @inline(__always)
    private mutating func takeLine(to end: Int, next: Int) -> Found {
        defer { (lineStart, scanned) = (next, next) }
        return .line(Range(uncheckedBounds: (lineStart, end)))
    }

    /// The quick search has ended at `start`, where no CRLF stands.
    @inline(never)
    private mutating func judge(
        from start: Int,
        of bytes: borrowing Span<UInt8>,
        _ stop: Int,
        _ limit: Int,
        _ isLenient: Bool
    ) -> Found {
        let index: Int = max(start, bytes.firstControl(from: start, to: stop))
        if index < stop, bytes.hasLineEnd(at: index) { return takeLine(to: index, next: index + 2) }
        let isCarriageReturn: Bool = index < stop && bytes[index] == ASCII.carriageReturn
        guard index < stop, !isCarriageReturn || index &+ 1 < bytes.count else {
            scanned = index
            return index &- lineStart > limit ? .tooLong : .more
        }
        guard bytes[index] == ASCII.lineFeed else {
            return .flaw(isCarriageReturn ? .bareCarriageReturn : .controlCharacter)
        }
        return isLenient ? takeLine(to: index, next: index + 1) : .flaw(.bareLineFeed)
    }
}
