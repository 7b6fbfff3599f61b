// SPDX-License-Identifier: Apache-2.0

package import Reactor
package import Wire

/// Converts between the addresses in messages and those of sockets.
///
/// `Memberlist` and `Inspection` use these conversions.
extension Endpoint {
    /// The source of a packet or a connection, IPv4 in four bytes.
    package init(_ address: SocketAddress) {
        switch address.unmapped {
        case .ipv4(let number, let port):
            self.init(
                address: AddressBytes(
                    UInt8(truncatingIfNeeded: number >> 24),
                    UInt8(truncatingIfNeeded: number >> 16),
                    UInt8(truncatingIfNeeded: number >> 8),
                    UInt8(truncatingIfNeeded: number)
                ),
                port: port
            )
        case .ipv6(let high, let low, let port, _):
            self.init(address: AddressBytes(ipv6High: high, low: low), port: port)
        case .unix:
            self.init(address: .none, port: 0)
        }
    }

    /// The address to connect or send to; `nil` if the address or the port is missing.
    ///
    /// An IPv4-mapped address becomes IPv4 (protocol §4).
    package var socketAddress: SocketAddress? {
        guard isUsable else { return nil }
        let plain = address.unmapped
        if let number = plain.ipv4 { return .ipv4(address: number, port: port) }
        guard let (high, low) = plain.ipv6Halves else { return nil }
        return .ipv6(high: high, low: low, port: port, scope: 0)
    }

    /// The form that users see: `ip:port`, IPv6 in brackets.
    package var text: String { socketAddress?.description ?? ":\(port)" }
}

extension NetworkPrefix {
    /// Parses `10.0.0.0/8` or `fd00::/8`; returns `nil` for any other text.
    ///
    /// Bits after the prefix are ignored, as in `10.1.2.3/8` (RFC 4632 §3.1). A mapped IPv4 address
    /// is refused: members' addresses count as IPv4 (protocol §15.4), so it would never match.
    package init?(cidr text: String) {
        guard let slash = text.firstIndex(of: "/") else { return nil }
        let digits = text[text.index(after: slash)...]
        guard (1...3).contains(digits.utf8.count),
            digits.utf8.allSatisfy({ UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }),
            let bits = Int(digits),
            let address = SocketAddress(literal: String(text[..<slash]), port: 0),
            address == address.unmapped
        else { return nil }
        self.init(address: Endpoint(address).address, bits: bits)
    }
}
