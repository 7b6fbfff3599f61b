// SPDX-License-Identifier: Apache-2.0

import Reactor
import Synchronization

/// What the pools of one upstream share: each loop that sends it requests has its own pool.
///
/// The limit of connections holds for all pools together. Loops that wait for one take turns.
final class SharedUpstream: Sendable {
    private struct State {
        /// The loops that have a pool.
        var loops: [LoopRemote] = []
        /// The loops that wait for a connection, in the order in which they get one.
        var queue: [LoopRemote] = []
        var statistics = UpstreamStatistics()
        var isStopped: Bool = false
    }

    /// The numbers that are free again, and how many there are in all.
    private static let numbers = Mutex<(free: [Int], count: Int)>(([], 0))

    /// The index of this upstream's pool at each loop.
    let number: Int
    let settings: UpstreamSettings
    let addresses: UpstreamAddresses
    /// The numbers that change with every request, without the lock.
    let requests = Atomic<Int>(0)
    let completed = Atomic<Int>(0)
    let idle = Atomic<Int>(0)
    private let state = Mutex(State())

    init(_ settings: UpstreamSettings, name: FollowedName?) {
        number = Self.numbers.withLock { numbers in
            if let free = numbers.free.popLast() { return free }
            numbers.count += 1
            return numbers.count - 1
        }
        self.settings = settings
        addresses = UpstreamAddresses(settings, name: name)
        addresses.whenLost { [weak self] in
            guard let self else { return }
            for loop in state.withLock(\.loops) { post(to: loop) { $0.name.noteLoss() } }
        }
    }

    deinit { Self.numbers.withLock { $0.free.append(number) } }

    // MARK: Pools

    /// The pool of a loop, which its first request makes; `nil` once the client has stopped.
    func pool(on loop: EventLoop) -> UpstreamPool? {
        let pools: UpstreamPools = UpstreamPools.of(loop)
        if let pool = pools[number] { return pool }
        let isRunning: Bool = state.withLock { state in
            if !state.isStopped { state.loops.append(loop.remote) }
            return !state.isStopped
        }
        guard isRunning else { return nil }
        let pool = UpstreamPool(self, among: pools, on: loop)
        pools[number] = pool
        return pool
    }

    func post(to remote: LoopRemote, _ job: @escaping @Sendable (UpstreamPool) -> Void) {
        remote.post { self.pool(on: $0).map(job) }
    }

    func stop() {
        let loops: [LoopRemote] = state.withLock { state in
            state.isStopped = true
            return exchange(&state.loops, with: [])
        }
        for loop in loops { post(to: loop) { $0.stop() } }
    }

    // MARK: The limit of connections

    /// Counts one more connection, unless `loop` has to wait for its turn.
    ///
    /// A check does not wait. The pool of a loop that waits is served when there is room.
    func reserve(for loop: LoopRemote, isCheck: Bool) -> Bool {
        state.withLock { state in
            guard !isCheck else {
                state.statistics.open += 1
                return true
            }
            guard state.statistics.open < settings.connections, state.queue.first ?? loop === loop
            else {
                guard !state.queue.contains(where: { $0 === loop }) else { return false }
                state.queue.append(loop)
                for other in state.loops where other !== loop {
                    post(to: other) { $0.giveUnused() }
                }
                return false
            }
            state.statistics.open += 1
            if !state.queue.isEmpty { state.queue.removeFirst() }
            serveNext(state)
            return true
        }
    }

    /// Whether one more connection could be made.
    var hasRoom: Bool { state.withLock { $0.statistics.open < settings.connections } }

    /// Notes that a reserved connection has closed, or was not made.
    func release() {
        state.withLock { state in
            state.statistics.open -= 1
            serveNext(state)
        }
    }

    func stopWaiting(_ loop: LoopRemote) {
        state.withLock { state in
            state.queue.removeAll { $0 === loop }
            serveNext(state)
        }
    }

    /// The loop that gets a connection which has become free on `loop`; `nil` if it stays there.
    ///
    /// That loop leaves the queue, and joins its end if it needs another connection.
    func nextUser(after loop: LoopRemote, whichWaits waits: Bool) -> LoopRemote? {
        guard settings.connections != .max else { return nil }
        return state.withLock { state in
            guard waits, state.queue.first === loop else {
                return state.queue.firstIndex { $0 !== loop }.map { state.queue.remove(at: $0) }
            }
            state.queue.append(state.queue.removeFirst())
            serveNext(state)
            return nil
        }
    }

    /// Counts a connection once more, while its descriptor is on the way to another loop.
    func reserveForHandover() { state.withLock { $0.statistics.open += 1 } }

    private func serveNext(_ state: State) {
        guard state.statistics.open < settings.connections, let next = state.queue.first else {
            return
        }
        post(to: next) { $0.serve() }
    }

    // MARK: Statistics

    func count(_ change: (inout UpstreamStatistics) -> Void) {
        state.withLock { change(&$0.statistics) }
    }

    func count(_ error: UpstreamError) {
        count {
            $0.failed += 1
            if error == .overloaded { $0.overloaded += 1 }
        }
    }

    var statistics: UpstreamStatistics {
        var statistics: UpstreamStatistics = state.withLock { $0.statistics }
        statistics.requests = requests.load(ordering: .relaxed)
        statistics.completed = completed.load(ordering: .relaxed)
        statistics.idle = idle.load(ordering: .relaxed)
        return statistics
    }
}

/// The pools of one loop.
final class UpstreamPools: LoopGuest {
    /// By `SharedUpstream.number`.
    private var pools: [UpstreamPool?] = []
    /// The requests that `UpstreamRequest` controls from other threads, by their number.
    var remoteRequests: [UInt64: RemoteRequest] = [:]
    /// The buffer for all reads.
    let buffer: UnsafeMutableRawBufferPointer = .allocate(byteCount: 128 * 1024, alignment: 16)

    deinit { buffer.deallocate() }

    subscript(number: Int) -> UpstreamPool? {
        get { number < pools.count ? pools[number] : nil }
        set {
            while pools.count <= number { pools.append(nil) }
            pools[number] = newValue
        }
    }

    static func of(_ loop: EventLoop) -> UpstreamPools {
        if let pools = loop.guest(Self.self) { return pools }
        let pools = UpstreamPools()
        loop.host(pools)
        return pools
    }

    func loopEnds() { for pool in pools { pool?.stop() } }
}
