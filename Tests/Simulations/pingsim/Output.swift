// SPDX-License-Identifier: Apache-2.0

import Glibc
import Simulation
import TextForms

/// A line of progress on standard error, if that is a terminal.
struct Progress {
    private let isShown = isatty(STDERR_FILENO) == 1

    func show(_ text: String) { if isShown { Self.write("\r\u{1B}[K" + text) } }
    func clear() { if isShown { Self.write("\r\u{1B}[K") } }

    /// Prints an error or a hint.
    static func complain(_ sentence: String) { write("pingsim: \(sentence)\n") }

    private static func write(_ text: String) {
        var text = text
        // A failure is ignored: there is no place left to report it.
        text.withUTF8 { bytes in _ = Glibc.write(STDERR_FILENO, bytes.baseAddress, bytes.count) }
    }
}

/// Formats tables.
enum Figure {
    /// A line for each row, whose value begins at column `width`, then the violations.
    static func table(
        _ rows: [(name: String, value: String)],
        width: Int,
        _ violations: [Violation]
    ) -> String {
        let lines = rows.map { name, value in name.leftAligned(width: width) + value }
        return (lines + violations.map { "  \($0)" }).joined(separator: "\n")
    }
}
