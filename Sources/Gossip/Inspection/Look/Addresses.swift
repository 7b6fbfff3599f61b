// SPDX-License-Identifier: Apache-2.0

package import Reactor
import TextForms

/// A gossip address as a user gives it: `host` or `host:port`, also behind dskit's `dns+`.
package struct GivenAddress: Hashable, Sendable {
    /// A name, or an IP address without brackets.
    package let host: String
    package let port: UInt16

    /// `nil` if the text has no host, or a port that is not a number from 1 to 65535.
    package init?(_ text: String, defaultPort: UInt16) {
        let parts = HostPort(typed: text.dropFirst(text.hasPrefix("dns+") ? 4 : 0))
        let isBracketed = parts.host.hasPrefix("[") && parts.host.hasSuffix("]")
        host = isBracketed ? String(parts.host.dropFirst().dropLast()) : parts.host
        guard let port = parts.port.map(HostPort.portNumber) ?? defaultPort, port != 0,
            SocketAddress(literal: host, port: port) != nil || HostName.isValid(host)
        else { return nil }
        self.port = port
    }

    /// Words to follow "is not valid" if dskit's other prefixes are the reason; otherwise empty.
    package static func remark(on text: String) -> String {
        let prefix: String? = ["dnssrv+", "dnssrvnoa+"].first(where: text.hasPrefix)
        return prefix.map { " (\($0) needs SRV records, which are not looked up)" } ?? ""
    }

    /// Every address of the host; blocks the thread while a name is looked up.
    package func resolved() throws(HostLookup.Failure) -> [SocketAddress] {
        if let literal = SocketAddress(literal: host, port: port) { return [literal.unmapped] }
        let found = try HostLookup.addresses(of: host, port: port).map(\.unmapped)
        // The two addresses of `localhost` are one machine, and most members listen only at one.
        let isLocal = found.allSatisfy(\.isLoopback) && found.contains(where: \.isIPv4)
        return isLocal ? found.filter(\.isIPv4) : found
    }
}

extension SocketAddress {
    var isIPv4: Bool { if case .ipv4 = unmapped { true } else { false } }

    /// The sixteen bytes of the address, with IPv4 in its mapped form.
    var bits: UInt128 {
        guard case .ipv6(let high, let low, _, _) = mapped else { return 0 }
        return UInt128(high) << 64 | UInt128(low)
    }

    /// Whether a table that came from `source` may lead to this address.
    ///
    /// A stranger's table must not make this machine dial itself, a group of hosts, or a service
    /// that only its own link reaches, such as a cloud's metadata.
    package func mayBeDialled(listedBy source: SocketAddress) -> Bool {
        let isGroup = isIPv4 ? bits >> 29 & 7 == 7 : bits >> 120 == 0xFF
        guard !isGroup, !unmapped.isWildcard else { return false }
        return (!isLoopback || source.isLoopback) && (!isLinkLocal || source.isLinkLocal)
    }
}
