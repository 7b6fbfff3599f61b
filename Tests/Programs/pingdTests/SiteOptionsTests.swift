// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

@testable import pingd

/// Redirects of hosts, the operator's pages, maintenance, and the PROXY protocol.
@Suite(.scoped) struct SiteOptionsTests {
    private let address: String = TestPort.address()
    private let challenge: String = "/.well-known/acme-challenge/token"

    private func visit(_ line: String = "GET /", at host: String = "shop.test") throws
        -> TestResponse
    {
        try TestConnection(address, request: line, host: host).response()
    }

    /// A gateway with the service `web`, which answers with the head that it got.
    private func gateway(_ flags: [String]) throws -> NodeProcess {
        let server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head(), !head.contains("/broken") else { return }
            try connection.send(
                "HTTP/1.1 \(head.contains("/busy") ? 503 : 200) OK\r\nConnection: close\r\n"
                    + "Content-Length: \(head.utf8.count)\r\n\r\n" + head
            )
        }
        let node = try NodeProcess(
            "n",
            flags + [
                "--public-listen", address, "--service", "web=\(server.url)",
                "--publish", "shop.test=web,*.shop.test=web,gone.test=gone,kept.old.test=web",
            ]
        )
        try eventually("the site") { (try? visit(at: "a.shop.test"))?.status == 200 }
        return node
    }

    private func reload(_ node: NodeProcess, _ file: TemporaryFile, _ text: String) throws -> String
    {
        try text.write(toFile: file.path, atomically: true, encoding: .utf8)
        let mark: Int = node.program.errors.lineCount
        node.program.send(signal: SIGHUP)
        return try node.program.errors.firstLine("the reload", from: mark) {
            $0.contains("reloaded") ? $0 : nil
        }
    }

    @Test func `a redirect keeps path, query and method, and a circle is not reloaded`() throws {
        let file = try TemporaryFile(
            """
            public-redirect:
              www.shop.test: shop.test
              "*.old.test": https://New.test:8443/
              away.test: other.test
            """
        )
        let node = try gateway(["--config", file.path])
        #expect(try reload(node, file, "public-redirect: a=b,b=a").contains("(a to b to a)"))
        let targets: [String: String] = [
            "WWW.shop.test.": "http://shop.test", "www.shop.test:81": "http://shop.test:81",
            "a.old.test": "https://new.test:8443", "away.test:81": "http://other.test",
        ]
        for (host, origin) in targets {
            let response = try visit("GET //a%2Fb?c=%20", at: host)
            #expect(
                (response.status, response.fields["location"]) == (301, origin + "//a%2Fb?c=%20")
            )
        }
        #expect(try visit("POST /", at: "www.shop.test").status == 308)
        #expect(try visit("OPTIONS *", at: "www.shop.test").status == 404)
        #expect(try visit(at: "kept.old.test").status == 200)
        #expect(try reload(node, file, "").contains("changed=public-redirect"))
        #expect(try visit(at: "www.shop.test").status == 200)
    }

    @Test func `a redirected host leads to TLS in one step, and can get its own certificate`()
        throws
    {
        let (root, port) = (try Temporary.folder(), TestPort.next())
        let token: URL = root.appending(path: challenge)
        try FileManager.default.createDirectory(
            at: token.deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        try Data("proof".utf8).write(to: token)
        let authority = try CertificateAuthority(name: "test", days: 90)
        let certificate = try TemporaryFile(authority.issue("a", hosts: "DNS:shop.test", days: 60))
        let node = try gateway([
            "--public-listen", "https://127.0.0.1:\(port)", "--public-cert", certificate.path,
            "--public-redirect", "www.test=shop.test", "--public-acme-webroot", root.path,
        ])
        #expect(try visit(at: "www.test:81").fields["location"] == "https://shop.test:\(port)/")
        #expect(try visit("GET \(challenge)", at: "www.test").body == "proof")
        #expect(node.program.errors.wait(for: "have no certificate")?.contains("www.test") == true)
    }

    @Test func `the operator's pages replace the errors of pingd, and not the application's`()
        throws
    {
        let folder: URL = try Temporary.folder()
        let files: [String: Data] = [
            "a.html": Data("<p>Später".utf8), "b.json": Data("\u{FEFF}{}".utf8),
        ]
        for (name, data) in files { try data.write(to: folder.appending(path: name)) }
        let (html, json) = (folder.path + "/a.html", folder.path + "/b.json")
        _ = try gateway(
            ["--public-page", "502=\(html)", "--public-page", "503=\(html)"]
                + ["--public-page", "*.shop.test/502=\(json)"]
        )
        let gone = try visit(at: "gone.test")
        #expect((gone.status, gone.body, gone.fields["retry-after"]) == (503, "<p>Später", "1"))
        #expect(gone.fields["content-type"] == "text/html; charset=utf-8")
        #expect(gone.fields["cache-control"] == "no-store")
        #expect(try visit("GET /busy").body.hasPrefix("GET /busy"))
        #expect(try visit("POST /broken").body == "<p>Später")
        let broken = try visit("POST /broken", at: "api.shop.test")
        #expect((broken.status, broken.bytes.count) == (502, 2))
        #expect(broken.fields["content-type"] == "application/json")
    }

    @Test func `a reload begins and ends maintenance, and an unreadable page changes nothing`()
        throws
    {
        let (file, page) = (try TemporaryFile(""), try TemporaryFile("soon"))
        let node = try gateway(["--config", file.path, "--public-ready-path", "/.ready"])
        let settings: String =
            "public-maintenance: shop.test\npublic-page: {maintenance: \(page.path)"
        #expect(try reload(node, file, settings + "}").contains("public-maintenance"))
        #expect(try reload(node, file, settings + ".gone}").contains("cannot read"))
        let closed = try visit()
        #expect((closed.status, closed.body, closed.fields["retry-after"]) == (503, "soon", "60"))
        #expect(try visit("GET /.ready").status == 200 && visit("GET \(challenge)").status == 200)
        #expect(try visit(at: "a.shop.test").status == 200)
        _ = try reload(node, file, "public-maintenance: '*.shop.test'")
        #expect(try visit(at: "a.shop.test").body == "503 Service Unavailable\n")
        #expect(try visit().status == 200)
    }

    @Test func `only a listed peer names the visitor with a PROXY header, and it must`() throws {
        let (file, log) = (try TemporaryFile(""), try Temporary.folder().path + "/log")
        let node = try gateway(["--config", file.path, "--access-log", log])
        _ = try reload(node, file, "public-proxy-protocol: 127.0.0.2")
        let request: String = "GET / HTTP/1.1\r\nHost: shop.test\r\nX-Forwarded-For: forged\r\n\r\n"
        func send(_ header: String, from source: String) throws -> TestResponse {
            let connection = try TestConnection(address, from: source)
            try connection.send(header + request)
            return try connection.response()
        }
        let header: String = "PROXY TCP6 2001:db8::7 ::1 5 80\r\n"
        #expect(try send(header, from: "127.0.0.2").body.contains("For: 2001:db8::7\r"))
        try eventually { try String(contentsOfFile: log, encoding: .utf8).contains("2001:db8::7") }
        #expect(try send("PROXY UNKNOWN\r\n", from: "127.0.0.2").body.contains("For: 127.0.0.2\r"))
        for header in [header, "PROXY UNKNOWN\r\n", "\r\n\r\n\0\r\nQUIT\n \0\0\0"] {
            #expect(try send(header, from: "127.0.0.1").status == 400)
        }
        #expect((try? send("", from: "127.0.0.2")) == nil)
        #expect(
            try node.ask("GET /metrics").body.contains(
                #"header_failures_total{reason="malformed"} 1"#
            )
        )
    }

    @Test(arguments: [
        ("--public-redirect b=B.", "(b to b)"), ("--public-redirect b=https://b:8", "loop"),
        ("--public-redirect *.b=www.b", "(*.b to www.b to www.b)"),
        ("--public-redirect a=b", "also published"), ("--public-redirect b=a/x", "not a target"),
        ("--public-redirect b=a:81", "not a target"), ("--public-redirect b=*.a", "not a target"),
        ("--public-redirect b/x=a", "not a host"), ("--public-redirect b=a,B=c", "twice"),
        ("--public-redirect b", "write it like"), ("--public-page 404=/", "use 502, 503"),
        ("--public-page 503=/", "cannot read /: is a directory"),
        ("--public-maintenance b", "b is not published"),
        ("--service-sticky web=ip", "cookie"), ("--service-sticky web/a=cookie", "all instances"),
        ("--service-sticky wep=cookie", "neither publishes nor forwards"),
        ("--service-sticky web=cookie,web=address", "twice"),
        ("--service-sticky db=cookie --forward 127.0.0.1:5=db", "write db=address"),
        ("--public-proxy-protocol yes", "not a network"),
    ])
    func `a wrong option gets a sentence that helps`(flags: String, words: String) throws {
        let all: String = "--public-listen :80 --publish a=web " + flags
        let refusal = try #require(try Settings.refusal(all.components(separatedBy: " ")))
        #expect(refusal.sentence.contains(words))
    }

    @Test func `a page that is empty, too large or in another encoding stops the start`() throws {
        let file: URL = try Temporary.folder().appending(path: "page")
        let pages: [String: Data] = [
            "is empty": Data(), "larger than 524288 bytes": Data(repeating: 65, count: 524_289),
            ":2: not UTF-8": Data([65, 10, 0xE4, 65]),
        ]
        for (words, data) in pages {
            try data.write(to: file)
            let flags: [String] = ["--public-listen", ":80", "--public-page", "503=\(file.path)"]
            #expect(try Settings.refusal(flags)?.sentence.contains(words) == true)
        }
    }
}
