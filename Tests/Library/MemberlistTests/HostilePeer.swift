// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport

/// A peer that writes what it likes, from an address of the loopback network.
enum HostilePeer {
    /// Opens a stream, writes `bytes`, says that no more will come unless `halfClose` is false, and
    /// returns what the node answers before it hangs up (within 20 s).
    static func converse(
        port: UInt16,
        _ bytes: [UInt8],
        halfClose: Bool = true,
        from source: String = "127.0.0.1"
    ) throws -> [UInt8] {
        try TestSocket(to: "127.0.0.1:\(port)", from: source, timeout: .seconds(20))
            .converse(bytes, endsSending: halfClose)
    }

    /// Sends one datagram.
    static func say(port: UInt16, _ bytes: [UInt8], from source: String = "127.0.0.1") throws {
        try TestSocket(SOCK_DGRAM, to: "127.0.0.1:\(port)", from: source).send(bytes)
    }

    /// Begins a stream, which stays open as long as the result is held.
    static func begin(port: UInt16, _ bytes: [UInt8]) throws -> TestSocket {
        let socket = try TestSocket(to: "127.0.0.1:\(port)")
        try? socket.send(bytes)
        return socket
    }
}

/// A peer that takes connections and says nothing.
struct SilentPeer {
    private let listener: TestSocket

    init() throws { listener = try TestSocket(listeningAt: TestPort.address()) }

    var address: String { "127.0.0.1:\(listener.port)" }

    func waitForConnection() throws { try listener.wait(for: POLLIN) }
}

/// A peer whose queue of connections is full and stays so: dials neither succeed nor fail.
final class FullPeer: Sendable {
    let port = TestPort.next()
    private let sockets: [TestSocket]

    init() throws {
        // With a backlog of 0, Linux queues one connection and drops the packets of all others.
        let listener = try TestSocket(listeningAt: "127.0.0.1:\(port)", backlog: 0)
        sockets = [listener, try TestSocket(to: "127.0.0.1:\(port)")]
        try listener.wait(for: POLLIN)
    }
}
