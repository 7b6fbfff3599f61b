// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// `pingctl history` says what was changed at each member.
@Suite(.scoped) struct ChangeHistoryTests {
    private let server: ScriptedServer

    init() throws {
        server = try ScriptedServer { connection, _ in
            _ = try? connection.head()
            try? connection.send("HTTP/1.1 200 X\r\nConnection: close\r\n\r\n")
        }
    }

    private func pingctl(_ words: String..., at node: NodeProcess) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(words + ["--url", node.url])
    }

    private func changes(at node: NodeProcess) throws -> [HistoryEntryBody] {
        try node.ask("GET /history?changes=true&scope=cluster").decoded(HistoryBody.self).entries
            .filter { !$0.type.hasPrefix("member-") }
    }

    @Test func `another member lists deploys, roll backs and drains, also after a restart`() throws
    {
        let options = [
            "--service-register", "127.0.0.1/32", "--data-dir", try Temporary.folder().path(),
        ]
        var node = try NodeProcess("web1", options)
        let other = try NodeProcess("web2", ["--join", node.address])
        try node.wait(forMembers: 2)
        for version in ["v1", "v2", "v1"] {
            let added = try pingctl(
                "services",
                "add",
                "shop/\(version)",
                server.url,
                "--replace",
                at: node
            )
            try #require(added.status == 0)
        }
        for command in ["drain", "resume", "remove"] {
            if command == "remove" {
                try #require(
                    try pingctl("services", "add", "api/a", server.url, at: node).status == 0
                )
            }
            let name = command == "remove" ? "api/a" : "shop/v1"
            try #require(try pingctl("services", command, name, at: node).status == 0)
        }
        let expected = [
            "deploy: web1 runs shop v1.", "deploy: web1 runs shop v2, after v1.",
            "deploy: web1 runs shop v1, after v2.", "roll-back: web1 has rolled shop back to v1.",
            "drain: web1 has drained shop v1.",
            "resume: web1 has resumed shop v1.", "deploy: web1 runs api a.",
            "instance-end: web1 no longer runs api a.",
        ]
        func listed() throws -> [String] {
            try changes(at: other).map { "\($0.type): \($0.summary)" }
        }
        try eventually { try listed().count >= expected.count }
        #expect(try listed() == expected)
        try node.stop()
        let outcome = try pingctl("history", at: other)
        #expect(outcome.status == 0 && outcome.errors.contains("changes at web1 are not known"))
        node = try node.successor()
        try eventually { try node.ask("GET /services/shop").body.contains(#""healthy":1"#) }
        try eventually { try listed().count >= expected.count }
        #expect(try listed() == expected)
    }

    @Test func `reloads, maintenance and a new key are listed only if they are asked for`() throws {
        let base = "public-listen: \(TestPort.address())\npublish: {a.test: shop}\n"
        let file = try TemporaryFile(base)
        let node = try NodeProcess(
            "web1",
            ["--config", file.path, "--data-dir", Temporary.folder().path()]
        )
        for (text, count) in [("public-maintenance: [a.test]", 2), ("no-such: 1", 3), ("", 5)] {
            try (base + text).write(toFile: file.path, atomically: true, encoding: .utf8)
            node.program.send(signal: SIGHUP)
            try eventually { try changes(at: node).count == count }
        }
        try #require(try pingctl("keys", "rotate", at: node).status == 0)
        try eventually { try changes(at: node).count == 6 }
        let entries = try changes(at: node)
        #expect(
            entries.map(\.type)
                == [
                    "maintenance", "reload", "reload-failed", "maintenance", "reload",
                    "key-rotation",
                ]
        )
        #expect(entries[1].summary.contains("public-maintenance"))
        #expect(entries[2].summary.contains("no-such") && entries[3].summary.contains("no site"))
        #expect(try node.ask("GET /history").decoded(HistoryBody.self).entries.isEmpty)
        #expect(try node.ask("GET /history?scope=cluster&after=1").status == 400)
    }
}
