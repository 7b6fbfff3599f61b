// SPDX-License-Identifier: Apache-2.0

import Counting
import TestSupport
import Testing

@Suite(.scoped) struct ReadingsTests {
    private struct Queue {
        var added = 7
        var length = 2
        var failures: [String: Int] = ["full": 1, "closed": 3]
    }

    private static let metrics: [Metric<Queue>] = [
        .counter("queued_jobs", "Jobs added.") { $0.added },
        .gauge(
            "depth",
            "Jobs now.",
            by: "of",
            series: [.init("a", named: "queued-jobs", \.length)]
        ),
        .counter("failures", "Failures.", by: "reason", prefix: "failed-") { $0.failures },
    ]

    private func samples(_ readings: Readings) -> [[String]] {
        readings.declarations.map { metric in
            readings.samples(of: metric).map { "\($0.labels.joined())=\($0.value)" }
        }
    }

    @Test func `a counter and a gauge with the same name keep their own numbers`() {
        let readings = Readings(Self.metrics, of: Queue())
        #expect(readings.counters == ["queued-jobs": 7, "failed-full": 1, "failed-closed": 3])
        #expect(readings.gauges == ["queued-jobs": 2])
        #expect(samples(readings) == [["=7"], ["a=2"], ["closed=3", "full=1"]])
    }

    @Test func `the metrics of a missing part are declared, and have no numbers`() {
        #expect(samples(Readings(Self.metrics, of: nil)) == [[], [], []])
    }

    @Test func `a negative number reads as zero`() {
        #expect(Readings(Self.metrics, of: Queue(length: -1)).gauges == ["queued-jobs": 0])
    }
}
