// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import LinkDiagnosis
import TextForms

/// What was measured on one or more links, for the sentences of a finding.
package struct LinkStatistics: Sendable {
    private var pings = PacketTally()
    private var segments = PacketTally()
    /// Whether the pings are one node's latest probes, and not those of link tests.
    private var areProbes: Bool = false
    private var roundTrip: Duration?
    private var probeTimeout: Duration?
    private var losesLargePackets: Bool = false
    private var losesLargeSegments: Bool = false
    private var restarts: Int = 0
    private var outages: Int = 0
    /// How long the fault has lasted.
    private var age: Duration?

    package init() {}

    package init(_ record: LinkRecord, since: Instant?, probeTimeout: Duration, at now: Instant) {
        pings = record.tally
        areProbes = true
        roundTrip = record.roundTrip
        self.probeTimeout = probeTimeout
        restarts = record.restarts.count(at: now)
        outages = record.interruptions(at: now)
        age = since.map { now - $0 }
    }

    package init(_ linkTests: [LinkTest], probeTimeout: Duration) {
        self.probeTimeout = probeTimeout
        pings = linkTests.reduce(pings) { $0 + $1.small }
        segments = linkTests.reduce(segments) { $0 + $1.segments }
        roundTrip = linkTests.compactMap(\.slowerRoundTrip).max()
        losesLargePackets = linkTests.contains { $0.large.areAllLost }
        losesLargeSegments = linkTests.contains { $0.bulk == .unanswered }
    }

    /// Describes a fault without naming a member; begins in lower case, and has no full stop.
    package func words(for cause: MemberCause) -> String {
        let time = age.map { " in \(roughly($0))" } ?? ""
        switch cause {
        case .lossy: return loss
        case .slow:
            guard let roundTrip, let probeTimeout else { return "responses come late" }
            return "responses take \(roughly(roundTrip)), and probe-timeout is "
                + roughly(probeTimeout)
        case .blackHole:
            let only =
                losesLargePackets == losesLargeSegments
                ? "" : losesLargePackets ? " over UDP" : " over TCP"
            return "small packets arrive, but large ones vanish\(only)"
        case .flapping:
            guard outages > 0 else { return "the connection failed, and worked a moment later" }
            return "the connection was interrupted \(outages) times\(time)"
        case .crashLoop: return "it restarted \(restarts) times\(time), without leaving"
        case .stuck: return "no message was confirmed\(time)"
        case .udpBlocked: return "TCP gets through, but UDP does not"
        case .tcpBlocked: return "UDP gets through, but new TCP connections fail"
        case .oneWay: return "packets arrive in one direction only"
        case .processEnded: return "connections are refused"
        case .unresponsive: return "connections are accepted, but get no response"
        case .otherKey: return "the keys differ"
        case .otherLabel: return "the labels differ"
        case .wrongAddress:
            return "connections are closed or get a wrong response, as with another label"
        case .notJoined: return "pings succeed, but the members do not know each other"
        case .unreachable, .nameClaimed, .selfImpaired, .reportedByOthers, .notReturned,
            .unexplained:
            return "nothing gets through"
        }
    }

    private var loss: String {
        if areProbes {
            return
                "\(pings.lost) of the last \(pings.sent) pings got no response; packets are lost, "
                + "or a block has just begun"
        }
        if pings.lost * 50 > pings.sent {
            return "\(Self.share(of: pings)) of the pings get no response"
        }
        guard segments.lost > 0 else { return "some TCP connections fail" }
        return "\(Self.share(of: segments)) of the TCP segments are lost"
    }

    private static func share(of tally: PacketTally) -> String {
        "\((tally.lost * 100 + tally.sent / 2) / max(1, tally.sent)) %"
    }
}

extension LinkTest {
    /// The measurements as a sentence of evidence.
    package func sentence(of link: Link) -> String {
        func answered(_ tally: PacketTally) -> String {
            "\(tally.sent - tally.lost) of \(tally.sent)"
        }
        let resent = segments.lost > 0 ? " with \(segments.lost) segments lost" : ""
        let tcp = connection == bulk ? "" : ", and \(bulk.words) with 10 kB"
        return "\(link.from) to \(link.to): \(answered(small)) small and \(answered(large)) large "
            + "pings answered; TCP \(connection.words)\(resent)\(tcp)."
    }
}

extension ConnectionResult {
    fileprivate var words: String {
        switch self {
        case .notTried: "not tried"
        case .answered: "answered"
        case .refused: "refused"
        case .noRoute: "without a route"
        case .timedOut: "not connected"
        case .unanswered: "not answered"
        case .stranger: "closed or answered by an unauthenticated peer"
        case .otherKey: "answered with another key"
        }
    }
}
