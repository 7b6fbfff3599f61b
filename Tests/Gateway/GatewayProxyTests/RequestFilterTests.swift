// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import MemberAddresses
import MessageBuffers
import Messaging
import Reactor
import Synchronization
import TestSupport
import Testing
import TextForms
import Wire

@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import HTTPServer
@testable import Memberlist

/// What the client's node and the instance's node each remove alone.
@Suite(.scoped) struct RequestFilterTests {
    private static let ofProxies: [String] = [
        "Forwarded", "X-Real-IP", "X-Forwarded-Ssl", "X-Scheme", "X-Cluster-Client-IP",
    ]
    private static let ofPaths: [String] = [
        "SCRIPT_NAME", "path_info", "REMOTE_ADDR", "X-Script-Name", "X-Original-URL",
        "X.Rewrite.URL",
    ]
    private static let ofNobody: [String] = [
        "Proxy", "X_Forwarded_For", "X.Forwarded.For", "x~real~ip", "Content_Length",
        "Transfer_Encoding", "Proxy_Authorization", "X_Auth_User",
    ]
    private static let harmless: [String] = [
        "X-Auth-User", "api_key", "request_id", "x.trace", "Remote-User", "Content-Type", "Cookie",
    ]
    private static let all: [String] = ofProxies + ofPaths + ofNobody + harmless

    private static func fields(_ names: [String]) -> HeaderFields {
        names.reduce(into: HeaderFields()) { $0.append($1, "own") }
    }

    private func passed(_ fields: HeaderFields) -> [String] {
        fields.filter { $0.value == "own" }.map(\.name)
    }

    private func request(_ lines: [String], from client: String) throws -> Request {
        let text: String = (["GET /proxy/n/ HTTP/1.1", "Host: a"] + lines + ["", ""])
            .joined(separator: "\r\n")
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        let effect = text.withBytes { connection.receive($0, at: .origin) }
        guard case .answer(let head, _) = effect else { throw TestFailure("\(effect)") }
        let address = try #require(SocketAddress(literal: client, port: 1))
        return Request(RoutedRequest(head, router: Router()), body: [], id: "1", from: address)
    }

    // MARK: The client's node

    @Test func `each listener passes on only what its client may say`() throws {
        var settings = PublicSettings()
        settings.proxies.networks = [try #require(NetworkPrefix(cidr: "10.0.0.1/32"))]
        let cases: [(client: String, atSite: [String], atAPI: [String])] = [
            ("192.0.2.7", [], []), ("10.0.0.2", [], Self.ofProxies + Self.ofPaths),
            ("10.0.0.1", Self.ofProxies, Self.ofProxies + Self.ofPaths),
        ]
        for (client, atSite, atAPI) in cases {
            let request: Request = try request(Self.all.map { $0 + ": own" }, from: client)
            let site = try SiteView(settings, isSecure: false).pass(request)
            #expect(passed(site.fields) == atSite + Self.harmless, "\(client)")
            let api = try ProxyHead(name: "n")
                .pass(request, at: ProxiedPath(request), hidesToken: false)
            #expect(passed(api.fields) == atAPI + Self.harmless, "\(client)")
        }
    }

    @Test(arguments: [
        ("h2c", nil), ("H2C, h2", nil), ("h2c-14", nil), ("HTTP/2.0", nil), ("TLS/1.0", nil),
        ("x h2c", nil), ("h2c;x", nil), (",", nil), ("h2c, WebSocket", "WebSocket"),
        ("SPDY/3.1,\th2c,http-tunnel", "SPDY/3.1, http-tunnel"),
    ])
    func `no upgrade leads to a protocol that carries requests`(offer: String, left: String?) throws
    {
        let request = try request(["Connection: Upgrade", "Upgrade: \(offer)"], from: "192.0.2.7")
        let head = try SiteView(PublicSettings(), isSecure: false).pass(request)
        #expect(head.fields["Upgrade"] == left && head.isUpgrade == (left != nil))
        let unfiltered = Head(.get, "/", fields: ["Upgrade": offer], isUpgrade: true)
        let admitted = try backend().admitted(unfiltered, from: "old")
        #expect(admitted.fields["Upgrade"] == left)
    }

    @Test(arguments: [(nil, 502), ("h2c", 502), ("chat, h2c", 502), ("Chat/2", 101)])
    func `a 101 opens a tunnel only for an offered protocol`(chosen: String?, status: Int)
        async throws
    {
        let fields: HeaderFields = chosen.map { ["Upgrade": $0] } ?? [:]
        let reply = try #require(
            ProxyFrameWriter.response(Head(.switchingProtocols, fields: fields))
        )
        let node = ScriptedNode()
        node.script.withLock { script in
            let members: [Member] = [Member("node1"), Member("old")]
            script.snapshot = MemberSnapshot(version: 1, localName: "node1", members: members)
            script.call = { _, listener in
                listener(.reply(.ok, body: reply, isStreamed: true))
                return CallHandle { _ in }
            }
        }
        try await ServedNode.run(node) { served in
            let wish: [String] = ["Connection: Upgrade", "Upgrade: chat"]
            let head: String = try served.open("GET /proxy/old/", fields: wish).head()
            #expect(head.hasPrefix("HTTP/1.1 \(status)"))
        }
    }

    // MARK: The instance's node

    private func backend(at url: String = "http://127.0.0.1:1", paths: [String] = []) throws
        -> ProxyBackend
    {
        var settings = ProxySettings()
        settings.paths = paths
        let node = ProxyBackend(settings, of: "node2")
        TestScope.atEnd { node.stop() }
        return try node.serving(UpstreamSettings(try UpstreamAddress(url)))
    }

    @Test func `the instance's node keeps the path of visitors, and within its allowed paths`()
        throws
    {
        for (isVisitor, paths) in [(true, []), (false, ["/a"]), (false, [])] {
            var fields: HeaderFields = Self.fields(Self.all)
            if isVisitor { fields.append("Host", "shop.test") }
            let admitted = try backend(paths: paths)
                .admitted(Head(.get, "/a", fields: fields), from: "old")
            let ofPaths: [String] = isVisitor || !paths.isEmpty ? [] : Self.ofPaths
            #expect(passed(admitted.fields) == Self.ofProxies + ofPaths + Self.harmless)
        }
    }

    @Test func `a login belongs to one member, address and connection, as far as they are known`()
        throws
    {
        let backend: ProxyBackend = try backend()
        let clients: [(member: String, address: String, connection: String?)] = [
            ("old", "192.0.2.1", nil), ("old", "192.0.2.2", nil), ("other", "192.0.2.1", nil),
            ("new", "192.0.2.1", "1"), ("new", "192.0.2.1", "2"), ("new", "192.0.2.2", "2"),
        ]
        let owners: [String] = try (clients + clients).map { member, address, connection in
            var fields: HeaderFields = ["Authorization": "NTLM x", "X-Forwarded-For": address]
            if let connection { fields.append("Pingd-Login", connection) }
            let head = Head(.get, "/", fields: fields)
            return try #require(try backend.admitted(head, from: member).loginOwner)
        }
        #expect(Set(owners).count == clients.count)
    }

    @Test func `the instance's node filters trailers`() throws {
        let seen = Watched<[String]?>(nil)
        let server = try ScriptedServer { connection, _ in
            _ = try connection.head()
            let trailers: [String] = try connection.chunks().trailers
            seen.update { $0 = trailers }
            try connection.send("HTTP/1.1 204 No Content\r\n\r\n")
        }
        let head = Head(.post, "/", fields: ["X-Auth-User": "ann"], length: .chunked)
        let forged: [String] = ["X-Auth-User", "Authorization", "Cookie", "Origin", "Pingd-Key"]
        let trailers = Self.fields(Self.ofProxies + Self.ofPaths + Self.ofNobody + forged + ["Sum"])
        let frames = try #require(ProxyFrameWriter.request(head)) + ProxyFrameWriter.end(trailers)
        let calls = try CallPair(backend(at: server.url))
        _ = calls.call(OutgoingCall("node2", "pingd.proxy", body: frames, timeout: nil)) { _ in }
        try eventually { seen.value != nil }
        #expect(seen.value == ["Sum: own"])
    }
}

extension ProxyBackend {
    fileprivate func admitted(_ head: Head, from caller: String) throws -> Head {
        try admit(head, from: caller).request
    }
}
