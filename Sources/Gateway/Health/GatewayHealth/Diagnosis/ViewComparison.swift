// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist

/// Turns the views that members have told the doctor into facts.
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

    /// Adds the views, and what the other members have found out about themselves.
    func add(to facts: inout ClusterFacts, _ conclusion: DoctorRun.Conclusion) {
        var views = ViewFacts(disputes: wrongDeaths(conclusion))
        views.asker = asker
        views.lists = witnesses.map { ($0.name, $0.difference.missing, $0.difference.extra) }
        views.nodes = witnesses.filter(\.isPingd).map {
            ($0.name, $0.view.version, $0.clockOffset, $0.clockError)
        }
        facts.views = .known(views)
        facts.refusedReturns = .known(
            witnesses.reduce(into: [:]) { $0[$1.name] = $1.view.refusedReturns }
        )
        let known: Set<String> = FindingCode.codes(from: .inside)
        for witness in witnesses where witness.name != asker {
            for var finding in witness.view.findings where known.contains(finding.code) {
                finding.member = witness.name
                facts.reported.append(finding)
            }
        }
        facts.gaps += witnesses.filter { $0.name != asker }.flatMap(\.view.unchecked)
            .prefix(SharedFindings.findingLimit)
    }

    /// Members that answer, though some consider them dead, unless a fault of a link explains it.
    private func wrongDeaths(_ conclusion: DoctorRun.Conclusion) -> [ViewFacts.Dispute] {
        let faulty = Set<String>(conclusion.faults.flatMap(\.scope.members))
        let working: [Link] = conclusion.states.filter { $0.value.cause == nil }.map(\.key)
        let reached = Set<String>(working.map(\.to)).subtracting(faulty)
        var accusers: [String: [String]] = [:]
        for witness in witnesses where !faulty.contains(witness.name) {
            for trouble in witness.view.troubles
            where trouble.state == .dead && reached.contains(trouble.name) {
                accusers[trouble.name, default: []].append(witness.name)
            }
        }
        return accusers.sorted { $0.key < $1.key }.map { ([$0.key], $0.value, .answersPings) }
    }
}

/// Members that some members do not know.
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
            self.missing = missing
            self.extra = extra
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
}
