// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// The user of this machine who has opened a connection.
package enum LocalUser: Hashable, Sendable {
    case id(UInt32)
    /// A node has opened the connection for a client of its own, so the node's user says nothing.
    case relayed
    /// The kernel cannot tell, or was not asked.
    case unknown

    /// The user of this process.
    package static var own: LocalUser { .id(geteuid()) }
}

/// Asks the kernel for the users of accepted connections; each thread needs its own.
///
/// The kernel names the owner of a TCP socket, but not its process. So a node marks its own
/// connections on loopback with a traffic class, which the kernel reports too. A client that sets
/// the same class only loses rights.
package final class UserLookup {
    /// DSCP 3, from the pool for local use (RFC 2474 §6), above the two bits of ECN.
    private static let relayedClass: Int32 = 3 << 2

    /// -1 if the system has no such socket, so that each lookup over TCP fails.
    private let diagnostics: Int32 = clinux_diag_socket()

    package init() {}

    deinit { if diagnostics >= 0 { close(diagnostics) } }

    /// Marks a socket of this node before it connects to `address`.
    static func mark(_ socket: borrowing Descriptor, for address: SocketAddress) throws(Errno) {
        guard address.isLoopback || address.unmapped.isWildcard else { return }
        switch address {
        case .ipv4: try socket.setOption(Int32(IPPROTO_IP), IP_TOS, to: relayedClass)
        case .ipv6: try socket.setOption(Int32(IPPROTO_IPV6), IPV6_TCLASS, to: relayedClass)
        case .unix: break
        }
    }

    package func user(of stream: borrowing StreamSocket) -> LocalUser {
        var user: uid_t = 0
        if case .unix = stream.peer {
            var process: pid_t = 0
            guard clinux_unix_peer(stream.number, &user, &process) == 0 else { return .unknown }
            return process == getpid() ? .relayed : .id(user)
        }
        var trafficClass: Int32 = 0
        guard clinux_tcp_peer(diagnostics, stream.number, &user, &trafficClass) == 0 else {
            return .unknown
        }
        return trafficClass & ~3 == Self.relayedClass ? .relayed : .id(user)
    }
}
