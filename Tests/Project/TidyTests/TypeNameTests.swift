// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// A search for a type's name finds one type.
@Suite(.scoped) struct TypeNameTests {
    /// Each program has its entry point, and the library's `Member` is a copy of the core's.
    private static let exceptions: Set<Substring> = ["Program", "Member"]
    private static let kinds: Set<Substring> = [
        "struct", "class", "enum", "actor", "protocol", "typealias",
    ]

    @Test func `no two targets have a top-level type of the same name`() {
        var paths: [Substring: [String]] = [:]
        for file in SourceTree.sources where file.target != "Examples" {
            for name in file.code.compactMap(Self.declaredType) {
                paths[name, default: []].append(file.path)
            }
        }
        #expect(paths.count > 500, "the rule does not see the types")
        for (name, paths) in paths where !Self.exceptions.contains(name) {
            #expect(paths.count == 1, "\(name) is declared in \(paths); rename one")
        }
    }

    /// The name of the type that a line declares at the top level, unless only its file sees it.
    private static func declaredType(in line: String) -> Substring? {
        guard line.first != " " else { return nil }
        let words = line.split(separator: " ")
        guard let kind = words.firstIndex(where: kinds.contains),
            !words[..<kind].contains(where: { $0.hasSuffix("private") || $0 == "import" })
        else { return nil }
        return words.dropFirst(kind + 1).first?.prefix { $0.isLetter || $0.isNumber }
    }
}
