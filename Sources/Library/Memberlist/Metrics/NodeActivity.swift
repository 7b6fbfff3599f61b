// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor

/// What a node has counted at one moment, for charts.
package struct NodeActivity: Sendable, Equatable {
    static let interval = Duration.seconds(10)
    /// Round trips in one activity; later ones are not kept.
    static let roundTripLimit = 1_000

    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package var atUnixMilliseconds: Int64
    /// The time since the start of the node.
    package var uptime: Duration
    /// Copies of messages that were sent since the start.
    package var messagesSent: UInt64
    /// Packets and broadcasts that were lost since the start.
    package var losses: UInt64
    /// The round trips of the probes since the last activity, the first 1,000.
    package var roundTrips: [Duration]

    package init(
        atUnixMilliseconds: Int64,
        uptime: Duration,
        messagesSent: UInt64 = 0,
        losses: UInt64 = 0,
        roundTrips: [Duration] = []
    ) {
        self.atUnixMilliseconds = atUnixMilliseconds
        self.uptime = uptime
        self.messagesSent = messagesSent
        self.losses = losses
        self.roundTrips = roundTrips
    }
}

extension NodeLoop {
    /// Tells the delegate the activity every 10 s.
    func publishActivityPeriodically() {
        loop.schedule(at: loop.now + NodeActivity.interval) { [weak self] in
            guard let self else { return }
            lanes.collectStatistics { $0.publishActivity() }
            publishActivityPeriodically()
        }
    }

    func publishActivity() {
        delegate?.didMeasure(activity)
    }

    private var activity: NodeActivity {
        let statistics = participant.statistics
        let broadcasts =
            statistics.droppedBroadcastsQueueFull + statistics.droppedOversizeBroadcasts
        return NodeActivity(
            atUnixMilliseconds: wallClock.unixMilliseconds(at: loop.now),
            uptime: loop.now - startedAt,
            messagesSent: counters[.messagesSent],
            losses: counters.losses + UInt64(clamping: broadcasts) + packets.overruns,
            roundTrips: distributions.takeRoundTrips()
        )
    }
}

extension NodeCounters {
    /// Reasons that begin like those of a loss, but nothing of this cluster was lost: a peer's port
    /// was closed, another cluster's packet came, or its source is not heard now.
    private static let harmless: Set = [
        "packet-socket-error", "packet-label-mismatch", "packet-quarantined",
    ]

    /// Packets that could not be read or sent.
    ///
    /// Failed streams lose nothing: whoever opened one tries again, or is told.
    var losses: UInt64 {
        drops.reduce(0) { sum, drop in
            let isLoss = drop.key.hasPrefix("packet-") || drop.key.hasPrefix("send-")
            return isLoss && !Self.harmless.contains(drop.key) ? sum + drop.value : sum
        }
    }
}
