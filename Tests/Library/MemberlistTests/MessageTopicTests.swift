// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Messages with topics between real nodes.
@Suite(.scoped) struct MessageTopicTests {
    private static func topics(
        _ count: Int,
        of messages: Subscription<ReceivedMessage>
    ) async throws -> [MessageTopic?] {
        try await within {
            try await messages.prefix(count).reduce(into: []) { $0.append($1.topic) }
        }
    }

    @Test func `a member with lanes and the node itself get the topic, a stock one the payload`()
        async throws
    {
        let (first, second) = try await LaneNodeTests.pair()
        let stock = try await Cluster.node("stock")
        try await stock.joins(first)
        let inboxes = [first.messages, second.messages, stock.messages]
        let all = Recipients.named(["first", "second", "stock"])
        _ = try await first.send([1], to: all, topic: "a", confirm: .delivered, timeout: .waitLimit)
        var packet = BatchMessage([4], to: all, reliable: false)
        packet.topic = "c"
        let batch = [BatchMessage([2], to: all, topic: "b"), BatchMessage([3], to: all), packet]
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(result.sent == 9)
        #expect(try await Self.topics(4, of: inboxes[0]) == ["a", "b", nil, "c"])
        #expect(try await Self.topics(4, of: inboxes[1]) == ["a", "b", nil, "c"])
        #expect(try await Self.topics(4, of: inboxes[2]) == [nil, nil, nil, nil])
    }

    @Test func `a reader of values skips other topics`() async throws {
        let (first, second) = try await LaneNodeTests.pair()
        let jobs = second.messages(of: [Int].self, topic: "jobs")
        try await first.send(json: [1], to: .everyoneElse, topic: "mail")
        try await first.send(json: [2], to: .everyoneElse)
        try await first.send(json: [3], to: .everyoneElse, topic: "jobs")
        #expect(try await within { try await jobs.first { _ in true } } == [3])
    }

    @Test func `a topic that no lane can carry is not dropped`() async throws {
        let first = try await LaneNodeTests.node("first")
        let plain = try await Cluster.node("plain")
        try await plain.joins(first)
        let single = try await plain.send([1], to: .everyoneElse, topic: "a")
        let batch = try await plain.send(batch: [BatchMessage([1], to: .everyoneElse, topic: "a")])
        let copies = single + batch.incomplete.map(\.delivery)
        #expect(copies.map(\.failure) == [.noLane, .noLane])
        #expect(copies.allSatisfy { $0.description.hasSuffix("its topic needs a lane") })
        await #expect(throws: SendError.payloadTooLarge(limit: 1 << 20)) {
            let payload = [UInt8](repeating: 0, count: 1 << 20 + 1)
            _ = try await first.send(payload, to: .everyoneElse, topic: "a")
        }
        #expect(MessageTopic(name: "a b") == nil)
    }
}
