// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayTraffic
import TestSupport
import Testing

@testable import pingd

/// The setting `site`, from the file to the visitor.
@Suite(.scoped) struct SiteRuleTests {
    /// The password is "secret".
    private static let user: String =
        "ann:$2y$04$Vs4Ti0XNnMv47vDoc/gKPu9elIJD/bQ8JD2N5csAbyeT4uYKeCkz."
    private static let login: String =
        "Authorization: Basic " + Data("ann:secret".utf8).base64EncodedString()
    private static let text: String = (0..<40_000).map { "line \($0)\n" }.joined()

    private let address: String = TestPort.address()
    private let log: String

    init() throws { log = try Temporary.folder().appending(path: "access").path }

    private func visit(
        _ line: String,
        _ fields: String...,
        at host: String = "shop.test",
        body: Int? = nil
    )
        throws -> TestResponse
    {
        let bytes: [UInt8]? = body.map { Array(repeating: 65, count: $0) }
        return try TestConnection(address, request: line, fields: fields, host: host, body: bytes)
            .response()
    }

    /// A gateway whose application answers with the request that it got, unless the path says more.
    private func gateway(_ file: TemporaryFile) throws -> NodeProcess {
        let server = try ScriptedServer { connection, _ in
            guard let request = try? connection.request() else { return }
            let start =
                "HTTP/1.1 200 OK\r\nConnection: close\r\nServer: app\r\n"
                + "Content-Type: text/plain\r\n"
            let isEndless: Bool = request.contains("/endless")
            if isEndless { try connection.send(start + "\r\nfirst") }
            if isEndless || request.contains("/hang") { return try connection.skipUntilClose() }
            let body: String = request.contains("/large") ? Self.text : request
            try connection.send(start + "Content-Length: \(body.utf8.count)\r\n\r\n" + body)
        }
        let node = try NodeProcess(
            "n",
            [
                "--config", file.path, "--public-listen", address, "--service", "web=\(server.url)",
                "--publish", "shop.test=web,*.shop.test=web,gone.test=gone", "--access-log", log,
                "--public-redirect", "old.test=shop.test", "--public-trusted-proxy", "127.0.0.1",
            ]
        )
        try eventually { try node.ask("GET /services/web").body.contains(#":"healthy""#) }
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

    private func logged(_ words: String) throws {
        try eventually(words) { try String(contentsOfFile: log, encoding: .utf8).contains(words) }
    }

    @Test func `the longer prefix wins for each key and header, also in pingd's own responses`()
        throws
    {
        _ = try gateway(
            TemporaryFile(
                """
                site:
                  shop.test: {max-body: 10, header: {X-A: "1, 2", X-B: b, Server: ""}}
                  shop.test/git: {max-body: 1KB, header: {x-b: git}}
                  shop.test/hang: {timeout: 100ms}
                  "*.shop.test": {header: {X-A: any, X-B: any}}
                  a.shop.test: {header: {X-B: a}}
                  old.test: {header: {X-A: old}}
                  gone.test: {header: {X-A: gone}}
                """
            )
        )
        let git = try visit("POST /git/x", body: 1_000)
        #expect(
            [git.fields["x-a"], git.fields["x-b"], git.fields["server"]] == ["1, 2", "git", nil]
        )
        #expect(git.status == 200)
        let large = try visit("POST /gitx", body: 11)
        #expect(large.status == 413 && large.fields["x-b"] == "b")
        #expect(try visit("GET /hang").status == 504)
        #expect(try visit("GET /%67it").status == 400)
        for (host, values) in [
            "a.shop.test": "any a", "b.shop.test": "any any", "old.test": "old",
            "gone.test": "gone",
        ] {
            let fields = try visit("GET /", at: host).fields
            #expect(
                [fields["x-a"], fields["x-b"]].compactMap(\.self).joined(separator: " ") == values
            )
        }
    }

    @Test func `a login form takes few guesses of each client, however they are spelled`() throws {
        let rules = "site: {shop.test/login: {rate-limit: 3/h POST}, shop.test: {rate-limit: 9/h}}"
        let file = try TemporaryFile(rules)
        let node = try gateway(file)
        func statuses(_ lines: String..., from client: String = "192.0.2.1") throws -> [Int] {
            try lines.map { try visit($0, "X-Forwarded-For: \(client)").status }
        }
        #expect(try statuses("POST /login", "post /login/", "POST /login.json") == [200, 200, 200])
        #expect(try statuses("POST /login?a", "POST /LOGIN", "POST //login") == [429, 400, 400])
        let wait = try visit("POST /login", "X-Forwarded-For: 192.0.2.1").fields["retry-after"]
        #expect(1...1_200 ~= Int(wait ?? "") ?? 0)
        #expect(try statuses("POST /login", from: "192.0.2.2") == [200])
        let pages = try (0..<10).flatMap { try statuses($0 % 2 == 0 ? "GET /login" : "GET /") }
        #expect(pages == Array(repeating: 200, count: 9) + [429])
        _ = try reload(node, file, rules + "\nlog-level: debug")
        #expect(try statuses("POST /login") == [429])
        try logged(#""error":"rate-limited""#)
        try eventually { try node.ask("GET /status").body.contains(/"refused":[1-9]/) }
        #expect(try !node.ask("GET /status").body.contains(/"code":"(visitors|requests)-/))
    }

    @Test func `a denied address stays out of longer prefixes, unless they turn that off`() throws {
        _ = try gateway(
            TemporaryFile(
                """
                site:
                  shop.test: {deny: 192.0.2.0/24}
                  shop.test/in: {deny: "2001:db8::1", allow: [192.0.0.0/8, "::/0"]}
                  shop.test/appeal: {deny: off}
                """
            )
        )
        for (client, statuses) in [
            "192.0.2.7": [403, 403, 200], "2001:db8::1": [200, 403, 200],
            "192.0.3.1": [200, 200, 200], "unknown": [403, 403, 200],
        ] {
            let got = try ["/", "/in", "/appeal"].map {
                try visit("GET " + $0, "X-Forwarded-For: \(client)").status
            }
            #expect(got == statuses, "\(client)")
        }
    }

    @Test(arguments: [true, false]) func `a body in chunks ends at max-body`(buffers: Bool) throws {
        _ = try gateway(TemporaryFile("site: {shop.test: {max-body: 10, buffer: \(buffers)}}"))
        let client = try TestConnection(
            address,
            request: "POST /hang",
            fields: ["Transfer-Encoding: chunked"],
            host: "shop.test"
        )
        try client.send("6\r\nabcdef\r\n6\r\nabcdef\r\n")
        #expect(try client.response().status == 413)
        try logged(#""error":"body-too-large""#)
    }

    @Test func `a visitor needs both the network and the password, in every spelling of the path`()
        throws
    {
        let users = try TemporaryFile("\u{FEFF}# staff\r\n\r\n\(Self.user)\r\n")
        _ = try gateway(
            TemporaryFile(
                """
                site:
                  shop.test/admin: {password-file: \(users.path), allow: [127.0.0.1, 10.0.0.0/8]}
                  shop.test/admin/logo: {password-file: off}
                """
            )
        )
        #expect(try visit("GET /admin").fields["www-authenticate"]?.hasPrefix("Basic ") == true)
        #expect(try visit("GET /admin", "Authorization: Basic YW5uOng=").status == 401)
        #expect(try visit("GET /admin", "Authorization: Basic Ym9iOnNlY3JldA==").status == 401)
        for _ in 0..<2 {
            let page = try visit("POST /admin/x", Self.login, body: 3)
            #expect(page.body.hasSuffix("AAA") && !page.body.contains("Authorization"))
        }
        for (visitor, status) in ["10.1.2.3": 200, "192.0.2.1": 403, "unknown": 403] {
            #expect(
                try visit("GET /admin", Self.login, "X-Forwarded-For: \(visitor)").status == status
            )
        }
        #expect(try visit("GET /admin/logo").status == 200)
        for path in ["/", "/admin/logo"] {
            #expect(try !visit("GET \(path)", Self.login).body.contains("Authorization"))
            // The application's own login, of a user whom the file does not have.
            #expect(try visit("GET \(path)", "Authorization: Basic Ym9iOng=").body.contains("Ym9i"))
        }
        for path in ["/ADMIN", "//admin", "/%61dmin", "/admin;x", "/admin/logo/../x"] {
            #expect(try visit("GET \(path)").status == 400, "\(path)")
        }
    }

    @Test
    func `a reload ends only the requests that lose their right, and a bad one opens nothing`()
        throws
    {
        let users = try TemporaryFile(Self.user)
        let file = try TemporaryFile("site: {shop.test: {password-file: \(users.path)}}")
        let node = try gateway(file)
        let streams = try ["shop.test", "a.shop.test"].map {
            try TestConnection(address, request: "GET /endless", fields: [Self.login], host: $0)
        }
        for stream in streams { try stream.head() }
        #expect(
            try reload(node, file, "site: {shop.test: {password-file: /none}}").contains("/none")
        )
        #expect(try visit("GET /").status == 401)
        _ = try reload(
            node,
            file,
            "site: {shop.test: {password-file: \(users.path)}, "
                + "a.shop.test: {allow: 10.0.0.1, intended: true}}"
        )
        try logged(#""clientEnd":"excluded""#)
        streams[0].endSending()
        try logged(#""clientEnd":"closed""#)
    }

    @Test func `the request of a visitor who leaves during the check of its password arrives`()
        throws
    {
        let received = Watched<[String]>([])
        let server = try ScriptedServer { connection, _ in
            guard let request = try? connection.request() else { return }
            received.update { $0.append(request) }
        }
        let users = try TemporaryFile(Self.user)
        let file = try TemporaryFile("site: {shop.test: {password-file: \(users.path)}}")
        let node = try NodeProcess(
            "n",
            [
                "--config", file.path, "--public-listen", address, "--publish", "shop.test=web",
                "--service", "web=\(server.url)",
            ]
        )
        // The node finds each request together with its visitor's end.
        node.program.send(signal: SIGSTOP)
        for (login, body) in [("Authorization: Basic YW5uOng=", "forged"), (Self.login, "paid")] {
            try TestConnection(
                address,
                request: "POST /hook",
                fields: [login],
                host: "shop.test",
                body: Array(body.utf8)
            ).endSending()
        }
        node.program.send(signal: SIGCONT)
        try eventually { received.value.contains { $0.hasSuffix("paid") } }
        #expect(!received.value.contains { $0.hasSuffix("forged") })
    }

    @Test func `each password file of a host has its own realm`() throws {
        let (one, other) = (try TemporaryFile(Self.user), try TemporaryFile("x" + Self.user))
        _ = try gateway(
            TemporaryFile(
                """
                site:
                  shop.test/a: {password-file: \(one.path)}
                  shop.test/b: {password-file: \(other.path)}
                  shop.test/c: {password-file: \(one.path)}
                """
            )
        )
        let realms = try ["a", "b", "c"].map { try visit("GET /\($0)").fields["www-authenticate"] }
        #expect(realms[0] == realms[2] && realms[0] != realms[1])
    }

    @Test(.whenAsked) func `a short timeout lets any upload pause`() throws {
        _ = try gateway(
            TemporaryFile("site: {shop.test: {timeout: 500ms}, a.shop.test: {timeout: 7s}}")
        )
        let clients = try ["X: held", "Upload-Offset: 0"].map {
            try TestConnection(
                address,
                request: "POST /",
                fields: ["Content-Length: 2", $0],
                host: "shop.test"
            )
        }
        for client in clients { try client.send("a") }
        // This takes longer than the short timeout and its margin.
        #expect(try visit("GET /hang", at: "a.shop.test").status == 504)
        for client in clients { try client.send("b") }
        #expect(try clients.map { try $0.response().status } == [200, 200])
    }

    @Test func `an error gets no header that lets a cache keep it`() throws {
        let rule = "{header: {Cache-Control: max-age=9, Expires: x}}"
        _ = try gateway(TemporaryFile("site: {shop.test: \(rule), gone.test: \(rule)}"))
        #expect(try visit("GET /").fields["cache-control"] == "max-age=9")
        let error = try visit("GET /", at: "gone.test").fields
        #expect(error["cache-control"] == "no-store" && error["expires"] == nil)
    }

    @Test func `a header without a space is read as meant, and HSTS is not sent without TLS`()
        throws
    {
        let headers = "{X-Frame-Options:DENY, Strict-Transport-Security: max-age=5}"
        _ = try gateway(TemporaryFile("site: {shop.test: {header: \(headers)}}"))
        let fields = try visit("GET /").fields
        #expect(fields["x-frame-options"] == "DENY" && fields["strict-transport-security"] == nil)
    }

    @Test func `a changed password file counts without a reload, and a flawed one is reported`()
        throws
    {
        let users = try TemporaryFile(Self.user)
        let node = try gateway(TemporaryFile("site: {shop.test: {password-file: \(users.path)}}"))
        func change(to text: String, status: Int, isReported: Bool) throws {
            try text.write(toFile: users.path, atomically: false, encoding: .utf8)
            try eventually("the file \"\(text)\" to count") {
                do {
                    return try visit("GET /", Self.login).status == status
                        && node.ask("GET /status").body.contains("reload-failed") == isReported
                } catch is TestConnection.EndOfStream where status == 401 {
                    // The removal of a user also ends the request that is under way.
                    return false
                }
            }
        }
        #expect(try visit("GET /", Self.login).status == 200)
        try change(to: "", status: 401, isReported: false)
        try change(to: "ann:secret", status: 401, isReported: true)
        try change(to: "bob:secret\n" + Self.user, status: 200, isReported: true)
        try change(to: "bob:secret\n", status: 401, isReported: true)
        try change(to: Self.user, status: 200, isReported: false)
        try FileManager.default.removeItem(atPath: users.path)
        try eventually("the missing file to count") {
            (try? visit("GET /", Self.login))?.status == 401
        }
    }

    @Test func `short responses that arrive together are all compressed`() throws {
        let node = try gateway(
            TemporaryFile("{site: {shop.test: {compress: true}}, http-threads: 1}")
        )
        let fields = ["Accept-Encoding: gzip", "X-Pad: " + String(repeating: "x", count: 12_000)]
        let visitors = try (0..<48).map { _ in
            try TestConnection(address, request: "GET /", fields: fields, host: "shop.test")
        }
        for visitor in visitors {
            let bytes = try visitor.response().bytes
            // gzip ends with the plain length.
            let length = bytes.suffix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
            #expect(bytes.starts(with: [0x1F, 0x8B]) && 12_000..<13_000 ~= length)
        }
        try node.stop()
    }

    @Test func `text is compressed, and a stream is not held back`() throws {
        _ = try gateway(TemporaryFile("site: {shop.test: {compress: true}}"))
        let curl = ["--silent", "--compressed", "--noproxy", "*", "--header", "Host: shop.test"]
        let sizes = try TestProgram(installed: "curl").run(
            curl + ["--write-out", "%{size_download}", "http://\(address)/large"]
        ).output
        let isRight = sizes.utf8.starts(with: Self.text.utf8)
        #expect(
            isRight
                && Int(sizes.suffix(10).drop { $0 != "\n" }.dropFirst()) ?? .max < Self.text.utf8
                    .count / 3
        )
        let padding: String = "X-Pad: " + String(repeating: "x", count: 2_000)
        let short = try visit("GET /", "Accept-Encoding: gzip", padding)
        #expect(short.bytes.starts(with: [0x1F, 0x8B]) && short.bytes.count < 500)
        #expect(try visit("GET /", padding).fields["vary"] == "Accept-Encoding")
        let stream = try TestConnection(
            address,
            request: "GET /endless",
            fields: ["Accept-Encoding: gzip"],
            host: "shop.test"
        )
        #expect(try stream.head().contains("Content-Encoding: gzip"))
        // The marker of deflate's flush.
        #expect(try stream.chunk().suffix(4) == [0, 0, 0xFF, 0xFF])
    }

    @Test(arguments: [
        (
            "a.test:\n    max_body: 1",
            "FILE:5: site: unknown key \"max_body\"; did you mean \"max-body\""
        ),
        ("b.test: {buffer: false}", "matches nothing"),
        ("c.test/y: {buffer: false}", "matches nothing"),
        ("a.test:\n    header:\n      X-A: b\n      Content-Length: 1", "FILE:7: site: the header"),
        ("a.test: {header: {X-A: \"b\\nc\"}}", "not a header"),
        ("a.test: {header: {Cache-Control: private, no-store}}", #"like Cache-Control: "private,"#),
        ("a.test: {header: {Allow: GET, PUT, DELETE}}", #"FILE:4: site: "PUT" is not a header"#),
        ("a.test: {header: {X-A: https://a.test, https://b.test}}", #""https" is not a header"#),
        ("a.test: {header: {X-A: a.test, localhost:3000}}", #"like Cache-Control: "private,"#),
        ("a.test: {header: {X-A: *}}", "put a value with * or : in quotation marks"),
        ("a.test: {header: {X-A: img-src data: https:}}", "in quotation marks"),
        ("a.test:\n    header: X-A: b", "in quotation marks"),
        ("a.test: {header: {-Server}}", #"removes no header; write Server: """#),
        ("a.test: {header: -Server}", #"write Server: """#),
        ("a.test: {header: {Allow: [GET, PUT]}}", "join the values with a comma"),
        (#"a.test: {header: {"X-A:": 1}}"#, "not a header"),
        (#"a.test: {header: "X-A: 1 compress=true"}"#, "compress would be a part of"),
        ("a.test:\n    header:\n    - X-A: b\n    - Date: 1", "FILE:7: site: the header Date"),
        ("a.test: {allow: []}", "allow is empty"), ("a.test: {max-body: 0}", "leave the key out"),
        ("a.test: {password-file: }", "is empty"), ("a.test: {allow: office}", "not a network"),
        ("a.test: {max-body: 1M}", "4KiB"), ("a.test: {timeout: 48h}", "out of range"),
        ("https://a.test: {buffer: no}", "without http://"), ("a.test: 5", "max-body=100MB"),
        ("a.test: {max-body: {a: b}}", #"lines like "example.com: {max-body: 100MB}""#),
    ])
    func `a wrong rule gets its line and a remedy`(rule: String, words: String) throws {
        let file = "public-listen: :80\npublish: {a.test: web, c.test/x: web}\nsite:\n  " + rule
        let sentence = try #require(try Settings.refusal(file: file)).sentence
        #expect(sentence.contains(words), "\(sentence)")
    }

    @Test(arguments: [
        ("ann", ":1: not like"), ("\nann:secret", ":2: libcrypt cannot check"),
        (
            "ann:$apr1$abcdefgh$0123456789abcdefghijkl",
            "apr1, the MD5 hash of htpasswd; write it with htpasswd -B"
        ),
        (String(user.dropLast()), "cannot check"),
        (user + "\n" + user, ":2: the user is listed twice"),
        (user + user, ":1: two users share a line"),
        (user.replacing("$04$", with: "$20$"), "cost"),
    ])
    func `a bad line of a password file is named by the check`(text: String, words: String) throws {
        let users = try TemporaryFile(text)
        let flags = [
            "--public-listen", address, "--publish", "a=web", "--site",
            "a password-file=\(users.path)", "--bind", TestPort.address(), "--http", "127.0.0.1:0",
        ]
        let outcome = try TestProgram("pingd").run(flags + ["--check-config"])
        #expect(outcome.status == 0 && outcome.errors.contains(words), "\(outcome.errors)")
    }

    @Test func `a variable keeps the commas of a header`() throws {
        let texts = [
            "a.test header=Cache-Control: public, max-age=5", "a.test/x allow=10.0.0.1, ::1",
            "b buffer=no",
        ]
        let sites = ["--public-listen", ":80", "--publish", "a.test=web,b=web"]
        let variable = try Settings.read(
            sites,
            environment: ["PINGD_SITE": texts.joined(separator: ",")]
        )
        let flags = try Settings.read(sites + texts.flatMap { ["--site", $0] })
        #expect(variable.published.rules.count == 3 && variable.differences(from: flags).isEmpty)
    }
}
