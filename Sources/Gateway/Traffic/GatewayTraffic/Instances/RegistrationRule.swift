// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import MemberAddresses
import Reactor
package import ServiceRouting
import TextForms
import Wire

/// An entry of `--service-register`: a network for all services, or ports for one service.
package struct RegistrationRule: Equatable, Sendable {
    /// `nil` for all services that no rule names.
    package let service: ServiceName?
    private let network: NetworkPrefix
    private let ports: ClosedRange<UInt16>
    /// The addresses as the operator has written them.
    fileprivate let place: String

    /// Reads `10.0.0.0/8`, `shop=127.0.0.1:20000-20999` or `shop=[fd00::/8]:80`.
    package init?(_ text: String) {
        let sides: [String] = text.parts(separatedBy: "=", atMost: 2).map(\.trimmed)
        guard sides.count == 2 else {
            guard let network = NetworkPrefix(cidr: text) else { return nil }
            service = nil
            self.network = network
            ports = 0...UInt16.max
            place = text
            return
        }
        let address = HostPort(typed: sides[1][...])
        guard let service = ServiceName(sides[0]), let network = Self.network(address.host),
            let ports = address.port.flatMap(HostPort.portRange)
        else { return nil }
        self.service = service
        self.network = network
        self.ports = ports
        place = sides[1]
    }

    /// Reads a network or a single address, with IPv6 in brackets.
    private static func network(_ host: String) -> NetworkPrefix? {
        let isIPv6: Bool = host.hasPrefix("[") && host.hasSuffix("]")
        let text: String = isIPv6 ? String(host.dropFirst().dropLast()) : host
        guard text.contains(":") == isIPv6 else { return nil }
        return NetworkPrefix(cidr: text.contains("/") ? text : text + (isIPv6 ? "/128" : "/32"))
    }

    fileprivate func contains(_ address: SocketAddress) -> Bool {
        ports.contains(address.port) && network.contains(Endpoint(address).address)
    }
}

extension [RegistrationRule] {
    /// Whether the service may be registered at every port of a network.
    package func leavePortsOpen(to service: ServiceName) -> Bool {
        rules(for: service).contains { $0.service == nil }
    }

    /// Refuses an address that the rules do not give to the service.
    func check(_ address: SocketAddress, for service: ServiceName) throws(Problem) {
        let rules: [RegistrationRule] = rules(for: service)
        guard !rules.contains(where: { $0.contains(address) }) else { return }
        guard let first = rules.first else {
            throw .notRegistrable("--service-register has no entry for \(service)")
        }
        guard first.service != nil else {
            throw .notRegistrable("\(address.host) is outside --service-register")
        }
        let places: String = rules.map(\.place).joined(separator: ", ")
        throw .notRegistrable(
            "--service-register gives \(service) only \(places), not \(address); use one of those "
                + "(pingctl run --port)"
        )
    }

    /// A service's own rules replace the general ones.
    private func rules(for service: ServiceName) -> [RegistrationRule] {
        let own: [RegistrationRule] = filter { $0.service == service }
        return own.isEmpty ? filter { $0.service == nil } : own
    }
}
