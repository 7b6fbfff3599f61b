// SPDX-License-Identifier: Apache-2.0

/// What a pingd node says of itself in a tag of its Serf cluster, such as `pingd=1@10.0.0.5:8946`
/// (docs/internals/lane-protocol.md §1).
///
/// Before the `@` stands the version of lanes, 0 for a node without them, and behind it the address
/// of the HTTP API, if others reach it; with TLS it begins with `https://`. The value has no comma,
/// space or equals sign, with which Serf's tools separate tags.
///
/// pingd announces it; lanes and `GET /members` read it.
package struct PingdTag: Equatable, Sendable {
    package static let name = "pingd"

    package let lanes: UInt64
    package let http: String?
    /// Whether that API speaks TLS.
    package let speaksTLS: Bool

    private static let scheme = "https://"

    package init(lanes: UInt64, http: String?, speaksTLS: Bool = false) {
        self.lanes = lanes
        self.http = http
        self.speaksTLS = speaksTLS
    }

    /// Returns `nil` if the value is not that of a pingd node.
    package init?(_ value: String) {
        let parts = value.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        // Without the check, `+1` would be a number, too.
        guard parts[0].utf8.allSatisfy({ 0x30...0x39 ~= $0 }), let lanes = UInt64(parts[0]) else {
            return nil
        }
        self.lanes = lanes
        let address = parts.count == 2 ? parts[1] : ""
        speaksTLS = address.hasPrefix(Self.scheme)
        let place = speaksTLS ? address.dropFirst(Self.scheme.count) : address
        http = place.isEmpty ? nil : String(place)
    }

    package var value: String {
        http.map { "\(lanes)@\(speaksTLS ? Self.scheme : "")\($0)" } ?? "\(lanes)"
    }
}
