// SPDX-License-Identifier: Apache-2.0

/// Converts an input that comes in pieces from UTF-16 to UTF-8, and removes a byte-order mark.
///
/// Bytes in any other encoding pass unchanged. `SavedText` does the same for whole files.
struct InputDecoder {
    private enum Encoding {
        /// Too few bytes have come. Can go to any other.
        case unknown
        case unchanged
        /// `high` is the index of the high byte in a unit.
        case utf16(high: Int)
        /// UTF-32, or UTF-16 with a broken character; nothing after that is converted.
        case invalid
    }

    private var encoding: Encoding = .unknown
    /// The beginning of the input, or of a character.
    private var held: [UInt8] = []

    var isInvalid: Bool { if case .invalid = encoding { true } else { false } }

    /// Appends what can be converted so far; an empty piece is the end of the input.
    mutating func decode(_ piece: UnsafeBufferPointer<UInt8>, to text: inout [UInt8]) {
        if case .unchanged = encoding { return text.append(contentsOf: piece) }
        held.append(contentsOf: piece)
        if case .unknown = encoding { chooseEncoding(hasEnded: piece.isEmpty) }
        switch encoding {
        case .unknown, .invalid: break
        case .unchanged: text += exchange(&held, with: [])
        case .utf16(let high):
            convert(high: high, to: &text)
            if piece.isEmpty, !held.isEmpty { encoding = .invalid }
        }
    }

    private mutating func chooseEncoding(hasEnded: Bool) {
        // A short line of plain text must not wait for further bytes.
        let isPlain: Bool = held.count >= 2 && held.prefix(2).allSatisfy { 1...0x7F ~= $0 }
        guard held.count >= 4 || isPlain || hasEnded else { return }
        var mark: Int = 0
        if held.starts(with: [0xFF, 0xFE, 0, 0]) || held.starts(with: [0, 0, 0xFE, 0xFF]) {
            encoding = .invalid
        } else if held.starts(with: [0xFF, 0xFE]) || held.starts(with: [0xFE, 0xFF]) {
            encoding = .utf16(high: held[0] == 0xFE ? 0 : 1)
            mark = 2
        } else if let high = [0, 1].first(where: beginsWithWideText) {
            encoding = .utf16(high: high)
        } else {
            encoding = .unchanged
            mark = held.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
        }
        held.removeFirst(mark)
    }

    /// Whether the input begins with two characters of ASCII text in UTF-16.
    private func beginsWithWideText(high: Int) -> Bool {
        held.count >= 4
            && [0, 2].allSatisfy { start in
                let low: UInt8 = held[start + 1 - high]
                return held[start + high] == 0
                    && (0x20...0x7E ~= low || [0x09, 0x0A, 0x0D].contains(low))
            }
    }

    private mutating func convert(high: Int, to text: inout [UInt8]) {
        func unit(at index: Int) -> UInt32 {
            UInt32(held[index + high]) << 8 | UInt32(held[index + 1 - high])
        }
        var index: Int = 0
        while index + 2 <= held.count {
            var value: UInt32 = unit(at: index)
            let width: Int = 0xD800...0xDBFF ~= value ? 4 : 2
            guard index + width <= held.count else { break }
            if width == 4, 0xDC00...0xDFFF ~= unit(at: index + 2) {
                value = 0x1_0000 + (value & 0x3FF) << 10 + unit(at: index + 2) & 0x3FF
            }
            guard let scalar = Unicode.Scalar(value) else {
                encoding = .invalid
                return
            }
            UTF8.encode(scalar) { text.append($0) }
            index += width
        }
        held.removeFirst(index)
    }
}
