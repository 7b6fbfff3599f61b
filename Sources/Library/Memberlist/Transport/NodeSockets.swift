// SPDX-License-Identifier: Apache-2.0

import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// The sockets of a node for packets and streams, on one port number (protocol §15.1), and the
/// address that it advertises.
struct NodeSockets {
    let packets: DatagramSocket
    let acceptor: Acceptor
    let advertised: Endpoint

    /// How often to try, if the settings leave the port to the system.
    ///
    /// The stream socket chooses a port, and another program may use the same number for packets.
    private static let attempts = 10

    init(_ settings: NodeSettings) throws(NodeStartError) {
        guard
            let wanted = SocketAddress(literal: settings.bindAddress, port: settings.bindPort)
        else { throw .invalidBindAddress(settings.bindAddress) }
        let address = try AdvertisedAddress.choose(
            configured: settings.advertiseAddress,
            bound: wanted,
            mayBePublic: !settings.keys.isEmpty && settings.verifyIncoming
        )
        (packets, acceptor) = try Self.bindBoth(Self.listener(wanted, reaching: address), settings)
        guard settings.membershipSettings.allows(address) else {
            let endpoint = Endpoint(address: address, port: packets.address.port)
            throw .advertisedAddressNotAllowed(endpoint.text)
        }
        advertised = Endpoint(
            address: address,
            port: settings.advertisePort ?? packets.address.port
        )
    }

    /// The address to listen on, so that other members reach `advertised`.
    ///
    /// `0.0.0.0` is every interface by IPv4. It becomes `::`, which is every interface by both
    /// families, if the others are told an IPv6 address.
    private static func listener(
        _ wanted: SocketAddress,
        reaching advertised: AddressBytes
    ) -> SocketAddress {
        guard case .ipv4(0, let port) = wanted, advertised.unmapped.ipv4 == nil else {
            return wanted
        }
        return .ipv6(high: 0, low: 0, port: port, scope: 0)
    }

    private static func bindBoth(
        _ wanted: SocketAddress,
        _ settings: NodeSettings
    ) throws(NodeStartError) -> (DatagramSocket, Acceptor) {
        var attempt = 1
        while true {
            do throws(Errno) {
                let acceptor = Acceptor(try ListeningSocket.bind(to: wanted))
                var sameNumber = wanted
                sameNumber.port = acceptor.address.port
                let packets = try DatagramSocket(
                    bindingTo: sameNumber,
                    receiveBufferBytes: settings.receiveBufferBytes,
                    sendBufferBytes: settings.sendBufferBytes
                )
                return (packets, acceptor)
            } catch {
                if error == .familyNotSupported, case .ipv6(0, 0, let port, _) = wanted {
                    // The kernel has no IPv6, so IPv4 is every interface.
                    return try bindBoth(.ipv4(address: 0, port: port), settings)
                }
                guard wanted.port == 0, error == .addressInUse, attempt < attempts else {
                    throw startError(error, wanted)
                }
                attempt += 1
            }
        }
    }

    private static func startError(_ error: Errno, _ wanted: SocketAddress) -> NodeStartError {
        switch error {
        case .addressInUse: .addressInUse("\(wanted)")
        case .permissionDenied: .permissionDenied("\(wanted)")
        case .addressNotAvailable: .addressNotAvailable("\(wanted)")
        default: .system(operation: "bind \(wanted)", errno: error.code)
        }
    }
}

/// Chooses the address that a node advertises (protocol §15.1).
enum AdvertisedAddress {
    /// Returns the address in the form in which it is gossiped.
    ///
    /// - A configured address is used as it is, IPv4 in four bytes.
    /// - A node that listens on every interface uses a private address of this machine, in the
    ///   16-byte mapped form that memberlist uses for detected addresses.
    ///   With `mayBePublic`, the source of the default route is used if no private address
    ///   reaches other machines.
    /// - Any other node uses the address that it listens on.
    static func choose(
        configured: String?,
        bound: SocketAddress,
        mayBePublic: Bool = false
    ) throws(NodeStartError) -> AddressBytes {
        if let configured {
            guard let address = SocketAddress(literal: configured, port: 0), !address.isWildcard
            else { throw .invalidAdvertiseAddress(configured) }
            return Endpoint(address).address
        }
        guard bound.isWildcard else { return Endpoint(bound).address }
        let routes: [DefaultRoute] = DefaultRoute.all()
        guard
            let found = reachable(among: InterfaceAddress.all(), by: routes, orPublic: mayBePublic)
        else { throw .noPrivateAddress }
        if case .ipv6(let high, let low, _, _) = found.mapped {
            return AddressBytes(ipv6High: high, low: low)
        }
        return Endpoint(found).address
    }

    /// The private address under which other machines most likely reach this one.
    ///
    /// IPv4 comes before IPv6, and the interface with the default route before others. The address
    /// of a bridge without a default route is the last resort: container runtimes give the bridges
    /// of all machines the same address.
    static func reachable(
        among addresses: [InterfaceAddress],
        by routes: [DefaultRoute],
        orPublic mayBePublic: Bool = false
    ) -> SocketAddress? {
        let best: InterfaceAddress? = addresses.enumerated()
            .filter { isPrivate($0.element.address) }
            .min { rank($0.element, $0.offset, routes) < rank($1.element, $1.offset, routes) }?
            .element
        let isLocal: Bool =
            best.map { best in
                best.isBridge && !routes.contains { $0.interface == best.interface }
            } ?? true
        return (mayBePublic && isLocal ? routes.first?.source : nil) ?? best?.address
    }

    /// The place of an address in the order of preference: the lowest is advertised.
    private static func rank(
        _ candidate: InterfaceAddress,
        _ position: Int,
        _ routes: [DefaultRoute]
    ) -> (Int, Int, Int, Int, Int, Int) {
        let isOnRoute = routes.contains { $0.interface == candidate.interface }
        let isIPv6 = if case .ipv6 = candidate.address { true } else { false }
        let isSource = !isIPv6 && routes.contains { $0.source == candidate.address }
        return (
            candidate.isBridge && !isOnRoute ? 1 : 0,
            candidate.address.isLinkLocal ? 1 : 0,
            isIPv6 ? 1 : 0,
            isOnRoute ? 0 : 1,
            isSource ? 0 : 1,
            // The kernel lists the newest IPv6 address first. Temporary ones (RFC 8981) are newer
            // than the lasting one, and expire after some days.
            isIPv6 ? -position : position
        )
    }

    /// See `SocketAddress.isPrivate`.
    static func isPrivate(_ address: SocketAddress) -> Bool { address.isPrivate }
}

extension NodeSockets {
    /// Warns if the address that this node has found out is that of a bridge without a way to other
    /// machines.
    ///
    /// That is so if the machine has no other private address, or does not have it yet.
    func warnOfBridge(_ settings: NodeSettings, in logger: Logger) {
        guard settings.advertiseAddress == nil, packets.address.isWildcard,
            var host = advertised.socketAddress
        else { return }
        host.port = 0
        let own = InterfaceAddress.all().first { $0.address == host }
        guard let own, own.isBridge,
            !DefaultRoute.all().contains(where: { $0.interface == own.interface })
        else { return }
        logger.warning(
            "the advertised address belongs to a bridge; other machines may not reach it",
            metadata: ["address": "\(advertised.text)"]
        )
    }
}
