// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

/// What the entries of a directory of certificates do to the sites `a`, `b` and `plain`.
@Suite(.scoped) struct CertificateFolderTests {
    private let address: String = TestPort.address()
    private let folder: String
    private let authority: CertificateAuthority

    init() throws {
        folder = try Temporary.folder().path
        authority = try CertificateAuthority(name: "test", days: 90)
    }

    private func put(_ text: String, at name: String) throws {
        let file: URL = URL(filePath: "\(folder)/\(name)")
        try FileManager.default
            .createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
        try Temporary.write(secret: text, to: file.path)
    }

    private func issue(_ site: String) throws -> (certificate: String, key: String) {
        let bytes: [UInt8] = try authority.issue(site, hosts: "DNS:\(site).test", days: 60)
        let text = String(decoding: bytes, as: UTF8.self)
        let split = try #require(text.firstRange(of: "-----BEGIN PRIVATE")).lowerBound
        return (String(text[..<split]), String(text[split...]))
    }

    private func put(site: String, certificate: String, key: String) throws {
        let issued = try issue(site)
        try put(issued.certificate, at: certificate)
        try put(issued.key, at: key)
    }

    private func start() throws -> NodeProcess {
        let node = try NodeProcess(
            "n",
            [
                "--public-listen", "\(address),https://\(TestPort.address())", "--public-cert",
                folder, "--publish", "a.test=web,b.test=web,plain.test=web",
            ]
        )
        try eventually("the public listener") { (try? redirected()) != nil }
        return node
    }

    private func redirected() throws -> [String] {
        try ["a", "b", "plain"].filter {
            try TestConnection(address, request: "GET /", host: $0 + ".test").response().status
                == 301
        }
    }

    /// Returns whether the reload has succeeded.
    private func reload(_ node: NodeProcess) throws -> Bool {
        try TestProgram("pingd").run(["--reload", "\(node.program.pid)"]).status == 0
    }

    @Test(arguments: ["127.0.0.1", "203.0.113.7"])
    func `a client of an address gets its certificate, also behind NAT`(host: String) throws {
        let secure: String = TestPort.address()
        try put(site: "a", certificate: "a.crt", key: "a.key")
        for (name, address) in zip(["b", "c"], Set(["203.0.113.7", host]).sorted(by: >)) {
            let bytes = try authority.issue(address, hosts: "IP:\(address)", days: 60)
            try put(String(decoding: bytes, as: UTF8.self), at: "\(name).pem")
        }
        let listeners = ["--public-listen", "\(address),https://\(secure)"]
        let node = try NodeProcess(
            "n",
            listeners + ["--public-cert", folder, "--publish", "\(host)=web"]
        )
        try eventually {
            try TestConnection(address, request: "GET /", host: host).response().status == 301
        }
        let root = CertificateFile(path: "root", text: authority.certificate)
        let socket = try TestSocket(to: secure)
        let tls = try ServerTrust(root).connect(over: socket, to: host)
        #expect(tls.peerNames.last == host)
        #expect(try !node.ask("GET /doctor").body.contains("certificate-"))
    }

    @Test func `files that are no site's certificate change nothing, also before the first one`()
        throws
    {
        try put("-----BEGIN DH PARAMETERS-----\nMAA=\n-----END DH PARAMETERS-----\n", at: "x.pem")
        try put(String(decoding: authority.certificate, as: UTF8.self), at: "root.crt")
        try put("", at: "dhparam.pem")
        let node = try start()
        #expect(try redirected() == [])
        try put(site: "a", certificate: "a.crt", key: "a.key")
        try put(site: "plain", certificate: "old/plain.crt", key: "old/plain.key")
        #expect(try reload(node) && redirected() == ["a"])
    }

    @Test(arguments: ["without key", "empty", "damaged"])
    func `a broken certificate keeps only the sites that it may be for from plain HTTP`(
        flaw: String
    )
        throws
    {
        try put(site: "a", certificate: "a.crt", key: "a.key")
        let whole: String = try issue("b").certificate
        let text: String = ["without key": whole, "damaged": String(whole.prefix(99))][flaw] ?? ""
        try put(text, at: flaw == "empty" ? "b.test.pem" : "other.pem")
        let node = try start()
        let expected: [String] = flaw == "damaged" ? ["a", "b", "plain"] : ["a", "b"]
        #expect(try redirected() == expected)
        #expect(try !reload(node) && redirected() == expected)
    }

    @Test func `at a reload, broken files leave each site as it was`() throws {
        try put(site: "a", certificate: "a.crt", key: "a.key")
        let node = try start()
        try put("", at: "a.crt")
        try put(site: "b", certificate: "b.crt", key: "b.key")
        try put(String(try issue("plain").certificate.prefix(99)), at: "plain.crt")
        for _ in 0..<2 { #expect(try !reload(node) && redirected() == ["a", "b"]) }
    }

    @Test func `the directories of Caddy and acme.sh are found, and another layout is reported`()
        throws
    {
        try put(site: "a", certificate: "a.test/a.test.crt", key: "a.test/a.test.key")
        try put(site: "b", certificate: "b.test_ecc/fullchain.cer", key: "b.test_ecc/b.test.key")
        let node = try start()
        #expect(try reload(node) && redirected() == ["a", "b"])
        try put(site: "plain", certificate: "plain.test/cert.pem", key: "plain.test/key.pem")
        #expect(try !reload(node) && redirected() == ["a", "b"])
        #expect(node.program.errors.wait(for: "plain.test/key.pem") != nil)
    }
}
