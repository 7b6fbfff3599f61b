// SPDX-License-Identifier: Apache-2.0

/// The way from one member to another, and that of the answers back.
package struct Link: Hashable, Comparable, Sendable {
    package let from: String
    package let to: String

    package init(from: String, to: String) { (self.from, self.to) = (from, to) }

    package var reversed: Link { Link(from: to, to: from) }
    /// The same value for both directions.
    package var pair: Link { min(self, reversed) }

    package func touches(_ member: String) -> Bool { from == member || to == member }

    package static func < (a: Link, b: Link) -> Bool { (a.from, a.to) < (b.from, b.to) }
}

/// How many of some packets were lost.
package struct PacketTally: Equatable, Sendable {
    package var sent: Int
    package var lost: Int

    package init(sent: Int = 0, lost: Int = 0) { (self.sent, self.lost) = (sent, lost) }

    package var areAllLost: Bool { sent > 0 && lost == sent }

    package static func + (a: Self, b: Self) -> Self {
        Self(sent: a.sent + b.sent, lost: a.lost + b.lost)
    }
}

/// The result of a ping over a new TCP connection.
///
/// The order of the cases is their number between nodes.
package enum ConnectionResult: String, CaseIterable, Sendable {
    /// The tester lacked a descriptor or the like; that says nothing about the link.
    case notTried = "not-tried"
    case answered
    /// The machine, or a firewall, has refused the connection.
    case refused
    case noRoute = "no-route"
    /// No connection was made in time.
    case timedOut = "timed-out"
    /// A connection was made, and no answer came.
    case unanswered
    /// A program answered or closed the connection, but not as the member would.
    case stranger
    /// The answer needs another key.
    case otherKey = "other-key"

    /// Whether a connection was made.
    var isConnected: Bool { [.answered, .unanswered, .stranger, .otherKey].contains(self) }
}

/// How much a link test sends, and for how long.
///
/// A link test consists of ordinary pings, so any member of a cluster can be its target.
package struct LinkTestSize: Equatable, Sendable {
    /// Bytes of the large ping over TCP: more than one jumbo frame.
    package static let bulkBytes: Int = 10_000
    /// The longest time that a link test may take.
    package static let longest: Duration = .seconds(3)

    /// Small pings over UDP.
    package let smallPings: Int
    /// Pings over UDP that fill a packet.
    package let largePings: Int
    /// Segments in which one ping over TCP is sent, to count retransmissions.
    ///
    /// There are more of them than pings, because only one tester sees the loss of one direction.
    package let segments: Int
    /// When missing answers count as lost.
    package let limit: Duration

    /// - Parameters:
    ///   - isThorough: whether this is the second link test of a suspect link.
    ///   - limit: is cut to `longest`.
    package init(isThorough: Bool, limit: Duration) {
        (smallPings, largePings, segments) = isThorough ? (64, 8, 128) : (24, 4, 64)
        self.limit = min(limit, Self.longest)
    }

    /// The time over which the packets are spread.
    ///
    /// It is below the shortest `tcp-timeout` of a profile, after which a member closes a stream.
    package var spread: Duration { min(limit / 4, .milliseconds(500)) }
}

/// What one member has measured when it tried another.
package struct LinkTest: Equatable, Sendable {
    /// Lost packets from which a link counts as lossy; a healthy network loses some, too.
    static let lossThreshold: Int = 5

    package var small = PacketTally()
    package var large = PacketTally()
    /// The shortest round trip of the small pings.
    package var roundTrip: Duration?
    /// Whether any packet came from the target meanwhile.
    package var isHeard: Bool = false
    /// Whether the tester itself stood still for so long that answers may have seemed late.
    package var isStalled: Bool = false
    /// Whether both connections were made only at a later attempt, which chance hardly explains.
    package var connectsLate: Bool = false
    /// The ping that was sent in small segments.
    package var connection: ConnectionResult = .notTried
    /// The segments of that ping; a retransmission counts as lost.
    package var segments = PacketTally()
    /// The shortest round trip that TCP has measured for them.
    package var connectionRoundTrip: Duration?
    /// The ping of `LinkTestSize.bulkBytes`.
    package var bulk: ConnectionResult = .notTried

    package init() {}

    /// The round trip over UDP or over TCP, whichever is longer.
    package var slowerRoundTrip: Duration? {
        [roundTrip, connectionRoundTrip].compactMap(\.self).max()
    }

    /// Whether nothing was lost or late, so that a second link test is not needed.
    func isFlawless(probeTimeout: Duration) -> Bool {
        cause(probeTimeout: probeTimeout) == nil && small.lost + large.lost + segments.lost == 0
    }

    /// What is wrong with the link; `nil` if it works.
    package func cause(probeTimeout: Duration) -> MemberCause? {
        // Late answers look lost, and TCP needs two round trips.
        if let slowerRoundTrip, slowerRoundTrip > probeTimeout { return .slow }
        if small.areAllLost { return causeWithoutUDP }
        if small.lost >= Self.lossThreshold { return .lossy }
        if connection != .notTried, !connection.isConnected, !bulk.isConnected {
            return .tcpBlocked
        }
        if segments.lost >= Self.lossThreshold { return .lossy }
        switch (connection, bulk) {
        case (.answered, .unanswered): return segments.lost > 0 ? .lossy : .blackHole
        case (.answered, .answered), (.notTried, _), (_, .notTried):
            return large.areAllLost ? .blackHole : nil
        // One of two connections was not made, or got stuck on small segments.
        case (.answered, _), (_, .answered), (.unanswered, .timedOut), (.timedOut, _): return .lossy
        default: return segments.lost > 0 ? .lossy : .tcpBlocked
        }
    }

    private var causeWithoutUDP: MemberCause {
        switch bulk == .answered ? .answered : connection {
        case .answered: .udpBlocked
        case .refused: isHeard ? .oneWay : .processEnded
        case .unanswered: .unresponsive
        case .stranger: .wrongAddress
        case .otherKey: .otherKey
        case .timedOut, .noRoute, .notTried: isHeard ? .oneWay : .unreachable
        }
    }

    /// This link test with the packets of an earlier one added.
    func adding(_ earlier: LinkTest) -> LinkTest {
        var sum = self
        sum.small = small + earlier.small
        sum.large = large + earlier.large
        sum.segments = segments + earlier.segments
        return sum
    }
}
