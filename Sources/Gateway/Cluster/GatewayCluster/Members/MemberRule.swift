// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import Memberlist
import TextForms

/// The members that `--service-allow` names for a service; one entry must match.
package struct MemberRule: Equatable, Sendable {
    package static let tagPrefix: String = "tag:"

    private var names = Glob()
    private var tags: [MemberFilter] = []

    /// Matches no member.
    package init() {}

    package var hasTags: Bool { !tags.isEmpty }

    package var allowsAll: Bool { names.matchesAll }

    /// Adds a name, a pattern or `tag:KEY=VALUE`; returns false for any other text.
    package mutating func add(_ entry: String) -> Bool {
        guard entry.hasPrefix(Self.tagPrefix) else {
            // `*,!web1` must not pass for "all but web1".
            return !entry.isEmpty && !entry.hasPrefix("!")
                && !entry.contains { $0 == "=" || $0.isWhitespace } && names.add(entry)
        }
        let parts: [String] = String(entry.dropFirst(Self.tagPrefix.count)).parts(separatedBy: "=")
        guard parts.count == 2, !parts[0].isEmpty else { return false }
        var filter: MemberFilter = .all
        filter.require(tag: parts[0], parts[1])
        tags.append(filter)
        return true
    }

    package func allows(_ name: String, in roster: Roster) -> Bool {
        if names.matches(name) { return true }
        guard hasTags, let member = try? roster.member(named: name) else { return false }
        return tags.contains { $0.includes(member) }
    }
}
