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

    /// Returns the next line without its line feed, and its number, which counts from 1.
    package mutating func next() -> (number: Int, bytes: ArraySlice<UInt8>)? {
        while offset < bytes.count {
            var end = offset
            while end < bytes.count, bytes[end] != 0x0A { end += 1 }
            let line = bytes[offset..<end]
            offset = end + 1
            number += 1
            if line.contains(where: { $0 != 0x20 && $0 != 0x09 && $0 != 0x0D }) {
                return (number, line)
            }
        }
        return nil
    }
}
