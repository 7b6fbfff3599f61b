// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayCluster
import HTTPServer
import MemberTraits
import Memberlist
import Messaging
import ServiceRouting
import Synchronization
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import GatewayTraffic

/// What the features of a node have in common.
@Suite(.scoped) struct FeatureTests {
    @Test func `the table of reserved tags has the names that their readers use`() {
        #expect(ReservedTag.node.rawValue == PingdTag.name)
        #expect(ReservedTag.services.rawValue == ServiceTag.name)
    }

    @Test func `every method between nodes has a feature that answers it`() async throws {
        let features = try #require(try await Station.start("web1").gateway.core.node)
        let wanted = PeerMethod.allCases.filter {
            $0 != .proxy || features.traffic.services.proxy != nil
        }
        #expect(Set(features.methods(reading: Router()).keys) == Set(wanted.map(\.rawValue)))
    }

    @Test func `a fan-out asks every member, and never more than its limit at once`() async {
        let open = Mutex((now: 0, most: 0))
        let answers = await FanOut.answers(of: 0..<100, atMost: 3) { number in
            open.withLock { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
            await Task.yield()
            open.withLock { $0.now -= 1 }
            return number * 2
        }
        #expect(answers.count == 100 && answers.allSatisfy { $1 == $0 * 2 })
        #expect(open.withLock { $0.most } <= 3)
    }
}
