// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist

/// What the views of several members say together: one finding for each cause, however many members
/// notice it.
///
/// The rules, in this order:
/// 1. Most of the members that were asked have trouble with a member: that member is at fault, and
///    its own troubles with others follow from it.
/// 2. One member has trouble with several that the others reach: it is at fault itself.
/// 3. What is left lies between two members.
struct ClusterDiagnosis: Sendable {
    /// A member that has told its view.
    struct Witness: Sendable {
        var name: String
        /// The view without the lists of living members.
        var view: ClusterView
        /// Living members that it does not know, and members that only it knows.
        var difference = Difference()
        /// How far its clock is ahead of the asker's, in milliseconds.
        var clockOffset: Int64 = 0
        /// The greatest error of `clockOffset`.
        var clockError: Int64 = 0
    }

    /// One witness's trouble with a member.
    private struct Report {
        let witness: String
        let trouble: MemberTrouble

        /// Whether another node claims the member's name.
        var isClaim: Bool { trouble.diagnosis?.cause == .nameClaimed }
    }

    /// The name of the node that asks.
    let asker: String
    /// The asker is one of them.
    let witnesses: [Witness]

    var findings: [FindingBody] {
        var (reports, blamed) = (allReports, [MemberTrouble]())
        let accused = Dictionary(grouping: reports) { $0.trouble.name }
        // Members that most accuse come first; of two that accuse each other, not the asker.
        let order = accused.sorted { a, b in
            let (first, second) = (rank(a.key, a.value.count), rank(b.key, b.value.count))
            return first == second ? a.key < b.key : first > second
        }
        var atFault: Set<String> = []
        for (name, reports) in order {
            let left = reports.filter { !atFault.contains($0.witness) }
            guard !left.isEmpty, isMost(left.count, of: name) || left.contains(where: \.isClaim)
            else { continue }
            // A second node with its name is no fault of a member's views.
            if !left.contains(where: \.isClaim) { atFault.insert(name) }
            blamed.append(merged(left))
        }
        let named = Set(blamed.map(\.name))
        reports.removeAll { atFault.contains($0.witness) || named.contains($0.trouble.name) }
        return (blamed.findings + lone(reports) + memberships + nodes).bySeverity
    }

    private var allReports: [Report] {
        witnesses.flatMap { witness in
            witness.view.troubles.map { Report(witness: witness.name, trouble: $0) }
                .filter { $0.trouble.name != witness.name || $0.isClaim }
        }
    }

    private func rank(_ name: String, _ reports: Int) -> Double {
        let others = witnesses.count { $0.name != name }
        return Double(reports) / Double(max(1, others)) - (name == asker ? 0.001 : 0)
    }

    /// Whether these are more than half of the witnesses, without the member itself.
    private func isMost(_ count: Int, of name: String) -> Bool {
        2 * count > witnesses.count { $0.name != name }
    }

    // MARK: One member

    /// Merges what several witnesses say of one member; the most certain cause counts.
    private func merged(_ reports: [Report]) -> MemberTrouble {
        let best = best(reports)
        var trouble = best.trouble
        let states = reports.map(\.trouble).filter { $0.state == trouble.state }
        trouble.since = states.map(\.since).min() ?? trouble.since
        let agreeing = reports.map(\.witness).filter { $0 != best.witness }
        if best.witness != asker { trouble.evidence.insert("Reported by \(best.witness).", at: 0) }
        if !agreeing.isEmpty {
            trouble.evidence.append("\(agreeing.inWords) also reported a problem with it.")
        }
        let accusers = Set(reports.map(\.witness))
        let others = witnesses.map(\.name).filter { !accusers.contains($0) && $0 != trouble.name }
        if !others.isEmpty {
            trouble.evidence.append("\(others.inWords) reported no problem with it.")
        }
        return trouble
    }

    /// The report with the most certain cause, of these the one of most witnesses, and of these the
    /// asker's own.
    private func best(_ reports: [Report]) -> Report {
        let counts = Dictionary(grouping: reports, by: \.trouble.code).mapValues(\.count)
        func weight(_ report: Report) -> (Int, Int, Int, Int64) {
            let trouble = report.trouble
            let certainty = trouble.diagnosis?.cause.certainty ?? -1
            let isOwn = report.witness == asker ? 1 : 0
            return (certainty, counts[trouble.code] ?? 0, isOwn, -trouble.since)
        }
        // There is always one: reports come from a grouping.
        return reports.dropFirst().reduce(reports[0]) { weight($0) < weight($1) ? $1 : $0 }
    }

    // MARK: Two members

    /// Findings for reports that most witnesses do not share.
    private func lone(_ reports: [Report]) -> [FindingBody] {
        var findings: [FindingBody] = []
        var (rest, atFault) = (reports, Set<String>())
        for (witness, own) in Dictionary(grouping: reports, by: \.witness).sorted(by: { a, b in
            (b.value.count, a.key) < (a.value.count, b.key)
        }) where own.count >= 3 {
            atFault.insert(witness)
            findings.append(finding(about: witness, own))
        }
        rest.removeAll { atFault.contains($0.witness) || atFault.contains($0.trouble.name) }
        let pairs = Dictionary(grouping: rest) { report in
            [report.witness, report.trouble.name].sorted()
        }
        for (_, reports) in pairs.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            findings.append(between(best(reports)))
        }
        guard findings.count > Self.shownPairs else { return findings }
        let more = findings.count - Self.shownPairs
        findings.removeLast(more)
        findings.append(
            FindingBody(
                .viewsDiffer,
                .warning,
                "\(more) more pairs of members cannot reach each other well.",
                advice: "Check the network, then run pingctl doctor again."
            )
        )
        return findings
    }

    /// Findings about two members that are told one by one.
    private static let shownPairs = 20

    /// A witness that has trouble with several members, which the others reach.
    private func finding(about witness: String, _ reports: [Report]) -> FindingBody {
        let best = best(reports).trouble
        let names = reports.map(\.trouble.name).inWords
        return FindingBody(
            code: best.code,
            severity: Severity.warning.rawValue,
            member: witness,
            since: Timestamp.rfc3339(unixMilliseconds: reports.map(\.trouble.since).min() ?? 0),
            summary:
                "\(witness) has problems with \(reports.count) members that others reach, so "
                + "\(witness) itself is probably the cause.",
            advice: "Check the network and the firewall of \(witness).",
            evidence: ["It has problems with \(names)."]
                + (best.diagnosis.map { ["It reports about \(best.name): \($0.reason)."] } ?? [])
        )
    }

    private func between(_ report: Report) -> FindingBody {
        let (witness, trouble) = (report.witness, report.trouble)
        let reason = trouble.diagnosis?.reason ?? "the cause is unknown"
        let isGone = trouble.state == .dead || trouble.state == .suspect
        return FindingBody(
            code: isGone ? FindingCode.viewsDiffer.rawValue : trouble.code,
            severity: Severity.warning.rawValue,
            member: trouble.name,
            since: Timestamp.rfc3339(unixMilliseconds: trouble.since),
            summary: isGone
                ? "\(witness) considers \(trouble.name) \(trouble.state), but other members see it "
                    + "alive: \(reason)."
                : "\(witness) has a problem with \(trouble.name): \(reason).",
            advice: trouble.advice,
            evidence: trouble.evidence + ["Other members reach \(trouble.name)."]
        )
    }
}

extension MemberCause {
    /// How much a cause rests on answers, instead of silence.
    fileprivate var certainty: Int {
        switch self {
        case .processEnded, .unresponsive, .udpBlocked, .oneWay, .otherKey, .otherLabel,
            .nameClaimed, .wrongAddress:
            2
        case .unreachable: 1
        case .selfImpaired, .reportedByOthers, .notReturned: 0
        }
    }
}
