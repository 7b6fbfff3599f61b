// SPDX-License-Identifier: Apache-2.0

/// Patterns of names: `*` matches any characters, `?` one, everything else itself.
///
/// `GET /members` chooses members by them, and `pingctl metrics` chooses metrics. All patterns are
/// tried at once and without backtracking, 64 of their characters in one operation (Shift-And,
/// after Baeza-Yates and Gonnet, 1992). So a request line full of patterns cannot occupy a thread.
package struct Glob: Equatable, Sendable {
    /// The longest pattern, in code points, as `maxLength` of `openapi.yaml` counts them.
    package static let maximumLength: Int = 256

    /// A pattern has one position for its start, and one behind each character but `*`.
    private struct Positions: Equatable, Sendable {
        var words: [UInt64] = []

        mutating func insert(_ position: Int) {
            while words.count <= position / 64 { words.append(0) }
            words[position / 64] |= 1 << UInt64(position % 64)
        }

        subscript(word: Int) -> UInt64 { word < words.count ? words[word] : 0 }
    }

    /// Whether one pattern, such as `*` or `?*`, matches every name that is not empty.
    package private(set) var matchesAll: Bool = false
    private var count = 0
    private var starts = Positions()
    private var ends = Positions()
    private var beforeStar = Positions()
    private var behindQuestionMark = Positions()
    private var behind: [Unicode.Scalar: Positions] = [:]

    /// Has no pattern, and matches no name.
    package init() {}

    /// `nil` for a pattern that is too long.
    package init?(_ pattern: String) {
        guard add(pattern) else { return nil }
    }

    package var isEmpty: Bool { count == 0 }

    /// Adds a pattern; returns false if it is too long.
    package mutating func add(_ pattern: String) -> Bool {
        guard pattern.unicodeScalars.count <= Self.maximumLength else { return false }
        var position = count
        starts.insert(position)
        for scalar in pattern.unicodeScalars {
            if scalar != "*" { position += 1 }
            switch scalar {
            case "*": beforeStar.insert(position)
            case "?": behindQuestionMark.insert(position)
            default: behind[scalar, default: Positions()].insert(position)
            }
        }
        ends.insert(position)
        count = position + 1
        let others: String = pattern.filter { $0 != "*" }
        if others != pattern, others.isEmpty || others == "?" { matchesAll = true }
        return true
    }

    /// Whether one of the patterns matches the whole name.
    package func matches(_ name: String) -> Bool {
        var reached = ends.words.indices.map { starts[$0] }
        for scalar in name.unicodeScalars {
            let fitting = behind[scalar] ?? Positions()
            var carry: UInt64 = 0
            var any: UInt64 = 0
            for word in reached.indices {
                let before = reached[word]
                let advanced = (before << 1 | carry) & (fitting[word] | behindQuestionMark[word])
                reached[word] = advanced | before & beforeStar[word]
                carry = before >> 63
                any |= reached[word]
            }
            guard any != 0 else { return false }
        }
        return zip(reached, ends.words).contains { $0 & $1 != 0 }
    }
}
