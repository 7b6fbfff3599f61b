// SPDX-License-Identifier: Apache-2.0

import MemberAddresses
import Reactor
import TestSupport
import Testing
import Wire

@testable import Memberlist

@Suite(.scoped) struct AdvertisedAddressTests {
    @Test(arguments: [
        ("10.1.2.3", true), ("172.16.0.1", true), ("172.32.0.1", false), ("192.168.9.9", true),
        ("100.64.0.1", true), ("100.128.0.1", false), ("169.254.1.1", true), ("8.8.8.8", false),
        ("fd00::1", true), ("fc00::1", true), ("2001:db8::1", false), ("::ffff:10.0.0.1", true),
    ])
    func `an address is private or not`(text: String, isPrivate: Bool) throws {
        let address = try #require(SocketAddress(literal: text, port: 0))
        #expect(AdvertisedAddress.isPrivate(address) == isPrivate)
    }

    @Test func `what was set is advertised as it is, IPv4 in four bytes`() throws {
        let bound = try #require(SocketAddress(literal: "127.0.0.1", port: 7_946))
        let four = try AdvertisedAddress.choose(configured: "192.0.2.7", bound: bound)
        #expect(four.bytes == [192, 0, 2, 7])
        let six = try AdvertisedAddress.choose(configured: "2001:db8::7", bound: bound)
        #expect(six.count == 16)
        let own = try AdvertisedAddress.choose(configured: nil, bound: bound)
        #expect(own.bytes == [127, 0, 0, 1])
    }

    @Test(arguments: ["0.0.0.0", "::", "localhost", "10.0.0.1:7946", ""])
    func `what is no address cannot be advertised`(text: String) throws {
        let bound = try #require(SocketAddress(literal: "127.0.0.1", port: 7_946))
        #expect(throws: NodeStartError.invalidAdvertiseAddress(text)) {
            _ = try AdvertisedAddress.choose(configured: text, bound: bound)
        }
    }

    // MARK: On a machine with several addresses

    private struct Case {
        var addresses: [(text: String, interface: UInt32, isBridge: Bool)]
        /// The interface of each default route, and the address that it sends from.
        var routes: [(interface: UInt32, source: String)] = []
        var advertised: String?
    }

    private static let cases: [String: Case] = [
        "the default route's, not that of a bridge of containers": Case(
            addresses: [("172.17.0.1", 2, true), ("192.168.7.20", 3, false)],
            routes: [(3, "192.168.7.20")],
            advertised: "192.168.7.20"
        ),
        "a bridge's, if that has the default route": Case(
            addresses: [("10.0.0.5", 2, false), ("192.168.7.20", 3, true)],
            routes: [(3, "192.168.7.20")],
            advertised: "192.168.7.20"
        ),
        "another interface's, if the default route's address is public": Case(
            addresses: [
                ("203.0.113.5", 2, false), ("172.17.0.1", 3, true), ("10.0.0.5", 4, false),
            ],
            routes: [(2, "203.0.113.5")],
            advertised: "10.0.0.5"
        ),
        "the one of two on an interface that packets come from": Case(
            addresses: [("10.0.0.5", 2, false), ("192.168.7.20", 2, false)],
            routes: [(2, "192.168.7.20")],
            advertised: "192.168.7.20"
        ),
        "IPv4 before IPv6": Case(
            addresses: [("fd00::20", 2, false), ("192.168.7.20", 2, false)],
            routes: [(2, "fd00::20"), (2, "192.168.7.20")],
            advertised: "192.168.7.20"
        ),
        "IPv6 before the IPv4 of a bridge": Case(
            addresses: [("172.17.0.1", 3, true), ("fd00::20", 2, false), ("fe80::1", 2, false)],
            routes: [(2, "fd00::20")],
            advertised: "fd00::20"
        ),
        "the oldest IPv6 address, for the newer ones expire": Case(
            addresses: [("fd00::bad", 2, false), ("fd00::20", 2, false)],
            routes: [(2, "fd00::bad")],
            advertised: "fd00::20"
        ),
        "one from a server rather than one that a machine gave itself": Case(
            addresses: [("169.254.9.9", 2, false), ("10.0.0.5", 3, false)],
            advertised: "10.0.0.5"
        ),
        "a bridge's, if there is no other": Case(
            addresses: [("172.17.0.1", 3, true)],
            advertised: "172.17.0.1"
        ),
        "none, if all are public": Case(
            addresses: [("203.0.113.5", 2, false), ("2001:db8::5", 2, false)],
            routes: [(2, "203.0.113.5")]
        ),
        "none, if there is none": Case(addresses: []),
    ]

    @Test(arguments: cases.keys.sorted())
    func `of a machine's private addresses one is advertised`(which: String) throws {
        let machine = try #require(Self.cases[which])
        let addresses = try machine.addresses.map { text, interface, isBridge in
            let address = try #require(SocketAddress(literal: text, port: 0))
            return InterfaceAddress(address, interface: interface, isBridge: isBridge)
        }
        let routes = try machine.routes.map { interface, source in
            let source = try #require(SocketAddress(literal: source, port: 0))
            return DefaultRoute(interface: interface, source: source)
        }
        let found = AdvertisedAddress.reachable(among: addresses, by: routes)
        #expect(found?.host == machine.advertised, "\(which)")
    }
}

/// Members gossip link-local addresses without the interface, which a socket needs.
@Suite(.scoped) struct LinkZoneTests {
    private func address(_ text: String, zone: UInt32 = 0) throws -> SocketAddress {
        let plain = try #require(SocketAddress(literal: text, port: 7_946))
        guard case .ipv6(let high, let low, let port, _) = plain else { return plain }
        return .ipv6(high: high, low: low, port: port, scope: zone)
    }

    private func zone(of text: String, in zones: LinkZones) throws -> UInt32? {
        let endpoint = Endpoint(try address(text))
        guard case .ipv6(_, _, _, let zone)? = zones.socketAddress(of: endpoint) else { return nil }
        return zone
    }

    @Test func `a link-local address is dialled on the link where it was met`() throws {
        var zones = LinkZones(bound: try address("::"))
        #expect(try zone(of: "fe80::1", in: zones) == 0)
        zones.met(try address("fe80::1", zone: 7))
        zones.given(try address("fe80::2", zone: 8))
        #expect(try zone(of: "fe80::1", in: zones) == 7)
        #expect(try zone(of: "fe80::2", in: zones) == 8)
        // A member that others told of lives on the link that is known.
        #expect(try zone(of: "fe80::3", in: zones) == 7)
        #expect(try zone(of: "fd00::1", in: zones) == 0)
        #expect(try zone(of: "10.0.0.1", in: zones) == nil)
    }

    @Test func `a forged source does not move an address to another link, a user does`() throws {
        var zones = LinkZones(bound: try address("fe80::9", zone: 5))
        #expect(try zone(of: "fe80::1", in: zones) == 5)
        zones.met(try address("fe80::1", zone: 7))
        zones.met(try address("fe80::1", zone: 8))
        #expect(try zone(of: "fe80::1", in: zones) == 7)
        zones.given(try address("fe80::1", zone: 8))
        #expect(try zone(of: "fe80::1", in: zones) == 8)
    }

    @Test func `a flood of sources is not remembered`() throws {
        var zones = LinkZones(bound: try address("::"))
        zones.met(try address("fe80::1", zone: 7))
        for number in 2..<100_000 as Range<UInt64> {
            zones.met(.ipv6(high: 0xFE80 << 48, low: number, port: 1, scope: 8))
        }
        #expect(zones.count == 1_024)
        #expect(try zone(of: "fe80::1", in: zones) == 7)
    }

    @Test func `a member's address is shown so that it can be joined`() async throws {
        let loopback = try #require(SocketAddress(literal: "fe80::1%lo", port: 7_946))
        #expect("\(loopback)" == "[fe80::1%lo]:7946")
        var zones = LinkZones(bound: try address("::"))
        zones.met(loopback)
        let text = zones.text(of: Endpoint(loopback))
        #expect(try JoinAddress(text, defaultPort: 1).literal == loopback)
    }

    @Test func `a link-local address without its interface is refused with a hint`() async throws {
        let node = try await Cluster.node("node")
        let report = await node.join(["[fe80::1]:7946"])
        #expect(
            report.failures.map(\.reason) == [
                "a link-local address needs its interface: write fe80::1%eth0"
            ]
        )
    }
}
