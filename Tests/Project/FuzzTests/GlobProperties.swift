// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A name in the first line, and a pattern in each further one.
enum GlobProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let lines = input.split(separator: 0x0A, omittingEmptySubsequences: false)
        let name = String(decoding: lines[0].prefix(80), as: UTF8.self)
        var glob = Glob()
        var isMatched = false
        for pattern in lines.dropFirst().map({ String(decoding: $0, as: UTF8.self) }) {
            if glob.add(pattern), !isMatched { isMatched = matches(pattern, name) }
        }
        try hold(glob.matches(name) == isMatched, "the patterns match together what one does alone")
    }

    /// The definition: `fits[n]` is whether the pattern so far matches the first n characters.
    private static func matches(_ pattern: String, _ name: String) -> Bool {
        let name = Array(name.unicodeScalars)
        var fits = [true] + name.map { _ in false }
        for scalar in pattern.unicodeScalars {
            if scalar == "*" {
                for index in name.indices where fits[index] { fits[index + 1] = true }
            } else {
                fits = [false] + zip(fits, name).map { $0 && (scalar == "?" || scalar == $1) }
            }
        }
        return fits[name.count]
    }
}
