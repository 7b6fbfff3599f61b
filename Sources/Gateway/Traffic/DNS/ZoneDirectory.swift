// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The names of a cluster at one moment, without the domain: its members and its services.
///
/// `GatewayTraffic/DNS` fills it, and `ClusterZone` answers from it.
package struct ZoneDirectory: Sendable {
    /// A healthy instance of a service that other machines can reach.
    package struct Instance: Equatable, Sendable {
        package enum Host: Equatable, Sendable {
            /// 4 bytes of IPv4, or 16 bytes of IPv6.
            case address([UInt8])
            /// A name that other servers resolve.
            case name(DNSName)
        }

        package let member: String
        package let host: Host
        package let port: UInt16
        /// At least 1.
        package let weight: Int

        package init(member: String, host: Host, port: UInt16, weight: Int = 100) {
            self.member = member
            self.host = host
            self.port = port
            self.weight = weight
        }
    }

    /// What is known of a service.
    package struct Listing: Sendable {
        let instances: [Instance]
        /// False if instances may be missing, so that an empty answer would claim too much.
        let isComplete: Bool

        package init(_ instances: [Instance], isComplete: Bool = true) {
            self.instances = instances
            self.isComplete = isComplete
        }
    }

    /// Finds a service by a label in lower case; `nil` if no member has it.
    package typealias Services = @Sendable (_ name: String) -> Listing?

    /// What a name stands for.
    enum Entry {
        case missing
        /// A name without addresses, such as `node`, has only other names below it (RFC 8020).
        case addresses([[UInt8]])
        case service(Listing)
    }

    private typealias Labels = [[UInt8]]

    private static let node: [UInt8] = Array("node".utf8)
    private static let service: [UInt8] = Array("service".utf8)
    private static let address: [UInt8] = Array("addr".utf8)
    private static let tcp: [UInt8] = Array("_tcp".utf8)

    /// By their names in lower case; members whose names differ only in case share an entry.
    private var members: [Labels: [[UInt8]]] = [:]
    private let services: Services
    /// The address at which this server is asked.
    let server: [UInt8]
    /// False if members may be missing, so that no name is known not to exist.
    package var isComplete: Bool = true

    package init(server: [UInt8], services: @escaping Services) {
        self.server = server
        self.services = services
        for label in [Self.node, Self.service, Self.address] { members[[label]] = [] }
        members[[]] = []
        members[[Self.tcp, Self.service]] = []
    }

    /// Adds `NAME.node`; a member whose name is no host name gets no entry.
    package mutating func add(member: String, at address: [UInt8]) {
        guard let labels = Self.labels(ofMember: member) else { return }
        if members[labels]?.contains(address) != true {
            members[labels, default: []].append(address)
        }
        for start in 1..<labels.count where members[Array(labels[start...])] == nil {
            members[Array(labels[start...])] = []
        }
    }

    /// The name in `NAME.service` or `_NAME._tcp.service` (RFC 2782).
    private static func serviceName(in labels: Labels) -> String? {
        guard labels.last == service else { return nil }
        if labels.count == 2 { return String(decoding: labels[0], as: UTF8.self) }
        guard labels.count == 3, labels[1] == tcp, labels[0].first == tcp.first else { return nil }
        return String(decoding: labels[0].dropFirst(), as: UTF8.self)
    }

    /// Looks up the labels before the domain, in lower case.
    subscript(labels: [[UInt8]]) -> Entry {
        if let addresses = members[labels] { return .addresses(addresses) }
        if let listing = Self.serviceName(in: labels).flatMap(services) { return .service(listing) }
        guard labels.count == 2, labels[1] == Self.address,
            let address = Self.address(inDigits: labels[0])
        else { return .missing }
        return .addresses([address])
    }

    /// A name in `domain` that has this address alone: that of the member, or `HEX.addr`.
    func name(of address: [UInt8], at member: String, in domain: DNSName) -> DNSName? {
        if let labels = Self.labels(ofMember: member), members[labels] == [address],
            let name = DNSName(labels: labels).appending(domain)
        {
            return name
        }
        return name(of: address, in: domain)
    }

    func name(of address: [UInt8], in domain: DNSName) -> DNSName? {
        DNSName(labels: [Array(address.hexadecimal.utf8), Self.address]).appending(domain)
    }

    private static func labels(ofMember name: String) -> Labels? {
        DNSName(host: name).map { $0.labels + [node] }
    }

    private static func address(inDigits label: [UInt8]) -> [UInt8]? {
        guard label.count == 8 || label.count == 32 else { return nil }
        let digits = label.compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == label.count else { return nil }
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] << 4 | digits[$0 + 1])
        }
    }
}
