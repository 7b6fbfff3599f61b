// SPDX-License-Identifier: Apache-2.0

/// The help of a command.
enum HelpScreen {
    /// The width of a usual terminal.
    static let columns = 80

    /// Puts `[<options>]` into the line of usage in place of the options, if the line is too long.
    ///
    /// The parser breaks all other lines.
    static func fitted(_ help: String) -> String {
        let lines = help.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.map { $0.hasPrefix("USAGE: ") && $0.count > columns ? usage($0) : String($0) }
            .joined(separator: "\n")
    }

    private static func usage(_ line: Substring) -> String {
        var words = [] as [Substring]
        var isOption = false
        for word in line.split(separator: " ") {
            isOption = isOption || word.hasPrefix("[-")
            if !isOption { words.append(word) }
            if word.hasSuffix("]") { isOption = false }
        }
        let place = words.firstIndex { "<[-".contains($0.first ?? " ") } ?? words.endIndex
        words.insert("[<options>]", at: place)
        return words.joined(separator: " ")
    }
}
