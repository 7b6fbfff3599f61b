// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
import GatewayRequests
package import HTTPClient
import Reactor
package import ServiceRouting
package import TLS
import TextForms

/// The instances of this node's settings, and the addresses that clients may register.
package struct ServiceSettings: Sendable {
    package var definitions: [InstanceDefinition] = []
    /// The application of `/proxy/NAME`, which is not announced.
    package var upstream: UpstreamAddress?
    /// The members that may reach a service; without a rule, all reach HTTP and none TCP.
    package var rules: [ServiceName: MemberRule] = [:]
    /// The entries of `--service-register`.
    package var registrable: [RegistrationRule] = []
    /// The options that the settings give to all instances, also to registered ones.
    package var defaults: [InstanceOption: String] = [:]
    /// The node's own listeners as `host:port`, which no registration may name.
    package var listeners: [String] = []
    /// Open requests and connections of each service.
    package var streams: Int = StreamLimit.standard
    /// The IP address that the node advertises; `nil` if the system chooses it.
    package var gossipHost: String?
    /// The IP address at which the members know the running node.
    package var memberHost: String?
    /// The CAs of applications that speak TLS.
    package var trust: ServerTrust?

    package init() {}

    /// What the node announces before the first check.
    private var initialOffers: [ServiceOffer] {
        let now: Int64 = UnixTime.now.seconds
        let groups: [ServiceName: [InstanceDefinition]] = Dictionary(
            grouping: definitions,
            by: \.name
        )
        return definitions.map {
            $0.offer(
                .starting,
                since: now,
                isAlone: groups[$0.name]?.count == 1,
                gossipHost: gossipHost
            )
        }
    }

    /// The tag before the first check; the room that it needs never changes.
    package var initialTag: ServiceSummary? { ServiceSummary(of: initialOffers) }

    /// Where connections to an IP address go: the wildcard stands for the member's own address.
    ///
    /// Behind a NAT the machine lacks that address, and loopback takes its place.
    func destination(of address: UpstreamAddress) -> SocketAddress? {
        guard let literal = address.literal?.unmapped, address.server != nil else { return nil }
        guard literal.isWildcard else { return literal }
        let isOwn: Bool =
            memberHost.flatMap { SocketAddress(literal: $0, port: 0) }?.isOfThisMachine == true
        let loopback: String = literal.host.contains(":") ? "::1" : "127.0.0.1"
        return SocketAddress(literal: isOwn ? memberHost ?? loopback : loopback, port: literal.port)
    }

    /// Refuses a registration that would let a client reach more than the operator has allowed.
    func checkRegistration(of definition: InstanceDefinition) throws(Problem) {
        if let folder = definition.folder {
            return try registrable.check(folder: folder, for: definition.name)
        }
        for address in definition.addresses {
            // A name could resolve to another address after this check.
            guard let destination = destination(of: address) else {
                throw .notRegistrable("\(address) is not an IP address within --service-register")
            }
            try registrable.check(destination, for: definition.name)
            guard !listeners.contains(where: { Self.isListening($0, at: destination) }) else {
                throw .notRegistrable("\(destination) is a listener of this node")
            }
        }
    }

    /// An instance of the forward's own service that is at its address, and would make a loop.
    package func instance(at forward: Forward) -> InstanceDefinition? {
        definitions.first { definition in
            guard definition.name == forward.service, let (host, port) = definition.address.server
            else { return false }
            let literal: String = host.lowercased() == "localhost" ? "127.0.0.1" : host
            return destination(of: .tcp(host: literal, port: port))
                .map { Self.isListening("\(forward.address)", at: $0) } == true
        }
    }

    private static func isListening(_ listener: String, at destination: SocketAddress) -> Bool {
        guard listener.hasSuffix(":\(destination.port)") else { return false }
        let host: Substring = HostPort(authority: listener).host.trimmed { $0 == "[" || $0 == "]" }
        guard let bound = SocketAddress(literal: String(host), port: destination.port) else {
            return false
        }
        guard bound.isWildcard else { return bound.unmapped == destination }
        return SocketAddress(literal: destination.host, port: 0)?.isOfThisMachine != false
    }
}
