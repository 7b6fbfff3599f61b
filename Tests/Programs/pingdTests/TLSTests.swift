// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

@testable import pingd

/// The certificates of the API: what is said of wrong ones, and how they are replaced.
@Suite(.scoped) struct TLSTests {
    /// A CA, and the files of a test.
    private struct Authority {
        private let authority: CertificateAuthority
        let file: TemporaryFile

        init() throws {
            authority = try CertificateAuthority(name: "test", days: 2)
            file = try TemporaryFile(authority.certificate)
        }

        func server(days: Int = 30) throws -> TemporaryFile {
            try TemporaryFile(authority.issue("web1", hosts: "DNS:localhost", days: days))
        }

        func client(_ name: String) throws -> TemporaryFile {
            try TemporaryFile(authority.issue(name, hosts: nil, days: 2))
        }
    }

    /// A daemon that speaks TLS.
    private struct Node {
        let program: RunningProgram
        let port: String
        let authority: Authority

        init(_ authority: Authority, _ flags: [String]) throws {
            self.authority = authority
            let node = try NodeProcess("n", flags)
            (program, port) = (node.program, "\(node.httpPort)")
        }

        /// The body and the status; 000 if there is no response.
        func ask(_ path: String, _ arguments: [String] = []) throws -> String {
            try TestProgram(path: "/usr/bin/curl").run(
                ["--silent", "--write-out", " %{http_code}", "--cacert", authority.file.path]
                    + arguments + ["https://localhost:\(port)\(path)"]
            ).output
        }
    }

    @Test func `a file that cannot be used is one sentence with its name, and exit code 78`()
        throws
    {
        let authority = try Authority()
        let (server, other) = (try authority.server(), try authority.server())
        let empty = try TemporaryFile("x")
        let cases: [([String], String)] = [
            (["--http-tls-cert", "/none.pem"], "--http-tls-cert: cannot read /none.pem: no such"),
            (["--http-tls-cert", empty.path], "--http-tls-cert: \(empty.path) has no certificate"),
            (
                ["--http-tls-cert", server.path, "--http-tls-key", other.path],
                "--http-tls-key: the key in \(other.path) does not belong to"
            ),
            (
                ["--http-tls-cert", server.path, "--http-tls-client-ca", empty.path],
                "--http-tls-client-ca: \(empty.path) has no certificate of a CA"
            ),
            (
                ["--upstream", "https://localhost", "--upstream-ca", empty.path],
                "--upstream-ca: \(empty.path) has no certificate of a CA"
            ),
        ]
        for (flags, sentence) in cases {
            let refusal = try #require(try Settings.refusal(flags))
            #expect(refusal.sentence.hasPrefix(sentence), "\(refusal.sentence)")
            #expect(refusal.exitStatus == .configuration)
        }
        let alone = try Settings.refusal(["--http-tls-key", server.path])
        #expect(alone?.sentence.hasSuffix("give one with --http-tls-cert") == true)
        let plain = ["--upstream", "http://localhost", "--upstream-ca", server.path]
        #expect(try Settings.refusal(plain)?.exitStatus == .usage)
    }

    @Test func `client certificates open the API to other machines, TLS alone does not`() throws {
        let authority = try Authority()
        let server = try authority.server()
        let wide = ["--check-config", "--http", "0.0.0.0:0", "--http-tls-cert", server.path]
        let refused = try TestProgram("pingd").run(wide)
        #expect(refused.status == 78)
        #expect(refused.errors.contains("--http-tls-client-ca"))
        let closed = wide + ["--http-tls-client-ca", authority.file.path]
        let outcome = try TestProgram("pingd").run(closed)
        #expect(outcome.status == 0, "\(outcome.errors)")
        #expect(outcome.output.contains("--http-tls-cert: valid until 20"))
    }

    @Test func `the name of a certificate limits its holder, like a line of the tokens`() throws {
        let authority = try Authority()
        let server = try authority.server()
        let flags = ["--http-tls-cert", server.path, "--http-tls-client-ca", authority.file.path]
        let node = try Node(authority, flags)
        #expect(try node.ask("/members") == " 000")
        let (all, reader) = (try authority.client("admin"), try authority.client("grafana read"))
        let message = ["--data", #"{"text":"x"}"#]
        for _ in 0..<2 {
            // The same request, whose head is remembered, is judged for each client.
            #expect(try node.ask("/join", message + ["--cert", all.path]).hasSuffix(" 400"))
            let refused = try node.ask("/join", message + ["--cert", reader.path])
            #expect(refused.hasSuffix(" 403") && refused.contains("grafana read"))
        }
        let own = try node.ask("/self", ["--cert", reader.path])
        #expect(own.contains(#""tls":true"#) && own.contains(#""permissions":["read"]"#))
        let mistyped = try authority.client("grafana raed")
        #expect(try node.ask("/members", ["--cert", mistyped.path]).hasSuffix(" 403"))
    }

    @Test(arguments: ["MinProtocol = TLSv1.3", "CipherString = ECDHE-ECDSA-AES256-GCM-SHA384"])
    func `what the machine's OpenSSL forbids stays forbidden`(setting: String) throws {
        let server = try Authority().server()
        let settings = try TemporaryFile(
            "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n\(setting)\n"
        )
        let address = "127.0.0.1:\(TestPort.next())"
        let program = try TestProgram("pingd").start(
            ["--bind", "127.0.0.1:0", "--http", address, "--http-tls-cert", server.path],
            environment: ["OPENSSL_CONF": settings.path]
        )
        try #require(program.errors.wait(for: "HTTP API is listening") != nil)
        func connects(_ options: [String]) throws -> Bool {
            try TestProgram(path: "/usr/bin/curl")
                .run(["--insecure", "https://\(address)/healthz"] + options).status == 0
        }
        #expect(try connects([]))
        #expect(try !connects(["--tls-max", "1.2", "--ciphers", "ECDHE-ECDSA-AES128-GCM-SHA256"]))
        withExtendedLifetime((server, settings)) {}
    }

    @Test func `a hangup takes over a renewed certificate, and keeps the old one if it is wrong`()
        throws
    {
        let authority = try Authority()
        let server = try authority.server(days: 6)
        let node = try Node(authority, ["--http-tls-cert", server.path])
        #expect(try node.ask("/healthz").hasSuffix(" 200"))
        let good = try String(contentsOfFile: server.path, encoding: .utf8)
        try "nothing".write(toFile: server.path, atomically: false, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        let log = try #require(node.program.errors.wait(for: "nothing was reloaded"))
        #expect(log.contains("\(server.path) has no certificate"))
        #expect(try node.ask("/healthz").hasSuffix(" 200"))
        let old = try IssuedCertificate("/CN=web1", days: -80...5)
        try String(contentsOfFile: old.bundlePath, encoding: .utf8)
            .write(toFile: server.path, atomically: false, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        _ = try #require(node.program.errors.wait(for: "reloaded changed=http-tls-cert"))
        _ = try #require(node.program.errors.wait(for: "certificate of the HTTP API expires soon"))
        #expect(try node.ask("/status", ["--insecure"]).contains("certificate-expires"))
        try good.write(toFile: server.path, atomically: false, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        _ = try #require(node.program.errors.wait(for: "reloaded changed=http-tls-cert", times: 2))
        #expect(!(try node.ask("/status").contains("certificate-expires")))
    }
}
