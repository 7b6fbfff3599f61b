// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// All that a request needs to reach one service: instances, balancer, retry budget and limit.
///
/// A site points at its route, which reads the catalogue only when the roster has changed. All
/// threads share the route, so that an instance that fails on one is ejected on all. Requests to
/// different services take different locks.
final class ServiceRoute: Sendable {
    /// What one version of the roster says about the service.
    final class Resolved: Sendable {
        fileprivate let version: UInt64
        let service: Service
        /// The instances for HTTP, which lead to their records without a search.
        let candidates: Candidates
        /// The error for requests with a key while instances may be missing; otherwise `nil`.
        fileprivate let unknownMembers: Problem?

        /// A healthy instance serves even before all members are known.
        fileprivate init(
            _ name: ServiceName,
            in catalog: ServiceCatalog,
            place: (Candidates) -> Candidates
        ) throws(Problem) {
            let service: Service = try catalog.service(name)
            guard !service.candidates.isEmpty else {
                guard catalog.isComplete else { throw .membersNotKnown }
                let speaksHTTP: Bool = service.instances.contains { $0.offer.scheme != .tcp }
                throw speaksHTTP ? .noHealthyInstance(service) : .notProxied(name)
            }
            self.service = service
            candidates = place(service.candidates)
            version = catalog.version
            unknownMembers = catalog.knowsMembers(of: name) ? nil : catalog.notKnown(name)
        }
    }

    /// One request at one instance.
    struct Attempt: Sendable {
        let route: ServiceRoute
        /// Grows with each attempt of the route.
        let number: UInt64
        let target: RouteInstance
        let start: Instant

        var service: ServiceName { route.name }
        var instance: InstanceKey { target.key }
        var member: String { target.key.member }

        /// Notes the head of a response.
        func responded(to digest: QuickTargets.Digest, status: Int, at now: Instant) {
            let time: Duration = now - start
            route.state.withLock { [target] state in
                state.load?.balancer.responded(target.key, status: status, after: time, at: now)
                if status < 400 { state.load?.quick.note(digest, answeredAfter: time) }
            }
        }
    }

    enum Retry {
        case begun(Attempt)
        /// The method, the failure or the lack of another instance forbids it.
        case impossible
        case overBudget
    }

    private struct Load: Sendable {
        var balancer = Balancer(seed: .random(in: 0 ... .max))
        var budget: RetryBudget
        var quick = QuickTargets()
        /// By their slots; `nil` for one that has had no request.
        private var instances: [RouteInstance?] = []

        init(at now: Instant) { budget = RetryBudget(at: now) }

        mutating func instance(_ key: InstanceKey, of route: ServiceRoute) -> RouteInstance {
            while instances.count <= key.slot { instances.append(nil) }
            if let known = instances[key.slot], known.digest == key.digest { return known }
            let instance = RouteInstance(key, of: route.name, isLocal: route.isLocal(key.member))
            instances[key.slot] = instance
            return instance
        }
    }

    private struct State: Sendable {
        var resolved: Resolved?
        /// `nil` after a minute without requests.
        var load: Load?
        var lastAttempt: UInt64 = 0

        mutating func beginLoad(at now: Instant) { if case .none = load { load = Load(at: now) } }

        mutating func forgetIdle(at now: Instant) {
            load?.balancer.forgetIdle(at: now)
            if load?.balancer.isEmpty == true { (load, resolved) = (nil, nil) }
        }
    }

    let name: ServiceName
    /// Limits the requests and connections of this node's clients to the service.
    let streams: StreamLimit.Share
    let series: TrafficSeries
    private let isLocal: @Sendable (_ member: String) -> Bool
    private let state = Mutex(State())

    init(_ name: ServiceName, _ streams: StreamLimit, isLocal: @escaping @Sendable (String) -> Bool)
    {
        self.name = name
        self.isLocal = isLocal
        series = TrafficSeries(TrafficKey(name))
        self.streams = streams.share(of: .clients(of: name.text))
    }

    /// Returns the service with its instances for HTTP, or throws why it has none.
    func resolve(in roster: Roster, needsAllMembers: Bool) throws(Problem) -> Resolved {
        let resolved: Resolved =
            if let known = state.withLock({ $0.resolved }), known.version == roster.version {
                known
            } else {
                try resolve(in: roster.servicesSoFar)
            }
        if needsAllMembers, let problem = resolved.unknownMembers { throw problem }
        return resolved
    }

    private func resolve(in catalog: ServiceCatalog) throws(Problem) -> Resolved {
        let resolved = try Resolved(name, in: catalog) { all in
            state.withLock { state in
                state.beginLoad(at: MonotonicClock.now)
                return state.load?.balancer.place(all) ?? all
            }
        }
        state.withLock { state in
            state.resolved = resolved
            state.load?.balancer.endSilences { name in
                resolved.service.healthy.first { $0.member.name == name }?.member.since
            }
        }
        return resolved
    }

    // MARK: Attempts

    /// Chooses the instance for a new request.
    func begin(among candidates: Candidates, key: Affinity?) -> Attempt? {
        let now: Instant = MonotonicClock.now
        return state.withLock { state in
            state.beginLoad(at: now)
            state.load?.budget.earn()
            return choose(among: candidates, key, &state, at: now)
        }
    }

    /// Chooses another instance, among those that `remaining` returns, for a failed request.
    func retry(
        after failure: AttemptFailure,
        key: Affinity?,
        among remaining: (QuickTargets) -> Candidates?
    ) -> Retry {
        let now: Instant = MonotonicClock.now
        return state.withLock { state in
            guard let left = (state.load?.quick).flatMap(remaining) else { return .impossible }
            guard state.load?.budget.pay(after: failure, at: now) == true else {
                return .overBudget
            }
            return choose(among: left, key, &state, at: now).map { .begun($0) }
                ?? .impossible
        }
    }

    private func choose(
        among candidates: Candidates,
        _ key: Affinity?,
        _ state: inout State,
        at now: Instant
    ) -> Attempt? {
        guard let chosen = state.load?.balancer.begin(among: candidates, for: key, at: now),
            let target = state.load?.instance(chosen, of: self)
        else { return nil }
        state.lastAttempt += 1
        return Attempt(route: self, number: state.lastAttempt, target: target, start: now)
    }

    func end(_ attempt: Attempt, hasFailed: Bool) {
        state.withLock { state in
            if hasFailed { state.load?.balancer.failed(attempt.instance, at: MonotonicClock.now) }
            state.load?.balancer.end(at: attempt.target.key)
        }
    }

    // MARK: Instances that hang

    func forgetIdle(at now: Instant) { state.withLock { $0.forgetIdle(at: now) } }

    /// Ejects the instances of a member that does not answer.
    func fellSilent(_ member: String, at now: Instant) {
        state.withLock { $0.load?.balancer.fellSilent(member, at: now) }
    }

    /// Whether a new route would behave the same.
    var isIdle: Bool {
        state.withLock { state in
            state.forgetIdle(at: MonotonicClock.now)
            return state.load == nil
        }
    }
}

/// An instance as its `ServiceRoute` knows it; it points at all that a request needs there.
final class RouteInstance: Sendable {
    let key: InstanceKey
    fileprivate let digest: Int
    /// Whether the instance is at this node.
    let isLocal: Bool
    let series: TrafficSeries
    /// Caches where a local instance's requests go, so that they need not ask `LocalServices`.
    let admission = Mutex<AdmissionCache.Entry?>(nil)

    fileprivate init(_ key: InstanceKey, of service: ServiceName, isLocal: Bool) {
        self.key = key
        digest = key.digest
        self.isLocal = isLocal
        series = TrafficSeries(TrafficKey(service, key))
    }
}

/// The object on a loop that has a `ServiceRoute.Attempt`.
protocol AttemptWatcher: AnyObject {
    /// `nil` unless an attempt waits for its response.
    var awaitedAttempt: ServiceRoute.Attempt? { get }

    /// That attempt's instance hangs; `isCertain` if its member is not expected back either.
    func interrupt(after failure: AttemptFailure, isCertain: Bool)
}
