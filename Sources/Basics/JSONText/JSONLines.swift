// SPDX-License-Identifier: Apache-2.0

/// The lines of a text with one JSON value in each (NDJSON), as editors and shells leave it.
///
/// A line ends with a line feed or with the text. Lines of white space are skipped, and so is a
/// byte-order mark at the beginning. `POST /send/batch` reads its body with it.
package struct JSONLines: Sequence, IteratorProtocol {
    private let bytes: [UInt8]
    private var offset: Int
    private var number: Int = 0

    package init(_ bytes: [UInt8]) {
        self.bytes = bytes
        offset = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
    }

    /// Returns the place of the next line without its line feed, and its number, counted from 1.
    package mutating func next() -> (number: Int, range: Range<Int>)? {
        while offset < bytes.count {
            let line: Range<Int> = offset..<endOfLine()
            offset = line.upperBound + 1
            number += 1
            for index in line
            where bytes[index] != 0x20 && bytes[index] != 0x09 && bytes[index] != 0x0D {
                return (number, line)
            }
        }
        return nil
    }

    private func endOfLine() -> Int {
        var end: Int = offset
        while end < bytes.count {
            let feeds: UInt64 = bytes.word(of: end..<bytes.count).marks(of: 0x0A)
            guard feeds == 0 else { return end + feeds.trailingZeroBitCount / 8 }
            end += 8
        }
        return bytes.count
    }
}

extension JSONLines {
    /// Appends compact JSON, with escapes for U+0085, U+2028 and U+2029.
    ///
    /// JSON allows them in strings, but readers such as Python's `splitlines` end a line there.
    /// Every other character that ends a line is below U+0020, and so is escaped already.
    package static func append(line json: [UInt8], to bytes: inout [UInt8]) {
        var start: Int = 0
        var index: Int = 0
        while index < json.count {
            let word: UInt64 = json.word(of: index..<json.count)
            let leads: UInt64 = word.marks(of: 0xC2) | word.marks(of: 0xE2)
            guard leads != 0 else {
                index += 8
                continue
            }
            index += leads.trailingZeroBitCount / 8
            guard let (count, escape) = lineEnd(in: json.word(of: index..<json.count)) else {
                index += 1
                continue
            }
            bytes += json[start..<index]
            bytes += escape.utf8
            index += count
            start = index
        }
        bytes += json[start...]
    }

    /// The length and the escape of the line end that a word begins with; its first byte is lowest.
    private static func lineEnd(in word: UInt64) -> (count: Int, escape: String)? {
        if word & 0xFFFF == 0x85C2 { return (2, #"\u0085"#) }
        return switch word & 0xFF_FFFF {
        case 0xA8_80E2: (3, #"\u2028"#)
        case 0xA9_80E2: (3, #"\u2029"#)
        default: nil
        }
    }
}
