// SPDX-License-Identifier: Apache-2.0

/// A string that a `JSONReader` has checked; only that reader has all its bytes.
///
/// It is compared with a short name in two instructions, and reading it allocates nothing.
@usableFromInline
package struct JSONString {
    /// The first eight bytes, the first one lowest, filled up with zeros.
    @usableFromInline let head: UInt64
    /// The number of bytes, with the escapes resolved.
    @usableFromInline package let count: Int
    /// The offset of the first byte in the text, or among the reader's resolved strings.
    let start: Int
    let isResolved: Bool

    /// Whether the string has the bytes of a name, which may have eight at most.
    @inlinable @inline(__always)
    package static func ~= (name: StaticString, string: JSONString) -> Bool {
        assert(name.utf8CodeUnitCount <= 8, "a name has more than eight bytes")
        guard name.utf8CodeUnitCount == string.count else { return false }
        var head: UInt64 = 0
        for index in 0..<name.utf8CodeUnitCount {
            head |= UInt64(name.utf8Start[index]) &<< UInt64(8 &* index)
        }
        return head == string.head
    }

    /// The same string for `~=`, with the capitals of ASCII as small letters.
    package var lowercased: JSONString {
        let low: UInt64 = head & .each(0x7F)
        let capitals: UInt64 = ((low &+ .each(0x3F)) ^ (low &+ .each(0x25))) & ~head & .each(0x80)
        return JSONString(
            head: head | capitals >> 2,
            count: count,
            start: start,
            isResolved: isResolved
        )
    }
}

extension JSONReader {
    /// Reads a string and resolves its escapes (RFC 8259 §7).
    package mutating func string() throws(JSONError) -> String {
        let string: JSONString = try checkedString()
        return text(of: string)
    }

    /// Reads a string, and returns its bytes.
    package mutating func utf8() throws(JSONError) -> [UInt8] {
        let string: JSONString = try checkedString()
        return utf8(of: string)
    }

    /// Reads a string without copying it, unless it has escapes.
    @inline(__always)
    package mutating func checkedString() throws(JSONError) -> JSONString {
        skipWhitespace()
        let opening: Int = offset
        try expect(UInt8(ascii: "\""))
        let (plain, isASCII) = try skipPlain()
        guard bytes[offset] == UInt8(ascii: "\""), isASCII || Self.isUTF8(bytes, plain) else {
            return try resolvedString(after: plain, opening: opening)
        }
        offset += 1
        atStart = false
        return JSONString(
            head: bytes.word(of: plain),
            count: plain.count,
            start: plain.lowerBound,
            isResolved: false
        )
    }

    package func text(of string: JSONString) -> String {
        withBytes(of: string) { String(decoding: $0, as: UTF8.self) }
    }

    func utf8(of string: JSONString) -> [UInt8] { withBytes(of: string) { [UInt8]($0) } }

    /// Lends the bytes of a string of the present text.
    package func lend(_ string: JSONString, to body: (borrowing Span<UInt8>) -> Void) {
        withBytes(of: string) { body($0.span) }
    }

    func withBytes<Value>(of string: JSONString, _ body: (UnsafeBufferPointer<UInt8>) -> Value)
        -> Value
    {
        let range: Range<Int> = string.start..<string.start + string.count
        guard string.isResolved else {
            return bytes.withUnsafeBufferPointer { body(UnsafeBufferPointer(rebasing: $0[range])) }
        }
        return resolved.withUnsafeBufferPointer { body(UnsafeBufferPointer(rebasing: $0[range])) }
    }

    @inline(never)
    private static func isUTF8(_ bytes: [UInt8], _ range: Range<Int>) -> Bool {
        bytes.withUnsafeBufferPointer { isUTF8(UnsafeBufferPointer(rebasing: $0[range])) }
    }

    static func isUTF8(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
        do {
            _ = try UTF8Span(validating: bytes.span)
            return true
        } catch {
            return false
        }
    }

    /// Skips characters up to a quotation mark or a backslash.
    @inline(__always)
    private mutating func skipPlain() throws(JSONError) -> (Range<Int>, isASCII: Bool) {
        let start: Int = offset
        var bits: UInt64 = 0
        while offset < end {
            // The zeros behind the end count as control characters.
            let word: UInt64 = bytes.word(of: offset..<end)
            let stops: UInt64 =
                word.marks(of: UInt8(ascii: "\"")) | word.marks(of: UInt8(ascii: "\\"))
                | word.marks(below: 0x20)
            guard stops != 0 else {
                bits |= word
                offset &+= 8
                continue
            }
            bits |= word & (stops &- 1) & ~stops
            offset &+= stops.trailingZeroBitCount >> 3
            guard offset < end else { break }
            guard bytes[offset] >= 0x20 else { throw .controlCharacter(at: offset) }
            return (start..<offset, bits & .each(0x80) == 0)
        }
        throw .unexpectedEnd
    }

    /// Reads the rest of a string that differs from its spelling, and appends it to `resolved`.
    @inline(never)
    private mutating func resolvedString(
        after plain: Range<Int>,
        opening: Int
    ) throws(JSONError) -> JSONString {
        let start: Int = resolved.count
        resolved += bytes[plain]
        while bytes[offset] == UInt8(ascii: "\\") {
            try resolveEscape()
            let (next, _) = try skipPlain()
            resolved += bytes[next]
        }
        offset += 1
        if !Self.isUTF8(resolved, start..<resolved.count) {
            guard dialect == .lenient else { throw .invalidUTF8(at: opening) }
            let repaired = String(decoding: resolved[start...], as: UTF8.self)
            resolved.replaceSubrange(start..., with: repaired.utf8)
        }
        atStart = false
        let range: Range<Int> = start..<resolved.count
        return JSONString(
            head: resolved.word(of: range),
            count: range.count,
            start: start,
            isResolved: true
        )
    }

    private mutating func resolveEscape() throws(JSONError) {
        let start = offset
        offset += 1
        guard offset < end else { throw .unexpectedEnd }
        let letter = bytes[offset]
        offset += 1
        switch letter {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): resolved.append(letter)
        case UInt8(ascii: "b"): resolved.append(0x08)
        case UInt8(ascii: "f"): resolved.append(0x0C)
        case UInt8(ascii: "n"): resolved.append(0x0A)
        case UInt8(ascii: "r"): resolved.append(0x0D)
        case UInt8(ascii: "t"): resolved.append(0x09)
        case UInt8(ascii: "u"):
            let scalar = try unicodeEscape(from: start)
            resolved.append(contentsOf: scalar.utf8)
        default: throw .invalidEscape(at: start)
        }
    }

    /// Reads `\uXXXX`, or two of them that are a surrogate pair.
    private mutating func unicodeEscape(from start: Int) throws(JSONError) -> UnicodeScalar {
        let unit = try hexadecimal(from: start)
        if let scalar = UnicodeScalar(unit) { return scalar }
        let resume = offset
        if UTF16.isLeadSurrogate(unit), offset + 1 < end,
            bytes[offset] == UInt8(ascii: "\\"), bytes[offset + 1] == UInt8(ascii: "u")
        {
            offset += 2
            let second = try hexadecimal(from: resume)
            if UTF16.isTrailSurrogate(second) {
                return UTF16.decode(UTF16.EncodedScalar([unit, second]))
            }
            offset = resume
        }
        guard dialect == .lenient else { throw .loneSurrogate(at: start) }
        return "\u{FFFD}"
    }

    private mutating func hexadecimal(from start: Int) throws(JSONError) -> UInt16 {
        var unit: UInt16 = 0
        for _ in 0..<4 {
            guard offset < end else { throw .unexpectedEnd }
            guard let digit = Character(UnicodeScalar(bytes[offset])).hexDigitValue else {
                throw .invalidEscape(at: start)
            }
            unit = unit << 4 | UInt16(digit)
            offset += 1
        }
        return unit
    }
}
