// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist

/// Finds where the views of several members differ, and what each says of itself.
struct ViewComparison: Sendable {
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
        /// Other programs tell only their members, and neither a clock nor a version.
        var isPingd: Bool = true
    }

    /// The name of the node that asks.
    let asker: String
    /// The asker is one of them.
    let witnesses: [Witness]

    /// The findings beside the faults of links.
    func findings(_ conclusion: DoctorRun.Conclusion) -> [FindingBody] {
        let faulty = Set(conclusion.faults.flatMap(\.scope.members))
        let reached = Set(conclusion.states.filter { $0.value.cause == nil }.keys.map(\.to))
        return wrongDeaths(among: reached.subtracting(faulty), butFor: faulty) + memberships + nodes
    }

    /// Members that answer, though some consider them dead.
    private func wrongDeaths(among reached: Set<String>, butFor faulty: Set<String>)
        -> [FindingBody]
    {
        var accusers: [String: [String]] = [:]
        for witness in witnesses where !faulty.contains(witness.name) {
            for trouble in witness.view.troubles
            where trouble.state == .dead && reached.contains(trouble.name) {
                accusers[trouble.name, default: []].append(witness.name)
            }
        }
        return accusers.sorted { $0.key < $1.key }.prefix(20).map { name, accusers in
            FindingBody(
                .viewsDiffer,
                of: name,
                "\(name) answers pings, but is dead for \(accusers.inWords).",
                advice: "If that lasts for a minute, run pingctl status at \(name): it may not "
                    + "have joined."
            )
        }
    }
}

/// Findings about members that some members do not know.
extension ViewComparison {
    /// How the living members that two nodes know differ.
    ///
    /// It is worked out when a view comes, so that no view's whole list is kept.
    struct Difference: Equatable, Sendable {
        /// Names that are kept of each kind.
        private static let limit = 1_000

        /// Members that the witness does not know.
        var missing: [String] = []
        /// Members that the asker does not know.
        var extra: [String] = []

        init(missing: [String] = [], extra: [String] = []) {
            (self.missing, self.extra) = (missing, extra)
        }

        /// Compares what a witness has told with the asker's roster.
        ///
        /// Members whose state has changed lately do not count, nor those that one of the two takes
        /// for dead: they are troubles.
        init(_ view: ClusterView, of witness: String, _ known: KnownMembers) {
            guard let members = view.members, view.moreTroubles == 0 else { return }
            let there = Set(members)
            let excused = Set(view.unsettled + view.troubles.map(\.name))
                .union(known.unsettled).union([witness])
            missing = Array(
                known.living.filter { !there.contains($0) && !excused.contains($0) }
                    .sorted().prefix(Self.limit)
            )
            extra = Array(
                members.filter { name in
                    !known.living.contains(name) && !excused.contains(name)
                        && !known.gone.contains(name)
                }.prefix(Self.limit)
            )
        }
    }

    /// The members that the asker knows, by what it believes of them.
    struct KnownMembers: Sendable {
        let living: Set<String>
        let gone: Set<String>
        let unsettled: Set<String>

        init(_ roster: MemberSnapshot, at now: Int64) {
            living = Set(roster.members.filter(\.isPresent).map(\.name))
            gone = Set(roster.members.filter { !$0.isPresent }.map(\.name))
            unsettled = Set(roster.unsettled(at: now))
        }
    }

    /// Findings about members that some do not know at all.
    var memberships: [FindingBody] {
        var missedBy: [String: Int] = [:]
        for witness in witnesses {
            for name in witness.difference.missing { missedBy[name, default: 0] += 1 }
        }
        // A member that most witnesses do not know has met only a few others.
        var strangers = missedBy.filter { 2 * $0.value > witnesses.count }.map(\.key)
        var knownBy: [String: Int] = [:]
        for witness in witnesses {
            for name in witness.difference.extra { knownBy[name, default: 0] += 1 }
        }
        let unknownHere = knownBy.filter { 2 * $0.value >= witnesses.count }.map(\.key).sorted()
        strangers += knownBy.filter { 2 * $0.value < witnesses.count }.map(\.key)
        let known = Set(strangers)
        var findings: [FindingBody] = []
        if !strangers.isEmpty {
            findings.append(
                FindingBody(
                    .partialView,
                    of: strangers.count == 1 ? strangers[0] : nil,
                    "Most members do not have \(strangers.sorted().inWords) in their lists.",
                    advice: Self.joining
                )
            )
        }
        for witness in witnesses {
            let missing = witness.difference.missing.filter { !known.contains($0) }
            if !missing.isEmpty { findings.append(Self.partialView(of: witness.name, missing)) }
        }
        if !unknownHere.isEmpty { findings.append(Self.partialView(of: asker, unknownHere)) }
        return findings
    }

    private static let joining =
        "Join them with pingctl join ADDRESS, then find out why they could not reach each other."

    private static func partialView(of name: String, _ missing: [String]) -> FindingBody {
        FindingBody(
            .partialView,
            of: name,
            "\(name) does not have \(missing.inWords) in its list, but other members see them "
                + "alive.",
            advice: joining
        )
    }
}

/// Findings about the members themselves.
extension ViewComparison {
    /// Smaller differences between clocks are not reported, in milliseconds.
    private static let clockTolerance: Int64 = 2_000
    /// Members with the same finding that get one each.
    private static let shownOfOneKind = 5

    var nodes: [FindingBody] { own + clocks + versions }

    /// What the members have found out about themselves; one finding for many with the same.
    private var own: [FindingBody] {
        let known = FindingCode.codes(from: .inside)
        let findings = witnesses.flatMap { witness in
            witness.view.findings.filter { known.contains($0.code) }.map { finding in
                var finding = finding
                finding.member = witness.name
                return finding
            }
        }
        // By severity too, or one member's note would stand for the warnings of the others.
        let kinds = Dictionary(grouping: findings) { "\($0.code) \($0.severity)" }.sorted {
            $0.key < $1.key
        }
        return kinds.flatMap { _, alike -> [FindingBody] in
            guard alike.count > Self.shownOfOneKind, let first = alike.first else { return alike }
            var finding = first
            finding.member = nil
            finding.summary =
                "\(alike.count) members have the same problem. The first: "
                + first.summary
            finding.evidence = ["The members are \(alike.compactMap(\.member).inWords)."]
            return [finding]
        }
    }

    /// Members whose clock is not that of most.
    private var clocks: [FindingBody] {
        let witnesses = witnesses.filter(\.isPingd)
        let offsets = witnesses.map(\.clockOffset).sorted()
        guard offsets.count > 1 else { return [] }
        let middle = offsets[(offsets.count - 1) / 2]
        let wrong = witnesses.filter { witness in
            abs(witness.clockOffset - middle) > Self.clockTolerance + witness.clockError
        }
        guard let first = wrong.first else { return [] }
        func words(_ witness: Witness) -> String {
            let seconds = (witness.clockOffset - middle) / 1_000
            let direction = seconds < 0 ? "behind" : "ahead of"
            return "The clock of \(witness.name) is \(abs(seconds)) s \(direction) the others."
        }
        // Two clocks that differ do not show which one is wrong.
        let summary =
            witnesses.count == 2
            ? "The clocks of \(witnesses.map(\.name).inWords) differ by "
                + "\((offsets[1] - offsets[0]) / 1_000) s."
            : wrong.count == 1 ? words(first) : "The clocks of \(wrong.count) members are wrong."
        return [
            FindingBody(
                .clockOff,
                of: wrong.count == 1 && witnesses.count > 2 ? first.name : nil,
                summary,
                advice: "Synchronise the clocks of all machines with NTP.",
                evidence: wrong.count == 1 ? [] : wrong.prefix(20).map(words)
            )
        ]
    }

    /// Different versions of pingd work together; this tells that an upgrade is not complete.
    private var versions: [FindingBody] {
        let versions = Dictionary(grouping: witnesses.filter(\.isPingd), by: \.view.version)
            .sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
        guard versions.count > 1 else { return [] }
        return [
            FindingBody(
                .versionsDiffer,
                "The members run \(versions.count) versions of pingd.",
                advice:
                    "Update the older members at a convenient time; the versions work together.",
                evidence: versions.prefix(10).map { version, members in
                    "\(version): \(members.map(\.name).sorted().inWords)."
                }
            )
        ]
    }
}
