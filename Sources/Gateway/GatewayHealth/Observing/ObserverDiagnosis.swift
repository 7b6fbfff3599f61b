// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import Inspection
import Memberlist

/// What an observer has found, and what it could not check, for `GET /status` and `GET /doctor`.
struct ObserverDiagnosis: Sendable {
    /// Dead and suspect members with a finding each.
    private static let shown: Int = 20

    private(set) var findings: [FindingBody] = []
    private(set) var unchecked: [String] = []

    /// - Parameters:
    ///   - round: `nil` until the first round of looks has ended.
    ///   - roster: the members, with those that the tables have dropped.
    ///   - forgotten: the names that an operator has removed.
    init(_ round: ClusterObserver.Round?, _ roster: RosterSnapshot, forgotten: Set<String>) {
        guard let round else {
            unchecked = ["The first look at the cluster has not ended yet."]
            return
        }
        unchecked = round.lookupFailures
        guard roster.isComplete else {
            // What members have said before may be long out of date.
            let isSilent: Bool = round.report.answered == 0
            let reason: String = isSilent ? "No member answers, so the" : "The"
            unchecked.insert("\(reason) state of the cluster is not known.", at: 0)
            return
        }
        unchecked += round.report.unchecked
        findings = round.report.findings.filter {
            $0.code != SurveyCode.memberFailed.rawValue || !forgotten.contains($0.member ?? "")
        }
        findings += troubles(in: roster.snapshot)
        findings = ["error", "warning", "note"].flatMap { severity in
            findings.filter { $0.severity == severity }
        }
    }

    /// Findings about dead and suspect members that no other finding names.
    ///
    /// The tables drop a dead member after half a minute, and the roster keeps it.
    private func troubles(in roster: MemberSnapshot) -> [FindingBody] {
        let named: Set<String> = Set(findings.compactMap(\.member))
        let members: [Member] = roster.members.filter {
            ($0.state == .dead || $0.state == .suspect) && !named.contains($0.name)
        }
        var troubles: [FindingBody] = members.prefix(Self.shown).map(Self.finding)
        if members.count > troubles.count {
            troubles[troubles.count - 1].evidence
                .append("\(members.count - troubles.count) more members are dead or suspect.")
        }
        return troubles
    }

    private static func finding(about member: Member) -> FindingBody {
        let isDead: Bool = member.state == .dead
        return FindingBody(
            code: (isDead ? SurveyCode.memberFailed : .memberSuspect).rawValue,
            severity: "warning",
            member: member.name,
            since: Timestamp.rfc3339(unixMilliseconds: member.sinceUnixMilliseconds),
            summary: isDead
                ? "\(member.name) is gone, and was not seen to leave."
                : "\(member.name) does not answer the probes of other members.",
            advice: "Check \(member.name) at \(member.address)."
                + (isDead ? " If it is gone for good, remove it with pingctl forget." : "")
        )
    }
}
