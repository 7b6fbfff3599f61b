// SPDX-License-Identifier: Apache-2.0

import Counting
import Wire

/// The counters of a node since its start; traffic threads add theirs from time to time.
struct NodeCounters {
    /// The plain counters; each has a row in `metrics`.
    enum Name: Int, CaseIterable {
        case packetBytesReceived, packetBytesSent, packetsReceived, packetsSent
        case pushPullsDialled, pushPullsAnswered
        case streamBytesReceived, streamBytesSent, streamsAccepted, streamsDialled
        case streamsFailed, streamsRefused, streamTimedOut, streamReset
        case userPacketsReceived, userStreamsReceived, laneMessagesReceived
        case messagesSent, messagesFailed, messageBytesSent, broadcastsRelayed
        case quarantines, rejoins, nameConflicts, eventsLost
    }

    private var values = [UInt64](repeating: 0, count: Name.allCases.count)
    /// Packets, streams and messages that were dropped or failed, by reason.
    ///
    /// The reasons are fixed texts of this library, so there are few.
    private(set) var drops: [String: UInt64] = [:]
    var messages = MessageCounts()
    var outcomes = DeliveryCounts()

    subscript(name: Name) -> UInt64 {
        get { values[name.rawValue] }
        set { values[name.rawValue] = newValue }
    }

    /// Counts a drop for `reason`, a name in kebab-case.
    mutating func drop(_ reason: String) { drops[reason, default: 0] += 1 }

    mutating func add(_ other: NodeCounters) {
        values = zip(values, other.values).map(+)
        drops.merge(other.drops, uniquingKeysWith: +)
        messages.add(other.messages)
        outcomes.add(other.outcomes)
    }
}

extension NodeCounters {
    static let metrics: [Metric<Self>] = packets + streams + members + messages

    private static let packets: [Metric<Self>] = [
        .counter(
            "gossip_packets",
            "Gossip packets.",
            by: "direction",
            series: [
                .init("received", named: "packets-received") { $0[.packetsReceived] },
                .init("sent", named: "packets-sent") { $0[.packetsSent] },
            ]
        ),
        .counter(
            "udp_received_bytes",
            "Bytes received in UDP packets.",
            named: "packet-bytes-received"
        ) { $0[.packetBytesReceived] }.exported(as: "udp.received"),
        .counter(
            "udp_sent_bytes",
            "Bytes sent in UDP packets.",
            named: "packet-bytes-sent"
        ) { $0[.packetBytesSent] }.exported(as: "udp.sent"),
        MessageCounts.metric.of { $0.messages },
        .counter("quarantines", "Times an address was ignored for sending malformed data.") {
            $0[.quarantines]
        },
    ]

    private static let streams: [Metric<Self>] = [
        .counter(
            "gossip_stream_received_bytes",
            "Bytes received over TCP.",
            named: "stream-bytes-received"
        ) { $0[.streamBytesReceived] },
        .counter(
            "tcp_sent_bytes",
            "Bytes sent over TCP.",
            named: "stream-bytes-sent"
        ) { $0[.streamBytesSent] }.exported(as: "tcp.sent"),
        .counter(
            "tcp_accept",
            "TCP connections that peers opened.",
            named: "streams-accepted"
        ) { $0[.streamsAccepted] }.exported(as: "tcp.accept"),
        .counter(
            "gossip_streams_dialled",
            "TCP connections that this node opened.",
            named: "streams-dialled"
        ) { $0[.streamsDialled] },
        .counter(
            "gossip_streams_failed",
            "Push/pulls and TCP pings of this node that failed.",
            named: "streams-failed"
        ) { $0[.streamsFailed] },
        .counter(
            "gossip_streams_cut",
            "Peers' TCP connections that closed early.",
            by: "reason",
            series: [
                .init("too-many", named: "streams-refused") { $0[.streamsRefused] },
                .init("timed-out", named: "streams-timed-out") { $0[.streamTimedOut] },
                .init("reset", named: "streams-reset") { $0[.streamReset] },
            ]
        ),
        .counter(
            "tcp_connect",
            "Push/pulls that this node started.",
            named: "push-pulls-dialled"
        ) { $0[.pushPullsDialled] }.exported(as: "tcp.connect"),
        .counter("push_pulls_answered", "Push/pulls that peers started and this node answered.") {
            $0[.pushPullsAnswered]
        },
    ]

    private static let members: [Metric<Self>] = [
        .counter("rejoins", "Attempts to join the addresses of the join list again.") {
            $0[.rejoins]
        },
        .counter("name_conflicts", "Reports of two nodes with the same name.") {
            $0[.nameConflicts]
        },
        .counter(
            "subscription_lost_events",
            "Events lost by slow readers within the process.",
            named: "events-lost"
        ) { $0[.eventsLost] },
    ]

    private static let messages: [Metric<Self>] = [
        DeliveryCounts.metric.of { $0.outcomes },
        // Sums over the outcomes of copies.
        .counter(named: "messages-sent") { $0[.messagesSent] },
        .counter(named: "messages-failed") { $0[.messagesFailed] },
        .counter(
            "message_sent_bytes",
            "Bytes of the copies that were sent.",
            named: "message-bytes-sent"
        ) { $0[.messageBytesSent] },
        .counter(
            "messages_received",
            "Application messages received.",
            by: "carrier",
            series: [
                .init("packet", named: "user-packets-received") { $0[.userPacketsReceived] },
                .init("stream", named: "user-streams-received") { $0[.userStreamsReceived] },
                .init("lane", named: "lane-messages-received") { $0[.laneMessagesReceived] },
            ]
        ),
        .counter("broadcasts_relayed", "Broadcasts of other implementations that were relayed.") {
            $0[.broadcastsRelayed]
        },
    ]
}

/// The memberlist messages received and sent, by carrier and type.
///
/// A compound counts as a message, and so does each message in it. A message to send counts when it
/// is put into a packet. On a stream, an answer counts when its writing begins, and a request when
/// it is written.
struct MessageCounts {
    enum Direction: Int, CaseIterable {
        case received, sent
    }

    enum Carrier: Int, CaseIterable {
        case packet, stream
    }

    /// The type bytes to count are 0 to 13.
    private static let types = 16
    private var values = [UInt64](
        repeating: 0,
        count: Direction.allCases.count * Carrier.allCases.count * types
    )

    mutating func add(_ direction: Direction, _ carrier: Carrier, _ type: MessageType?) {
        guard let type, Int(type.rawValue) < Self.types else { return }
        values[Self.index(direction, carrier, type)] &+= 1
    }

    mutating func add(_ other: MessageCounts) { values = zip(values, other.values).map(&+) }

    static let metric: Metric<Self> = .counter(
        "gossip_messages",
        "Gossip messages; a compound counts, and so does each part.",
        by: "direction",
        "carrier",
        "type",
        series: Carrier.allCases.flatMap { series(.received, $0) + series(.sent, $0) }
    )

    /// One series for each type, with a name like `received-packet-ping`.
    private static func series(_ direction: Direction, _ carrier: Carrier) -> [Metric<Self>.Series]
    {
        types(of: carrier).map { type, text in
            let index = index(direction, carrier, type)
            return .init(
                "\(direction)",
                "\(carrier)",
                text,
                named: "\(direction)-\(carrier)-\(text)"
            ) { $0.values[index] }
        }
    }

    private static func index(
        _ direction: Direction,
        _ carrier: Carrier,
        _ type: MessageType
    ) -> Int {
        (direction.rawValue * Carrier.allCases.count + carrier.rawValue) * types
            + Int(type.rawValue)
    }

    /// The message types that each carrier can have (protocol §2).
    private static func types(of carrier: Carrier) -> [(MessageType, String)] {
        switch carrier {
        case .packet:
            [
                (.ping, "ping"), (.indirectPing, "indirect-ping"), (.ack, "ack"), (.nack, "nack"),
                (.suspect, "suspect"), (.alive, "alive"), (.dead, "dead"), (.user, "user"),
                (.compound, "compound"),
            ]
        case .stream:
            [
                (.pushPull, "push-pull"), (.user, "user"), (.ping, "ping"), (.ack, "ack"),
                (.error, "error"),
            ]
        }
    }
}

/// Counts pingd's durable messages, which travel as calls, among the messages of lanes.
extension Node {
    package func countDurable(sent copies: Int, bytes: Int) {
        threads.remotes[0].postToLanes { $0.sender.count(sent: copies, bytes: bytes, by: .lane) }
    }

    package func countDurable(received messages: Int) {
        threads.remotes[0].postToLanes { $0.counters[.laneMessagesReceived] += UInt64(messages) }
    }
}
