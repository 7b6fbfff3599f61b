// SPDX-License-Identifier: Apache-2.0

/// Recognises the lines of a batch that differ from an earlier one only in their `text`.
///
/// Most batches consist of such lines, and reading one as JSON takes many times as long. Any other
/// line is read in full.
struct RepeatedLine {
    private static let quotationMark: UInt8 = UInt8(ascii: "\"")

    /// The earlier line up to the first byte of its text.
    private let head: [UInt8]
    /// That line from the end of its text on.
    private let tail: [UInt8]

    /// `nil` unless the last member of the line is `text`; the line must be a valid message.
    init?(_ line: ArraySlice<UInt8>) {
        let bytes = line.last == 0x0D ? line.dropLast() : line
        guard bytes.suffix(2).elementsEqual("\"}".utf8),
            let opening = bytes.dropLast(2).lastIndex(of: Self.quotationMark)
        else { return nil }
        // A quotation mark after a colon or a space is not escaped, so it opens the last value. A
        // longer name that ends with "text" would have made the line invalid.
        let start = bytes[...opening]
        guard ["\"text\":\"", "\"text\": \""].contains(where: { start.ends(with: $0) }) else {
            return nil
        }
        head = Array(start)
        tail = Array(line[(bytes.endIndex - 2)...])
    }

    /// Returns the text of a line; `nil` if the rest differs, or the text is empty or not plain.
    func text(of line: ArraySlice<UInt8>) -> [UInt8]? {
        guard line.count > head.count + tail.count else { return nil }
        return line.withUnsafeBufferPointer { line in
            guard line.starts(with: head), line.suffix(tail.count).elementsEqual(tail) else {
                return nil
            }
            let text = UnsafeBufferPointer(rebasing: line[head.count..<line.count - tail.count])
            var bits: UInt8 = 0
            for byte in text {
                guard byte >= 0x20, byte != 0x22, byte != 0x5C else { return nil }
                bits |= byte
            }
            guard bits < 0x80 || String(validating: text, as: UTF8.self) != nil else { return nil }
            return Array(text)
        }
    }
}

extension ArraySlice<UInt8> {
    fileprivate func ends(with text: String) -> Bool {
        suffix(text.utf8.count).elementsEqual(text.utf8)
    }
}
