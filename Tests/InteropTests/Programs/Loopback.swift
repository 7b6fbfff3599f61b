// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Synchronization
import TestThreads

/// Raw bytes to a port of 127.0.0.1, for what no well-behaved peer would say.
enum Loopback {
    /// Sends one datagram and hears nothing back.
    static func datagram(_ bytes: [UInt8], to port: UInt16) {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in(loopbackPort: port)
        _ = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                sendto(
                    descriptor,
                    bytes,
                    bytes.count,
                    0,
                    $0,
                    socklen_t(MemoryLayout<sockaddr_in>.size)
                )
            }
        }
    }

    /// Writes to a new connection, closes that direction, and gives all that is answered.
    ///
    /// A connection that is reset, or silent for five seconds, ends the answer.
    static func stream(_ bytes: [UInt8], to port: UInt16) async -> [UInt8] {
        await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: converse(bytes, port)) }
        }
    }

    private static func converse(_ bytes: [UInt8], _ port: UInt16) -> [UInt8] {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        var patience = timeval(tv_sec: 5, tv_usec: 0)
        let size = socklen_t(MemoryLayout<timeval>.size)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, size)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, size)
        var address = sockaddr_in(loopbackPort: port)
        let connected = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { peer in
                uninterrupted {
                    connect(descriptor, peer, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
        }
        guard connected == 0 else { return [] }
        uninterrupted { send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) }
        shutdown(descriptor, Int32(SHUT_WR))
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = uninterrupted { recv(descriptor, &buffer, buffer.count, 0) }
            guard count > 0 else { return answer }
            answer += buffer[..<count]
        }
    }
}

/// Port numbers that nobody on this machine uses, each handed out once.
///
/// They lie below 32768: above, an outgoing connection may take one between the look and the use.
enum FreePorts {
    private static let next = Mutex(UInt16(11_000 + Int(getpid()) % 4_000 * 5))

    static func one() -> UInt16 {
        next.withLock { port in
            for _ in 0..<20_000 {
                port = port >= 32_000 ? 11_000 : port + 1
                if isFree(port, SOCK_STREAM) && isFree(port, SOCK_DGRAM) { return port }
            }
            preconditionFailure("no free port between 11000 and 32000")
        }
    }

    private static func isFree(_ port: UInt16, _ kind: __socket_type) -> Bool {
        let descriptor = socket(AF_INET, Int32(kind.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in(loopbackPort: port)
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
    }
}

extension sockaddr_in {
    /// 127.0.0.1 and that port.
    init(loopbackPort port: UInt16) {
        self.init()
        sin_family = sa_family_t(AF_INET)
        sin_port = port.bigEndian
        sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    }
}
