// SPDX-License-Identifier: Apache-2.0

package import HTTPClient
import Reactor
package import ServiceRouting
package import TLS

/// One service of this node (`--service`).
package struct ServiceDefinition: Equatable, Sendable {
    package let name: ServiceName
    package let address: UpstreamAddress
    /// False for `tcp://`, to which the proxy does not relay.
    package let speaksHTTP: Bool
    /// The path that a check asks for; `nil` if a check only connects.
    package var checkPath: String?

    package init(_ name: ServiceName, at address: UpstreamAddress, speaksHTTP: Bool = true) {
        self.name = name
        self.address = address
        self.speaksHTTP = speaksHTTP
    }

    /// What the node announces; `gossipHost` is its own IP address, if that is known.
    func offer(_ state: ServiceState, since: Int64, gossipHost: String?) -> ServiceOffer {
        ServiceOffer(
            name,
            scheme: !speaksHTTP ? .tcp : address.isSecure ? .https : .http,
            endpoint: endpoint(gossipHost: gossipHost),
            state: state,
            sinceUnixSeconds: since
        )
    }

    /// An application on loopback is reached only by a cluster on loopback.
    private func endpoint(gossipHost: String?) -> ServiceOffer.Endpoint? {
        guard let (given, port) = address.server, !given.contains("%") else { return nil }
        let host = given.lowercased() == "localhost" ? "127.0.0.1" : given
        let literal = SocketAddress(literal: host, port: port)
        if literal?.isWildcard == true || host == gossipHost {
            return ServiceOffer.Endpoint(port: port)
        }
        let gossip = gossipHost.flatMap { SocketAddress(literal: $0, port: 0) }
        guard literal?.isLoopback != true || gossip?.isLoopback == true else { return nil }
        return ServiceOffer.Endpoint(host: host, port: port)
    }
}

/// The services of this node, and how they are checked.
package struct ServiceSettings: Sendable {
    package var definitions: [ServiceDefinition] = []
    /// The time between two checks.
    package var interval: Duration = .seconds(1)
    /// The IP address that the node advertises; `nil` if the system chooses it.
    package var gossipHost: String?
    /// Who vouches for applications that speak TLS.
    package var trust: ServerTrust?

    package init() {}

    /// The tag before the first check; the room that it needs never changes.
    package var initialTag: ServiceSummary? {
        let now = WallClock.microseconds / 1_000_000
        return ServiceSummary(
            of: definitions.map { $0.offer(.starting, since: now, gossipHost: gossipHost) }
        )
    }
}
