// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Reactor
import TestThreads
import Testing

/// A peer that writes what it likes: plain blocking sockets, and a limit on every wait.
enum HostilePeer {
    /// Opens a stream, writes `bytes`, says that no more will come unless `halfClose` is false, and
    /// returns what the node answers before it hangs up (at most 1 MiB, for at most 20 s).
    static func converse(
        port: UInt16,
        _ bytes: [UInt8],
        halfClose: Bool = true,
        from source: String = "127.0.0.1"
    ) throws -> [UInt8] {
        let number = try connected(port: port, SOCK_STREAM, from: source)
        defer { _ = close(number) }
        var sent = 0
        while sent < bytes.count {
            let count = bytes[sent...].withUnsafeBytes {
                send(number, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            // The node may hang up in the middle, which is its right.
            guard count > 0 else { break }
            sent += count
        }
        if halfClose { shutdown(number, Int32(SHUT_WR)) }
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while answer.count < 1 << 20 {
            let count = uninterrupted { recv(number, &buffer, buffer.count, 0) }
            if count < 0, errno == EAGAIN { throw TookTooLong() }
            guard count > 0 else { break }
            answer += buffer[..<count]
        }
        return answer
    }

    /// Sends one datagram.
    static func say(
        port: UInt16,
        _ bytes: [UInt8],
        from source: String = "127.0.0.1"
    ) throws {
        let number = try connected(port: port, SOCK_DGRAM, from: source)
        defer { _ = close(number) }
        _ = bytes.withUnsafeBytes { send(number, $0.baseAddress, $0.count, 0) }
    }

    /// A socket on `source`, an address of the loopback network, that is connected to the node.
    static func connected(
        port: UInt16,
        _ type: __socket_type,
        from source: String
    ) throws -> Int32 {
        let number = socket(AF_INET, Int32(type.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var patience = timeval(tv_sec: 20, tv_usec: 0)
        let size = socklen_t(MemoryLayout<timeval>.size)
        setsockopt(number, SOL_SOCKET, SO_RCVTIMEO, &patience, size)
        var own = address(source, port: 0)
        var other = address("127.0.0.1", port: port)
        let length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafePointer(to: &own) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(number, $0, length) }
        }
        let isConnected = withUnsafePointer(to: &other) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(number, $0, length) }
        }
        guard isBound == 0, isConnected == 0 else {
            _ = close(number)
            throw CannotConnect(code: errno)
        }
        return number
    }

    private static func address(_ text: String, port: UInt16) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        inet_pton(AF_INET, text, &address.sin_addr)
        return address
    }

    struct CannotConnect: Error { let code: Int32 }
}

/// A stream that a peer has begun and leaves as it is, until this value is let go.
final class HostileStream {
    private let number: Int32

    /// Connects, and writes `bytes`.
    init(port: UInt16, _ bytes: [UInt8]) throws {
        number = try HostilePeer.connected(port: port, SOCK_STREAM, from: "127.0.0.1")
        _ = bytes.withUnsafeBytes {
            send(number, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
        }
    }

    deinit { _ = close(number) }
}

/// A peer that takes connections and says nothing.
struct SilentPeer: ~Copyable {
    private let socket: ListeningSocket

    init() throws {
        let loopback = try #require(SocketAddress(literal: "127.0.0.1", port: 0))
        socket = try ListeningSocket.bind(to: loopback)
    }

    var address: String { "\(socket.address)" }

    /// Returns when a peer has connected, at the latest after two minutes.
    ///
    /// This waits on a thread of its own, because the connecting node may need that of the task.
    func waitForConnection() async throws {
        let number = socket.number
        let isThere = await withCheckedContinuation { continuation in
            Thread.detachNewThread {
                var wanted = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
                continuation.resume(returning: poll(&wanted, 1, 120_000) == 1)
            }
        }
        guard isThere else { throw TookTooLong() }
    }
}

/// A peer whose queue of connections is full and stays so: dials neither succeed nor fail.
final class FullPeer {
    struct NoSocket: Error { let errno: Int32 }

    let port: UInt16
    private let listener: Int32
    private var waiting: [Int32] = []

    init() throws {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(socket, $0, length) == 0 && listen(socket, 0) == 0
                    && getsockname(socket, $0, &length) == 0
            }
        }
        guard result else { throw NoSocket(errno: errno) }
        listener = socket
        port = UInt16(bigEndian: address.sin_port)
        // More than the queue holds; those that do not fit wait for ever.
        for _ in 0..<8 { waiting.append(try Self.knock(address)) }
    }

    deinit { for socket in waiting + [listener] { close(socket) } }

    private static func knock(_ address: sockaddr_in) throws -> Int32 {
        let flags = SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | flags), 0)
        guard socket >= 0 else { throw NoSocket(errno: errno) }
        var address = address
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard result == 0 || errno == EINPROGRESS else { throw NoSocket(errno: errno) }
        return socket
    }
}
