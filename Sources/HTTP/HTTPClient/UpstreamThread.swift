// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
import Synchronization

/// The thread on which the `UpstreamClient`s of a node run checks, and requests from other threads.
///
/// Unless it is given a loop, it starts one with the first client.
package final class UpstreamThread: Sendable {
    private struct State: Sendable {
        var remote: LoopRemote?
        var ownsLoop: Bool = true
        var resolver: UpstreamResolver?
    }

    private let state = Mutex(State())

    package init() {}

    deinit { stop() }

    /// Runs the clients on a loop that has other work too; ignored after the first client.
    package func share(_ remote: LoopRemote) {
        state.withLock { state in
            guard state.remote == nil else { return }
            state.remote = remote
            state.ownsLoop = false
        }
    }

    /// Makes a client, whose name is resolved in the background.
    package func client(_ settings: UpstreamSettings) throws(Errno) -> UpstreamClient {
        let hasName: Bool = settings.address.literal == nil
        let (remote, resolver): (LoopRemote, UpstreamResolver?) = try state.withLock {
            state throws(Errno) in
            let remote: LoopRemote =
                if let running = state.remote {
                    running
                } else {
                    try LoopThread.start(name: "upstream") { $0.gathersWakes = true }
                }
            state.remote = remote
            if hasName, state.resolver == nil { state.resolver = try UpstreamResolver() }
            return (remote, hasName ? state.resolver : nil)
        }
        let client = UpstreamClient(SharedUpstream(settings, resolver: resolver), on: self, remote)
        if settings.destination == nil { client.resolveAgain() }
        return client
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
