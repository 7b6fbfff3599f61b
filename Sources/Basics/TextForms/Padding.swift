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
        Array(self).withUnsafeBytes { String(inHexadecimal: $0) }
    }
}

extension String {
    @usableFromInline
    package init(inHexadecimal bytes: UnsafeRawBufferPointer) {
        self.init(unsafeUninitializedCapacity: 2 * bytes.count) { buffer in
            var text = ShortText(buffer: buffer)
            text.put(inHexadecimal: bytes)
            return text.written.count
        }
    }
}
