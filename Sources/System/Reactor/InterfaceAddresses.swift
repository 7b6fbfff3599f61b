// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// An address of a network interface that is up and not a loopback.
///
/// A node chooses the address that it advertises among them.
package struct InterfaceAddress: Equatable, Sendable {
    /// The address, with port 0.
    package let address: SocketAddress
    /// The number of the interface.
    package let interface: UInt32
    /// Whether the interface is a bridge, as container runtimes make them.
    package let isBridge: Bool

    package init(_ address: SocketAddress, interface: UInt32, isBridge: Bool = false) {
        self.address = address
        self.interface = interface
        self.isBridge = isBridge
    }

    /// The addresses of all interfaces, in the order in which the kernel lists them.
    package static func all() -> [InterfaceAddress] {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0 else { return [] }
        defer { freeifaddrs(list) }
        var found: [InterfaceAddress] = []
        var next = list
        while let entry = next?.pointee {
            next = entry.ifa_next
            let flags = Int32(bitPattern: entry.ifa_flags)
            guard flags & Int32(IFF_UP) != 0, flags & Int32(IFF_LOOPBACK) == 0,
                let raw = entry.ifa_addr,
                let length = length(of: Int32(raw.pointee.sa_family)),
                let address = SocketAddress(raw, UInt32(length))
            else { continue }
            found.append(
                InterfaceAddress(
                    address,
                    interface: if_nametoindex(entry.ifa_name),
                    isBridge: clinux_is_bridge(entry.ifa_name) != 0
                )
            )
        }
        return found
    }

    private static func length(of family: Int32) -> Int? {
        switch family {
        case AF_INET: MemoryLayout<sockaddr_in>.size
        case AF_INET6: MemoryLayout<sockaddr_in6>.size
        default: nil
        }
    }
}

/// The way from this machine to addresses that no other route leads to.
package struct DefaultRoute: Equatable, Sendable {
    /// The number of the interface.
    package let interface: UInt32
    /// The address from which this machine sends there, with port 0.
    package let source: SocketAddress

    package init(interface: UInt32, source: SocketAddress) {
        self.interface = interface
        self.source = source
    }

    /// The routes of IPv4 and IPv6 that the kernel prefers; empty without any.
    package static func all() -> [DefaultRoute] {
        // Addresses for documentation (RFC 5737, RFC 3849): no network has a route of its own to
        // them. The kernel is only asked for the way; nothing is sent.
        [
            .ipv4(address: 0xC000_0201, port: 0),
            .ipv6(high: 0x2001_0DB8_0000_0000, low: 1, port: 0, scope: 0),
        ].compactMap { route(to: $0) }
    }

    private static func route(to destination: SocketAddress) -> DefaultRoute? {
        switch destination {
        case .ipv4(let address, _):
            var wanted = address.bigEndian
            var source = UInt32(0)
            let interface = clinux_route(AF_INET, &wanted, &source)
            guard interface != 0 else { return nil }
            let own = SocketAddress.ipv4(address: UInt32(bigEndian: source), port: 0)
            return DefaultRoute(interface: interface, source: own)
        case .ipv6(let high, let low, _, _):
            var wanted = (high.bigEndian, low.bigEndian)
            var source = (UInt64(0), UInt64(0))
            let interface = clinux_route(AF_INET6, &wanted, &source)
            guard interface != 0 else { return nil }
            let ownHigh = UInt64(bigEndian: source.0)
            let ownLow = UInt64(bigEndian: source.1)
            let own = SocketAddress.ipv6(high: ownHigh, low: ownLow, port: 0, scope: 0)
            return DefaultRoute(interface: interface, source: own)
        case .unix:
            return nil
        }
    }
}

extension SocketAddress {
    /// Whether a socket can be bound to this address; also `true` if that cannot be found out.
    ///
    /// A list of the interfaces would lack addresses that only a route makes local, as 127.0.0.2.
    package var isOfThisMachine: Bool {
        do throws(Errno) {
            try Descriptor.socket(family, SOCK_DGRAM).bind(self)
            return true
        } catch {
            return error.code != EADDRNOTAVAIL
        }
    }
}
