// SPDX-License-Identifier: Apache-2.0

import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Members behind a TCP forwarder, which accepts connections even if its member does not.
@Suite(.scoped, .unlabelled) struct ForwarderTests {
    /// Two nodes whose only lanes are those of messages; the forwarder has lost the second one.
    private static func pair(hadLane: Bool) async throws -> (Node, Node, StreamProxy) {
        let (first, second, proxy) = try await LaneBreakTests.pair { $0.detectsCrashes = false }
        if hadLane { _ = try await first.send([0], to: .everyoneElse, confirm: .delivered) }
        proxy.hangUp(on: .everything)
        return (first, second, proxy)
    }

    @Test(arguments: [false, true])
    func `messages and calls wait while a forwarder hangs up`(hadLane: Bool) async throws {
        let (first, second, proxy) = try await Self.pair(hadLane: hadLane)
        let messages = second.messages
        try second.serve("same") { try await $0.body.collect(upTo: 1) }
        try await first.waits(for: "lanes-open") { $0 == 0 }
        let outcomes = LaneBreakTests.send(1..<4, from: first)
        async let reply = first.call("same", of: "second", body: [7], timeout: .waitLimit)
        try await first.waits(for: "lane-ended-not-understood") { $0 >= 4 }
        proxy.hangUp(on: nil)
        try await LaneBreakTests.expect(1..<4, outcomes, messages)
        #expect(try await reply == [7])
    }

    @Test func `a member that has had a lane keeps it, although it answers pings`() async throws {
        let (first, second, proxy) = try await Self.pair(hadLane: true)
        let messages = second.messages
        try await first.waits(for: "lanes-open") { $0 == 0 }
        proxy.hangUp(on: .lanes)
        let outcomes = LaneBreakTests.send(1..<2, from: first)
        try await first.waits(for: "lane-ended-not-understood") { $0 >= 4 }
        proxy.hangUp(on: nil)
        try await LaneBreakTests.expect(1..<2, outcomes, messages)
    }

    @Test func `a member that answers pings and never a lane gets streams`() async throws {
        let (first, second, proxy) = try await Self.pair(hadLane: false)
        let messages = second.messages
        proxy.hangUp(on: .lanes)
        let deliveries = try await first.send([1], to: .everyoneElse, timeout: .waitLimit)
        #expect(deliveries.map(\.path) == [.stream])
        #expect(try await within { try await messages.first { _ in true } }?.payload == [1])
    }

    @Test func `what waits for a member that leaves fails, and is not given to its forwarder`()
        async throws
    {
        let (first, second, _) = try await Self.pair(hadLane: false)
        var outcomes = LaneBreakTests.send(1..<2, from: first).makeAsyncIterator()
        async let batch = first.send(
            batch: [BatchMessage([2], to: .named(["second"]))],
            confirm: .delivered,
            timeout: .waitLimit
        )
        try await eventually("both to wait") { () async in
            await withCheckedContinuation { continuation in
                first.threads.ask {
                    $0.lanes.copiesUnderWay
                } then: {
                    continuation.resume(returning: $0.reduce(0, +) == 2)
                }
            }
        }
        try await second.leave()
        #expect(await outcomes.next()?.map(\.status) == [.failed])
        #expect(try await batch.failed == 1)
    }
}
