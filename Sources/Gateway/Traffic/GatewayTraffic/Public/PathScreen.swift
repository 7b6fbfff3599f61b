// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import TextForms

/// Spares most paths their reading as a `LoosePath`, which takes as long as the rest of a request.
///
/// A path passes if every server reads it alike, and no prefix could claim it by another spelling:
/// it lies literally below each such prefix that it begins like. `VisitorTests` compare the result
/// with that of the full reading.
struct PathScreen: Sendable {
    /// Those prefixes, and how they begin in lower case: with their first name without `.html`.
    private let prefixes: [(text: String, beginning: [UInt8])]

    init(_ routes: [SiteRoute]) {
        prefixes = routes.filter { !$0.prefix.isEmpty }
            .filter { $0.policy.isGuarded || !Self.isPlain($0.prefix) }
            .map { route in
                let path: LoosePath? = route.loose?.lowercased
                let name: [UInt8] = Array((path?.withoutHTML ?? path)?.firstName ?? [])
                return (route.prefix, [UInt8(ascii: "/")] + name)
            }
    }

    func passes(_ path: String) -> Bool {
        guard Self.isPlain(path) else { return false }
        return prefixes.allSatisfy { text, beginning in
            !path.utf8.starts(with: beginning) { (0x41...0x5A ~= $0 ? $0 | 0x20 : $0) == $1 }
                || ProxyPath.isBelow(path, text)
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
