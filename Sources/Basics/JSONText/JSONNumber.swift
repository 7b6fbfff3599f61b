// SPDX-License-Identifier: Apache-2.0

/// The text of a number, which keeps its exact value.
package struct JSONNumber: Equatable, Sendable {
    package let text: String

    /// The value, if the text has only digits and fits.
    package var unsigned: UInt64? {
        // `UInt64("-0")` is 0, but a sign is no digit.
        text.utf8.first == UInt8(ascii: "-") ? nil : UInt64(text)
    }
}

extension JSONReader {
    /// Reads a number (RFC 8259 §6).
    package mutating func number() throws(JSONError) -> JSONNumber {
        let range: Range<Int> = try skipNumber()
        return JSONNumber(text: String(decoding: bytes[range], as: UTF8.self))
    }

    @discardableResult
    mutating func skipNumber() throws(JSONError) -> Range<Int> {
        skipWhitespace()
        let start = offset
        if peek == UInt8(ascii: "-") { offset += 1 }
        let leadingZero = peek == UInt8(ascii: "0")
        let digits = skipDigits()
        guard digits > 0 else { throw fault(from: start) }
        guard !leadingZero || digits == 1 else { throw .invalidNumber(at: start) }
        if peek == UInt8(ascii: ".") {
            offset += 1
            guard skipDigits() > 0 else { throw fault(from: start) }
        }
        if peek == UInt8(ascii: "e") || peek == UInt8(ascii: "E") {
            offset += 1
            if peek == UInt8(ascii: "+") || peek == UInt8(ascii: "-") { offset += 1 }
            guard skipDigits() > 0 else { throw fault(from: start) }
        }
        atStart = false
        return start..<offset
    }

    /// Reads a number that has only digits and fits; for anything else, `nil` and nothing is read.
    ///
    /// Unlike `number`, it allocates no text.
    package mutating func plainUnsigned() -> UInt64? {
        skipWhitespace()
        var next: Int = offset
        var value: UInt64 = 0
        while next < end, case let digit = bytes[next] &- UInt8(ascii: "0"), digit < 10 {
            if value >= UInt64.max / 10 {
                guard value == UInt64.max / 10, digit <= UInt64.max % 10 else { return nil }
            }
            value = value &* 10 &+ UInt64(digit)
            next &+= 1
        }
        guard next > offset, bytes[offset] != UInt8(ascii: "0") || next == offset + 1 else {
            return nil
        }
        if next < end,
            bytes[next] == UInt8(ascii: ".") || bytes[next] | 0x20 == UInt8(ascii: "e")
        {
            return nil
        }
        offset = next
        atStart = false
        return value
    }

    private var peek: UInt8? { offset < end ? bytes[offset] : nil }

    /// - Returns: the number of digits.
    private mutating func skipDigits() -> Int {
        let start = offset
        while let byte = peek, byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") { offset += 1 }
        return offset - start
    }

    private func fault(from start: Int) -> JSONError {
        offset < end ? .invalidNumber(at: start) : .unexpectedEnd
    }
}
