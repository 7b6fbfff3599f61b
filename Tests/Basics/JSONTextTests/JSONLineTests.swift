// SPDX-License-Identifier: Apache-2.0

import JSONText
import TestSupport
import Testing

/// JSON that stays one line for every reader.
@Suite(.scoped) struct JSONLineTests {
    private func line(_ json: String) -> String {
        var bytes: [UInt8] = []
        JSONLines.append(line: Array(json.utf8), to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test(arguments: 0...17)
    func `the line ends of Unicode are escaped at any offset`(offset: Int) {
        let start = String(repeating: "x", count: offset)
        #expect(line(start + "\u{85}\u{2028}§\u{2029}") == start + #"\u0085\u2028§\u2029"#)
    }

    @Test func `characters that share bytes with a line end stay`() {
        let json = "\"Å ✅ \u{84}\u{86} \u{2027}\u{202A} \u{2128} \u{3028} Grüße\""
        #expect(line(json) == json)
    }
}
