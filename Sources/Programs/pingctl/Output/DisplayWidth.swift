// SPDX-License-Identifier: Apache-2.0

/// How many columns a terminal gives a text.
enum DisplayWidth {
    /// East Asian wide and fullwidth blocks (Unicode UAX #11), enough for names.
    private static let wide: [ClosedRange<UInt32>] = [
        0x1100...0x115F, 0x2E80...0x303E, 0x3041...0x33FF, 0x3400...0x4DBF, 0x4E00...0x9FFF,
        0xA000...0xA4CF, 0xA960...0xA97F, 0xAC00...0xD7A3, 0xF900...0xFAFF, 0xFE10...0xFE19,
        0xFE30...0xFE6F, 0xFF00...0xFF60, 0xFFE0...0xFFE6, 0x20000...0x3FFFD,
    ]

    static func columns(of text: String) -> Int {
        var text: String = text
        return text.withUTF8 { $0.allSatisfy { $0 < 0x80 } }
            ? text.utf8.count
            : text.reduce(0) { $0 + columns(of: $1) }
    }

    /// Returns the text, or as much of its beginning as fits with an ellipsis behind it.
    static func cut(_ text: String, to limit: Int) -> String {
        guard columns(of: text) > limit else { return text }
        var taken = 0
        let beginning = text.prefix { character in
            taken += columns(of: character)
            return taken < limit
        }
        return beginning + "…"
    }

    /// The text in lines that are no wider than `limit`, broken between words.
    ///
    /// A word that is wider is broken, too.
    static func lines(of text: String, to limit: Int) -> [String] {
        var lines: [String] = []
        var width = 0
        for word in text.split(separator: " ").flatMap({ pieces(of: $0, to: limit) }) {
            let columns = columns(of: String(word))
            if !lines.isEmpty, width + 1 + columns <= limit {
                lines[lines.count - 1] += " " + word
                width += 1 + columns
            } else {
                lines.append(String(word))
                width = columns
            }
        }
        return lines
    }

    private static func pieces(of word: Substring, to limit: Int) -> [Substring] {
        guard limit > 1, columns(of: String(word)) > limit else { return [word] }
        var pieces = [] as [Substring]
        var start = word.startIndex
        var width = 0
        for index in word.indices {
            let columns = columns(of: word[index])
            if width + columns > limit, index > start {
                pieces.append(word[start..<index])
                start = index
                width = 0
            }
            width += columns
        }
        return pieces + [word[start...]]
    }

    /// What a terminal draws for one grapheme: nothing, one column, or two.
    private static func columns(of character: Character) -> Int {
        var widest = 0
        for scalar in character.unicodeScalars {
            // Variation selector 16 asks for the emoji's wide form.
            if scalar.value == 0xFE0F { return 2 }
            widest = max(widest, columns(of: scalar))
        }
        return widest
    }

    private static func columns(of scalar: Unicode.Scalar) -> Int {
        if scalar.value < 0x300 { return 1 }
        if scalar.properties.isEmojiPresentation { return 2 }
        switch scalar.properties.generalCategory {
        case .nonspacingMark, .enclosingMark, .format: return 0
        default: return wide.contains { $0.contains(scalar.value) } ? 2 : 1
        }
    }
}
