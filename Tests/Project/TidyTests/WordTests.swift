// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// What may not stand in a file, and what must.
@Suite(.scoped) struct WordTests {
    @Test func `every file of code names its licence first`() {
        for file in SourceTree.sources + SourceTree.tests {
            let isManifest = file.lines.first?.hasPrefix("// swift-tools-version") == true
            let line = file.lines.dropFirst(isManifest ? 1 : 0).first
            #expect(line == "// SPDX-License-Identifier: Apache-2.0", "\(file.path)")
        }
        for file in SourceTree.scripts {
            let line = file.lines.dropFirst().first
            #expect(line == "# SPDX-License-Identifier: Apache-2.0", "\(file.path)")
        }
    }

    @Test func `no declaration repeats its type beside the initializer`() {
        let repetition = /(?:let|var) \w+: (\w+)(?:<[^=]*>)? = \1[(<]/
        // The library's own declarations and examples spell their types out for its users.
        for file in SourceTree.sources where !file.path.contains("/Examples/") {
            for line in file.lines where line.has(": ") && line.has(" = ") && !line.has("public ") {
                #expect(!line.contains(repetition), "\(file.path): \(line)")
            }
        }
    }

    @Test func `no file knows the machine that it was written on`() {
        // Put together here so that this file does not break its own rule.
        let paths = ["work", "root", "farm", "home", "opt/swift"].map { "/" + $0 + "/" }
        for file in SourceTree.files where !file.path.hasSuffix(".json") {
            let paths = file.words(among: paths)
            for (number, line) in file.lines.enumerated() where !paths.isEmpty {
                for path in paths where line.contains(path) {
                    Issue.record("\(file.path):\(number + 1) names \(path)")
                }
            }
        }
    }

    @Test func `nothing is left for later`() {
        let words = ["TO" + "DO", "FIX" + "ME"]
        for file in SourceTree.sources + SourceTree.tests + SourceTree.scripts {
            let words = file.words(among: words)
            for (number, line) in file.lines.enumerated() where !words.isEmpty {
                for word in words where line.contains(word) {
                    Issue.record("\(file.path):\(number + 1) says \(word)")
                }
            }
        }
    }

    @Test func `sources take no way round the compiler`() {
        let ways = [
            "try!", "as!", "@unchecked Sendable", "nonisolated(unsafe)", "unsafeBitCast",
            "@_exported",
        ]
        for file in SourceTree.sources {
            let ways = file.words(among: ways)
            for (index, code) in file.code.enumerated() where !ways.isEmpty {
                for way in ways where code.contains(way) {
                    Issue.record("\(file.path):\(index + 1) has \(way)")
                }
            }
        }
    }

    @Test func `sources force no optional`() {
        for file in SourceTree.sources {
            for (index, code) in file.code.enumerated() where code.has("!") && forces(code) {
                Issue.record("\(file.path):\(index + 1) forces: \(code)")
            }
        }
    }

    @Test func `the first declaration of a file says what the file is for`() {
        for file in SourceTree.sources where file.target != "Examples" {
            let first = file.code.firstIndex { code in
                code.contains { $0 != " " } && !code.hasPrefix("@")
                    && !code.contains(#/^(\w+ )?import /#)
            }
            guard let first else { continue }
            // Attributes stand between the comment and the declaration.
            let comment = file.lines[..<first].last { !$0.hasPrefix("@") }
            #expect(comment?.hasPrefix("///") == true, "\(file.path):\(first + 1)")
        }
    }

    /// Whether a `!` follows a value directly and is no comparison: `x!`, `f()!`, `a[0]!`.
    private func forces(_ code: String) -> Bool {
        let characters = Array(code)
        for index in characters.indices.dropFirst() where characters[index] == "!" {
            let before = characters[index - 1]
            let isAfterValue = before.isLetter || before.isNumber || "_)]>`".contains(before)
            let isComparison = index + 1 < characters.count && characters[index + 1] == "="
            if isAfterValue && !isComparison { return true }
        }
        return false
    }
}
