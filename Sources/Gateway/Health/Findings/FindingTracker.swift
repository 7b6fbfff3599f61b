// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// Compares one assessment with the next, to tell when errors and warnings begin and end.
package struct FindingTracker: Sendable {
    package struct Change: Equatable, Sendable {
        /// The finding as it was when it began.
        package let finding: FindingBody
        package let hasEnded: Bool
        /// When it began or was first missed, in milliseconds since 1970.
        package let at: Int64
    }

    /// Findings that are followed at once; a further one begins when another has ended.
    private static let limit: Int = 100

    /// A finding ends when two assessments in a row miss it, or flapping would fill the history.
    private var open: [String: (finding: FindingBody, missedAt: Int64?)] = [:]
    /// The time of the former assessment.
    private var last: Int64?

    package init() {}

    /// Returns what has changed; nothing ends unless the members are known, which rules need.
    package mutating func update(_ findings: [FindingBody], knowsMembers: Bool, at now: Int64)
        -> [Change]
    {
        let present: [FindingBody] = findings.filter { !$0.isNote }
        let identities = Set<String>(present.map(\.identity))
        var changes: [Change] = []
        for (identity, entry) in open.sorted(by: { $0.key < $1.key }) where knowsMembers {
            if identities.contains(identity) {
                open[identity]?.missedAt = nil
            } else if let missedAt = entry.missedAt {
                open[identity] = nil
                changes.append(Change(finding: entry.finding, hasEnded: true, at: missedAt))
            } else {
                open[identity]?.missedAt = now
            }
        }
        for finding in present where open.count < Self.limit && open[finding.identity] == nil {
            open[finding.identity] = (finding, nil)
            // A finding may be older than its present severity.
            let since: Int64? = finding.since.flatMap(Timestamp.unixMilliseconds(rfc3339:))
            changes.append(
                Change(finding: finding, hasEnded: false, at: max(since ?? now, last ?? now))
            )
        }
        last = now
        return changes
    }
}

extension FindingBody {
    /// What stays the same while a finding lasts.
    fileprivate var identity: String {
        [code, severity, member ?? members?.first ?? "", subject ?? ""].joined(separator: "\0")
    }
}
