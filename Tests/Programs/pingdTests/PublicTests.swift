// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

@testable import pingd

/// Sites at a public listener, as their visitors and their operator see them.
@Suite(.scoped) struct PublicTests {
    private let address: String = TestPort.address()

    /// The flags of the service `web`, which answers with the head that it got.
    private func application() throws -> [String] {
        let server = try ScriptedServer { connection, _ in
            while let head = try? connection.head() {
                let length: Int = head.hasPrefix("GET /endless") ? 1 << 30 : head.utf8.count
                try connection.send(
                    "HTTP/1.1 200 OK\r\nContent-Length: \(length)\r\n"
                        + "Location: http://shop.test/next\r\nSet-Cookie: a=b; Domain=shop.test\r\n"
                        + "Via: 1.1 inner\r\nPingd-Member: inner\r\n\r\n" + head
                )
            }
        }
        return ["--service", "web=\(server.url)"]
    }

    private func visit(_ target: String, at host: String = "shop.test", _ fields: [String] = [])
        throws -> TestResponse
    {
        try TestConnection(address, request: "GET \(target)", fields: fields, host: host).response()
    }

    private func gateway(_ flags: [String]) throws -> NodeProcess {
        let node = try NodeProcess("outer", ["--public-listen", address] + flags)
        try eventually("the site") { (try? visit("/"))?.status == 200 }
        return node
    }

    private func reload(_ node: NodeProcess, expecting text: String, isPartial: Bool = false) throws
    {
        let mark: Int = node.program.errors.lineCount
        node.program.send(signal: SIGHUP)
        let line: String = try node.program.errors.firstLine("the reload", from: mark) {
            $0.contains("reloaded") ? $0 : nil
        }
        #expect(line.contains(text))
        try eventually {
            try node.ask("GET /status").body.contains("reload-failed")
                == (isPartial || line.contains("nothing was"))
        }
    }

    private func write(_ text: String, to path: String) throws {
        try Temporary.write(secret: text, to: path)
    }

    @Test func `a visitor needs no token, reaches only what is published, and learns no names`()
        throws
    {
        let inner = try NodeProcess("inner", try application())
        let node = try gateway([
            "--join", inner.address, "--http-token-file", try TemporaryFile("s3cret").path,
            "--publish", "shop.test=web,gone.test=wep,part.test/api=web",
            "--public-trusted-proxy", "127.0.0.2",
        ])
        let kept: [String] = [
            "Authorization: Bearer own", "Origin: https://other.test",
            "Referer: http://shop.test/a",
            "Cookie: " + String(repeating: "c", count: 40_000),
        ]
        let forged: [String] = ["X-Forwarded-For", "X_Forwarded_Host", "Forwarded", "Pingd-Key"]
        let target: String = #"//photo[1]%2F../.jpg?q=100%&u=a\b"#
        let page = try visit(target, at: "SHOP.test.:81", kept + forged.map { $0 + ": forged" })
        for line in kept + ["GET \(target) ", "X-Forwarded-For: 127.0.0.1"] {
            #expect(page.body.contains(line))
        }
        #expect(page.body.components(separatedBy: "Host: SHOP.test.:81").count == 3)
        for word in ["forged", "inner", "outer"] {
            #expect(!"\(page.fields)\(page.body)".contains(word))
        }
        #expect(try visit("/").fields["location"] == "http://shop.test/next")
        #expect(page.fields["set-cookie"] == "a=b; Domain=shop.test")
        for host in ["localhost", "web.localhost", "part.test"] {
            #expect(try visit("/services/web/proxy/", at: host).body == "404 Not Found\n")
        }
        let gone = try visit("/", at: "gone.test")
        #expect((gone.body, gone.fields["retry-after"]) == ("503 Service Unavailable\n", "1"))
        #expect(try visit("/api/%2e%2e/admin", at: "part.test").status == 400)
        #expect(page.body.contains("CDN-Loop: pingd-public") && !page.body.contains("Via:"))
        let passes: [String] = ["CDN-Loop: pingd-public, a, pingd-public", "Via: 1.1 pingd-public"]
        #expect(try visit("/", passes).status == 200)
        #expect(try visit("/", passes + ["CDN-Loop: pingd-public"]).status == 508)
        #expect(try visit("/", ["Content-Length: 1", "Transfer-Encoding: chunked"]).status == 400)

        let proxy = try TestConnection(address, from: "127.0.0.2")
        try proxy.send(
            "GET http://shop.test/ HTTP/1.0\r\nX-Forwarded-For: 192.0.2.1\r\n"
                + "X-Forwarded-Proto: https\r\n\r\n"
        )
        let head: String = try proxy.response().body
        #expect(head.contains("For: 192.0.2.1, 127.0.0.2") && head.contains("Proto: https"))
        #expect(try node.ask("GET /members").status == 401)
        let metrics = try node.ask("GET /metrics", fields: ["Authorization: Bearer s3cret"])
        #expect(metrics.body.contains(#"code="404",method="GET",route="public"} 3"#))
    }

    @Test func `an application gets a whole upload, and is done before its visitor reads`() throws {
        let content: [UInt8] = Array(String(repeating: "0123456789abc", count: 2_000_000).utf8)
        let server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            let count: Int = head.contains("Length: \(content.count)") ? content.count : 0
            let body: [UInt8] = try connection.bytes(count)
            try connection.send(
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: \(count)\r\n\r\n"
            )
            try connection.send(body)
        }
        let inner = try NodeProcess("inner", ["--service", "web=\(server.url)"])
        _ = try gateway(["--join", inner.address, "--publish", "shop.test=web"])
        let visitor = try TestConnection(address)
        try visitor.send("PUT / HTTP/1.1\r\nHost: shop.test\r\nTransfer-Encoding: chunked\r\n\r\n")
        try visitor.send(Array("\(String(content.count, radix: 16))\r\n".utf8) + content)
        try visitor.send("\r\n0\r\n\r\n")
        try #require(try visitor.head().contains("Length: \(content.count)"))
        #expect(try inner.ask("POST /services/web/drain").body.contains(#""open":0"#))
        #expect(try Data(visitor.bytes(content.count)) == Data(content))
    }

    @Test func `one broken certificate stops neither the start nor a reload`() throws {
        let (folder, file) = (try Temporary.folder().path, try TemporaryFile("publish: a.test=web"))
        let authority = try CertificateAuthority(name: "test", days: 90)
        let good = try TemporaryFile(authority.issue("a", hosts: "DNS:a.test", days: 60))
        try FileManager.default.copyItem(atPath: good.path, toPath: folder + "/a.pem")
        try write("nothing", to: folder + "/b.pem")
        let node = try NodeProcess(
            "n",
            [
                "--public-listen", "\(address),https://\(TestPort.address())",
                "--public-cert", folder, "--config", file.path,
            ]
        )
        _ = try #require(node.program.errors.wait(for: "b.pem has no certificate"))
        try eventually { try node.ask("GET /status").body.contains("reload-failed") }
        try write("publish: [a.test=web, b.test=web]", to: file.path)
        try reload(node, expecting: "changed=publish", isPartial: true)
        // Its site must not fall back to plain HTTP.
        #expect(try visit("/", at: "b.test").status == 301)
    }

    @Test func `a client of HTTP 1.0 gets a reset if the node is killed`() throws {
        let server = try ScriptedServer { connection, _ in
            let isEndless: Bool = try connection.request().hasPrefix("GET /endless")
            try connection.send("HTTP/1.1 200 OK\r\n\r\npart")
            if isEndless { _ = try connection.receive() }
        }
        let node = try gateway(["--service", "web=\(server.url)", "--publish", "shop.test=web"])
        let (whole, cut) = (try TestConnection(address), try TestConnection(address))
        try whole.send("GET / HTTP/1.0\r\nHost: shop.test\r\n\r\n")
        #expect(try whole.restUntilClose().hasSuffix("part"))
        try cut.send("GET /endless HTTP/1.0\r\nHost: shop.test\r\n\r\n")
        _ = try cut.head()
        node.program.send(signal: SIGKILL)
        let failure = #expect(throws: TestSocket.Failure.self) { try cut.skipUntilClose() }
        #expect(failure?.code == ECONNRESET)
    }

    @Test func `a reload changes the list and the limit, and a wrong one changes nothing`() throws {
        let file = try TemporaryFile("publish:\n  shop.test: web\n  old.test: web")
        let node = try gateway(
            try application() + ["--config", file.path, "--service-register", "127.0.0.1/32"]
        )
        let own = try node.ask(
            "PUT /services/loop/instances/a",
            body: #"{"address":"http://\#(address)"}"#
        )
        #expect(own.body.contains("is a listener of this node"))
        let streams: [TestConnection] = try ["old.test", "shop.test"].map {
            try TestConnection(address, request: "GET /endless", host: $0)
        }
        for stream in streams { _ = try stream.head() }
        try write("publish: [shop.test=web, new.test]", to: file.path)
        try reload(node, expecting: "nothing was reloaded")
        #expect(try visit("/", at: "old.test").status == 200)
        try write("publish: [shop.test=web]", to: file.path)
        try reload(node, expecting: "changed=publish")
        try streams[0].skipUntilClose()
        #expect(try visit("/", at: "old.test").status == 404)
        try write("publish: [shop.test=web]\npublic-max-connections: 1", to: file.path)
        try reload(node, expecting: "changed=public-max-connections")
        #expect(try visit("/").status == 503)
        #expect(try node.ask("GET /members").status == 200)
        withExtendedLifetime(streams) {}
    }

    @Test func `a site gets its first certificate while it runs, and keeps it at a wrong reload`()
        throws
    {
        let (folder, root) = (try Temporary.folder().path, try Temporary.folder().path)
        let (port, challenges) = (TestPort.next(), "/.well-known/acme-challenge/")
        try FileManager.default.createDirectory(
            atPath: root + challenges,
            withIntermediateDirectories: true
        )
        try write("proof", to: root + challenges + "token")
        let node = try gateway(
            try application() + [
                "--public-listen", "https://127.0.0.1:\(port)", "--public-cert", folder,
                "--publish", "shop.test=web,*.shop.test=web", "--public-acme-webroot", root,
                "--public-acme-peer", "http://gw2.test",
            ]
        )
        let authority = try CertificateAuthority(name: "test", days: 90)
        let trusted = try TemporaryFile(authority.certificate)
        func isServed(_ host: String) throws -> Bool {
            try TestProgram(path: "/usr/bin/curl").run([
                "--silent", "--http1.0", "--cacert", trusted.path, "--noproxy", "*",
                "--resolve", "\(host):\(port):127.0.0.1", "https://\(host):\(port)/",
            ]).output.contains("X-Forwarded-Proto: https")
        }
        #expect(try !isServed("shop.test"))
        for (name, host) in [("a", "shop.test"), ("b", "*.shop.test")] {
            let file = try TemporaryFile(authority.issue(name, hosts: "DNS:\(host)", days: 60))
            try FileManager.default.copyItem(atPath: file.path, toPath: "\(folder)/\(name).pem")
        }
        try reload(node, expecting: "changed=public-cert")
        #expect(try isServed("shop.test") && isServed("www.shop.test"))
        #expect(
            try visit("/a?b", at: "shop.test:81").fields["location"]
                == "https://shop.test:\(port)/a?b"
        )
        #expect(
            try visit("/", ["X-Forwarded-Proto: https"]).fields["location"] == "https://shop.test/"
        )
        #expect(try visit(challenges + "token").body == "proof")
        #expect(
            try visit(challenges + "x").fields["location"] == "http://gw2.test\(challenges)x?last"
        )
        #expect(try visit(challenges + "x?last").status == 404)
        #expect(try visit(challenges + "../acme-challenge/token").status == 301)

        for (days, result) in [(-80 ... -1, "expired"), (-80...5, "changed=public-cert")] {
            let old: String = try IssuedCertificate("/CN=old", days: days).bundlePath
            #expect(
                try Settings.refusal(["--public-listen", "https://1", "--public-cert", old]) == nil
            )
            try write(String(contentsOfFile: old, encoding: .utf8), to: folder + "/c.pem")
            try reload(node, expecting: result)
        }
        _ = try #require(node.program.errors.wait(for: "a public TLS certificate expires soon"))
        #expect(try node.ask("GET /status").body.contains("certificate-expires"))
        try write("nothing", to: folder + "/b.pem")
        try reload(node, expecting: "changed=public-cert", isPartial: true)
        #expect(try isServed("www.shop.test"))
        try FileManager.default.removeItem(atPath: folder + "/b.pem")
        try reload(node, expecting: "no longer has a certificate for *.shop.test")
        #expect(try isServed("www.shop.test"))
    }

    @Test(arguments: [false, true])
    func `the readiness path fails while visitors are still served`(byRequest: Bool) throws {
        let node = try gateway(
            try application() + [
                "--publish", "shop.test=web", "--public-ready-path", "/.ready",
                "--public-shutdown-delay", "4m",
            ]
        )
        try eventually("readiness") { try visit("/.ready", at: "10.0.0.1").status == 200 }
        let leave =
            byRequest
            ? try TestConnection(node.httpAddress, request: "POST /leave?timeout=60s") : nil
        if !byRequest { node.program.send(signal: SIGTERM) }
        try eventually("the path to fail") { try visit("/.ready").status == 503 }
        #expect(try visit("/readyz").body.hasPrefix("GET /readyz"))
        withExtendedLifetime(leave) { node.program.kill() }
    }

    @Test(arguments: [[], ["--shutdown-timeout", "1h"]])
    func `a node that waits for a request is not ready, and still serves`(flags: [String]) throws {
        let inner = try NodeProcess("inner", try application())
        let node = try gateway(["--join", inner.address, "--publish", "shop.test=web"] + flags)
        let open = try TestConnection(address, request: "GET /endless", host: "shop.test")
        _ = try open.head()
        node.program.send(signal: SIGTERM)
        try eventually { try node.ask("GET /readyz").status == 503 }
        #expect(try node.ask("GET /services/web/proxy/").status == 200)
        withExtendedLifetime(open) { node.program.kill() }
    }

    @Test func `a node is not ready for visitors before it knows its cluster`() throws {
        let node = try NodeProcess(
            "n",
            ["--public-listen", address, "--public-ready-path", "/r", "--join", TestPort.address()]
        )
        _ = try #require(node.program.errors.wait(for: "public HTTP is listening"))
        #expect(try visit("/r").status == 503)
        node.program.kill()
    }

    @Test
    func `the listener for applications has metrics, CORS, browsers' targets and its own advice`()
        throws
    {
        let page: String = "http://page.test"
        let node = try NodeProcess(
            "n",
            try application() + ["--proxy-listen", address, "--http-origin", page]
        )
        try eventually("the service") { (try? visit("/", at: "web.localhost"))?.status == 200 }
        let photo = try visit("/a[1]?q=100%", at: "web.localhost", ["Origin: \(page)"])
        #expect((photo.status, photo.fields["access-control-allow-origin"]) == (200, page))
        #expect(try node.ask("GET /members/a[1]").status == 400)
        #expect(
            try node.ask("GET /metrics").body.contains(
                #"code="200",method="GET",route="{name}.localhost"} 2"#
            )
        )
        #expect(try visit("/cart", at: "localhost").body.contains("/services/NAME/proxy/"))
        #expect(try visit("/").body.contains("--publish"))
        #expect(
            try visit("/", at: "web.localhost", ["Sec-Fetch-Site: cross-site"]).body.contains(
                "crossorigin"
            )
        )
        #expect(!node.program.errors.text.contains("exposed"))
    }

    @Test func `an open proxy is warned of, with the services that it exposes`() throws {
        let node = try NodeProcess(
            "n",
            try application() + ["--proxy-listen", "0.0.0.0:0", "--http-insecure"]
        )
        #expect(node.program.errors.wait(for: "services=web")?.contains("is exposed") == true)
    }

    @Test(arguments: [
        ("--publish a=b", "only with --public-listen"),
        ("--public-listen :443", "write https://0.0.0.0:443"),
        ("--public-listen https://:443", "add --public-acme EMAIL, or --public-cert"),
        ("--public-listen :80,[::]:80", "overlaps"), ("--public-listen :8946", "of --http"),
        ("--public-listen :80 --no-lanes", "--no-lanes"),
        ("--publish a:80=b", "not a host"), ("--publish https://a=b", "not a host"),
        ("--publish a/x/../y=b", "not a host"), ("--publish a/x/*=b", "not a host"),
        ("--publish a/x=b,A./x/=c", "twice"), ("--public-trusted-proxy all", "not a network"),
        ("--public-ready-path /", "not a path"),
    ])
    func `a wrong setting gets a sentence that helps`(flags: String, words: String) throws {
        let refusal = try #require(try Settings.refusal(flags.components(separatedBy: " ")))
        #expect(refusal.sentence.contains(words))
    }
}
