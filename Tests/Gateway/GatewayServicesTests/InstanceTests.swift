// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import GatewayAPI
import HTTP1
import HTTPClient
import HTTPServer
import Journal
import MemberAddresses
import Memberlist
import Messaging
import Reactor
import ServiceRouting
import Synchronization
import TestSupport
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestSupport
@testable import GatewayTraffic

/// An application that answers with its name, and with a status that the test can change.
private struct Version {
    let server: ScriptedServer
    private let status = Counted()
    var url: String { server.url }

    init(_ name: String, status code: Int = 200) throws {
        status.add(code)
        server = try ScriptedServer { [status] connection, _ in
            _ = try connection.request()
            try connection.send(
                "HTTP/1.1 \(status.value) X\r\nConnection: close\r\n"
                    + "Content-Length: \(name.count)\r\n\r\n\(name)"
            )
        }
    }

    func respond(with code: Int) { status.add(code - status.value) }
}

extension Station {
    /// Gives `api` these addresses by id, and allows registrations on loopback.
    @discardableResult
    fileprivate func configure(
        _ urls: [String: String] = [:],
        _ options: [InstanceOption: String] = [:],
        upstream: String? = nil,
        network: String = "127.0.0.0/24"
    ) throws -> Station {
        var settings = ServiceSettings()
        settings.registrable = [RegistrationRule(network)].compactMap(\.self)
        settings.defaults = [.checkInterval: "20ms", .checkTimeout: "1h"]
        settings.upstream = try upstream.map { try UpstreamAddress($0) }
        for (id, url) in urls {
            var definition = try InstanceDefinition(try #require(ServiceName("api")), at: url)
            definition.id = try #require(InstanceID(id))
            for (option, text) in options.merging(
                settings.defaults,
                uniquingKeysWith: { own, _ in own }
            ) {
                try option.set(text, in: &definition)
            }
            settings.definitions.append(definition)
        }
        #expect(gateway.replaceServices(settings) == nil)
        return self
    }

    @discardableResult
    fileprivate func put(_ id: String, _ url: String, _ more: String = "") throws -> TestResponse {
        try served.ask(
            "PUT /services/api/instances/\(id)",
            body: Array(#"{"address":"\#(url)"\#(more)}"#.utf8)
        )
    }

    @discardableResult
    fileprivate func instance(
        _ id: String = "default",
        once matches: (OwnInstanceBody) -> Bool = { _ in true }
    ) throws -> OwnInstanceBody {
        var body: OwnInstanceBody?
        try eventually("the instance \(id)") {
            body = try? served.ask("GET /services/api/instances/\(id)").decoded(
                OwnInstanceBody.self
            )
            return body.map(matches) == true
        }
        return try #require(body)
    }

    fileprivate func lacks(_ id: String) throws -> Bool {
        try served.ask("GET /services/api/instances/\(id)").status == 404
    }

    fileprivate func answers() throws -> Set<String> {
        Set(try (0..<8).map { _ in try served.ask("POST /services/api/proxy/").body })
    }
}

/// How instances come, change, replace each other and go.
@Suite(.scoped) struct InstanceTests {
    @Test(arguments: ["default", "green"])
    func `after a reload, the old address serves until the new one is healthy`(_ id: String)
        async throws
    {
        let (old, new) = (try Version("old"), try Version("new", status: 503))
        let node = try await Station.start("web1").configure(["default": old.url], [.check: "/"])
        try node.sees(healths: "healthy")
        try node.configure([id: new.url], [.check: "/"])
        try node.instance(id) { $0.checkFailure == "The check gets the status 503." }
        #expect(try node.answers() == ["old"])
        let code = id == "default" ? "new-address-failing" : "instance-failing"
        try eventually { try node.served.ask("GET /status").body.contains(code) }
        new.respond(with: 200)
        #expect(try node.instance(id, once: \.settled).target == new.url)
        #expect(try node.answers() == ["new"])
    }

    @Test func `the upstream follows a reload, and is not announced`() async throws {
        let node = try await Station.start("web1").configure(upstream: try Version("old").url)
        #expect(try node.served.ask("GET /proxy/web1/").body == "old")
        try node.configure(upstream: try Version("new").url)
        try eventually { try node.served.ask("GET /proxy/web1/").body == "new" }
        #expect(try node.served.ask("GET /services").decoded(ServicesBody.self).services.isEmpty)
    }

    @Test(arguments: ["/services/api/proxy", "/proxy/web1"])
    func `a drain counts requests from before a reload, and through the upstream`(_ path: String)
        async throws
    {
        let url = try Upstream.start().url
        let node = try await Station.start("web1").configure(["default": url], upstream: url)
        try node.sees(healths: "healthy")
        let open = try node.served.open("GET \(path)/events")
        try open.head()
        try node.configure(["default": url], [.check: "/a", .connections: "5"], upstream: url)
        let drain = try node.served.ask("POST /services/api/drain?timeout=10ms")
        #expect(try drain.decoded(DrainBody.self).open == 1)
        withExtendedLifetime(open) {}
    }

    @Test func `a request waits at the limit of an instance's connections`() async throws {
        let url = try Upstream.start().url
        let node = try await Station.start("web1").configure(["default": url], [.connections: "1"])
        try node.sees(healths: "healthy")
        let streams = try (0..<2).map { _ in try node.served.open("GET /services/api/proxy/events")
        }
        let instance = node.gateway.core.node?.traffic.services.table.all.first
        try eventually {
            instance?.serving.best.application.backend.upstream?.statistics.waiting == 1
        }
        withExtendedLifetime(streams) {}
    }

    @Test func `a resume does not trust a check from before it`() async throws {
        let application = try Version("a")
        let node = try await Station.start("web1")
        try node.offer(at: application.url, check: "/")
        try node.sees(healths: "healthy")
        #expect(try node.served.ask("POST /services/api/drain").status == 200)
        application.respond(with: 503)
        let resume = try node.served.ask("POST /services/api/resume?timeout=10ms")
        #expect(try resume.decoded(DrainBody.self).instance.health != "healthy")
        try node.sees(healths: "failing")
    }

    @Test func `a version replaces the older ones only once it is healthy`() async throws {
        let (old, new) = (try Version("old"), try Version("new", status: 500))
        let node = try await Station.start("web1").configure(["default": old.url])
        #expect(try node.put("leased", old.url, #","ttl":"1h""#).status == 201)
        try node.put("plain", old.url)
        try node.put("v2", new.url, #","replace":true"#)
        #expect(try node.instance("v2") { $0.checkFailure != nil }.instance.health == "starting")
        try eventually { try node.answers() == ["old"] }
        new.respond(with: 200)
        try node.instance("v2", once: \.settled)
        #expect(try node.answers() == ["new"] && node.lacks("plain"))
        try node.configure(["default": old.url])
        #expect(try node.put("leased", old.url, #","ttl":"2h","replace":true"#).status == 200)
        #expect(
            try ["default", "leased", "v2"].map { try node.instance($0).replacedBy } == [
                "v2", "v2", nil,
            ]
        )
    }

    @Test func `a registration ends by DELETE, by its time, and with its network`() async throws {
        let url = try Version("a").url
        let node = try await Station.start("web1").configure()
        for (id, more) in ["a": "", "b": #","ttl":"1s""#, "c": ""] { try node.put(id, url, more) }
        #expect(try node.served.ask("DELETE /services/api/instances/a").status == 200)
        try eventually { try node.lacks("b") }
        #expect(try node.lacks("a") && !node.lacks("c"))
        try node.configure(network: "")
        #expect(try node.lacks("c") && node.put("c", url).body.contains("--service-register"))
    }

    @Test func `an instance that has expired is reported until another is healthy`() async throws {
        let url = try Version("a").url
        let node = try await Station.start("web1").configure()
        try node.put("a", url, #","ttl":"1s""#)
        try eventually { try node.served.ask("GET /status").body.contains("instance-expired") }
        try node.put("b", url)
        try eventually { try !node.served.ask("GET /status").body.contains("instance-expired") }
    }

    @Test func `each renewal counts as a sign of life`() async throws {
        let (url, node) = (try Version("a").url, try await Station.start("web1").configure())
        for _ in 0..<2 { try node.put("a", url, #","ttl":"1h""#) }
        let times = try #require(
            node.gateway.core.node?.traffic.services.table.all.first?.registered
        )
        #expect(times.last != times.first)
    }

    @Test func `a failing instance is reported shortly before it expires`() async throws {
        let version = try Version("a")
        let node = try await Station.start("web1").configure()
        try node.put("a", version.url, #","ttl":"1h","check":"/""#)
        try node.sees(healths: "healthy")
        let services = try #require(node.gateway.core.node?.traffic.services)
        let late = MonotonicClock.now + .seconds(3_000)
        #expect(services.table.unrenewed(at: late).isEmpty)
        version.respond(with: 500)
        try eventually {
            services.table.unrenewed(at: late).map { "\($0)/\($1.text)" } == ["api/a"]
        }
        #expect(services.expired.isEmpty)
    }

    @Test func `a registration reaches only what the settings allow`() async throws {
        let url = try Version("a").url
        let node = try await Station.start("web1").configure(["default": url])
        let port = try #require(node.gateway.address.split(separator: ":").last)
        let own = ["127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]"].map {
            "http://\($0):\(port)"
        }
        for address in own + [
            "http://127.0.1.1:1", "http://a.test", "http://\(node.node.boundAddress)",
        ] {
            #expect(try node.put("a", address).status == 403, "\(address)")
            #expect(try node.put("a", url, #","check":"\#(address)/""#).status == 403)
        }
        #expect(try node.put("a", "unix:/a").status == 403)
        #expect(try node.put("a", url, #","checkCommand":"true""#).status == 403)
        for more in [#","weight":0"#, #","tags":["a b"]"#, #","check":"/","checkHost":"a\r\nb""#] {
            #expect(try node.put("a", url, more).status == 400, "\(more)")
        }
        #expect(try node.put("default", url).status == 409 && node.lacks("a"))
        #expect(try node.served.ask("DELETE /services/api/instances/default").status == 409)
    }

    @Test func `registrations and persistent drains outlast a restart`() async throws {
        let (folder, old, bad) = (
            try DataFolder(), try Version("old"), try Version("bad", status: 500)
        )
        let (journal, urls) = (try folder.open(), ["kept": old.url, "freed": old.url])
        let first = try await Station.start("web1", journal: journal).configure(urls)
        #expect(try first.put("a", old.url, #","weight":7"#).decoded(OwnInstanceBody.self).stored)
        try first.instance("a", once: \.settled)
        try first.put("a", bad.url)
        for query in ["instance=kept&persist=true", "instance=freed"] {
            #expect(try first.served.ask("POST /services/api/drain?" + query).status == 200)
        }
        await first.gateway.core.node?.traffic.services.drain(for: .leave)
        await first.stop()
        await journal.close()
        let reopened = try folder.open()
        let second = try await Station.start("web1", journal: reopened).configure(urls)
        let instance = try second.instance("a") { $0.instance.health == "healthy" }
        #expect(instance.instance.weight == 7 && instance.nextTarget == bad.url)
        try second.instance("freed", once: \.settled)
        #expect(try second.instance("kept").instance.health == "draining")
        await reopened.close()
        #expect(try !second.put("b", old.url).decoded(OwnInstanceBody.self).stored)
        #expect(try second.served.ask("POST /services/api/drain?persist=true").status == 503)
    }

    @Test func `a check has its own URL, host and statuses`() async throws {
        let (application, admin) = (try Version("a", status: 302), try Upstream.start())
        let urls = ["default": application.url]
        let node = try await Station.start("web1").configure(urls, [.check: "/"])
        try node.instance { $0.instance.note?.contains("redirect") == true }
        try node.configure(urls, [.check: "/", .checkStatus: "200-299,401"])
        try node.sees(healths: "failing")
        try node.configure(urls, [.check: admin.url + "/ready", .checkHost: "shop.test"])
        try node.sees(healths: "healthy")
        #expect(admin.heads.withLock { $0.last?.fields["Host"] } == "shop.test")
    }

    @Test func `a command decides by its exit code, and inherits no variables`() async throws {
        let (node, urls) = (try await Station.start("web1"), ["default": "tcp://127.0.0.1:1"])
        try node.configure(urls, [.checkCommand: #"test "$SERVICE $PORT $HOME" = "api 1 ""#])
        try node.sees(healths: "healthy")
        try node.configure(urls, [.checkCommand: "echo not ready >&2; exit 3"])
        try node.instance { $0.checkFailure?.hasSuffix("exits with 3: not ready.") == true }
        try node.configure(urls, [.checkCommand: "sleep 1000", .checkTimeout: "10ms"])
        try node.instance { $0.checkFailure?.hasSuffix("in time.") == true }
    }

    @Test func `the only instance gets a broken GET once more, and no more`() async throws {
        let requests = Counted()
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            requests.add()
        }
        let node = try await Station.start("web1")
        try node.configure(
            ["default": application.url],
            [.checkCommand: "true", .checkInterval: "1h"]
        )
        try node.sees(healths: "healthy")
        #expect(
            try node.served.ask("GET /services/api/proxy/").body.contains("bad-upstream-answer")
        )
        #expect(requests.value == 2)
    }
}
