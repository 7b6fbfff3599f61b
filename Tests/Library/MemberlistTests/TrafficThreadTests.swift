// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Reactor
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

@Suite(.scoped) struct TrafficThreadTests {
    private static let names = ["web1", "web2", "web3"]

    private func cluster() async throws -> (hub: Node, others: [Node]) {
        let hub = try await Node.forTest("hub") { $0.lanes = true }
        var others: [Node] = []
        for name in Self.names {
            others.append(try await Node.forTest(name) { $0.lanes = true })
            _ = await others.last?.join([hub.boundAddress])
        }
        try await hub.waits { $0.members.count == 4 }
        #expect(Set(Self.names.map(hub.threads.index)).count > 1)
        return (hub, others)
    }

    @Test func `a traffic thread that is stuck delays neither probes nor other members`()
        async throws
    {
        let (hub, others) = try await cluster()
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        hub.threads.remote(of: "web1").post { _ in gate.wait() }
        _ = try await others[0].ping("hub", timeout: .waitLimit)
        _ = try await hub.ping("web1", timeout: .waitLimit)
        let free = try #require(
            Self.names.first { hub.threads.index(of: $0) != hub.threads.index(of: "web1") }
        )
        #expect(try await hub.call("echo", of: free, body: [1], timeout: .waitLimit) == [1])
    }

    @Test func `results of several threads come in the order of the recipients`() async throws {
        let (hub, _) = try await cluster()
        let names = ["web3", "hub", "web1", "web2"]
        let deliveries = try await hub.send(
            [1],
            to: .named(names),
            confirm: .delivered,
            timeout: .waitLimit
        )
        #expect(deliveries.map(\.recipient) == names)
        #expect(deliveries.map(\.status) == [.delivered, .sent, .delivered, .delivered])
    }

    @Test func `a batch over several threads reaches each member in order, and is counted once`()
        async throws
    {
        let (hub, others) = try await cluster()
        let subscriptions = others.map(\.messages)
        let batch = (0..<200).map { BatchMessage([UInt8($0)], to: .everyoneElse) }
        let result = try await hub.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(result.delivered == 600 && result.incomplete == [])
        for subscription in subscriptions {
            var payloads: [[UInt8]] = []
            for try await message in subscription.prefix(200) { payloads.append(message.payload) }
            #expect(payloads == batch.map(\.payload))
        }
        for _ in 0..<2 {
            #expect(await hub.report()?.counters.first { $0.name == "messages-sent" }?.value == 600)
        }
    }
}
