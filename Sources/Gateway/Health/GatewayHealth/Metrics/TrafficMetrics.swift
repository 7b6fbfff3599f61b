// SPDX-License-Identifier: Apache-2.0

import Counting
import PrometheusText
import ServiceRouting

/// What `GET /metrics` says of the requests that this node has proxied.
extension TrafficSnapshot {
    private typealias Series = (labels: LabelText, tally: RequestTally)

    /// Each is one of `ResponseTimes.bounds`.
    private static let bounds = BucketBounds([
        0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30,
    ])

    /// The sites with series, the busiest first.
    private static let siteLimit: Int = 500
    private static let results: [(RequestEnd, LabelText)] =
        RequestEnd.allCases.map { ($0, LabelText([("result", $0.rawValue)])) }
    private static let statuses: [LabelText] =
        RequestTally.statusClasses.map { LabelText([("status", $0)]) }

    func write(to writer: inout ExpositionWriter) {
        var services: [Series] = []
        var instances: [Series] = []
        // Sorting the keys alone moves no tallies, which are large.
        for key in table.tallies.keys.sorted() {
            guard let tally = table.tallies[key] else { continue }
            let series: Series = (Self.labels(key), tally)
            if key.instance == nil { services.append(series) } else { instances.append(series) }
        }
        Self.write(services, "pingd_service", "Requests and connections to each service", &writer)
        Self.write(instances, "pingd_instance", "Attempts at each instance", &writer)
        writeSites(to: &writer)
        let help: String = "Times that an instance went from healthy to failing in the last 10 min."
        writer.begin(.gauge("pingd_instance_flaps", help))
        for (key, entry) in flaps.entries.sorted(by: { $0.key < $1.key }) {
            writer.sample(UInt64(entry.failures.count), Self.labels(key))
        }
    }

    private func writeSites(to writer: inout ExpositionWriter) {
        let busiest: [(key: SiteKey, requests: Int)] = sites.map { ($0, $1.total.requests) }
            .filter { $0.1 > 0 }.sorted { ($1.1, $0.0) < ($0.1, $1.0) }
        var all: [Series] = []
        writer.begin(.counter("pingd_site_requests", "Requests to each site, by their result."))
        for (key, _) in busiest.prefix(Self.siteLimit) {
            guard let tally = sites[key], case let total = tally.total else { continue }
            let labels = LabelText([("service", key.service.text), ("site", key.place)])
            all.append((labels, tally))
            for (end, result) in Self.results {
                writer.sample(UInt64(total[end]), result, labels)
            }
        }
        Self.writeTimes(all, "pingd_site", "Requests to each site", &writer)
    }

    /// Prometheus keeps the label `instance` for the target of a scrape.
    private static func labels(_ key: TrafficKey) -> LabelText {
        guard let instance = key.instance else { return LabelText([("service", key.service.text)]) }
        let id: String = instance.id?.text ?? ""
        return LabelText([("id", id), ("member", instance.member), ("service", key.service.text)])
    }

    private static func write(
        _ all: [Series],
        _ prefix: String,
        _ subject: String,
        _ writer: inout ExpositionWriter
    ) {
        writer.begin(.counter("\(prefix)_requests", "\(subject), by class of status."))
        for (labels, tally) in all {
            for (index, status) in statuses.enumerated()
            where tally.byStatus[index] > 0 {
                writer.sample(UInt64(tally.byStatus[index]), labels, status)
            }
        }
        writer.begin(.counter("\(prefix)_errors", "\(subject) that failed."))
        for (labels, tally) in all {
            writer.sample(UInt64(tally.total.failures), labels)
        }
        writeTimes(all, prefix, subject, &writer)
    }

    private static func writeTimes(
        _ all: [Series],
        _ prefix: String,
        _ subject: String,
        _ writer: inout ExpositionWriter
    ) {
        let help: String = "\(subject), by the time until the response began."
        writer.begin(MetricDescription("\(prefix)_response_seconds", .histogram, help))
        for (labels, tally) in all {
            var buckets: [UInt64] = HistogramCounts(bounds).buckets
            for (count, bound) in zip(tally.total.times.counts, ResponseTimes.bounds)
            where count > 0 {
                buckets[bounds.values.count { $0 < Double(bound) / 1e6 }] += UInt64(count)
            }
            if let histogram = HistogramCounts(bounds, buckets: buckets, sum: tally.seconds) {
                writer.sample(histogram, labels)
            }
        }
    }
}
