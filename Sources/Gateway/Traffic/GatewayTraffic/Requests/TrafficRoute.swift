// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import MemberTraits
import Memberlist
import Messaging
import Reactor

/// `GET /traffic`: asks the members which requests they have proxied, and adds their statistics.
///
/// The statistics change with every request, so they are not a part of `GET /services`.
final class TrafficRoute: NodeFeature {
    /// By member; `nil` for one that did not reply.
    private typealias Reports = [(member: String, report: TrafficReport?)]

    /// How long the members may take, and for how long clients share one round of calls.
    private static let timeout: Duration = .seconds(1)
    private static let deadline = Deadline(.seconds(5), or: .nodeNotReached)

    private let access: NodeAccess
    private let monitor: RequestMonitor
    private let sites: PublicRoute
    private let rounds = SharedTask<TrafficBody>(for: TrafficRoute.timeout)
    private let gatewayRounds = SharedTask<Reports>(for: TrafficRoute.timeout)

    init(access: NodeAccess, monitor: RequestMonitor, sites: PublicRoute) {
        self.access = access
        self.monitor = monitor
        self.sites = sites
    }

    func add(to methods: inout PeerMethods) {
        methods.on(.traffic, answer)
    }

    func add(to router: inout Router) {
        router.on(.get, "/traffic", for: .status, within: Self.deadline, respond: traffic)
    }

    /// Answers the method `pingd.traffic`.
    func answer(_: [UInt8], _: CallRequest) -> [UInt8] { own.json }

    private var own: TrafficReport {
        let now = MonotonicClock.now
        var report = TrafficReport(monitor.table, at: now)
        report.setSites(sites.maintenance, monitor.siteStatistics(at: now))
        report.setFailures(monitor.requestLog, at: UnixTime.now.milliseconds)
        return report
    }

    private func traffic(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let catalog: ServiceCatalog = try access.roster.services()
        let body = await rounds.value { [self] in
            let others = ProxyingMembers(access.roster, catalog)
            return sum(await collect(asking: others.asked, of: others.all)).body
        }
        return Response(json: body, capacity: 1_024)
    }

    /// The requests of this node alone, or those of all gateways.
    func sumOfGateways(isLocal: Bool) async -> TrafficSum {
        guard !isLocal else { return sum([]) }
        let reports: Reports = await gatewayRounds.value { [self] in
            let others = ProxyingMembers(access.roster, access.roster.servicesSoFar)
            let gateways = Set<String>(others.gateways)
            return await collect(
                asking: others.asked.filter(gateways.contains),
                of: others.gateways
            )
        }
        return sum(reports)
    }

    private func collect(asking asked: [String], of all: [String]) async -> Reports {
        let replies: [String: CallResult] =
            await access.callEach(.traffic, of: asked, body: [], within: Self.timeout)
        return all.map { ($0, replies[$0].flatMap { try? TrafficReport(json: $0.get()) }) }
    }

    private func sum(_ reports: Reports) -> TrafficSum {
        var sum = TrafficSum()
        sum.add(own, of: access.roster.localName)
        for (member, report) in reports { sum.add(report, of: member) }
        return sum
    }
}

/// The other members that may have proxied requests.
struct ProxyingMembers {
    /// Members that are asked; the others are named as not known.
    private static let limit: Int = 128

    /// Those that are alive or suspect, and the addresses of the join list that are silent.
    let all: [String]
    /// Those of them with sites.
    let gateways: [String]
    /// Those of them that are called, the gateways first.
    let asked: [String]
    /// Those that have failed or stopped, and have not left for good.
    let absentGateways: [String]

    init(_ roster: Roster, _ catalog: ServiceCatalog) {
        let known: RosterSnapshot = roster.soFar
        let others: [Member] = known.snapshot.members.filter { !known.snapshot.isLocal($0) }
        // A member without lanes can proxy only to its own instances.
        let hosts = Set<String>(catalog.services.flatMap { $0.instances.map(\.member.name) })
        let present: [Member] = others.filter {
            $0.isPresent && ($0.hasLanes || hosts.contains($0.name))
        }
        let (withSites, rest) = (present.filter(\.hasSites), present.filter { !$0.hasSites })
        all = present.map(\.name) + known.silentAddresses
        gateways = withSites.map(\.name)
        asked = (withSites + rest).filter(\.hasLanes).prefix(Self.limit).map(\.name)
        absentGateways = others.filter {
            $0.hasSites
                && ($0.state == .dead || $0.state == .left && $0.parsedTags.duties.ending == .stop)
        }.map(\.name)
    }
}

extension Member {
    fileprivate var hasSites: Bool { parsedTags.duties.sites != nil }
}
