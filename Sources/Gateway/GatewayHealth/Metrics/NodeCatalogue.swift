// SPDX-License-Identifier: Apache-2.0

import Counting
import Memberlist
package import PrometheusText

/// Names and help texts for the metrics that a node reports through swift-metrics.
extension MetricsRegistry {
    /// Makes a registry that shows what a node reports through swift-metrics in base units.
    ///
    /// Give it to `NodeSettings.metricsFactory`, and then to the gateway of that node.
    package static func forNode() -> MetricsRegistry {
        var catalogue: [String: MetricDescription] = [:]
        for family in Readings(nil).declarations.compactMap(\.family) {
            guard let label = family.swiftMetricsLabel else { continue }
            catalogue["memberlist.\(label)"] = .counter("memberlist_\(family.name)", family.help)
        }
        catalogue["memberlist.dropped"] = .counter(
            "memberlist_dropped",
            "Packets and messages that were dropped or could not be sent, by reason."
        )
        for (label, name, help) in gauges {
            catalogue["memberlist.\(label)"] = .gauge("memberlist_\(name)", help)
        }
        for (label, name, bounds, help) in histograms {
            catalogue["memberlist.\(label)"] =
                MetricDescription("memberlist_\(name)", .histogram, help, bounds: bounds)
        }
        return MetricsRegistry(catalogue)
    }

    // The labels are memberlist's; `probe.roundTrip` and `quarantine` are our own.

    private static let gauges = [
        (
            "health.score", "health_score",
            "Lifeguard's local health score: 0 is healthy, higher is worse."
        ),
        (
            "size.local", "size_local_bytes",
            "Size of the state that this node last sent in a push/pull."
        ),
        ("node.instances", "node_instances", "Members by their state."),
        (
            "quarantine", "quarantine",
            "Addresses ignored at present because they sent malformed data."
        ),
    ]

    /// From 10 µs to 100 ms.
    private static let work = BucketBounds([0.000_01, 0.000_1, 0.001, 0.01, 0.1])

    private static let histograms: [(String, String, BucketBounds, String)] = [
        (
            "size.remote", "size_remote_bytes", .bytes,
            "Sizes of the states that peers sent in push/pulls."
        ),
        (
            "queue.broadcasts", "queue_broadcasts", .counts,
            "Length of the broadcast queue, sampled."
        ),
        (
            "probeNode", "probe_node_seconds", .seconds,
            "Duration of a probe, from the first ping to its result."
        ),
        (
            "probe.roundTrip", "probe_round_trip_seconds", .seconds,
            "Round trip of pings that were answered directly and in time."
        ),
        ("gossip", "gossip_seconds", work, "Time to assemble a round of gossip."),
        (
            "pushPullNode", "push_pull_node_seconds", .seconds,
            "Duration of a push/pull that this node started."
        ),
    ]
}
