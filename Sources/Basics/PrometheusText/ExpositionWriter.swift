// SPDX-License-Identifier: Apache-2.0

package import Counting

/// Writes Prometheus's text format, version 0.0.4.
///
/// Each family of series has a `# HELP` line, a `# TYPE` line, and a line for each value.
///
/// `GET /metrics` is written with it.
package struct ExpositionWriter: Sendable {
    /// The media type of the format.
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var bytes: [UInt8] = []
    /// The families so far: Prometheus refuses a page that has one twice.
    private var begun: Set<String> = []
    private var name = ""
    private var isSkipped = false

    package init(capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    /// Begins a family, whose values follow; a second one with the same name is left out.
    package mutating func begin(_ description: MetricDescription) {
        name = description.name
        isSkipped = !begun.insert(name).inserted
        guard !isSkipped else { return }
        put("# HELP \(name) \(Self.escaped(description.help))\n")
        put("# TYPE \(name) \(description.kind.rawValue)\n")
    }

    package mutating func sample(_ value: UInt64, _ labels: LabelText = .none) {
        line("", labels.text, "\(value)")
    }

    package mutating func sample(_ value: Double, _ labels: LabelText = .none) {
        line("", labels.text, Self.text(of: value))
    }

    /// Writes the cumulative buckets, then the sum and the count.
    package mutating func sample(_ histogram: HistogramCounts, _ labels: LabelText = .none) {
        let prefix = labels.text.isEmpty ? "" : labels.text + ","
        var count: UInt64 = 0
        for (index, bucket) in histogram.buckets.enumerated() {
            count &+= bucket
            let bounds = histogram.bounds.values
            let bound = index < bounds.count ? bounds[index] : .infinity
            line("_bucket", "\(prefix)le=\"\(Self.text(of: bound))\"", "\(count)")
        }
        line("_sum", labels.text, Self.text(of: histogram.sum))
        line("_count", labels.text, "\(count)")
    }

    private mutating func line(_ suffix: String, _ labels: String, _ value: String) {
        guard !isSkipped else { return }
        put("\(name)\(suffix)\(labels.isEmpty ? "" : "{\(labels)}") \(value)\n")
    }

    private mutating func put(_ text: String) { bytes.append(contentsOf: text.utf8) }

    /// A number that Go's `ParseFloat` reads, without a fraction if it is whole.
    static func text(of value: Double) -> String {
        if value.isNaN { return "NaN" }
        if value.isInfinite { return value > 0 ? "+Inf" : "-Inf" }
        guard abs(value) <= 1 / .ulpOfOne, let whole = Int64(exactly: value) else {
            return "\(value)"
        }
        return "\(whole)"
    }

    /// Escapes backslashes and line feeds, and in values of labels also quotation marks.
    static func escaped(_ text: String, quotes: Bool = false) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": escaped += "\\\\"
            case "\n": escaped += "\\n"
            case "\"" where quotes: escaped += "\\\""
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}

/// The labels of one series as text: `code="200",method="GET"`.
///
/// They are sorted, so that equal labels give equal texts. The last one of a name counts.
package struct LabelText: Hashable, Sendable {
    /// Most bytes of a value, so that values from outside cannot inflate the page.
    package static let valueBytes = 128

    package let text: String

    package init(_ labels: [(String, String)]) {
        var values: [String: String] = [:]
        for (name, value) in labels { values[name] = Self.cut(value) }
        text = values.sorted { $0.key < $1.key }
            .map { "\($0)=\"\(ExpositionWriter.escaped($1, quotes: true))\"" }
            .joined(separator: ",")
    }

    package static let none = LabelText([])

    private static func cut(_ value: String) -> String {
        guard value.utf8.count > valueBytes else { return value }
        var kept = value[...]
        while kept.utf8.count > valueBytes { kept.removeLast() }
        return String(kept)
    }
}

/// The name, the kind and the help text of a family of series.
package struct MetricDescription: Equatable, Sendable {
    /// The name in snake_case, ending with the base unit, and for a counter with `_total`.
    package let name: String
    package let kind: MetricKind
    package let help: String

    package init(_ name: String, _ kind: MetricKind, _ help: String) {
        self.name = name
        self.kind = kind
        self.help = help
    }
}

/// The type of a family, as a `# TYPE` line names it.
package enum MetricKind: String, Sendable {
    case counter, gauge, histogram
}
