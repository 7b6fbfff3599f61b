// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import ServiceRouting

/// One node's requests of the last minute: the reply of `pingd.traffic`
/// (docs/internals/lane-protocol.md §8).
struct TrafficReport: Equatable, Sendable {
    struct Site: Equatable, Sendable {
        var statistics = RequestStatistics()
        var isInMaintenance: Bool = false
    }

    /// Sites in one report, the busiest first, so that it fits the limit of a reply.
    static let siteLimit: Int = 500
    /// Failures in one report, and those of one service.
    static let failureLimit: Int = 200
    private static let failuresOfService: Int = 10
    /// The largest number that is read; sums of such numbers cannot overflow.
    private static let countLimit: UInt64 = 1 << 36
    /// Bytes of a name or a code that are read.
    private static let textLimit: Int = 1_024

    var statistics: [TrafficKey: RequestStatistics] = [:]
    /// False if the node has proxied more than `statistics` shows.
    var isComplete: Bool = true
    private(set) var sites: [SiteKey: Site] = [:]
    /// Whether `sites` has all that the node publishes.
    private(set) var hasAllSites: Bool = false
    /// The newest first.
    var failures: [TrafficBody.Failure] = []

    init(_ table: TrafficTable, at now: Instant) {
        statistics = table.tallies.mapValues { $0.lastMinute(at: now) }.filter { $1.requests > 0 }
        isComplete = table.isComplete(at: now)
    }

    /// Returns the newest of these failures, within the limits.
    static func latest(of failures: [TrafficBody.Failure]) -> [TrafficBody.Failure] {
        var counts: [String: Int] = [:]
        let shown = failures.sorted { $0.at > $1.at }.filter {
            counts[$0.service, default: 0] += 1
            return counts[$0.service, default: 0] <= failuresOfService
        }
        return Array(shown.prefix(failureLimit))
    }

    /// Takes the failures of services in the hour before `now`, without what clients have sent.
    mutating func setFailures(_ log: RequestLog, at now: Int64) {
        let all: [TrafficBody.Failure] = log.entries.reversed().compactMap { entry in
            let request: LoggedRequestBody = entry.request
            guard let cause = entry.failure, let service = request.service,
                now - entry.at < 3_600_000
            else { return nil }
            var failure = TrafficBody.Failure(
                at: request.at,
                gateway: "",
                service: service,
                code: cause.code,
                repeated: request.repeated
            )
            (failure.site, failure.member) = (request.site, request.member)
            (failure.id, failure.reason) = (request.instance, cause.reason?.sentence)
            return failure
        }
        failures = Self.latest(of: all)
    }

    /// Takes whether each published site is in maintenance, and the requests of those with any.
    mutating func setSites(
        _ maintenance: [SiteKey: Bool],
        _ statistics: [SiteKey: RequestStatistics]
    ) {
        let all = maintenance.map { key, isInMaintenance in
            (
                key,
                Site(
                    statistics: statistics[key] ?? RequestStatistics(),
                    isInMaintenance: isInMaintenance
                )
            )
        }
        let busiest = all.sorted {
            ($1.1.statistics.requests, $0.0) < ($0.1.statistics.requests, $1.0)
        }
        sites = Dictionary(uniqueKeysWithValues: busiest.prefix(Self.siteLimit))
        hasAllSites = all.count <= Self.siteLimit
    }
}

// MARK: - JSON

extension TrafficReport {
    private struct Reply: APIBody {
        let complete: Bool
        let allSites: Bool
        let rows: [Row]
        let sites: [Row]
        let failures: [Row]
    }

    /// An element of one of the three lists; each has some of these fields.
    private struct Row: APIBody {
        var service: String
        var member: String?
        var id: String?
        var site: String?
        var maintenance: Bool?
        var requests: UInt64?
        var errors: UInt64?
        var refused: UInt64?
        var redirected: UInt64?
        var abandoned: UInt64?
        var addressBits: UInt32?
        var perHour: UInt64?
        var times: [UInt64]?
        var at: UInt64?
        var code: String?
        var reason: String?
        var repeated: Bool?

        init(_ key: TrafficKey, _ statistics: RequestStatistics? = nil) {
            service = key.service.text
            member = key.instance?.member
            id = key.instance?.id?.text
            guard let statistics else { return }
            requests = UInt64(statistics.requests)
            errors = UInt64(statistics.failures)
            refused = UInt64(statistics.refused)
            redirected = UInt64(statistics.redirected)
            abandoned = UInt64(statistics.abandoned)
            addressBits = statistics.addressBits
            perHour = UInt64((statistics.perSecond * 3_600).rounded())
            times = statistics.times.counts.map { UInt64($0) }
        }

        init(_ failure: TrafficBody.Failure) {
            (service, member, id, site) = (
                failure.service, failure.member, failure.id, failure.site
            )
            at = Timestamp.unixMilliseconds(rfc3339: failure.at).map(UInt64.init(clamping:))
            (code, reason, repeated) = (failure.code, failure.reason, failure.repeated)
        }

        var failure: TrafficBody.Failure? {
            guard let key else { return nil }
            var failure = TrafficBody.Failure(
                at: Timestamp.rfc3339(unixMilliseconds: Int64(min(at ?? 0, 1 << 45))),
                gateway: "",
                service: key.service.text,
                code: code ?? "",
                repeated: repeated == true
            )
            (failure.site, failure.member, failure.id) = (site, member, key.instance?.id?.text)
            failure.reason = reason.map { FailureReason($0).sentence }
            return failure
        }

        /// `nil` with an invalid service, or with a text that is too long.
        var key: TrafficKey? {
            guard [member, site, code].allSatisfy({ $0?.utf8.count ?? 0 <= textLimit }) else {
                return nil
            }
            let instance = member.map { InstanceKey($0, id.flatMap { InstanceID($0) }) }
            return ServiceName(service).map { TrafficKey($0, instance) }
        }

        /// `nil` if more requests have ended than were made.
        var statistics: RequestStatistics? {
            func bounded(_ count: UInt64?) -> Int { Int(min(count ?? 0, countLimit)) }
            var statistics = RequestStatistics()
            statistics.requests = bounded(requests)
            statistics.failures = bounded(errors)
            statistics.refused = bounded(refused)
            statistics.redirected = bounded(redirected)
            statistics.abandoned = bounded(abandoned)
            statistics.addressBits = addressBits ?? 0
            statistics.perSecond = Double(bounded(perHour)) / 3_600
            for (bucket, count) in (times ?? []).enumerated() {
                statistics.times.add(bounded(count), to: bucket)
            }
            return statistics[.successful] >= 0 ? statistics : nil
        }
    }

    var json: [UInt8] {
        Reply(
            complete: isComplete,
            allSites: hasAllSites,
            rows: statistics.map { Row($0, $1) },
            sites: sites.map { key, site in
                var row = Row(TrafficKey(key.service), site.statistics)
                row.site = key.place
                row.maintenance = site.isInMaintenance
                return row
            },
            failures: failures.map(Row.init)
        ).json
    }

    /// Reads another member's reply; a row that cannot be used makes the report incomplete.
    init(json: [UInt8]) throws {
        let reply = try Reply(json: json)
        for row in reply.rows.prefix(TrafficTable.limit) {
            guard let key = row.key, let figures = row.statistics, figures.requests > 0 else {
                continue
            }
            statistics[key] = figures
        }
        for row in reply.sites.prefix(Self.siteLimit) {
            guard let place = row.site, let key = row.key, let figures = row.statistics else {
                continue
            }
            sites[SiteKey(place, key.service)] =
                Site(statistics: figures, isInMaintenance: row.maintenance == true)
        }
        failures = reply.failures.prefix(Self.failureLimit).compactMap(\.failure)
        hasAllSites = reply.allSites
        isComplete =
            reply.complete && statistics.count == reply.rows.count
            && sites.count == reply.sites.count
    }
}
