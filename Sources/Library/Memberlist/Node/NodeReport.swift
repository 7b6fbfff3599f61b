// SPDX-License-Identifier: Apache-2.0

package import Counting
package import Determinism
package import LinkDiagnosis
import Membership
import Reactor
import Serf
import Wire

/// The state of a node at one moment.
public struct NodeReport: Sendable {
    /// A counter or the length of a queue.
    public struct Count: Sendable, Equatable {
        /// A stable name in kebab-case, for programs.
        public let name: String
        /// The number.
        public let value: UInt64
    }

    /// The node's own name.
    public let name: String
    /// The address that other members use: `ip:port`.
    public let advertisedAddress: String
    /// The address that the node listens on, for packets and streams: `ip:port`.
    public let boundAddress: String
    /// The time since the start.
    public let uptime: Duration
    /// How often the node has refuted an accusation or changed its metadata.
    public let incarnation: UInt32
    /// Lifeguard's local health: 0 is healthy, and higher is worse.
    public let healthScore: Int
    /// The versions of the gossip protocol.
    public let protocolVersions: Member.Versions
    /// The versions of the application's protocol.
    public let delegateVersions: Member.Versions
    /// Whether the node is leaving the cluster, or has left it.
    public let isLeaving: Bool
    /// Counters since the start, sorted by name.
    ///
    /// They never decrease.
    public let counters: [Count]
    /// The present lengths of queues, sorted by name.
    public let queues: [Count]
    /// What the node knows of its link to each member that it talks to.
    package var links: [String: LinkRecord] = [:]
    /// How long a probe waits for a direct answer.
    package var probeTimeout: Duration = .milliseconds(500)
    /// The reason for each `ip:port` of the join list that has never answered.
    package var unansweredJoins: [String: String] = [:]
    package var mismatchedHosts: [MismatchedHost] = []
    /// When the members gave the name to this node, after they had listed it elsewhere.
    package var acceptedAt: Instant?
    /// The members that others suspect, and that the node's table lacks.
    package var unlistedSuspects: [Member] = []
    /// The numbers that only Prometheus gets.
    package var unlisted = Readings()
}

extension NodeLoop {
    var report: NodeReport {
        let local = participant.local
        let readings = Readings(Self.allMetrics, of: self) + lanes.readings
        return NodeReport(
            name: local.name.text,
            advertisedAddress: zones.text(of: local.endpoint),
            boundAddress: "\(boundAddress)",
            uptime: MonotonicClock.now - startedAt,
            incarnation: local.incarnation.rawValue,
            healthScore: participant.healthScore,
            protocolVersions: .protocol(local.versions),
            delegateVersions: .delegate(local.versions),
            isLeaving: participant.isLeaving,
            counters: Self.sorted(readings.counters),
            queues: Self.sorted(readings.gauges),
            links: links.current,
            probeTimeout: participant.settings.probeTimeout,
            unansweredJoins: joins.unanswered,
            mismatchedHosts: evidence.mismatched.current(at: loop.now, zones),
            acceptedAt: acceptance.acceptedAt,
            unlistedSuspects: absent.suspects,
            unlisted: Readings(Self.unlistedMetrics, of: self)
        )
    }

    private static func sorted(_ counts: [String: UInt64]) -> [NodeReport.Count] {
        counts.map { NodeReport.Count(name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
    }

    /// Packets, streams and messages that were dropped or failed, by reason.
    var drops: [String: UInt64] {
        counters.drops.merging(participant.statistics.drops, uniquingKeysWith: +)
            .merging(serf.participant?.dropCounts ?? [:], uniquingKeysWith: +)
    }

    /// The tables of the node's parts, and its own.
    static let allMetrics: [Metric<NodeLoop>] = [
        NodeCounters.metrics.map { $0.of { (node: NodeLoop) in node.counters } },
        MembershipStatistics.metrics.map {
            $0.of { (node: NodeLoop) in node.participant.statistics }
        },
        ownMetrics,
    ].flatMap { $0 }

    private static let ownMetrics: [Metric<NodeLoop>] = [
        .counter(
            "gossip_packets_overrun",
            "Packets that the kernel dropped because the node read too slowly.",
            named: .packetsOverrun
        ) { $0.packets.overruns },
        .counter(
            "members_refused",
            "Members that were rejected.",
            by: "reason",
            prefix: "refused-member-"
        ) { $0.participant.refusedMembers.counts },
        .counter("serf_messages_repeated", "Repeated messages of a Serf cluster.") {
            $0.serf.participant?.repetitions ?? 0
        },
        .gauge("queue_depth", "Length of each internal queue.", by: "queue", series: queues),
        .gauge("inbound_stream_bytes", "Bytes buffered for peers' TCP connections.") {
            $0.inbound.bytesHeld
        },
        .counter(
            "dropped",
            "Dropped packets and messages. Reasons that begin with packet- or stream- "
                + "point to a peer, and send- to this host; traffic-backlog means overload.",
            by: "reason",
            prefix: .dropped
        ) { $0.drops }.exported(as: "dropped"),
        .gauge(
            "size_local_bytes",
            "Size of the state that this node last sent in a push/pull.",
            named: "push-pull-state-bytes"
        ) { $0.pushPull.localStateBytes }.exported(as: "size.local"),
        .gauge(
            "quarantine",
            "Addresses currently ignored because they sent malformed data.",
            by: "kind",
            series: [
                .init("packet", named: "quarantined-packet-sources") {
                    $0.quarantine.packetSources
                },
                .init("stream", named: "quarantined-stream-sources") {
                    $0.quarantine.streamSources
                },
            ]
        ).exported(as: "quarantine"),
    ]

    /// The metrics that `counters` and `queues` of a report leave out.
    static let unlistedMetrics: [Metric<NodeLoop>] =
        Distribution.allCases.map { $0.metric.of { (node: NodeLoop) in node.distributions } }
        + Participant.metrics.map { $0.of { (node: NodeLoop) in node.participant } }

    /// `calls` counts both ends of calls, `messages-…` copies of messages, and
    /// `lane-copies-under-way` those without an acknowledgement.
    private static let queues: [Metric<NodeLoop>.Series] = [
        queue("broadcasts") { $0.participant.queuedBroadcasts },
        queue("user-broadcasts") { $0.participant.queuedUserBroadcasts },
        queue("calls") { $0.lanes.sum(of: \.calls) },
        queue("inbound-streams") { $0.inbound.count },
        queue("outbound-streams") { $0.outbound.count },
        queue(.messagesWaiting) { $0.lanes.sum(of: \.waitingCopies) },
        queue("messages-under-way") { $0.lanes.sum(of: \.openStreams) },
        // A released name: it counts the peers of streams, not lanes.
        queue("message-lanes") { $0.lanes.sum(of: \.streamPeers) },
        queue("lane-copies-under-way") { $0.lanes.sum(of: \.laneCopies) },
        queue("pings") { $0.requests.openPings },
        queue("push-pulls") { $0.inbound.pushPulls },
        queue("suspicions") { $0.participant.runningSuspicions },
    ]

    private static func queue(
        _ name: CountName,
        _ length: @escaping @Sendable (NodeLoop) -> Int
    ) -> Metric<NodeLoop>.Series {
        .init(name.text, named: name, length)
    }
}

extension CountName {
    /// The beginning of the names of drops; the reason follows.
    package static let dropped: Self = "dropped-"
    package static let packetsOverrun: Self = "packets-overrun"
    package static let messagesWaiting: Self = "messages-waiting"
}

extension Readings {
    /// The numbers of a node; without a report its metrics are only declared.
    package init(_ report: NodeReport?) {
        self =
            Readings(NodeLoop.allMetrics, of: nil) + Readings(LaneLoop.metrics, of: nil)
            + (report?.unlisted ?? Readings(NodeLoop.unlistedMetrics, of: nil))
        for count in report?.counters ?? [] { counters[count.name] = count.value }
        for count in report?.queues ?? [] { gauges[count.name] = count.value }
    }
}

extension SerfParticipant {
    /// Reasons that are normal in gossip: the message is known already.
    private static let repetitions: Set<DropReason> = [.repeated, .answeredTwice]

    /// Messages that arrived more than once.
    var repetitions: UInt64 {
        UInt64(clamping: Self.repetitions.reduce(0) { $0 + (drops[$1] ?? 0) })
    }

    /// Messages that were dropped, by reason.
    var dropCounts: [String: UInt64] {
        let counts = drops.filter { !Self.repetitions.contains($0.key) }
            .map { ("serf-\($0.key.rawValue)", UInt64(clamping: $0.value)) }
        return Dictionary(uniqueKeysWithValues: counts)
    }
}
