// SPDX-License-Identifier: Apache-2.0

import Counting
import PrometheusText
import ServiceRouting

/// What `GET /metrics` says of the requests that this node has proxied.
extension TrafficSnapshot {
    private typealias Series = (labels: LabelText, tally: RequestTally)

    /// What several families count: the start of their names and help texts, and their labels.
    private struct Subject {
        let prefix: String
        let words: String
        let labels: [String]

        static let site = Self(
            prefix: "pingd_site",
            words: "requests to each site",
            labels: ["service", "site"]
        )
        static let service = Self(
            prefix: "pingd_service",
            words: "requests and connections to each service",
            labels: ["service"]
        )
        static let instance = Self(
            prefix: "pingd_instance",
            words: "attempts at each instance",
            labels: ["id", "member", "service"]
        )
    }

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
        Self.write(services, .service, &writer)
        Self.write(instances, .instance, &writer)
        writeSites(to: &writer)
        let help: String = "Times that an instance went from healthy to failing in the last 10 min."
        writer.begin(.gauge("pingd_instance_flaps", help).by(Subject.instance.labels))
        for (key, entry) in flaps.entries.sorted(by: { $0.key < $1.key }) {
            writer.sample(UInt64(entry.failures.count), Self.labels(key))
        }
    }

    private func writeSites(to writer: inout ExpositionWriter) {
        let busiest: [(key: SiteKey, requests: Int)] = sites.map { ($0, $1.total.requests) }
            .filter { $0.1 > 0 }.sorted { ($1.1, $0.0) < ($0.1, $1.0) }
        var all: [Series] = []
        let help: String = "Requests to each of the 500 busiest sites."
        writer.begin(.counter("pingd_site_requests", help).by(Subject.site.labels + ["result"]))
        for (key, _) in busiest.prefix(Self.siteLimit) {
            guard let tally = sites[key], case let total = tally.total else { continue }
            let labels = LabelText([("service", key.service.text), ("site", key.place)])
            all.append((labels, tally))
            for (end, result) in Self.results {
                writer.sample(UInt64(total[end]), result, labels)
            }
        }
        Self.writeTimes(all, .site, &writer)
    }

    /// Prometheus keeps the label `instance` for the target of a scrape.
    private static func labels(_ key: TrafficKey) -> LabelText {
        guard let instance = key.instance else { return LabelText([("service", key.service.text)]) }
        let id: String = instance.id?.text ?? ""
        return LabelText([("id", id), ("member", instance.member), ("service", key.service.text)])
    }

    private static func write(_ all: [Series], _ subject: Subject, _ writer: inout ExpositionWriter)
    {
        let help: String = "All \(subject.words). The status is 1xx to 5xx, or none."
        writer.begin(.counter("\(subject.prefix)_requests", help).by(subject.labels + ["status"]))
        for (labels, tally) in all {
            for (index, status) in statuses.enumerated()
            where tally.byStatus[index] > 0 {
                writer.sample(UInt64(tally.byStatus[index]), labels, status)
            }
        }
        writer.begin(
            .counter("\(subject.prefix)_errors", "Failed \(subject.words).").by(subject.labels)
        )
        for (labels, tally) in all {
            writer.sample(UInt64(tally.total.failures), labels)
        }
        writeTimes(all, subject, &writer)
    }

    private static func writeTimes(
        _ all: [Series],
        _ subject: Subject,
        _ writer: inout ExpositionWriter
    ) {
        let help: String = "Latency of \(subject.words), until the response begins."
        let name: String = "\(subject.prefix)_response_seconds"
        writer.begin(MetricDescription(name, .histogram, help).by(subject.labels))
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
