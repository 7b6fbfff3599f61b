// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A Prometheus that scrapes nodes and judges them by the project's alerts.
final class Prometheus: Sendable {
    /// One series of an answer, as its HTTP API shows it.
    struct Series: Decodable {
        let metric: [String: String]
        /// A moment, and a number as text.
        private let value: [Value]

        var number: Double? { value.count == 2 ? value[1].text.flatMap { Double($0) } : nil }

        private enum Value: Decodable {
            case moment(Double)
            case number(String)

            init(from decoder: any Decoder) throws {
                let container = try decoder.singleValueContainer()
                if let text = try? container.decode(String.self) {
                    self = .number(text)
                } else {
                    self = .moment(try container.decode(Double.self))
                }
            }

            var text: String? {
                if case .number(let text) = self { text } else { nil }
            }
        }
    }

    let program: RunningProgram
    private let port = TestPort.next()

    /// Scrapes these nodes, and under another job those that `guide` tells it of.
    private init(scraping nodes: [NodeProcess], guide: NodeProcess?, directory: URL) throws {
        let targets = nodes.map { "'127.0.0.1:\($0.httpPort)'" }.joined(separator: ", ")
        let discovery = guide.map { Self.discovery(through: $0) } ?? ""
        let file = directory.appendingPathComponent("prometheus.yml")
        let configuration = """
            global: { scrape_interval: 200ms, scrape_timeout: 200ms, evaluation_interval: 200ms }
            rule_files: ['\(Installation.packagingFile("pingd.rules.yml"))']
            scrape_configs:
              - job_name: pingd
                static_configs: [{ targets: [\(targets)] }]
            \(discovery)

            """
        try Data(configuration.utf8).write(to: file)
        program = try TestProgram(installed: "prometheus").start(
            [
                "--config.file=\(file.path)", "--storage.tsdb.path=\(directory.path)/data",
                "--web.listen-address=127.0.0.1:\(port)", "--log.level=warn",
            ]
        )
    }

    private static func discovery(through node: NodeProcess) -> String {
        """
          - job_name: found
            http_sd_configs: [{ url: '\(node.url)/sd/prometheus', refresh_interval: 500ms }]
            relabel_configs:
              - { source_labels: [__meta_pingd_name], target_label: instance }
              - { source_labels: [__meta_pingd_tag_role], target_label: role }
        """
    }

    /// What it answers to an expression now.
    func query(_ expression: String) throws -> [Series] {
        struct Answer: Decodable {
            struct Found: Decodable {
                let result: [Series]
            }

            let data: Found
        }
        let asked = try ask("query", ["--data-urlencode", "query=\(expression)"])
        return try JSONDecoder().decode(Answer.self, from: Data(asked.utf8)).data.result
    }

    /// Waits until an expression has exactly these values, in whatever order.
    func shows(
        _ values: Double...,
        for expression: String,
        within limit: Duration = .seconds(20)
    ) throws {
        try eventually("\(expression) to be \(values)", within: limit) {
            try query(expression).compactMap(\.number).sorted() == values.sorted()
        }
    }

    func ask(_ path: String, _ arguments: [String] = []) throws -> String {
        let url = "http://127.0.0.1:\(port)/api/v1/\(path)"
        let asked = try TestProgram(installed: "curl").run(
            ["--silent", "--show-error", "--fail", "--get"] + arguments + [url]
        )
        guard asked.status == 0 else { throw TestFailure(asked.errors) }
        return asked.output
    }
}

extension Prometheus {
    /// Starts one and waits until it answers.
    static func start(scraping nodes: [NodeProcess], guide: NodeProcess? = nil) throws -> Prometheus
    {
        let directory = try Temporary.folder()
        let prometheus = try Prometheus(scraping: nodes, guide: guide, directory: directory)
        try prometheus.program.waitUntilReady {
            (try? prometheus.query("vector(1)"))?.count == 1
        }
        return prometheus
    }
}
