// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayJobs
import GatewayRequests
import GatewayTraffic
import HTTP1
import HTTPServer
import LinkDiagnosis
import Memberlist
import Reactor

/// `GET /status`: whether anything is wrong in the cluster, or with `local` as this node sees it.
struct StatusRoute: Sendable {
    /// After this time, the response has the node's last self-check.
    private static let timeout: Duration = .seconds(5)

    let own: OwnFindings
    let others: FindingCollector
    let witnesses: WitnessInquiry
    let version: String

    func add(to router: inout Router) {
        let deadline = Deadline(Self.timeout, cancelsWork: true, response: lastStatus)
        router.on(.get, "/status", for: .status, within: deadline, respond: status)
    }

    /// What is known without waiting; its age keeps the verdict from being `well`.
    private func lastStatus() -> Response {
        guard var found = own.latest else { return Problem.nodeNotReached.response }
        found.node.age = (found.node.age ?? .zero) + (MonotonicClock.now - found.time)
        return response(found)
    }

    private func status(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("local")
        let isLocal = try request.query.flag("local") == true
        async let reports: MemberReports? = isLocal ? nil : others.collect()
        async let gateways: GatewayFacts? = isLocal ? nil : own.selfCheck.traffic.surveyGateways()
        async let census: QueueReport? =
            isLocal ? nil : own.selfCheck.queues.watch.clusterQueues()
        async let figures = own.selfCheck.traffic.siteFigures(isLocal: isLocal)
        var found = try await own.runSelfCheck()
        let first: SelfCheck.Result = found
        async let told: [FindingBody] = witnesses.explain(first.services, in: first.roster)
        async let troubles: [MemberTrouble] = witnesses.explain(first.troubles, in: first.roster)
        found.queues = await census
        if found.queues == nil { found.queues = await usedQueues(beside: first.queues) }
        (found.told, found.troubles, found.reports) = await (told, troubles, reports)
        found.gateways = await gateways ?? found.gateways
        found.unsuccessful = await figures.unsuccessful
        return response(found, await figures.worst)
    }

    private func response(_ found: SelfCheck.Result, _ traffic: StatusBody.Traffic? = nil)
        -> Response
    {
        var body = StatusBody(found, version: version, at: UnixTime.now.milliseconds)
        body.findings = own.dated(body.findings)
        body.traffic = traffic
        return Response(json: body, capacity: 1_024)
    }

    private func usedQueues(beside own: QueueReport?) async -> QueueReport? {
        guard let own else { return nil }
        return await self.own.selfCheck.queues.watch.usedQueues(beside: own)
    }
}

extension StatusBody {
    /// Sums up what a node has found, with the most severe findings first.
    init(_ found: SelfCheck.Result, version: String, at now: Int64) {
        let report = found.report
        let assessment: Assessment = found.assessment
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
            findings: assessment.findings,
            unchecked: assessment.unchecked,
            promises: assessment.promises
        )
        unseen = assessment.unseen
        reports = found.reports?.coverage
    }
}

extension SelfCheck.Result {
    /// Failing links from which members that were not probed lately no longer count as reached.
    private static let manyFailures: Int = 4

    /// What is wrong, as this node sees it.
    var assessment: Assessment { Assessment(facts(links: linkFindings, areTested: false)) }

    /// Findings about the other members, from this node's own links alone.
    private var linkFindings: [FindingBody] {
        var links = [Link: LinkState]()
        var complaints = [Link: LinkState]()
        let byLink = Dictionary(
            troubles.map { (Link(from: report.name, to: $0.name), $0) },
            uniquingKeysWith: { first, _ in first }
        )
        for (link, trouble) in byLink {
            links[link] = trouble.cause.isLongTerm ? .working : trouble.linkState
            if trouble.cause.isLongTerm { complaints[link] = trouble.linkState }
        }
        guard !links.isEmpty else { return [] }
        for name in reachedMembers where links[Link(from: report.name, to: name)] == nil {
            links[Link(from: report.name, to: name)] = .working
        }
        let faults = Explanation(links: links, complaints: complaints, asker: report.name).faults
        return FaultReport(roster: roster, troubles: byLink, probeTimeout: report.probeTimeout)
            .findings(of: faults)
    }

    /// The living members, unless many links fail and no member has answered since the first did.
    ///
    /// A node that is cut off from a large cluster needs minutes to probe all members.
    private var reachedMembers: [String] {
        let silences = report.links.values.compactMap(\.silentSince)
        let lastAnswer = report.links.values.compactMap(\.lastAnswer).max() ?? .origin
        let isCutOff = silences.count { $0 >= lastAnswer } >= Self.manyFailures
        return isCutOff ? [] : roster.otherLiveMembers
    }
}
