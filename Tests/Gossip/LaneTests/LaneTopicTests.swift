// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Messaging

/// Topics on one connection; `LaneChaosTests` has them across broken connections and restarts.
@Suite(.scoped) struct LaneTopicTests {
    private func topics(_ events: [LaneEvent]) -> [String?] {
        events.flatMap(\.messages).map(\.topic)
    }

    @Test func `a topic is written when it changes, and not for a withdrawn message`() throws {
        let pair = LanePair(sealed: false)
        pair.settle()
        _ = try pair.a.lane.send([1], topic: "ab")
        _ = try pair.a.lane.send([2], topic: "ab")
        let withdrawn = try pair.a.lane.send([3], topic: "c")
        _ = try pair.a.lane.send([4])
        let isWithdrawn = pair.a.lane.withdraw(withdrawn)
        #expect(isWithdrawn)
        pair.dialler.write(.max, at: pair.now)
        let frames: [[UInt8]] = [
            [0x90, 0, 0, 2, 0x61, 0x62],
            [0x10, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 1, 1],
            [0x10, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 2, 2],
            [0x1F, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 3],
            [0x90, 0, 0, 0],
            [0x10, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 4, 4],
        ]
        #expect(Array(pair.dialler.wire.dropFirst(4)) == frames.flatMap { $0 })
        pair.settle()
        #expect(topics(pair.takeEvents().b) == ["ab", "ab", nil])
    }

    @Test func `the largest messages with the longest topics fit the smallest window`() throws {
        var settings = LaneSettings()
        settings.grants = LaneLimits.least
        let pair = LanePair(sealed: true, settings: settings)
        let names = ["a", "b", "c"].map { String(repeating: $0, count: TopicName.byteLimit) }
        let payload = [UInt8](repeating: 7, count: LaneLimits.messageBytes)
        for name in names { _ = try pair.a.lane.send(payload, topic: name) }
        pair.settle()
        #expect(topics(pair.takeEvents().b) == names)
        pair.a.lane.checkInvariants()
    }
}
