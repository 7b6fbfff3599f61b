// SPDX-License-Identifier: Apache-2.0

import MemberAddresses
import Reactor
import Wire

/// The interfaces behind which link-local IPv6 addresses are.
///
/// Such an address can be dialled only together with its interface, the zone (RFC 4007 §6). Members
/// gossip addresses without zones. This node learns the zone of an address from a user, who gives
/// it to a join or a ping, and from packets and streams that come from there.
struct LinkZones {
    /// Addresses remembered at once; others have the zone `usual`.
    private static let limit = 1_024

    private var zones: [AddressBytes: UInt32] = [:]
    /// The first zone that was learned, for addresses whose own zone is unknown.
    private var usual: UInt32
    /// Grows with every change.
    private(set) var version: UInt64 = 0

    var count: Int { zones.count }

    /// - Parameter bound: the address that the node listens on.
    init(bound: SocketAddress) {
        usual = if case .ipv6(_, _, _, let zone) = bound { zone } else { 0 }
    }

    /// Learns the zone of a peer's address.
    ///
    /// A zone that is known stays: the source of a packet is easily forged, and must not lead this
    /// node away from a member.
    mutating func met(_ peer: SocketAddress) {
        guard case .ipv6(_, _, _, let zone) = peer, zone != 0 else { return }
        let address = Endpoint(peer).address
        guard zones[address] == nil else { return }
        learn(address, zone)
    }

    /// Learns the zone of an address that a user has written; it replaces what was known.
    mutating func given(_ target: SocketAddress) {
        guard case .ipv6(_, _, _, let zone) = target, zone != 0 else { return }
        learn(Endpoint(target).address, zone)
    }

    private mutating func learn(_ address: AddressBytes, _ zone: UInt32) {
        if usual == 0 { usual = zone }
        guard zones.count < Self.limit || zones[address] != nil else { return }
        zones[address] = zone
        version += 1
    }

    /// The address to connect or send to, with its zone if it needs one; `nil` if the endpoint has
    /// no address or no port.
    func socketAddress(of endpoint: Endpoint) -> SocketAddress? {
        let address = endpoint.socketAddress
        guard let address, case .ipv6(let high, let low, let port, _) = address,
            address.isLinkLocal
        else { return address }
        let zone = zones[endpoint.address] ?? usual
        return .ipv6(high: high, low: low, port: port, scope: zone)
    }

    /// The form that users see: `ip:port`, IPv6 in brackets and with its zone.
    func text(of endpoint: Endpoint) -> String {
        socketAddress(of: endpoint)?.description ?? endpoint.text
    }
}
