// SPDX-License-Identifier: Apache-2.0

package import Counting
import Membership
import Wire

/// The metrics of a `Participant`; they are here because the core knows no metrics.
extension MembershipStatistics {
    static let metrics: [Metric<Self>] = detection + table

    private static let detection: [Metric<Self>] = [
        .counter("probes", "Probes started.") { $0.probes },
        .counter(
            "degraded_probe",
            "Probes begun while this node's health score was above 0.",
            named: "probes-degraded"
        ) { $0.degradedProbes }.exported(as: "degraded.probe"),
        .counter(
            "probe_outcomes",
            "Probes that were answered in time (direct), indirectly or too late (late), "
                + "only over TCP (stream), or not at all (failed).",
            by: "outcome",
            series: [
                .init("direct", named: "acks-direct") { $0.directAcks },
                .init("late", named: "acks-late") { $0.lateAcks },
                .init("stream", named: "probes-saved-by-stream") { $0.probesSavedByStream },
                .init("failed", named: "probes-failed") { $0.failedProbes },
            ]
        ),
        .counter("relays_served", "Pings sent on behalf of other members.") { $0.relaysServed },
        .counter("crash_checks", "Checks for a crashed member, such as after its lane closed.") {
            $0.crashChecks
        },
        .counter("crashes", "Members declared dead because their port refused connections.") {
            $0.crashes
        },
        .counter("refutations", "Suspicions about this node that it refuted.", named: .refutations)
        { $0.refutations },
        .counter("suspicions", "Suspicions started.") { $0.suspicions },
        .counter("suspicion_confirmations", "Confirmations of suspicions by other members.") {
            $0.confirmations
        },
        .counter("suspicion_timeouts", "Suspicions that ended in declaring the member dead.") {
            $0.suspicionTimeouts
        },
        .counter(
            "degraded_timeout",
            "Suspicion timeouts with fewer confirmations than expected.",
            named: "suspicion-timeouts-degraded"
        ) { $0.degradedTimeouts }.exported(as: "degraded.timeout"),
        .counter("pauses", "Times the process was paused for a second or more.", named: .pauses) {
            $0.pauses
        },
    ]

    private static let table: [Metric<Self>] = [
        .counter("gossip_rounds", "Rounds of gossip that had updates to send.") { $0.gossipRounds },
        .counter("broadcasts", "Broadcasts queued.", named: "user-broadcasts") {
            $0.userBroadcasts
        },
        .counter(
            "msg_alive",
            "Alive messages that changed the member table.",
            named: "alive-accepted"
        ) { $0.aliveAccepted }.exported(as: "msg.alive"),
        .counter(
            "msg_suspect",
            "Suspect messages that changed the member table.",
            named: "suspect-accepted"
        ) { $0.suspectAccepted }.exported(as: "msg.suspect"),
        .counter(
            "msg_dead",
            "Dead messages that changed the member table.",
            named: "dead-accepted"
        ) { $0.deadAccepted }.exported(as: "msg.dead"),
        .counter("merges", "States of peers that were merged into the member table.") { $0.merges },
        .counter("merges_refused", "States of peers that were rejected.") { $0.mergesRefused },
        .counter(
            "members_forgotten",
            "Members removed from gossip's table some time after they died or left."
        ) { $0.reaped },
        .counter("reconnects", "Attempts to reach a dead member again.") { $0.reconnects },
        .counter("alive_conflicts", "Alive messages with a known name and another address.") {
            $0.conflicts
        },
        .counter(
            "name_takeovers",
            "Attempts to take over a dead member's name.",
            by: "verdict",
            series: [
                .init("granted", named: "name-takeovers") { $0.takeovers },
                .init("refused", named: "name-takeovers-refused") { $0.takeoversRefused },
            ]
        ),
        .counter(
            "outdated_alive_answered",
            "Outdated alive messages that were answered with the newer state."
        ) { $0.outdatedAliveAnswered },
    ]

    fileprivate static let incompatibleVersions = "incompatible-versions"

    /// What the member table has dropped, by reason.
    var drops: [String: UInt64] {
        let counts: [String: Int] = [
            "unusable-alive": droppedUnusableAlive,
            Self.incompatibleVersions: droppedIncompatibleVersions,
            "address-not-allowed": droppedAddressNotAllowed,
            "table-full": droppedTableFull,
            "relays-full": droppedRelaysFull,
            "unbeatable-incarnation": droppedUnbeatable,
            "incarnation-jumps": droppedIncarnationJumps,
            "overlong-names": droppedOverlongNames,
            "misdirected-pings": droppedMisdirectedPings,
            "unusable-relays": droppedUnusableRelays,
            "unawaited-acks": droppedUnawaitedAcks,
            "unknown-states": droppedUnknownStates,
            "oversize-broadcasts": droppedOversizeBroadcasts,
            "broadcasts-queue-full": droppedBroadcastsQueueFull,
            "refused-members": droppedRefusedMembers,
            "oversize-ack-payloads": droppedOversizeAckPayloads,
        ]
        return counts.mapValues { UInt64(clamping: $0) }
    }
}

extension Participant {
    static let metrics: [Metric<Participant>] = [
        .gauge("health_score", "Lifeguard's local health score: 0 is healthy, higher is worse.") {
            $0.healthScore
        }.exported(as: "health.score"),
        .gauge(
            "node_instances",
            "Members in gossip's table, which keeps dead ones for only about 30 s.",
            by: "node_state",
            series: MemberState.allCases.map { state in
                .init("\(state)", named: .members("\(state)")) { $0.count(of: state) }
            }
        ).exported(as: "node.instances"),
    ]
}

extension CountName {
    package static func members(_ state: String) -> Self { "members-\(state)" }

    package static let pauses: Self = "pauses"
    package static let refutations: Self = "refutations"
    package static let droppedIncompatibleVersions: Self =
        "\(dropped.text)\(MembershipStatistics.incompatibleVersions)"
}
