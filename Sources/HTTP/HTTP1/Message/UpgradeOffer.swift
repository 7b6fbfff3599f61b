// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The protocols that a request offers in `Upgrade` (RFC 9110 §7.8).
///
/// After 101, a proxy passes bytes on unread. If the server still took them for requests, the
/// client could ask for any path with any field. This type keeps that from happening.
package struct UpgradeOffer: Equatable, Sendable {
    /// Each is a name, and perhaps a slash and a version.
    private let protocols: [String]

    /// Takes the value of `Upgrade`; `nil` if it offers nothing that a proxy may pass on.
    package init?(_ value: String?) {
        guard let value else { return nil }
        protocols = Self.protocols(in: value).filter { text in
            text.utf8.allSatisfy { ASCII.isToken($0) || $0 == UInt8(ascii: "/") }
                && !Self.carriesHTTP(Self.name(of: text))
        }
        if protocols.isEmpty { return nil }
    }

    /// The value of `Upgrade` for the next hop.
    package var text: String { protocols.joined(separator: ", ") }

    /// Whether the fields of a 101 name offered protocols, and no others.
    ///
    /// An application that only repeats a status, such as that of a URL it has fetched, names none.
    package func isAccepted(by response: HeaderFields) -> Bool {
        let offered = Set<String>(protocols.map(Self.name))
        let chosen: [String] = Self.protocols(in: response["Upgrade"] ?? "").map(Self.name)
        return !chosen.isEmpty && offered.isSuperset(of: chosen)
    }

    /// `h2c-14` is one of the drafts of `h2c`.
    private static func carriesHTTP(_ name: String) -> Bool {
        ["http", "tls", "h2", "h2c"].contains(name)
            || ["h2-", "h2c-"].contains(where: name.hasPrefix)
    }

    private static func protocols(in value: String) -> [String] {
        let bytes: [UInt8] = Array(value.utf8)
        let span: Span<UInt8> = bytes.span
        var found: [String] = []
        var start: Int = 0
        while let element = span.nextListElement(from: &start, to: bytes.count) {
            if !element.isEmpty { found.append(span.string(element)) }
        }
        return found
    }

    private static func name(of text: String) -> String { text.prefix { $0 != "/" }.lowercased() }
}
