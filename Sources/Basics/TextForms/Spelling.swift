// SPDX-License-Identifier: Apache-2.0

/// Compares a mistyped word with those that are known, for "did you mean".
@usableFromInline
package enum Spelling {
    /// The first of the known words with the fewest edits of characters; `nil` above `limit`.
    package static func nearest(to word: String, among known: [String], atMost limit: Int)
        -> String?
    {
        nearest(to: word, among: known, atMost: limit) { Array($0) }
    }

    /// The same, where `letters` says what an edit counts, such as bytes in lower case.
    @inlinable
    package static func nearest<Letter: Equatable>(
        to word: String,
        among known: some Sequence<String>,
        atMost limit: Int,
        letters: (String) -> [Letter]
    ) -> String? {
        let wanted = letters(word)
        var limit = limit
        var nearest: String?
        for candidate in known {
            guard let edits = distance(wanted, letters(candidate), atMost: limit) else { continue }
            guard edits > 0 else { return candidate }
            nearest = candidate
            limit = edits - 1
        }
        return nearest
    }

    /// Counts letters to insert, remove or replace (Levenshtein's distance); `nil` above `limit`.
    @inlinable
    static func distance<Letter: Equatable>(_ one: [Letter], _ other: [Letter], atMost limit: Int)
        -> Int?
    {
        guard abs(one.count - other.count) <= limit else { return nil }
        var row = Array(0...other.count)
        for (index, letter) in one.enumerated() {
            var diagonal = row[0]
            row[0] = index + 1
            var least = row[0]
            for column in other.indices {
                let replaced = diagonal + (letter == other[column] ? 0 : 1)
                diagonal = row[column + 1]
                row[column + 1] = min(replaced, row[column] + 1, row[column + 1] + 1)
                least = min(least, row[column + 1])
            }
            guard least <= limit else { return nil }
        }
        return row[other.count] <= limit ? row[other.count] : nil
    }
}
