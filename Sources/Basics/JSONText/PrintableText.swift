// SPDX-License-Identifier: Apache-2.0

/// Makes text from other members safe for terminals and log lines.
///
/// Otherwise a name could move the cursor, set colours, break lines, hide itself, or reverse the
/// text that follows.
///
/// Every program uses it for what it logs or prints.
package enum PrintableText {
    /// Replaces unsafe characters by `\n`, `\r`, `\t` or `\u{…}`.
    package static func escaping(_ text: String) -> String {
        var copy: String = text
        let isPlain: Bool = copy.withUTF8 { $0.allSatisfy { $0 >= 0x20 && $0 < 0x7F } }
        return isPlain ? text : escapingScalars(of: text)
    }

    @inline(never)
    private static func escapingScalars(of text: String) -> String {
        guard text.unicodeScalars.contains(where: isUnsafe) else { return text }
        var safe = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\n": safe += "\\n"
            case "\r": safe += "\\r"
            case "\t": safe += "\\t"
            case _ where isUnsafe(scalar):
                safe += "\\u{" + String(scalar.value, radix: 16) + "}"
            default: safe.unicodeScalars.append(scalar)
            }
        }
        return safe
    }

    /// Whether `scalar` is a control character, a line or paragraph separator, or invisible.
    ///
    /// The two joiners are safe, because emoji and some scripts need them.
    package static func isUnsafe(_ scalar: Unicode.Scalar) -> Bool {
        // The Unicode tables below take ten times as long.
        if scalar.isASCII { return scalar.value < 0x20 || scalar.value == 0x7F }
        if scalar == "\u{200C}" || scalar == "\u{200D}" { return false }
        return switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator: true
        default: false
        }
    }
}
