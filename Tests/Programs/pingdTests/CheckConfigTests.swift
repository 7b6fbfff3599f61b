// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingd

/// `--check-config`: what would be, without being it.
@Suite(.scoped, .unlabelled) struct CheckConfigTests {
    private func check(
        _ arguments: [String],
        environment: [String: String] = [:]
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingd").run(
            ["--check-config", "--name", "n"] + arguments,
            environment: environment
        )
    }

    private static func lines(_ text: String) -> [String: String] {
        var lines: [String: String] = [:]
        for line in text.split(separator: "\n") {
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2 else { continue }
            lines[String(parts[0])] = parts[1].split(separator: " ").joined(separator: " ")
        }
        return lines
    }

    @Test func `every setting is said, with its place`() throws {
        let token = try TemporaryFile("one\ntwo read")
        let file = try TemporaryFile("label: from file\nhttp-token-file: \(token.path)")
        let outcome = try check(
            ["--config", file.path, "--join", "a,b", "--suspicion-mult", "9"],
            environment: ["PINGD_PING": "3s"]
        )
        #expect(outcome.status == 0)
        #expect(outcome.errors == "")
        let lines = Self.lines(outcome.output)
        for setting in Setting.all { #expect(lines[setting.name] != nil, "\(setting.name)") }
        #expect(lines["name"] == "n # --name")
        #expect(lines["label"] == "\"from file\" # \(file.path):1: label")
        #expect(lines["http-token-file"]?.hasSuffix(": 2 tokens") == true)
        #expect(lines["join"] == "[\"a,b\"] # --join")
        #expect(lines["ping"] == "3s # PINGD_PING")
        #expect(lines["suspicion-mult"] == "9 # --suspicion-mult")
        #expect(lines["probe-interval"] == "1s # default of the profile")
        #expect(lines["http"] == "127.0.0.1:8946 # default")
        #expect(lines["http-max-body"] == "1048576 # default")
    }

    @Test func `what is on has its default, and what is off has none`() throws {
        let lines = Self.lines(try check([]).output)
        let off = lines.filter { $0.value.hasPrefix("#") }.keys.sorted()
        #expect(
            off == [
                "access-log", "advertise", "cidrs-allowed", "data-dir",
                "disable-tcp-pings-for-node",
                "discover", "dns", "forward", "http-host", "http-origin", "http-tls-cert",
                "http-tls-client-ca",
                "http-tls-key", "http-token-file", "join", "key", "keyring", "label", "meta",
                "observe", "observe-kind", "observe-tls-ca", "observe-tls-cert", "observe-tls-key",
                "observe-tls-server-name", "ping",
                "proxy-listen", "proxy-methods", "proxy-path", "public-acme", "public-acme-ca",
                "public-acme-directory", "public-acme-eab-file", "public-acme-peer",
                "public-acme-profile", "public-acme-secret-file",
                "public-acme-webroot", "public-cert", "public-listen", "public-maintenance",
                "public-page", "public-proxy-protocol", "public-ready-path", "public-redirect",
                "public-trusted-proxy", "publish", "send-buffer-bytes",
                "service", "service-allow", "service-check", "service-check-command",
                "service-check-host",
                "service-check-status", "service-connections", "service-domain", "service-register",
                "service-sticky", "service-tags", "service-weight", "site", "sqs", "upstream",
                "upstream-ca",
            ]
        )
        let key = try TemporaryFile(#"["AAAAAAAAAAAAAAAAAAAAAA=="]"#)
        try key.setMode(0o600)
        let one = Self.lines(try check(["--keyring", key.path]).output)
        #expect(one["keyring"]?.hasSuffix(": 1 key") == true, "\(one["keyring"] ?? "")")
    }

    @Test func `what it says is a file that says the same`() throws {
        let first = try check(["--label", "a: \"b\" #c", "--meta", "k=v w", "--ping", "3s"])
        let file = try TemporaryFile(first.output)
        let wanted = try Settings.read([
            "--name", "n", "--label", "a: \"b\" #c", "--meta", "k=v w", "--ping", "3s",
        ])
        let read = try Settings.read(["--config", file.path])
        #expect(read.differences(from: wanted).map(\.name) == [])
    }

    @Test func `a running node is not in the way, and nothing is started`() throws {
        let program = try TestProgram("pingd")
            .start(["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"])
        let log = try #require(program.errors.wait(for: "HTTP API is listening"))
        let address = try #require(
            log.split(separator: " ").last { $0.hasPrefix("address=") }
        ).dropFirst("address=".count).split(separator: "\n")[0]
        #expect(try check(["--http", String(address)]).status == 0)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test func `what would not start is 78, and says where`() throws {
        let file = try TemporaryFile("label: x\nprofile: fast\n")
        let outcome = try check(["--config", file.path])
        #expect(outcome.status == 78)
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingd: \(file.path):2: profile: "))
        let open = try check(["--http", "0.0.0.0:1"])
        #expect(open.status == 78)
        #expect(open.errors.contains("--http-token-file"))
        #expect(try check(["--ping", "3x"]).status == 64)
    }
}
