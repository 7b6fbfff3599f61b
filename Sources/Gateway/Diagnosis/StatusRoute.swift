// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Memberlist
import Reactor

/// `GET /status`: whether anything is wrong, as this node sees it.
struct StatusRoute: Sendable {
    private static let deadline = Deadline(.seconds(5), or: .nodeNotReached, cancelsWork: true)

    let examination: SelfExamination
    let witnesses: WitnessInquiry
    let version: String

    func add(to router: inout Router) {
        router.on(.get, "/status", for: .read, within: Self.deadline, respond: status)
    }

    private func status(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        var found = try await examination.examine()
        found.troubles = await witnesses.explain(found.troubles, in: found.roster)
        let body = StatusBody(found, version: version, at: WallClock.microseconds / 1_000)
        return Response(json: body, capacity: 1_024)
    }
}

extension StatusBody {
    /// Sums up what a node has found, with the most severe findings first.
    init(_ found: SelfExamination.Result, version: String, at now: Int64) {
        let report = found.report
        let findings = (found.members + found.own).bySeverity
        self.init(
            at: Timestamp.rfc3339(unixMilliseconds: now),
            node: Node(
                name: report.name,
                version: version,
                address: report.advertisedAddress,
                uptimeSeconds: report.uptime / .seconds(1),
                healthScore: report.healthScore,
                ready: found.isReady
            ),
            counts: MembersBody.Counts(found.roster),
            findings: findings
        )
    }
}

extension SelfExamination.Result {
    /// Findings about the other members.
    var members: [FindingBody] { isolation.map { [$0] } ?? troubles.findings }

    /// Whether none of several other members answers this node any more.
    var isIsolated: Bool { isolation != nil }

    /// A finding about this node instead of all others, if none of several answers it any more.
    private var isolation: FindingBody? {
        let others = roster.members.filter { !roster.isLocal($0) && $0.state != .left }
        let times = troubles.map(\.since)
        guard others.count >= 2, !others.contains(where: { $0.state == .alive }),
            troubles.allSatisfy(\.isSilent), let first = times.min(), let last = times.max(),
            last - first < ClusterView.settlingTime
        else { return nil }
        return FindingBody(
            .isolated,
            .error,
            of: report.name,
            since: first,
            "None of the \(others.count) other members answers \(report.name) any more; its own "
                + "network is probably cut.",
            advice: "Check the network and the firewall of this machine.",
            evidence: troubles.first?.evidence ?? []
        )
    }
}

extension MemberTrouble {
    /// Whether nothing was heard of the member that would show that this node reaches it.
    fileprivate var isSilent: Bool {
        switch diagnosis?.cause {
        case nil, .unreachable, .selfImpaired, .reportedByOthers: true
        default: false
        }
    }
}
