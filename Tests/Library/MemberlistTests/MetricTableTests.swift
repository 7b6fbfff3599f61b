// SPDX-License-Identifier: Apache-2.0

import Counting
import Membership
import TestSupport
import Testing

@testable import Memberlist

/// Whatever a node counts has a row in a table of metrics.
@Suite(.scoped) struct MetricTableTests {
    @Test(arguments: NodeCounters.Name.allCases)
    func `each counter of the node is reported under one name`(name: NodeCounters.Name) {
        var counters = NodeCounters()
        counters[name] += 1
        #expect(Readings(NodeCounters.metrics, of: counters).counters.count { $0.value > 0 } == 1)
    }

    @Test func `the participant has as many counters as are reported`() {
        let statistics = MembershipStatistics()
        let fields = Mirror(reflecting: statistics).children.count { $0.value is Int }
        let reported = Readings(MembershipStatistics.metrics, of: statistics).counters.count
        #expect(fields == reported + statistics.drops.count)
    }
}
