// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
package import GatewayCluster
import GatewayRequests
import HTTP1
package import HTTPServer
package import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// `GET /traffic`: asks the members which requests they have relayed, and adds their figures.
///
/// The figures change with every request, so they are not a part of `GET /services`.
package final class TrafficRoute: Sendable {
    /// Members that are asked; the others are named as not known.
    private static let memberLimit: Int = 128
    /// Rows from which no further report is added.
    private static let rowLimit: Int = 10_000
    /// How long the members may take, and for how long clients share one round of calls.
    private static let timeout: Duration = .seconds(1)
    private static let deadline: Deadline = Deadline(.seconds(5), or: .nodeNotReached)

    private let access: NodeAccess
    private let monitor: RequestMonitor
    private let round: Mutex<(start: Instant, sum: Task<TrafficBody, Never>)?> = Mutex(nil)

    package init(access: NodeAccess, monitor: RequestMonitor) {
        (self.access, self.monitor) = (access, monitor)
    }

    package func add(to router: inout Router) {
        router.on(.get, "/traffic", for: .read, within: Self.deadline, respond: traffic)
    }

    /// Answers the method `pingd.traffic`.
    package func answer(_: [UInt8], _: CallRequest) -> [UInt8] { own.json }

    private var own: TrafficReport { TrafficReport(monitor.table, at: MonotonicClock.now) }

    private func traffic(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let catalog: ServiceCatalog = try access.roster.services()
        let now: Instant = MonotonicClock.now
        let sum: Task<TrafficBody, Never> = round.withLock { round in
            if let round, now - round.start < Self.timeout { return round.sum }
            let sum: Task<TrafficBody, Never> = Task { await collect(catalog) }
            round = (now, sum)
            return sum
        }
        return Response(json: await sum.value, capacity: 1_024)
    }

    private func collect(_ catalog: ServiceCatalog) async -> TrafficBody {
        let snapshot: MemberSnapshot = access.roster.soFar.snapshot
        // A member without lanes can relay only to its own instances.
        let hosts: Set<String> = Set(catalog.services.flatMap { $0.instances.map(\.member.name) })
        let others: [Member] = snapshot.members.filter {
            $0.isPresent && !snapshot.isLocal($0) && ($0.hasLanes || hosts.contains($0.name))
        }
        let replies: [String: CallResult] = await access.callEach(
            .traffic,
            of: others.filter(\.hasLanes).prefix(Self.memberLimit).map(\.name),
            body: [],
            within: Self.timeout
        )
        var sum: [TrafficKey: RequestFigures] = [:]
        var (gateways, notKnown): ([String], [String]) = ([], [])
        func add(_ report: TrafficReport?, of name: String) {
            guard let report, sum.count < Self.rowLimit else { return notKnown.append(name) }
            if !report.isComplete { notKnown.append(name) }
            if !report.figures.isEmpty { gateways.append(name) }
            for (key, row) in report.figures { sum[key, default: RequestFigures()].include(row) }
        }
        add(own, of: access.roster.localName)
        for name in others.map(\.name) {
            add(replies[name].flatMap { try? TrafficReport(json: $0.get()) }, of: name)
        }
        let rows: [TrafficBody.Row] = sum.sorted { $0.key < $1.key }.map(Self.row)
        return TrafficBody(
            services: rows.filter { $0.member == nil },
            instances: rows.filter { $0.member != nil },
            gateways: gateways.sorted(),
            notKnown: notKnown.sorted()
        )
    }

    private static func row(_ key: TrafficKey, _ figures: RequestFigures) -> TrafficBody.Row {
        var row: TrafficBody.Row = TrafficBody.Row(
            service: key.service.text,
            requests: figures.requests,
            errors: figures.failures,
            perSecond: figures.perSecond
        )
        (row.member, row.id) = (key.instance?.member, key.instance?.id?.text)
        (row.p50Ms, row.p99Ms) = (figures.times.percentile(50), figures.times.percentile(99))
        return row
    }
}
