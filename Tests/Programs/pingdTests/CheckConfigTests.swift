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
        #expect(lines["join"] == "[a, b] # --join")
        #expect(lines["ping"] == "3s # PINGD_PING")
        #expect(lines["suspicion-mult"] == "9 # --suspicion-mult")
        #expect(lines["probe-interval"] == "1s # default of the profile")
        #expect(lines["http"] == "127.0.0.1:8946 # default")
        #expect(lines["http-max-body"] == "1048576 # default")
    }

    @Test func `an error does not repeat the password of a URL`() throws {
        let errors = try check(["--service", "a=http://ann:secret@h:80"]).errors
        #expect(errors.contains("http://...@h:80") && !errors.contains("secret"))
    }

    @Test func `the last line has the result`() throws {
        #expect(try check([]).output.hasSuffix("\n# Nothing is wrong.\n"))
        let warned = try check([], environment: ["PINGD_JION": "a"])
        #expect(warned.output.hasSuffix("\n# pingd would start; see 1 warning.\n"))
    }

    @Test(arguments: [["--config"], ["--http-token-file"], ["--keyring"]])
    func `a named pipe without a writer ends the check`(flag: [String]) throws {
        let pipe = Temporary.path()
        try #require(mkfifo(pipe, 0o600) == 0)
        let outcome = try check(flag + [pipe])
        #expect(outcome.status == 78 && outcome.errors.contains("\(pipe) is a named pipe"))
    }

    @Test(.enabled(if: geteuid() == 0, "only root checks for another user"))
    func `root is told what the unit's user could not read or write`() throws {
        let folder = "/tmp/pingd-unit-\(getpid())"
        try #require(mkdir(folder, 0o755) == 0 && chmod(folder, 0o755) == 0)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func put(_ name: String, _ text: String, mode: mode_t = 0o755) throws {
            try text.write(toFile: "\(folder)/\(name)", atomically: true, encoding: .utf8)
            chmod("\(folder)/\(name)", mode)
        }
        func check(_ file: String = "pingd.yaml", unit: String) throws -> TestProgram.Outcome {
            let shown =
                "LoadState=loaded DynamicUser=yes ProtectSystem=strict StateDirectory=pingd "
                + "'ExecStart=pingd --config \(folder)/pingd.yaml' \(unit)"
            try put("systemctl", "#!/bin/sh\nprintf '%s\\n' \(shown)\n")
            return try self.check(["--config", "\(folder)/\(file)"], environment: ["PATH": folder])
        }
        let settings = "http-token-file: \(folder)/token\ndata-dir: \(folder)/data\n"
        for name in ["pingd.yaml", "draft.yaml"] { try put(name, settings) }
        try put("token", "secret\n", mode: 0o640)
        try #require(chown(folder + "/token", 0, 4_321) == 0 && mkdir(folder + "/data", 0o770) == 0)
        try #require(chown(folder + "/data", 0, 4_321) == 0 && chmod(folder + "/data", 0o770) == 0)
        let refused = try check(unit: "")
        #expect(refused.status == 78 && refused.errors.contains("cannot read \(folder)/token"))
        #expect(refused.errors.contains("mount it at /var/lib/private/pingd"))
        let draft = try check("draft.yaml", unit: "")
        #expect(draft.status == 0 && draft.output.hasSuffix("see 2 warnings.\n"))
        let opened = "SupplementaryGroups=4321 ReadWritePaths=-\(folder)/data"
        #expect(try check(unit: opened).output.hasSuffix("# Nothing is wrong.\n"))
        #expect(try check(unit: opened + " PrivateTmp=yes").errors.contains("the unit hides"))
    }

    @Test func `what is on has its default, and what is off has none`() throws {
        let lines = Self.lines(try check([]).output)
        let off = lines.filter { $0.value.hasPrefix("#") }.keys.sorted()
        #expect(
            off == [
                "access-log", "advertise", "cidrs-allowed", "data-dir",
                "disable-tcp-pings-for-node",
                "discover", "dns", "forward", "http-host", "http-origin", "http-threads",
                "http-tls-cert",
                "http-tls-client-ca",
                "http-tls-key", "http-token-file", "http-user", "join", "key", "keyring", "label",
                "meta",
                "observe", "observe-kind", "observe-tls-ca", "observe-tls-cert", "observe-tls-key",
                "observe-tls-server-name", "ping",
                "proxy-listen", "proxy-methods", "proxy-path", "public-acme", "public-acme-ca",
                "public-acme-directory", "public-acme-eab-file", "public-acme-peer",
                "public-acme-profile", "public-acme-secret-file",
                "public-acme-webroot", "public-cert", "public-domain",
                "public-listen", "public-maintenance",
                "public-page", "public-proxy-protocol", "public-ready-path", "public-redirect",
                "public-trusted-proxy", "publish", "send-buffer-bytes",
                "service", "service-allow", "service-check", "service-check-command",
                "service-check-host",
                "service-check-status", "service-connections", "service-domain", "service-fallback",
                "service-publish",
                "service-register",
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
