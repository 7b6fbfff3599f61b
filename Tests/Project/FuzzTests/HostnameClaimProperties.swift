// SPDX-License-Identifier: Apache-2.0

import ServiceRouting

/// The claims to hostnames, as two gateways send them: one table in each half of the input.
enum HostnameClaimProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let tables = [input[..<(input.count / 2)], input[(input.count / 2)...]].map {
            HostnameClaims(text: String(decoding: $0, as: UTF8.self))
        }
        var (merged, reversed) = (tables[0], tables[1])
        merged.merge(tables[1])
        reversed.merge(tables[0])
        try hold(merged == reversed, "the order of merging does not count")
        try hold(
            HostnameClaims(text: merged.lines.joined(separator: "\n")) == merged,
            "what was read can be written and read"
        )
        let owners = merged.owners
        try hold(Set(owners.map(\.host)).count == owners.count, "a hostname has one owner")
        merged.add(merged.formerOwners, at: 1_800_000_000_000)
        try hold(Set(owners).isSubset(of: merged.owners), "a new claim displaces no owner")
    }
}
