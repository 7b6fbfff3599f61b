// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import ServiceRouting
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import GatewayTraffic

extension Station {
    fileprivate func announce(_ offers: [ServiceOffer]) throws {
        try gateway.core.node?.traffic.services.announcer.announce(offers)
    }

    fileprivate func text(_ path: String) throws -> String { try served.ask("GET \(path)").body }

    fileprivate func waits(forHealthy count: Int) throws {
        try eventually("\(count) healthy instances") {
            let catalog = gateway.core.roster.servicesSoFar
            return catalog.isComplete && catalog.behind.isEmpty
                && catalog.services.flatMap(\.healthy).count == count
        }
    }
}

/// More instances than a tag holds, between real nodes.
@Suite(.scoped) struct CatalogueTests {
    /// Two instances of `api`, and one of each further service.
    private func offers(_ count: Int, _ state: ServiceState = .healthy) throws -> [ServiceOffer] {
        try (0..<count).map { number in
            var offer = ServiceOffer(
                try #require(ServiceName(number < 2 ? "api" : "service-\(number)")),
                endpoint: .init(port: UInt16(3_000 + number)),
                state: state,
                sinceUnixSeconds: 1_800_000_000
            )
            (offer.id, offer.tags) = (InstanceID("i\(number)"), [String(repeating: "t", count: 60)])
            return offer
        }
    }

    @Test(.whenAsked, arguments: [false, true])
    func `a thousand instances reach late joiners, and leave the tags their room`(serf: Bool)
        async throws
    {
        let back = try await Station.start("d", serf: serf)
        var all = try offers(1_000, .starting)
        for index in 0..<50 {
            all[index].state = .healthy
            try back.announce(all)
        }
        #expect(try back.text("/services/service-49").contains(#""healthy":1"#))
        for name in ["c", "b", "a"] {
            try await Station.start(name, join: [back.node.advertisedAddress], serf: serf)
                .waits(forHealthy: 50)
        }
        let tags = #"{"a":"\#(String(repeating: "x", count: 420))"}"#
        #expect(try back.served.ask("PUT /meta?timeout=1ms", body: Array(tags.utf8)).status == 200)
        try back.announce(offers(1_000))
        #expect(throws: Problem.self) { try back.announce(offers(1_001)) }
        try back.waits(forHealthy: 1_000)
    }

    @Test func `readers see each instance, and its member once`() async throws {
        let front = try await Station.start("front")
        let back = try await Station.start("back", join: [front.node.advertisedAddress])
        let events = try EventReader(front.gateway.address, "/events?types=service-update")
        func next(_ count: Int) throws -> [String] {
            try events.next(count).map {
                let event: ServiceEventBody = try TestResponse(status: 200, body: $0.data).decoded()
                return "\(event.instance.label) \(event.instance.health)"
            }
        }
        var two = try offers(2)
        two[0].isRedirected = true
        try back.announce(two)
        #expect(try next(2) == ["back/i0 healthy", "back/i1 healthy"])
        let list: MembersBody = try front.served.ask("GET /members?service=api").decoded()
        #expect(list.members.map { $0.instances?.map(\.id) } == [["i0", "i1"]])
        #expect(try front.text("/owner?key=a&service=api").contains(#""candidates":1"#))
        #expect(try front.text("/sd/prometheus?service=api").contains("127.0.0.1:3001"))
        #expect(try !front.text("/sd/prometheus?service=api&port=9").contains(#""i1""#))
        two[1].state = .failing(.command)
        try back.announce(two)
        #expect(try next(1) == ["back/i1 failing"])
        // A request may share a self-check that began before the change.
        try eventually {
            let status = try front.text("/status")
            return status.contains("check at back/i1.") && status.contains("redirect at back/i0.")
        }
        try back.announce([two[0]])
        #expect(try next(1) == ["back/i1 removed"])
    }

    @Test func `a node without lanes says what it does not know`() async throws {
        let back = try await Station.start("back")
        let front = try await Station.start(
            "front",
            join: [back.node.advertisedAddress],
            lanes: false
        )
        try back.announce(offers(100))
        #expect(try front.sees(healths: "healthy").first?.note != nil)
        for path in ["/services", "/services/api"] {
            #expect(try front.text(path).contains(#""notKnown":["back"]"#))
        }
        for path in [
            "/services/service-99", "/services/service-99/proxy/", "/members?service=service-99",
            "/sd/prometheus?service=api", "/owner?key=a&service=service-99",
        ] {
            #expect(try front.text(path).contains("instances-not-known"), "\(path)")
        }
        #expect(try front.text("/status").contains("The instances at back, beyond"))
        #expect(try front.text("/members?service=api").contains(#""complete":false"#))
        #expect(try front.text("/metrics").contains("pingd_service_records_missing 1"))
        #expect(throws: Problem.self) { try front.announce(offers(2)) }
    }

    @Test(arguments: [10, 1 << 20])
    func `a malformed or huge record is one finding, and the tag still counts`(bytes: Int)
        async throws
    {
        let front = try await Station.start("front")
        let odd = try await Node.forTest("odd") {
            ($0.lanes, $0.join) = (true, [front.node.advertisedAddress])
        }
        try odd.serve("pingd.record") { _ in [UInt8](repeating: 0x61, count: bytes) }
        let metadata = #"{"pingd":{"v":1},"pingd.svc":"api:hfit000000;_00000700001"}"#
        try await odd.updateMetadata(Array(metadata.utf8), timeout: .waitLimit)
        try eventually {
            let status: StatusBody = try front.served.ask("GET /status").decoded()
            return status.findings.count { $0.code == "record-refused" } == 1
        }
        try front.sees(healths: "healthy")
    }

    @Test func `the tag is shortened to fit into small packets`() async throws {
        let front = try await Station.start("front")
        var settings = NodeSettings.forTest("back")
        (settings.lanes, settings.udpBufferSize) = (true, 512)
        settings.join = [front.node.advertisedAddress]
        let parts = GatewayParts(feed: Feed(limits: FeedLimits(), first: 1))
        let back = try await Station.start(settings, GatewaySettings(version: "9.8.7"), parts)
        try back.announce(offers(100))
        try front.waits(forHealthy: 100)
    }

    @Test func `a change leaves the other services as they are`() async throws {
        let node = try await Station.start("web1")
        var all = try offers(3)
        try node.announce(all)
        let before = try node.gateway.core.roster.servicesSoFar.service(named: "api")
        all[2].state = .draining
        try node.announce(all)
        let after = try node.gateway.core.roster.servicesSoFar.service(named: "api")
        let storage = [before, after].map { $0.instances.withUnsafeBytes(\.baseAddress) }
        #expect(storage[0] == storage[1])
    }
}
