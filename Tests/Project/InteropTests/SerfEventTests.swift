// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Events and queries between pingd and Serf's agents, as their users send them.
@Suite(
    .scoped,
    .openGossip,
    .whenAsked,
    .unlabelled,
    .serialized,
    .enabled(if: TestRun.has("serf"), "no serf: scripts/test --peers")
)
struct SerfEventTests {
    private struct Result: Decodable {
        struct Answer: Decodable {
            let from: String
            let text: String?
        }

        let answers: [Answer]
        let silent: [String]
    }

    private struct Taken: Decodable {
        let id, name, from: String
        let text: String?
    }

    /// What `GET /events` tells of the events that applications have sent.
    private func events(of node: NodeProcess) throws -> [String] {
        let arguments = ["--max-time", "1", "--no-buffer"]
        return try node.curl("/events?types=user-event&after=0", arguments).body
            .split(separator: "\n")
            .filter { $0.hasPrefix("data: ") }
            .map(String.init)
    }

    @Test func `events go both ways, once each`() throws {
        let serf = try SerfAgent.start("serf1")
        let swift = try NodeProcess.local("swift1", ["--serf", "--join", serf.address])
        try serf.lists("swift1", "alive")
        #expect(try serf.run("event", ["deploy", "v1"]).status == 0)
        try eventually("an event of Serf", within: .untilSynced) {
            try events(of: swift).count == 1
        }
        let sent = try swift.curl("/events/restart", ["--data", "now"])
        #expect(sent.status == 202)
        try eventually("an event of pingd", within: .untilSynced) {
            !serf.said("user-event: restart").isEmpty
        }
        let heard = try events(of: swift)
        #expect(heard.count == 2)
        #expect(heard[0].contains(#""name":"deploy","time":"#))
        #expect(heard[0].contains(#""text":"v1""#))
        let late = try NodeProcess.local("swift2", ["--serf", "--join", serf.address])
        try eventually("the events from before", within: .untilSynced) {
            try events(of: late).count == 2
        }
        #expect(serf.said("user-event: restart").count == 1)
    }

    @Test func `queries are answered both ways`() async throws {
        let serf = try SerfAgent.start("serf1", ["-event-handler=query:load=echo 0.42"])
        let swift = try NodeProcess.local("swift1", ["--serf", "--join", serf.address])
        try serf.lists("swift1", "alive")
        let asked = try swift.curl("/queries/load?to=serf1", ["--request", "POST"])
        let result = try asked.decode(Result.self)
        #expect(result.answers.map(\.from) == ["serf1"] && result.silent == [])
        #expect(result.answers[0].text == "0.42\n")

        #expect(try swift.curl("/queries/next?names=uptime").status == 204)
        async let query = serf.run("query", ["-timeout=20s", "-node=swift1", "uptime", "all"])
        let taken = try swift.curl("/queries/next?names=uptime&wait=20s")
            .decode(Taken.self)
        #expect((taken.name, taken.from, taken.text) == ("uptime", "serf1", "all"))
        let path = "/queries/\(taken.id)/answer"
        #expect(try swift.curl(path, ["--data", "three days"]).status == 204)
        let answered = try await query
        #expect(answered.output.contains("Response from 'swift1': three days"))
    }
}
