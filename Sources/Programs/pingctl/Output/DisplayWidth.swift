// SPDX-License-Identifier: Apache-2.0

import CLinux

/// How many columns a terminal gives a text.
enum DisplayWidth {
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
            // Variation selector 16 asks for an emoji's wide form. Regional letters make a flag.
            if scalar.value == 0xFE0F || 0x1F1E6...0x1F1FF ~= scalar.value { return 2 }
            widest = max(widest, columns(of: scalar))
        }
        return widest
    }

    private static func columns(of scalar: Unicode.Scalar) -> Int {
        let width = Int(clinux_character_width(scalar.value))
        return width < 0 ? 1 : width
    }
}
