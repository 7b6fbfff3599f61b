// SPDX-License-Identifier: Apache-2.0

package import CoreMetrics
import Synchronization

/// A backend of swift-metrics that keeps all values until Prometheus scrapes them.
///
/// Counters become counters, timers histograms in seconds, and recorders histograms if they
/// aggregate, or else gauges. `seriesLimit` keeps labels from outside from filling the memory:
/// further series are counted and dropped.
package final class MetricsRegistry: MetricsFactory {
    package static let standardSeriesLimit = 1_000

    private struct Family {
        let description: MetricDescription
        /// Whether the family is in the catalogue, and is written even without series.
        var isKnown = false
        var series: [LabelText: any MetricCell] = [:]
    }

    private struct State {
        var families: [String: Family] = [:]
        var series = 0
        var refused: UInt64 = 0
    }

    private let catalogue: [String: MetricDescription]
    private let seriesLimit: Int
    private let state: Mutex<State>

    /// - Parameters:
    ///   - catalogue: descriptions of known metrics, by their labels in swift-metrics.
    ///   - seriesLimit: most series of all families together.
    package init(
        _ catalogue: [String: MetricDescription] = [:],
        seriesLimit: Int = standardSeriesLimit
    ) {
        self.catalogue = catalogue
        self.seriesLimit = seriesLimit
        var families: [String: Family] = [:]
        for description in catalogue.values {
            families[description.name] = Family(description: description, isKnown: true)
        }
        state = Mutex(State(families: families))
    }

    /// Series that were dropped because there were too many, or their name had another kind.
    package var refusedSeries: UInt64 { state.withLock { $0.refused } }

    /// Writes all families, sorted by name, and their series, sorted by labels.
    package func write(to writer: inout ExpositionWriter) {
        let families = state.withLock { state in
            state.families.values.sorted { $0.description.name < $1.description.name }
        }
        for family in families {
            writer.begin(family.description)
            for (labels, cell) in family.series.sorted(by: { $0.key.text < $1.key.text }) {
                cell.write(labels, to: &writer)
            }
        }
    }

    // MARK: MetricsFactory

    package func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        let cell = cell(label, dimensions, .counter, unit: "_total")
        return (cell as? any CounterHandler) ?? NOOPMetricsHandler.instance
    }

    package func makeRecorder(
        label: String,
        dimensions: [(String, String)],
        aggregate: Bool
    ) -> any RecorderHandler {
        let cell = cell(label, dimensions, aggregate ? .histogram : .gauge, unit: "")
        return (cell as? any RecorderHandler) ?? NOOPMetricsHandler.instance
    }

    package func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        let cell = cell(label, dimensions, .histogram, unit: "_seconds")
        return (cell as? any TimerHandler) ?? NOOPMetricsHandler.instance
    }

    package func destroyCounter(_ handler: any CounterHandler) { forget(handler) }
    package func destroyRecorder(_ handler: any RecorderHandler) { forget(handler) }
    package func destroyTimer(_ handler: any TimerHandler) { forget(handler) }

    /// Finds or makes the series with these labels; `nil` if it is refused.
    private func cell(
        _ label: String,
        _ dimensions: [(String, String)],
        _ kind: MetricKind,
        unit: String
    ) -> (any MetricCell)? {
        let description =
            catalogue[label]
            ?? MetricDescription(
                MetricName.metric(label, unit: unit),
                kind,
                "What swift-metrics calls \(label)."
            )
        let labels = LabelText(dimensions)
        return state.withLock { state in
            var family = state.families[description.name] ?? Family(description: description)
            let isKind = family.description.kind == kind
            if isKind, let cell = family.series[labels] { return cell }
            guard isKind, state.series < seriesLimit else {
                state.refused += 1
                return nil
            }
            let cell: any MetricCell =
                switch kind {
                case .counter: CounterCell()
                case .gauge: GaugeCell()
                case .histogram: HistogramCell(family.description.bounds)
                }
            family.series[labels] = cell
            state.families[description.name] = family
            state.series += 1
            return cell
        }
    }

    private func forget(_ handler: AnyObject) {
        state.withLock { state in
            for (name, family) in state.families {
                for (labels, cell) in family.series where cell === handler {
                    state.families[name]?.series[labels] = nil
                    state.series -= 1
                    if family.series.count == 1, !family.isKnown { state.families[name] = nil }
                }
            }
        }
    }
}

/// The value of one series, which any thread may change.
private protocol MetricCell: AnyObject, Sendable {
    func write(_ labels: LabelText, to writer: inout ExpositionWriter)
}

private final class CounterCell: CounterHandler, MetricCell {
    private let count = Atomic<UInt64>(0)

    /// Ignores amounts below zero, because a counter never falls.
    func increment(by amount: Int64) {
        guard amount > 0 else { return }
        count.wrappingAdd(UInt64(amount), ordering: .relaxed)
    }

    func reset() { count.store(0, ordering: .relaxed) }

    func write(_ labels: LabelText, to writer: inout ExpositionWriter) {
        writer.sample(count.load(ordering: .relaxed), labels)
    }
}

private final class GaugeCell: RecorderHandler, MetricCell {
    private let last = Mutex<Double?>(nil)

    func record(_ value: Int64) { record(Double(value)) }

    func record(_ value: Double) { last.withLock { $0 = value } }

    func write(_ labels: LabelText, to writer: inout ExpositionWriter) {
        if let value = last.withLock({ $0 }) { writer.sample(value, labels) }
    }
}

/// A histogram of samples, or of times in seconds.
private final class HistogramCell: RecorderHandler, TimerHandler, MetricCell {
    private let histogram: Mutex<HistogramCounts>

    init(_ bounds: BucketBounds) { histogram = Mutex(HistogramCounts(bounds)) }

    func record(_ value: Int64) { record(Double(value)) }

    func record(_ value: Double) { histogram.withLock { $0.record(value) } }

    func recordNanoseconds(_ duration: Int64) { record(Double(duration) / 1e9) }

    func write(_ labels: LabelText, to writer: inout ExpositionWriter) {
        writer.sample(histogram.withLock { $0 }, labels)
    }
}

/// The values of a histogram.
package struct HistogramCounts: Equatable, Sendable {
    package let bounds: BucketBounds
    /// The values of each bucket, without those of lower ones; the last bucket has no bound.
    package private(set) var buckets: [UInt64]
    package private(set) var sum = 0.0

    package init(_ bounds: BucketBounds) {
        self.bounds = bounds
        buckets = Array(repeating: 0, count: bounds.values.count + 1)
    }

    /// Takes buckets that were counted elsewhere; `nil` unless there is one more than bounds.
    package init?(_ bounds: BucketBounds, buckets: [UInt64], sum: Double) {
        guard buckets.count == bounds.values.count + 1 else { return nil }
        self.bounds = bounds
        self.buckets = buckets
        self.sum = sum
    }

    package var count: UInt64 { buckets.reduce(0, &+) }

    /// Counts `value` in the first bucket whose bound it does not exceed.
    ///
    /// Ignores infinity and NaN, which would spoil the sum for ever.
    package mutating func record(_ value: Double) {
        guard value.isFinite else { return }
        let index = bounds.values.firstIndex { value <= $0 } ?? bounds.values.count
        buckets[index] &+= 1
        sum += value
    }
}

/// The upper bounds of a histogram's buckets, except the last, which has none.
package struct BucketBounds: Equatable, Sendable {
    package let values: [Double]

    /// Drops bounds that are not finite, or not above the one before.
    package init(_ values: [Double]) {
        var kept: [Double] = []
        for value in values where value.isFinite && value > kept.last ?? -.infinity {
            kept.append(value)
        }
        self.values = kept
    }

    /// For times, from a tenth of a millisecond to a minute.
    package static let seconds = BucketBounds([
        0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60,
    ])
    /// For sizes, from 256 bytes to 16 MiB.
    package static let bytes = BucketBounds([
        256, 1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216,
    ])
    /// For counts.
    package static let counts = BucketBounds([0, 1, 10, 100, 1_000, 10_000])
}
