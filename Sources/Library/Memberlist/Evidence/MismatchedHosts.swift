// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// A machine whose streams have another key or label, again and again.
package struct MismatchedHost: Sendable {
    /// `ip:port` of the latest stream; the port says nothing.
    package let source: String
    /// Whether the label differs; otherwise the key does.
    package let isLabel: Bool
    /// The time since the latest stream.
    package let age: Duration
}

/// Remembers such machines, because a member that has left is not probed any more.
struct MismatchedHosts {
    private struct Entry {
        let source: Endpoint
        let isLabel: Bool
        let at: Instant
        let count: Int
    }

    /// Machines that are remembered; one more replaces the one that has been quiet longest.
    private static let limit: Int = 64
    /// Longer than the longest pause between a node's attempts to join.
    private static let memory: Duration = .seconds(90)
    /// Fewer streams may be a mistyped command.
    private static let repetitions: Int = 3

    private var entries: [AddressBytes: Entry] = [:]

    mutating func note(_ source: Endpoint, isLabel: Bool, at now: Instant) {
        let before: Entry? = entries.removeValue(forKey: source.address)
        if entries.count >= Self.limit, let oldest = entries.min(by: { $0.value.at < $1.value.at })
        {
            entries[oldest.key] = nil
        }
        let count: Int = before.map { now - $0.at <= Self.memory ? $0.count : 0 } ?? 0
        entries[source.address] = Entry(source: source, isLabel: isLabel, at: now, count: count + 1)
    }

    func current(at now: Instant, _ zones: LinkZones) -> [MismatchedHost] {
        entries.values.filter { $0.count >= Self.repetitions && now - $0.at <= Self.memory }.map {
            MismatchedHost(source: zones.text(of: $0.source), isLabel: $0.isLabel, age: now - $0.at)
        }
    }
}
