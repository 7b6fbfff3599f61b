// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist
import TextForms

/// Puts the faults of an `Explanation` into words, as findings.
struct FaultReport: Sendable {
    /// Faults of one kind that get a finding each; more of them share one.
    private static let shownOfOneKind: Int = 10
    /// Link tests that a finding shows as its evidence.
    private static let shownLinkTests: Int = 3

    /// The members as the node that asks knows them.
    let roster: MemberSnapshot
    /// What members know from their ordinary traffic.
    let troubles: [Link: MemberTrouble]
    var linkTests: [Link: LinkTest] = [:]
    let probeTimeout: Duration

    /// One finding for each fault; one for all if there are many of one kind.
    func findings(of faults: [NetworkFault]) -> [FindingBody] {
        let kinds = Dictionary(grouping: faults.map(finding)) { "\($0.severity) \($0.code)" }
        return kinds.sorted { $0.key < $1.key }.flatMap { _, alike -> [FindingBody] in
            let alike = alike.sorted {
                ($0.since ?? "", $0.member ?? "") < ($1.since ?? "", $1.member ?? "")
            }
            guard alike.count > Self.shownOfOneKind, var all = alike.first else { return alike }
            let names = Set(alike.flatMap { $0.members ?? [$0.member].compactMap(\.self) }).sorted()
            all.summary = "\(names.count) members have the same problem. The first: \(all.summary)"
            all.member = nil
            all.members = names
            all.evidence = [Self.sentence(naming: names)]
            return [all]
        }
    }

    private func finding(of fault: NetworkFault) -> FindingBody {
        var finding: FindingBody
        switch fault.scope {
        case .member(let name):
            let isSeen = fault.links.contains { $0.to == name }
            finding = isSeen ? self.finding(about: name, fault) : ownWord(of: name, fault)
        case .pair(let link): finding = self.finding(between: link, fault)
        case .group(let names): finding = self.finding(group: names, fault)
        }
        finding.since = fault.since.map { Timestamp.rfc3339(unixMilliseconds: $0) }
        return finding
    }

    // MARK: One member

    private func finding(about name: String, _ fault: NetworkFault) -> FindingBody {
        let seen = fault.links.filter { $0.to == name }
        let told = witness(among: seen, of: fault.cause).flatMap { troubles[$0] }
        let known = roster.member(named: name)
        let address =
            [known?.address, told?.address].compactMap(\.self).first { !$0.isEmpty }
            ?? "its address"
        // Words of a trouble may name other addresses; those of link tests have better statistics.
        let isMeasured = fault.cause.isInNetwork && seen.contains { linkTests[$0] != nil }
        let measured = Diagnosis(
            fault.cause,
            of: name,
            at: address,
            statistics: statistics(of: fault)
        )
        let accusers = seen.map(\.from).filter { $0 != name }
        let agreement = "\(accusers.inWords) found a problem with it."
        return MemberTrouble(
            name: name,
            address: address,
            state: known?.state ?? told?.state ?? .alive,
            since: 0,
            diagnosis: isMeasured ? measured : told?.diagnosis ?? measured,
            evidence: evidence(of: fault, among: seen)
                + (accusers.count > Self.shownLinkTests ? [agreement] : [])
        ).finding
    }

    /// Describes a member whose links all fail, when only its own reports are known.
    private func ownWord(of name: String, _ fault: NetworkFault) -> FindingBody {
        let others = "\(fault.links.count) other members"
        let evidence = evidence(of: fault, among: fault.links)
        let isSilent = [.unreachable, .oneWay].contains(fault.cause)
        guard name == roster.localName, isSilent || fault.cause == .processEnded else {
            return FindingBody(
                code: fault.cause.rawValue,
                severity: severity(of: fault.links.map(\.to)).rawValue,
                member: name,
                summary: "Between \(name) and \(others), \(words(for: fault)); so the cause is "
                    + "probably at \(name).",
                advice: advice(fault.cause, on: "the way to and from \(name)", or: name),
                evidence: evidence
            )
        }
        return FindingBody(
            .isolated,
            of: name,
            isSilent
                ? "\(others) no longer respond to \(name), and no member does; its own network "
                    + "is probably cut."
                : "\(others) refuse connections from \(name), and no member responds; a firewall "
                    + "rejects them, or all their processes have exited.",
            advice: "Check the network and the firewall of \(name)"
                + (isSilent ? "." : ", and whether the other members run."),
            evidence: evidence
        )
    }

    // MARK: Several members

    private func finding(between link: Link, _ fault: NetworkFault) -> FindingBody {
        let a = link.from
        let b = link.to
        let state = troubles[link]?.state ?? .alive
        let isGone = state == .dead
        return FindingBody(
            code: isGone ? FindingCode.viewsDiffer.rawValue : fault.cause.rawValue,
            severity: Severity.warning.rawValue,
            member: b,
            members: [a, b],
            summary: "Between \(a) and \(b), \(words(for: fault))."
                + (isGone ? " \(a) considers \(b) dead, but other members reach it." : ""),
            advice: advice(fault.cause, on: "the way between \(a) and \(b)", or: b),
            evidence: evidence(of: fault, among: fault.links)
        )
    }

    private func finding(group names: [String], _ fault: NetworkFault) -> FindingBody {
        let group = Set(names)
        // If no member of the group has spoken, nothing shows that its machines run.
        let isOff = fault.cause == .unreachable && !fault.links.contains { group.contains($0.from) }
        return FindingBody(
            code: fault.cause.rawValue,
            severity: severity(of: fault.links.map(\.to)).rawValue,
            members: names,
            summary: isOff
                ? "\(names.inWords) stopped responding together; the network to them is cut, or "
                    + "their machines are off."
                : "Between \(names.inWords) on one side and the other members, "
                    + "\(words(for: fault)).",
            advice: isOff
                ? "Check whether these machines run, then the network to them."
                : advice(fault.cause, on: "the way between the two groups", or: names[0]),
            evidence: [Self.sentence(naming: names)] + evidence(of: fault, among: fault.links)
        )
    }

    // MARK: Parts of findings

    private func severity(of names: [String]) -> Severity {
        names.contains { roster.member(named: $0)?.state == .dead } ? .error : .warning
    }

    private func advice(_ cause: MemberCause, on way: String, or member: String) -> String {
        guard cause.isMismatch || cause == .notJoined else { return cause.networkAdvice(way) }
        return "Compare the keys, --label and --serf of \(member) with those of the others."
    }

    private func statistics(of fault: NetworkFault) -> LinkStatistics {
        LinkStatistics(fault.links.compactMap { linkTests[$0] }, probeTimeout: probeTimeout)
    }

    private func words(for fault: NetworkFault) -> String {
        let hasStatistics = [.lossy, .slow, .flapping, .stuck].contains(fault.cause)
        let isMeasured = fault.cause.isInNetwork && fault.links.contains { linkTests[$0] != nil }
        let told = witness(among: fault.links, of: fault.cause).flatMap { troubles[$0]?.diagnosis }
        return (hasStatistics && !isMeasured ? told?.reason : nil)
            ?? statistics(of: fault).words(for: fault.cause)
    }

    /// The link whose observer has the cause in its own record: this node's, or the oldest.
    private func witness(among links: [Link], of cause: MemberCause) -> Link? {
        let alike = links.filter { troubles[$0]?.cause == cause }
        return alike.first { $0.from == roster.localName }
            ?? alike.min { troubles[$0]?.since ?? 0 < troubles[$1]?.since ?? 0 }
    }

    /// Some of the link tests; without any, what one observer has recorded.
    private func evidence(of fault: NetworkFault, among links: [Link]) -> [String] {
        let told = witness(among: links, of: fault.cause)
        let measured = links.lazy.compactMap { linkTests[$0]?.sentence(of: $0) }
        if told == nil || !fault.cause.isLongTerm && !fault.cause.isMismatch {
            let shown = Array(measured.prefix(Self.shownLinkTests))
            if !shown.isEmpty { return shown }
        }
        guard let link = told ?? links.first, let trouble = troubles[link] else { return [] }
        return (link.from == roster.localName ? [] : ["Reported by \(link.from)."])
            + trouble.evidence
    }

    /// The names of at most 20 members, as a sentence.
    private static func sentence(naming names: [String]) -> String {
        let more = names.count > 20 ? " and \(names.count - 20) more" : ""
        return "The members are " + names.prefix(20).joined(separator: ", ") + more + "."
    }
}

extension MemberTrouble {
    /// What the trouble says of the link from its observer.
    var linkState: LinkState { LinkState(cause, since: since) }
}
