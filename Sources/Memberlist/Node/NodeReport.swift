// SPDX-License-Identifier: Apache-2.0

import Determinism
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
}

extension NodeLoop {
    var report: NodeReport {
        let local = participant.local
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
            counters: Self.sorted(allCounters),
            queues: Self.sorted(queues.map { ($0, UInt64($1)) })
        )
    }

    private static func sorted(_ counts: [NamedCount]) -> [NodeReport.Count] {
        counts.map { NodeReport.Count(name: $0.name, value: $0.value) }
            .sorted { $0.name < $1.name }
    }

    private var allCounters: [NamedCount] {
        let refused: [NamedCount] = participant.refusedMembers.counts.map { reason, count in
            ("refused-member-\(reason)", UInt64(clamping: count))
        }
        let others: [NamedCount] = [
            ("packets-overrun", packets.overruns),
            ("serf-messages-repeated", serf.participant?.repetitions ?? 0),
        ]
        return [
            counters.all, others, participant.statistics.counts, refused, lanes.allCounts,
            calls.counts.all, drops.map { ("dropped-\($0.name)", $0.value) },
        ].flatMap { $0 }
    }

    /// Packets, streams and messages that were dropped or failed, by reason.
    var drops: [NamedCount] {
        counters.drops.map { ($0.key, $0.value) } + participant.statistics.drops
            + (serf.participant?.dropCounts ?? [])
    }

    private var queues: [(String, Int)] {
        [
            ("broadcasts", participant.queuedBroadcasts),
            ("calls", calls.count),
            ("inbound-stream-bytes", inbound.bytesHeld),
            ("inbound-streams", inbound.count),
            ("lane-copies-under-way", lanes.copiesUnderWay),
            ("lanes", lanes.peers.count),
            ("lanes-open", lanes.openLanes),
            ("message-lanes", sender.streams.peers),
            ("messages-under-way", sender.streams.openStreams),
            ("messages-waiting", sender.streams.waitingCopies),
            ("outbound-streams", outbound.count),
            ("pings", requests.openPings),
            ("push-pull-state-bytes", exchange.localStateBytes),
            ("push-pulls", inbound.pushPulls),
            ("quarantined-packet-sources", quarantine.packetSources),
            ("quarantined-stream-sources", quarantine.streamSources),
            ("suspicions", participant.runningSuspicions),
            ("user-broadcasts", participant.queuedUserBroadcasts),
        ]
    }
}

extension SerfParticipant {
    /// Reasons that are normal in gossip: what came is known already.
    private static let repetitions: Set<DropReason> = [.repeated, .answeredTwice]

    /// Messages that came again.
    var repetitions: UInt64 {
        UInt64(clamping: Self.repetitions.reduce(0) { $0 + (drops[$1] ?? 0) })
    }

    /// Messages that were dropped, by reason.
    var dropCounts: [NamedCount] {
        drops.filter { !Self.repetitions.contains($0.key) }
            .map { ("serf-\($0.key.rawValue)", UInt64(clamping: $0.value)) }
    }
}

extension MembershipStatistics {
    /// The counters of the member table, by their stable names.
    var counts: [NamedCount] {
        let values: [(String, Int)] = [
            ("alive-accepted", aliveAccepted), ("suspect-accepted", suspectAccepted),
            ("dead-accepted", deadAccepted), ("refutations", refutations),
            ("suspicions", suspicions), ("suspicion-confirmations", confirmations),
            ("suspicion-timeouts", suspicionTimeouts),
            ("suspicion-timeouts-degraded", degradedTimeouts),
            ("alive-conflicts", conflicts), ("outdated-alive-answered", outdatedAliveAnswered),
            ("members-forgotten", reaped), ("reconnects", reconnects),
            ("gossip-rounds", gossipRounds), ("probes", probes),
            ("probes-degraded", degradedProbes), ("probes-failed", failedProbes),
            ("probes-saved-by-stream", probesSavedByStream), ("relays-served", relaysServed),
            ("acks-direct", directAcks),
            ("acks-late", lateAcks), ("merges", merges), ("pauses", pauses),
            ("user-broadcasts", userBroadcasts),
            ("name-takeovers", takeovers),
            ("name-takeovers-refused", takeoversRefused),
        ]
        return values.map { ($0, UInt64(clamping: $1)) }
    }

    /// What the member table has dropped, by reason.
    var drops: [NamedCount] {
        let values: [(String, Int)] = [
            ("unusable-alive", droppedUnusableAlive),
            ("incompatible-versions", droppedIncompatibleVersions),
            ("address-not-allowed", droppedAddressNotAllowed),
            ("table-full", droppedTableFull),
            ("relays-full", droppedRelaysFull),
            ("unbeatable-incarnation", droppedUnbeatable),
            ("incarnation-jumps", droppedIncarnationJumps),
            ("overlong-names", droppedOverlongNames),
            ("misdirected-pings", droppedMisdirectedPings),
            ("unusable-relays", droppedUnusableRelays),
            ("unawaited-acks", droppedUnawaitedAcks),
            ("unknown-states", droppedUnknownStates),
            ("oversize-broadcasts", droppedOversizeBroadcasts),
            ("broadcasts-queue-full", droppedBroadcastsQueueFull),
            ("refused-members", droppedRefusedMembers),
            ("oversize-ack-payloads", droppedOversizeAckPayloads),
        ]
        return values.map { ($0, UInt64(clamping: $1)) }
    }
}
