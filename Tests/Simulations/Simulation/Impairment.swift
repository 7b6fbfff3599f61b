// SPDX-License-Identifier: Apache-2.0

/// A fault of the network that treats the packets from some nodes to others by their kind.
package struct Impairment: Equatable, Sendable {
    package enum Traffic: String, CaseIterable, Sendable {
        case udp, tcp, both
        /// The first packet of a TCP connection, as a stateful firewall sees it.
        case newConnections = "new-connections"
    }

    package enum Effect: Equatable, Sendable {
        case drop
        /// Drops, and tells the sender that the port is closed.
        case reject
        case loss(percent: Int)
        case delay(milliseconds: Int)
        /// Drops packets of more than this size.
        case size(bytes: Int)
    }

    package let from: Set<Int>
    package let to: Set<Int>
    package let traffic: Traffic
    package let effect: Effect

    func applies(to kind: PacketKind, from sender: Int, to receiver: Int) -> Bool {
        guard from.contains(sender), to.contains(receiver) else { return false }
        return switch traffic {
        case .udp: kind == .datagram
        case .tcp: kind != .datagram
        case .both: true
        case .newConnections: kind == .opening
        }
    }
}

enum PacketKind {
    case datagram
    /// A SYN.
    case opening
    case segment
}

/// What the impairments do to one packet.
enum PacketFate: Equatable {
    case arrives(after: Duration)
    case lost
    case rejected

    var delay: Duration? { if case .arrives(let delay) = self { delay } else { nil } }
}

/// A model of TCP under impairments: retransmissions with Linux's timeouts, and no windows.
struct ModelledConnection {
    /// Bytes of a full segment, with its headers.
    static let fullSegment: Int = 1_500
    private static let smallSegment: Int = 80

    private let from: Int
    private let to: Int
    private let limit: Duration
    private(set) var elapsed: Duration = .zero
    /// Segments that the dialer has sent again.
    private(set) var retransmissions: Int = 0
    private(set) var roundTrip: Duration?
    private(set) var isRefused: Bool = false

    /// The dialer gives up after `limit`.
    init(from: Int, to: Int, limit: Duration) {
        self.from = from
        self.to = to
        self.limit = limit
    }

    /// Returns whether the handshake has ended in time.
    mutating func open(over network: inout VirtualNetwork) -> Bool {
        var pause = Duration.seconds(1)
        while elapsed < limit {
            let out = network.fate(of: .opening, bytes: Self.smallSegment, from: from, to: to)
            isRefused = out == .rejected
            if isRefused { return false }
            if let there = out.delay,
                let back = network.fate(of: .segment, bytes: Self.smallSegment, from: to, to: from)
                    .delay
            {
                roundTrip = there + back
                elapsed += there + back
                return elapsed < limit
            }
            retransmissions += 1
            elapsed = elapsed + pause
            pause = pause * 2
        }
        return false
    }

    /// Sends a request and its reply, and returns whether that has arrived in time.
    mutating func exchange(
        _ request: [Int],
        reply: Int = smallSegment,
        over network: inout VirtualNetwork
    ) -> Bool {
        for (index, bytes) in request.enumerated() {
            // Later segments reveal a loss at once; that of the last one takes a timeout.
            let isLast = index == request.count - 1
            retransmissions += send(bytes, from: from, to: to, isLast: isLast, &network)
        }
        _ = send(reply, from: to, to: from, isLast: true, &network)
        return elapsed < limit
    }

    /// Returns the number of retransmissions.
    private mutating func send(
        _ bytes: Int,
        from: Int,
        to: Int,
        isLast: Bool,
        _ network: inout VirtualNetwork
    ) -> Int {
        var lost = 0
        var pause = Duration.milliseconds(isLast ? 200 : 20)
        while elapsed < limit {
            let size = min(bytes, Self.fullSegment)
            if let delay = network.fate(of: .segment, bytes: size, from: from, to: to).delay {
                if isLast { elapsed += delay }
                break
            }
            lost += 1
            elapsed = elapsed + pause
            pause = max(pause * 2, .milliseconds(200))
        }
        return lost
    }
}
