// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import Reactor

/// `GET /traffic`: asks the members which requests they have proxied, and adds their statistics.
///
/// The statistics change with every request, so they are not a part of `GET /services`.
final class TrafficRoute: NodeFeature {
    /// Members that are asked; the others are named as not known.
    private static let memberLimit: Int = 128
    /// How long the members may take, and for how long clients share one round of calls.
    private static let timeout: Duration = .seconds(1)
    private static let deadline = Deadline(.seconds(5), or: .nodeNotReached)

    private let access: NodeAccess
    private let monitor: RequestMonitor
    private let sites: PublicRoute
    private let rounds = SharedTask<TrafficBody>(for: TrafficRoute.timeout)

    init(access: NodeAccess, monitor: RequestMonitor, sites: PublicRoute) {
        self.access = access
        self.monitor = monitor
        self.sites = sites
    }

    func add(to methods: inout PeerMethods) {
        methods.on(.traffic, answer)
    }

    func add(to router: inout Router) {
        router.on(.get, "/traffic", for: .read, within: Self.deadline, respond: traffic)
    }

    /// Answers the method `pingd.traffic`.
    func answer(_: [UInt8], _: CallRequest) -> [UInt8] { own.json }

    private var own: TrafficReport {
        let now = MonotonicClock.now
        var report = TrafficReport(monitor.table, at: now)
        report.setSites(sites.maintenance, monitor.siteStatistics(at: now))
        report.failures = monitor.latestFailures
        return report
    }

    private func traffic(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let catalog: ServiceCatalog = try access.roster.services()
        let sum = await rounds.value { [self] in await collect(catalog) }
        return Response(json: sum, capacity: 1_024)
    }

    private func collect(_ catalog: ServiceCatalog) async -> TrafficBody {
        let snapshot: MemberSnapshot = access.roster.soFar.snapshot
        // A member without lanes can proxy only to its own instances.
        let hosts = Set<String>(catalog.services.flatMap { $0.instances.map(\.member.name) })
        let others: [Member] = snapshot.members.filter {
            $0.isPresent && !snapshot.isLocal($0) && ($0.hasLanes || hosts.contains($0.name))
        }
        let replies: [String: CallResult] = await access.callEach(
            .traffic,
            of: others.filter(\.hasLanes).prefix(Self.memberLimit).map(\.name),
            body: [],
            within: Self.timeout
        )
        var sum = TrafficSum()
        sum.add(own, of: access.roster.localName)
        for name in others.map(\.name) {
            sum.add(replies[name].flatMap { try? TrafficReport(json: $0.get()) }, of: name)
        }
        return sum.body
    }
}
