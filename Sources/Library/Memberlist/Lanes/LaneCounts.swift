// SPDX-License-Identifier: Apache-2.0

import Counting
import Messaging

/// The counters of a node's lanes and their connections.
struct LaneCounts {
    var dialled: UInt64 = 0
    /// Connections that peers have dialled and this node has accepted.
    var answered: UInt64 = 0
    /// Connections that lanes have used.
    var opened: UInt64 = 0
    /// Those of them that lead through a relay.
    var detours: UInt64 = 0
    /// Dials that a peer has asked for.
    var dialledBack: UInt64 = 0
    /// Bytes of other members' lanes that this node has passed on.
    var relayedBytes: UInt64 = 0
    var messagesSent: UInt64 = 0
    var messagesAcknowledged: UInt64 = 0
    var bytesSent: UInt64 = 0
    var bytesReceived: UInt64 = 0
    /// Frames that arrived more than once, on lanes that have ended.
    var repeatedFrames: UInt64 = 0
    fileprivate var refused: [String: UInt64] = [:]
    fileprivate var ended: [String: UInt64] = [:]

    /// Counts a peer that this node has refused.
    mutating func refuse(_ code: LaneCode) { refused[code.countedReason, default: 0] += 1 }

    /// Counts the end of a connection.
    mutating func end(_ end: LaneEnd) { ended[end.countedReason, default: 0] += 1 }
}

extension LanePool {
    static let metrics: [Metric<LanePool>] = [
        .gauge("lanes_known", "Members that this node has a lane to.", named: "lanes") {
            $0.peers.count
        },
        .gauge("lanes_open", "Lanes with an open connection.") { $0.openLanes },
        .gauge("lanes_detoured", "Lanes relayed by a third member.") {
            $0.peers.values.count { $0.lane.relay != nil }
        },
        .gauge("lanes_unreachable", "Lanes with no route to a live member.") {
            $0.peers.values.count { $0.route == .unreachable && $0.lane.dialer.isPeerAlive }
        },
        .gauge("lanes_relayed", "Connections of other members that this node relays.") {
            $0.relay.count
        },
        .gauge("lane_window_bytes", "Memory that enlarged flow-control windows may use.") {
            $0.budget.lentBytes
        },
        .counter("lane_detours", "Connections that opened through a third member.") {
            $0.counts.detours
        },
        .counter("lane_dial_backs", "Dials that a peer has requested.") { $0.counts.dialledBack },
        .counter("lane_relayed_bytes", "Bytes that this node has relayed for other members.") {
            $0.counts.relayedBytes
        },
        .counter(
            "lane_connections",
            "Lane connections dialled by this node, answered by it, or opened for traffic.",
            by: "event",
            series: [
                .init("dialled", named: "lane-connections-dialled") { $0.counts.dialled },
                .init("answered", named: "lane-connections-answered") { $0.counts.answered },
                .init("opened", named: "lane-connections-opened") { $0.counts.opened },
            ]
        ),
        .counter(
            "lane_openings_refused",
            "Rejected attempts to open a lane.",
            by: "reason",
            prefix: "lane-refused-"
        ) { $0.counts.refused },
        .counter(
            "lane_connections_ended",
            "Lane connections that closed.",
            by: "reason",
            prefix: "lane-ended-"
        ) { $0.counts.ended },
        .counter(
            "lane_messages",
            "Messages given to lanes, and acknowledged.",
            by: "event",
            series: [
                .init("sent", named: "lane-messages-sent") { $0.counts.messagesSent },
                .init("acknowledged", named: "lane-messages-acknowledged") {
                    $0.counts.messagesAcknowledged
                },
            ]
        ),
        .counter(
            "lane_transferred_bytes",
            "Bytes transferred over lanes.",
            by: "direction",
            series: [
                .init("sent", named: "lane-bytes-sent") { $0.counts.bytesSent },
                .init("received", named: "lane-bytes-received") { $0.counts.bytesReceived },
            ]
        ),
        .counter(
            "lane_repeated_frames",
            "Duplicate frames that were dropped.",
            named: "lane-frames-repeated"
        ) { $0.repeatedFrames },
    ]

    /// Frames that arrived more than once, on all lanes.
    private var repeatedFrames: UInt64 {
        peers.values.reduce(counts.repeatedFrames) { $0 + $1.lane.repeatedFrames }
    }
}

extension LaneCode {
    /// One name for all unknown codes: a peer could make up any number of them.
    fileprivate var countedReason: String { isKnown ? reason : "unknown" }
}

extension LaneEnd {
    fileprivate var countedReason: String {
        switch self {
        case .closedByPeer(let code): "closed-by-peer-\(code.countedReason)"
        case .refused(let code): "refused-\(code.countedReason)"
        default: reason
        }
    }
}
