// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// Keeps this node's routes to services, and watches the requests that wait at an instance.
///
/// Gossip probes one member in each interval, so it may need many seconds to miss a member that
/// hangs. Therefore a member at which a request waits is pinged over its lane.
final class ServiceTraffic: Sendable {
    /// How long a request waits before its member is pinged, and the time between two pings.
    private static let watchInterval: Duration = .milliseconds(500)
    /// How long the member may take to answer.
    private static let pingTimeout: Duration = .milliseconds(1_250)

    let access: NodeAccess
    let roster: Roster
    let loops: TrafficLoops
    private let lanes: LaneRoutes
    private let counts: ProxyCounts
    private let streams: StreamLimit
    private let routes = ObjectRegistry<ServiceName, ServiceRoute> { $0.isIdle }
    /// Members whose ping is under way.
    private let pinged = Mutex<Set<String>>([])
    /// Whether `lookForStalls` is due.
    private let isWatching = Atomic<Bool>(false)
    private let alarm = Alarm()
    /// The services whose forwarded connections are sticky by their client's address.
    let stickyForwards = Mutex<Set<ServiceName>>([])

    init(_ access: NodeAccess, _ streams: StreamLimit, _ counts: ProxyCounts, _ loops: TrafficLoops)
    {
        self.access = access
        self.loops = loops
        roster = access.roster
        lanes = access.node.routes
        self.streams = streams
        self.counts = counts
    }

    func route(to service: ServiceName) -> ServiceRoute {
        routes.object(for: service) {
            ServiceRoute(service, streams, isLocal: access.roster.isLocal)
        }
    }

    // MARK: Requests

    /// Chooses and watches the instance for a new request; throws if no instance is healthy.
    func begin(on route: ServiceRoute, key: Affinity?) throws(Problem) -> ServiceRoute.Attempt {
        let resolved: ServiceRoute.Resolved =
            try route.resolve(in: roster, needsAllMembers: key?.needsAllMembers == true)
        if let attempt = begin(on: route, among: resolved.candidates, key: key) { return attempt }
        throw .noHealthyInstance(resolved.service)
    }

    /// Chooses among the given instances; `nil` without a healthy one.
    func begin(on route: ServiceRoute, among all: Candidates, key: Affinity?)
        -> ServiceRoute.Attempt?
    {
        defer { keepWatching() }
        guard let some = reachable(among: all) else { return route.begin(among: all, key: key) }
        return route.begin(among: some, key: key)
    }

    /// Chooses another instance for a request that has failed; `nil` if there is no retry.
    func retry(
        _ former: ServiceRoute.Attempt,
        key: Affinity?,
        after failure: AttemptFailure,
        _ history: inout AttemptHistory,
        isTCP: Bool = false
    ) -> ServiceRoute.Attempt? {
        guard let all = access.roster.servicesSoFar[former.service]?[isTCP: isTCP] else {
            return nil
        }
        // A stalled request that cannot move stays at its instance, with its history.
        var next: AttemptHistory = history
        let retry: ServiceRoute.Retry =
            former.route.retry(after: failure, key: key) { quick in
                next.candidates(after: failure, at: former.instance, among: all, quick)
                    .map { reachable(among: $0) ?? $0 }
            }
        if case .overBudget = retry { counts.retriesDenied.increment() }
        guard case .begun(let attempt) = retry else { return nil }
        counts.retries.increment()
        history = next
        keepWatching()
        return attempt
    }

    /// Whether the instance is well, though it may be ejected, or its member suspect.
    func has(_ wanted: InstanceDigest, in service: ServiceName) -> Bool {
        access.roster.servicesSoFar[service]?.instances.contains {
            $0.member.isPresent && $0.offer.state == .healthy
                && wanted.matches(InstanceKey($0.member.name, $0.offer.id))
        } == true
    }

    /// Whether a request could go to an `https://` instance; also if no instance is known yet.
    func mayUseTLS(_ route: ServiceRoute) -> Bool {
        func hasTLS(_ instances: [ServiceInstance]) -> Bool {
            instances.contains { $0.offer.scheme == .https }
        }
        let resolved: ServiceRoute.Resolved? = try? route.resolve(
            in: roster,
            needsAllMembers: false
        )
        if let healthy = resolved?.service.healthy, !healthy.isEmpty { return hasTLS(healthy) }
        return roster.servicesSoFar[route.name].map { hasTLS($0.instances) } ?? true
    }

    /// Leaves out the members that this node cannot reach, unless no other is left to try.
    ///
    /// - Returns: `nil` if it reaches all members.
    private func reachable(among all: Candidates) -> Candidates? {
        guard lanes.hasUnreachable else { return nil }
        let routes: [String: LaneRoute] = lanes.all
        return all.preferring { routes[$0.key.member] != .unreachable }
    }

    // MARK: Instances that hang

    private func keepWatching() {
        guard !isWatching.load(ordering: .relaxed), !isWatching.exchange(true, ordering: .relaxed)
        else { return }
        alarm.set(to: MonotonicClock.now + Self.watchInterval) { [weak self] in
            self?.lookForStalls()
        }
    }

    private func lookForStalls() {
        // First, so that an attempt is either among the waits below, or sets the alarm itself.
        isWatching.store(false, ordering: .relaxed)
        loops.findAwaitedAttempts { [weak self] in self?.review($0.sorted { $0.number < $1.number })
        }
    }

    private func review(_ attempts: [ServiceRoute.Attempt]) {
        let now: Instant = MonotonicClock.now
        let byRoute = Dictionary(grouping: attempts) { ObjectIdentifier($0.route) }
        var members: Set<String> = []
        for route in routes.all {
            let waiting: [ServiceRoute.Attempt] = byRoute[ObjectIdentifier(route)] ?? []
            route.forgetIdle(at: now)
            let long: [ServiceRoute.Attempt] = waiting.filter {
                now - $0.start >= Self.watchInterval
            }
            if !long.isEmpty { interruptAtStalledInstances(long, of: route) }
            members.formUnion(long.map(\.member))
        }
        if !attempts.isEmpty { keepWatching() }
        let links: [String: LaneRoute] = lanes.all
        for name in members where name != roster.localName {
            if links[name] == .unreachable {
                interruptRequests(at: name)
            } else if pinged.withLock({ $0.insert(name).inserted }) {
                Task { await ping(name) }
            }
        }
    }

    private func interruptAtStalledInstances(
        _ waiting: [ServiceRoute.Attempt],
        of route: ServiceRoute
    ) {
        guard let stalled = roster.servicesSoFar[route.name]?.candidates.stalled else { return }
        var occupied: Set<InstanceKey> = []
        var failures: [UInt64: AttemptFailure] = [:]
        for attempt in waiting where stalled.contains(attempt.instance) {
            failures[attempt.number] = .stalled(
                isOldest: occupied.insert(attempt.instance).inserted
            )
        }
        guard !failures.isEmpty else { return }
        loops.interrupt(isCertain: false) { [failures] in
            $0.route === route ? failures[$0.number] : nil
        }
    }

    private func ping(_ name: String) async {
        defer { pinged.withLock { _ = $0.remove(name) } }
        let outgoing = OutgoingCall(name, "ping", body: [], timeout: Self.pingTimeout)
        do throws(CallError) {
            _ = try await outgoing.reply(atMost: 1_024, by: access.node.call)
        } catch {
            switch error {
            case .timedOut, .unreachable: interruptRequests(at: name)
            default:
                if (try? roster.member(named: name))?.state != .alive {
                    interruptRequests(at: name)
                }
            }
        }
    }

    /// Moves the requests that can go elsewhere; the others fail once the member is not expected.
    private func interruptRequests(at name: String) {
        let now: Instant = MonotonicClock.now
        for route in routes.all { route.fellSilent(name, at: now) }
        let member: Member? = try? roster.member(named: name)
        let isExpected: Bool = member?.state == .alive || member?.isBrieflySilent == true
        loops.interrupt(isCertain: !isExpected) { $0.member == name ? .uncertain : nil }
    }
}
