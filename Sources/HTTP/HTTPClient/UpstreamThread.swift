// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
import Synchronization

/// The thread that all `UpstreamClient`s of a node share.
///
/// Unless it is given a loop, it starts one with the first client.
package final class UpstreamThread: Sendable {
    private struct State: Sendable {
        var remote: LoopRemote?
        var ownsLoop: Bool = true
        var resolver: UpstreamResolver?
        var lastPool: UInt64 = 0
    }

    private let state: Mutex<State> = Mutex(State())

    package init() {}

    deinit { stop() }

    /// Runs the clients on a loop that has other work too; ignored after the first client.
    package func share(_ remote: LoopRemote) {
        state.withLock { state in
            guard state.remote == nil else { return }
            (state.remote, state.ownsLoop) = (remote, false)
            remote.post { $0.host(UpstreamPools()) }
        }
    }

    /// Makes a client, whose name is resolved in the background.
    package func client(_ settings: UpstreamSettings) throws(Errno) -> UpstreamClient {
        let hasName: Bool = settings.address.literal == nil
        let (handle, resolver): (PoolHandle, UpstreamResolver?) = try state.withLock {
            state throws(Errno) in
            let remote: LoopRemote =
                if let running = state.remote { running } else { try Self.start() }
            state.remote = remote
            if hasName, state.resolver == nil { state.resolver = try UpstreamResolver() }
            state.lastPool += 1
            return (
                PoolHandle(number: state.lastPool, remote: remote), hasName ? state.resolver : nil
            )
        }
        let counters: UpstreamCounters = UpstreamCounters()
        handle.remote.post { loop in
            guard let shared = loop.guest(UpstreamPools.self) else { return }
            let pool: UpstreamPool = UpstreamPool(
                handle.number,
                among: shared,
                on: loop,
                settings: settings,
                resolver: resolver,
                counters: counters
            )
            shared.pools[handle.number] = pool
            pool.begin()
        }
        return UpstreamClient(address: settings.address, on: self, pool: handle, counters: counters)
    }

    private static func start() throws(Errno) -> LoopRemote {
        try LoopThread.start(name: "upstream") { loop in
            loop.host(UpstreamPools())
            loop.gathersWakes = true
        }
    }

    /// Runs `job` on the thread, which must have a client.
    package func after(_ time: Duration, _ job: @escaping @Sendable () -> Void) {
        state.withLock { $0.remote }?.post { _ = $0.schedule(at: $0.now + time, job) }
    }

    /// Stops all clients and the thread, in the background.
    package func stop() {
        let present: State = state.withLock { $0 }
        present.resolver?.stop()
        present.remote?.post { loop in
            loop.guest(UpstreamPools.self)?.loopEnds()
            if present.ownsLoop { loop.stop() }
        }
    }
}

/// The state of the thread.
final class UpstreamPools: LoopGuest {
    var pools: [UInt64: UpstreamPool] = [:]
    /// The buffer for reads, except of content alone.
    let buffer: UnsafeMutableRawBufferPointer = .allocate(byteCount: 128 * 1024, alignment: 16)

    deinit { buffer.deallocate() }

    func loopEnds() { for pool in pools.values { pool.stop() } }
}

/// Reaches one pool from any thread.
struct PoolHandle: Sendable {
    let number: UInt64
    let remote: LoopRemote

    /// The pool; `nil` once it has stopped.
    func pool(on loop: EventLoop) -> UpstreamPool? {
        loop.guest(UpstreamPools.self)?.pools[number]
    }

    func post(_ job: @escaping @Sendable (UpstreamPool) -> Void) {
        remote.post { loop in pool(on: loop).map(job) }
    }
}

/// Resolves upstreams' names on a thread of its own, because the system's resolver blocks.
final class UpstreamResolver: Sendable {
    private let thread: LoopRemote

    init() throws(Errno) {
        thread = try LoopThread.start(name: "upstream-dns") { _ in }
    }

    /// `completion` runs on the resolver's thread.
    func resolve(
        _ host: String,
        port: UInt16,
        _ completion: @escaping @Sendable (Result<[SocketAddress], HostLookup.Failure>) -> Void
    ) {
        thread.post { _ in
            do throws(HostLookup.Failure) {
                completion(.success(try HostLookup.addresses(of: host, port: port)))
            } catch {
                completion(.failure(error))
            }
        }
    }

    func stop() { thread.post { $0.stop() } }
}
