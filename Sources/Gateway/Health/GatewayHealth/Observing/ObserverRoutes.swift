// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import GatewayAPI
package import GatewayCluster
package import GatewayMessages
package import GatewayRequests
import HTTP1
package import HTTPServer
import Inspection
import Memberlist
import Reactor

/// The routes of an API server whose source is a `ClusterObserver`, beside those that read members.
package struct ObserverRoutes: Sendable {
    /// The paths that need a member of the cluster, with the permission that they ask for.
    private static let refused: [(pattern: String, group: RouteGroup)] = [
        ("/send", .send), ("/send/{id}", .read), ("/broadcast", .send), ("/events/{name}", .send),
        ("/queries/{path...}", .send), ("/rpc/{path...}", .send), ("/proxy/{path...}", .send),
        ("/messages", .read), ("/messages/{path...}", .read), ("/consumers", .read),
        ("/outbox", .read), ("/outbox/{name}", .operate), ("/consumers/{name}", .operate),
        ("/meta", .read), ("/keys", .operate), ("/traffic", .read), ("/certificates", .read),
        ("/join", .operate), ("/leave", .operate), ("/probes", .read), ("/coordinates", .read),
        ("/rtt", .read), ("/nodes/{path...}", .read), ("/services/{name}/{path...}", .send),
        ("/certificates/{host}/renew", .operate),
        ("/leave/preview", .operate), ("/consumers/{name}/preview", .operate),
        ("/requests", .read), ("/queues", .read), ("/queues/{path...}", .read),
        ("/jobs/{path...}", .operate), ("/subscriptions", .read),
    ]

    package let sampler: Sampler
    private let observer: ClusterObserver
    private let roster: Roster
    private let history: MemberHistory
    private let admission: AccessControl
    private let server: ServerReference
    private let counts: NamedCounts
    private let version: String

    package init(
        _ observer: ClusterObserver,
        _ roster: Roster,
        _ history: MemberHistory,
        _ feed: Feed,
        _ admission: AccessControl,
        _ server: ServerReference,
        version: String
    ) {
        self.observer = observer
        self.roster = roster
        self.history = history
        self.admission = admission
        self.server = server
        self.version = version
        sampler = Sampler(members: { roster.soFar.snapshot }, received: { 0 })
        counts = NamedCounts(sources: [
            { server.readings }, { feed.readings }, { observer.readings },
            { ObserverDiagnosis(observer.latestRound, roster).readings },
        ])
    }

    package func add(to router: inout Router) {
        router.on(.get, "/self", for: .status, respond: show)
        router.on(.get, "/status", for: .status, respond: status)
        router.on(.get, "/doctor", for: .read, respond: doctor)
        router.on(.post, "/members/{name}/forget", for: .operate, respond: forget)
        router.on(.get, "/members/{name}/forget/preview", for: .operate, respond: previewForget)
        MetricsRoute(
            roster: roster,
            server: server,
            counts: counts,
            admission: admission,
            version: version,
            findings: nil,
            verdict: { [observer, roster] in ObserverDiagnosis(observer.latestRound, roster).verdict
            }
        )
        .add(to: &router)
        SamplesRoute(sampler: sampler).add(to: &router)
        for (pattern, group) in Self.refused {
            router.onStreamed(pattern, for: group) { _, _ in .now(Problem.onlyObserving.response) }
        }
    }

    private var uptimeSeconds: Double { (MonotonicClock.now - observer.startedAt) / .seconds(1) }
    private var now: String { Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds) }

    private func show(_ request: Request) -> Response {
        let settings = observer.settings
        let readings = counts.now(with: nil)
        let noVersions = VersionsBody(min: 0, max: 0, current: 0)
        var body = SelfBody(
            name: settings.name,
            version: version,
            address: "",
            bind: "",
            http: server.address ?? "",
            tls: server.speaksTLS ? true : nil,
            uptimeSeconds: uptimeSeconds,
            incarnation: 0,
            healthScore: 0,
            protocolVersions: noVersions,
            delegateVersions: noVersions,
            ready: roster.isReady,
            joined: false,
            leaving: false,
            permissions: admission.permissions(of: request).map(\.rawValue),
            counters: readings.counters,
            queues: readings.gauges
        )
        body.observes = settings.addresses.map {
            ($0.host.contains(":") ? "[\($0.host)]" : $0.host) + ":\($0.port)"
        }
        return Response(json: body, capacity: 2_048)
    }

    private func status(_ request: Request) throws(Problem) -> Response {
        // An observer has only its own view.
        try request.query.allow("local")
        let round: ClusterObserver.Round? = observer.latestRound
        let found = ObserverDiagnosis(round, roster)
        let members: RosterSnapshot = found.members
        var body = StatusBody(
            at: now,
            node: StatusBody.Node(
                name: observer.settings.name,
                version: version,
                address: "",
                uptimeSeconds: uptimeSeconds,
                healthScore: 0,
                ready: members.isComplete
            ),
            counts: MembersBody.Counts(members.snapshot),
            findings: found.findings,
            unchecked: found.unchecked + (round?.reasons ?? []),
            promises: found.promises
        )
        body.unseen = found.unseen
        return Response(json: body, capacity: 1_024)
    }

    /// Reports the latest round, so that clients cannot multiply the load on the members.
    private func doctor(_ request: Request) throws(Problem) -> Response {
        _ = try DoctorQuery(request)
        let round: ClusterObserver.Round? = observer.latestRound
        let found = ObserverDiagnosis(round, roster)
        var body = DoctorBody(
            at: now,
            asked: round?.report.asked ?? 0,
            answered: round?.report.answered ?? 0,
            silent: round?.silent ?? [],
            findings: found.findings,
            unchecked: found.unchecked,
            promises: found.promises
        )
        body.unseen = found.unseen
        return Response(json: body, capacity: 2_048)
    }

    /// An observer has no outbox, and asks no member to forget.
    private func previewForget(_ request: Request) throws(Problem) -> Response {
        _ = try request.query.timeout(standard: .seconds(5))
        let name = request.parameters["name"] ?? ""
        let member = try roster.complete().member(named: name)
        guard member?.isPresent != true else { throw .memberAlive(name) }
        var body = ForgetPreviewBody(name: name, listed: member != nil, outboxes: [], notKnown: [])
        body.undone = roster.soFar.snapshot.undoneByForgetting(name, atObserver: true)
        return Response(json: body)
    }

    /// Removes a former member from this API server's list; the cluster hears nothing of it.
    private func forget(_ request: Request) throws(Problem) -> Response {
        _ = try request.query.timeout(standard: .seconds(5))
        try request.requireNoMembers(of: "a request to forget a member")
        let name = request.parameters["name"] ?? ""
        let members = try roster.complete()
        switch history.remove(name, from: members) {
        case .alive: throw .memberAlive(name)
        case .unknown: throw .noSuchMember(name, in: members)
        case .removed:
            let forgotten: [String] = [observer.settings.name]
            return Response(json: ForgetBody(name: name, forgotten: forgotten, silent: []))
        }
    }
}
