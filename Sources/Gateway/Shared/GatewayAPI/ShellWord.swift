// SPDX-License-Identifier: Apache-2.0

/// A word of a command line that a person may copy into a shell.
///
/// The API server and pingctl put names, addresses and paths into their advice with it.
package enum ShellWord {
    /// The word as a shell reads it: in quotation marks if it has other characters than names.
    package static func quoted(_ word: String) -> String {
        guard word.isEmpty || !word.unicodeScalars.allSatisfy(isPlain) else { return word }
        var text = "'"
        // By scalars: a quotation mark and a combining accent are one `Character`.
        for scalar in word.unicodeScalars {
            switch scalar {
            // fish reads a backslash within quotation marks as an escape.
            case "'", "\\": text += "'\\\(scalar)'"
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text + "'"
    }

    /// An option with its value, which is not taken for another option if it begins with a hyphen.
    package static func option(_ name: String, _ value: String) -> String {
        name + (value.unicodeScalars.first == "-" ? "=" : " ") + quoted(value)
    }

    private static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9": true
        default: "._-@%+/:=,".unicodeScalars.contains(scalar)
        }
    }
}
