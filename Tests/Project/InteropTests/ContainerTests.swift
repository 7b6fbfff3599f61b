// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Services by host name, and what else Docker brings; addresses of loopback stand for containers.
@Suite(
    .scoped,
    .whenAsked,
    .enabled(if: TestRun.hasNamespaces, "needs root, to give a node its own resolver")
)
struct ContainerTests {
    private let names: NameServer
    private let port = TestPort.next()
    private let site = TestPort.address()
    private let forward = TestPort.address()
    private let one = "127.0.1.1"
    private let two = "127.0.1.2"
    private let three = "127.0.1.3"

    init() throws { names = try NameServer() }

    @discardableResult
    private func container(_ text: String, at host: String, status: Int = 200) throws
        -> ScriptedServer
    {
        try ScriptedServer(host: host, port: port) { connection, _ in
            while (try? connection.request()) != nil {
                try connection.send(
                    "HTTP/1.1 \(status) X\r\nContent-Length: \(text.utf8.count)\r\n\r\n\(text)"
                )
            }
        }
    }

    private func gateway(_ more: [String] = []) throws -> NodeProcess {
        let flags = [
            "--public-listen", site, "--publish", "shop.test=shop", "--service",
            "shop=http://shop:\(port)",
        ]
        return try NodeProcess("front", flags + more, at: names.place)
    }

    private func visit(_ host: String = "shop.test") throws -> TestResponse {
        try TestConnection(site, request: "GET /", host: host).lastResponse()
    }

    private func visitByForward() -> String? {
        try? TestConnection(forward, request: "GET /").response().body
    }

    private func healthy(at node: NodeProcess) throws -> Int {
        try node.ask("GET /services/shop").body.components(separatedBy: #""health":"healthy""#)
            .count - 1
    }

    private func wait(at node: NodeProcess, for path: String, toSay text: String) throws {
        try eventually("\(path) to say \(text)") { try node.ask("GET \(path)").body.contains(text) }
    }

    /// What Docker's resolver says of a stopped container depends on the host's resolver.
    @Test(arguments: [nil, NameServer.Answer.failure, .silence])
    func `the application that takes an address gets no request and no connection`(
        meanwhile: NameServer.Answer?
    ) throws {
        let old = try container("shop", at: one)
        names.name("shop", one)
        let node = try gateway([
            "--service", "raw=tcp://shop:\(port)", "--forward", "\(forward)=raw", "--service-allow",
            "raw=front",
        ])
        try eventually { try visit().body == "shop" && visitByForward() == "shop" }
        names.answers.update { $0["shop"] = meanwhile }
        old.end()
        try eventually { try !node.ask("GET /services").body.contains(#""health":"healthy""#) }
        let admin = try container("admin", at: one)
        try wait(at: node, for: "/status", toSay: "hostname does not resolve")
        #expect(try visit().status == 503 && visitByForward() == nil)
        try container("new shop", at: two)
        names.name("shop", two)
        try eventually { try visit().body == "new shop" && visitByForward() == "new shop" }
        #expect(admin.connections == 0)
    }

    @Test func `a name that moves is followed without visitors, also that of a login server`()
        throws
    {
        try container("shop", at: one)
        try container("blue", at: two, status: 401)
        let green = try container("green", at: three, status: 401)
        names.name("shop", one)
        names.name("login", two)
        let node = try gateway([
            "--service", "login=http://login:\(port)", "--site", "shop.test auth=login/verify",
        ])
        try eventually { try visit().body == "blue" }
        names.name("login", three)
        try eventually { green.connections > 0 }
        try eventually { try visit().body == "green" }
        #expect(try healthy(at: node) == 1)
    }

    @Test(arguments: [[], ["--serf"]])
    func `each address is an instance, and a drain of the declared id takes all`(flags: [String])
        throws
    {
        let servers = try [one, two, three].map { try container($0, at: $0) }
        names.name("shop", one)
        let node = try gateway(flags)
        let other = try NodeProcess("other", flags + ["--join", node.address])
        try eventually { try healthy(at: other) == 1 }
        names.name("shop", one, two, three)
        var served = Set<String>()
        try eventually("each replica to serve another member") {
            served.insert(try other.ask("GET /services/shop/proxy/").body)
            return served.isSuperset(of: [one, two, three])
        }
        #expect(try node.ask("POST /services/shop/drain?instance=default-2").status == 404)
        #expect(try node.ask("POST /services/shop/drain?instance=default").status == 200)
        #expect(try healthy(at: node) == 0)
        #expect(try node.ask("POST /services/shop/resume?timeout=60s").status == 200)
        servers[0].end()
        try eventually { try healthy(at: node) == 2 }
        #expect(node.program.errors.wait(for: "address is failing address=\(one)") != nil)
        for _ in 0..<20 { #expect([two, three].contains(try visit().body)) }
        names.name("shop", three)
        try wait(at: node, for: "/status", toSay: #""verdict":"well""#)
        #expect(try healthy(at: node) == 1 && visit().body == three)
    }

    @Test func `a silent resolver keeps the addresses, is reported, and holds up no other name`()
        throws
    {
        try container("shop", at: one)
        try container("blog", at: two)
        try container("new blog", at: three)
        names.name("shop", one)
        names.name("blog", two)
        let node = try gateway([
            "--service", "blog=http://blog:\(port)", "--publish", "blog.test=blog",
        ])
        try eventually { try visit().body == "shop" }
        names.answers.update { $0["shop"] = .silence }
        try eventually("the finding") {
            #expect(try visit().body == "shop")
            return try node.ask("GET /status").body.contains("name-not-resolving")
        }
        #expect(try node.ask("GET /services").body.contains("its last address serves"))
        names.name("blog", three)
        try eventually { try visit("blog.test").body == "new blog" }
        names.name("shop", one)
        try wait(at: node, for: "/status", toSay: #""verdict":"well""#)
    }

    @Test(arguments: [([], 64), (["--no-lanes"], 1)])
    func `a name with too many addresses uses some, and says so`(flags: [String], used: Int) throws
    {
        let hosts = (1...66).map { "127.0.1.\($0)" }
        for host in hosts { try container("shop", at: host) }
        let place = try Place(resolving: "shop", to: hosts)
        let node = try NodeProcess(
            "n",
            flags + ["--service", "shop=tcp://shop:\(port)"],
            at: place
        )
        try wait(at: node, for: "/status", toSay: "addresses-unused")
        try eventually { try healthy(at: node) == used }
    }

    @Test func `a new container keeps the member of its volume, but not of a copy`() throws {
        func member(onHost host: String, volume: String) throws -> String {
            let place = Place(entry: [
                "unshare", "--uts", "sh", "-c", #"hostname $0 && exec "$@""#, host,
            ])
            let api = TestPort.address()
            let program = try TestProgram("pingd").at(place)
                .start(["--bind", "127.0.0.1:0", "--http", api, "--data-dir", volume])
            _ = try program.errors.firstLine("the API") {
                $0.contains("API is listening") ? $0 : nil
            }
            let list = try TestConnection(api, request: "GET /members").lastResponse().body
            program.kill()
            return String(list.components(separatedBy: #""self":""#)[1].prefix { $0 != "\"" })
        }
        let (volume, copy) = (Temporary.path(), Temporary.path())
        #expect(try member(onHost: "0123456789ab", volume: volume) == "0123456789ab")
        #expect(try member(onHost: "ba9876543210", volume: volume) == "0123456789ab")
        try FileManager.default.copyItem(atPath: volume, toPath: copy)
        #expect(try member(onHost: "cccccccccccc", volume: copy) == "cccccccccccc")
        #expect(try member(onHost: "web1", volume: volume) == "web1")
    }
}
