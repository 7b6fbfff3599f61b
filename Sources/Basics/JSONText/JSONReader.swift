// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Reads a JSON text (RFC 8259) value by value, and validates it on the way.
///
/// The caller asks for the kind of value that it expects, and gets an error for any other. Time and
/// memory are proportional to the length of the text.
///
/// The API server reads the bodies of requests with it.
package struct JSONReader {
    package let bytes: [UInt8]
    let dialect: JSONDialect
    private let maximumDepth: Int
    package internal(set) var offset: Int = 0
    /// The offset behind the text.
    private(set) var end: Int
    /// The bytes of the strings that differ from their spelling, for `JSONString`.
    var resolved: [UInt8] = []
    private var keys = OpenKeys()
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
        end = bytes.count
    }

    /// Begins another text, which is a part of the same bytes, and keeps the reader's memory.
    ///
    /// Offsets still count from the first of all bytes.
    package mutating func restart(in range: Range<Int>) {
        precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "not in the bytes")
        offset = range.lowerBound
        end = range.upperBound
        depth = 0
        atStart = true
        if !resolved.isEmpty { resolved.removeAll(keepingCapacity: true) }
        keys.removeAll()
    }

    /// The kind of the next value, by its first byte.
    package mutating func kind() throws(JSONError) -> JSONKind {
        skipWhitespace()
        guard offset < end else { throw .unexpectedEnd }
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

    /// Whether the next value begins like `null`.
    package mutating func isAtNull() -> Bool {
        skipWhitespace()
        return offset < end && bytes[offset] == UInt8(ascii: "n")
    }

    package mutating func enterObject() throws(JSONError) { try enter(UInt8(ascii: "{")) }

    /// Reads the next key of the current object; `nil` at its end.
    ///
    /// Read or skip its value next.
    package mutating func nextKey() throws(JSONError) -> String? {
        guard let key = try nextCheckedKey() else { return nil }
        return text(of: key)
    }

    /// Like `nextKey()`, without making a `String`.
    package mutating func nextCheckedKey() throws(JSONError) -> JSONString? {
        guard try hasNext(before: UInt8(ascii: "}")) else {
            if dialect == .strict { keys.close(at: depth + 1) }
            return nil
        }
        skipWhitespace()
        let start = offset
        let key: JSONString = try checkedString()
        if dialect == .strict, !keys.insert(ifUnlikeOthers: key, at: depth), !insert(key) {
            throw .duplicateKey(text(of: key), at: start)
        }
        skipWhitespace()
        try expect(UInt8(ascii: ":"))
        return key
    }

    /// Notes a key by all its bytes; returns whether it is new in its object.
    @inline(never)
    private mutating func insert(_ key: JSONString) -> Bool {
        var known: OpenKeys = exchange(&keys, with: OpenKeys())
        defer { keys = known }
        return known.insert(key, at: depth, of: self)
    }

    package mutating func enterArray() throws(JSONError) { try enter(UInt8(ascii: "[")) }

    /// Whether the current array has another element, which must be read or skipped next.
    package mutating func nextElement() throws(JSONError) -> Bool {
        try hasNext(before: UInt8(ascii: "]"))
    }

    package mutating func bool() throws(JSONError) -> Bool {
        skipWhitespace()
        guard offset < end else { throw .unexpectedEnd }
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
            while try nextCheckedKey() != nil { try skip() }
        case .array:
            try enterArray()
            while try nextElement() { try skip() }
        case .string: _ = try checkedString()
        case .number: try skipNumber()
        case .bool: _ = try bool()
        case .null: try null()
        }
        return start..<offset
    }

    /// Skips the next value if it is spelt like the string, array or object at `earlier`.
    package mutating func skip(ifSpeltLike earlier: Range<Int>) -> Bool {
        skipWhitespace()
        guard earlier.count <= end - offset else { return false }
        for done in stride(from: 0, to: earlier.count, by: 8) {
            let ours: UInt64 = bytes.word(of: offset + done..<offset + earlier.count)
            guard ours == bytes.word(of: earlier.dropFirst(done)) else { return false }
        }
        offset = offset + earlier.count
        atStart = false
        return true
    }

    /// Throws unless only white space follows.
    package mutating func finish() throws(JSONError) {
        skipWhitespace()
        guard offset == end else { throw .trailingBytes(at: offset) }
    }

    /// The bytes of a skipped value, without white space between its tokens.
    package func compact(_ range: Range<Int>) -> [UInt8] {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: range.count) { result in
            let count: Int = bytes.withUnsafeBufferPointer {
                Self.compact(UnsafeBufferPointer(rebasing: $0[range]), into: result)
            }
            return [UInt8](UnsafeBufferPointer(rebasing: result[..<count]))
        }
    }

    /// Reads a value of any kind, and returns its bytes without white space between its tokens.
    package mutating func compactValue() throws(JSONError) -> [UInt8] {
        var value: [UInt8] = []
        try appendCompactValue(to: &value)
        return value
    }

    package mutating func appendCompactValue(to output: inout [UInt8]) throws(JSONError) {
        let range: Range<Int> = try skip()
        for start in stride(from: range.lowerBound, to: range.upperBound, by: 8) {
            let spaces: UInt64 = bytes.word(of: start..<range.upperBound).marks(below: 0x21)
            // The zeros behind the value are marked too.
            if spaces != 0, start + spaces.trailingZeroBitCount / 8 < range.upperBound {
                return output += compact(range)
            }
        }
        output.append(contentsOf: bytes.span.extracting(range))
    }

    /// - Returns: the number of bytes in `result`, which has room for all of `value`.
    private static func compact(
        _ value: UnsafeBufferPointer<UInt8>,
        into result: UnsafeMutableBufferPointer<UInt8>
    ) -> Int {
        var count: Int = 0
        var inString: Bool = false
        var isEscaped: Bool = false
        for byte in value {
            if inString {
                inString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            } else if isWhitespace(byte) {
                continue
            } else {
                inString = byte == UInt8(ascii: "\"")
            }
            result[count] = byte
            count &+= 1
        }
        return count
    }

    // MARK: - Tokens

    @inline(__always)
    mutating func skipWhitespace() {
        while offset < end, Self.isWhitespace(bytes[offset]) { offset &+= 1 }
    }

    @inline(__always)
    mutating func expect(_ byte: UInt8) throws(JSONError) {
        guard offset < end else { throw .unexpectedEnd }
        guard bytes[offset] == byte else { throw .unexpectedByte(bytes[offset], at: offset) }
        offset += 1
    }

    @inline(__always)
    private static func isWhitespace(_ byte: UInt8) -> Bool {
        byte <= 0x20 && (byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09)
    }

    private mutating func enter(_ opening: UInt8) throws(JSONError) {
        skipWhitespace()
        let start = offset
        try expect(opening)
        guard depth < maximumDepth else { throw .tooDeep(limit: maximumDepth, at: start) }
        depth += 1
        atStart = true
    }

    @inline(__always)
    private mutating func hasNext(before closing: UInt8) throws(JSONError) -> Bool {
        skipWhitespace()
        guard offset < end else { throw .unexpectedEnd }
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
