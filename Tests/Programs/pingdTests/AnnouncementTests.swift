// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayTraffic
@testable import pingd

/// Hostnames that services announce, from the registration to the visitor of each gateway.
@Suite(.scoped) struct AnnouncementTests {
    private static let lan: String = "{allow: 10.0.0.0/8}"

    private let addresses: [String] = [TestPort.address(), TestPort.address()]

    private func gateway(_ number: Int, _ flags: [String] = ["--public-domain", "a.test"]) throws
        -> NodeProcess
    {
        try NodeProcess(
            "gate\(number)",
            [
                "--public-listen", addresses[number], "--service-register", "127.0.0.1/32",
                "--data-dir", Temporary.path(), "--shutdown-timeout", "100ms",
            ] + flags
        )
    }

    private func twoGateways() throws -> [NodeProcess] {
        let first = try gateway(0)
        let nodes = [
            first, try gateway(1, ["--public-domain", "a.test", "--join", first.address]),
        ]
        for node in nodes { try node.wait(forMembers: 2) }
        return nodes
    }

    private static func fields(_ token: String?) -> [String] {
        ["Content-Type: application/json"] + (token.map { ["Authorization: Bearer \($0)"] } ?? [])
    }

    /// Registers an application that answers with the name of its instance.
    @discardableResult
    private func announce(
        _ host: String,
        for instance: String,
        at node: NodeProcess,
        token: String? = nil
    ) throws
        -> TestResponse
    {
        let server = try ScriptedServer { connection, _ in
            guard (try? connection.request()) != nil else { return }
            try connection.send(
                "HTTP/1.1 200 OK\r\nConnection: close\r\n"
                    + "Content-Length: \(instance.utf8.count)\r\n\r\n" + instance
            )
        }
        return try node.ask(
            "PUT /services/" + instance.replacing("/", with: "/instances/"),
            fields: Self.fields(token),
            body: #"{"address":"\#(server.url)","publish":["\#(host)"]}"#
        )
    }

    private func visit(_ number: Int, _ host: String = "b.a.test") throws -> TestResponse {
        try TestConnection(addresses[number], request: "GET /", host: host).response()
    }

    private func expectBoth(toServe instance: String) throws {
        for number in 0...1 { try eventually(instance) { try visit(number).body == instance } }
    }

    private func status(of node: NodeProcess, says words: String) throws {
        try eventually(words) { try node.ask("GET /status").body.contains(words) }
    }

    @Test func `the first service keeps its hostname over restarts, until it is retired`() throws {
        var nodes = try twoGateways()
        #expect(try announce("B.a.test", for: "zoo/1", at: nodes[1]).status == 201)
        try expectBoth(toServe: "zoo/1")
        let second = try announce("b.a.test", for: "ant/1", at: nodes[0])
        #expect(second.status == 201 && second.body.contains("stays with the service zoo"))
        try status(of: nodes[1], says: "ant announces b.a.test, but gate1 serves it for zoo")
        #expect(try !nodes[0].ask("POST /services/zoo/retire").body.contains("b.a.test"))

        _ = try nodes[1].ask("DELETE /services/zoo/instances/1")
        for node in nodes { try node.stop() }
        nodes = try nodes.map { try $0.successor() }
        for node in nodes { try node.wait(forMembers: 2) }
        try status(of: nodes[0], says: "pingctl services retire zoo")
        #expect(try visit(0).status == 503 && visit(1).status == 503)
        try eventually {
            try nodes[0].ask("POST /services/zoo/retire").body.contains(#"names":["b.a.test"]"#)
        }
        try expectBoth(toServe: "ant/1")
    }

    @Test func `a gateway that was away brings no retired site back`() throws {
        let nodes = try twoGateways()
        try announce("b.a.test", for: "blog/1", at: nodes[0])
        try expectBoth(toServe: "blog/1")
        try nodes[1].stop()
        _ = try nodes[0].ask("DELETE /services/blog/instances/1")
        try eventually { try nodes[0].ask("POST /services/blog/retire").body.contains("b.a.test") }
        _ = try nodes[1].successor()
        try eventually { try visit(1).status == 404 }
        #expect(try visit(0).status == 404)
    }

    @Test func `a token for one service neither takes nor ends the site of another`() throws {
        let tokens = Temporary.path()
        try Temporary.write(secret: "zoo-secret deploy=zoo\nant-secret deploy=ant\n", to: tokens)
        let node = try gateway(0, ["--public-domain", "a.test", "--http-token-file", tokens])
        try announce("b.a.test", for: "zoo/1", at: node, token: "zoo-secret")
        try eventually { try visit(0).body == "zoo/1" }
        _ = try node.ask("DELETE /services/zoo/instances/1", fields: Self.fields("zoo-secret"))
        let taken = try announce("b.a.test", for: "ant/1", at: node, token: "ant-secret")
        #expect(taken.body.contains("stays with the service zoo"))
        let retire = "POST /services/zoo/retire"
        #expect(try node.ask(retire, fields: Self.fields("ant-secret")).status == 403)
        #expect(try visit(0).status == 503)
    }

    @Test func `a hostname outside the domains is rejected, with the setting to change`() throws {
        let node = try gateway(0)
        for host in ["b.c.test", "xa.test"] {
            let refusal = try announce(host, for: "blog/1", at: node)
            #expect(refusal.status == 403 && refusal.body.contains("public-domain"))
        }
        for host in ["*.a.test", "b.a.test/x", "10.0.0.1", "b..a.test", "b.a.test:80"] {
            #expect(try announce(host, for: "blog/1", at: node).status == 400, "\(host)")
        }
        #expect(try node.ask("GET /services/blog").status == 404)
    }

    @Test func `a hostname of the settings that no gateway takes is reported`() throws {
        let node = try gateway(
            0,
            ["--service", "blog=http://127.0.0.1:1", "--service-publish", "blog=b.a.test"]
        )
        try status(of: node, says: "blog announces b.a.test, but no gateway allows it")
        #expect(try visit(0).status == 404)
    }

    @Test func `a gateway warns when clients ask it for the site of another`() throws {
        let first = try gateway(0)
        let second = try gateway(1, ["--join", first.address])
        try announce("b.a.test", for: "blog/1", at: first)
        try eventually {
            #expect(try visit(1).status == 404 && visit(1, "other.test").status == 404)
            return try second.ask("GET /status").body.contains("Clients ask gate1 for b.a.test")
        }
        #expect(try !second.ask("GET /status").body.contains("other.test"))
    }

    @Test(arguments: [
        ("b.a.test", "publish: {b.a.test: shop}", "own settings serve b.a.test"),
        ("b.a.test", #"publish: {"*.a.test": shop}"#, "own settings serve *.a.test"),
        ("b.a.test", "public-redirect: {b.a.test: c.test}", "own settings serve b.a.test"),
        ("b.a.test", #"publish: {"*": shop, b.a.test/static: files}"#, nil),
        ("b.a.test", #"site: {"*.a.test/admin": \#(lan)}"#, nil),
        ("c.b.a.test", #"site: {"*.a.test/admin": \#(lan)}"#, "lead around the key allow"),
        ("a.test", #"site: {"*.a.test": \#(lan)}"#, "lead around the key allow"),
        ("b.a.test", "publish: {c.test: web}\nsite: {c.test/admin: \(lan)}", "b.a.test/admin"),
        (
            "b.a.test", "publish: {c.test: web}\nsite: {c.test/in: {rate-limit: 1/m}}",
            "lead around the key rate-limit"
        ),
        (
            "b.a.test",
            "publish: {c.test: web}\nsite: {c.test: {allow: 10.0.0.0/8, intended: true}}",
            "lead around the key allow"
        ),
        ("b.a.test", "publish: {c.test: web}\nsite: {c.test: \(lan), b.a.test: \(lan)}", nil),
        ("b.a.test", "publish: {c.test: shop}\nsite: {c.test: \(lan)}", nil),
    ])
    func `the gateway's own sites and guards win`(host: String, file: String, problem: String?)
        throws
    {
        let flags = ["--public-listen", ":80", "--public-domain", "a.test"]
        let own = try Settings.read(flags, file: file).published
        let claim = HostnameClaims.Claim(host, by: try #require(ServiceName("web")))
        var claims = HostnameClaims()
        claims.add([claim], at: 0)
        let check = AnnouncementCheck(claims, beside: own)
        #expect(check.served.isEmpty == (problem != nil), "\(check.refusals)")
        #expect(check.refusals[host]?.problem.contains(problem ?? "") ?? (problem == nil))
    }

    @Test func `a service sheds no guard by changing its hostname, and is told so`() throws {
        let guarded = ["--public-domain", "a.test", "--site", "b.a.test/admin allow=10.0.0.0/8"]
        let node = try gateway(0, guarded)
        let host = try NodeProcess(
            "host",
            ["--service-register", "127.0.0.1/32", "--join", node.address]
        )
        try announce("b.a.test", for: "blog/1", at: host)
        try eventually { try visit(0).body == "blog/1" }
        #expect(try node.ask("GET /services/blog").body.contains(#""publish":["b.a.test"]"#))
        _ = try host.ask("DELETE /services/blog/instances/1")
        try eventually { try host.ask("POST /services/blog/retire").body.contains("b.a.test") }
        let renamed = try announce("c.a.test", for: "blog/1", at: host)
        #expect(renamed.body.contains("c.a.test/admin would lead around the key allow"))
        try status(of: node, says: "blog announces c.a.test, but gate0 does not serve it")
        #expect(try visit(0, "c.a.test").status == 404)
    }

    @Test func `a reload is refused if its guard would close an announced site`() throws {
        let base = "public-domain: a.test\npublish: {c.test: blog}\n"
        let file = try TemporaryFile(base)
        let node = try gateway(0, ["--config", file.path])
        try announce("b.a.test", for: "blog/1", at: node)
        try eventually { try visit(0).body == "blog/1" }
        let rules = "site: {c.test/login: {rate-limit: 5/m}}"
        try (base + rules).write(toFile: file.path, atomically: true, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        try status(of: node, says: "the announced b.a.test/login would lead around")
        #expect(try visit(0).body == "blog/1")
    }

    @Test func `the rules of a wildcard hold for an announced hostname`() throws {
        let node = try gateway(
            0,
            ["--public-domain", "a.test", "--site", "*.a.test/admin allow=10.0.0.0/8"]
        )
        try announce("b.a.test", for: "blog/1", at: node)
        try eventually { try visit(0).body == "blog/1" }
        let admin = try TestConnection(addresses[0], request: "GET /admin", host: "b.a.test")
        #expect(try admin.response().status == 403)
    }
}
