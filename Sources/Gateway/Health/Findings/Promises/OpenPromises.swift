// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Remembers for how long each promise has failed or been unknown without a finding.
///
/// Most such states end by themselves, or get a finding after a grace period. The rest would say
/// "recovering" for good, and raise no alert: for example, maintenance that is left on at one of
/// two gateways. So each of them becomes the warning `not-recovering`.
package struct OpenPromises: Sendable {
    /// Longer than a restart, a deploy, and the grace periods of the findings that know more.
    private static let limit: Duration = .seconds(600)

    /// By the subject and the name of a row.
    private var ages: [[String?]: Duration] = [:]

    package init() {}

    /// Takes the next assessment, `time` after the last one.
    package mutating func update(with assessment: Assessment, after time: Duration) {
        let hasError: Bool = assessment.findings.contains(where: \.isError)
        var next: [[String?]: Duration] = [:]
        for row in assessment.unexplained {
            let age: Duration? = ages[row.key]
            // What is not known beside an error most often follows from it.
            guard !hasError || row.kind == .recovering || age ?? .zero >= Self.limit else {
                continue
            }
            next[row.key] = age.map { $0 + time } ?? .zero
        }
        ages = next
    }

    /// The warnings for those of the rows that have been open for too long.
    func findings(among rows: [PromiseBody]) -> [FindingBody] {
        let overdue: [PromiseBody] = rows.filter { ages[$0.key] ?? .zero >= Self.limit }
        let groups = Dictionary(grouping: overdue) { $0.name ?? $0.subject }
        return firstFindings(of: groups.sorted { $0.key < $1.key }) { subject, rows in
            FindingBody(
                .notRecovering,
                about: subject,
                "\(rows[0].seen) That has not been well for \(roughly(Self.limit)) or more.",
                advice: "Finish or undo the change that has caused it. To look for another cause: "
                    + "pingctl doctor.",
                evidence: rows.dropFirst().prefix(3).map(\.seen)
            )
        }
    }
}

extension PromiseBody {
    fileprivate var key: [String?] { [subject, name] }

    /// Whether the promise fails or is not known, and no finding says why.
    var isOpen: Bool { kind == .recovering || kind == .unknown }
}
