// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `--service-sticky`, with a gateway at each of two nodes.
@Suite(.scoped) struct StickyTests {
    private let gateways: [String] = [TestPort.address(), TestPort.address()]

    /// An instance that answers with its id and the head that it got.
    private func instance(_ id: String) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            guard !head.contains("Upgrade: websocket") else {
                return try connection.send(
                    "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n"
                )
            }
            try connection.send(
                "HTTP/1.1 200 OK\r\nConnection: close\r\nSet-Cookie: own=1\r\n"
                    + "Cache-Control: Public, max-age=9, s-maxage=9\r\nSurrogate-Control: a\r\n"
                    + "Content-Length: \(1 + head.utf8.count)\r\n\r\n\(id)\(head)"
            )
        }
    }

    private struct Page {
        let head: String
        let body: String

        var instance: Character? { body.first }
        /// The pair of the cookie that pingd has set.
        var cookie: String? { head.firstMatch(of: /pingd-\w+=\w+/).map { String($0.output) } }
    }

    private func visit(_ gateway: Int, _ fields: [String] = [], path: String = "/") throws -> Page {
        let connection = try TestConnection(
            gateways[gateway % 2],
            request: "GET \(path)",
            fields: fields,
            host: "shop.test"
        )
        return Page(head: try connection.head(), body: try connection.restUntilClose())
    }

    /// Starts `first` with the instance `a`, and `second` with `b` and `c`.
    private func cluster(_ kind: String, b: ScriptedServer? = nil) throws -> [NodeProcess] {
        let common: [String] = [
            "--publish", "shop.test=web,shop.test/api=api", "--public-trusted-proxy", "127.0.0.1",
            "--service-sticky", "web=\(kind),api=cookie", "--service-register", "127.0.0.1/32",
            "--service-check-interval", "1m",
        ]
        let a: String = try instance("a").url
        let first = try NodeProcess(
            "first",
            common + [
                "--public-listen", gateways[0], "--service", "web=\(a)", "--service", "api=\(a)",
            ]
        )
        let second = try NodeProcess(
            "second",
            common + [
                "--public-listen", gateways[1], "--join", first.address,
                "--service", "web/b=\(try (b ?? instance("b")).url)",
                "--service", "web/c=\(try instance("c").url)",
            ]
        )
        for node in [first, second] { try wait(forHealthy: 3, at: node) }
        return [first, second]
    }

    @Test(arguments: ["", "service-sticky: {web: address}"])
    func `gateways that differ are a warning at each, until a reload`(setting: String) throws {
        let site = ["--publish", "shop.test=web", "--service", "web=\(try instance("a").url)"]
        let first = try NodeProcess(
            "first",
            site + ["--public-listen", gateways[0], "--service-sticky", "web=cookie"]
        )
        let file = Temporary.path()
        try setting.write(toFile: file, atomically: true, encoding: .utf8)
        let second = try NodeProcess(
            "second",
            site + ["--public-listen", gateways[1], "--join", first.address, "--config", file]
        )
        func warned() throws -> Int {
            try [first, second].count {
                try $0.ask("GET /status").body.contains("sites-differ")
            }
        }
        try eventually { try warned() == 2 }
        try "service-sticky: {web: cookie}".write(toFile: file, atomically: true, encoding: .utf8)
        second.program.send(signal: SIGHUP)
        try eventually { try warned() == 0 }
    }

    private func wait(forHealthy count: Int, at node: NodeProcess) throws {
        try eventually("\(count) instances") {
            try node.ask("GET /services/web").body.ranges(of: #":"healthy""#).count == count
        }
    }

    private func cookie(of instance: Character) throws -> String {
        var found: String?
        try eventually("a visitor at \(instance)") {
            let page: Page = try visit(0)
            found = page.cookie
            return page.instance == instance
        }
        return "Cookie: " + (try #require(found))
    }

    @Test func `a cookie holds at every gateway, also when an instance is added`() throws {
        let nodes: [NodeProcess] = try cluster("cookie")
        let cookies: [(Character, String)] = try "abc".map { ($0, try cookie(of: $0)) }
        let address: String = try instance("d").url
        _ = try nodes[0].ask("PUT /services/web/instances/d", body: #"{"address":"\#(address)"}"#)
        for node in nodes { try wait(forHealthy: 4, at: node) }
        for (instance, cookie) in cookies {
            for gateway in 0..<8 {
                let page: Page = try visit(gateway, [cookie])
                #expect(page.instance == instance && page.cookie == nil)
                #expect(page.head.contains("Public") && !page.body.contains("Cookie"))
            }
        }
    }

    @Test func `a visitor moves once when the instance refuses or is drained`() throws {
        let b: ScriptedServer = try instance("b")
        let nodes: [NodeProcess] = try cluster("cookie", b: b)
        let (atA, atB, atC) = (try cookie(of: "a"), try cookie(of: "b"), try cookie(of: "c"))
        b.stop()
        // The cookie stays until the gateway knows that the instance is down.
        var moved: Page = try visit(0, [atB])
        try eventually {
            #expect(moved.instance != "b")
            moved = try visit(0, [atB])
            return moved.cookie != nil
        }
        #expect("Cookie: \(moved.cookie ?? "")" == (moved.instance == "a" ? atA : atC))
        #expect(try nodes[0].ask("POST /services/web/drain").status == 200)
        try eventually { try visit(1, [atA]).cookie != nil }
        let drained: Page = try visit(1, [atA])
        #expect(drained.instance == "c" && "Cookie: \(drained.cookie ?? "")" == atC)
    }

    @Test func `only its visitor gets a cookie, and a forged one is replaced`() throws {
        _ = try cluster("cookie")
        let page: Page = try visit(0)
        for text in ["; Path=/; HttpOnly; SameSite=Lax\r", "own=1", ": private, max-age=9\r"] {
            #expect(page.head.contains(text))
        }
        for word in ["Surrogate", "first", "second", "web"] { #expect(!page.head.contains(word)) }
        #expect(try visit(0, ["X-Forwarded-Proto: https"]).head.contains("SameSite=None; Secure"))
        let name: String = String(try #require(page.cookie).prefix { $0 != "=" })
        #expect(try visit(0, path: "/api").cookie?.hasPrefix(name) == false)
        for value in ["", "second", "0123456789abcdef", "-000000000000000", "ü"] {
            let forged: Page = try visit(1, ["Cookie: a=ü; \(name)=\(value); b=\"2\""])
            #expect(forged.cookie?.count == name.count + 17)
            #expect(forged.body.contains("Cookie: a=ü; b=\"2\"\r"))
        }
        let socket = try TestConnection(gateways[0])
        try socket.send(
            "GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n"
        )
        let head: String = try socket.head()
        #expect(head.hasPrefix("HTTP/1.1 101") && head.contains("Set-Cookie: \(name)="))
    }

    @Test func `an address has one instance at every gateway, and IPv6 counts by its network`()
        throws
    {
        _ = try cluster("address")
        var used: Set<Character?> = []
        for number in 1...20 {
            for forms in [
                ["192.0.2.\(number)", "::ffff:192.0.2.\(number)"],
                ["2001:db8:\(number)::1", "2001:db8:\(number)::2"],
            ] {
                let pages: [Page] = try (0..<2).map {
                    try visit($0, ["X-Forwarded-For: " + forms[$0]])
                }
                #expect(pages[0].instance == pages[1].instance && pages[0].cookie == nil)
                used.insert(pages[0].instance)
            }
        }
        #expect(used.count == 3)
    }

    @Test func `the forwarded connections of one address reach one instance`() throws {
        let services: [String] = try ["a", "b"].flatMap {
            ["--service", "web/\($0)=" + (try instance($0).url.replacing("http:", with: "tcp:"))]
        }
        let node = try NodeProcess(
            "n",
            services + [
                "--service-allow", "web=n", "--forward", "\(gateways[0])=web", "--service-sticky",
                "web=address",
            ]
        )
        try wait(forHealthy: 2, at: node)
        #expect(Set(try (0..<20).map { _ in try visit(0).instance }).count == 1)
    }

    @Test(.whenAsked) func `a visitor keeps the cookie while its member is only suspect`() throws {
        let nodes: [NodeProcess] = try cluster("cookie")
        let atB: String = try cookie(of: "b")
        nodes[1].program.send(signal: SIGSTOP)
        defer { nodes[1].program.send(signal: SIGCONT) }
        func isSuspect() throws -> Bool {
            try nodes[0].ask("GET /members/second").body.contains(#""state":"suspect""#)
        }
        try eventually { try isSuspect() }
        let page: Page = try visit(0, [atB])
        #expect(try page.instance == "a" && (page.cookie == nil || !isSuspect()))
    }
}
