// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import MemberTraits
import TextForms

/// Judges the list of members, and the signs of nodes that it lacks.
struct MemberRules: Sendable {
    let members: MemberIndex
    /// False for `inspect`, which knows no times, and has no list from which to remove a member.
    var hasList: Bool = true

    /// The findings that say what is wrong with a member itself, or with the way to it.
    private static let explanations: Set<FindingCode?> = [
        .processEnded, .unresponsive, .udpBlocked, .tcpBlocked, .oneWay, .unreachable, .lossyLink,
        .slowLink, .mtuBlackHole, .flapping, .crashLoop, .messagesStuck, .otherKey, .otherLabel,
        .nameClaimed, .wrongAddress, .reportedByOthers, .notReturned, .unexplained, .memberSuspect,
        .memberFailed, .notJoined, .selfImpaired, .viewsDiffer,
    ]

    /// Adds the failed and suspect members that no finding names, and fits the advice to programs.
    ///
    /// Every command applies this last, so no other rule can hide such a member.
    func completing(_ findings: [FindingBody]) -> [FindingBody] {
        (absences(beside: findings) + fittingAdvice(in: findings)).bySeverity
    }

    private func absences(beside findings: [FindingBody]) -> [FindingBody] {
        // A node without a network finds all others dead, and has said why.
        guard !findings.contains(where: { $0.isError && $0.reportedAt == nil && $0.cutsOff }) else {
            return []
        }
        let named = Set<String>(
            findings.filter { !$0.isNote && Self.explanations.contains($0.kind) }
                .flatMap { ($0.members ?? []) + [$0.member].compactMap(\.self) }
        )
        let absent: [MemberFacts] = members.notable.filter { !named.contains($0.name) }
        let dead: [MemberFacts] = absent.filter { $0.state == .dead }
        let cluster: MemberProgram? = dead.isEmpty ? nil : agentProgram
        return firstFindings(of: dead) { failure(of: $0, among: cluster) }
            + firstFindings(of: absent.filter { $0.state == .suspect }) { member in
                FindingBody(
                    suspect: member.name,
                    as: member.isUnconfirmed ? .note : nil,
                    since: hasList ? member.since : nil,
                    evidence: member.evidence
                )
            }
    }

    /// The program of the cluster's agents; `nil` without any.
    private var agentProgram: MemberProgram? {
        members.first { $0.state == .alive && $0.program().command != nil }?.program()
    }

    private func failure(of member: MemberFacts, among agents: MemberProgram?) -> FindingBody {
        let name: String = member.name
        let place: String = member.address.isEmpty ? "" : " at \(member.address)"
        let own: MemberProgram = member.program()
        let command: String? = (own.command != nil ? own : agents)?.removal(of: name)
        // Without a list, and without Serf, the tables drop the member by themselves.
        let removal: String? =
            command.map { "remove it with \($0)" } ?? (hasList ? forgetting(name) : nil)
        let leave: String = "It was listed as left afterwards: by force-leave, or by its cluster."
        return FindingBody(
            .memberFailed,
            as: member.isUnconfirmed ? .note : nil,
            of: name,
            since: hasList ? member.since : nil,
            "\(name) has failed: it is gone, and was not seen to leave.",
            advice: "Check \(name)\(place), and start it again."
                + (removal.map { " If it is gone permanently, \($0)." } ?? ""),
            evidence: member.evidence + (member.isCalledLeft ? [leave] : [])
        )
    }

    /// Replaces pingd's flags and commands in the advice about members of other programs.
    private func fittingAdvice(in findings: [FindingBody]) -> [FindingBody] {
        findings.map { finding in
            // The advice about a member with a successor comes from `namingSuccessors`.
            guard let kind = finding.kind, let name = finding.member ?? finding.members?.first,
                let member = members[name],
                member.state != .dead || members.alive(at: member.address).isEmpty,
                let advice = member.program().advice(for: kind, of: member)
            else { return finding }
            var finding = finding
            finding.advice = advice
            return finding
        }
    }

    /// Corrects the findings about dead members whose address a living member has now.
    ///
    /// What a probe finds at that address says nothing about the dead member.
    func namingSuccessors(in findings: [FindingBody], outbox: [StorageFacts.Recipient])
        -> [FindingBody]
    {
        findings.map { finding in
            guard let name = finding.member, let dead = members[name], dead.state == .dead,
                case let there = members.alive(at: dead.address), there.count == 1
            else { return finding }
            let successor = there[0].name
            var finding = finding
            finding.summary =
                "\(name) is dead, and \(successor) has its address \(dead.address) now."
            let naming: String =
                there[0].program() == .pingd
                ? ShellWord.option("--name", name) : "its previous name"
            finding.advice =
                "If \(successor) is the same machine, start it with \(naming); otherwise "
                + "\(forgetting(name))."
            finding.evidence = []
            if let count = outbox.first(where: { $0.name == name })?.messages {
                let messages = counted(count, "durable message", "durable messages")
                finding.summary += " This node keeps \(messages) for \(name)."
            }
            return finding
        }
    }

    /// Names the join addresses that have never answered, unless a member is or was there.
    ///
    /// Two parts of a cluster that have never met each look complete. An address that refuses
    /// connections counts too, because a firewall may reject them. `joins` has no name that does
    /// not resolve, nor, once the node has joined, a refusing address on its own host.
    func gaps(in joins: [String: String]) -> [String] {
        guard !joins.isEmpty else { return [] }
        let silent: [String] = Set(joins.keys.filter { members.alive(at: $0).isEmpty })
            .subtracting(members.notable.map(\.address)).sorted()
        guard let first = silent.first, let reason = joins[first] else { return [] }
        return [
            "No member has ever responded at \(silent.inWords) of --join, so a part of the cluster "
                + "may be missing (\(first): \(reason)). Check the network, or remove unused "
                + "addresses from the list and restart this node."
        ]
    }

    /// Judges the streams from machines of members that have left, and are still away.
    ///
    /// A stream that cannot be read has no name, so only a machine with one member gives a finding.
    func judge(_ returns: [String: RefusedReturns]) -> (
        findings: [FindingBody], unchecked: [String]
    ) {
        var witnesses: [String: Set<String>] = [:]
        for (witness, seen) in returns {
            for name in seen.otherKey + seen.otherLabel {
                witnesses[name, default: []].insert(witness)
            }
        }
        let away: [MemberFacts] = members.notable.filter {
            $0.state == .left && witnesses[$0.name] != nil
        }
        guard !away.isEmpty else { return ([], []) }
        let hosts: [String: [MemberFacts]] = Dictionary(grouping: members.all, by: \.host)
        let labelled = Set<String>(returns.values.flatMap(\.otherLabel))
        let findings: [FindingBody] = firstFindings(of: away.filter { hosts[$0.host]?.count == 1 })
        {
            let isLabel: Bool = labelled.contains($0.name)
            return FindingBody(
                isLabel ? .otherLabel : .otherKey,
                of: $0.name,
                "\($0.name) has left, and a program on its machine (\($0.host)) keeps connecting "
                    + (isLabel ? "with another label." : "with another key, or without one."),
                advice: "If \($0.name) is to return, give it the \(isLabel ? "--label" : "keys") "
                    + "of the others, and restart it.",
                evidence: ["\(listed(Array(witnesses[$0.name] ?? []))) could not read its streams."]
            )
        }
        let unclear: [String] = away.filter { hosts[$0.host]?.count != 1 }.map(\.name)
        let doubt: String =
            "It is not known whether \(unclear.inWords) left permanently: a program on the same "
            + "machine keeps connecting with another key or label."
        return (findings, unclear.isEmpty ? [] : [doubt])
    }
}

extension MemberIndex {
    /// The dead members of other programs whose address a living one of that kind has now.
    ///
    /// Alertmanager and dskit draw a name at each start, so the old name would stay dead for days.
    /// Serf's agents list a failed member by themselves, so it is not hidden here.
    package var replaced: Set<String> {
        let dead: [MemberFacts] = notable.filter { $0.state == .dead && !$0.address.isEmpty }
        let taken = Set<String>(dead.map(\.address)).filter { address in
            alive(at: address).contains { $0.program() == .other }
        }
        return Set(dead.filter { taken.contains($0.address) && $0.program() == .other }.map(\.name))
    }
}

extension MemberFacts {
    fileprivate var host: String { HostPort(authority: address).host }
}

extension FindingBody {
    /// Makes the finding about a suspect whose trouble nothing explains.
    package init(
        suspect name: String,
        as severity: Severity? = nil,
        since: Int64? = nil,
        evidence: [String]
    ) {
        self.init(
            .memberSuspect,
            as: severity,
            of: name,
            since: since,
            "\(name) does not respond to the probes of other members.",
            advice: "Check the load and the network of \(name).",
            evidence: evidence
        )
    }

    fileprivate var cutsOff: Bool { kind == .isolated || kind == .addressLost }
}
