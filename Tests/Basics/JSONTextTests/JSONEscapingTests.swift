// SPDX-License-Identifier: Apache-2.0

import Determinism
import JSONText
import TestSupport
import Testing

@Suite(.scoped) struct JSONEscapingTests {
    private static let letters: [Unicode.Scalar: String] = [
        "\"": "\"", "\\": "\\", "\u{8}": "b", "\u{C}": "f", "\n": "n", "\r": "r", "\t": "t",
    ]
    /// All of ASCII, longer characters, and the neighbours of those that Go escapes.
    private static let characters: [Unicode.Scalar] =
        (0...127).map { Unicode.Scalar(UInt8($0)) }
        + "é€😀\u{2027}\u{2028}\u{2029}\u{202A}\u{2068}".unicodeScalars

    /// Escapes one character at a time.
    private func reference(_ text: String, _ escaping: JSONEscaping) -> [UInt8] {
        let numbered: String = escaping == .asGo ? "<>&\u{2028}\u{2029}" : "\u{7F}"
        let parts: [String] = text.unicodeScalars.map { scalar in
            if let letter = Self.letters[scalar] { return "\\" + letter }
            guard scalar < " " || numbered.unicodeScalars.contains(scalar) else {
                return String(scalar)
            }
            return "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst()
        }
        return Array("\"\(parts.joined())\"".utf8)
    }

    private func escaped(_ text: String, _ escaping: JSONEscaping) -> [UInt8] {
        var bytes: [UInt8] = []
        escaping.append(text, to: &bytes)
        return bytes
    }

    @Test(arguments: [JSONEscaping.required, .asGo])
    func `any text is escaped as it would be one character at a time`(escaping: JSONEscaping) {
        for seed in 0..<300 as Range<UInt64> {
            var random = SplitMix64(seed: seed)
            let length: Int = random.index(below: 1 << random.index(below: 13))
            let rarity: Int = 1 << random.index(below: 10)
            var text: String = ""
            for _ in 0..<length {
                let any = Self.characters[random.index(below: Self.characters.count)]
                text.unicodeScalars.append(random.index(below: rarity) == 0 ? any : "a")
            }
            #expect(escaped(text, escaping) == reference(text, escaping), "seed \(seed)")
        }
    }

    @Test(arguments: [JSONEscaping.required, .asGo], ["\0", "\u{2028}", "1234567\0"])
    func `the longest escapes fit wherever a piece ends`(escaping: JSONEscaping, unit: String) {
        for shift in 0..<16 {
            let text: String =
                "\n" + String(repeating: "a", count: shift) + String(repeating: unit, count: 400)
            #expect(escaped(text, escaping) == reference(text, escaping), "shift \(shift)")
        }
    }
}
