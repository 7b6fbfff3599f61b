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
