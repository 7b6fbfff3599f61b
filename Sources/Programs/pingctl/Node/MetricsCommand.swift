// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText
import Terminal
import TextForms

/// `pingctl metrics`: GET /metrics.
struct MetricsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "metrics",
        abstract: "Shows the node's metrics, as Prometheus text, as a table or as JSON.",
        discussion: """
            EXAMPLES
              pingctl metrics
              pingctl metrics --name 'pingd_http_*' -o table
              pingctl metrics -o ndjson | grep queue
            """
    )

    @Option(
        help: ArgumentHelp(
            "Only metrics with this name; * and ? are wildcards. If none matches, the exit "
                + "code is 1.",
            valueName: "glob"
        )
    )
    var name: String?

    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: ArgumentHelp(
            "Output format. text is the raw response, table is human-readable, and ndjson has one "
                + "line per value.",
            valueName: "format"
        )
    )
    var output = MetricsFormat.text

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(
            environment: session.environment,
            acceptsNodeOption: true
        )
        let bytes = try client.bytes("/metrics", as: "text/plain")
        if name == nil, output == .text {
            session.console.write(foreign: bytes)
            return .done
        }
        let families = chosen(from: MetricsText.families(String(decoding: bytes, as: UTF8.self)))
        switch output {
        case .text: session.console.write(foreign: Array(families.map(\.text).joined().utf8))
        case .table where families.isEmpty: break
        case .table: session.console.write(MetricsReport.table(families, for: session.console))
        case .json:
            let array = MetricsReport.lines(families).joined(separator: [UInt8(ascii: ",")])
            session.console.write(Array("[".utf8) + Array(array) + Array("]\n".utf8))
        case .ndjson:
            session.console.write(json: MetricsReport.lines(families).flatMap { $0 + [0x0A] })
        }
        if let name, families.isEmpty {
            session.console.complain("no metric matches \"\(name)\"; see pingctl metrics")
            return .no
        }
        return .done
    }

    /// Families whose own name matches, or the name of one of their samples.
    private func chosen(from families: [MetricFamily]) -> [MetricFamily] {
        guard let name else { return families }
        // No metric has a name as long as a pattern that is too long.
        guard let pattern = Glob(name) else { return [] }
        return families.filter { family in
            pattern.matches(family.name) || family.samples.contains { pattern.matches($0.name) }
        }
    }
}

/// Samples that belong together, as the Prometheus text format 0.0.4 writes them.
struct MetricFamily: Equatable {
    struct Sample: Equatable {
        /// The family's name, or that with `_sum`, `_count` or `_bucket` behind it.
        var name: String
        /// In the order of the text.
        var labels: [Label]
        /// As it was written: a number, `NaN`, `+Inf` or `-Inf`.
        var value: String
    }

    struct Label: Equatable {
        var name: String
        var value: String
    }

    var name: String
    /// `counter`, `gauge`, `histogram`, `summary` or `untyped`.
    var type = "untyped"
    var samples: [Sample] = []
    /// The lines it was read from.
    var text = ""

    /// Whether a sample is one of this family, by its name.
    func has(_ sample: Sample) -> Bool {
        ["", "_bucket", "_sum", "_count"].contains { name + $0 == sample.name }
    }
}

/// How metrics are shown.
enum MetricsFormat: String, CaseIterable, ExpressibleByArgument {
    /// As the server sent them.
    case text
    case table
    /// An array of samples.
    case json
    /// One line of JSON per sample.
    case ndjson
}

/// Metrics in formats other than their own.
enum MetricsReport {
    static func table(_ families: [MetricFamily], for console: Console) -> String {
        console.table(
            ["NAME", "TYPE", "VALUE", "LABELS"],
            dispensable: [1],
            families.flatMap { family in
                family.samples.map { sample in
                    let labels = sample.labels.map { "\($0.name)=\($0.value)" }
                    return [
                        "\(sample.name)", "\(family.type)", "\(sample.value)",
                        "\(labels.joined(separator: " "))",
                    ]
                }
            }
        )
    }

    /// `{"name":…,"type":…,"labels":{…},"value":…}` for each sample.
    static func lines(_ families: [MetricFamily]) -> [[UInt8]] {
        families.flatMap { family in family.samples.map { line($0, type: family.type) } }
    }

    private static func line(_ sample: MetricFamily.Sample, type: String) -> [UInt8] {
        JSONWriter.object { json in
            json.member("name", sample.name)
            json.member("type", type)
            json.key("labels")
            json.object { json in
                for label in sample.labels {
                    json.key(label.name)
                    json.string(label.value)
                }
            }
            json.key("value")
            // A string if JSON cannot write the value as a number, such as NaN.
            if isJSONNumber(sample.value) {
                json.raw(Array(sample.value.utf8)[...])
            } else {
                json.string(sample.value)
            }
        }
    }

    private static func isJSONNumber(_ text: String) -> Bool {
        var reader = JSONReader(Array(text.utf8), dialect: .strict, maximumDepth: 1)
        guard (try? reader.kind()) == .number, (try? reader.skip()) != nil else { return false }
        return (try? reader.finish()) != nil
    }
}

/// Reads the Prometheus text format, version 0.0.4.
enum MetricsText {
    /// The families in their order; lines that are not of the format are left out.
    static func families(_ text: String) -> [MetricFamily] {
        var families: [MetricFamily] = []
        for line in text.textLines {
            let words = line.split(separator: " ", maxSplits: 3)
            let isType = line.hasPrefix("# TYPE ")
            let sample = sample(line[...])
            let name: String
            if let sample {
                name = families.last.flatMap { $0.has(sample) ? $0.name : nil } ?? sample.name
            } else if isType || line.hasPrefix("# HELP "), words.count > 2 {
                name = String(words[2])
            } else {
                continue
            }
            if families.last?.name != name { families.append(MetricFamily(name: name)) }
            let last = families.count - 1
            families[last].text += line + "\n"
            if isType { families[last].type = words.count > 3 ? String(words[3]) : "" }
            if let sample { families[last].samples.append(sample) }
        }
        return families
    }

    private static func sample(_ line: Substring) -> MetricFamily.Sample? {
        guard let first = line.first, first != "#" else { return nil }
        let name = line.prefix { $0 != "{" && $0 != " " && $0 != "\t" }
        var rest = line[name.endIndex...]
        var labels: [MetricFamily.Label] = []
        if rest.first == "{" {
            guard let found = takeLabels(from: &rest) else { return nil }
            labels = found
        }
        // A time may come behind the value.
        guard !name.isEmpty,
            let value = rest.split(whereSeparator: { $0 == " " || $0 == "\t" }).first
        else { return nil }
        return MetricFamily.Sample(name: String(name), labels: labels, value: String(value))
    }

    /// Takes `{a="b",c="d"}` from the beginning of the text.
    private static func takeLabels(from text: inout Substring) -> [MetricFamily.Label]? {
        var labels: [MetricFamily.Label] = []
        text.removeFirst()
        while true {
            text = text.drop { $0 == " " || $0 == "," }
            if text.first == "}" {
                text.removeFirst()
                return labels
            }
            let name = text.prefix { $0 != "=" }
            text = text[name.endIndex...].dropFirst()
            guard !name.isEmpty, let value = takeQuoted(from: &text) else { return nil }
            labels.append(MetricFamily.Label(name: String(name), value: value))
        }
    }

    /// Takes a value in quotation marks, and resolves `\\`, `\"` and `\n` in it.
    private static func takeQuoted(from text: inout Substring) -> String? {
        guard text.popFirst() == "\"" else { return nil }
        var value = ""
        while let character = text.popFirst() {
            switch character {
            case "\"": return value
            case "\\": value += text.popFirst().map { $0 == "n" ? "\n" : String($0) } ?? ""
            default: value.append(character)
            }
        }
        return nil
    }
}
