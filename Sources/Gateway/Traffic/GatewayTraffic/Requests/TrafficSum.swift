// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import ServiceRouting

/// Adds the members' reports up, for `GET /traffic` and `GET /status`.
///
/// Percentiles come from the summed buckets.
struct TrafficSum {
    private struct Site {
        var statistics = RequestStatistics()
        var gateways: [String] = []
        var inMaintenance: [String] = []
    }

    /// Rows from which no further report is added.
    private static let rowLimit: Int = 10_000
    /// Sites in the answer of `GET /status`.
    private static let statusSites: Int = 20

    private var rows: [TrafficKey: RequestStatistics] = [:]
    private var sites: [SiteKey: Site] = [:]
    private var failures: [TrafficBody.Failure] = []
    private var gateways: [String] = []
    private var notKnown: [String] = []
    private var sitesNotKnown: [String] = []

    /// `report` is `nil` if the member has given none.
    mutating func add(_ report: TrafficReport?, of name: String) {
        guard let report, rows.count + sites.count < Self.rowLimit else {
            return notKnown.append(name)
        }
        if !report.isComplete { notKnown.append(name) }
        if !report.statistics.isEmpty { gateways.append(name) }
        if !report.hasAllSites { sitesNotKnown.append(name) }
        for (key, row) in report.statistics { rows[key, default: RequestStatistics()].include(row) }
        for (key, site) in report.sites {
            sites[key, default: Site()].statistics.include(site.statistics)
            sites[key]?.gateways.append(name)
            if site.isInMaintenance { sites[key]?.inMaintenance.append(name) }
        }
        for var failure in report.failures {
            failure.gateway = name
            failures.append(failure)
        }
    }

    var body: TrafficBody {
        let all = rows.sorted { $0.key < $1.key }.map(Self.row)
        var body = TrafficBody(
            services: all.filter { $0.member == nil },
            instances: all.filter { $0.member != nil },
            gateways: gateways.sorted(),
            notKnown: notKnown.sorted()
        )
        body.sites = sites.sorted { $0.key < $1.key }.map(Self.site)
        body.sitesNotKnown = sitesNotKnown.sorted()
        body.failures = TrafficReport.latest(of: failures)
        return body
    }

    /// The figures of the worst sites; `nil` if the cluster is known to have no site.
    var worstSites: StatusBody.Traffic? {
        let unknown: [String] = Set(notKnown + sitesNotKnown).sorted()
        guard !sites.isEmpty || !unknown.isEmpty else { return nil }
        let worst = sites.map { (key: $0, site: $1, rank: $1.statistics.rank) }
            .sorted { $0.rank != $1.rank ? $0.rank > $1.rank : $0.key < $1.key }
        return StatusBody.Traffic(
            sites: worst.prefix(Self.statusSites).map { Self.site($0.key, $0.site) },
            omitted: max(0, worst.count - Self.statusSites),
            notKnown: unknown
        )
    }

    /// The sites and instances at which nearly nothing has succeeded.
    var unsuccessful: [UnsuccessfulRequests] {
        let open = sites.filter { $1.inMaintenance.isEmpty }.sorted { $0.key < $1.key }
        let ofSites: [UnsuccessfulRequests] = open.compactMap { key, site in
            UnsuccessfulRequests(site.statistics, at: .site(key.place), of: key.service)
        }
        let named = Set<String>(ofSites.map(\.service))
        let others = rows.filter { !named.contains($0.key.service.text) }.sorted { $0.key < $1.key }
        return ofSites
            + others.compactMap { key, statistics in
                key.instance.flatMap {
                    UnsuccessfulRequests(statistics, at: .instance($0.label), of: key.service)
                }
            }
    }

    private static func site(_ key: SiteKey, _ site: Site) -> TrafficBody.Site {
        TrafficBody.Site(
            site: key.place,
            gateways: site.gateways.sorted(),
            inMaintenance: site.inMaintenance.sorted(),
            figures: row(TrafficKey(key.service), site.statistics)
        )
    }

    private static func row(_ key: TrafficKey, _ statistics: RequestStatistics) -> TrafficBody.Row {
        var row = TrafficBody.Row(
            service: key.service.text,
            requests: statistics.requests,
            errors: statistics.failures,
            perSecond: statistics.perSecond
        )
        row.member = key.instance?.member
        row.id = key.instance?.id?.text
        row.refused = statistics.refused
        row.redirected = statistics.redirected
        row.abandoned = statistics.abandoned
        row.p50Ms = statistics.times.percentile(50)
        row.p99Ms = statistics.times.percentile(99)
        return row
    }
}

extension RequestStatistics {
    /// Higher for a worse site: by its share of failures, then of 4xx, then by its latency.
    ///
    /// Shares are of ten more requests than there were, so that one stray 404 is not the worst.
    fileprivate var rank: (Int, Int, Double, Int) {
        let all: Int = requests + 10
        return (
            100 * (failures + abandoned) / all, 10 * refused / all, times.percentile(99) ?? 0,
            requests
        )
    }
}

extension UnsuccessfulRequests {
    /// `nil` unless many requests of several addresses have hardly had a success.
    ///
    /// A redirect counts neither way: it may be all that a site is for.
    fileprivate init?(_ counted: RequestStatistics, at place: Place, of service: ServiceName) {
        let requests: Int = counted.requests - counted.redirected
        guard requests >= 20, counted[.successful] * 20 <= requests,
            counted.addressBits.nonzeroBitCount >= 3
        else { return nil }
        self.init(place, of: service.text, successful: counted[.successful], requests: requests)
    }
}
