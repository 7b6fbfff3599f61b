// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Memberlist
@testable import Messaging

/// Two nodes whose direct lanes fail, and the members that can relay for them.
@Suite(.scoped, .unlabelled) struct DetourTests {
    private struct Triangle {
        let first: Node
        let second: Node
        let relays: [Node]
        /// The ways to `first` and to `second`.
        let proxies: [StreamProxy]

        init(
            relays count: Int = 1,
            hadLane: Bool = true,
            _ change: @escaping (inout NodeSettings) -> Void = { _ in }
        ) async throws {
            let names = ["first", "second"] + (0..<count).map { "relay\($0)" }
            let proxies = try names.map { _ in try StreamProxy() }
            var nodes: [Node] = []
            for (name, proxy) in zip(names, proxies) {
                let node = try await LaneBreakTests.behind(proxy, name) {
                    $0.detectsCrashes = false
                    change(&$0)
                }
                // No packet passes the proxies, so each node has to join all others.
                for other in nodes { _ = await node.join([other.boundAddress]) }
                nodes.append(node)
            }
            for node in nodes { try await node.waits { $0.members.count == names.count } }
            (first, second, relays) = (nodes[0], nodes[1], Array(nodes[2...]))
            self.proxies = Array(proxies[..<2])
            if hadLane {
                _ = try await first.call("ping", of: "second", body: [], timeout: .waitLimit)
            }
        }

        func cut() async throws {
            for proxy in proxies { proxy.hangUp(on: .directLanes) }
            try await first.waits(for: "lanes-open") { $0 == 0 }
        }

        func send() async throws -> Delivery {
            try await first.send([0], to: .named(["second"]), timeout: .waitLimit)[0]
        }
    }

    @Test func `messages, batches and bodies take a detour that results name, until the repair`()
        async throws
    {
        let nodes = try await Triangle()
        try await nodes.cut()
        let delivery = try await nodes.send()
        // What the relay's system has taken is not `sent`.
        #expect(delivery.status == .delivered && delivery.detour == "relay0")
        let batch = [BatchMessage([1], to: .named(["second"]))]
        #expect(
            try await nodes.first.send(batch: batch, timeout: .waitLimit).detours == [
                "second": "relay0"
            ]
        )
        let body = (0..<900_000).map { UInt8($0 % 251) }
        let reply = try await nodes.second.call(
            "echo",
            of: "first",
            body: body,
            timeout: .waitLimit
        )
        #expect(reply == body)
        for proxy in nodes.proxies { proxy.hangUp(on: nil) }
        try await nodes.relays[0].waits(for: "lanes-relayed") { $0 == 0 }
        try await eventually("the direct lane") { () async in nodes.first.routes.all.isEmpty }
    }

    @Test func `when the relay ends, another takes over and nothing is lost or repeated`()
        async throws
    {
        let nodes = try await Triangle(relays: 2) { $0.detours = .always }
        try await nodes.cut()
        let name = try await nodes.send().detour
        let relay = try #require(nodes.relays.first { $0.snapshot.localName == name })
        let messages = nodes.second.messages
        let outcomes = LaneBreakTests.send(0..<2_000, from: nodes.first)
        await relay.shutdown()
        try await LaneBreakTests.expect(0..<2_000, outcomes, messages)
        let next = try #require(try await nodes.send().detour)
        #expect(next != name)
    }

    @Test(arguments: [
        (DetourPolicy.auto, true, "no-detour"), (.never, true, "no-detour"),
        (.always, false, "no-relay"),
    ])
    func `the receiver and the relay each refuse what their settings forbid`(
        policy: DetourPolicy,
        relays: Bool,
        reason: String
    ) async throws {
        let nodes = try await Triangle(hadLane: policy != .auto) {
            $0.detours = $0.name == "second" ? policy : .always
            $0.relaysLanes = relays
        }
        try await nodes.cut()
        _ = LaneBreakTests.send(0..<1, from: nodes.first)
        try await (relays ? nodes.second : nodes.relays[0]).waits(for: "lane-refused-\(reason)") {
            $0 > 0
        }
        try await nodes.first.waits(for: "lane-ended-refused-\(reason)") { $0 > 0 }
    }

    private func hello(from name: MemberName, to peer: MemberName, through relay: MemberName) throws
        -> [UInt8]
    {
        let epoch = try #require(LaneEpoch(high: 1, low: 1))
        let hello = Lane(from: name, to: peer, epoch: epoch, seed: 1, at: .origin)
            .hello(as: .dialer, random: [UInt8](repeating: 1, count: 32), key: 0, through: relay)
        return LaneFraming().request(LaneHandshake.hello(hello).encoded())
    }

    @Test func `a relay refuses and counts addresses, strangers, loops and second hops`()
        async throws
    {
        let relay = try await Triangle(hadLane: false).relays[0]
        let server = try ScriptedServer { _, _ in }
        let address = MemberName("127.0.0.1:\(server.listener.port)")
        for (bytes, reason) in [
            (try hello(from: "first", to: address, through: "relay0"), "not-a-member"),
            (try hello(from: "stranger", to: "second", through: "relay0"), "wrong-name"),
            (try hello(from: "first", to: "relay0", through: "relay0"), "malformed"),
            (try hello(from: "first", to: "second", through: "other"), "second-hop"),
        ] {
            let answer = try HostilePeer.converse(port: relay.port, bytes, halfClose: false)
            #expect(String(decoding: answer, as: UTF8.self).hasSuffix(reason))
            try await relay.waits(for: "lane-refused-\(reason)") { $0 == 1 }
        }
        #expect(server.connections == 0)
    }

    @Test func `a dialer beyond its limit is refused, and its hang-ups free the places`()
        async throws
    {
        let nodes = try await Triangle(hadLane: false)
        let silent = try TestSocket(listeningAt: TestPort.address())
        nodes.proxies[1].lead(to: silent.port)
        let bytes = try hello(from: "first", to: "second", through: "relay0")
        let sockets = try (0...LaneRelay.dialerLimit).map { _ in
            try HostilePeer.begin(port: nodes.relays[0].port, bytes)
        }
        try await nodes.relays[0].waits(for: "lane-refused-busy") { $0 == 1 }
        for socket in sockets + [silent] { socket.shutDown() }
        try await nodes.relays[0].waits(for: "lanes-relayed") { $0 == 0 }
    }
}
