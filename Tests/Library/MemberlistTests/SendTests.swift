// SPDX-License-Identifier: Apache-2.0

import Glibc
import Membership
import Reactor
import TestSupport
import Testing
import Wire

@testable import Memberlist

@Suite(.scoped) struct SendTests {
    @Test func `a reliable message arrives byte for byte`() async throws {
        let (first, second) = try await Cluster.pair()
        let messages = second.messages
        for size in [1, 100, 1_300, 70_000, 1_000_000] {
            let payload = (0..<size).map { UInt8(truncatingIfNeeded: $0 &* 31) }
            let deliveries = try await first.send(payload, to: .everyoneElse)
            #expect(deliveries.map(\.recipient) == ["second"])
            #expect(deliveries.first?.failure == nil)
            #expect(deliveries.first?.path == .stream)
            let received = try await within {
                try await messages.first { _ in true }
            }
            #expect(received?.payload == payload)
            #expect(received?.path == .stream)
            #expect(received?.source == nil)
        }
    }

    @Test func `a best-effort message arrives and names its source`() async throws {
        let (first, second) = try await Cluster.pair()
        let messages = second.messages
        let deliveries = try await first.send([1, 2, 3], to: .named(["second"]), reliable: false)
        #expect(deliveries.first?.path == .packet)
        let received = try await within { try await messages.first { _ in true } }
        #expect(received?.payload == [1, 2, 3])
        #expect(received?.source == first.boundAddress)
    }

    @Test(.unlabelled)
    func `the largest best-effort message fits one packet and one byte more is refused`()
        async throws
    {
        let (first, second) = try await Cluster.pair()
        let messages = second.messages
        let fits = Array(repeating: UInt8(7), count: 1_394)
        await #expect(throws: SendError.payloadTooLarge(limit: 1_394)) {
            _ = try await first.send(fits + [7], to: .everyoneElse, reliable: false)
        }
        _ = try await first.send(fits, to: .everyoneElse, reliable: false)
        let received = try await within { try await messages.first { _ in true } }
        #expect(received?.payload.count == 1_394)
    }

    @Test func `a packet that cannot go out is not called sent, and its sender learns why`()
        async throws
    {
        let node = try await Cluster.node("node") { $0.profile.probeInterval = .zero }
        let endpoints = [
            "other-family": Endpoint(address: AddressBytes(ipv6High: 0, low: 1), port: 9),
            // The system forbids this to sockets that did not ask for broadcasts.
            "refused": Endpoint(address: AddressBytes(127, 255, 255, 255), port: 9),
        ]
        node.post { node in
            for (name, endpoint) in endpoints {
                let alive = Alive(incarnation: 1, node: MemberName(name), endpoint: endpoint)
                node.run(node.participant.receive(.alive(alive), from: endpoint, at: node.loop.now))
            }
        }
        try await node.waits { $0.members.count == 3 }
        let names = ["other-family", "refused", "node"]
        let deliveries = try await node.send([1], to: .named(names), reliable: false)
        #expect(deliveries.map(\.status) == [.failed, .failed, .sent])
        #expect(
            deliveries.map(\.failure) == [
                .unreachable(errno: EAFNOSUPPORT), .unreachable(errno: EACCES), nil,
            ]
        )
    }

    /// A program that has crashed counts as alive until the verdict.
    @Test(arguments: [true, false])
    func `a packet is credited to the latest member at its address`(hasLeft: Bool) async throws {
        let node = try await Cluster.node("node") { $0.profile.probeInterval = .zero }
        let messages = node.messages
        let endpoint = Endpoint(address: AddressBytes(127, 0, 0, 1), port: TestPort.next())
        for name in ["old", "new"] {
            node.post { node in
                let alive = Alive(incarnation: 1, node: MemberName(name), endpoint: endpoint)
                node.run(node.participant.receive(.alive(alive), from: endpoint, at: node.loop.now))
                node.dispatcher.deliver([1], from: endpoint, by: .packet)
                guard hasLeft else { return }
                let left = Dead(incarnation: 1, node: "old", from: "old")
                node.run(node.participant.receive(.dead(left), from: endpoint, at: node.loop.now))
            }
            let received = try await within { try await messages.first { _ in true } }
            #expect(received?.sender == name)
        }
    }

    @Test func `unknown and absent members are refused before anything is sent`() async throws {
        let (first, second) = try await Cluster.pair()
        let messages = second.messages
        await #expect(throws: SendError.unknownMembers(["nobody"])) {
            _ = try await first.send([1], to: .named(["second", "nobody"]))
        }
        let third = try await Cluster.node("third")
        try await third.joins(first, second)
        try await third.leave()
        await third.shutdown()
        try await first.waits { $0.member(named: "third")?.state == .left }
        await #expect(throws: SendError.membersNotAlive(["third"])) {
            _ = try await first.send([2], to: .named(["second", "third"]))
        }
        _ = try await first.send([3], to: .named(["second"]))
        let received = try await within { try await messages.first { _ in true } }
        #expect(received?.payload == [3])
    }

    @Test func `a node may name itself`() async throws {
        let node = try await Cluster.node("node")
        let messages = node.messages
        let deliveries = try await node.send([9], to: .named(["node"]))
        #expect(deliveries.map(\.path) == [.local])
        let received = try await within { try await messages.first { _ in true } }
        #expect(received?.payload == [9])
        #expect(received?.path == .local)
    }

    @Test func `nobody else is an empty list`() async throws {
        let node = try await Cluster.node("node")
        #expect(try await node.send([1], to: .everyoneElse) == [])
    }

    @Test func `one recipient that fails does not hide the others`() async throws {
        // Without probes no member is found dead, so the node tries all.
        let unprobed: (inout NodeSettings) -> Void = { $0.profile.probeInterval = .zero }
        let first = try await Cluster.node("first", unprobed)
        let second = try await Cluster.node("second", unprobed)
        let third = try await Cluster.node("third", unprobed)
        for other in [second, third] { _ = await other.join([first.boundAddress]) }
        try await first.waits { snapshot in
            ["second", "third"].allSatisfy { snapshot.member(named: $0)?.state == .alive }
        }
        await third.shutdown()
        let deliveries = try await first.send([1], to: .everyoneElse)
        #expect(deliveries.map(\.recipient) == ["second", "third"])
        #expect(deliveries.map(\.failure) == [nil, .connectionRefused])
    }

    @Test func `a thousand orders at once are all answered`() async throws {
        let (first, second) = try await Cluster.pair()
        let messages = second.messages
        let failures = try await within {
            try await withThrowingTaskGroup(of: Int.self) { group in
                for number in 0..<1_000 {
                    group.addTask {
                        let payload = [UInt8(truncatingIfNeeded: number)]
                        return try await first.send(payload, to: .everyoneElse)
                            .count { $0.failure != nil }
                    }
                }
                return try await group.reduce(0, +)
            }
        }
        #expect(failures == 0)
        // An answer says that the peer's system has the bytes; the node reads them a bit later.
        try await within {
            var count = 0
            for try await _ in messages {
                count += 1
                if count == 1_000 { break }
            }
        }
        let counters = try #require(await second.report()).counters
        #expect(counters.first { $0.name == "user-streams-received" }?.value == 1_000)
    }

    @Test func `a node that ends gives up what it is sending, and says so to each`() async throws {
        let (full, first, second) = try await Self.nodeBesideFullPeer()
        let (outcomes, continuation) = AsyncStream<[DeliveryFailure?]>.makeStream()
        // All are in the mailbox before the end is, so they are under way when it comes.
        for _ in 0..<100 {
            first.send(MessageRequest(to: .everyoneElse, payload: [1])) { result in
                continuation.yield(((try? result.get()) ?? []).map(\.failure))
            }
        }
        await first.shutdown()
        let told = try await within {
            var told: [[DeliveryFailure?]] = []
            for await outcome in outcomes {
                told.append(outcome)
                if told.count == 100 { break }
            }
            return told
        }
        #expect(told.count == 100)
        #expect(told.allSatisfy { $0 == [.stopped] })
        await second.shutdown()
        withExtendedLifetime(full) {}
    }

    /// A node, and a second one to which no stream of its gets through.
    private static func nodeBesideFullPeer() async throws -> (FullPeer, Node, Node) {
        let full = try FullPeer()
        let first = try await Cluster.node("first") { $0.profile.probeInterval = .zero }
        let second = try await Cluster.node("second") {
            $0.advertiseAddress = "127.0.0.1"
            $0.advertisePort = full.port
            $0.profile.probeInterval = .zero
        }
        _ = await second.join([first.boundAddress])
        try await first.waits { $0.member(named: "second")?.state == .alive }
        return (full, first, second)
    }

    @Test func `a lane that is full hinders streams to that peer, and no packet`() async throws {
        let (full, first, second) = try await Self.nodeBesideFullPeer()
        let outgoing = MessageRequest(to: .named(["second"]), payload: [1], timeout: .seconds(60))
        for _ in 0..<StreamSends.waitingLimitPerPeer + StreamSends.concurrentStreamsPerPeer {
            first.send(outgoing) { _ in }
        }
        await #expect(throws: SendError.overloaded) {
            _ = try await first.send([1], to: .named(["second"]))
        }
        let deliveries = try await first.send([1], to: .named(["second"]), reliable: false)
        #expect(deliveries.map(\.path) == [.packet])
        #expect(deliveries.map(\.failure) == [nil])
        await first.shutdown()
        await second.shutdown()
        withExtendedLifetime(full) {}
    }
}

/// How far a message is known to have come.
@Suite(.scoped) struct ConfirmedSendTests {
    @Test func `a member with lanes confirms, and a stock one cannot`() async throws {
        let (first, second) = try await LaneNodeTests.pair()
        let stock = try await Cluster.node("stock")
        _ = await stock.join([first.boundAddress])
        try await first.waits { $0.member(named: "stock")?.state == .alive }
        let messages = second.messages
        let deliveries = try await within {
            try await first.send(
                [1, 2, 3],
                to: .named(["second", "stock", "first"]),
                confirm: .delivered,
                timeout: .waitLimit
            )
        }
        #expect(deliveries.map(\.status) == [.delivered, .sent, .sent])
        #expect(deliveries.map(\.path) == [.lane, .stream, .local])
        #expect(deliveries.map(\.isConfirmable) == [true, false, false])
        #expect(deliveries[0].description.hasPrefix("delivered to second by lane, 3 bytes in "))
        // Who had subscribed has it by then.
        await second.shutdown()
        var received: [[UInt8]] = []
        for try await message in messages { received.append(message.payload) }
        #expect(received == [[1, 2, 3]])
    }

    @Test func `a packet is not confirmed`() async throws {
        let (first, _) = try await LaneNodeTests.pair()
        let deliveries = try await within {
            try await first.send(
                [1],
                to: .named(["second"]),
                reliable: false,
                confirm: .delivered,
                timeout: .waitLimit
            )
        }
        #expect(deliveries.map(\.status) == [.sent])
        #expect(deliveries.map(\.isConfirmable) == [false])
    }
}
