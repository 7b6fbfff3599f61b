// SPDX-License-Identifier: Apache-2.0

import Messaging
import TestSupport
import Testing

@testable import MessageBuffers

/// Which messages that have come together share their bytes.
@Suite(.scoped) struct SegmentTests {
    private static let ping = #"{"key":"ping","value":1}"#

    private func messages(_ texts: [String], countedBytes: Int = 100) -> [InboxMessage] {
        var payloads = Payloads()
        for text in texts { payloads.append { $0 += text.utf8 } }
        let all = InboxMessage.all(
            payloads,
            decodedAs: PingPongMessage.all(in: payloads),
            .init(receivedAtUnixMilliseconds: 1, sender: "a", carrier: .lane, topic: nil),
            countedBytes: countedBytes
        )
        #expect(all.map(\.payload) == texts.map { Array($0.utf8) })
        #expect(all.map(\.isPing) == texts.map { $0 == Self.ping })
        return all
    }

    @Test func `messages that are dropped in their order share one segment`() {
        #expect(messages(["one", "", "three"]).map(\.keptBytes) == [8, 8, 8])
    }

    @Test func `a ping keeps no other message in memory`() {
        #expect(messages(["one", Self.ping]).map(\.keptBytes) == [3, Self.ping.utf8.count])
    }

    @Test func `a message keeps none that the log of events does not count`() {
        #expect(messages(["one", "eleven more"], countedBytes: 10).map(\.keptBytes) == [3, 11])
    }

    @Test func `an inbox keeps at most one segment beyond its limit`() {
        var limits = InboxLimits()
        limits.bytes = 10_000
        var inbox = Inbox(limits: limits, first: 1)
        for batch in 0..<20 {
            let texts = (0..<30).map { "\(batch):" + String(repeating: "x", count: 60 + $0) }
            for message in messages(texts) { inbox.append(message) }
        }
        let kept = inbox.page(after: nil, limit: 1_000, payloadBytes: 1_000_000).entries.map(
            \.message
        )
        let segments = Dictionary(grouping: kept) { $0.payload.prefix(2) }.map(\.value[0].keptBytes)
        #expect(segments.count > 1 && segments.dropFirst().reduce(0, +) <= limits.bytes)
    }
}
