// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials

/// Base64 with the standard alphabet and padding (RFC 4648 §4), in which JSON and Serf carry bytes.
package enum Base64 {
    private static let alphabet: StaticString =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
    private static let padding = UInt8(ascii: "=")
    /// The two digits of each twelve bits, as they lie in memory.
    private static let pairs: [UInt16] = (0..<4_096).map { bits in
        let digits: UnsafePointer<UInt8> = alphabet.utf8Start
        return (UInt16(digits[bits >> 6]) << 8 | UInt16(digits[bits & 63])).bigEndian
    }

    package static func encode(_ bytes: [UInt8]) -> String {
        let count = length(of: bytes.count)
        return String(unsafeUninitializedCapacity: count) { text in
            bytes.withUnsafeBytes { encode($0, into: UnsafeMutableRawBufferPointer(text)) }
            return count
        }
    }

    /// The same with the alphabet for URLs, and without padding (RFC 4648 §5).
    package static func encodeForURL(_ bytes: [UInt8]) -> String {
        String(encode(bytes).filter { $0 != "=" }.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
    }

    /// Reads either alphabet, with or without padding.
    package static func decodeLoosely(_ text: String) -> [UInt8]? {
        let digits = text.filter { $0 != "=" }.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 }
        return decode(String(digits) + String(repeating: "=", count: -digits.count & 3))
    }

    /// The length of the text for this many bytes.
    static func length(of bytes: Int) -> Int { (bytes + 2) / 3 * 4 }

    /// Writes the text to the beginning of a buffer that has room for it.
    static func encode(_ bytes: UnsafeRawBufferPointer, into text: UnsafeMutableRawBufferPointer) {
        precondition(text.count >= length(of: bytes.count), "no room for the text")
        var index: Int = 0
        var place: Int = 0
        pairs.withUnsafeBufferPointer { pairs in
            // Six bytes at a time, of the eight that are read.
            while index &+ 8 <= bytes.count {
                let bits: UInt64 = bytes.loadUnaligned(fromByteOffset: index, as: UInt64.self)
                    .bigEndian
                for step in 0..<4 {
                    let pair: UInt16 = pairs[
                        Int(truncatingIfNeeded: bits &>> (52 &- 12 &* step)) & 0xFFF
                    ]
                    text.storeBytes(of: pair, toByteOffset: place &+ 2 &* step, as: UInt16.self)
                }
                index &+= 6
                place &+= 8
            }
        }
        let alphabet: UnsafePointer<UInt8> = alphabet.utf8Start
        while index < bytes.count {
            let left: Int = bytes.count &- index
            var bits = Int(bytes[index]) << 16
            if left > 1 { bits |= Int(bytes[index &+ 1]) << 8 }
            if left > 2 { bits |= Int(bytes[index &+ 2]) }
            text[place] = alphabet[bits >> 18]
            text[place &+ 1] = alphabet[bits >> 12 & 63]
            text[place &+ 2] = left > 1 ? alphabet[bits >> 6 & 63] : padding
            text[place &+ 3] = left > 2 ? alphabet[bits & 63] : padding
            index &+= 3
            place &+= 4
        }
    }

    /// `nil` for anything but digits of the standard alphabet with their padding.
    package static func decode(_ text: String) -> [UInt8]? { decode(digits: Array(text.utf8)) }

    package static func decode(digits: [UInt8]) -> [UInt8]? {
        // Foundation would accept `aa=a` and `====`.
        let end: ArraySlice<UInt8> = digits.drop { $0 != padding }
        guard end.count <= 2, end.allSatisfy({ $0 == padding }) else { return nil }
        return Data(base64Encoded: Data(digits)).map { [UInt8]($0) }
    }
}
