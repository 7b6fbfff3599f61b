// SPDX-License-Identifier: Apache-2.0

import Messaging
import Synchronization
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Memberlist

/// What a node tells of itself every 10 s, for charts.
@Suite(.scoped) struct ActivityTests {
    @Test func `an activity has the round trips since the last one, and all that was sent`()
        async throws
    {
        let heard = Mutex<[NodeActivity]>([])
        let delegate = TestDelegate(activities: { activity in heard.withLock { $0.append(activity) }
        })
        let first = try await Cluster.node("first", delegate: delegate)
        let second = try await Cluster.node("second")
        try await second.joins(first)
        let probes = first.probes
        try await within {
            for try await _ in probes { return }
        }
        _ = try await first.send([1], to: .named(["second"]))
        for _ in 0..<2 {
            await withCheckedContinuation { continuation in
                first.post { node in
                    node.lanes.collectStatistics { node in
                        node.publishActivity()
                        continuation.resume()
                    }
                }
            }
        }
        await first.shutdown()
        await second.shutdown()
        let activities = heard.withLock { $0 }
        #expect(activities.count == 2)
        #expect(activities.first?.roundTrips.isEmpty == false)
        #expect(activities.first?.messagesSent == 1)
        #expect(activities.first?.losses == 0)
        #expect(activities.last?.messagesSent == 1)
    }

    @Test func `a failed stream and a packet of another cluster are no loss`() {
        var counters = NodeCounters()
        for reason in [
            "stream-dial-failed", "message-timed-out", "accept-failed", "packet-label-mismatch",
            "packet-socket-error", "packet-quarantined",
        ] {
            counters.drop(reason)
        }
        #expect(counters.losses == 0)
        for reason in ["packet-malformed", "packet-no-key-fits", "send-buffer-full"] {
            counters.drop(reason)
        }
        #expect(counters.losses == 3)
    }

    @Test func `a node that has left blames no member for refusing its lane`() async throws {
        let node = try await Cluster.node("first", delegate: TestDelegate())
        node.post { $0.links.laneFailed(to: "before", .refused(.wrongName)) }
        try await node.leave()
        node.post { $0.links.laneFailed(to: "after", .refused(.wrongName)) }
        #expect(await node.report()?.links.keys.sorted() == ["before"])
    }
}
