// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI

/// Findings as paragraphs: what is wrong, since when, and what to do.
struct FindingReport {
    private var page: Paragraphs
    /// The node's time, from which ages are counted.
    private let now: String

    var text: String { page.text }

    init(for console: Console, at now: String) {
        page = Paragraphs(for: console)
        self.now = now
    }

    /// Adds a line without a finding; `colour` is that of the label.
    mutating func add(_ sentence: String, behind label: String, colour: Table.Colour? = nil) {
        page.add(sentence, behind: label, colour: colour)
    }

    /// Adds the first line: the verdict, and `details` if there are any.
    ///
    /// - `scope`: words behind the verdict that say for what it holds.
    mutating func add(_ verdict: Verdict, within scope: String = "", _ details: String) {
        let (words, colour): (String, Table.Colour) =
            switch verdict {
            case .well: ("all is well", .green)
            case .wrong: ("something is wrong", .red)
            case .unknown: ("not known", .yellow)
            }
        page.add(details, behind: words + scope + (details.isEmpty ? "" : ": "), colour: colour)
    }

    /// Adds what could not be checked, below an empty line.
    mutating func add(unchecked: [String]) {
        if !unchecked.isEmpty { page.addEmptyLine() }
        for sentence in unchecked { page.add(sentence, behind: "unknown  ", colour: .yellow) }
    }

    mutating func addEmptyLine() { page.addEmptyLine() }

    /// Adds a finding below an empty line; with `showsEvidence` also what it rests on.
    mutating func add(_ finding: FindingBody, showsEvidence: Bool) {
        let (label, colour) = Self.label(of: finding)
        let margin = String(repeating: " ", count: label.count)
        page.addEmptyLine()
        page.add(Self.summary(of: finding), behind: label, colour: colour)
        let since = finding.since.map { " since \(ElapsedTime.since($0, now: now))" } ?? ""
        page.add(finding.code + since + source(of: finding), behind: margin)
        if showsEvidence {
            for sentence in finding.evidence { page.add(sentence, behind: margin + "- ") }
        }
        if !finding.advice.isEmpty { page.add(finding.advice, behind: margin) }
    }

    /// Names the other members that have the finding, and the age of words that are not new.
    private func source(of finding: FindingBody) -> String {
        guard let members = finding.reportedBy else { return "" }
        guard let time = finding.reportedAt else { return ", also reported by \(members.inWords)" }
        let ages = [time, now].compactMap(Timestamp.unixMilliseconds(rfc3339:))
        let isOld = ages.count == 2 && ages[1] - ages[0] > 5_000
        return ", reported by \(members.inWords)"
            + (isOld ? " \(ElapsedTime.since(time, now: now)) ago" : "")
    }

    /// Names the member first, unless the sentence names it.
    private static func summary(of finding: FindingBody) -> String {
        guard let member = finding.member, !finding.summary.contains(member) else {
            return finding.summary
        }
        return "\(member): \(finding.summary)"
    }

    private static func label(of finding: FindingBody) -> (text: String, colour: Table.Colour) {
        switch finding.severity {
        case "error": ("error    ", .red)
        case "warning": ("warning  ", .yellow)
        default: ("note     ", .dim)
        }
    }

    /// How many findings of each severity there are: `1 error, 2 warnings`.
    static func count(_ findings: [FindingBody]) -> String {
        let counts = ["error", "warning", "note"].compactMap { severity -> String? in
            let count = findings.count { $0.severity == severity }
            return count == 0 ? nil : quantity(count, severity)
        }
        return counts.joined(separator: ", ")
    }
}

extension ExitStatus {
    init(_ verdict: Verdict) {
        self =
            switch verdict {
            case .well: .done
            case .wrong: .no
            case .unknown: .partly
            }
    }
}
