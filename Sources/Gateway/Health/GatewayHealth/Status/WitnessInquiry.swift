// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist

/// Asks other members for the causes of what this node knows only from their gossip.
struct WitnessInquiry: Sendable {
    /// Witnesses that are asked for one answer to a client.
    private static let limit = 3
    private static let timeout = Duration.seconds(1)

    let calls: ViewCalls
    let history: MemberHistory

    /// Completes the troubles that this node cannot explain itself.
    func explain(
        _ troubles: [MemberTrouble],
        in roster: MemberSnapshot
    ) async -> [MemberTrouble] {
        let unclear = Set(troubles.filter(\.needsWitness).map(\.name))
        let witnesses = witnesses(of: unclear, in: roster)
        guard !witnesses.isEmpty else { return troubles }
        var answers: [String: (witness: String, trouble: MemberTrouble)] = [:]
        for witness in await views(of: witnesses, in: roster) {
            for trouble in witness.view.troubles
            where unclear.contains(trouble.name) && !trouble.needsWitness {
                answers[trouble.name] = (witness.name, trouble)
            }
        }
        return troubles.map { trouble in
            guard let (witness, answer) = answers[trouble.name] else { return trouble }
            var trouble = trouble
            trouble.diagnosis = answer.diagnosis
            trouble.evidence = ["Reported by \(witness)."] + answer.evidence
            return trouble
        }
    }

    /// Returns the findings of members whose checks fail through no fault of their applications.
    func explain(_ services: Collected<[ServiceFacts]>, in roster: MemberSnapshot) async
        -> [FindingBody]
    {
        guard case .known(let services) = services else { return [] }
        let failing: [String] = services.flatMap(\.notable)
            .filter { $0.health == .failing && $0.member != roster.localName }.map(\.member)
        guard !failing.isEmpty else { return [] }
        let asked: [String] = Array(Set(failing).sorted().prefix(Self.limit))
        return await views(of: asked, in: roster).compactMap { witness in
            var finding: FindingBody? = witness.view.findings.first(where: \.disablesChecks)
            finding?.member = witness.name
            return finding
        }
    }

    /// The views of those members that answer in time.
    private func views(of names: [String], in roster: MemberSnapshot) async -> [ViewComparison
        .Witness]
    {
        let known = ViewComparison.KnownMembers(roster, at: 0)
        let digest: String = ClusterView.digest(of: roster)
        var views: [ViewComparison.Witness] = []
        await FanOut.ask(names) { [calls] name in
            await calls.ask(name, knowing: known, digest, within: Self.timeout)
        } take: { _, answer in
            if case .view(let witness) = answer { views.append(witness) }
        }
        return views.sorted { $0.name < $1.name }
    }

    /// The living members that found most of these silent.
    private func witnesses(of unclear: Set<String>, in roster: MemberSnapshot) -> [String] {
        guard !unclear.isEmpty else { return [] }
        var counts: [String: Int] = [:]
        for (name, observations) in history.troubles where unclear.contains(name) {
            for witness in observations.witnesses { counts[witness, default: 0] += 1 }
        }
        return counts.filter { roster.member(named: $0.key)?.state == .alive }
            .sorted { ($1.value, $0.key) < ($0.value, $1.key) }
            .prefix(Self.limit).map(\.key)
    }
}

extension MemberTrouble {
    /// Whether this node knows of the trouble only from others.
    fileprivate var needsWitness: Bool {
        switch diagnosis?.cause {
        case nil, .reportedByOthers, .selfImpaired: true
        default: false
        }
    }
}
