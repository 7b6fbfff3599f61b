// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Spares most paths their reading as a `LoosePath`, which takes as long as the rest of a request.
///
/// A path passes if every server reads it alike, and if it begins like no prefix that could claim
/// it by another spelling. `VisitorTests` compare the result with that of the full reading.
struct PathScreen: Sendable {
    /// How those prefixes begin, in lower case: a slash, and their first name without `.html`.
    private let beginnings: [[UInt8]]

    init(_ routes: [SiteRoute]) {
        beginnings = routes.filter { !$0.prefix.isEmpty }
            .filter { $0.policy.isGuarded || !Self.isPlain($0.prefix) }
            .map { route in
                let path: LoosePath? = route.loose?.lowercased
                return [UInt8(ascii: "/")] + ((path?.withoutHTML ?? path)?.firstName ?? [])
            }
    }

    func passes(_ path: String) -> Bool {
        guard Self.isPlain(path) else { return false }
        return !beginnings.contains { beginning in
            path.utf8.starts(with: beginning) { (0x41...0x5A ~= $0 ? $0 | 0x20 : $0) == $1 }
        }
    }

    /// Whether the text has only visible ASCII without a second meaning, and only ordinary names.
    private static func isPlain(_ path: String) -> Bool {
        path.withBytes { bytes in
            var last: UInt8 = 0
            for index in bytes.indices {
                let byte: UInt8 = bytes[index]
                if byte &- UInt8(ascii: "a") >= 26 {
                    switch Unicode.Scalar(byte) {
                    case "%", "\\", ";", "?", "#": return false
                    case "/", ".": if last == UInt8(ascii: "/") { return false }
                    default: if !(0x21...0x7E ~= byte) { return false }
                    }
                }
                last = byte
            }
            return !bytes.isEmpty && bytes[0] == UInt8(ascii: "/")
        }
    }
}
