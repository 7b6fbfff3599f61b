// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Prometheus's text format, version 0.0.4, read strictly.
struct Exposition {
    struct Malformed: Error {
        let line: String
        let why: String
    }

    struct Sample: Equatable {
        let name: String
        let labels: [String: String]
        let value: Double
    }

    struct Family: Equatable {
        let name: String
        let help: String
        let type: String
        var samples: [Sample] = []

        /// Names of the labels that any of its values has, but for bounds of buckets.
        var labels: Set<String> { Set(samples.flatMap(\.labels.keys)).subtracting(["le"]) }

        /// The help text without its list of labels.
        var meaning: String { String(help.split(separator: " Labels: ")[0]) }

        /// The labels that the help text lists, in alphabetical order.
        var declaredLabels: [String] {
            help.split(separator: " Labels: ").dropFirst().flatMap { list in
                list.dropLast().split(separator: ", ").map(String.init)
            }
        }
    }

    private struct Series: Hashable {
        let name: String
        let labels: [String: String]
    }

    private(set) var families: [Family] = []
    private var series: Set<Series> = []

    /// Every family must have its help, then its type, then its values, and come once.
    init(_ text: String) throws {
        guard text.hasSuffix("\n") else { throw Malformed(line: "", why: "no line end at the end") }
        let reader = SampleReader()
        var help: (name: String, text: String)?
        for line in text.split(separator: "\n").map(String.init) {
            if line.hasPrefix("# HELP ") {
                let parts = line.dropFirst(7).split(separator: " ", maxSplits: 1)
                guard parts.count == 2, help == nil else {
                    throw Malformed(line: line, why: "help without its type")
                }
                help = (String(parts[0]), String(parts[1]))
            } else if line.hasPrefix("# TYPE ") {
                let parts = line.dropFirst(7).split(separator: " ").map(String.init)
                guard parts.count == 2, let said = help, said.name == parts[0],
                    !families.contains(where: { $0.name == parts[0] })
                else { throw Malformed(line: line, why: "a family twice, or without help") }
                families.append(Family(name: parts[0], help: said.text, type: parts[1]))
                help = nil
            } else {
                try add(try reader.sample(line), line)
            }
        }
    }

    subscript(name: String) -> Family? { families.first { $0.name == name } }

    /// The value of a series with exactly those labels.
    func value(_ name: String, _ labels: [String: String] = [:]) -> Double? {
        families.lazy.flatMap(\.samples).first { $0.name == name && $0.labels == labels }?.value
    }

    /// Everything that may only grow, by its name and labels as text.
    var growing: [String: Double] {
        var values: [String: Double] = [:]
        for family in families where family.type != "gauge" {
            for sample in family.samples where !sample.name.hasSuffix("_sum") {
                let labels = sample.labels.sorted { $0.key < $1.key }.map { "\($0)=\($1)" }
                values["\(sample.name){\(labels.joined(separator: ","))}"] = sample.value
            }
        }
        return values
    }

    private mutating func add(_ sample: Sample, _ line: String) throws {
        guard let family = families.last else { throw Malformed(line: line, why: "no family") }
        let endings = family.type == "histogram" ? ["_bucket", "_sum", "_count"] : [""]
        guard endings.contains(where: { family.name + $0 == sample.name }) else {
            throw Malformed(line: line, why: "not of \(family.name)")
        }
        guard series.insert(Series(name: sample.name, labels: sample.labels)).inserted else {
            throw Malformed(line: line, why: "a series twice")
        }
        families[families.count - 1].samples.append(sample)
    }

    /// Its patterns are made once, because that takes longer than to match them.
    private struct SampleReader {
        let line = #/([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.+)\})? (\S+)/#
        let label = #/([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\.)*)",?/#

        func sample(_ text: String) throws -> Sample {
            guard let match = text.wholeMatch(of: line), let value = number(match.3) else {
                throw Malformed(line: text, why: "no sample")
            }
            var labels: [String: String] = [:]
            var rest = match.2 ?? ""
            while let label = rest.prefixMatch(of: label) {
                guard labels.updateValue(String(label.2), forKey: String(label.1)) == nil else {
                    throw Malformed(line: text, why: "a label twice")
                }
                rest = rest[label.range.upperBound...]
            }
            guard rest.isEmpty else { throw Malformed(line: text, why: "labels") }
            return Sample(name: String(match.1), labels: labels, value: value)
        }

        private func number(_ text: Substring) -> Double? {
            switch text {
            case "NaN": .nan
            case "+Inf": .infinity
            case "-Inf": -.infinity
            default: Double(text)
            }
        }
    }
}

extension ServedNode {
    /// Also checks the labels that each family declares, which the reference of metrics shows.
    func metrics() throws -> Exposition {
        let page = try Exposition(try ask("GET /metrics").body)
        for family in page.families where !family.samples.isEmpty {
            #expect(family.labels.sorted() == family.declaredLabels, "\(family.name)")
        }
        return page
    }
}
