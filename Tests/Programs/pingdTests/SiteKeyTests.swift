// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

@testable import pingd

/// The keys of a site that change a request or answer it, and the traps of other proxies.
@Suite(.scoped) struct SiteKeyTests {
    struct Way: CustomTestStringConvertible, Sendable {
        let version: String
        let isFar: Bool

        static let all = ["--http1.1", "--http2"].flatMap { version in
            [false, true].map { Way(version: version, isFar: $0) }
        }

        var testDescription: String { "\(version), \(isFar ? "far" : "near")" }
    }

    private struct Seen {
        let status: Int
        /// Both in lower case, with a line feed before and after each line.
        let head: String
        let body: String
    }

    private static let rules = """
        publish:
          a.test: web
          a.test/api: api
          b.test: web
          "*": other
        site:
          a.test: {request-header: {X-Tenant: a, X-Debug: "", X-Kept: 1}}
          a.test/api: {strip-prefix: true, request-header: {x-tenant: api, Host: inner.test}}
          a.test/admin: {auth: login/verify, auth-headers: [Remote-User, Remote-Groups]}
          a.test/admin/open: {auth: off}
          a.test/.well-known/carddav: {redirect: /dav/}
          a.test/away: {redirect: "https://c.test"}
          a.test/metrics: {respond: 404}
          a.test/metrics/x: {redirect: off}
          a.test/metrics/open: {respond: off}
          fixed.test: {respond: 204}

        """

    private let port = TestPort.next()
    private let plain = TestPort.address()

    private static func echo(_ name: String) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard let request = try? connection.request() else { return }
            let body = "\(name) \(request)"
            try connection.send(
                "HTTP/1.1 200 OK\r\nConnection: close\r\nSet-Cookie: app=1\r\n"
                    + "Content-Length: \(body.utf8.count)\r\n\r\n" + body
            )
        }
    }

    /// Does what the visitor's cookie says; its refusal shows the question.
    private static func loginServer() throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard let request = try? connection.request() else { return }
            func send(_ status: String, _ fields: String = "", body: String = "") throws {
                try connection.send(
                    "HTTP/1.1 \(status)\r\nConnection: close\r\n\(fields)"
                        + "Content-Length: \(body.utf8.count)\r\n\r\n" + body
                )
            }
            switch request.firstMatch(of: /session=(\w+)/)?.1 {
            case "ann":
                try send(
                    "200 OK",
                    "Remote-User: ann\r\nX-Other: 1\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n"
                )
            case "nameless": try send("204 No Content")
            case "old":
                try send("302 Found", "Location: https://login.test/\r\nSet-Cookie: c=3\r\n")
            case "error": try send("500 Oops", body: "secret")
            case "nonsense": try connection.send("200 fine\r\n\r\n")
            case "cut": try connection.send("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshort")
            case "huge": try? send("200 OK", body: String(repeating: "x", count: 2 << 20))
            case "upgrade":
                try connection.send("HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n\r\n")
            case "hang": try connection.skipUntilClose()
            default: try send("401 Unauthorized", body: request)
            }
        }
    }

    private func start(isFar: Bool = false, _ file: TemporaryFile) throws -> NodeProcess {
        let names = ["web", "api", "other"]
        let services =
            try names.flatMap { ["--service", "\($0)=\(try Self.echo($0).url)"] }
            + ["--service", "login=\(try Self.loginServer().url)", "--service-allow", "web=front"]
        let folder = try Temporary.folder()
        let pem = try CertificateAuthority(name: "test", days: 90).issue(
            "a",
            hosts: "DNS:tls.test",
            days: 60
        )
        try Temporary.write(
            secret: String(decoding: pem, as: UTF8.self),
            to: folder.path + "/a.pem"
        )
        let front = try NodeProcess(
            "front",
            [
                "--config", file.path, "--public-listen", "https://127.0.0.1:\(port),\(plain)",
                "--public-cert", folder.path(),
            ]
                + (isFar ? ["--join", try NodeProcess("back", services).address] : services)
        )
        for name in names + ["login"] {
            try eventually { try front.ask("GET /services/\(name)").body.contains(#""healthy":1"#) }
        }
        return front
    }

    private func visit(
        _ way: Way,
        _ place: String,
        _ fields: String...,
        with options: [String] = []
    ) throws -> Seen {
        let host = String(place.prefix { $0 != "/" })
        let result = try TestProgram(installed: "curl").run(
            [
                "-sSik", way.version, "--path-as-is", "--connect-to", "::127.0.0.1:\(port)",
                "--noproxy", "*",
            ]
                + (["Host: \(host)"] + fields).flatMap { ["-H", $0] } + options
                + ["https://tls.test" + place.dropFirst(host.count)]
        )
        try #require(result.status == 0, "\(result.errors)")
        let parts = result.output.replacing("\r\n", with: "\n").lowercased().split(
            separator: "\n\n",
            maxSplits: 1
        )
        try #require(parts[0].hasPrefix(way.version == "--http2" ? "http/2" : "http/1.1"))
        return Seen(
            status: Int(parts[0].split(separator: " ")[1]) ?? 0,
            head: parts[0] + "\n",
            body: parts.dropFirst().joined()
        )
    }

    @Test(arguments: Way.all) func `a visitor can neither forge nor remove a header`(way: Way)
        throws
    {
        _ = try start(isFar: way.isFar, TemporaryFile(Self.rules))
        let forged = [
            "X-Real-IP", "X_Tenant", "X-Tenant", "x.debug", "Remote-User", "remote.groups",
            "Pingd-Prefix", "X-Forwarded-Prefix",
        ]
        var options = forged.flatMap { ["-H", "\($0): forged"] }
        if way.version == "--http1.1" { options += ["-H", "Connection: X-Kept, X-Real-IP"] }
        let body = try visit(way, "a.test/", with: options).body
        for line in ["x-real-ip: 127.0.0.1", "x-tenant: a", "x-kept: 1"] {
            #expect(body.contains("\n\(line)\n"))
        }
        #expect(!body.contains("forged") && !body.contains("debug"), "\(body)")
        for place in ["b.test/", "a.test/admin/open"] {
            #expect(try !visit(way, place, "Remote-User: forged").body.contains("forged"))
        }
        #expect(
            try visit(way, "any.test/", "Remote-User: own").body.contains(
                /^other get.*remote-user: own/.dotMatchesNewlines()
            )
        )
    }

    @Test(arguments: Way.all) func `a prefix is cut as bytes, after all else`(way: Way) throws {
        _ = try start(isFar: way.isFar, TemporaryFile(Self.rules))
        let body = try visit(
            way,
            "a.test/api/a%2Fb?q=/api",
            "Origin: https://a.test",
            "X-Forwarded-Prefix: /x"
        ).body
        #expect(
            body.hasPrefix("api get /a%2fb?q=/api http/1.1\n") && !body.contains("pingd-prefix")
        )
        for line in [
            "x-forwarded-prefix: /api", "host: inner.test", "x-forwarded-host: a.test",
            "origin: https://a.test", "x-tenant: api",
        ] {
            #expect(body.contains("\n\(line)\n"), "\(body)")
        }
        let bare = try visit(way, "a.test/api?//evil.test")
        #expect(bare.status == 308 && bare.head.contains("\nlocation: /api/?//evil.test\n"))
        #expect(try visit(way, "a.test/api?q", with: ["-d", "x"]).body.hasPrefix("api post /?q "))
        for path in [
            "/api/../admin", "/api%2f..%2fadmin", "/api;x/y", "/ADMIN", "//admin", "/METRICS",
            "/%6detrics",
        ] {
            #expect(try visit(way, "a.test" + path).status == 400, "\(path)")
        }
        let upgraded = try TestConnection(plain, request: "GET /api/x", host: "tls.test").response()
        #expect(upgraded.fields["location"]?.hasSuffix("/api/x") == true)
    }

    @Test(arguments: Way.all) func `only a good answer of the login server admits`(way: Way) throws
    {
        _ = try start(isFar: way.isFar, TemporaryFile(Self.rules))
        var options = [
            "X-Forwarded-Uri", "X-Forwarded-Method", "X-Forwarded-Host", "X-Forwarded-Prefix",
            "Remote-User",
        ]
        .flatMap { ["-H", "\($0): forged"] }
        if way.version == "--http1.1" {
            options += ["-H", "Connection: Upgrade", "-H", "Upgrade: forged"]
        }
        let asked = try visit(
            way,
            "a.test/admin/x?y",
            "X-Debug: 1",
            with: options + ["-d", "forged"]
        )
        #expect(asked.body.contains("\nx-debug: 1\n"), "request-header is for the application")
        #expect(asked.status == 401 && asked.body.hasPrefix("get /verify http/1.1\n"))
        for line in [
            "method: post", "uri: /admin/x?y", "host: a.test", "proto: https", "for: 127.0.0.1",
        ] {
            #expect(asked.body.contains("\nx-forwarded-\(line)\n"), "\(asked.body)")
        }
        #expect(
            !asked.body.contains("forged") && !asked.body.contains("content-length"),
            "\(asked.body)"
        )
        let ann = try visit(
            way,
            "a.test/admin",
            "Cookie: session=ann",
            "Remote-Groups: forged",
            with: ["-d", "order"]
        )
        #expect(ann.body.contains("\nremote-user: ann\n") && ann.body.hasSuffix("order"))
        #expect(!ann.body.contains("forged") && !ann.body.contains("x-other"))
        #expect(["app=1", "a=1", "b=2"].allSatisfy { ann.head.contains("\nset-cookie: \($0)\n") })
        #expect(ann.head.contains("\ncache-control: private"))
        let nameless = try visit(
            way,
            "a.test/admin",
            "Cookie: session=nameless",
            "Remote-User: forged"
        )
        #expect(nameless.status == 200 && !nameless.body.contains("remote"))
        let old = try visit(way, "a.test/admin", "Cookie: session=old")
        #expect(old.status == 302 && old.head.contains("login.test") && old.head.contains("c=3"))
        #expect(old.head.contains("\ncache-control: no-store\n"))
        #expect(try visit(way, "fixed.test/.well-known/acme-challenge/x").status == 204)
        for session in ["error", "nonsense", "cut", "huge", "upgrade"] {
            let seen = try visit(way, "a.test/admin", "Cookie: session=\(session)")
            #expect(seen.status == 503 && !seen.body.contains("secret"), "\(session)")
        }
    }

    @Test(arguments: ["huge": "at most 1 MiB", "ann": "proxy-path"])
    func `a login that always fails is a finding`(session: String, reason: String) throws {
        let file = try TemporaryFile(Self.rules + (session == "ann" ? "proxy-path: [/app]" : ""))
        let node = try start(file)
        try eventually {
            #expect(
                try visit(Way.all[0], "a.test/admin", "Cookie: session=\(session)").status == 503
            )
            let status = try node.ask("GET /status").body
            return status.contains("to the service login fail") && status.contains(reason)
        }
    }

    @Test(.whenAsked, arguments: [false, true]) func `a login server that hangs gives 503`(
        isFar: Bool
    ) throws {
        _ = try start(isFar: isFar, TemporaryFile(Self.rules))
        #expect(try visit(Way.all[0], "a.test/admin", "Cookie: session=hang").status == 503)
    }

    @Test(arguments: Way.all.filter { !$0.isFar })
    func `a redirect is sent as written, and needs no service`(way: Way) throws {
        _ = try start(TemporaryFile(Self.rules))
        for (place, location) in [
            ".well-known/carddav/x?a=b": "/dav/?a=b",
            "away/@evil.test?@evil.test": "https://c.test?@evil.test",
        ] {
            let seen = try visit(way, "a.test/" + place)
            #expect(seen.status == 301 && seen.head.contains("\nlocation: \(location)\n"))
        }
        #expect(try visit(way, "a.test/away", with: ["-d", "x"]).status == 308)
        #expect(try visit(way, "a.test/metrics/open").status == 200)
        #expect(
            try visit(way, "a.test/metrics/x").status == 404
                && visit(way, "fixed.test/x").status == 204
        )
    }

    @Test func `an identity cannot come as a trailer, and no upload is awaited before the login`()
        throws
    {
        let server = try ScriptedServer.application { connection, _ in
            var text = (try? connection.head()) ?? ""
            while !text.isEmpty, !text.contains("X-Sum") { text += try connection.line() }
            try connection.send(
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: \(text.utf8.count)\r\n\r\n"
                    + text
            )
        }
        let node = try NodeProcess(
            "n",
            [
                "--public-listen", plain, "--publish", "a.test=web", "--service",
                "web=\(server.url)",
                "--service", "login=\(try Self.loginServer().url)", "--site",
                "a.test/admin auth=login/verify",
                "--site", "a.test/admin auth-headers=Remote-User,X-Email", "--site",
                "a.test buffer=false", "--service-allow", "web=?*",
            ]
        )
        try eventually { try node.ask("GET /status").body.contains("service-unguarded") }
        try eventually { try !node.ask("GET /services").body.contains("starting") }
        let chunked = try TestConnection(plain)
        try chunked.send(
            "POST / HTTP/1.1\r\nHost: a.test\r\nTransfer-Encoding: chunked\r\n\r\n"
                + "1\r\nx\r\n0\r\nX_Email: forged\r\nX-Sum: 1\r\n\r\n"
        )
        #expect(try chunked.response().body.contains(/^(?!.*forged).*X-Sum/.dotMatchesNewlines()))
        let waiting = try TestConnection(plain)
        try waiting.send(
            "POST /admin HTTP/1.1\r\nHost: a.test\r\nContent-Length: 99\r\n"
                + "Expect: 100-continue\r\n\r\n"
        )
        #expect(try waiting.head().hasPrefix("HTTP/1.1 401"))
    }

    @Test func `a guard that differs, or that a reload has refused, is an error`() throws {
        let base = "publish: {a.test: web}\n"
        let (file, guarded) = (
            try TemporaryFile(base), base + "site: {a.test: {auth: web/verify}}\n"
        )
        let web = ["--service", "web=\(try Self.echo("web").url)", "--service-allow", "web=???"]
        let one = try NodeProcess("one", ["--config", file.path, "--public-listen", plain] + web)
        func reload(_ text: String, finding: String) throws {
            try text.write(toFile: file.path, atomically: true, encoding: .utf8)
            one.program.send(signal: SIGHUP)
            try eventually("\(finding) for \(text)") {
                try one.ask("GET /status").body.contains(finding)
            }
        }
        for text in [
            guarded + "typo: 1", guarded + "{", base + "site: {a.test: {auht: web/verify}}",
        ] {
            try reload(text, finding: #""reload-failed","severity":"error""#)
            try reload(base + "typo: 1", finding: #""reload-failed","severity":"warning""#)
        }
        _ = try NodeProcess(
            "two",
            [
                "--config", TemporaryFile(guarded).path, "--public-listen", TestPort.address(),
                "--join", one.address,
            ]
        )
        try reload(base, finding: #""sites-differ","severity":"error""#)
        try reload(guarded, finding: #""verdict":"well""#)
    }

    @Test(arguments: [
        ("a.test: {request-header: {X-A: \"b\\nc\"}}", "FILE:4: site: \"X-A"),
        ("a.test: {request-header: {Content-Length: 1}}", "part of how pingd sends"),
        ("a.test: {request-header: {Pingd-Key: 1}}", "part of how"),
        ("a.test: {request-header: {X-Forwarded-Prefix: /a}}", "part of how"),
        ("a.test: {request-header: {X-Original-URL: /a}}", "can change its path"),
        ("a.test: {request-header: {Host: \"\"}}", "is not a host"),
        ("a.test: {strip-prefix: true}", "no published prefix"),
        ("a.test/y: {strip-prefix: true}", "no published prefix"),
        ("a.test: {auth: true}", "FILE:4: site: \"true\" is not a service with a path"),
        ("a.test: {auth: \"http://login/verify\"}", "like login/verify"),
        ("a.test: {auth: login/../x}", "like login/verify"),
        ("a.test: {auth-headers: [Remote-User]}", "asks no login server"),
        ("a.test: {auth-host: auth.test}", "has auth-host, but asks no login server"),
        ("a.test: {auth: l/v, auth-host: \"https://auth.test\"}", "is not a host"),
        ("a.test: {request-header: {X-Script-Name: /x}}", "beside strip-prefix"),
        ("a.test/x: {strip-prefix: true, request-header: {X-Script-Name: /y}}", "stripped prefix"),
        ("a.test: {auth: l/v, auth-headers: [Host]}", "not a header that a login server can set"),
        ("a.test/y: {redirect: //evil.test}", "neither a path nor a URL"),
        ("a.test/y: {redirect: /y/z}", "FILE:4: site: a.test/y is redirected in a loop"),
        ("a.test/y: {redirect: /z}\n  a.test/z: {redirect: \"https://A.test/y\"}", "in a loop"),
        ("a.test/y: {redirect: /z$request_uri}", "FILE:4: site: $request_uri is a placeholder"),
        ("a.test/y: {redirect: \"/z{uri}\"}", "{uri} is a placeholder"),
        ("a.test: {request-header: {Host: $host}}", "$host is a placeholder"),
        ("a.test: {request-header: {X-A: \"{http.request.host}\"}}", "is a placeholder"),
        ("a.test: {request-header: {X-A: \"Bearer ${TOKEN}\"}}", "{TOKEN} is a placeholder"),
        ("a.test/y: {respond: 302}", "use redirect"),
        ("a.test/y: {redirect: \"http://a.test:80/z/../y\"}", "in a loop"),
        ("a.test/y: {request-header: {A=secret: x}}", #""A..." is not a header"#),
        ("a.test/y: {respond: /none.txt}", "/none.txt"),
        ("a.test/y: {respond: 404, redirect: /}", "mutually exclusive"),
        (
            "a.test/x: {strip-prefix: true}\n  a.test/admin: {auth: l/v}",
            "FILE:5: site: a.test/x/admin leads to the service web around the key auth"
        ),
        ("a.test/x: {strip-prefix: true, allow: 10.0.0.0/8}", "around the key allow"),
        ("b.test/metrics: {respond: 404}", #"give "*/metrics" the same respond"#),
        ("c.test: {allow: 10.0.0.0/8}", "around the key allow of c.test"),
    ])
    func `a wrong rule gets its line and a remedy`(rule: String, words: String) throws {
        let refusal = try Settings.refusal(file: Self.file(rule))
        let sentence = try #require(refusal).sentence
        #expect(sentence.contains(words), "\(sentence)")
    }

    @Test(arguments: [
        "a.test/x: {strip-prefix: true}\n  a.test/in: {auth: l/v}\n  a.test/x/in: {auth: l/v}",
        "a.test/x: {strip-prefix: true}\n  a.test: {auth: l/v}",
        "b.test/metrics: {respond: 404}\n  \"*/metrics\": {respond: 404}",
        "\"*\": {allow: 10.0.0.0/8}", "a.test: {redirect: /x/}",
        "a.test: {redirect: /y/}\n  a.test/y: {redirect: off}", "a.test/y: {redirect: /$metadata}",
        #"a.test: {request-header: {X-A: '{"a":1} $2y$10$hostile {0a1b-2c}'}}"#,
    ])
    func `the remedies are accepted`(rule: String) throws {
        #expect(try Settings.refusal(file: Self.file(rule)) == nil)
    }

    private static func file(_ rule: String) -> String {
        "public-listen: :80\npublish: {a.test: web, a.test/x: web, b.test: b, \"*\": b}\nsite:\n  "
            + rule
    }
}
