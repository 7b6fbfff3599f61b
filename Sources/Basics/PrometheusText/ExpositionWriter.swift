// SPDX-License-Identifier: Apache-2.0

package import Counting
import TextForms

/// Writes Prometheus's text format, version 0.0.4.
///
/// Each family of series has a `# HELP` line, a `# TYPE` line, and a line for each value.
///
/// `GET /metrics` is written with it.
package struct ExpositionWriter: Sendable {
    /// The media type of the format.
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    /// Room in a line for a suffix, the signs and a number.
    private static let spareBytes: Int = 64

    package private(set) var bytes: [UInt8] = []
    /// The families so far: Prometheus refuses a page that has one twice.
    private var begun: Set<String> = []
    private var name: [UInt8] = []
    private var isSkipped = false
    /// The bounds of the last histogram, and their labels; the next mostly has the same.
    private var bounds: (values: [Double]?, labels: [LabelText]) = (nil, [])

    package init(capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    /// Begins a family, whose values follow; a second one with the same name is left out.
    package mutating func begin(_ description: MetricDescription) {
        name = Array(description.name.utf8)
        isSkipped = !begun.insert(description.name).inserted
        guard !isSkipped else { return }
        let labels: String = description.labels.sorted().joined(separator: ", ")
        let help: String = description.help + (labels.isEmpty ? "" : " Labels: \(labels).")
        bytes += "# HELP \(description.name) \(Self.escaped(help))\n".utf8
        bytes += "# TYPE \(description.name) \(description.kind.rawValue)\n".utf8
    }

    /// The names of `more` must come after those of `labels`.
    package mutating func sample(
        _ value: UInt64,
        _ labels: LabelText = .none,
        _ more: LabelText = .none
    ) {
        line("", labels.bytes, more.bytes) { $0.put(digitsOf: value) }
    }

    package mutating func sample(_ value: Double, _ labels: LabelText = .none) {
        line("", labels.bytes, value)
    }

    /// Writes the cumulative buckets, then the sum and the count.
    package mutating func sample(_ histogram: HistogramCounts, _ labels: LabelText = .none) {
        if histogram.bounds.values != bounds.values {
            let all: [Double] = histogram.bounds.values
            bounds = (all, (all + [.infinity]).map { LabelText([("le", Self.text(of: $0))]) })
        }
        var count: UInt64 = 0
        for (bucket, bound) in zip(histogram.buckets, bounds.labels) {
            count &+= bucket
            line("_bucket", labels.bytes, bound.bytes) { $0.put(digitsOf: count) }
        }
        line("_sum", labels.bytes, histogram.sum)
        line("_count", labels.bytes, []) { $0.put(digitsOf: count) }
    }

    private mutating func line(_ suffix: StaticString, _ labels: [UInt8], _ value: Double) {
        line(suffix, labels, []) { line in Self.text(of: value).withBytes { line.put($0) } }
    }

    @inline(__always)
    private mutating func line(
        _ suffix: StaticString,
        _ labels: [UInt8],
        _ more: [UInt8],
        value: (inout ShortText) -> Void
    ) {
        guard !isSkipped else { return }
        let capacity: Int = name.count + labels.count + more.count + Self.spareBytes
        ShortText.append(to: &bytes, capacity: capacity) { [name] line in
            line.put(name.span)
            line.put(suffix)
            if !labels.isEmpty || !more.isEmpty {
                line.put("{")
                line.put(labels.span)
                if !labels.isEmpty, !more.isEmpty { line.put(",") }
                line.put(more.span)
                line.put("}")
            }
            line.put(" ")
            value(&line)
            line.put("\n")
        }
    }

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
        guard text.utf8.contains(where: { $0 == 0x5C || $0 == 0x0A || $0 == 0x22 }) else {
            return text
        }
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

    let bytes: [UInt8]

    package init(_ labels: [(String, String)]) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(96)
        // The sort is stable, so of equal names the last one is followed by another name.
        let isSorted: Bool = labels.indices.dropFirst().allSatisfy {
            labels[$0 - 1].0 <= labels[$0].0
        }
        let sorted: [(String, String)] = isSorted ? labels : labels.sorted { $0.0 < $1.0 }
        for (index, (name, value)) in sorted.enumerated()
        where index + 1 == sorted.count || sorted[index + 1].0 != name {
            let text: String = ExpositionWriter.escaped(Self.cut(value), quotes: true)
            let isFirst: Bool = bytes.isEmpty
            ShortText.append(to: &bytes, capacity: name.utf8.count + text.utf8.count + 4) { label in
                if !isFirst { label.put(",") }
                name.withBytes { label.put($0) }
                label.put("=\"")
                text.withBytes { label.put($0) }
                label.put("\"")
            }
        }
        self.bytes = bytes
    }

    package var text: String { String(decoding: bytes, as: UTF8.self) }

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
    /// The names of the labels, which the help line lists since a family may have no series yet.
    private(set) var labels: [String] = []

    package init(_ name: String, _ kind: MetricKind, _ help: String) {
        self.name = name
        self.kind = kind
        self.help = help
    }

    /// The same family, with these labels.
    package func by(_ labels: [String]) -> Self {
        var labelled = self
        labelled.labels = labels
        return labelled
    }
}

/// The type of a family, as a `# TYPE` line names it.
package enum MetricKind: String, Sendable {
    case counter, gauge, histogram
}
