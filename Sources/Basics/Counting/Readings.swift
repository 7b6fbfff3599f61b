// SPDX-License-Identifier: Apache-2.0

/// The numbers of some metrics at one moment, with their declarations.
///
/// Counters and gauges are kept apart, because one of each may have the same name.
package struct Readings: Sendable {
    package private(set) var declarations: [MetricDeclaration]
    /// By their names in `GET /self`, as are the gauges.
    package var counters: [String: UInt64] = [:]
    package var gauges: [String: UInt64] = [:]
    /// By the names of their families.
    package var histograms: [String: HistogramCounts] = [:]

    /// Declares metrics without numbers, for a part that is missing or does not answer.
    package init(declaring declarations: [MetricDeclaration] = []) {
        self.declarations = declarations
    }

    /// Reads a table of metrics; without a source they are only declared.
    package init<Source>(_ metrics: [Metric<Source>], of source: Source?) {
        self.init(declaring: metrics.map(\.declaration))
        guard let source else { return }
        for metric in metrics { metric.read(source, &self) }
    }

    package static func + (first: Self, second: Self) -> Self {
        var sum = first
        sum.declarations += second.declarations
        sum.counters.merge(second.counters) { $1 }
        sum.gauges.merge(second.gauges) { $1 }
        sum.histograms.merge(second.histograms) { $1 }
        return sum
    }

    /// The same numbers, with the counters of each confidential metric summed under the label `*`.
    package var redacted: Self {
        var shown = self
        for metric in declarations where metric.isConfidential {
            guard case .prefix(let prefix) = metric.names else { continue }
            let hidden = counters.filter { $0.key.hasPrefix(prefix.text) }
            for name in hidden.keys { shown.counters[name] = nil }
            if !hidden.isEmpty { shown.counters[prefix.text + "*"] = hidden.values.reduce(0, +) }
        }
        return shown
    }

    /// The known numbers of a counter or gauge, each with the values of its labels.
    package func samples(of metric: MetricDeclaration) -> [(labels: [String], value: UInt64)] {
        let values = metric.kind == .counter ? counters : gauges
        switch metric.names {
        case .series(let series):
            return series.compactMap { one in values[one.name.text].map { (one.labels, $0) } }
        case .prefix(let prefix):
            return values.filter { $0.key.hasPrefix(prefix.text) }.sorted { $0.key < $1.key }
                .map { ([String($0.key.dropFirst(prefix.text.count))], $0.value) }
        }
    }
}
