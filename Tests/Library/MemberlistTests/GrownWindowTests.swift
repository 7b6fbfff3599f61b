// SPDX-License-Identifier: Apache-2.0

import TestNodes
import TestSupport
import Testing

@testable import Memberlist
@testable import Messaging

/// What arrives ahead of a reader whose window has grown.
@Suite(.scoped) struct GrownWindowTests {
    @Test(arguments: [false, true])
    func `the rest of a reply waits within the budget, and outlives its sender`(cancels: Bool)
        async throws
    {
        let (first, second) = try await LaneNodeTests.pair { $0.detectsCrashes = false }
        let body = (0..<2_000_000).map { UInt8($0 % 251) }
        try second.serve("get") { _ in body }
        let (events, continuation) = AsyncStream<CallEvent>.makeStream()
        let handle = first.call(OutgoingCall("second", "get", body: [], timeout: nil)) {
            continuation.yield($0)
        }
        var received: [UInt8] = []
        var isGrown = false
        reading: for await event in events {
            switch event {
            case .reply(_, let bytes, _): received = bytes
            case .body(let bytes, let isLast):
                received += bytes
                if isLast { break reading }
                guard !exchange(&isGrown, with: true) else {
                    handle.perform(.consume(bytes.count))
                    continue
                }
                try await growWindow(at: first, consuming: bytes.count)
                await second.shutdown()
                try await first.waits(for: "lane-window-bytes") { $0 > 1_500_000 }
                guard cancels else { continue }
                handle.perform(.cancel(.cancelled))
                break reading
            default: break reading
            }
        }
        #expect(cancels || received == body)
        try await first.waits(for: "lane-window-bytes") { $0 == 0 }
    }

    /// Lets the only body look fast and far, and waits until all of it has arrived.
    private func growWindow(at node: Node, consuming bytes: Int) async throws {
        node.threads.ask { node in
            guard let peer = node.lanes.peers.values.first else { return }
            peer.lane.roundTrip = .seconds(1)
            peer.lane.ours[1]?.receiving.window.notePassed(
                2 << 20,
                roundTrip: .seconds(1),
                at: node.lanes.now
            )
            peer.calls[.ours(1)]?.perform(.consume(bytes))
        } then: { _ in
        }
        try await eventually("the whole reply") { () async in
            await withCheckedContinuation { continuation in
                node.threads.ask {
                    $0.lanes.peers.values.allSatisfy(\.calls.isEmpty)
                } then: {
                    continuation.resume(returning: !$0.contains(false))
                }
            }
        }
    }
}
