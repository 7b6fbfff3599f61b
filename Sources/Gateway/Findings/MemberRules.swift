// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Judges the list of members, and the signs of nodes that it lacks.
struct MemberRules: Sendable {
    let members: [MemberFacts]

    /// Returns findings about dead and suspect members that no other finding names.
    ///
    /// The tables drop a dead member after half a minute, and an observer's list keeps it.
    func absences(beside findings: [FindingBody]) -> [FindingBody] {
        let named = Set<String>(findings.compactMap(\.member))
        let absent: [MemberFacts] = members.filter {
            ($0.state == .dead || $0.state == .suspect) && !named.contains($0.name)
        }
        return firstFindings(of: absent) { member in
            let isDead: Bool = member.state == .dead
            return FindingBody(
                isDead ? .memberFailed : .memberSuspect,
                of: member.name,
                since: member.since,
                isDead
                    ? "\(member.name) is gone, and was not seen to leave."
                    : "\(member.name) does not answer the probes of other members.",
                advice: "Check \(member.name) at \(member.address)."
                    + (isDead ? " If it is gone for good, \(forgetting(member.name))." : "")
            )
        }
    }

    /// Corrects the findings about dead members whose address a living member has now.
    ///
    /// What a probe finds at that address says nothing about the dead member.
    func namingSuccessors(in findings: [FindingBody], outbox: [StorageFacts.Recipient])
        -> [FindingBody]
    {
        let dead = members.filter { $0.state == .dead }
        guard !dead.isEmpty else { return findings }
        let living = Dictionary(grouping: members.filter { $0.state == .alive }, by: \.address)
        let addresses = Dictionary(dead.map { ($0.name, $0.address) }) { first, _ in first }
        return findings.map { finding in
            guard let name = finding.member, let address = addresses[name],
                let there = living[address], there.count == 1
            else { return finding }
            let successor = there[0].name
            var finding = finding
            finding.summary = "\(name) is dead, and \(successor) has its address \(address) now."
            finding.advice =
                "If \(successor) is the same machine, start it with "
                + "\(ShellWord.option("--name", name)); otherwise \(forgetting(name))."
            finding.evidence = []
            if let count = outbox.first(where: { $0.name == name })?.messages {
                let messages = counted(count, "durable message", "durable messages")
                finding.summary += " This node keeps \(messages) for \(name)."
            }
            return finding
        }
    }

    /// Names the join addresses that have never answered, unless a member is or was there.
    func gaps(in joins: [String: String]) -> [String] {
        guard !joins.isEmpty else { return [] }
        let silent: [String] = Set(joins.keys).subtracting(members.map(\.address)).sorted()
        guard let first = silent.first, let reason = joins[first] else { return [] }
        return [
            "No member has ever answered at \(silent.inWords) of --join, so a part of the cluster "
                + "may be missing (\(first): \(reason)). Check the network, or remove unused "
                + "addresses from the list."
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
        let away: [MemberFacts] = members.filter { $0.state == .left && witnesses[$0.name] != nil }
        guard !away.isEmpty else { return ([], []) }
        let hosts: [String: [MemberFacts]] = Dictionary(grouping: members, by: \.host)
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
            "It is not known whether \(unclear.inWords) left for good: a program on the same "
            + "machine keeps connecting with another key or label."
        return (findings, unclear.isEmpty ? [] : [doubt])
    }
}

extension MemberFacts {
    fileprivate var host: String { HostPort(authority: address).host }
}
