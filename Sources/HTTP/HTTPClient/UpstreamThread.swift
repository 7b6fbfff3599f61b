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
        let resolver = Resolver()
        var names: [String: WeakName] = [:]

        mutating func name(_ host: String, on remote: LoopRemote) -> FollowedName {
            if let known = names[host]?.name { return known }
            let name = FollowedName(host, by: resolver, on: remote)
            names = names.filter { $0.value.name != nil }
            names[host] = WeakName(name: name)
            return name
        }
    }

    private struct WeakName: Sendable {
        weak var name: FollowedName?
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

    /// Makes a client; those of one host name share its lookups.
    package func client(_ settings: UpstreamSettings) throws(Errno) -> UpstreamClient {
        let hasName: Bool = settings.destination == nil && settings.address.literal == nil
        let (remote, name): (LoopRemote, FollowedName?) = try state.withLock {
            state throws(Errno) in
            let remote: LoopRemote =
                if let running = state.remote {
                    running
                } else {
                    try LoopThread.start(name: "upstream") { $0.gathersWakes = true }
                }
            state.remote = remote
            guard hasName, let host = settings.address.server?.host else { return (remote, nil) }
            return (remote, state.name(host.lowercased(), on: remote))
        }
        return UpstreamClient(SharedUpstream(settings, name: name), on: self, remote)
    }

    /// Runs `job` on the thread, which must have a client.
    package func after(_ time: Duration, _ job: @escaping @Sendable () -> Void) {
        state.withLock { $0.remote }?.post { _ = $0.schedule(at: $0.now + time, job) }
    }

    /// Stops all clients and the thread, in the background.
    package func stop() {
        let present: State = state.withLock { $0 }
        present.remote?.post { loop in
            loop.guest(UpstreamPools.self)?.loopEnds()
            if present.ownsLoop { loop.stop() }
        }
    }
}
