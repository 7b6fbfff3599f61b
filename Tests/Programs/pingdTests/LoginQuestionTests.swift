// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

/// What a login server is asked, and at which instance.
@Suite(.scoped) struct LoginQuestionTests {
    private let address: String = TestPort.address()

    /// Answers with its name and the request; the status is the path's number, or else 200.
    private static func echo(_ name: String, _ fields: String = "") throws -> ScriptedServer {
        try ScriptedServer.application { connection, _ in
            let request: String = try connection.request()
            let status: Substring = request.firstMatch(of: #/^GET /(\d{3})\s/#)?.1 ?? "200"
            let body: String = "\(name) \(request)"
            try connection.send(
                "HTTP/1.1 \(status) X\r\nConnection: close\r\n\(fields)"
                    + "Content-Length: \(body.utf8.count)\r\n\r\n" + body
            )
        }
    }

    /// Starts a gateway with `web` at a.test, and the instances of `login` beside it or far away.
    private func start(
        _ rules: [String],
        logins: [String],
        isFar: Bool = false,
        gateway: [String] = [],
        beside: [String] = []
    ) throws -> NodeProcess {
        let services: [String] =
            beside + ["--service", "web=\(try Self.echo("web", "Set-Cookie: s=new\r\n").url)"]
            + logins.enumerated().flatMap { ["--service", "login/i\($0)=\($1)"] }
        let node = try NodeProcess(
            "front",
            ["--public-listen", address, "--publish", "a.test=web,a.test/dav=web"] + gateway
                + rules.flatMap { ["--site", $0] }
                + (isFar ? ["--join", try NodeProcess("back", services).address] : services)
        )
        for (name, count) in ["web": 1, "login": logins.count] where count > 0 {
            try eventually {
                try node.ask("GET /services/\(name)").body.contains(#""healthy":\#(count)"#)
            }
        }
        return node
    }

    private func visit(_ path: String, _ fields: String...) throws -> TestResponse {
        try TestConnection(address, request: "GET \(path)", fields: fields, host: "a.test")
            .response()
    }

    @Test func `listed credentials reach the login server, but no application`()
        throws
    {
        let fields = "Authorization: Bearer granted\r\nSet-Cookie: s=old\r\n"
        _ = try start(
            [
                "a.test auth=login/200", "a.test auth-headers=Authorization,Cookie,User",
                "a.test/refused auth=login/401", "a.test/open auth=off",
            ],
            logins: [Self.echo("login", fields).url]
        )
        func seen(_ path: String) throws -> String {
            try visit(path, "Authorization: Bearer own", "Cookie: s=1", "User: forged").body
        }
        let (asked, open) = try (seen("/refused"), seen("/open"))
        #expect(asked.contains("Bearer own") && asked.contains("s=1") && !asked.contains("forged"))
        #expect(
            open.contains("/open")
                && !["Bearer own", "s=1", "forged"].contains(where: open.contains)
        )
        #expect(try seen("/").contains("Bearer granted") && !seen("/").contains("Bearer own"))
        let head = try TestConnection(address, request: "GET /", host: "a.test").head()
        #expect(head.matches(of: /Set-Cookie: s=(\w+)/).map(\.1) == ["old", "new"])
    }

    @Test func `a login page behind its own guard is a loop, and not well`() throws {
        let login = try Self.echo("login", "Location: http://a.test/signin\r\n")
        let node = try start(["a.test auth=login/302"], logins: [login.url])
        for _ in 0..<5 { #expect(try visit("/signin").status == 302) }
        try eventually { try node.ask("GET /status").body.contains("redirected in a loop") }
    }

    @Test func `auth-host names the question's host, for its own login service alone`() throws {
        _ = try start(
            [
                "a.test/in auth=login/401", "a.test/in auth-host=auth.test:8443",
                "a.test/in/same auth=login/403", "a.test/in/other auth=web/401",
                "a.test/in/off auth-host=off",
            ],
            logins: [Self.echo("login").url]
        )
        for (path, host) in [
            "/in": "auth.test:8443", "/in/same": "auth.test:8443", "/in/other": "a.test",
            "/in/off": "a.test",
        ] {
            let body: String = try visit(path).body
            #expect(body.contains("\r\nHost: \(host)\r\n"), "\(path)")
            #expect(body.contains("\r\nX-Forwarded-Host: a.test\r\n"))
        }
    }

    @Test(arguments: [false, true])
    func `the proxy before an https server cannot answer in its place`(isFar: Bool) throws {
        let authority = try CertificateAuthority(name: "test", days: 90)
        let pem: [UInt8] = try authority.issue("login", hosts: "IP:127.0.0.1", days: 60)
        let root = try TemporaryFile(String(decoding: authority.certificate, as: UTF8.self))
        let folder = try Temporary.folder()
        try Temporary.write(
            secret: String(decoding: pem, as: UTF8.self),
            to: folder.path + "/a.pem"
        )
        let url: String = "https://" + TestPort.address()
        _ = try NodeProcess(
            "proxy",
            [
                "--public-listen", url, "--public-cert", folder.path(), "--site",
                "a.test respond=204", "--site", "127.0.0.1 respond=401",
            ]
        )
        _ = try start(
            ["a.test auth=login/", "a.test/named auth-host=a.test"],
            logins: [url],
            isFar: isFar,
            beside: ["--upstream-ca", root.path]
        )
        #expect(try visit("/").status == 401 && visit("/named").status == 200)
    }

    @Test(arguments: ["cookie", "address"]) func `the questions of a visitor are sticky`(
        how: String
    )
        throws
    {
        _ = try start(
            ["a.test auth=login/401"],
            logins: [Self.echo("one").url, Self.echo("two").url],
            gateway: ["--service-sticky", "login=\(how)"]
        )
        let first: TestResponse = try visit("/")
        let cookie: Substring = first.fields["set-cookie"]?.prefix { $0 != ";" } ?? "a=b"
        for _ in 0..<20 {
            #expect(try visit("/", "Cookie: \(cookie)").body.prefix(3) == first.body.prefix(3))
        }
    }

    @Test func `a question leaves a frozen instance for one that is well`() throws {
        let asked = Watched<Bool>(false)
        let frozen = try ScriptedServer.application { connection, _ in
            asked.update { $0 = true }
            try connection.skipUntilClose()
        }
        _ = try start(["a.test auth=login/200"], logins: [frozen.url, Self.echo("well").url])
        try eventually {
            let status: Int = try visit("/").status
            #expect(status == 200)
            return asked.value
        }
    }

    @Test func `a login server that answers only 404 is a finding`() throws {
        let node = try start(
            ["a.test/wrong auth=login/404", "a.test/right auth=login/401"],
            logins: [Self.echo("login").url]
        )
        for _ in 0..<3 {
            #expect(try visit("/right").status == 401 && visit("/wrong").status == 404)
        }
        try eventually { try node.ask("GET /status").body.contains("a.test/wrong are not served") }
        #expect(try !node.ask("GET /status").body.contains("a.test/right"))
    }

    @Test(arguments: [false, true])
    func `a stripped prefix is the script's name, unless that would cut the path again`(isFar: Bool)
        throws
    {
        _ = try start(
            ["a.test/dav strip-prefix=true", "a.test/dav request-header=X-Script-Name: /dav"],
            logins: [],
            isFar: isFar
        )
        let body: String = try visit("/dav/x", "X-Script-Name: /forged").body
        #expect(body.contains("X-Script-Name: /dav\r\n") && !body.contains("forged"))
        for path in ["/dav/dav/x", "/dav/%64avx", "/x"] {
            #expect(try !visit(path, "X-Script-Name: /x").body.contains("X-Script-Name"), "\(path)")
        }
    }
}
