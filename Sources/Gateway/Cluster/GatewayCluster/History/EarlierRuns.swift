// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist

/// What the journal told of the node's cluster at the start; it never changes afterwards.
package struct EarlierRuns: Sendable {
    /// The most members whose address is read from the log, the latest first.
    private static let loggedMemberLimit: Int = 1_000

    /// The names of the other members that were alive when the node last ran.
    let living: [String]
    /// True if the node has a journal that knows of no earlier run.
    let isNew: Bool
    /// True if the node has ever known another member.
    package let hadCluster: Bool
    /// The gossip addresses of those members, also of the forgotten ones that the log still names.
    package let addresses: Set<String>

    init(_ past: HistoryStore.Past, hasJournal: Bool) {
        living = past.living.keys.sorted()
        isNew =
            hasJournal && past.living.isEmpty
            && past.entries.allSatisfy { $0.type.subject == .change }
        let listed: [Member] = past.living.values + past.former.entries.values.map(\.member)
        var names = Set<String>(listed.map(\.name))
        let unlisted: [HistoryEntry] = past.entries.reversed().filter {
            $0.type.subject == .member && $0.type != .nameConflict
                && names.insert($0.member).inserted
        }
        let logged: [String] = unlisted.prefix(Self.loggedMemberLimit).compactMap {
            try? HistoryEntryBody(json: $0.json).address
        }
        hadCluster = past.hasAddresses || !names.isEmpty || !past.former.tombstones.byName.isEmpty
        addresses = Set(listed.map(\.address) + logged)
    }
}
