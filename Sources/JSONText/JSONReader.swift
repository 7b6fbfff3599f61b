// SPDX-License-Identifier: Apache-2.0

/// Reads a JSON text (RFC 8259) value by value, and validates it on the way.
///
/// The caller asks for the kind of value that it expects, and gets an error for any other. Time and
/// memory are proportional to the length of the text.
///
/// The gateway reads the bodies of requests with it.
package struct JSONReader {
    let bytes: [UInt8]
    let dialect: JSONDialect
    private let maximumDepth: Int
    package var offset = 0
    private var openObjects: [KeySet] = []
    private var depth = 0
    /// Whether the next value is the first of its container, and has no comma before it.
    var atStart = true

    /// - Parameters:
    ///   - bytes: the complete text.
    ///   - dialect: the rules for strings and keys.
    ///   - maximumDepth: most levels of nested arrays and objects.
    package init(_ bytes: [UInt8], dialect: JSONDialect = .strict, maximumDepth: Int = 32) {
        self.bytes = bytes
        self.dialect = dialect
        self.maximumDepth = maximumDepth
    }

    /// The kind of the next value, by its first byte.
    package mutating func kind() throws(JSONError) -> JSONKind {
        skipWhitespace()
        guard offset < bytes.count else { throw .unexpectedEnd }
        switch bytes[offset] {
        case UInt8(ascii: "{"): return .object
        case UInt8(ascii: "["): return .array
        case UInt8(ascii: "\""): return .string
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return .number
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .bool
        case UInt8(ascii: "n"): return .null
        case let other: throw .unexpectedByte(other, at: offset)
        }
    }

    package mutating func enterObject() throws(JSONError) {
        try enter(UInt8(ascii: "{"))
        openObjects.append(KeySet())
    }

    /// Reads the next key of the current object; `nil` at its end.
    ///
    /// Read or skip its value next.
    package mutating func nextKey() throws(JSONError) -> String? {
        guard try hasNext(before: UInt8(ascii: "}")) else {
            openObjects.removeLast()
            return nil
        }
        skipWhitespace()
        let start = offset
        let key = try string()
        if dialect == .strict, !openObjects[openObjects.count - 1].insert(key) {
            throw .duplicateKey(key, at: start)
        }
        skipWhitespace()
        try expect(UInt8(ascii: ":"))
        return key
    }

    package mutating func enterArray() throws(JSONError) { try enter(UInt8(ascii: "[")) }

    /// Whether the current array has another element, which must be read or skipped next.
    package mutating func nextElement() throws(JSONError) -> Bool {
        try hasNext(before: UInt8(ascii: "]"))
    }

    package mutating func bool() throws(JSONError) -> Bool {
        skipWhitespace()
        guard offset < bytes.count else { throw .unexpectedEnd }
        let isTrue = bytes[offset] == UInt8(ascii: "t")
        try word(isTrue ? "true" : "false")
        return isTrue
    }

    package mutating func null() throws(JSONError) { try word("null") }

    /// Skips a value of any kind.
    ///
    /// - Returns: its bytes, without white space around them.
    @discardableResult
    package mutating func skip() throws(JSONError) -> Range<Int> {
        let kind = try kind()
        let start = offset
        switch kind {
        case .object:
            try enterObject()
            while try nextKey() != nil { try skip() }
        case .array:
            try enterArray()
            while try nextElement() { try skip() }
        case .string: try skipString()
        case .number: if plainUnsigned() == nil { _ = try number() }
        case .bool: _ = try bool()
        case .null: try null()
        }
        return start..<offset
    }

    /// Throws unless only white space follows.
    package mutating func finish() throws(JSONError) {
        skipWhitespace()
        guard offset == bytes.count else { throw .trailingBytes(at: offset) }
    }

    /// The bytes of a skipped value, without white space between its tokens.
    package func compact(_ range: Range<Int>) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(range.count)
        var inString = false
        var escaped = false
        for byte in bytes[range] {
            if inString {
                inString = escaped || byte != UInt8(ascii: "\"")
                escaped = !escaped && byte == UInt8(ascii: "\\")
            } else if Self.isWhitespace(byte) {
                continue
            } else {
                inString = byte == UInt8(ascii: "\"")
            }
            result.append(byte)
        }
        return result
    }

    // MARK: - Tokens

    mutating func skipWhitespace() {
        while offset < bytes.count, Self.isWhitespace(bytes[offset]) { offset += 1 }
    }

    mutating func expect(_ byte: UInt8) throws(JSONError) {
        guard offset < bytes.count else { throw .unexpectedEnd }
        guard bytes[offset] == byte else { throw .unexpectedByte(bytes[offset], at: offset) }
        offset += 1
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09
    }

    private mutating func enter(_ opening: UInt8) throws(JSONError) {
        skipWhitespace()
        let start = offset
        try expect(opening)
        guard depth < maximumDepth else { throw .tooDeep(limit: maximumDepth, at: start) }
        depth += 1
        atStart = true
    }

    private mutating func hasNext(before closing: UInt8) throws(JSONError) -> Bool {
        skipWhitespace()
        guard offset < bytes.count else { throw .unexpectedEnd }
        if bytes[offset] == closing {
            offset += 1
            depth -= 1
            atStart = false
            return false
        }
        if !atStart { try expect(UInt8(ascii: ",")) }
        atStart = false
        return true
    }

    private mutating func word(_ expected: StaticString) throws(JSONError) {
        skipWhitespace()
        for index in 0..<expected.utf8CodeUnitCount {
            try expect(expected.utf8Start[index])
        }
        atStart = false
    }
}

extension JSONReader {
    /// Reads a string and resolves its escapes (RFC 8259 §7).
    package mutating func string() throws(JSONError) -> String {
        skipWhitespace()
        let start = offset
        try expect(UInt8(ascii: "\""))
        // Most strings have no escape, and need no second buffer.
        let plain = try skipPlain()
        var text: String?
        if bytes[offset] == UInt8(ascii: "\"") {
            text = decode(plain)
        } else {
            let resolved = try resolveEscapes(after: plain)
            text = decode(resolved[...])
        }
        offset += 1
        guard let text else { throw .invalidUTF8(at: start) }
        atStart = false
        return text
    }

    /// Skips a string; the usual one, ASCII without escapes, is not copied.
    private mutating func skipString() throws(JSONError) {
        let start = offset
        try expect(UInt8(ascii: "\""))
        let plain = try skipPlain()
        guard bytes[offset] == UInt8(ascii: "\""), bytes[plain].allSatisfy({ $0 < 0x80 }) else {
            offset = start
            _ = try string()
            return
        }
        offset += 1
        atStart = false
    }

    private func decode(_ range: Range<Int>) -> String? {
        let ascii: String? = bytes.withUnsafeBufferPointer { bytes in
            let text = UnsafeBufferPointer(rebasing: bytes[range])
            // ASCII is always valid UTF-8.
            let bits = text.reduce(0) { $0 | $1 }
            return bits < 0x80 ? String(decoding: text, as: UTF8.self) : nil
        }
        return ascii ?? decode(bytes[range])
    }

    private func decode(_ slice: ArraySlice<UInt8>) -> String? {
        switch dialect {
        case .strict: String(validating: slice, as: UTF8.self)
        case .lenient: String(decoding: slice, as: UTF8.self)
        }
    }

    /// Skips characters up to a quotation mark or a backslash.
    private mutating func skipPlain() throws(JSONError) -> Range<Int> {
        let start = offset
        while offset < bytes.count {
            let byte = bytes[offset]
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { return start..<offset }
            guard byte >= 0x20 else { throw .controlCharacter(at: offset) }
            offset += 1
        }
        throw .unexpectedEnd
    }

    private mutating func resolveEscapes(after plain: Range<Int>) throws(JSONError) -> [UInt8] {
        var resolved = Array(bytes[plain])
        while bytes[offset] == UInt8(ascii: "\\") {
            try appendEscape(to: &resolved)
            resolved += bytes[try skipPlain()]
        }
        return resolved
    }

    private mutating func appendEscape(to text: inout [UInt8]) throws(JSONError) {
        let start = offset
        offset += 1
        guard offset < bytes.count else { throw .unexpectedEnd }
        let letter = bytes[offset]
        offset += 1
        switch letter {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(letter)
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"):
            let scalar = try unicodeEscape(from: start)
            text.append(contentsOf: String(scalar).utf8)
        default: throw .invalidEscape(at: start)
        }
    }

    /// Reads `\uXXXX`, or two of them that are a surrogate pair.
    private mutating func unicodeEscape(from start: Int) throws(JSONError) -> UnicodeScalar {
        let unit = try hexadecimal(from: start)
        if let scalar = UnicodeScalar(unit) { return scalar }
        let resume = offset
        if UTF16.isLeadSurrogate(unit), offset + 1 < bytes.count,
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
            guard offset < bytes.count else { throw .unexpectedEnd }
            guard let digit = Character(UnicodeScalar(bytes[offset])).hexDigitValue else {
                throw .invalidEscape(at: start)
            }
            unit = unit << 4 | UInt16(digit)
            offset += 1
        }
        return unit
    }
}

/// The kind of a JSON value.
package enum JSONKind: String, Equatable, Sendable {
    case object, array, string, number, bool, null

    /// The name with its article, for error messages.
    package var phrase: String {
        switch self {
        case .object: "an object"
        case .array: "an array"
        case .string: "a string"
        case .number: "a number"
        case .bool: "true or false"
        case .null: "null"
        }
    }
}

/// The rules for strings and keys; the grammar is always that of RFC 8259.
package enum JSONDialect: Sendable {
    /// Strings must be UTF-8 without lone surrogates, and keys unique, so that all readers
    /// understand the text alike (RFC 7493).
    case strict
    /// The rules of Go's encoding/json: invalid UTF-8 and lone surrogates become U+FFFD, and keys
    /// may repeat.
    case lenient
}
