// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
package import ServiceRouting

/// One value of `--forward`: connections to `address` go to `service`.
package struct Forward: Hashable, Sendable {
    package let address: SocketAddress
    package let service: ServiceName

    package init(_ address: SocketAddress, to service: ServiceName) {
        self.address = address
        self.service = service
    }
}

/// The system refuses the address of a forward.
package struct ForwardError: Error {
    package let address: SocketAddress
    package let cause: Errno
}

/// The socket of a forward, which listens until it is released.
final class ForwardSocket: Sendable {
    static let backlog: Int = 4_096

    let listening: ListeningSocket

    init(_ address: SocketAddress, in store: ListenerStore) throws(Errno) {
        listening = try ListeningSocket.open(at: address, in: store, backlog: Int32(Self.backlog))
    }
}

/// Accepts connections of one forward; all traffic threads do so at the same socket.
final class ForwardListener: ReadinessHandler {
    /// Connections of one turn, so that a crowd does not delay other traffic.
    private static let batch: Int = 64
    /// The pause when the system has no descriptors or memory left.
    private static let pause: Duration = .milliseconds(100)

    private let forward: Forward
    private let socket: ForwardSocket
    private let forwarder: Forwarder
    private unowned let connections: ForwardedConnections

    init(
        _ forward: Forward,
        _ socket: ForwardSocket,
        _ forwarder: Forwarder,
        among connections: ForwardedConnections
    ) {
        self.forward = forward
        self.socket = socket
        self.forwarder = forwarder
        self.connections = connections
        listen()
    }

    func stop() { connections.loop.deregister(socket.listening.number) }

    func ready(_ readiness: Readiness) { accept(atMost: Self.batch) }

    /// Accepts the connections that wait, unless the next process gets them.
    func acceptWaiting() {
        guard !forwarder.sockets.outlivesProcess(ListenerStore.Place(forward.address)) else {
            return
        }
        accept(atMost: ForwardSocket.backlog)
    }

    private func accept(atMost count: Int) {
        do throws(Errno) {
            for _ in 0..<count {
                guard let client = try socket.listening.accept() else { return }
                ForwardIngress(from: client.peer, at: forward, forwarder, among: connections)
                    .start(client)
            }
        } catch {
            listenLater()
        }
    }

    private func listen() {
        do {
            try connections.loop.register(socket.listening.number, for: .read, handler: self)
        } catch {
            listenLater()
        }
    }

    private func listenLater() {
        stop()
        let loop: EventLoop = connections.loop
        loop.schedule(at: loop.now + Self.pause) { [weak self] in self?.listen() }
    }
}
