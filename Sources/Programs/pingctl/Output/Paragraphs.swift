// SPDX-License-Identifier: Apache-2.0

import JSONText

/// Sentences for people, broken between words where a terminal would break them anywhere.
///
/// In a file or a pipe each sentence stays one line, so that `grep` finds it whole.
struct Paragraphs {
    /// Longer lines are hard to read, however wide the terminal is.
    private static let widestColumns = 100

    private(set) var text = ""
    private let columns: Int?
    private let isColoured: Bool

    init(columns: Int?, isColoured: Bool) {
        self.columns = columns.map { min($0, Self.widestColumns) }
        self.isColoured = isColoured
    }

    init(for console: Console) {
        self.init(columns: console.columns, isColoured: console.isColoured)
    }

    /// Adds a sentence behind a label, which is as wide as the indentation of the further lines.
    mutating func add(_ sentence: String, behind label: String = "", colour: Table.Colour? = nil) {
        let indentation = DisplayWidth.columns(of: label)
        let sentence = PrintableText.escaping(sentence)
        let lines =
            columns.map { DisplayWidth.lines(of: sentence, to: $0 - indentation) } ?? [sentence]
        let margin = "\n" + String(repeating: " ", count: indentation)
        text += painted(label, colour) + lines.joined(separator: margin) + "\n"
    }

    mutating func addEmptyLine() { text += "\n" }

    private func painted(_ label: String, _ colour: Table.Colour?) -> String {
        guard isColoured, let colour else { return label }
        return "\u{1B}[\(colour.rawValue)m\(label)\u{1B}[0m"
    }
}
