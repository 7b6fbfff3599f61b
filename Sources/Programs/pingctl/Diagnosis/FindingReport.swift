// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import TextForms

/// Findings as paragraphs: what is wrong, since when, and what to do.
struct FindingReport {
    /// The promises that no other line of a report shows.
    private static let shownSubjects: [(subject: String, label: String, plural: String)] = [
        ("service", "service  ", "services"), ("queue", "queue    ", "queues"),
    ]
    /// Kept promises of one subject that get a line each.
    private static let shownRows: Int = 3

    private var page: Paragraphs
    /// The node's time, from which ages are counted.
    private let now: String
    private let promises: [PromiseBody]
    /// The sentences that the page has already.
    private var said: Set<String> = []

    var text: String { page.text }

    init(for console: Console, at now: String, promises: [PromiseBody] = []) {
        self.promises = promises
        page = Paragraphs(for: console)
        self.now = now
    }

    /// Adds a line without a finding; `colour` is that of the label.
    mutating func add(_ sentence: String, behind label: String, colour: Table.Colour? = nil) {
        page.add(sentence, behind: label, colour: colour)
    }

    /// Adds the first line: the verdict, and what is recovering, or else `details`.
    ///
    /// - `scope`: words behind the verdict that say for what it holds.
    mutating func add(_ verdict: Verdict, within scope: String = "", _ details: String) {
        if verdict == .unknown, let first = promises.first(where: { $0.kind == .recovering }) {
            said.insert(first.seen)
            // Jobs wait for a worker or a disk, which may never come by itself.
            let label: String = first.subject == "queue" ? "waiting: " : "recovering: "
            return page.add(first.seen, behind: label, colour: .yellow)
        }
        let (words, colour): (String, Table.Colour) =
            switch verdict {
            case .well: ("no problems found", .green)
            case .wrong: ("something is wrong", .red)
            case .unknown: ("not known", .yellow)
            }
        page.add(details, behind: words + scope + (details.isEmpty ? "" : ": "), colour: colour)
    }

    /// Adds what was seen to hold of services and queues, in a few lines.
    mutating func addKeptPromises() {
        for (subject, label, plural) in Self.shownSubjects {
            let rows = promises.filter { $0.subject == subject && $0.kind == .kept }
            guard rows.count > Self.shownRows else {
                for row in rows { page.add(row.seen, behind: label) }
                continue
            }
            let count: Int = rows.reduce(0) { $0 + ($1.count ?? 1) }
            let names: String = rows.compactMap(\.name).prefix(Self.shownRows).joined(
                separator: ", "
            )
            let examples: String = names.isEmpty ? "" : ", among them \(names)"
            page.add("\(count) \(plural) were checked\(examples).", behind: label)
        }
    }

    /// Adds what is recovering or could not be checked, below an empty line.
    mutating func add(unchecked: [String]) {
        let recovering = Set<String>(promises.filter { $0.kind == .recovering }.map(\.seen))
        let rest: [String] = unchecked.filter { !said.contains($0) }
        if !rest.isEmpty { page.addEmptyLine() }
        for sentence in rest {
            let label: String = recovering.contains(sentence) ? "not yet  " : "unknown  "
            page.add(sentence, behind: label, colour: .yellow)
        }
    }

    /// Adds what the verdict does not cover, below an empty line.
    mutating func add(unseen: [String]) {
        if !unseen.isEmpty { page.addEmptyLine() }
        for sentence in unseen { page.add(sentence, behind: "unseen   ") }
    }

    mutating func addEmptyLine() { page.addEmptyLine() }

    /// Adds a finding below an empty line; with `showsEvidence` also what it rests on.
    mutating func add(_ finding: FindingBody, showsEvidence: Bool) {
        let (label, colour) = Self.label(of: finding)
        let margin = String(repeating: " ", count: label.count)
        // The finding says in more detail what the promise of its subject has seen.
        let rows = promises.filter { $0.kind == .recovering && $0.name != nil }
        said.formUnion(rows.filter { $0.name == finding.subject }.map(\.seen) + [finding.summary])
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
        let seconds: Double = ages.count == 2 ? Double(ages[1] - ages[0]) / 1_000 : 0
        return ", reported by \(members.inWords)"
            + (seconds > 5 ? " \(ElapsedTime.text(seconds: seconds)) ago" : "")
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
