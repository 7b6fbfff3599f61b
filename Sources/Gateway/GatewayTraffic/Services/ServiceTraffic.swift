// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// This node's requests to services: where each goes, and whether it still waits in vain.
///
/// Gossip probes one member in each interval, so it may need many seconds to miss a member that
/// hangs. Therefore a member at which a request waits is pinged over its lane.
package final class ServiceTraffic: Sendable {
    /// How long a request waits before its member is pinged, and the time between two pings.
    private static let watchInterval: Duration = .milliseconds(500)
    /// How long the member may take to answer.
    private static let pingTimeout: Duration = .milliseconds(1_250)

    /// One request at one instance.
    struct Attempt: Sendable {
        let number: UInt64
        let service: ServiceName
        let member: String
        let start: Instant
    }

    /// Tells a request that its instance hangs; `isCertain` if gossip misses the member too.
    typealias Interruption = @Sendable (_ attempt: UInt64, _ isCertain: Bool) -> Void

    private struct Load: Sendable {
        var balancer: Balancer
        var budget: RetryBudget
    }

    private struct State: Sendable {
        var loads: [ServiceName: Load] = [:]
        /// The attempts without a response, by number.
        var waiting: [UInt64: (attempt: Attempt, interrupt: Interruption)] = [:]
        var lastAttempt: UInt64 = 0
        /// Members whose ping is under way.
        var pinged: Set<String> = []
    }

    private let access: NodeAccess
    private let counts: ProxyCounts
    private let state = Mutex(State())
    private let alarm = Alarm()

    package init(access: NodeAccess, counts: ProxyCounts) {
        self.access = access
        self.counts = counts
    }

    // MARK: Requests

    /// Chooses the instance for a new request; `nil` without a healthy one.
    func begin(at service: Service, key: Ownership?) -> Attempt? {
        let now = MonotonicClock.now
        return state.withLock { state in
            state.loads[service.name, default: Self.newLoad(at: now)].budget.earn()
            return choose(service, key, except: [], &state, at: now)
        }
    }

    /// Chooses another instance for a request that has failed; `nil` if it is not repeated.
    func repeated(
        _ name: ServiceName,
        key: Ownership?,
        after failure: AttemptFailure,
        at tried: [String],
        isIdempotent: Bool
    ) -> Attempt? {
        guard let service = access.roster.servicesSoFar[name],
            service.candidates.contains(where: { !tried.contains($0.member) })
        else { return nil }
        let now = MonotonicClock.now
        return state.withLock { state in
            let refusal = state.loads[name, default: Self.newLoad(at: now)].budget
                .refusal(after: failure, attempts: tried.count, isIdempotent: isIdempotent, at: now)
            if refusal == .exhausted { counts.retriesDenied.increment() }
            guard refusal == nil else { return nil }
            counts.retries.increment()
            return choose(service, key, except: tried, &state, at: now)
        }
    }

    private static func newLoad(at now: Instant) -> Load {
        Load(balancer: Balancer(seed: .random(in: 0 ... .max)), budget: RetryBudget(at: now))
    }

    private func choose(
        _ service: Service,
        _ key: Ownership?,
        except tried: [String],
        _ state: inout State,
        at now: Instant
    ) -> Attempt? {
        let candidates: [Balancer.Candidate] = reachable(service.candidates, except: tried)
        let member = state.loads[service.name]?.balancer
            .begin(among: candidates, except: tried, score: key?.score, at: now)
        guard let member else { return nil }
        state.lastAttempt += 1
        return Attempt(number: state.lastAttempt, service: service.name, member: member, start: now)
    }

    /// Leaves out the members that this node cannot reach, unless no other is left to try.
    private func reachable(_ all: [Balancer.Candidate], except tried: [String]) -> [Balancer
        .Candidate]
    {
        let routes: [String: LaneRoute] = access.node.routes.all
        guard routes.values.contains(.unreachable) else { return all }
        let reachable: [Balancer.Candidate] = all.filter { routes[$0.member] != .unreachable }
        return reachable.allSatisfy { tried.contains($0.member) } ? all : reachable
    }

    /// Watches the member until the attempt has a response or has ended.
    func watch(_ attempt: Attempt, _ interrupt: @escaping Interruption) {
        state.withLock { $0.waiting[attempt.number] = (attempt, interrupt) }
        alarm.set(to: attempt.start + Self.watchInterval) { [weak self] in self?.lookForStalls() }
    }

    /// Notes the head of a response; `isFailure` if the application says that it cannot serve.
    func responded(_ attempt: Attempt, isFailure: Bool) {
        let now = MonotonicClock.now
        change(attempt) { balancer in
            guard !isFailure else { return balancer.failed(attempt.member, at: now) }
            balancer.responded(attempt.member, after: now - attempt.start, at: now)
        }
    }

    func end(_ attempt: Attempt, hasFailed: Bool) {
        change(attempt) { balancer in
            if hasFailed { balancer.failed(attempt.member, at: MonotonicClock.now) }
            balancer.end(at: attempt.member)
        }
    }

    private func change(_ attempt: Attempt, _ body: (inout Balancer) -> Void) {
        state.withLock { state in
            state.waiting[attempt.number] = nil
            guard let index = state.loads.index(forKey: attempt.service) else { return }
            body(&state.loads.values[index].balancer)
        }
    }

    // MARK: Instances that hang

    private func lookForStalls() {
        let now = MonotonicClock.now
        let waiting = state.withLock { state in
            for name in Array(state.loads.keys) { state.loads[name]?.balancer.forgetIdle(at: now) }
            state.loads = state.loads.filter { !$0.value.balancer.isEmpty }
            return Array(state.waiting.values)
        }
        guard !waiting.isEmpty else { return }
        alarm.set(to: now + Self.watchInterval) { [weak self] in self?.lookForStalls() }
        let stalled = waiting.filter { now - $0.attempt.start >= Self.watchInterval }
        let members = access.roster.soFar.snapshot
        for (name, requests) in Dictionary(grouping: stalled, by: \.attempt.member) {
            let offers = access.roster.servicesSoFar.offers(of: name)
            // The node answers, but its checks say that the application hangs.
            let hanging = offers.filter { $0.state == .failing(.timeout) }.map(\.name)
            for (attempt, interrupt) in requests where hanging.contains(attempt.service) {
                interrupt(attempt.number, false)
            }
            guard name != members.localName, state.withLock({ $0.pinged.insert(name).inserted })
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
            return state.waiting.values.filter { $0.attempt.member == member }
        }
        for (attempt, interrupt) in requests { interrupt(attempt.number, isCertain) }
    }
}
