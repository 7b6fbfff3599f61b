// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Membership
import Reactor

/// A time or size that the node measures; the raw value is its label in swift-metrics.
enum Distribution: String, CaseIterable {
    case remoteState = "size.remote"
    case queuedBroadcasts = "queue.broadcasts"
    case probe = "probeNode"
    /// memberlist has no metric for this.
    case roundTrip = "probe.roundTrip"
    case gossip
    case pushPull = "pushPullNode"

    var isTime: Bool { self != .remoteState && self != .queuedBroadcasts }

    var metric: Metric<Distributions> {
        .histogram(family.name, family.help) { $0[self] }.exported(as: rawValue)
    }

    fileprivate var bounds: BucketBounds {
        switch self {
        case .remoteState: .bytes
        case .queuedBroadcasts: .counts
        case .probe, .roundTrip, .pushPull: .seconds
        case .gossip: BucketBounds([0.000_01, 0.000_1, 0.001, 0.01, 0.1])
        }
    }

    private var family: (name: String, help: String) {
        switch self {
        case .remoteState:
            ("size_remote_bytes", "Sizes of the states that peers sent in push/pulls.")
        case .queuedBroadcasts: ("queue_broadcasts", "Length of the broadcast queue, sampled.")
        case .probe:
            ("probe_node_seconds", "Duration of a probe, from the first ping to its result.")
        case .roundTrip:
            (
                "probe_round_trip_seconds",
                "Round trip of pings that were answered directly and in time."
            )
        case .gossip: ("gossip_seconds", "Time to assemble a round of gossip.")
        case .pushPull:
            ("push_pull_node_seconds", "Duration of a push/pull that this node started.")
        }
    }
}

/// The node's histograms; each value also goes to swift-metrics, whose backend has its own buckets.
struct Distributions {
    private let output: SwiftMetricsOutput?
    private var histograms: [Distribution: HistogramCounts] = [:]
    private var roundTrips: [Duration] = []

    init(alsoTo output: SwiftMetricsOutput?) { self.output = output }

    fileprivate private(set) subscript(distribution: Distribution) -> HistogramCounts {
        get { histograms[distribution] ?? HistogramCounts(distribution.bounds) }
        set { histograms[distribution] = newValue }
    }

    mutating func record(_ duration: Duration, in distribution: Distribution) {
        self[distribution].record(duration / .seconds(1))
        output?.record(duration, in: distribution)
        if distribution == .roundTrip, roundTrips.count < NodeActivity.roundTripLimit {
            roundTrips.append(duration)
        }
    }

    mutating func record(_ count: Int, in distribution: Distribution) {
        self[distribution].record(Double(count))
        output?.record(count, in: distribution)
    }

    /// Takes the round trips that have been recorded since the last call.
    mutating func takeRoundTrips() -> [Duration] {
        defer { roundTrips.removeAll(keepingCapacity: true) }
        return roundTrips
    }
}

extension NodeLoop {
    /// Samples the length of the broadcast queue (memberlist's QueueCheckInterval).
    func checkQueuesPeriodically() {
        guard settings.queueCheckInterval > .zero else { return }
        loop.schedule(at: loop.now + settings.queueCheckInterval) { [weak self] in
            guard let self else { return }
            let waiting = participant.queuedBroadcasts + participant.queuedUserBroadcasts
            distributions.record(waiting, in: .queuedBroadcasts)
            checkQueuesPeriodically()
        }
    }
}
