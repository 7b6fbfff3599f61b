// SPDX-License-Identifier: Apache-2.0

/// Declares a counter, gauge or histogram: its names, its help text, and how to read it.
///
/// Each part that counts has a table of these. `GET /self`, `GET /metrics` and the findings all
/// show the `Readings` of those tables.
package struct Metric<Source>: Sendable {
    /// One number of a metric that has labels.
    package struct Series: Sendable {
        fileprivate let declaration: MetricDeclaration.Series
        fileprivate let read: @Sendable (Source) -> UInt64

        /// `labels` are the values of the metric's labels, in their order.
        package init(
            _ labels: String...,
            named name: CountName,
            _ read: @escaping @Sendable (Source) -> some BinaryInteger & Sendable
        ) {
            declaration = MetricDeclaration.Series(name: name, labels: labels)
            self.read = { UInt64(clamping: read($0)) }
        }
    }

    package let declaration: MetricDeclaration
    /// Adds the present numbers to the readings.
    let read: @Sendable (Source, inout Readings) -> Void

    /// The same metric, read from a part of a larger source.
    package func of<Whole>(_ part: @escaping @Sendable (Whole) -> Source) -> Metric<Whole> {
        Metric<Whole>(declaration: declaration) { [read] in read(part($0), &$1) }
    }

    /// The same metric, which the library also reports to swift-metrics as `memberlist.LABEL`.
    ///
    /// For Prometheus, its family begins with `memberlist_` instead of `pingd_`.
    package func exported(as label: String) -> Self {
        var exported = declaration
        exported.family?.swiftMetricsLabel = label
        return Self(declaration: exported, read: read)
    }

    /// The same counters, whose label is text of applications; see `Readings.redacted`.
    package var confidential: Self {
        var marked = declaration
        marked.isConfidential = true
        return Self(declaration: marked, read: read)
    }
}

/// Metrics of one number.
///
/// `family` is the name for Prometheus, without `pingd_` and `_total`. The name in `GET /self` is
/// the same with hyphens, unless `named` gives another.
extension Metric {
    /// A number that only grows.
    package static func counter(
        _ family: String,
        _ help: String,
        named name: CountName? = nil,
        _ read: @escaping @Sendable (Source) -> some BinaryInteger & Sendable
    ) -> Self {
        counter(family, help, series: [Series(named: name ?? CountName(family: family), read)])
    }

    /// A number that rises and falls; `GET /self` lists it among the queues.
    package static func gauge(
        _ family: String,
        _ help: String,
        named name: CountName? = nil,
        _ read: @escaping @Sendable (Source) -> some BinaryInteger & Sendable
    ) -> Self {
        gauge(family, help, series: [Series(named: name ?? CountName(family: family), read)])
    }

    /// A distribution, which `GET /self` does not show.
    package static func histogram(
        _ family: String,
        _ help: String,
        _ read: @escaping @Sendable (Source) -> HistogramCounts?
    ) -> Self {
        let declaration = MetricDeclaration(
            kind: .histogram,
            family: MetricDeclaration.Family(name: family, help: help),
            names: .series([])
        )
        return Self(declaration: declaration) { $1.histograms[family] = read($0) }
    }
}

/// Metrics with labels.
extension Metric {
    package static func counter(
        _ family: String,
        _ help: String,
        by labels: String...,
        series: [Series]
    ) -> Self {
        Self(.counter, MetricDeclaration.Family(name: family, help: help, labels: labels), series)
    }

    package static func gauge(
        _ family: String,
        _ help: String,
        by labels: String...,
        series: [Series]
    ) -> Self {
        Self(.gauge, MetricDeclaration.Family(name: family, help: help, labels: labels), series)
    }

    /// Counters whose label has values that are not known in advance, such as reasons.
    ///
    /// The name of each in `GET /self` is `prefix` and the value of its label.
    package static func counter(
        _ family: String,
        _ help: String,
        by label: String,
        prefix: CountName,
        _ read: @escaping @Sendable (Source) -> [String: some BinaryInteger & Sendable]
    ) -> Self {
        Self(MetricDeclaration.Family(name: family, help: help, labels: [label]), prefix, read)
    }
}

/// Numbers for `GET /self` alone, because Prometheus gets them, or their parts, in another family.
extension Metric {
    package static func counter(
        named name: CountName,
        _ read: @escaping @Sendable (Source) -> some BinaryInteger & Sendable
    ) -> Self {
        Self(.counter, nil, [Series(named: name, read)])
    }

    package static func gauge(
        named name: CountName,
        _ read: @escaping @Sendable (Source) -> some BinaryInteger & Sendable
    ) -> Self {
        Self(.gauge, nil, [Series(named: name, read)])
    }

    package static func counter(
        prefix: CountName,
        _ read: @escaping @Sendable (Source) -> [String: some BinaryInteger & Sendable]
    ) -> Self {
        Self(nil, prefix, read)
    }
}

extension Metric {
    private init(
        _ kind: MetricDeclaration.Kind,
        _ family: MetricDeclaration.Family?,
        _ series: [Series]
    ) {
        let names = MetricDeclaration.Names.series(series.map(\.declaration))
        declaration = MetricDeclaration(kind: kind, family: family, names: names)
        read = { source, readings in
            for one in series {
                let name = one.declaration.name.text
                if kind == .counter {
                    readings.counters[name] = one.read(source)
                } else {
                    readings.gauges[name] = one.read(source)
                }
            }
        }
    }

    private init(
        _ family: MetricDeclaration.Family?,
        _ prefix: CountName,
        _ counts: @escaping @Sendable (Source) -> [String: some BinaryInteger & Sendable]
    ) {
        declaration = MetricDeclaration(kind: .counter, family: family, names: .prefix(prefix))
        read = { source, readings in
            for (label, count) in counts(source) {
                readings.counters[prefix.text + label] = UInt64(clamping: count)
            }
        }
    }
}

/// The names and the help text of a `Metric`, whatever its source is.
package struct MetricDeclaration: Sendable {
    package enum Kind: Sendable {
        case counter, gauge, histogram
    }

    /// How Prometheus sees a metric.
    package struct Family: Sendable {
        package let name: String
        package let help: String
        /// The names of the labels.
        package fileprivate(set) var labels: [String] = []
        /// The label without `memberlist.`, if the library reports it to swift-metrics.
        package fileprivate(set) var swiftMetricsLabel: String?
    }

    struct Series: Sendable {
        let name: CountName
        /// The values of the labels.
        let labels: [String]
    }

    enum Names: Sendable {
        case series([Series])
        /// The rest of each name is the value of the only label.
        case prefix(CountName)
    }

    package let kind: Kind
    /// `nil` if only `GET /self` shows the metric.
    package fileprivate(set) var family: Family?
    let names: Names
    fileprivate(set) var isConfidential: Bool = false
}

/// The name of a number in `GET /self`, in kebab-case, or the beginning of several names.
///
/// A name that other code reads is a constant in an extension beside its table.
package struct CountName: Hashable, Sendable, ExpressibleByStringInterpolation {
    package let text: String

    package init(stringLiteral text: String) { self.text = text }

    fileprivate init(family: String) { text = String(family.map { $0 == "_" ? "-" : $0 }) }
}
