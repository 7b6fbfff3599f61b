// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// Hands out ports for nodes and servers.
///
/// No port is handed out twice, also not by another run.
///
/// A port that the system has chosen goes to another test soon after it is closed. These lie below
/// the system's range, which begins at 32768. So the port of a node that has ended refuses
/// connections, and the node can come back on it.
package enum TestPort {
    private struct State {
        var unused: Range<UInt16> = 0..<0
        /// One for each block of this process; the kernel releases them when it ends.
        var locks: [TestSocket] = []
    }

    /// The scripts take their ports from 21000 on.
    private static let range: Range<UInt16> = 10_000..<21_000
    private static let blockSize: UInt16 = 100
    private static let state = Mutex(State())

    /// A port at which no program listens, for TCP or UDP.
    package static func next() -> UInt16 {
        state.withLock { state in
            while true {
                if state.unused.isEmpty { lockBlock(&state) }
                let port = state.unused.removeFirst()
                if isFree(port) { return port }
            }
        }
    }

    /// `127.0.0.1:PORT` of the next port.
    package static func address() -> String { "127.0.0.1:\(next())" }

    /// Takes a block by binding an abstract unix socket with its number.
    private static func lockBlock(_ state: inout State) {
        for first in stride(from: range.lowerBound, to: range.upperBound, by: Int(blockSize)) {
            guard let lock = try? TestSocket(boundTo: "unix:@pingd-test-ports-\(first)") else {
                continue
            }
            state.locks.append(lock)
            state.unused = first..<first + blockSize
            return
        }
        preconditionFailure("all ports in \(range) have been handed out")
    }

    private static func isFree(_ port: UInt16) -> Bool {
        [SOCK_STREAM, SOCK_DGRAM].allSatisfy {
            (try? TestSocket($0, boundTo: "127.0.0.1:\(port)")) != nil
        }
    }
}
