// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayHealth
import Inspection
import TestSupport
import Testing

@testable import pingd

/// `pingd --observe`, as a program.
@Suite(.scoped) struct ObserveTests {
    private static let key = Data(repeating: 7, count: 16).base64EncodedString()

    @Test func `it opens no gossip port, takes a key at a reload, and ends well`() throws {
        let member = try NodeProcess("member", ["--key", Self.key])
        let settings = "observe: \(member.address)\nobserve-interval: 1s\n"
        let file = try TemporaryFile(settings)
        // A node could not start: the member has this port.
        let watcher = try NodeProcess("watcher", ["--config", file.path], port: member.port)
        try eventually { try watcher.ask("GET /status").body.contains("is encrypted") }
        #expect(try watcher.ask("GET /readyz").status == 503)

        try (settings + "key: \(Self.key)\n").write(
            toFile: file.path,
            atomically: false,
            encoding: .utf8
        )
        try file.setMode(0o600)
        watcher.program.send(signal: SIGHUP)
        try watcher.wait(forMembers: 1)
        #expect(try watcher.ask("POST /send", body: #"{"text":"a"}"#).status == 409)

        try "name: x\n".write(toFile: file.path, atomically: false, encoding: .utf8)
        watcher.program.send(signal: SIGHUP)
        #expect(watcher.program.errors.wait(for: "needs a restart") != nil)
        try watcher.stop()
    }

    @Test func `the kind sets the port and the transport`() throws {
        let flags = ["--observe", "a,b:1", "--observe-kind", "consul"]
        let settings = try #require(try Settings.read(flags).observerSettings())
        #expect(settings.addresses.map(\.port) == [8_301, 1])
        #expect(settings.look.transport == .plain)
    }

    @Test(arguments: [
        (["--join", "b"], "--join: only a member"),
        (["--ping", "1s"], "--ping: only a member"),
        (["--observe", "name/b"], "--observe: \"name/b\" is not valid"),
        (["--cidrs-allowed", "10"], "--cidrs-allowed: \"10\" is not a network"),
        (
            ["--observe-kind", "serf", "--observe-tls-server-name", "a"],
            "--observe-kind: serf does"
        ),
    ])
    func `settings that contradict it are refused`(flags: [String], start: String) throws {
        let sentence = try Settings.refusal(["--observe", "a"] + flags)?.sentence
        #expect(sentence?.hasPrefix(start) == true, "\(sentence ?? "accepted")")
    }
}
