// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The body of a batch, cut into lines.
enum JSONLinesProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let text = input.dropFirst(input.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        let all = text.split(separator: 0x0A, omittingEmptySubsequences: false).map { Array($0) }
        let filled = all.indices.filter { !all[$0].allSatisfy(" \t\r".utf8.contains) }
        let lines = Array(JSONLines(Array(input)))
        try hold(lines.map(\.number) == filled.map { $0 + 1 }, "each line has an editor's number")
        try hold(
            lines.map { Array(input[$0.range]) } == filled.map { all[$0] },
            "and all its bytes"
        )
    }
}
