// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
import ServiceRouting
import Synchronization

/// The exchanges of one loop: those with a request, and some that wait for the next.
final class ExchangePool: LoopGuest {
    /// The exchanges of one kind.
    struct Slots<Kind: Exchange> {
        /// The most idle exchanges; the memory of a larger crowd goes back to the system.
        private static var spareLimit: Int { 256 }

        private var slots: [Kind?] = []
        private var free: [Int] = []

        var all: [Kind] { slots.compactMap(\.self) }

        /// An exchange for a new request, which `loops` search from now on.
        ///
        /// One is reused only if nothing else refers to it, such as a timer of its last request.
        mutating func take(of pool: ExchangePool, among loops: TrafficLoops) -> Kind {
            let number: Int = free.popLast() ?? slots.count
            if number == slots.count { slots.append(nil) }
            if isKnownUniquelyReferenced(&slots[number]), let spare = slots[number] { return spare }
            loops.add(pool.loop)
            let exchange = Kind(number, of: pool, on: pool.loop)
            slots[number] = exchange
            return exchange
        }

        mutating func takeBack(_ number: Int) {
            guard number < slots.count else { return }
            if free.count >= Self.spareLimit { slots[number] = nil }
            free.append(number)
        }
    }

    var ingresses = Slots<IngressExchange>()
    var egresses = Slots<EgressExchange>()
    /// For the copies of heads; see `Head.passedOn`.
    let spareFields = SpareFields()
    private let loop: EventLoop

    private init(on loop: EventLoop) { self.loop = loop }

    static var ofThisLoop: ExchangePool {
        guard let loop = EventLoop.current else { preconditionFailure("a request outside a loop") }
        if let pool = loop.guest(Self.self) { return pool }
        let pool = ExchangePool(on: loop)
        loop.host(pool)
        return pool
    }

    func loopEnds() {
        ingresses = Slots()
        egresses = Slots()
    }
}

/// The loops that carry a node's requests and forwarded connections.
///
/// Requests register nowhere. Rare work, such as a drain, has each loop look through its own.
final class TrafficLoops: Sendable {
    /// Calls `finish` when the last loop has let go of it, also one that has ended.
    private final class Search<Found: Sendable>: Sendable {
        let found = Mutex<[Found]>([])
        let finish: @Sendable ([Found]) -> Void

        init(_ finish: @escaping @Sendable ([Found]) -> Void) { self.finish = finish }

        deinit { finish(found.withLock { $0 }) }
    }

    private let remotes = Mutex<[LoopRemote]>([])

    func add(_ loop: EventLoop) {
        let remote: LoopRemote = loop.remote
        remotes.withLock { if !$0.contains(where: { $0 === remote }) { $0.append(remote) } }
    }

    /// Calls `finish` with the attempts that have no response yet, on any thread.
    func findAwaitedAttempts(then finish: @escaping @Sendable ([ServiceRoute.Attempt]) -> Void) {
        let search = Search(finish)
        post { loop in
            let attempts = Self.watchers(on: loop).compactMap(\.awaitedAttempt)
            search.found.withLock { $0 += attempts }
        }
    }

    /// Asks `failure` about each attempt that has no response yet, and interrupts it unless that
    /// returns `nil`.
    func interrupt(
        isCertain: Bool,
        after failure: @escaping @Sendable (ServiceRoute.Attempt) -> AttemptFailure?
    ) {
        post { loop in
            for watcher in Self.watchers(on: loop) {
                guard let failure = watcher.awaitedAttempt.flatMap(failure) else { continue }
                watcher.interrupt(after: failure, isCertain: isCertain)
            }
        }
    }

    /// Gives a notice to those requests and connections at an application that it `concerns`.
    func tell(
        _ notice: Application.Notice,
        at application: Application,
        if concerns: @escaping @Sendable (Application.Use) -> Bool
    ) {
        post { loop in
            let users: [any ApplicationUser] =
                Self.exchanges(on: loop) + Self.ends(on: loop).compactMap { $0 as? ForwardEgress }
            for user in users where user.use(of: application).map(concerns) == true {
                user.receive(notice)
            }
        }
    }

    private func post(_ job: @escaping @Sendable (EventLoop) -> Void) {
        for remote in remotes.withLock({ $0 }) { remote.post { job($0) } }
    }

    private static func watchers(on loop: EventLoop) -> [any AttemptWatcher] {
        let exchanges: [IngressExchange] = loop.guest(ExchangePool.self)?.ingresses.all ?? []
        return exchanges + ends(on: loop).compactMap { $0 as? ForwardIngress }
    }

    private static func exchanges(on loop: EventLoop) -> [Exchange] {
        loop.guest(ExchangePool.self).map { $0.ingresses.all as [Exchange] + $0.egresses.all } ?? []
    }

    private static func ends(on loop: EventLoop) -> [any ForwardEnd] {
        loop.guest(ForwardedConnections.self).map { Array($0.ends.values) } ?? []
    }
}
