// SPDX-License-Identifier: Apache-2.0

/// Gives numbers and columns a fixed width; a longer text is never cut.
///
/// A width counts characters. pingctl's tables count the cells of a terminal instead.
extension String {
    /// The text with spaces after it.
    package func leftAligned(width: Int) -> String {
        self + String(repeating: " ", count: Swift.max(0, width - count))
    }

    /// The text with `filler` before it.
    @usableFromInline
    package func rightAligned(width: Int, filler: Character = " ") -> String {
        String(repeating: filler, count: Swift.max(0, width - count)) + self
    }
}

extension UnsignedInteger {
    /// The number in lower-case hexadecimal, with zeros before it.
    @inlinable
    package func hexadecimal(digits: Int) -> String {
        String(self, radix: 16).rightAligned(width: digits, filler: "0")
    }
}

extension Sequence<UInt8> {
    /// Two lower-case hexadecimal digits for each byte.
    @inlinable
    package var hexadecimal: String {
        var text: [UInt8] = []
        text.append(inHexadecimal: self)
        return String(decoding: text, as: UTF8.self)
    }
}

extension [UInt8] {
    @inlinable
    package mutating func append(inHexadecimal bytes: some Sequence<UInt8>) {
        func digit(_ value: UInt8) -> UInt8 {
            value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
        }
        reserveCapacity(64)
        for byte in bytes {
            append(digit(byte >> 4))
            append(digit(byte & 15))
        }
    }
}
