// SPDX-License-Identifier: Apache-2.0

import MemberAddresses
package import Reactor
package import TLS
package import Wire
package import WireSecurity

/// How members are asked, and within which limits.
package struct LookSettings: Sendable {
    /// Most bytes of one answer, on the wire and decompressed.
    package static let answerBytes: Int = 20 << 20
    /// Most members in one answer.
    package static let tableMembers: Int = 1 << 16

    /// `nil`: guessed at the first member that takes a connection.
    package var transport: GossipTransport?
    /// The first key encrypts, and all decrypt; empty for a cluster without encryption.
    package var keyring = Keyring()
    /// At most 255 bytes; empty for a cluster without a label.
    package var label: [UInt8] = []
    /// Turns TLS on, which only dskit and Alertmanager speak.
    package var trust: ServerTrust?
    /// The name that members' certificates must have; `nil`: the IP address that is dialled.
    package var serverName: String?
    /// The time for one look, from dialling to the last byte.
    package var timeout: Duration = .seconds(5)
    /// Only addresses within these networks are asked; empty: any.
    package var allowedNetworks: [NetworkPrefix] = []
    /// The time of day in milliseconds since 1970, with which views are stamped.
    package var clock: @Sendable () -> Int64 = { UnixTime.now.milliseconds }

    package init() {}

    package func allows(_ address: SocketAddress) -> Bool {
        allowedNetworks.isEmpty
            || allowedNetworks.contains { $0.contains(Endpoint(address).address) }
    }

    /// The transports to try at an address, in this order.
    ///
    /// With TLS there is one guess: Alertmanager would take dskit's request for the length of a
    /// frame of gigabytes, which it does not bound.
    package func guesses(at address: SocketAddress) -> [GossipTransport] {
        if let transport { return [transport] }
        if trust != nil {
            return [address.port == ClusterKind.usualPort ? .dskit : .alertmanagerTLS]
        }
        return keyring.isEmpty ? [.plain, .dskit] : [.plain]
    }

    var encryption: Encryption? { KeyringCipher(keyring).map { Encryption($0) } }
}

/// What carries memberlist's messages (docs/internals/other-transports.md).
package enum GossipTransport: String, CaseIterable, Sendable {
    /// memberlist's own: UDP and TCP.
    case plain
    /// TCP only, with or without TLS.
    case dskit
    /// Frames within TLS.
    case alertmanagerTLS = "alertmanager-tls"

    /// The pieces that begin a stream with this request; each needs a TLS record of its own.
    package func opening(_ request: [UInt8]) -> [[UInt8]] {
        switch self {
        case .plain: [request]
        case .dskit: [[2] + request]
        case .alertmanagerTLS: [[8, 0, 0, 0, 0x0A, 6] + Array("v0.1.0".utf8), request]
        }
    }
}

/// The programs that a user can name, so that the transport need not be guessed.
package enum ClusterKind: String, CaseIterable, Sendable {
    case memberlist, serf, consul, nomad, alertmanager
    case dskit, loki, mimir, tempo, pyroscope, cortex

    /// The gossip port of memberlist, Serf and dskit.
    package static let usualPort: UInt16 = 7_946

    package var defaultPort: UInt16 {
        switch self {
        case .consul: 8_301
        case .nomad: 4_648
        case .alertmanager: 9_094
        default: Self.usualPort
        }
    }

    /// `nil` if the program does not gossip over TLS.
    package func transport(withTLS: Bool) -> GossipTransport? {
        switch self {
        case .memberlist, .serf, .consul, .nomad: withTLS ? nil : .plain
        case .alertmanager: withTLS ? .alertmanagerTLS : .plain
        case .dskit, .loki, .mimir, .tempo, .pyroscope, .cortex: .dskit
        }
    }
}
