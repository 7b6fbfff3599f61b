// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Makes the machine receive multicast groups on interfaces, for as long as it exists.
///
/// Linux hands a group's packets to every socket that is bound to their port, whichever socket has
/// joined (`IP_MULTICAST_ALL`, ip(7)). One socket can join only 20 times (`igmp_max_memberships`),
/// so this opens as many as it needs. `--discover` finds members with it.
package final class MulticastMemberships {
    private final class Holder {
        let descriptor: Descriptor

        init(_ family: Int32) throws(Errno) { descriptor = try .socket(family, SOCK_DGRAM) }
    }

    /// The sockets by their address family.
    private var holders: [Int32: [Holder]] = [:]

    package init() {}

    /// Joins `group` on an interface; again is no error.
    ///
    /// `interface` is the IPv4 address of the interface. An IPv6 group names it by its scope.
    package func join(_ group: SocketAddress, at interface: SocketAddress) throws(Errno) {
        if let last = holders[group.family]?.last,
            (try? Self.join(group, at: interface, last.descriptor.number)) != nil
        {
            return
        }
        let holder = try Holder(group.family)
        try Self.join(group, at: interface, holder.descriptor.number)
        holders[group.family, default: []].append(holder)
    }

    private static func join(
        _ group: SocketAddress,
        at interface: SocketAddress,
        _ socket: Int32
    ) throws(Errno) {
        do throws(Errno) {
            switch (group, interface) {
            case (.ipv4(let group, _), .ipv4(let address, _)):
                let request = ip_mreq(
                    imr_multiaddr: in_addr(s_addr: group.bigEndian),
                    imr_interface: in_addr(s_addr: address.bigEndian)
                )
                try setOption(socket, IPPROTO_IP, IP_ADD_MEMBERSHIP, to: request)
            case (.ipv6(let high, let low, _, let scope), _):
                // `ipv6_mreq`: the group in network order, and the number of the interface.
                let request = (high.bigEndian, low.bigEndian, scope)
                try setOption(socket, IPPROTO_IPV6, IPV6_JOIN_GROUP, to: request, bytes: 20)
            default: throw Errno.familyNotSupported
            }
        } catch {
            guard error == .addressInUse else { throw error }
        }
    }
}

extension DatagramSocket {
    /// Sends multicast packets of IPv4 through the interface with this address from now on.
    ///
    /// Packets to an IPv6 group go through the interface of its scope.
    package func sendMulticast(through interface: SocketAddress) throws(Errno) {
        guard case .ipv4(let address, _) = interface else { return }
        try setOption(number, IPPROTO_IP, IP_MULTICAST_IF, to: in_addr(s_addr: address.bigEndian))
    }
}

private func setOption<Value: BitwiseCopyable>(
    _ socket: Int32,
    _ level: Int,
    _ name: Int32,
    to value: Value,
    bytes: Int = MemoryLayout<Value>.size
) throws(Errno) {
    _ = try systemCall {
        withUnsafeBytes(of: value) { content in
            setsockopt(socket, Int32(level), name, content.baseAddress, socklen_t(bytes))
        }
    }
}
