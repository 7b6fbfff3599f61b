// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayCluster
import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// Counts and logs the requests to applications, and notes which instances flap.
///
/// The methods `note…` run on an HTTP thread or on the node's, and do not block.
final class RequestMonitor: NodeFeature {
    private static let metrics: [Metric<RequestMonitor>] = [
        .counter("access_log_lines", "Lines written to the access log.") { $0.log.written },
        .counter(
            "access_log_lost_lines",
            "Lines that the access log could not write.",
            named: .accessLinesLost
        ) {
            $0.log.lost
        },
        .counter("service_uncounted", "Requests and attempts beyond the limit of series.") {
            $0.tallies.withLock { $0.uncounted }
        },
    ]

    /// Has an element when requests have begun to fail, or an instance flaps.
    let onsets: AsyncStream<Void>
    private let onset: AsyncStream<Void>.Continuation
    private let log: AccessLog
    private let tallies = Mutex(TrafficTable())
    private let sites = ObjectRegistry<SiteKey, SiteTally>()
    private let failed = Mutex(FailedRequests())
    private let flaps = Mutex(FlapTable())
    private let visitors = Mutex(VisitorTotals())
    private let strangers = Mutex(VisitorWatch())

    init(log: AccessLog) {
        self.log = log
        (onsets, onset) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    var readings: Readings { Readings(Self.metrics, of: self) }
    var table: TrafficTable { tallies.withLock { $0 } }
    var visitorTotals: VisitorTotals { visitors.withLock { $0 } }

    var latestFailures: [FailedRequests.Entry] {
        failed.withLock { $0 }.latest(at: UnixTime.now.milliseconds)
    }

    func tally(of site: SiteKey) -> SiteTally { sites.object(for: site) { SiteTally(site) } }

    /// The requests of the last minute, for each site.
    func siteStatistics(at now: Instant) -> [SiteKey: RequestStatistics] {
        sites.all.reduce(into: [:]) { statistics, site in
            statistics[site.key] = site.tally.withLock { $0.lastMinute(at: now) }
        }
    }

    /// Takes a request or a connection that has ended.
    func note(
        _ outcome: borrowing RequestOutcome,
        of subject: @autoclosure () -> AccessRecord.Subject
    ) {
        if !outcome.isCounted { count(outcome) }
        if log.isWanted, !outcome.isLoginQuestion {
            log.add(AccessRecord(subject: subject(), outcome: copy outcome))
        }
    }

    /// Counts an attempt that has failed, and whose request goes to another instance.
    func noteRetried(at instance: TrafficSeries, for site: SiteKey?, after failure: RequestFailure)
    {
        remember(failure, at: instance.key, for: site, isRepeated: true)
        add(RequestResult(status: 0, failure: failure), to: instance, at: MonotonicClock.now)
    }

    /// Takes a request that has no response yet, or whose client has given up.
    func note(_ wait: LongWait, of outcome: borrowing RequestOutcome) {
        guard let service = outcome.service else { return }
        let (visit, now): (Visit, Instant) = (outcome.visit, MonotonicClock.now)
        let isNews: Bool =
            outcome.site?.tally.withLock { $0.note(wait, of: visit, at: now) }
            ?? tallies.withLock { $0.note(wait, of: visit, to: service.key, at: now) }
        if isNews { onset.yield() }
    }

    /// Takes a visitor whose connection has ended before a request; `site` is `nil` if not known.
    func noteUnserved(_ client: SocketAddress, of site: SiteTally?, for reason: VisitorWatch.Reason)
    {
        var visit = Visit()
        visit.visitor = client.visitorDigest
        let now: Instant = MonotonicClock.now
        let isNews: Bool =
            site?.tally.withLock { $0.note(.unserved(reason), of: visit, at: now) }
            ?? strangers.withLock { $0.note(.unserved(reason), of: visit, at: now) }
        if isNews { onset.yield() }
    }

    /// Takes a change in the catalogue; `nil` stands for an instance that is not listed.
    func noteChange(from former: ServiceInstance?, to instance: ServiceInstance?) {
        guard let key = (instance ?? former)?.trafficKey else { return }
        if instance?.health == .healthy, former?.health != .healthy {
            tallies.withLock { $0.forgetFailures(of: key) }
        }
        let now: Instant = MonotonicClock.now
        let isFlapping: Bool = flaps.withLock {
            $0.change(key, from: former?.offer.state, to: instance?.offer.state, at: now)
        }
        if isFlapping { onset.yield() }
    }

    func count(_ outcome: borrowing RequestOutcome) {
        if outcome.isVisitors { visitors.withLock { $0.add(status: outcome.status) } }
        guard let service = outcome.service else { return }
        let now: Instant = MonotonicClock.now
        var result = RequestResult(status: outcome.status ?? 0, failure: outcome.failure)
        let response = outcome.response
        if let response {
            result.setWait(nanoseconds: response.at.nanoseconds - outcome.start.nanoseconds)
        }
        result.visit = outcome.visit
        if outcome.site?.tally.withLock({ $0.add(result, at: now) }) == true { onset.yield() }
        // Only a site tells its visitors and pages apart.
        result.visit = Visit(isChange: outcome.visit.isChange)
        add(result, to: service, at: now)
        if let failure = result.failure {
            remember(failure, at: (outcome.instance ?? service).key, for: outcome.site?.key)
        }
        guard let instance = outcome.instance else { return }
        // The time that another instance has wasted does not count against this one.
        if let response, let start = response.attempt, start != outcome.start {
            result.setWait(nanoseconds: response.at.nanoseconds - start.nanoseconds)
        }
        add(result, to: instance, at: now)
    }

    private func add(_ result: RequestResult, to series: TrafficSeries, at now: Instant) {
        let beginsToFail: Bool = tallies.withLock { table in
            series.bookmark.withLock { table.add(result, to: series.key, &$0, at: now) }
        }
        if beginsToFail { onset.yield() }
    }

    private func remember(
        _ failure: RequestFailure,
        at key: TrafficKey,
        for site: SiteKey?,
        isRepeated: Bool = false
    ) {
        var entry = FailedRequests.Entry(at: UnixTime.now.milliseconds, key, failure)
        entry.site = site?.place
        entry.isRepeated = isRepeated
        failed.withLock { $0.add(entry) }
    }

    /// Forgets the instances that are gone, and returns the rest; each self-check calls it.
    func snapshot(beside catalog: ServiceCatalog) -> TrafficSnapshot {
        var listed: Set<TrafficKey> = []
        var seen = TrafficSnapshot()
        for name in Set(table.tallies.keys.map(\.service)) {
            guard let service = catalog[name] else { continue }
            listed.formUnion([TrafficKey(name)] + service.instances.map(\.trafficKey))
            seen.healthy.formUnion(service.healthy.map(\.trafficKey))
        }
        seen.time = MonotonicClock.now
        tallies.withLock { $0.prune(keeping: listed, at: seen.time) }
        flaps.withLock { $0.prune(at: seen.time) }
        seen.table = table
        seen.flaps = flaps.withLock { $0 }
        for site in sites.all { seen.sites[site.key] = site.tally.withLock(\.visitors) }
        seen.strangers = strangers.withLock { $0 }
        return seen
    }
}

/// Leads to the tally of a service or an instance, without a search by name.
final class TrafficSeries: Sendable {
    let key: TrafficKey
    fileprivate let bookmark = Mutex<TrafficTable.Bookmark?>(nil)

    init(_ key: TrafficKey) { self.key = key }
}

/// Counts the requests of one site, also over reloads.
final class SiteTally: Sendable {
    let key: SiteKey
    fileprivate let tally = Mutex(RequestTally())

    init(_ key: SiteKey) { self.key = key }
}

extension CountName {
    package static let accessLinesLost: Self = "access-log-lost-lines"
}

extension ServiceInstance {
    fileprivate var trafficKey: TrafficKey {
        TrafficKey(offer.name, InstanceKey(member.name, offer.id))
    }
}
