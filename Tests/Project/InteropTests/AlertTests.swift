// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// The series of some nodes at one moment, with the labels that Prometheus gives them.
private struct Scrape {
    var values: [String: String] = [:]

    init() {}

    init(_ nodes: [NodeProcess], down: [NodeProcess] = []) throws {
        for node in down { values[#"up{job="pingd",instance="\#(node.name)"}"#] = "0" }
        for node in nodes {
            // A status checks the node, which spares the wait for its next self-check.
            _ = try node.ask("GET /status?local=true")
            let own = #"job="pingd",instance="\#(node.name)""#
            values["up{\(own)}"] = "1"
            for line in try node.ask("GET /metrics").body.split(separator: "\n")
            where !line.hasPrefix("#") && !line.contains("_bucket{") {
                let space = try #require(line.lastIndex(of: " "))
                let parts = line[..<space].split(separator: "{", maxSplits: 1)
                let labels = parts.count == 2 ? ",\(parts[1])" : "}"
                values["\(parts[0]){\(own)\(labels)"] = String(line[space...].dropFirst())
            }
        }
    }
}

/// The alerts that fire in the last minute, when each scrape has lasted for its minutes.
private func firing(after phases: [(minutes: Int, scrape: Scrape)], by label: String = "alertname")
    throws -> [String]
{
    let series = Set(phases.flatMap(\.scrape.values.keys)).map { name in
        let words = phases.enumerated().map { index, phase in
            let hasEnded = index > 0 && phases[index - 1].scrape.values[name] != nil
            return phase.scrape.values[name].map { "\($0)+0x\(phase.minutes - 1)" }
                ?? "\(hasEnded ? "stale" : "_") _x\(phase.minutes - 1)"
        }
        return ["series": name, "values": words.joined(separator: " ")]
    }
    let query: [String: Any] = [
        "expr": #"ALERTS{alertstate="firing"}"#, "exp_samples": [String](),
        "eval_time": "\(phases.reduce(-1) { $0 + $1.minutes })m",
    ]
    let file: [String: Any] = [
        "rule_files": [Installation.packagingFile("pingd.rules.yml")],
        "tests": [["interval": "1m", "input_series": series, "promql_expr_test": [query]]],
    ]
    let path = try Temporary.folder().appending(path: "alerts.json")
    try JSONSerialization.data(withJSONObject: file, options: .withoutEscapingSlashes).write(
        to: path
    )
    let result = try TestProgram(installed: "promtool").run(["test", "rules", path.path()])
    let said = result.output + result.errors
    try #require(result.status == 0 || said.contains("got:"), "\(said)")
    return said.matches(of: try Regex<(Substring, Substring)>(#"\b\#(label)="([^"]+)""#)).map {
        String($0.1)
    }.sorted()
}

extension RealPrograms {
    /// The packaged alerts, given the series of real nodes.
    @Suite(.enabled(if: TestRun.has("promtool"), "no prometheus: scripts/test --peers"))
    struct AlertTests {
        /// Without the alerts that a busy machine can cause.
        private func alerts(_ phases: (minutes: Int, scrape: Scrape)...) throws -> [String] {
            try firing(after: phases).filter { !["PingdUnhealthy", "PingdPaused"].contains($0) }
        }

        /// Each case is a job of its own, in which two nodes see the trouble, or one its own.
        @Test func `every error and warning gives one alert, also one of a later release`() throws {
            let page = try String(
                contentsOfFile: Installation.packagingFile("../../docs/reference/findings.md"),
                encoding: .utf8
            )
            let codes = page.matches(of: /### `([a-z-]+)`/).map { String($0.1) } + ["unheard-of"]
            try #require(codes.count > 100)
            var (scrape, jobs) = (Scrape(), [String]())
            scrape.values[#"up{job="pingd",instance="a"}"#] = "1"
            for code in codes {
                for (severity, member, subject) in [
                    ("warning", "a", "x"), ("error", "a", ""), ("warning", "", ""),
                    ("error", "c", "x"),
                ] {
                    let job = "\(code)/\(severity)/\(member)"
                    jobs.append(job)
                    for node in member == "a" ? ["a"] : ["a", "b"] {
                        let own = #"job="\#(job)",instance="\#(node)""#
                        let labels =
                            #"code="\#(code)",severity="\#(severity)","#
                            + #"member="\#(member)",subject="\#(subject)""#
                        scrape.values[#"pingd_verdict{\#(own),member="\#(node)"}"#] = "2"
                        scrape.values["pingd_trouble{\(own),\(labels)}"] = "1"
                    }
                }
            }
            let fired = try firing(after: [(12, scrape)], by: "job")
            let differences = Array(fired.difference(from: jobs.sorted()))
            #expect(differences == [])
        }

        private func wait(at node: NodeProcess, for text: String) throws {
            try eventually(text) { try node.ask("GET /status?local=true").body.contains(text) }
        }

        @Test func `the crash of a service's last instance is one alert, which ends with it`()
            throws
        {
            let address = TestPort.address()
            let application = try TestSocket(listeningAt: address)
            let node = try NodeProcess("web1", ["--service-register", "127.0.0.1/32"])
            let other = try NodeProcess("web2", ["--join", node.address])
            try other.wait(forMembers: 2)
            let add = ["services", "add", "db/one", "tcp://\(address)", "--url", node.url]
            #expect(try TestProgram("pingctl").run(add).status == 0)
            try eventually { try other.ask("GET /services/db").body.contains(#""healthy":1"#) }
            let healthy = try Scrape([node, other])
            _ = try node.ask("DELETE /services/db/instances/one?crashed=true")
            application.shutDown()
            try eventually { try other.ask("GET /services/db").status == 404 }
            let crashed = try Scrape([node, other])
            _ = try node.ask("POST /services/db/retire", body: "{}")
            let retired = try Scrape([node, other])
            #expect(try alerts((70, healthy)) == [])
            #expect(try alerts((70, healthy), (2, crashed)) == ["PingdServiceDown"])
            #expect(try alerts((70, healthy), (5, crashed), (2, retired)) == [])
        }

        @Test func `a death that all nodes find is one alert after a minute`() throws {
            let first = try NodeProcess.local("a")
            let others = try ["b", "c"].map {
                try NodeProcess.local($0, ["--join", first.address])
            }
            for node in [first] + others { try node.wait(forMembers: 3) }
            let healthy = try Scrape([first] + others)
            others[1].program.kill()
            let rest = [first, others[0]]
            for node in rest {
                try wait(at: node, for: #""code":"process-ended","severity":"error""#)
            }
            let dead = try Scrape(rest, down: [others[1]])
            #expect(try alerts((70, healthy), (1, dead)) == [])
            #expect(try alerts((70, healthy), (15, dead)) == ["PingdMembersDead"])
        }

        @Test func `the errors that the general alert leaves out have alerts of their own`() throws
        {
            let address = TestPort.address()
            let node = try NodeProcess(
                "web1",
                ["--service", "db=tcp://\(address)", "--forward", "\(TestPort.address())=cache"]
                    + ["--data-dir", Temporary.folder().path(), "--inbox-messages", "2"]
            )
            _ = try node.ask("GET /messages?consumer=mailer")
            let before = try Scrape([node])
            for _ in 0..<10 { _ = try node.ask("POST /send", body: #"{"to":"web1","text":"x"}"#) }
            for code in ["service-down", "service-missing", "messages-lost"] {
                try wait(at: node, for: #""code":"\#(code)","severity":"error""#)
            }
            let fired = try alerts((5, before), (2, Scrape([node])))
            #expect(fired.count { $0 == "PingdServiceDown" } == 2, "\(fired)")
            #expect(
                fired.contains("PingdReaderLosesMessages") && !fired.contains("PingdFindsError")
            )
        }
    }
}
