// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// Makes findings, and the parts of their sentences, for the rules of all targets.
extension FindingBody {
    /// Makes a finding; `severity` replaces that of the catalogue.
    package init(
        _ code: FindingCode,
        as severity: Severity? = nil,
        of member: String? = nil,
        about subject: String? = nil,
        since: Int64? = nil,
        _ summary: String,
        advice: String,
        evidence: [String] = []
    ) {
        self.init(
            code: code.rawValue,
            severity: (severity ?? code.severity).rawValue,
            member: member,
            since: since.map { Timestamp.rfc3339(unixMilliseconds: $0) },
            summary: summary,
            advice: advice,
            evidence: evidence
        )
        self.subject = subject
    }

    /// The entry of the catalogue; `nil` for a code of a later release.
    package var kind: FindingCode? { FindingCode(rawValue: code) }
    package var isError: Bool { severity == Severity.error.rawValue }
    package var isNote: Bool { severity == Severity.note.rawValue }
}

/// Makes findings of the first causes, and counts the rest in the last of them.
package func firstFindings<Cause>(
    of causes: [Cause],
    limit: Int = 20,
    _ finding: (Cause) -> FindingBody
) -> [FindingBody] {
    var findings: [FindingBody] = causes.prefix(limit).map(finding)
    if causes.count > findings.count {
        findings[findings.count - 1].omitted = causes.count - findings.count
        findings[findings.count - 1].evidence
            .append("\(causes.count - findings.count) more findings of this kind are not shown.")
    }
    return findings
}

/// A number with its noun: `1 silence`, `2 silences`.
package func counted(_ count: Int, _ one: String, _ many: String) -> String {
    "\(count) \(count == 1 ? one : many)"
}

/// The advice for a member that is gone for good; any node can carry it out.
package func forgetting(_ member: String) -> String {
    "remove \(member) with pingctl forget \(member.hasPrefix("-") ? "-- " : "")"
        + ShellWord.quoted(member)
}

/// A length of time in one unit: `90 s`, `2 min`, `3 h`.
func roughly(_ time: Duration) -> String {
    let seconds = time.components.seconds
    return seconds < 120
        ? "\(seconds) s" : seconds < 7_200 ? "\(seconds / 60) min" : "\(seconds / 3_600) h"
}

/// The first names in their alphabetical order: `a, b, c, d, e and 7 more`.
package func listed(_ names: [String]) -> String {
    names.sorted().joined(showing: names.count > 6 ? 5 : 6)
}

extension [String] {
    /// The first three names, as a sentence has them.
    package var inWords: String { joined(showing: 3) }

    fileprivate func joined(showing limit: Int) -> String {
        let parts: [String] = count > limit ? prefix(limit) + ["\(count - limit) more"] : self
        guard let last = parts.last, parts.count > 1 else { return parts.joined() }
        return parts.dropLast().joined(separator: ", ") + " and " + last
    }
}
