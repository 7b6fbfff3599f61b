// SPDX-License-Identifier: Apache-2.0

/// What one member has measured when it tested its link to another, in `GET /doctor`.
package struct LinkBody: APIBody {
    /// Some packets, and how many of them were lost.
    package struct Packets: APIBody {
        package var sent: Int
        package var lost: Int

        package init(sent: Int, lost: Int) { (self.sent, self.lost) = (sent, lost) }
    }

    package var from: String
    package var to: String
    /// `ok`, `unknown`, or the code of a finding.
    package var state: String
    /// The shortest round trip, over UDP or TCP, whichever is slower.
    package var roundTripMilliseconds: Double?
    package var smallPings: Packets
    package var largePings: Packets
    /// The segments of the ping over TCP.
    package var segments: Packets
    /// The result of that ping.
    package var connection: String
    /// The result of a large ping over TCP.
    package var bulk: String

    package init(
        from: String,
        to: String,
        state: String,
        roundTripMilliseconds: Double?,
        smallPings: Packets,
        largePings: Packets,
        segments: Packets,
        connection: String,
        bulk: String
    ) {
        self.from = from
        self.to = to
        self.state = state
        self.roundTripMilliseconds = roundTripMilliseconds
        self.smallPings = smallPings
        self.largePings = largePings
        self.segments = segments
        self.connection = connection
        self.bulk = bulk
    }
}
