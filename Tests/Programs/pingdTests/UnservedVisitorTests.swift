// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TLS
import TestSupport
import Testing

/// What `status` and `requests` say of a site's visitors, also where no request has an error.
@Suite(.scoped) struct UnservedVisitorTests {
    private let listener = TestPort.address()
    private let server: ScriptedServer

    /// The application answers with the status and the fields that the request's `X-Reply` has.
    init() throws {
        server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            let reply = head.firstMatch(of: /(?i)x-reply: ([^\r]*)/)?.1 ?? "200 X"
            let lines = reply.replacing("|", with: "\r\n")
            try? connection.send(
                "HTTP/1.1 \(lines)\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
            )
        }
    }

    private func gateway(_ scheme: String = "", _ options: [String] = []) throws -> NodeProcess {
        let node = try NodeProcess(
            "web1",
            options + [
                "--public-listen", scheme + listener, "--publish", "localhost=web", "--service",
                "web=\(server.url)",
            ]
        )
        try eventually { try status(node).ok }
        return node
    }

    private func status(_ node: NodeProcess) throws -> StatusBody {
        try node.ask("GET /status").decoded(StatusBody.self)
    }

    private func visit(_ path: String, getting reply: String, as visitor: Int = 1) throws {
        let fields = ["X-Reply: \(reply)", "X-Forwarded-For: 198.51.100.\(visitor)"]
        _ = try TestConnection(listener, request: "GET \(path)", fields: fields).response()
    }

    private func expectFinding(_ words: String, at node: NodeProcess) throws {
        try eventually { try status(node).findings.map(\.code) == ["visitors-unserved"] }
        let seen = try status(node)
        #expect(seen.verdict == .wrong && seen.findings[0].summary.contains(words))
    }

    @Test(arguments: [
        ("400 X", "web returns 400"), ("302 X|Location: http://localhost/", "in a loop"),
    ])
    func `a release that fails everyone is not well, and one that fails a robot is`(
        reply: String,
        words: String
    ) throws {
        let node = try gateway()
        for _ in 0..<20 { try visit("/", getting: reply) }
        #expect(try status(node).ok)
        for visitor in 2...6 { try visit("/", getting: reply, as: visitor) }
        try expectFinding(words, at: node)
        let promise = try status(node).promises.first { $0.subject == "site" }
        #expect(promise?.state != "kept" && promise?.name == "localhost")
    }

    @Test(arguments: [("localhost:80", "http://localhost/"), ("localhost", "HTTP://LocalHost:80/")])
    func `a loop is one in any spelling of its origin`(host: String, location: String) throws {
        let node = try gateway()
        for visitor in 1...6 {
            let fields = [
                "X-Reply: 302 X|Location: \(location)", "X-Forwarded-For: 198.51.100.\(visitor)",
            ]
            let connection =
                try TestConnection(listener, request: "GET /", fields: fields, host: host)
            #expect(try connection.response().status == 302)
        }
        try expectFinding("in a loop", at: node)
    }

    @Test(arguments: [
        ("404 X", 30), ("410 X", 30), ("301 X|Location: //a.test/", 30), ("500 X", 1),
    ])
    func `what may be meant, or is one robot's, is a figure and at most a note`(
        reply: String,
        visitors: Int
    ) throws {
        let node = try gateway()
        for step in 0..<30 { try visit("/", getting: reply, as: step % visitors) }
        try eventually { try status(node).traffic?.sites.first?.figures.requests == 30 }
        let seen = try status(node)
        let notes = ["4": ["requests-unsuccessful"], "5": ["requests-failing"]][reply.prefix(1)]
        #expect(seen.ok && seen.findings.map(\.code) == notes ?? [])
        let page = try TestProgram("pingctl").run(["status", "--url", node.url]).output
        #expect(page.contains("30 requests, 0 % ok, 100 % \(reply.prefix(1))xx"))
        let result = ["3": "redirected", "4": "refused"][reply.prefix(1)] ?? "failed"
        let series =
            #"pingd_site_requests_total{result="\#(result)",service="web",site="localhost"}"#
        #expect(try node.ask("GET /metrics").body.contains("\(series) 30"))
    }

    @Test func `the gateway's own redirect counts, also as a loop behind a CDN`() throws {
        let file = try TemporaryFile(
            "site: {localhost/old: {redirect: https://localhost/old, intended: true}}"
        )
        let node = try gateway("", ["--config", file.path])
        for visitor in 1...6 {
            let fields = ["X-Forwarded-For: 198.51.100.\(visitor)", "X-Forwarded-Proto: https"]
            _ = try TestConnection(listener, request: "GET /old", fields: fields).response()
        }
        try expectFinding("in a loop", at: node)
        try eventually { try status(node).traffic?.sites.first?.figures.redirected == 6 }
    }

    @Test func `any node lists a failed request without its query, and names a silent gateway`()
        throws
    {
        let node = try gateway()
        let other = try NodeProcess("back", ["--join", node.address])
        try visit("/fine", getting: "200 X")
        try visit("/pay%1b?card=4111", getting: "502 X")
        func list() throws -> RequestsBody {
            try other.ask("GET /requests?failed=true&slower=1m").decoded(RequestsBody.self)
        }
        try eventually { (try? list().requests.count) == 1 }
        let found = try list().requests[0]
        #expect([found.gateway, found.host, found.path] == ["web1", "localhost", "/pay%1b"])
        #expect(found.status == 502 && found.member == "web1" && found.requestId != nil)
        #expect(try other.ask("GET /traffic").decoded(TrafficBody.self).failures.count == 1)
        #expect(try other.ask("GET /requests?slower=1ms").status == 400)
        try node.stop()
        let outcome = try TestProgram("pingctl").run(["requests", "--url", other.url])
        #expect(outcome.status == 2 && outcome.errors.contains("at web1 are not known"))
    }

    @Test func `a certificate that visitors refuse is not well`() throws {
        let issuer = try CertificateAuthority(name: "issuer", days: 90)
        let file = try TemporaryFile(issuer.issue("a", hosts: "DNS:localhost", days: 60))
        let node = try gateway("https://", ["--public-cert", file.path])
        let root = try IssuedCertificate("/CN=root")
        let trust = try ServerTrust(root.file())
        for _ in 0..<5 {
            #expect(throws: TestFailure.self) { try TestConnection(listener, trust: trust) }
        }
        try expectFinding("reject its certificate", at: node)
    }

    @Test func `a balancer without the PROXY header is not well`() throws {
        let node = try gateway("", ["--public-proxy-protocol", "127.0.0.1"])
        for _ in 0..<5 { try? visit("/", getting: "200 X") }
        try expectFinding("no valid PROXY header", at: node)
    }
}
