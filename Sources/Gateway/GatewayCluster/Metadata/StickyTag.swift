// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The tag `pingd.sticky` of a gateway with sticky sites, such as `c3fa21b,a90c1d2`.
///
/// Each site has the first letter of its stickiness, and a hash of its place and service.
package struct StickyTag: Equatable, Sendable {
    package static let name: String = "pingd.sticky"
    /// Sites in a tag; further ones are not compared.
    private static let siteLimit: Int = 12

    private let entries: [String]

    /// `nil` without sites.
    package init?(_ sites: [(site: String, letter: Character)]) {
        guard !sites.isEmpty else { return nil }
        let all = Set(sites.map { "\($0.letter)\(Self.hash($0.site))" })
        entries = Array(all.sorted().prefix(Self.siteLimit))
    }

    package init?(inMetadata bytes: [UInt8]) {
        guard bytes.firstRange(of: Self.name.utf8) != nil,
            let value = MemberMetadata(bytes)?.stickiness
        else { return nil }
        entries = value.split(separator: ",").map(String.init)
    }

    /// `nil` if the tag does not name the site.
    package func letter(of site: String) -> Character? {
        let hash: String = Self.hash(site)
        return entries.first { $0.dropFirst() == hash }?.first
    }

    var value: String { entries.joined(separator: ",") }

    private static func hash(_ site: String) -> String {
        var hash = FNVHash()
        hash.add(site.utf8)
        return String(hash.value % (1 << 30), radix: 36)
    }
}
