// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingctl

/// `pingctl tls init`, and a node that admits only clients with a certificate.
@Suite(.scoped) struct CertificatesTests {
    private func run(_ arguments: [String]) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(arguments, environment: ["HOME": "/nonexistent"])
    }

    private func mode(_ path: String) throws -> Int {
        let attributes = try FileManager.default.attributesOfItem(atPath: path)
        return try #require(attributes[.posixPermissions] as? Int)
    }

    @Test func `one command makes all that a node and its clients need`() throws {
        let folder = try TemporaryFolder()
        let files = folder.path + "/tls"
        let made = try run(["tls", "init", "web1,127.0.0.1", "web2", "--folder", files])
        #expect(made.status == 0, "\(made.errors)")
        let names = ["ca.key", "ca.pem", "web1.pem", "web2.pem", "admin.pem"]
        #expect(names.allSatisfy { made.output.contains("\(files)/\($0) ") }, "\(made.output)")
        #expect(try mode(files + "/ca.key") == 0o600)
        #expect(try mode(files + "/ca.pem") == 0o644)

        let node = try TestProgram("pingd").start([
            "--name", "web1", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0",
            "--http-tls-cert", files + "/web1.pem", "--http-tls-client-ca", files + "/ca.pem",
        ])
        let log = try #require(node.errors.wait(for: "HTTP API is listening"))
        let match = log.firstMatch(of: #/API is listening address=127\.0\.0\.1:(\d+)/#)
        let port = try #require(match).1
        let way = ["--url", "https://127.0.0.1:\(port)", "--cacert", files + "/ca.pem"]
        let own = ["--client-cert", files + "/admin.pem"]
        let members = try run(["members", "web1"] + way + own)
        #expect(members.status == 0, "\(members.errors)")
        #expect(members.output.contains("https://127.0.0.1:\(port)"), "\(members.output)")
        let refused = try run(["members"] + way)
        #expect(refused.status == 77)
        #expect(refused.errors.contains("pass yours with --client-cert"), "\(refused.errors)")
        let wrong = try run(["members"] + way + ["--client-cert", files + "/ca.pem"])
        #expect(wrong.status == 64)
        #expect(wrong.errors.contains("cannot use your certificate or its key"))
    }

    @Test func `a CA stays, and no certificate is replaced by accident`() throws {
        let folder = try TemporaryFolder()
        let way = ["--folder", folder.path + "/tls"]
        #expect(try run(["tls", "init", "web1"] + way).status == 0)
        let authority = try String(contentsOfFile: folder.path + "/tls/ca.key", encoding: .utf8)
        let again = try run(["tls", "init", "web1"] + way)
        #expect(again.status == 64)
        #expect(again.errors.hasSuffix("web1.pem already exists; to replace it, pass --renew\n"))
        #expect(try run(["tls", "init", "web1", "--renew"] + way).status == 0)
        let client = try run(["tls", "init", "--client", "grafana read", "-o", "json"] + way)
        #expect(client.output.contains("grafana.pem"))
        let same = try String(contentsOfFile: folder.path + "/tls/ca.key", encoding: .utf8)
        #expect(same == authority)
    }

    @Test(arguments: [
        ([], "name at least one node"), (["a b"], "\"a b\" cannot be a name here"),
        (["ca"], "\"ca\" cannot be a name here"), (["../x"], "\"../x\" cannot be a name here"),
        (["a", "a"], "two certificates would be written to a.pem"),
        ([String(repeating: "a", count: 65)], "\"aaaa"),
        (["a", "--client", "b raed"], "after the name b and a space, only these permissions"),
        (["a", "--days", "0"], "--days must be 1 to 3650"),
    ])
    func `names that cannot be are refused before anything is made`(
        arguments: [String],
        sentence: String
    ) throws {
        let outcome = try run(["tls", "init", "--folder", "/nonexistent/x"] + arguments)
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: \(sentence)"), "\(outcome.errors)")
    }
}
