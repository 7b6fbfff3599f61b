// SPDX-License-Identifier: Apache-2.0

import Counting

/// The counters of a node's calls.
struct CallCounts {
    /// Calls by this node.
    var made: UInt64 = 0
    /// Calls of this node's methods.
    var taken: UInt64 = 0
    private var failed: [String: UInt64]

    init() {
        failed = Dictionary(uniqueKeysWithValues: CallFailure.codes.map { ($0, 0) })
    }

    mutating func fail(_ failure: CallFailure) { failed[failure.code, default: 0] += 1 }

    static let metrics: [Metric<Self>] = [
        .counter(
            "calls",
            "Calls made by this node or by others.",
            by: "by",
            series: [
                .init("self", named: "calls-made") { $0.made },
                .init("others", named: "calls-taken") { $0.taken },
            ]
        ),
        .counter(
            "calls_failed",
            "Calls of this node that failed.",
            by: "reason",
            prefix: "calls-failed-"
        ) { $0.failed },
    ]
}
