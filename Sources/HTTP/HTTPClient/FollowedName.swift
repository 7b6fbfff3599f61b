// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Synchronization

/// One host name, for all upstreams that have it: runs its lookups, one at a time.
final class FollowedName: Sendable {
    private struct Observer: Sendable {
        weak var addresses: UpstreamAddresses?
    }

    private struct State: Sendable {
        var lookups: NameLookups
        var observers: [Observer] = []
        /// Whether a lookup waits for its turn.
        var isPlanned: Bool = false
        var isFollowed: Bool = false
    }

    /// The longest time between two lookups of a name that a service follows.
    private static let period: Duration = .seconds(1)
    /// The most addresses that are read of one answer.
    private static let addressLimit: Int = 1_024

    let host: String
    private let resolver: Resolver
    /// Keeps the timers.
    private let remote: LoopRemote
    private let state: Mutex<State>

    init(_ host: String, by resolver: Resolver, on remote: LoopRemote) {
        self.host = host
        self.resolver = resolver
        self.remote = remote
        state = Mutex(State(lookups: NameLookups(of: host)))
    }

    var lookups: NameLookups { state.withLock(\.lookups) }

    /// Tells `addresses` of each lookup that ends or is overdue, for as long as that object lives.
    func add(_ addresses: UpstreamAddresses) {
        state.withLock { state in
            state.observers.removeAll { $0.addresses == nil }
            state.observers.append(Observer(addresses: addresses))
        }
    }

    func noteRefusal(in slot: Int?) { state.withLock { $0.lookups.noteRefusal(in: slot) } }

    /// Looks the name up from now on, also while no connection needs that.
    func follow() {
        if !state.withLock({ exchange(&$0.isFollowed, with: true) }) { renew() }
    }

    private func renew() {
        let now: Instant = MonotonicClock.now
        let lookups: NameLookups = lookups
        var due: Instant = lookups.last.map { $0.start + Self.period } ?? now
        if due <= now {
            due = now + Self.period
            // A lookup that hangs changes the facts by its age.
            if lookups.running == nil { lookUp() } else { notify() }
        }
        run(at: due) { $0.renew() }
    }

    /// Begins a lookup as soon as the rate allows it, unless one is under way.
    func lookUp() {
        let now: Instant = MonotonicClock.now
        let start: Instant? = state.withLock { state in
            guard state.lookups.running == nil, !exchange(&state.isPlanned, with: true) else {
                return nil
            }
            return state.lookups.nextStart(from: now)
        }
        guard let start else { return }
        if start <= now { begin() } else { run(at: start) { $0.begin() } }
    }

    private func begin() {
        let now: Instant = MonotonicClock.now
        state.withLock { state in
            state.isPlanned = false
            state.lookups.begin(at: now)
        }
        run(at: now + NameLookups.patience) { if $0.lookups.running == now { $0.notify() } }
        resolver.resolve(host, port: 0, atMost: Self.addressLimit) { [weak self, host] result in
            var isGone: Bool = false
            if case .failure(let failure) = result, failure.isUnknownName {
                isGone = HostLookup.isDenied(host)
            }
            self?.state.withLock {
                $0.lookups.end(with: result, isGone: isGone, at: MonotonicClock.now)
            }
            self?.notify()
        }
    }

    private func notify() {
        for observer in state.withLock(\.observers) { observer.addresses?.nameHasNews() }
    }

    private func run(at time: Instant, _ job: @escaping @Sendable (FollowedName) -> Void) {
        remote.post { [weak self] loop in
            loop.schedule(at: time) { [weak self] in self.map(job) }
        }
    }
}
