// SPDX-License-Identifier: Apache-2.0

import Counting
import Findings
import GatewayAPI
import GatewayCluster
import Inspection
import Memberlist
import Reactor

/// Collects an observer's facts, so that `GET /status`, `GET /doctor` and the metrics agree.
struct ObserverDiagnosis: Sendable {
    static let metrics: [Metric<ObserverDiagnosis>] = [
        .gauge("observer_findings", "Errors and warnings of --observe, apart from dead members.") {
            found in found.findings.count { !$0.isNote && !found.isCountedAsDead($0) }
        },
        .gauge("observer_unchecked", "Things that --observe could not check.") {
            $0.unchecked.count
        },
    ]

    let members: RosterSnapshot
    private let assessment: Assessment
    private let index: MemberIndex

    var findings: [FindingBody] { assessment.findings }
    var unchecked: [String] { assessment.unchecked }
    var unseen: [String] { assessment.unseen }
    var spare: Set<String> { assessment.spare }
    var promises: [PromiseBody] { assessment.promises }
    /// The numbers for alerts; they are missing while no member answers.
    var readings: Readings { Readings(Self.metrics, of: members.isComplete ? self : nil) }
    var verdict: VerdictMetrics {
        VerdictMetrics(verdict: assessment.verdict, findings: findings, members: index)
    }

    /// `round` is `nil` until the first round of looks has ended.
    init(_ round: ClusterObserver.Round?, _ roster: Roster) {
        members = roster.soFar
        var facts = ClusterFacts(from: .outside)
        let known = RosterFacts()
        index = known.members(of: members.snapshot)
        facts.gaps = round?.lookupFailures ?? []
        if let round, members.isComplete {
            facts.members = .known(index)
            let former: [String: FormerMembers.Entry] = roster.formerMembers
            facts.unlistedLeaves = round.report.untaggedLeaves.filter { former[$0] == nil }
            facts.time = UnixTime.now.milliseconds
            facts.gossipAge = .milliseconds(facts.time - round.report.time)
            facts.reportAge = facts.gossipAge
            let catalog: ServiceCatalog = roster.servicesSoFar
            facts.services = known.services(of: catalog)
            facts.missingRecords = catalog.missingRecords
            facts.gaps += round.report.unchecked
            facts.measured = round.report.findings
        } else if let round {
            // What members have said before may be long out of date.
            let reason: String = round.report.answered == 0 ? "No member responds, so the" : "The"
            facts.members = .unknown("\(reason) state of the cluster is not known.")
        } else {
            facts.members = .unknown("The first poll of the cluster has not ended yet.")
        }
        assessment = Assessment(facts)
    }

    /// Whether `pingd_members` shows the finding; it lacks a crash that Serf calls a leave.
    private func isCountedAsDead(_ finding: FindingBody) -> Bool {
        finding.kind == .memberFailed
            && members.snapshot.member(named: finding.member ?? "")?.state == .dead
    }
}
