// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import MemberTraits
import PrometheusText

/// What `GET /metrics` says of a node's or an observer's verdict; the packaged alerts rest on it.
struct VerdictMetrics {
    /// Series of each of the two families that name members and subjects.
    static let limit: Int = 100
    private static let findingLabels: [String] = ["code", "severity", "member", "subject"]

    /// The name of this node; empty for an observer.
    var name: String = ""
    var verdict: Verdict = .unknown
    var findings: [FindingBody] = []
    var members = MemberIndex()
    var summaries = TroubleSummaries()

    func write(to writer: inout ExpositionWriter) {
        let help: String = "The verdict of status --local: 0 is well, 1 unknown, 2 wrong."
        writer.begin(.gauge("pingd_verdict", help).by(["member"]))
        let value: UInt64 = verdict == .well ? 0 : verdict == .unknown ? 1 : 2
        writer.sample(value, LabelText([("member", name)]))
        let problems: [FindingBody] = findings.filter { !$0.isNote }.bySeverity
        writeCounts(of: problems, to: &writer)
        var omitted: [String: Int] = [:]
        var written: Set<LabelText> = []
        let trouble: String =
            "1 for each error and warning of status --local, up to 100. The state is dead "
            + "if the finding explains a death."
        writer.begin(.gauge("pingd_trouble", trouble).by(Self.findingLabels + ["state"]))
        for finding in problems {
            if let more = finding.omitted { omitted[finding.code, default: 0] += more }
            for labels in labels(of: finding) where !written.contains(labels) {
                guard written.count < Self.limit else {
                    omitted[finding.code, default: 0] += 1
                    continue
                }
                written.insert(labels)
                writer.sample(1.0, labels)
            }
        }
        writeSummaries(of: problems, to: &writer)
        let missing: Int = writeAnnouncements(to: &writer)
        if missing > 0 { omitted[FindingCode.findingsMissing.rawValue] = missing }
        writer.begin(
            .gauge("pingd_troubles_omitted", "Errors and warnings beyond the limit of series.").by([
                "code"
            ])
        )
        for (code, count) in omitted.sorted(by: { $0.key < $1.key }) {
            writer.sample(UInt64(count), LabelText([("code", code)]))
        }
    }

    /// The same at each node that sees the trouble, so that the rules can make one alert of it.
    private func labels(of finding: FindingBody) -> [LabelText] {
        let names: [String] = finding.cause.members
        let dead: [String] = finding.isError ? names.filter { members[$0]?.state == .dead } : []
        let about: [(member: String, state: String)] =
            dead.isEmpty ? [(names.joined(separator: " "), "")] : dead.map { ($0, "dead") }
        return about.map { member, state in
            LabelText([
                ("code", finding.code), ("severity", finding.severity), ("member", member),
                ("subject", finding.subject ?? ""), ("state", state),
            ])
        }
    }

    private func writeSummaries(of problems: [FindingBody], to writer: inout ExpositionWriter) {
        let help: String = "Like pingd_trouble, with the finding's summary for alerts."
        writer.begin(.gauge("pingd_trouble_info", help).by(Self.findingLabels + ["summary"]))
        var written: Set<LabelText> = []
        for finding in problems.prefix(Self.limit) {
            guard let summary = summaries[finding] else { continue }
            let labels = LabelText([
                ("code", finding.code), ("severity", finding.severity),
                ("member", finding.cause.members.joined(separator: " ")),
                ("subject", finding.subject ?? ""), ("summary", summary),
            ])
            if written.insert(labels).inserted { writer.sample(1.0, labels) }
        }
    }

    private func writeCounts(of problems: [FindingBody], to writer: inout ExpositionWriter) {
        let help = "Errors and warnings that this node has now, as in status --local."
        writer.begin(.gauge("pingd_findings", help).by(["code", "severity"]))
        // An observer counts its findings in `pingd_observer_findings`.
        let kinds = Dictionary(grouping: name.isEmpty ? [] : problems) { [$0.code, $0.severity] }
        for (kind, alike) in kinds.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            writer.sample(
                UInt64(alike.count),
                LabelText([("code", kind[0]), ("severity", kind[1])])
            )
        }
    }

    /// Lets a member that is not scraped raise an alert too; returns how many have no series.
    private func writeAnnouncements(to writer: inout ExpositionWriter) -> Int {
        let help: String = "1 for each other member whose tag announces an error or a warning."
        writer.begin(.gauge("pingd_member_trouble", help).by(["member", "severity"]))
        var seen: Set<LabelText> = []
        for member in members.notable where member.state == .alive && member.name != name {
            guard let severity = member.tags.announced else { continue }
            let labels = LabelText([("member", member.name), ("severity", severity.rawValue)])
            if seen.insert(labels).inserted, seen.count <= Self.limit { writer.sample(1.0, labels) }
        }
        return max(0, seen.count - Self.limit)
    }
}

/// Keeps the summary of each error and warning for a while.
///
/// Summaries have figures that change at each self-check, and each new text is a new series.
struct TroubleSummaries: Sendable {
    private struct Key: Hashable, Sendable {
        let cause: FindingCause
        let severity: String

        init(_ finding: FindingBody) {
            cause = finding.cause
            severity = finding.severity
        }
    }

    private static let lifetime: Duration = .seconds(120)

    private var entries: [Key: (text: String, end: Instant)] = [:]

    subscript(finding: FindingBody) -> String? { entries[Key(finding)]?.text }

    mutating func update(with findings: [FindingBody], at now: Instant) {
        let former = exchange(&entries, with: [:]).filter { $0.value.end > now }
        for finding in findings.reversed() where !finding.isNote {
            entries[Key(finding)] =
                former[Key(finding)] ?? (Self.fitted(finding.summary), now + Self.lifetime)
        }
    }

    /// Leaves out the words for which a label has no room.
    private static func fitted(_ text: String) -> String {
        guard text.utf8.count > LabelText.valueBytes else { return text }
        let start = text.utf8.prefix(LabelText.valueBytes - 3)
        let end: String.Index = start.lastIndex(of: UInt8(ascii: " ")) ?? start.startIndex
        return text[..<end] + "..."
    }
}
