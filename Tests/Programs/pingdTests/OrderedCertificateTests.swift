// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TLS
import TestSupport
import Testing

/// `--public-acme` with a CA that is down; `scripts/soak --certificates` has a real one.
@Suite(.scoped) struct OrderedCertificateTests {
    private let directory = "https://\(TestPort.address())/dir"
    private let authority: CertificateAuthority
    private let trusted: TemporaryFile
    private let key = ["--key", KeyTests.key]

    init() throws {
        authority = try CertificateAuthority(name: "test", days: 90)
        trusted = try TemporaryFile(String(decoding: authority.certificate, as: UTF8.self))
    }

    private func pem(_ hosts: String, by other: CertificateAuthority? = nil) throws -> String {
        String(
            decoding: try (other ?? authority).issue("site", hosts: hosts, days: 60),
            as: UTF8.self
        )
    }

    /// A data directory with a certificate for `a.test`.
    private func data(with pem: String? = nil, obtained: Int = 1) throws -> String {
        let folder = try Temporary.folder().appending(path: "certificates")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        if let pem {
            let history: [String: Any] = [
                "stamp": 0, "failures": 0, "starts": [], "wasted": [], "pausedUntil": 0,
                "refusedUntil": 0,
            ]
            let certificate: [String: Any] = [
                "pem": pem, "authority": directory, "obtained": obtained, "nextAdvice": 0,
            ]
            let file: [String: Any] = [
                "authority": directory, "history": history, "certificate": certificate,
            ]
            try JSONSerialization.data(withJSONObject: file).write(
                to: folder.appending(path: "a.test.json")
            )
        }
        return folder.deletingLastPathComponent().path
    }

    private func options(
        _ data: String,
        hosts: String = "a.test=web",
        at plain: String = TestPort.address()
    ) -> [String] {
        [
            "--public-listen", "\(plain),https://\(TestPort.address())", "--publish", hosts,
            "--public-acme", "ops@example.com", "--public-acme-directory", directory,
            "--public-acme-ca", trusted.path, "--data-dir", data,
        ]
    }

    private func rows(_ node: NodeProcess) throws -> [CertificateBody] {
        let body = try node.ask("GET /certificates").body
        return try JSONDecoder().decode(CertificatesBody.self, from: Data(body.utf8)).certificates
    }

    private func expectStatus(of node: NodeProcess, _ words: String) throws {
        try eventually(words) { try node.ask("GET /status").body.contains(words) }
    }

    @Test func `a certificate reaches the gateways that publish its host, and stays there`() throws
    {
        let first = try NodeProcess("first", options(data(with: pem("DNS:a.test"))) + key)
        let join = key + ["--join", first.address]
        let (own, foreign, plain) = (try data(), try data(), TestPort.address())
        let other = try NodeProcess("other", options(foreign, hosts: "b.test=web") + join)
        let second = try NodeProcess("second", options(own, at: plain) + join)
        try eventually { try rows(first).first?.gateways == ["first", "second"] }
        try eventually { FileManager.default.fileExists(atPath: own + "/certificates/a.test.json") }
        let fingerprint = try #require(rows(first).first?.fingerprint)
        try first.stop()
        try other.stop()
        #expect(!FileManager.default.fileExists(atPath: foreign + "/certificates/a.test.json"))
        let again = try second.restarted()
        try eventually { try rows(again).first?.fingerprint == fingerprint }
        try eventually {
            (try? TestConnection(plain, request: "GET /", host: "a.test").response().status) == 301
        }
        let challenge = "GET /.well-known/acme-challenge/unknown"
        #expect(
            try TestConnection(plain, request: challenge, host: "a.test").response().status == 404
        )
    }

    @Test func `a host is redirected to HTTPS before its first certificate`() throws {
        let plain = TestPort.address()
        _ = try NodeProcess("n", options(data(), at: plain))
        let login = try TestConnection(plain, request: "POST /login", host: "a.test").response()
        #expect(login.status == 308 && login.fields["location"]?.hasPrefix("https://") == true)
    }

    @Test func `a certificate that no known root has signed is not well, until its CA is named`()
        throws
    {
        let staging = try CertificateAuthority(name: "staging", days: 90)
        let node = try NodeProcess("n", options(data(with: pem("DNS:a.test", by: staging))))
        try expectStatus(of: node, #""code":"certificate-untrusted","severity":"warning""#)
        try expectStatus(of: node, "Browsers do not trust the certificate of a.test at n.")
        try Data(authority.certificate + staging.certificate).write(to: URL(filePath: trusted.path))
        node.program.send(signal: SIGHUP)
        try eventually { try !node.ask("GET /status").body.contains("Browsers do not trust") }
    }

    @Test func `a file that cannot be written keeps no other host from being stored`() throws {
        let hosts = ["a.test"] + (1...20).map { "h\($0).test" }
        let (full, own) = (try data(), try data())
        for host in hosts {
            try FileManager.default.copyItem(
                atPath: try data(with: pem("DNS:\(host)")) + "/certificates/a.test.json",
                toPath: full + "/certificates/\(host).json"
            )
        }
        try FileManager.default.createDirectory(
            atPath: own + "/certificates/a.test.json/blocked",
            withIntermediateDirectories: true
        )
        // Its history of failed orders is stored under a shorter name.
        let long = String(repeating: String(repeating: "b", count: 61) + ".", count: 4) + "test"
        let sites = (hosts + [long]).map { "\($0)=web" }.joined(separator: ",")
        let first = try NodeProcess("first", options(full, hosts: sites) + key)
        let second = try NodeProcess(
            "second",
            options(own, hosts: sites) + key + ["--join", first.address]
        )
        try expectStatus(of: second, "cannot store its certificates")
        try eventually("the other files") {
            try hosts.dropFirst().allSatisfy {
                (try? String(contentsOfFile: own + "/certificates/\($0).json", encoding: .utf8))?
                    .contains("CERTIFICATE") == true
            }
                && FileManager.default.contentsOfDirectory(atPath: own + "/certificates")
                    .contains { $0.hasPrefix(long.prefix(200) + "+") }
        }
    }

    @Test(arguments: ["the secret differs", "the CA differs"])
    func `no key travels between gateways that do not belong together`(reason: String) throws {
        let secret = try TemporaryFile("# ours\r\n0123456789abcdef\r\n")
        let own =
            try reason.contains("secret")
            ? options(data()) + ["--public-acme-secret-file", secret.path]
            : options(data()).map { $0 == directory ? $0 + "2" : $0 }
        let first = try NodeProcess("first", options(data(with: pem("DNS:a.test"))) + key)
        let second = try NodeProcess(
            "second",
            own + key + ["--join", first.address]
        )
        try expectStatus(of: second, reason)
        try expectStatus(of: second, "second has no valid certificate for a.test: 127.0.0.1")
        #expect(try rows(second).first?.state == "missing")
        #expect(try second.ask("GET /metrics").body.contains("\npingd_acme_hosts_failing 1\n"))
    }

    @Test func `a comment is no part of the secret, and a corrected secret brings the certificate`()
        throws
    {
        let (plain, other) = (
            try TemporaryFile("0123456789abcdef"), try TemporaryFile("fedcba9876543210")
        )
        let first = try NodeProcess(
            "first",
            options(data(with: pem("DNS:a.test"))) + key + [
                "--public-acme-secret-file", plain.path,
            ]
        )
        let second = try NodeProcess(
            "second",
            options(data()) + key + [
                "--public-acme-secret-file", other.path, "--join", first.address,
            ]
        )
        try expectStatus(of: second, "the secret differs")
        try Data("\u{FEFF} 0123456789abcdef\t# of 2026\r\n".utf8).write(
            to: URL(filePath: other.path)
        )
        second.program.send(signal: SIGHUP)
        try eventually { try rows(second).first?.isValid == true }
    }

    @Test func `a file that is taken away serves until an order succeeds`() throws {
        let files = try Temporary.folder()
        try Temporary.write(secret: pem("DNS:a.test"), to: files.appending(path: "a.pem").path)
        let node = try NodeProcess("n", options(data()) + ["--public-cert", files.path])
        try eventually { try rows(node).first?.source == "file" }
        try FileManager.default.removeItem(at: files.appending(path: "a.pem"))
        node.program.send(signal: SIGHUP)
        try expectStatus(of: node, "n cannot renew the certificate for a.test")
        #expect(try rows(node).first?.isValid == true && rows(node).first?.failedBy == "n")
    }

    @Test func `an untrusted certificate does not replace a trusted one`() throws {
        let first = try NodeProcess("first", options(data(with: pem("DNS:a.test"))) + key)
        let forged = try pem("DNS:a.test", by: CertificateAuthority(name: "forger", days: 90))
        _ = try NodeProcess(
            "second",
            options(data(with: forged, obtained: 2)) + key + ["--join", first.address]
        )
        try eventually {
            first.program.errors.text.contains("it is not trusted, and the present one is")
        }
        #expect(try rows(first).first?.issuer == "test")
    }

    @Test func `a certificate with further names is not used`() throws {
        let node = try NodeProcess("n", options(data(with: pem("DNS:a.test,DNS:b.test"))))
        try eventually { node.program.errors.text.contains("not for a.test alone") }
        try eventually { try rows(node).first?.state == "missing" }
    }

    @Test func `files come first, and the hosts that get no order are named`() throws {
        let (files, empty) = (try Temporary.folder(), try Temporary.folder())
        for name in ["old.pem", "new.pem"] {
            try Temporary.write(secret: pem("DNS:b.test"), to: files.appending(path: name).path)
        }
        // As lego leaves it.
        try Data(authority.certificate).write(to: files.appending(path: "b.test.issuer.crt"))
        let node = try NodeProcess(
            "n",
            options(data(), hosts: "a.test=web,b.test=web,*.c.test=web,10.0.0.1=web")
                + ["--public-cert", files.path, "--public-cert", empty.path]
        )
        try eventually { try rows(node).map(\.source) == ["none", "none", "acme", "file"] }
        for words in [
            "no certificate for *.c.test: a wildcard", "lego", "no certificate for 10.0.0.1",
            "several certificates for b.test", "finds no certificate in \(empty.path)",
        ] { try expectStatus(of: node, words) }
        let listing = try TestProgram("pingctl").run(["certificates", "--url", node.url])
        #expect(
            listing.status == 1 && listing.output.contains("  next  Get the certificate with lego")
        )
    }

    @Test func `a trusted certificate is served before an untrusted file, and before a longer one`()
        throws
    {
        let files = try Temporary.folder()
        let other = try CertificateAuthority(name: "other", days: 3_000)
        for host in ["a.test", "b.test", "c.test", "d.test"] {
            let long = try other.issue("site", hosts: "DNS:\(host)", days: 2_000)
            try Temporary.write(
                secret: String(decoding: long, as: UTF8.self),
                to: "\(files.path)/\(host).pem"
            )
        }
        try Temporary.write(secret: pem("DNS:b.test"), to: files.appending(path: "real.pem").path)
        try Temporary.write(
            secret: pem("DNS:c.test", by: other),
            to: files.appending(path: "second.pem").path
        )
        let node = try NodeProcess(
            "n",
            options(
                data(with: pem("DNS:a.test")),
                hosts: "a.test=web,b.test=web,c.test=web,d.test=web"
            )
                + ["--public-cert", files.path]
        )
        try eventually { try rows(node).map(\.issuer) == ["test", "test", "other", "other"] }
        #expect(try rows(node).map(\.source) == ["acme", "file", "file", "file"])
        #expect(try rows(node).map(\.untrusted) == [nil, nil, true, nil])
        try expectStatus(
            of: node,
            "Browsers do not trust the certificate that n serves for c.test."
        )
    }

    @Test func `a damaged history and a time in the future cost no certificate`() throws {
        let folder = try data(with: pem("DNS:a.test"), obtained: 1 << 36)
        let file = URL(filePath: folder + "/certificates/a.test.json")
        let text = try String(contentsOf: file, encoding: .utf8)
        try Data(text.replacing("\"stamp\"", with: "\"stanp\"").utf8).write(to: file)
        let node = try NodeProcess("n", options(folder))
        try eventually { try rows(node).first?.isValid == true }
    }

    @Test func `renew says what it uses and why it fails, and the certificate serves on`() throws {
        let node = try NodeProcess(
            "n",
            options(data(with: pem("DNS:a.test")), hosts: "a.test=web,10.0.0.1=web")
        )
        try eventually { try rows(node).last?.isValid == true }
        let renewal = try TestProgram("pingctl")
            .run(["certificates", "renew", "A.test", "--url", node.url])
        #expect(renewal.status == 1 && renewal.output.contains("  next  Check the network"))
        #expect(renewal.output.contains("  limit  This is certificate 1 for the host"))
        #expect(try rows(node).last?.isValid == true)
        for (host, status, code) in [
            ("b.test", 404, "unknown-host"), ("10.0.0.1", 409, "not-ordered"),
        ] {
            let refusal = try node.ask("POST /certificates/\(host)/renew")
            #expect(refusal.status == status && refusal.body.contains(code))
        }
    }

    @Test func `the address of the examples is refused for a public CA`() throws {
        let result = try TestProgram("pingd").run([
            "--check-config", "--public-acme", "ops@example.com", "--data-dir", data(),
            "--public-listen", "\(TestPort.address()),https://\(TestPort.address())",
        ])
        #expect(result.status == 64 && result.errors.contains("write your own address"))
    }

    @Test(arguments: [
        (["--public-acme", "ops"], "is not one email address"),
        (["--public-acme-directory", "http://ca.test/"], "write staging, or a URL"),
        (["--public-acme-directory", "staging"], "works only with --public-acme"),
        (
            ["--public-acme", "a@b", "--public-listen", "https://127.0.0.1:1"],
            "--public-listen :80"
        ),
        (["--public-acme", "a@b", "--public-listen", "1,https://127.0.0.1:2"], "add --data-dir"),
    ])
    func `a setting that cannot work says what is missing`(flags: [String], words: String) throws {
        let result = try TestProgram("pingd").run(["--check-config"] + flags)
        #expect(result.status == 64 && result.errors.contains(words))
    }

    @Test func `the start deletes its own useless files, and no other program's`() throws {
        let folder = try data(with: "damaged") + "/certificates/"
        try #"{"domain":"a.org"}"#.write(
            toFile: folder + "_.a.org.json",
            atomically: true,
            encoding: .utf8
        )
        _ = try NodeProcess("n", options(folder + "..", hosts: "b.test=web"))
        try eventually { !FileManager.default.fileExists(atPath: folder + "a.test.json") }
        #expect(FileManager.default.fileExists(atPath: folder + "_.a.org.json"))
    }

    @Test func `a file that cannot be read is reported, and not replaced`() throws {
        let folder = try data()
        let file = folder + "/certificates/a.test.json"
        // Root may read any file, but not a folder.
        try FileManager.default.createSymbolicLink(atPath: file, withDestinationPath: folder)
        try expectStatus(of: NodeProcess("n", options(folder)), "cannot read")
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: file) == folder)
    }
}
