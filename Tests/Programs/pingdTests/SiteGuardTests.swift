// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import GatewayTraffic
@testable import pingd

/// Guards that a slip, a second host or another spelling would leave open.
@Suite(.scoped) struct SiteGuardTests {
    private static let lan: String = "allow: 10.0.0.0/8"
    /// The password is "secret".
    private static let user: String =
        "ann:$2y$04$Vs4Ti0XNnMv47vDoc/gKPu9elIJD/bQ8JD2N5csAbyeT4uYKeCkz."

    private let address: String = TestPort.address()

    private static func file(_ publish: String, _ site: String) -> String {
        "publish: {\(publish)}\nsite: {\(site)}\n"
    }

    private static func flaws(_ publish: String, _ site: String) throws -> [String] {
        let read = try Settings.read(["--public-listen", ":80"], file: file(publish, site))
        return SiteRuleCheck(read.published).flaws.reported.map(\.problem)
    }

    /// A gateway whose services `web` and `api` answer with the request that they got.
    private func gateway(_ file: TemporaryFile, _ flags: String...) throws -> NodeProcess {
        let server = try ScriptedServer.application { connection, _ in
            let request: String = try connection.request()
            let status: String = request.hasPrefix("GET /verify") ? "401 No" : "200 OK"
            try connection.send(
                "HTTP/1.1 \(status)\r\nConnection: close\r\n"
                    + "Content-Length: \(request.utf8.count)\r\n\r\n" + request
            )
        }
        let services = ["web", "api"].flatMap { ["--service", "\($0)=\(server.url)"] }
        let node = try NodeProcess(
            "n",
            ["--config", file.path, "--public-listen", address] + services + flags
        )
        for name in ["web", "api"] {
            try eventually { try node.ask("GET /services/\(name)").body.contains(#""healthy":1"#) }
        }
        return node
    }

    private func visit(_ path: String, _ fields: String..., at host: String = "a.test") throws
        -> TestResponse
    {
        try TestConnection(address, request: "GET \(path)", fields: fields, host: host).response()
    }

    @Test(arguments: SiteRuleKey.allCases)
    func `each key is compared between gateways, and is a guard if it keeps visitors out`(
        key: SiteRuleKey
    ) throws {
        let users = try TemporaryFile(Self.user)
        let (value, isGuard): (String, Bool) =
            switch key {
            case .allow, .deny: ("10.0.0.1", true)
            case .rateLimit: ("10/m POST", true)
            case .auth: ("l/v", true)
            case .passwordFile: (users.path, true)
            case .respond: ("404", true)
            case .authHeaders, .authHost: ("User", false)
            case .buffer: ("false", false)
            case .compress, .intended, .stripPrefix: ("true", false)
            case .header, .requestHeader: ("{A: b}", false)
            case .maxBody: ("1", false)
            case .redirect: ("/y", false)
            case .timeout: ("1s", false)
            }
        let rules = "a.test/x: {\(key.rawValue): \(value)}, a.test/x/in: {auth: l/v}"
        let file: String = Self.file("a.test/x: web", rules)
        let settings = try Settings.read(["--public-listen", ":80"], file: file).published
        let policy = SitePolicy.of("a.test", "/x", in: settings)
        #expect(policy.isGuarded == isGuard && (key.isOfGuard || !isGuard))
        #expect(Array(policy.digests.keys) == (key == .intended ? [] : [key.rawValue]))
    }

    @Test(arguments: [
        (
            "a.test: web", "b.test/metrics", "respond: 404",
            "respond of b.test/metrics protects nothing"
        ),
        ("a.test: web", "*/metrics", "respond: 404", "protects nothing"),
        ("a.test/x/y: web", "a.test/x", "respond: 403", "protects nothing"),
        (#""*": web, a.test: web"#, "*/admin", lan, "a.test/admin leads to the service web"),
        (#""*": web, a.test: web"#, "*", "auth: l/v", "around the key auth of *"),
        (#""*.a.test": web, x.a.test: web"#, "x.a.test", lan, "*.a.test leads to the service"),
        ("a.test: web, www.a.test: web", "a.test/admin", lan, "www.a.test/admin leads to"),
        ("a.test: web, www.a.test: web", "a.test", lan, "www.a.test leads to"),
        ("a.test: web", "a.test/in/index.html", lan, "a.test/in/ leads around"),
        ("a.test: web", "a.test/in/index.html", "respond: 403", "a.test/in/ leads around"),
        ("a.test: web", "a.test/old", "redirect: /new/$1", "has a placeholder"),
        ("a.test: web", "a.test", "request-header: {X-Start: t=$msec}", "header X-Start of"),
        ("a.test: web", "*", "redirect: /x", "in a loop"),
    ])
    func `a rule without its effect still loads, and is a flaw unless it is intended`(
        publish: String,
        place: String,
        rule: String,
        words: String
    ) throws {
        let found: [String] = try Self.flaws(publish, "\"\(place)\": {\(rule)}")
        #expect(found.count == 1 && found[0].contains(words), "\(found)")
        #expect(try Self.flaws(publish, "\"\(place)\": {\(rule), intended: true}") == [])
    }

    @Test func `an answer at a mistyped host does not vouch for the guard beside it`() throws {
        let found = try Self.flaws("a.test: web", "b.test: {\(Self.lan)}, b.test/x: {redirect: /y}")
        #expect(found == ["the key allow of b.test protects nothing that is published"])
    }

    @Test(arguments: [
        ("a.test: web, staging.test: web", "staging.test: {\(lan)}"),
        ("a.test: web, b.test: api", "a.test/admin: {\(lan)}"),
        ("a.test: web, b.test: web", "a.test/admin: {\(lan)}, b.test: {auth: l/v}"),
        (#""*": web, a.test: web"#, #""*/in": {auth: l/v}, a.test/in: {auth: off}"#),
        ("a.test: web", "gone.test: {respond: 410}, b.test: {respond: 204, \(lan)}"),
        ("a.test: web", #"b.test: {redirect: "https://a.test"}, b.test/x: {respond: 410}"#),
        ("a.test: web", #""*": {redirect: "https://elsewhere.test/$metadata"}"#),
        ("a.test: web", "a.test: {request-header: {X-A: $2y$10$abc}}"),
        // These are refused unless they are intended.
        ("a.test/app: web", "a.test/admin: {\(lan), intended: true}"),
        (
            "a.test/x: api, staging.test: web, staging.test/x: api",
            "a.test/x: {strip-prefix: true}, staging.test: {\(lan)}, "
                + "staging.test/x: {strip-prefix: true, intended: true}"
        ),
        (#""*": web, admin.test: web"#, "admin.test: {\(lan), intended: true}"),
        (
            "lan.test: web, a.test/x: web",
            "lan.test: {\(lan), intended: true}, a.test/x: {strip-prefix: true, auth: l/v}"
        ),
    ])
    func `honest settings have no flaw`(publish: String, site: String) throws {
        #expect(try Self.flaws(publish, site) == [])
    }

    @Test func `an intended guard of a host does not excuse that of a path`() throws {
        let site = "a.test: {\(Self.lan), intended: true}, a.test/in: {auth: l/v}"
        let file: String = Self.file(#""*": web, a.test: web"#, site)
        let refusal = try Settings.refusal(["--public-listen", ":80"], file: file)
        #expect(refusal?.sentence.contains(#"give "a.test/in" intended: true"#) == true)
    }

    @Test func `a flaw is a warning of the check, and an error of the node until a reload`() throws
    {
        let file = try TemporaryFile(Self.file("a.test: web", "b.test/metrics: {respond: 404}"))
        let check = try TestProgram("pingd").run([
            "--check-config", "--config", file.path, "--public-listen", address, "--bind",
            TestPort.address(), "--http", TestPort.address(),
        ])
        #expect(check.status == 0 && check.errors.contains("protects nothing"), "\(check.errors)")
        let node = try gateway(file)
        try eventually {
            try node.ask("GET /status").body.contains(#""rule-ineffective","severity":"error""#)
        }
        try Self.file("a.test: web", "a.test/metrics: {respond: 404}")
            .write(toFile: file.path, atomically: true, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        try eventually { try node.ask("GET /status").body.contains(#""verdict":"well""#) }
    }

    @Test(arguments: [
        ("192.0.2.9", "X-Forwarded-For: 203.0.113.1"), ("192.0.2.9", "X-Real-IP: 203.0.113.1"),
        ("127.0.0.1", "X-Forwarded-For: 203.0.113.1, 127.0.0.5"),
    ])
    func `a stranger behind a proxy that allow lists is refused, and reported`(
        trusted: String,
        field: String
    ) throws {
        let site =
            "a.test: {allow: 127.0.0.0/8}, a.test/meant: {allow: 127.0.0.0/8, intended: true}, "
            + "a.test/inside: {allow: 127.0.0.0/8}"
        let file = try TemporaryFile(Self.file("a.test: web", site))
        let node = try gateway(file, "--public-trusted-proxy", trusted)
        #expect(try visit("/inside", "X-Forwarded-For: 127.0.0.7").status == 200)
        #expect(try visit("/meant", field).status == 200 && visit("/", field).status == 403)
        try eventually {
            try node.ask("GET /status").body.contains("allow of a.test covers the proxy")
        }
        #expect(try !node.ask("GET /status").body.contains("allow of a.test/"))
    }

    @Test func `a start closes each way around a guard, and serves the rest`() throws {
        let publish =
            #"a.test: web, b.test: web, c.test: web, c.test/in/api: api, "*.d.test": api, "#
            + "x.d.test: api"
        let site =
            "a.test/in: {\(Self.lan)}, x.d.test: {allow: 127.0.0.1}, "
            + "c.test/in/api: {allow: 127.0.0.1}, a.test/page/index.html: {\(Self.lan)}"
        let node = try gateway(TemporaryFile(Self.file(publish, site)))
        let places: [Int: [String]] = [
            200: ["b.test/", "c.test/inn", "c.test/in/api", "x.d.test/", "a.test/page/other"],
            400: ["b.test/IN"],
            403: [
                "b.test/in", "b.test/in.html", "c.test/in/x", "y.d.test/", "a.test/page",
                "a.test/page/", "a.test//page/", "b.test/page/index.html", "b.test/page/",
            ],
        ]
        for (status, places) in places {
            for place in places {
                let host = String(place.prefix { $0 != "/" })
                let path = String(place.dropFirst(host.count))
                #expect(try visit(path, at: host).status == status, "\(place)")
            }
        }
        try eventually { try node.ask("GET /status").body.contains("so it is closed with 403") }
    }

    @Test func `a reload may keep a way around a guard, and may not open another`() throws {
        func read(_ publish: String, _ site: String = "") throws -> Configuration {
            let file = Self.file(publish, "a.test/in: {\(Self.lan)}" + site)
            return try Settings.read(["--public-listen", ":80"], file: file)
        }
        let running = try read("a.test: web, b.test: web")
        try read("a.test: web, b.test: web, c.test: api").checkReload(from: running)
        for next in [
            try read("a.test: web, b.test: web, c.test: web"),
            try read("a.test: web", ", a.tset/metrics: {respond: 404}"),
        ] {
            #expect(throws: StartFailure.self) { try next.checkReload(from: running) }
        }
    }

    @Test func `a flag replaces only the rule of the file that it is about`() throws {
        let read = try Settings.read(
            [
                "--public-listen", ":80", "--site", "a.test/in allow=192.0.2.1", "--service",
                "web=http://127.0.0.1:1", "--service", "api=http://127.0.0.1:2", "--service-allow",
                "web=b",
            ],
            environment: ["PINGD_SITE": "a.test compress=true"],
            file: Self.file("a.test: web", "a.test/in: {\(Self.lan)}, a.test/x: {respond: 404}")
                + "service-allow: {web: [a], api: [a]}\n"
        )
        func policy(_ path: String) -> SitePolicy { .of("a.test", path, in: read.published) }
        #expect(policy("/x").isHidden && policy("/x").compresses)
        #expect(try policy("/in").guards[.allow] == .networks([SiteRuleText.network("192.0.2.1")]))
        let meant = try Settings.read(
            file: "service-register: 127.0.0.1/32\nservice-allow: {web: b, api: a}"
        )
        #expect(read.services.rules == meant.services.rules)
    }

    @Test func `a path with a suffix gets the guards of its prefix, and loses none of its own`()
        throws
    {
        let (one, other) = (try TemporaryFile(Self.user), try TemporaryFile("x" + Self.user))
        _ = try gateway(
            TemporaryFile(
                """
                publish: {a.test: web, a.test/api: api}
                site:
                  a.test/admin: {\(Self.lan), header: {X-A: admin}}
                  a.test/admin.json: {compress: true}
                  a.test/admin.css: {allow: 0.0.0.0/0}
                  a.test/metrics: {respond: 404}
                  a.test/in: {auth: api/verify}
                  a.test/api: {\(Self.lan)}
                  a.test/lan: {\(Self.lan)}
                  a.test/lan/open: {allow: 0.0.0.0/0}
                  a.test/staff: {password-file: \(one.path)}
                  a.test/staff/boss: {password-file: \(other.path)}
                  a.test/staff/open: {password-file: off, allow: 127.0.0.1}
                """
            )
        )
        let paths: [Int: [String]] = [
            200: ["/admin.css", "/admins.html", "/x/admin.html", "/api.js", "/lan/open"],
            400: ["/staff/boss.html"],
            401: ["/in.html", "/staff.html", "/staff/open.html"],
            403: [
                "/admin.html", "/admin.html/", "/admin%2Ehtml", "/ADMIN.html", "//admin.x",
                "/admin.json", "/lan/open.html",
            ],
            404: ["/metrics.json"],
        ]
        for (status, paths) in paths {
            for path in paths { #expect(try visit(path).status == status, "\(path)") }
        }
        #expect(try visit("/admin.html").fields["x-a"] == nil)
    }

    @Test func `the answer of any host needs no publication, and its bytes are logged`() throws {
        let (page, log) = (try TemporaryFile("12345"), try TemporaryFile(""))
        let site = #""*": {redirect: "https://a.test/"}, "*/page": {respond: \#(page.path)}"#
        _ = try gateway(TemporaryFile(Self.file("a.test: web", site)), "--access-log", log.path)
        #expect(try visit("/x", at: "b.test").fields["location"] == "https://a.test/")
        #expect(try visit("/page", at: "b.test").body == "12345")
        #expect(try visit("/page").body.hasPrefix("GET /page"))
        try eventually {
            try String(contentsOfFile: log.path, encoding: .utf8).contains(/"bytesOut":5\D/)
        }
    }

    @Test func `a request without a host is one for any host, with its guards`() throws {
        _ = try gateway(TemporaryFile(Self.file(#""*": web"#, #""*/admin": {\#(Self.lan)}"#)))
        let responses = try ["/", "/admin"].map { path in
            let client = try TestConnection(address)
            try client.send("GET \(path) HTTP/1.0\r\n\r\n")
            return try client.response()
        }
        #expect(responses.map(\.status) == [200, 403])
        #expect(responses[0].body.contains("Host: unknown.invalid"))
    }

    /// A search of all rules for each host would take many minutes.
    @Test(.whenAsked) func `thousands of hosts with rules and guards start`() throws {
        let hosts: [String] = (0..<2_000).map { "h\($0).test" }
        let file: String = Self.file(
            (hosts + [#""*""#]).map { "\($0): web" }.joined(separator: ", "),
            (hosts + ["*"]).map { "\"\($0)/in\": {auth: api/verify, auth-headers: [User]}" }
                .joined(separator: ", ")
        )
        _ = try gateway(TemporaryFile(file))
        #expect(try visit("/in", at: "h1999.test").status == 401)
    }
}
