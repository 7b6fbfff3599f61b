// SPDX-License-Identifier: Apache-2.0

/// A number with its noun: `1 silence`, `2 silences`.
package func counted(_ count: Int, _ one: String, _ many: String) -> String {
    "\(count) \(count == 1 ? one : many)"
}

/// A length of time in one unit, for a sentence: `80 ms`, `4.2 s`, `90 s`, `2 min`, `5 days`.
package func roughly(_ time: Duration) -> String {
    let seconds = time.components.seconds
    switch seconds {
    case ..<1: return time > .zero ? "\(Int(time / .milliseconds(1))) ms" : "0 s"
    case ..<10:
        let tenths = Int((time / .milliseconds(100)).rounded())
        return tenths % 10 == 0 ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
    case ..<120: return "\(seconds) s"
    case ..<7_200: return "\(seconds / 60) min"
    case ..<172_800: return "\(seconds / 3_600) h"
    default: return "\(seconds / 86_400) days"
    }
}

/// The first names in their alphabetical order: `a, b, c, d, e and 7 more`.
package func listed(_ names: [String]) -> String {
    names.sorted().joined(showing: names.count > 6 ? 5 : 6)
}

extension [String] {
    /// The first three names, as a sentence has them.
    package var inWords: String { joined(showing: 3) }

    fileprivate func joined(showing limit: Int) -> String {
        let parts: [String] = count > limit ? prefix(limit) + ["\(count - limit) more"] : self
        guard let last = parts.last, parts.count > 1 else { return parts.joined() }
        return parts.dropLast().joined(separator: ", ") + " and " + last
    }
}

extension String {
    /// The text, or its first bytes and an ellipsis.
    package func cut(toBytes limit: Int) -> String {
        utf8.count <= limit ? self : String(decoding: utf8.prefix(limit), as: UTF8.self) + "…"
    }
}
