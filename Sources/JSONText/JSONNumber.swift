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
        return JSONNumber(text: String(decoding: bytes[start..<offset], as: UTF8.self))
    }

    /// Reads a number that has only digits and fits; for anything else, `nil` and nothing is read.
    ///
    /// Unlike `number`, it allocates no text.
    package mutating func plainUnsigned() -> UInt64? {
        skipWhitespace()
        var (end, value): (Int, UInt64) = (offset, 0)
        while end < bytes.count, case let digit = bytes[end] &- UInt8(ascii: "0"), digit < 10 {
            let (tens, isOver) = value.multipliedReportingOverflow(by: 10)
            value = tens &+ UInt64(digit)
            guard !isOver, value >= tens else { return nil }
            end += 1
        }
        guard end > offset, bytes[offset] != UInt8(ascii: "0") || end == offset + 1 else {
            return nil
        }
        if end < bytes.count,
            bytes[end] == UInt8(ascii: ".") || bytes[end] | 0x20 == UInt8(ascii: "e")
        {
            return nil
        }
        (offset, atStart) = (end, false)
        return value
    }

    private var peek: UInt8? { offset < bytes.count ? bytes[offset] : nil }

    /// - Returns: the number of digits.
    private mutating func skipDigits() -> Int {
        let start = offset
        while let byte = peek, byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") { offset += 1 }
        return offset - start
    }

    private func fault(from start: Int) -> JSONError {
        offset < bytes.count ? .invalidNumber(at: start) : .unexpectedEnd
    }
}
