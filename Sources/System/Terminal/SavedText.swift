// SPDX-License-Identifier: Apache-2.0

/// Text files as editors and shells save them.
///
/// pingd and pingctl read settings, keys and tokens through this.
package enum SavedText {
    /// Converts a text to UTF-8 without a byte-order mark.
    ///
    /// Windows programs write UTF-16, in either order of bytes, or put a mark before UTF-8. Bytes
    /// in any other encoding are returned as they are.
    package static func utf8(_ bytes: [UInt8]) -> [UInt8] {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
        guard bytes.count >= 2, bytes.count.isMultiple(of: 2) else { return bytes }
        let high: Int
        // Without a mark, the zero beside the first ASCII character shows the order.
        switch (bytes[0], bytes[1]) {
        case (0xFE, 0xFF), (0, 1...): high = 0
        case (0xFF, 0xFE), (1..., 0): high = 1
        default: return bytes
        }
        let units = stride(from: 0, to: bytes.count, by: 2).map { start in
            UInt16(bytes[start + high]) << 8 | UInt16(bytes[start + 1 - high])
        }
        let text = units.first == 0xFEFF ? units.dropFirst() : units[...]
        return String(validating: text, as: UTF16.self).map { Array($0.utf8) } ?? bytes
    }

    /// The first line that is not UTF-8, counted from 1.
    package static func invalidLine(_ bytes: [UInt8]) -> Int? {
        bytes.split(separator: 0x0A, omittingEmptySubsequences: false)
            .firstIndex { String(validating: $0, as: UTF8.self) == nil }
            .map { $0 + 1 }
    }
}
