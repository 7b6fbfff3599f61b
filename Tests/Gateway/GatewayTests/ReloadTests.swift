// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Reactor
import Synchronization
import TLS
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// What new settings do to the connections and requests that are open.
@Suite(.scoped) struct ReloadTests {
    private static let former = BearerToken(Array("former".utf8))
    private static let kept = BearerToken(Array("kept".utf8))

    private func bearer(_ secret: String) -> [String] { ["Authorization: Bearer \(secret)"] }

    private func reload(_ served: ServedNode, _ change: (inout GatewaySettings) -> Void)
        async throws
    {
        var settings = served.gateway.core.settings
        change(&settings)
        try served.gateway.update(settings)
        await served.gateway.turned()
    }

    private func waitFor(_ count: UInt64, _ queue: String, at served: ServedNode) throws {
        try eventually("\(count) of \(queue)") {
            try served.ask("GET /self", fields: bearer("kept")).decoded(SelfBody.self)
                .queues[queue] == count
        }
    }

    @Test func `the stream and the long polls of a removed token end, and no others`() async throws
    {
        try await ServedNode.run {
            $0.tokens = [Self.former, Self.kept]
        } _: { served in
            let streams = try ["former", "kept"].map {
                try EventReader(served.address, fields: bearer($0))
            }
            let polls = try [
                "/messages?wait=100s", "/rpc/next?wait=100s", "/queries/next?wait=100s",
            ]
            .map { try served.open("GET \($0)", fields: bearer("former")) }
            let other = try served.open("GET /rpc/next?wait=100s", fields: bearer("kept"))
            try waitFor(4, "http-parked", at: served)
            try await reload(served) { $0.tokens = [Self.kept] }
            for poll in polls { #expect(try poll.lastResponse().status == 401) }
            #expect(throws: TestConnection.EndOfStream.self) { try streams[0].next(1) }
            try waitFor(1, "http-parked", at: served)
            try waitFor(1, "http-streams", at: served)
            withExtendedLifetime((streams, other)) {}
        }
    }

    @Test func `a reload waits for the traffic threads, though no listener is on them`()
        async throws
    {
        let station = try await Station.start("node1")
        let (address, finished) = (station.served.address, Watched(0))
        for thread in station.node.loops {
            thread.post { _ in
                // This lasts for many turns of the API's threads.
                for _ in 0..<50 {
                    _ = try? TestConnection(address, request: "GET /nothing").lastResponse()
                }
                finished.update { $0 += 1 }
            }
        }
        await station.gateway.turned()
        #expect(finished.value == max(1, station.node.loops.count))
    }

    @Test func `a request whose body arrives after the reload is judged by the new tokens`()
        async throws
    {
        try await ServedNode.run {
            $0.tokens = [Self.former]
        } _: { served in
            let fields = bearer("former") + ["Content-Length: 2", "Expect: 100-continue"]
            let client = try served.open("POST /send", fields: fields)
            #expect(try client.head().hasPrefix("HTTP/1.1 100"))
            try await reload(served) { $0.tokens = [Self.kept] }
            try client.send("{}")
            #expect(try client.lastResponse().status == 401)
        }
    }

    @Test func `the stream of a removed origin ends`() async throws {
        let origin = try #require(WebOrigin("https://console.example"))
        try await ServedNode.run {
            $0.origins = [origin]
        } _: { served in
            let stream = try EventReader(served.address, fields: ["Origin: \(origin)"])
            try await reload(served) { $0.origins = [] }
            #expect(throws: TestConnection.EndOfStream.self) { try stream.next(1) }
        }
    }

    @Test func `a call ends without a response if it loses a permission beside its route's`()
        async throws
    {
        let calls = Watched(0)
        try await ServedNode.run { served in
            served.node.script.withLock { script in
                script.call = { _, _ in
                    calls.update { $0 += 1 }
                    return CallHandle { _ in }
                }
            }
            let client = try served.open("POST /rpc/node2/pingd.read?timeout=60s", body: [])
            try eventually { calls.value == 1 }
            try await reload(served) { $0.allowed = [.send] }
            #expect(try client.restUntilClose() == "")
        }
    }

    @Test(arguments: ["mirror", "events", "never"])
    func `what the listener for applications relays ends with the permission`(path: String)
        async throws
    {
        try await Proxied.run { _, gateway in
            gateway.proxyPlace = .listener(.tcp(host: "127.0.0.1", port: TestPort.next()))
        } _: { proxied in
            let client = try TestConnection(
                try #require(proxied.served.gateway.proxyAddress),
                request: "GET /proxy/node2/\(path)",
                fields: path == "mirror" ? ["Connection: Upgrade", "Upgrade: mirror"] : []
            )
            if path != "never" { try client.head() }
            try eventually {
                proxied.served.gateway.core.node?.traffic.requests.counts.requests.value == 1
            }
            try await reload(proxied.served) { $0.allowed = [.read] }
            if path == "mirror" {
                #expect(throws: TestSocket.Failure.self) { try client.skipUntilClose() }
            } else {
                try client.skipUntilClose()
            }
            try await proxied.settled()
        }
    }

    @Test func `a connection that has the former limits closes after its next response`()
        async throws
    {
        try await ServedNode.run { served in
            let client = try TestConnection(served.address)
            func closes() throws -> Bool {
                try client.send("GET /members HTTP/1.1\r\nHost: localhost\r\n\r\n")
                return try client.response().fields["connection"] == "close"
            }
            #expect(try !closes())
            try await reload(served) { _ in }
            #expect(try !closes())
            try await reload(served) { $0.limits.bodyBytes = 1_024 }
            #expect(try closes())
        }
    }

    @Test func `a member's read is refused if the permission goes while it waits`() async {
        let isAllowed = Watched(true)
        var router = Router()
        router.admission = { _ in isAllowed.value ? nil : Response(.forbidden) }
        router.on(.get, "/members", for: .read) { _, _ in
            .parked(on: Topic(), deadline: .seconds(60)) { _ in
                isAllowed.update { $0 = false }
                return Response()
            }
        }
        #expect(await router.respond(toGet: "/members", within: .seconds(60)).status == .forbidden)
    }

    // MARK: Certificates

    @Test func `every listener gets the new certificate, and drops clients that now need one`()
        async throws
    {
        let root = try IssuedCertificate("/CN=root")
        let (first, renewed) = (try root.identity(), try IssuedCertificate("/CN=new", by: root))
        let trust = try ServerTrust(root.file())
        try await ServedNode.run {
            $0.identity = first
            $0.proxyPlace = .listener(.tcp(host: "127.0.0.1", port: TestPort.next()))
        } _: { served in
            let (open, closed) = (try renewed.identity(), try renewed.identity(for: [root]))
            try await reload(served) { $0.identity = open }
            let addresses = [served.address, try #require(served.gateway.proxyAddress)]
            let clients = try addresses.map { try TestConnection($0, trust: trust) }
            #expect(clients.map(\.serverName) == ["new", "new"])
            try await reload(served) { $0.identity = closed }
            for client in clients { #expect((try? client.restUntilClose()) ?? "" == "") }
        }
    }

    @Test func `the stream of a removed CA's client ends, and no other`() async throws {
        let authorities = try ["/CN=former", "/CN=kept"].map { try IssuedCertificate($0) }
        let server = authorities[1]
        let (both, one) = (
            try server.identity(for: authorities), try server.identity(for: [server])
        )
        try await ServedNode.run {
            $0.identity = both
        } _: { served in
            let readers = try authorities.map { authority in
                let reader = try TestProgram(installed: "curl").start([
                    "--silent", "--insecure", "--noproxy", "*", "--no-buffer", "--include",
                    "--cert",
                    authority.bundlePath, "https://\(served.address)/events",
                ])
                try #require(reader.output.wait(for: "200 OK") != nil)
                return reader
            }
            try await reload(served) { $0.identity = one }
            #expect(try readers[0].waitForExit() != 0)
            let own = try TestProgram(installed: "curl").run([
                "--silent", "--insecure", "--noproxy", "*", "--cert", server.bundlePath,
                "https://\(served.address)/self",
            ])
            #expect(own.output.contains(#""http-streams":1"#))
        }
    }

    @Test func `client certificates do not count for a listener that speaks no TLS`() async throws {
        let root = try IssuedCertificate("/CN=root")
        try await ServedNode.run { served in
            var settings = served.gateway.core.settings
            settings.listen = .tcp(host: "0.0.0.0", port: 1)
            settings.identity = try root.identity(for: [root])
            #expect(throws: GatewayStartError.openBindWithoutToken("0.0.0.0:1")) {
                try served.gateway.update(settings)
            }
        }
    }
}
