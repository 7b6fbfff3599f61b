// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// Compares one assessment with the next, to tell when errors and warnings begin and end.
package struct FindingTracker: Sendable {
    package struct Change: Equatable, Sendable {
        /// The finding as it was when it began.
        package let finding: FindingBody
        package let hasEnded: Bool
    }

    /// Findings that are followed at once; a further one begins when another has ended.
    private static let limit: Int = 100
    /// Assessments in a row that end a finding; with one, a flapping fault would fill the history.
    private static let absencesToEnd: Int = 2

    private var open: [String: (finding: FindingBody, absences: Int)] = [:]

    package init() {}

    /// Returns what has changed; nothing ends unless the members are known, which rules need.
    package mutating func update(_ findings: [FindingBody], knowsMembers: Bool) -> [Change] {
        let present: [FindingBody] = findings.filter { !$0.isNote }
        let identities = Set<String>(present.map(\.identity))
        var changes: [Change] = []
        for (identity, entry) in open.sorted(by: { $0.key < $1.key }) where knowsMembers {
            let absences: Int = identities.contains(identity) ? 0 : entry.absences + 1
            open[identity] = absences < Self.absencesToEnd ? (entry.finding, absences) : nil
            if open[identity] == nil {
                changes.append(Change(finding: entry.finding, hasEnded: true))
            }
        }
        for finding in present where open.count < Self.limit && open[finding.identity] == nil {
            open[finding.identity] = (finding, 0)
            changes.append(Change(finding: finding, hasEnded: false))
        }
        return changes
    }
}

extension FindingBody {
    /// What stays the same while a finding lasts.
    fileprivate var identity: String {
        [code, severity, member ?? members?.first ?? "", subject ?? ""].joined(separator: "\0")
    }
}
