// SPDX-License-Identifier: Apache-2.0

/// Percent-encoding (RFC 3986 §2.1).
package enum PercentEncoding {
    /// Encodes each byte that is neither an ASCII letter, a digit, nor one of `characters`.
    package static func encode(_ text: String, except characters: String = "-._~") -> String {
        text.utf8.map { byte in
            isAlphanumeric(byte) || characters.utf8.contains(byte)
                ? String(Unicode.Scalar(byte)) : escape(byte)
        }.joined()
    }

    /// A percent sign and two digits in capitals.
    package static func escape(_ byte: UInt8) -> String {
        "%" + byte.hexadecimal(digits: 2).uppercased()
    }

    /// Whether a byte means the same with and without its escape (§2.3).
    package static func isUnreserved(_ byte: UInt8) -> Bool {
        isAlphanumeric(byte) || "-._~".utf8.contains(byte)
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        0x30...0x39 ~= byte || 0x61...0x7A ~= byte | 0x20
    }
}

/// Decodes one layer of percent-encoding; its caller decides what to refuse.
@usableFromInline
package struct PercentDecoder {
    @usableFromInline
    package enum Spelling {
        case plain
        case escaped
        /// A percent sign without two hexadecimal digits, which is passed on as it is.
        case malformed
    }

    @usableFromInline let bytes: [UInt8]
    @usableFromInline var index: Int = 0

    @inlinable package init(_ bytes: [UInt8]) { self.bytes = bytes }

    @inlinable
    package mutating func next() -> (byte: UInt8, spelling: Spelling)? {
        guard index < bytes.count else { return nil }
        index += 1
        guard bytes[index - 1] == UInt8(ascii: "%") else { return (bytes[index - 1], .plain) }
        guard index + 1 < bytes.count, let high = bytes[index].hexDigit,
            let low = bytes[index + 1].hexDigit
        else { return (UInt8(ascii: "%"), .malformed) }
        index += 2
        return (high << 4 | low, .escaped)
    }
}

extension UInt8 {
    /// The value of a hexadecimal digit.
    @inlinable @inline(__always)
    package var hexDigit: UInt8? {
        switch self {
        case 0x30...0x39: self - 0x30
        case 0x41...0x46: self - 0x41 + 10
        case 0x61...0x66: self - 0x61 + 10
        default: nil
        }
    }
}
