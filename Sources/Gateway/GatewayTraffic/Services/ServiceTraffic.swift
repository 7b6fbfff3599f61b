// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
package import ServiceRouting
import Synchronization

/// This node's requests to services: where each goes, and whether its instance hangs.
///
/// Gossip probes one member in each interval, so it may need many seconds to miss a member that
/// hangs. Therefore a member at which a request waits is pinged over its lane.
package final class ServiceTraffic: Sendable {
    /// How long a request waits before its member is pinged, and the time between two pings.
    private static let watchInterval: Duration = .milliseconds(500)
    /// How long the member may take to answer.
    private static let pingTimeout: Duration = .milliseconds(1_250)

    /// One request at one instance.
    final class Attempt: Sendable {
        let number: UInt64
        let service: ServiceName
        let instance: InstanceKey
        let start: Instant
        /// Its place among the attempts that wait; negative unless it is watched.
        fileprivate let slot = Atomic<Int>(-1)

        var member: String { instance.member }

        fileprivate init(
            number: UInt64,
            service: ServiceName,
            instance: InstanceKey,
            start: Instant
        ) {
            self.number = number
            self.service = service
            self.instance = instance
            self.start = start
        }
    }

    /// Tells a request that its instance hangs; `isCertain` if gossip misses the member too.
    typealias Interruption =
        @Sendable (_ attempt: UInt64, AttemptFailure, _ isCertain: Bool) -> Void

    private struct Load: Sendable {
        var balancer: Balancer
        var budget: RetryBudget
        var quick = QuickTargets()
    }

    private struct State: Sendable {
        var loads: [ServiceName: Load] = [:]
        /// The attempts without a response.
        var waiting = Slots<(attempt: Attempt, interrupt: Interruption)>()
        /// Whether `lookForStalls` is due.
        var isWatching: Bool = false
        var lastAttempt: UInt64 = 0
        /// Members whose ping is under way.
        var pinged: Set<String> = []
        /// Only for the services at which requests have waited.
        var hangs: [ServiceName: HangWatch] = [:]
        /// The services that hang, and whether that is certain, as last reported.
        var hanging: [ServiceName: Bool] = [:]
        var whenHanging: (@Sendable () -> Void)?
    }

    private let access: NodeAccess
    private let counts: ProxyCounts
    private let state = Mutex(State())
    private let alarm = Alarm()
    /// The services whose forwarded connections are sticky by their client's address.
    let stickyForwards = Mutex<Set<ServiceName>>([])

    package init(access: NodeAccess, counts: ProxyCounts) {
        self.access = access
        self.counts = counts
    }

    // MARK: Requests

    /// Chooses the instance for a new request; `nil` without a healthy one.
    func begin(at service: Service, key: Affinity?, isTCP: Bool = false) -> Attempt? {
        let now = MonotonicClock.now
        return state.withLock { state in
            state.loads[service.name, default: Self.newLoad(at: now)].budget.earn()
            return choose(service.name, among: service[isTCP: isTCP], key, &state, at: now)
        }
    }

    /// Chooses another instance for a request that has failed; `nil` if it is not repeated.
    func repeated(
        _ former: Attempt,
        key: Affinity?,
        after failure: AttemptFailure,
        _ history: inout AttemptHistory,
        isTCP: Bool = false
    ) -> Attempt? {
        let name: ServiceName = former.service
        guard let all = access.roster.servicesSoFar[name]?[isTCP: isTCP] else { return nil }
        let now = MonotonicClock.now
        return state.withLock { state in
            // A stalled request that cannot move stays at its instance, with its history.
            var next: AttemptHistory = history
            guard let quick = state.loads[name]?.quick,
                let left = next.candidates(after: failure, at: former.instance, among: all, quick)
            else { return nil }
            guard state.loads[name]?.budget.pay(after: failure, at: now) == true else {
                counts.retriesDenied.increment()
                return nil
            }
            counts.retries.increment()
            history = next
            return choose(name, among: left, key, &state, at: now)
        }
    }

    /// Whether the instance may get requests, though it may be ejected.
    func has(_ instance: InstanceDigest, in service: ServiceName) -> Bool {
        access.roster.servicesSoFar[service]?.candidates.contains(instance) == true
    }

    private static func newLoad(at now: Instant) -> Load {
        Load(balancer: Balancer(seed: .random(in: 0 ... .max)), budget: RetryBudget(at: now))
    }

    private func choose(
        _ service: ServiceName,
        among candidates: Candidates,
        _ key: Affinity?,
        _ state: inout State,
        at now: Instant
    ) -> Attempt? {
        let instance: InstanceKey? = state.loads[service]?.balancer
            .begin(among: reachable(candidates), for: key, at: now)
        guard let instance else { return nil }
        state.lastAttempt += 1
        return Attempt(number: state.lastAttempt, service: service, instance: instance, start: now)
    }

    /// Leaves out the members that this node cannot reach, unless no other is left to try.
    private func reachable(_ all: Candidates) -> Candidates {
        let routes: [String: LaneRoute] = access.node.routes.all
        guard routes.values.contains(.unreachable) else { return all }
        return all.preferring { routes[$0.key.member] != .unreachable }
    }

    /// Watches the member until the attempt has a response or has ended.
    func watch(_ attempt: Attempt, _ interrupt: @escaping Interruption) {
        let isWatching: Bool = state.withLock { state in
            attempt.slot.store(state.waiting.insert((attempt, interrupt)), ordering: .relaxed)
            return exchange(&state.isWatching, with: true)
        }
        if !isWatching { lookForStalls(after: attempt.start) }
    }

    /// Notes the head of a response.
    func responded(_ attempt: Attempt, to target: QuickTargets.Digest, status: Int) {
        let now = MonotonicClock.now
        let time: Duration = now - attempt.start
        change(attempt) { load in
            load.balancer.responded(attempt.instance, status: status, after: time, at: now)
            if status < 400 { load.quick.note(target, answeredAfter: time) }
        } ifWaiting: {
            $0.responded(after: time, at: now)
        }
    }

    func end(_ attempt: Attempt, hasFailed: Bool) {
        change(attempt) { load in
            if hasFailed { load.balancer.failed(attempt.instance, at: MonotonicClock.now) }
            load.balancer.end(at: attempt.instance)
        } ifWaiting: {
            if !hasFailed, MonotonicClock.now - attempt.start >= HangWatch.waitTime {
                $0.abandoned()
            }
        }
    }

    private func change(
        _ attempt: Attempt,
        _ body: (inout Load) -> Void,
        ifWaiting watch: (inout HangWatch) -> Void
    ) {
        state.withLock { state in
            let slot: Int = attempt.slot.exchange(-1, ordering: .relaxed)
            if slot >= 0 {
                state.waiting.remove(at: slot)
                if let index = state.hangs.index(forKey: attempt.service) {
                    watch(&state.hangs.values[index])
                }
            }
            guard let index = state.loads.index(forKey: attempt.service) else { return }
            body(&state.loads.values[index])
        }
    }

    // MARK: Instances that hang

    /// The services that seem to hang, by name.
    package var silences: [String: HangWatch.Silence] {
        let now = MonotonicClock.now
        let silences = state.withLock(\.hangs).compactMapValues { $0.silence(at: now) }
        return Dictionary(uniqueKeysWithValues: silences.map { ($0.key.text, $0.value) })
    }

    /// Sets the function that runs when `silences` gets worse.
    package func whenHanging(_ hook: @escaping @Sendable () -> Void) {
        state.withLock { $0.whenHanging = hook }
    }

    private func noteWaits(_ attempts: [Attempt], at now: Instant) {
        let hook: (@Sendable () -> Void)? = state.withLock { state in
            // An attempt may have got its response since the list was made.
            for attempt in attempts
            where now - attempt.start >= HangWatch.waitTime
                && attempt.slot.load(ordering: .relaxed) >= 0
            {
                state.hangs[attempt.service, default: HangWatch()]
                    .waits(attempt.number, since: attempt.start, at: now)
            }
            state.hangs = state.hangs.filter { !$1.isIdle(at: now) }
            let hanging = state.hangs.compactMapValues { $0.silence(at: now)?.isCertain }
            let former = exchange(&state.hanging, with: hanging)
            return hanging.contains { former[$0] != $1 } ? state.whenHanging : nil
        }
        hook?()
    }

    private func lookForStalls(after now: Instant) {
        alarm.set(to: now + Self.watchInterval) { [weak self] in self?.lookForStalls() }
    }

    private func lookForStalls() {
        let now = MonotonicClock.now
        let waiting = state.withLock { state in
            for name in Array(state.loads.keys) { state.loads[name]?.balancer.forgetIdle(at: now) }
            state.loads = state.loads.filter { !$0.value.balancer.isEmpty }
            state.isWatching = state.waiting.count > 0
            return state.waiting.all
        }
        let stalled = waiting.filter { now - $0.attempt.start >= Self.watchInterval }
            .sorted { $0.attempt.number < $1.attempt.number }
        noteWaits(stalled.map(\.attempt), at: now)
        guard !waiting.isEmpty else { return }
        lookForStalls(after: now)
        let catalog: ServiceCatalog = access.roster.servicesSoFar
        var occupied: [ServiceName: Set<InstanceKey>] = [:]
        for (attempt, interrupt) in stalled
        where catalog[attempt.service]?.candidates.stalled.contains(attempt.instance) == true {
            let isOldest: Bool = occupied[attempt.service, default: []].insert(attempt.instance)
                .inserted
            interrupt(attempt.number, .stalled(isOldest: isOldest), false)
        }
        for name in Set(stalled.map(\.attempt.member)) {
            guard name != access.roster.localName,
                state.withLock({ $0.pinged.insert(name).inserted })
            else { continue }
            Task { await ping(name) }
        }
    }

    private func ping(_ name: String) async {
        defer { state.withLock { _ = $0.pinged.remove(name) } }
        let order = CallOrder(name, "ping", body: [], timeout: Self.pingTimeout)
        do throws(CallError) {
            _ = try await order.reply(atMost: 1_024, by: access.node.call)
        } catch {
            let isMissed = (try? access.roster.member(named: name))?.state != .alive
            switch error {
            case .timedOut, .unreachable: interruptRequests(at: name, isCertain: isMissed)
            default: if isMissed { interruptRequests(at: name, isCertain: true) }
            }
        }
    }

    private func interruptRequests(at member: String, isCertain: Bool) {
        let now = MonotonicClock.now
        let requests = state.withLock { state in
            for name in Array(state.loads.keys) {
                state.loads[name]?.balancer.fellSilent(member, at: now)
            }
            return state.waiting.all.filter { $0.attempt.member == member }
        }
        for (attempt, interrupt) in requests { interrupt(attempt.number, .uncertain, isCertain) }
    }
}
