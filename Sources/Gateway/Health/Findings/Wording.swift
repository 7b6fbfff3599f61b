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
