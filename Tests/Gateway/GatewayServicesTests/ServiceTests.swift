// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import ServiceRouting
import Synchronization
import TestSupport
import Testing
import TextForms

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import GatewayTraffic

/// What a node knows and says of services.
@Suite(.scoped) struct ServiceTests {
    @Test(arguments: [false, true])
    func `a service is listed at other nodes, and outlasts new tags`(_ serf: Bool) async throws {
        let application = try Upstream.start()
        let front = try await Station.start("front", serf: serf)
        let back = try await Station.start("back", join: [front.node.advertisedAddress], serf: serf)
        try back.offer(at: application.url)
        #expect(
            try front.sees(healths: "healthy").first?.address == application.server.boundAddress
        )
        let meta = try back.served.ask("PUT /meta", body: Array(#"{"zone":"a"}"#.utf8))
        #expect(meta.body.hasPrefix(#"{"meta":{"zone":"a"},"#))
        try eventually {
            try front.served.ask("GET /members?service=api&meta.zone=a").body.contains(
                #""name":"back""#
            )
        }
        #expect(
            try back.served.ask("PATCH /meta", body: Array(#"{"pingd.svc":""}"#.utf8)).status == 400
        )
        let targets = try front.served.ask("GET /sd/prometheus?service=api").body
        #expect(targets.hasPrefix(#"[{"targets":["\#(application.server.boundAddress)"]"#))
        #expect(targets.contains(#""__meta_pingd_health":"healthy""#) && !targets.contains("svc"))
        #expect(try front.served.ask("GET /nodes/back/services/api").status == 200)
    }

    @Test func `a failing check is told everywhere, with its status`() async throws {
        let status = Counted()
        status.add(200)
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send("HTTP/1.1 \(status.value) X\r\nContent-Length: 0\r\n\r\n")
        }
        let node = try await Station.start("web1")
        try node.offer(at: application.url, check: "/healthz", every: .milliseconds(10))
        try node.sees(healths: "healthy")
        #expect(try node.served.ask("GET /status").decoded(StatusBody.self).findings.isEmpty)
        status.add(303)
        try node.sees(healths: "failing")
        let refusal = try node.served.ask("GET /services/api/proxy/")
        #expect(refusal.status == 503 && refusal.fields["retry-after"] == "1")
        #expect(refusal.body.contains("web1: The check gets the status 503."))
        for path in ["/status", "/doctor"] {
            #expect(try node.served.ask("GET \(path)").body.contains(#""code":"service-down""#))
        }
        let metrics = try node.served.ask("GET /metrics").body
        #expect(metrics.contains(#"pingd_service_instances{health="healthy",service="api"} 0"#))
        #expect(try node.served.ask("GET /members?service=api").body.contains(#""members":[]"#))
    }

    @Test func `a resume responds when the instance is healthy again`() async throws {
        let repairs = Counted()
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            let code = repairs.value == 0 ? 503 : 200
            try connection.send("HTTP/1.1 \(code) X\r\nContent-Length: 0\r\n\r\n")
        }
        let node = try await Station.start("web1")
        try node.offer(at: application.url, check: "/healthz", every: .milliseconds(10))
        try node.sees(healths: "failing")
        let early = try node.served.ask("POST /services/api/resume?timeout=10ms")
        #expect(try early.decoded(DrainBody.self).instance.health == "failing")
        #expect(try node.served.ask("POST /services/api/drain").status == 200)
        let resume = try node.served.open("POST /services/api/resume")
        try node.sees(healths: "failing")
        repairs.add(1)
        #expect(try resume.lastResponse().decoded(DrainBody.self).instance.health == "healthy")
    }

    @Test func `a state of a later release is not reported as a failure`() async throws {
        let front = try await Station.start("front")
        let other = try await Station.start("other", join: [front.node.advertisedAddress])
        try await other.node.updateMetadata(Array(#"{"pingd.svc":"api:hxyz000000"}"#.utf8))
        try front.sees(healths: "unknown")
        let findings = try front.served.ask("GET /status").body
        #expect(findings.contains("No instance of the service api is known to be healthy."))
        #expect(!findings.contains(#""severity":"error""#))
    }

    @Test func `each change of an instance is one event`() async throws {
        let node = try await Station.start("web1")
        let events = try EventReader(node.gateway.address, "/events?types=service-update")
        try node.offer(at: try Upstream.start().url)
        try node.sees(healths: "healthy")
        _ = try node.served.ask("PUT /meta", body: Array(#"{"zone":"a"}"#.utf8))
        #expect(node.gateway.replaceServices(ServiceSettings()) == nil)
        let healths = try events.next(3).map {
            try TestResponse(status: 200, body: $0.data).decoded(ServiceEventBody.self).instance
                .health
        }
        #expect(healths == ["starting", "healthy", "removed"])
    }

    @Test func `an unknown service gets the nearest name, and tcp is not relayed`() async throws {
        let node = try await Station.start("web1")
        try node.offer(at: try Upstream.start().url, speaksHTTP: false)
        #expect(try node.sees(healths: "healthy").first?.scheme == "tcp")
        for line in [
            "GET /services/apo", "GET /services/apo/proxy/", "POST /services/apo/drain",
            "GET /members?service=apo", "GET /sd/prometheus?service=apo",
        ] {
            let problem = try node.served.ask(line).decoded(ProblemBody.self)
            #expect(problem.status == 404 && problem.detail.contains(#"name is "api""#), "\(line)")
        }
        #expect(try node.served.ask("GET /services/api/proxy/").body.contains("service-not-http"))
    }

    @Test func `a node never connects to the address in a tag`() async throws {
        let application = try ScriptedServer.application()
        let front = try await Station.start("front")
        let other = try await Station.start("other", join: [front.node.advertisedAddress])
        let port = try #require(application.url.split(separator: ":").last)
        let tags = #"{"pingd":{"v":1},"pingd.svc":"api:hfit000000:\#(port):127.0.0.1"}"#
        try await other.node.updateMetadata(Array(tags.utf8))
        try front.sees(healths: "healthy")
        #expect(try front.served.ask("GET /services/api/proxy/").status == 502)
        #expect(application.connections == 0)
    }

    @Test(
        arguments: [
            ("http://127.0.0.1:80", "10.0.0.1", ""), ("http://localhost:80", nil, ""),
            ("unix:/run/a", "127.0.0.1", ""), ("http://0.0.0.0:80", nil, ":80"),
            ("http://10.0.0.1:80", "10.0.0.1", ":80"), ("http://db.test:80", nil, ":80:db.test"),
        ] as [(String, String?, String)]
    )
    func `only an address that others reach is announced`(
        _ url: String,
        _ gossipHost: String?,
        _ ending: String
    ) throws {
        var settings = ServiceSettings()
        let name = try #require(ServiceName("a"))
        settings.definitions = [InstanceDefinition(name, at: try UpstreamAddress(url))]
        settings.gossipHost = gossipHost
        #expect(
            settings.initialTag?.value(within: 512, hasLanes: true).dropFirst("a:hnew000000".count)
                == ending[...]
        )
    }

    @Test func `the host of a service leads to it, and never to the API`() async throws {
        for isOwnListener in [true, false] {
            var settings = GatewaySettings(version: "9.8.7")
            let listener = GatewaySettings.Listen.tcp(host: "127.0.0.1", port: TestPort.next())
            settings.proxyPlace = isOwnListener ? .listener(listener) : .host("apps.localhost")
            (settings.hosts, settings.serviceDomains) = (["apps.localhost"], ["example.test"])
            let node = try await Station.start("web1", gateway: settings)
            let application = try Upstream.start()
            try node.offer(at: application.url)
            try node.sees(healths: "healthy")
            func ask(_ line: String, at host: String) throws -> TestResponse {
                let address = node.gateway.proxyAddress ?? node.gateway.address
                return try TestConnection(address, request: line, host: host).lastResponse()
            }
            #expect(try ask("GET /members", at: "API.localhost:80").body == "GET /members")
            #expect(try ask("GET /proxy/a/b", at: "api.example.test.").body == "GET /proxy/a/b")
            #expect(application.heads.withLock { $0.last?.fields["X-Forwarded-Prefix"] } == nil)
            let moved = try ask("GET /fields?Location=/a", at: "api.localhost")
            #expect(moved.fields["location"] == "/a")
            #expect(try ask("GET /members", at: "apo.localhost").body.contains("unknown-service"))
            #expect(try ask("GET /", at: "api.other.test").status == 421)
            #expect(try ask("GET /services/api/proxy/a", at: "apps.localhost").body == "GET /a")
            #expect(try ask("GET /services/api", at: "apps.localhost").status == 404)
            #expect(try ask("POST /services/api/drain", at: "apps.localhost").status == 404)
        }
    }
}

/// Requests to a service with two instances, whose key leads them to `first`.
@Suite(.scoped) struct FailoverTests {
    private struct Cluster {
        let front: Station
        let first: Station
        let spare: Upstream
        let key: String

        init(first url: String, proxy: ProxySettings = ProxySettings()) async throws {
            front = try await Station.start("front")
            let join = [front.node.advertisedAddress]
            first = try await Station.start("first", proxy: proxy, join: join)
            spare = try Upstream.start()
            try first.offer(at: url)
            try await Station.start("second", join: join).offer(at: spare.url)
            try front.sees(healths: "healthy", "healthy")
            spare.heads.withLock { $0 = [] }
            let keys = (0..<100).map { "key\($0)" }
            key = try #require(
                keys.first { Ownership(of: $0).score("first") > Ownership(of: $0).score("second") }
            )
        }

        func open(_ method: String, _ path: String, body: [UInt8]? = nil) throws -> TestConnection {
            let line = "\(method) /services/api/proxy\(path)"
            return try front.served.open(line, fields: ["Pingd-Key: \(key)"], body: body)
        }

        func ask(_ method: String, _ path: String, body: [UInt8]? = nil) throws -> TestResponse {
            try open(method, path, body: body).lastResponse()
        }
    }

    /// An application that reads a request and closes the connection.
    private func breaking(after response: String = "") throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send(response)
        }
    }

    @Test func `a key keeps its instance, and other requests reach both`() async throws {
        let cluster = try await Cluster(first: try Upstream.start().url)
        for _ in 0..<5 { #expect(try cluster.ask("GET", "/a").fields["pingd-member"] == "first") }
        var members: Set<String?> = []
        try eventually("responses of both") {
            members.insert(
                try cluster.front.served.ask("GET /services/api/proxy").fields["pingd-member"]
            )
            return members == ["first", "second"]
        }
    }

    @Test func `a POST that is refused goes on with its body, and the instance fails`() async throws
    {
        let application = try Upstream.start()
        let cluster = try await Cluster(first: application.url)
        await application.server.shutdown(grace: .zero)
        let body = (0..<60_000).map { UInt8($0 % 251) }
        let response = try cluster.ask("POST", "/echo", body: body)
        #expect(response.fields["pingd-member"] == "second" && response.bytes == body)
        try cluster.front.sees(healths: "failing", "healthy")
        #expect(try cluster.front.served.ask("GET /status").body.contains("instance-failing"))
    }

    @Test func `a request that may have run is repeated only if that is safe`() async throws {
        let cluster = try await Cluster(first: try breaking().url)
        #expect(try cluster.ask("POST", "/a", body: [1]).body.contains("bad-upstream-answer"))
        #expect(cluster.spare.heads.withLock { $0.isEmpty })
        #expect(try cluster.ask("PUT", "/echo", body: [65, 66]).body == "AB")
        #expect(try cluster.ask("GET", "/a").fields["pingd-member"] == "second")
        #expect(cluster.front.gateway.core.node?.traffic.requests.counts.retries.value == 2)
    }

    @Test func `a body that is no longer buffered is not repeated`() async throws {
        let cluster = try await Cluster(first: try breaking().url)
        let body = [UInt8](repeating: 65, count: KeptBody.limit + 1)
        #expect(try cluster.ask("PUT", "/echo", body: body).status == 502)
        #expect(cluster.spare.heads.withLock { $0.isEmpty })
    }

    @Test func `a response of the application is final, whatever its status`() async throws {
        let busy = "HTTP/1.1 503 Busy\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
        let cluster = try await Cluster(first: try breaking(after: busy).url)
        #expect(try cluster.ask("GET", "/a").status == 503)
        #expect(cluster.spare.heads.withLock { $0.isEmpty })
    }

    @Test(arguments: [
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nX Served: 1\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", "HTTP/1.1 200 OK\r\nContent-Le",
        "HTTP/1.1 103 Early Hints\r\n\r\n",
    ])
    func `a request whose response has begun is not repeated`(_ response: String) async throws {
        let cluster = try await Cluster(first: try breaking(after: response).url)
        for method in ["GET", "DELETE"] {
            let answer: TestResponse = try cluster.ask(method, "/a")
            #expect(answer.status == 502 && answer.body.contains("bad-upstream-answer"))
        }
        #expect(cluster.spare.heads.withLock { $0.isEmpty })
    }

    @Test func `the limits of methods apply, and are not evaded at another instance`() async throws
    {
        var limits = ProxySettings()
        limits.methods = ["GET"]
        let cluster = try await Cluster(first: try Upstream.start().url, proxy: limits)
        #expect(try cluster.ask("DELETE", "/a").status == 403)
    }

    @Test func `a drain waits for open requests, and new ones go elsewhere`() async throws {
        let application = try Upstream.start()
        let cluster = try await Cluster(first: application.url)
        let open = try cluster.open("GET", "/events")
        try open.head()
        let early = try cluster.first.served.ask("POST /services/api/drain?timeout=10ms")
        #expect(try early.decoded(DrainBody.self).open == 1)
        #expect(try cluster.ask("POST", "/echo", body: [65]).fields["pingd-member"] == "second")
        let drain = try cluster.first.served.open("POST /services/api/drain")
        application.events.withLock { $0 }?.perform([.write([65]), .end(trailers: [:])])
        #expect(try open.chunks().content == [65])
        #expect(try drain.lastResponse().decoded(DrainBody.self).open == 0)
        try cluster.front.sees(healths: "draining", "healthy")
        #expect(try cluster.front.served.ask("POST /services/api/resume").status == 404)
        #expect(try cluster.first.served.ask("POST /services/api/resume").status == 200)
        try cluster.front.sees(healths: "healthy", "healthy")
    }

    @Test func `an upgrade leaves a node that refuses connections`() async throws {
        let cluster = try await Cluster(first: try Upstream.start().url)
        await cluster.first.stop()
        let connection = try TestConnection(cluster.front.gateway.address)
        try connection.send(
            "GET /services/api/proxy/mirror HTTP/1.1\r\nHost: localhost\r\nUpgrade: mirror\r\n"
                + "Connection: upgrade\r\nPingd-Key: \(cluster.key)\r\n\r\n"
        )
        #expect(try connection.head().hasPrefix("HTTP/1.1 101"))
        try connection.send("hi")
        #expect(try connection.bytes(2) == Array("hi".utf8))
    }
}
