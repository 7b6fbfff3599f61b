// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Membership
import Metrics
import Reactor

/// Reports the exported metrics (protocol §21) to the metrics backend of the program.
///
/// The node counts in plain numbers, and reports their growth every 5 seconds, so that a packet
/// costs no call of the backend. Unlike in memberlist, `size.local` and `size.remote` are the bytes
/// of the state's whole frame, encrypted or not.
final class SwiftMetricsOutput {
    static let interval = Duration.seconds(5)

    private struct Series: Hashable {
        let label: String
        let labelValues: [String]
    }

    private static let metrics: [Metric<NodeLoop>] =
        (NodeLoop.allMetrics + NodeLoop.unlistedMetrics).filter {
            $0.declaration.kind != .histogram && $0.declaration.family?.swiftMetricsLabel != nil
        }

    private let factory: any MetricsFactory
    private let dimensions: [(String, String)]
    private var counters: [Series: (counter: Counter, reported: UInt64)] = [:]
    private var gauges: [Series: Gauge] = [:]
    private var timers: [Distribution: Timer] = [:]
    private var recorders: [Distribution: Recorder] = [:]
    /// The last reported health score.
    private(set) var healthScore: Int = 0

    /// `nil` if the program has no backend.
    init?(_ settings: NodeSettings) {
        factory = settings.metricsFactory ?? MetricsSystem.factory
        if factory is NOOPMetricsHandler { return nil }
        dimensions = settings.metricLabels.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        for distribution in Distribution.allCases {
            let label = "memberlist.\(distribution.rawValue)"
            if distribution.isTime {
                timers[distribution] = Timer(label: label, dimensions: dimensions, factory: factory)
            } else {
                recorders[distribution] =
                    Recorder(
                        label: label,
                        dimensions: dimensions,
                        aggregate: true,
                        factory: factory
                    )
            }
        }
    }

    func record(_ duration: Duration, in distribution: Distribution) {
        timers[distribution]?.recordNanoseconds(duration.nanoseconds)
    }

    func record(_ count: Int, in distribution: Distribution) {
        recorders[distribution]?.record(count)
    }

    /// Reports the gauges, and the growth of the counters since the last call.
    func publish(_ node: NodeLoop) {
        healthScore = node.participant.healthScore
        let readings = Readings(Self.metrics, of: node)
        for metric in readings.declarations {
            guard let family = metric.family, let label = family.swiftMetricsLabel else { continue }
            for (values, number) in readings.samples(of: metric) {
                let series = Series(label: "memberlist.\(label)", labelValues: values)
                let dimensions = dimensions + Array(zip(family.labels, values))
                if metric.kind == .counter {
                    count(series, upTo: number, dimensions)
                } else {
                    set(series, to: number, dimensions)
                }
            }
        }
    }

    /// Makes a counter even at zero, or else a rate would miss the first increase.
    private func count(_ series: Series, upTo number: UInt64, _ dimensions: [(String, String)]) {
        let (counter, reported) =
            counters[series]
            ?? (Counter(label: series.label, dimensions: dimensions, factory: factory), 0)
        if number > reported { counter.increment(by: Int64(clamping: number - reported)) }
        counters[series] = (counter, max(number, reported))
    }

    private func set(_ series: Series, to number: UInt64, _ dimensions: [(String, String)]) {
        let gauge =
            gauges[series] ?? Gauge(label: series.label, dimensions: dimensions, factory: factory)
        gauges[series] = gauge
        gauge.record(number)
    }
}

extension NodeLoop {
    func publishMetricsPeriodically() {
        guard let swiftMetrics else { return }
        swiftMetrics.publish(self)
        loop.schedule(at: loop.now + SwiftMetricsOutput.interval) { [weak self] in
            self?.lanes.collectStatistics { $0.publishMetricsPeriodically() }
        }
    }
}
