// SPDX-License-Identifier: Apache-2.0

import Reactor
import Synchronization

/// Reaches one `ServerLoop` from any thread; several servers may share a loop.
final class ServerMailbox: Sendable {
    private struct Ending {
        var hasEnded: Bool = false
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    let remote: LoopRemote
    let waitCounts = WaitCounts()
    private let open = Atomic<Int>(0)
    /// Connections that are on their way to the loop.
    private let dealt = Atomic<Int>(0)
    private let ending = Mutex(Ending())

    init(on remote: LoopRemote) {
        self.remote = remote
        remote.whenClosed { [weak self] in self?.noteEnd() }
    }

    /// The server, unless it has ended; `loop` is that of `remote`.
    func server(on loop: EventLoop) -> ServerLoop? {
        loop.guest(HostedServers.self)?.servers.first { $0.mailbox === self }
    }

    /// Runs `job` on the loop, unless the server has ended.
    func post(_ job: @escaping @Sendable (ServerLoop) -> Void) {
        remote.post { self.server(on: $0).map(job) }
    }

    /// The connections that the loop has, or is about to get.
    var load: Int { open.load(ordering: .relaxed) + dealt.load(ordering: .relaxed) }

    func noteConnections(_ count: Int) { open.store(count, ordering: .relaxed) }

    func deal(_ connection: Handover<StreamSocket>) {
        dealt.add(1, ordering: .relaxed)
        post { [self] server in
            if let stream = connection.take() { server.accept(stream) }
            dealt.subtract(1, ordering: .relaxed)
        }
    }

    var hasEnded: Bool { ending.withLock(\.hasEnded) }

    /// Returns when the server has closed its sockets.
    func ended() async {
        await withCheckedContinuation { continuation in
            ending.withLock { ending in
                if ending.hasEnded {
                    continuation.resume()
                } else {
                    ending.waiters.append(continuation)
                }
            }
        }
    }

    func noteEnd() {
        let former: Ending = ending.withLock { exchange(&$0, with: Ending(hasEnded: true)) }
        for waiter in former.waiters { waiter.resume() }
    }
}

/// The servers of one loop.
final class HostedServers: LoopGuest {
    fileprivate(set) var servers: [ServerLoop] = []

    static func add(_ server: ServerLoop, to loop: EventLoop) {
        if loop.guest(Self.self) == nil { loop.host(HostedServers()) }
        loop.guest(Self.self)?.servers.append(server)
    }

    static func remove(_ server: ServerLoop, from loop: EventLoop) {
        loop.guest(Self.self)?.servers.removeAll { $0 === server }
    }

    func loopEnds() {
        for server in exchange(&servers, with: []) {
            server.stopAccepting()
            for connection in server.all { connection.close(.stopped) }
        }
    }
}
