// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import HTTP1
import HTTPClient
import TestSupport
import Testing

@testable import GatewayTraffic
@testable import pingd

/// `--service-allow`, tokens for services, and the settings of forwards.
@Suite(.scoped) struct ServiceAccessTests {
    @Test(arguments: [
        ("service-allow: admn=a", "did you mean admin?"),
        ("service-allow: admn=a\nservice-register: 127.0.0.1/32", "did you mean admin?"),
        ("service-allow: cache=a", "has no service cache"),
        ("service-allow: admin=a\nservice-allow: db=a", "twice"),
        ("service-allow: [admin=a, db]", "write it like db=web1"),
        ("service-allow: []", "is empty"),
        ("service-allow: {}", "is empty"),
        ("service-allow: {admin: [], db: a}", "the rule for admin names no member"),
        ("service-allow: {admin: }", "names no member"),
        ("service-allow: admin/blue=a", "applies to all instances"),
        ("service-allow: {admin: role=ops}", "like tag:role=web"),
        ("service-allow: admin=*,!web", "is not valid"),
        ("service-allow: db=a admin=b", "is not valid"),
        ("forward: db=5432", "write it like 127.0.0.1:5432=db"),
        ("forward: 127.0.0.1=db", "write it like 127.0.0.1:5432=db"),
        ("forward: [1=db, 1=cache]", "is given twice"),
        ("forward: 0.0.0.0:1=db", "add --forward-insecure"),
        ("forward: 5432=db", "is the address of db itself"),
        ("forward: 1=db\nno-lanes: true", "connections travel over lanes"),
    ])
    func `a wrong rule or forward is refused`(_ line: String, _ words: String) throws {
        let file: String = "service: admin=http://a,db=tcp://localhost:5432\n" + line
        #expect(try Settings.refusal(file: file)?.sentence.contains(words) == true)
    }

    @Test(.whenAsked) func `flags, a variable and a file give the same rules`() throws {
        var random = SplitMix64(seed: 3)
        let (entries, base) = (
            ["a", "b-*", "tag:k=v", "tag:k=", "*"], ["--service-register", "::1/128"]
        )
        for _ in 0..<30 {
            let rules: [(String, [String])] = ["x", "y", "tag"].map {
                ($0, (0...random.index(below: 3)).map { _ in entries[random.index(below: 5)] })
            }
            let texts: [String] = rules.map { $0 + "=" + $1.joined(separator: ",") }
            let all: [Configuration] = try [
                Settings.read(base + texts.flatMap { ["--service-allow", $0] }),
                Settings.read(
                    base,
                    environment: ["PINGD_SERVICE_ALLOW": texts.joined(separator: ",")]
                ),
                Settings.read(
                    base,
                    file: "service-allow:\n" + rules.map { "  \($0): \($1)\n" }.joined()
                ),
            ]
            #expect(all.allSatisfy { $0.services.rules == all[0].services.rules }, "\(texts)")
        }
    }

    @Test func `only one reply means that an application has accepted a connection`() {
        var random = SplitMix64(seed: 4)
        for _ in 0..<500 {
            let body: [UInt8] = (0..<random.index(below: 4)).map { _ in
                UInt8(random.index(below: 9))
            }
            #expect((ConnectReply(body, isStreamed: true) == .connected) == (body == [0]))
            let refusal = ConnectReply(body, isStreamed: false)
            #expect(
                refusal != .connected && ConnectReply(refusal.body, isStreamed: false) == refusal
            )
        }
    }

    @Test(arguments: [
        ("http://127.0.0.1:80", "https://LOCALHOST:80", true),
        ("http://0.0.0.0:80", "http://[::ffff:127.0.0.9]", true),
        ("http://app", "http://127.0.0.1", true), ("unix:/run/a", "unix:/run/.//a", true),
        ("http://app", "http://shop", false), ("http://127.0.0.1:1", "http://127.0.0.1:2", false),
    ])
    func `another spelling is the same application`(_ one: String, _ other: String, _ isSame: Bool)
        throws
    {
        let places = try [one, other].map { ApplicationPlace(try UpstreamAddress($0)) }
        #expect(places[0].mayBe(places[1]) == isSame)
    }

    /// Responds to `/stream` without an end.
    private func application() throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            let isStream: Bool = try connection.request().contains("/stream")
            try connection.send("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nok")
            if isStream { try connection.skipUntilClose() }
        }
    }

    @Test func `a rule holds on every route to its application`() throws {
        let (admin, web) = (try application().url, try application().url)
        let back = try ReloadedNode(
            "back",
            """
            service: {admin: '\(admin)', alias: '\(admin)', web: '\(web)'}
            upstream: \(admin)
            service-register: 127.0.0.1/32
            service-allow: {admin: ['tag:role=ops'], copy: '*'}
            """
        )
        #expect(try back.process.ask("GET /proxy/back/").status != 200)
        let front = try ReloadedNode("front", "", joining: back)
        #expect(back.hasLogged("rules=copy"))
        _ = try back.process.ask(
            "PUT /services/copy/instances/a",
            body: #"{"address":"\#(admin)"}"#
        )
        for name in ["admin", "alias", "web", "copy"] { try front.wait(of: name) }
        func statuses(at node: ReloadedNode) throws -> [Int] {
            let paths = ["web", "admin", "alias", "copy"].map { "/services/\($0)/proxy/" }
            return try (paths + ["/proxy/back/"]).map { try node.process.ask("GET " + $0).status }
        }
        for node in [front, back] { #expect(try statuses(at: node) == [200, 403, 403, 403, 403]) }
        let metrics: String = try back.process.ask("GET /metrics").body
        // The first request may have come before the node had its services.
        #expect([8, 9].contains { metrics.contains("service_denied_total \($0)\n") })
        #expect(try !back.reload(""))

        try front.reload("meta: role=ops")
        try eventually { try statuses(at: front) == [200, 200, 200, 200, 200] }
        let stream = try TestConnection(
            front.process.httpAddress,
            request: "GET /proxy/back/stream"
        )
        #expect(try stream.head().contains("200"))
        try front.reload("meta: role=web")
        try stream.socket.converse([], endsSending: false)
    }

    @Test func `a request goes to the node that allows it, until a reload forbids that`() throws {
        let service: String = "service: api=\(try application().url)\n"
        let back = try ReloadedNode("back", service)
        let closed: String = service + "service-allow: api=other\nservice-weight: api=10000"
        let front = try ReloadedNode("front", closed, joining: back)
        try front.wait(forHealthy: 2, of: "api")
        let stream = try TestConnection(
            front.process.httpAddress,
            request: "POST /services/api/proxy/stream"
        )
        #expect(try stream.head().contains("Pingd-Member: back"))
        try back.reload(closed)
        try stream.socket.converse([], endsSending: false)
        #expect(try front.process.ask("GET /services/api/proxy/").status == 403)
    }

    @Test func `a token that deploys a service operates nothing else`() throws {
        let (url, tokens) = (try application().url, try TemporaryFile("secret read deploy=api"))
        let node = try ReloadedNode(
            "n",
            "service: api=\(url),admin=\(url)\nhttp-token-file: \(tokens.path)"
        )
        func status(_ line: String) throws -> Int {
            let client = try TestConnection(node.process.httpAddress)
            try client.send(
                "\(line) HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer secret\r\n\r\n"
            )
            return try client.response().status
        }
        try eventually { try status("POST /services/api/drain") == 200 }
        #expect(try status("GET /members") == 200)
        for line in ["POST /services/admin/drain", "GET /services/api/proxy/", "GET /keys"] {
            #expect(try status(line) == 403, "\(line)")
        }
    }

    @Test func `a token for a service reaches nothing else`() throws {
        let (url, tokens) = (try application().url, try TemporaryFile("secret service=API, shop"))
        let node = try ReloadedNode(
            "n",
            "service: api=\(url),admin=\(url)\nupstream: \(url)\nproxy-listen: apps\n"
                + "http-token-file: \(tokens.path)"
        )
        func status(_ line: String, at host: String) throws -> Int {
            let client = try TestConnection(node.process.httpAddress)
            try client.send(
                "\(line) HTTP/1.1\r\nHost: \(host)\r\nAuthorization: Bearer secret\r\n\r\n"
            )
            return try client.response().status
        }
        try eventually { try status("GET /services/Api/proxy/x", at: "apps") == 200 }
        #expect(try status("GET /", at: "api.localhost") == 200)
        for (line, host) in [
            ("GET /services/api/proxy/", "admin.localhost"), ("GET /services/admin/proxy/", "apps"),
            ("GET /proxy/n/", "apps"), ("GET /services%2Fapi/proxy/", "apps"),
            ("GET /services/api", "localhost"), ("POST /send", "localhost"),
            ("POST /services/api%2Fproxy/drain", "localhost"), ("GET /unknown", "localhost"),
        ] {
            #expect(try status(line, at: host) == 403, "\(line) at \(host)")
        }
        for rest in ["service=", "service", "services=api", "send service=api", "service=a b"] {
            let file = try TemporaryFile("secret " + rest)
            #expect(try Settings.refusal(["--http-token-file", file.path]) != nil, "\(rest)")
        }
    }
}
