// SPDX-License-Identifier: Apache-2.0

import Counting
import PrometheusText
import ServiceRouting

/// What `GET /metrics` says of the requests that this node has proxied.
extension TrafficSnapshot {
    private typealias Series = (labels: [(String, String)], tally: RequestTally)

    /// Each is one of `ResponseTimes.bounds`.
    private static let bounds = BucketBounds([
        0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30,
    ])

    func write(to writer: inout ExpositionWriter) {
        var services: [Series] = []
        var instances: [Series] = []
        for (key, tally) in table.tallies.sorted(by: { $0.key < $1.key }) {
            let series: Series = (Self.labels(key), tally)
            if key.instance == nil { services.append(series) } else { instances.append(series) }
        }
        Self.write(services, "pingd_service", "Requests and connections to each service", &writer)
        Self.write(instances, "pingd_instance", "Attempts at each instance", &writer)
        let help: String = "Times that an instance went from healthy to failing in the last 10 min."
        writer.begin(.gauge("pingd_instance_flaps", help))
        for (key, entry) in flaps.entries.sorted(by: { $0.key < $1.key }) {
            writer.sample(UInt64(entry.failures.count), LabelText(Self.labels(key)))
        }
    }

    /// Prometheus keeps the label `instance` for the target of a scrape.
    private static func labels(_ key: TrafficKey) -> [(String, String)] {
        guard let instance = key.instance else { return [("service", key.service.text)] }
        let id: String = instance.id?.text ?? ""
        return [("service", key.service.text), ("member", instance.member), ("id", id)]
    }

    private static func write(
        _ all: [Series],
        _ prefix: String,
        _ subject: String,
        _ writer: inout ExpositionWriter
    ) {
        writer.begin(.counter("\(prefix)_requests", "\(subject), by class of status."))
        for (labels, tally) in all {
            for (index, name) in RequestTally.statusClasses.enumerated()
            where tally.byStatus[index] > 0 {
                writer.sample(UInt64(tally.byStatus[index]), LabelText(labels + [("status", name)]))
            }
        }
        writer.begin(.counter("\(prefix)_errors", "\(subject) that failed."))
        for (labels, tally) in all {
            writer.sample(UInt64(tally.total.failures), LabelText(labels))
        }
        let help: String = "\(subject), by the time until the response began."
        writer.begin(MetricDescription("\(prefix)_response_seconds", .histogram, help))
        for (labels, tally) in all {
            var buckets: [UInt64] = HistogramCounts(bounds).buckets
            for (count, bound) in zip(tally.total.times.counts, ResponseTimes.bounds) {
                buckets[bounds.values.count { $0 < Double(bound) / 1e6 }] += UInt64(count)
            }
            if let histogram = HistogramCounts(bounds, buckets: buckets, sum: tally.seconds) {
                writer.sample(histogram, LabelText(labels))
            }
        }
    }
}
