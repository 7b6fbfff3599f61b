// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import MessageBuffers
import Messaging
import ServiceRouting
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import GatewayTraffic

/// Many open streams between two nodes.
@Suite(.scoped) struct StreamLimitTests {
    private static let page = String(repeating: "x", count: 200_000)

    /// Returns the gateway in front of a node with `chat` and `shop`.
    private func start(limits: (gateway: Int, member: Int)) async throws -> Station {
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send("HTTP/1.1 200 OK\r\nContent-Length: 200000\r\n\r\n" + Self.page)
        }
        let gateway = try await Station.start("gate")
        let member = try await Station.start("web1", join: [gateway.node.advertisedAddress])
        var settings = ServiceSettings()
        settings.streams = limits.gateway
        #expect(gateway.gateway.replaceServices(settings) == nil)
        settings.streams = limits.member
        for (name, url) in ["chat": try Upstream.start().url, "shop": application.url] {
            settings.definitions.append(
                try InstanceDefinition(#require(ServiceName(name)), at: url)
            )
        }
        #expect(member.gateway.replaceServices(settings) == nil)
        for name in ["chat", "shop"] {
            try eventually {
                try gateway.served.ask("GET /services/\(name)").body.contains(#""healthy":1"#)
            }
        }
        return gateway
    }

    @Test func `streams of one service do not hold up a page of another`() async throws {
        let gateway = try await start(limits: (2_000, 2_000))
        let streams = try (0..<1_100).map { _ in
            let stream = try gateway.served.open("GET /services/chat/proxy/events")
            try #require(try stream.head().hasPrefix("HTTP/1.1 200"))
            return stream
        }
        #expect(try gateway.served.ask("GET /services/shop/proxy/").body == Self.page)
        withExtendedLifetime(streams) {}
    }

    @Test(arguments: [(2, 9, "overloaded"), (9, 2, "upstream-overloaded")])
    func `either node refuses a stream above its limit`(first: Int, second: Int, code: String)
        async throws
    {
        let served = try await start(limits: (first, second)).served
        let request = "GET /services/chat/proxy/events"
        var streams = try (0..<2).map { _ in try served.open(request) }
        for stream in streams { try stream.head() }
        #expect(try served.ask(request).decoded(ProblemBody.self).code == code)
        #expect(try served.ask("GET /services/shop/proxy/").status == 200)
        streams.removeLast()
        try eventually { try served.open(request).head().hasPrefix("HTTP/1.1 200") }
        withExtendedLifetime(streams) {}
    }

    @Test func `other methods do not get the places of streams`() async throws {
        let gateway = try await start(limits: (9, 9))
        let (served, refused) = (Counted(), Counted())
        for _ in 0..<1_100 {
            let outgoing = OutgoingCall("web1", "echo", body: [], isStreamed: true, timeout: nil)
            _ = gateway.node.call(outgoing) { event in
                if case .reply(let status, _, _) = event {
                    (status == .ok ? served : refused).add(1)
                }
            }
        }
        try eventually { served.value + refused.value == 1_100 }
        #expect((1_000...1_024).contains(served.value))
    }

    @Test func `streams leave descriptors for everything else`() {
        let limit = StreamLimit(descriptors: 1_000)
        let places = (0..<2_000).compactMap { HeldPermit(limit, .clients(of: "s\($0 % 50)")) }
        #expect((700...750).contains(places.count))
    }

    @Test func `a share keeps its count among many others, and gets its permits back`() {
        let limit = StreamLimit(1)
        var held = HeldPermit(limit, .clients(of: "shop"))
        weak let unused = limit.share(of: .clients(of: "gone"))
        for number in 0..<1_000 { #expect(HeldPermit(limit, .clients(of: "s\(number)")) != nil) }
        #expect(unused == nil)
        #expect(held != nil && HeldPermit(limit, .clients(of: "shop")) == nil)
        held = nil
        #expect(HeldPermit(limit, .clients(of: "shop")) != nil)
    }
}

/// A permit that fits into an array.
final class HeldPermit {
    var permit: StreamLimit.Permit

    init?(_ limit: StreamLimit, _ key: StreamLimit.Key) {
        guard let permit = limit.share(of: key).admit() else { return nil }
        self.permit = permit
    }
}
