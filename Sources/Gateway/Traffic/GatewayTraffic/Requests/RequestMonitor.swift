// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayAPI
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
        .counter(
            "service_uncounted",
            "Requests and attempts beyond the limit of 2,500 services and instances."
        ) {
            $0.tallies.withLock { $0.uncounted }
        },
    ]

    /// Has an element when requests have begun to fail, or an instance flaps.
    let onsets: AsyncStream<Void>
    private let onset: AsyncStream<Void>.Continuation
    private let log: AccessLog
    private let tallies = Mutex(TrafficTable())
    private let sites = ObjectRegistry<SiteKey, SiteTally>()
    private let notable = Mutex(RequestLog())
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
    var requestLog: RequestLog { notable.withLock { $0 } }

    func tally(of site: SiteKey) -> SiteTally { sites.object(for: site) { SiteTally(site) } }

    /// The requests of the last minute, for each site.
    func siteStatistics(at now: Instant) -> [SiteKey: RequestStatistics] {
        sites.all.reduce(into: [:]) { statistics, site in
            statistics[site.key] = site.tally.withLock { $0.lastMinute(at: now) }
        }
    }

    /// Takes a request or a connection that has ended.
    func note(_ outcome: RequestOutcome, of subject: @autoclosure () -> AccessRecord.Subject) {
        if count(outcome) { record(outcome, of: subject()) }
    }

    /// The first half of `note`, which copies nothing; returns whether `record` must follow.
    func count(_ outcome: borrowing RequestOutcome) -> Bool {
        guard !outcome.isCounted else { return log.isWanted }
        let result: RequestResult = outcome.result
        count(result, of: outcome)
        return RequestLog.wants(result) || log.isWanted
    }

    /// Adds a request to the list of failed and slow ones, and to the access log, as they want it.
    @inline(never)
    func record(_ outcome: RequestOutcome, of subject: AccessRecord.Subject) {
        let result: RequestResult = outcome.result
        if !outcome.isCounted, RequestLog.wants(result),
            !outcome.isLoginQuestion || result.failure != nil
        {
            let entry = RequestLog.Entry(result, of: outcome, subject)
            notable.withLock { $0.add(entry) }
        }
        if log.isWanted, !outcome.isLoginQuestion {
            log.add(AccessRecord(subject: subject, outcome: outcome))
        }
    }

    /// Counts an attempt that has failed, and whose request goes to another instance.
    func noteRetried(
        _ outcome: RequestOutcome,
        of subject: AccessRecord.Subject,
        after failure: RequestFailure
    ) {
        guard outcome.service != nil, let instance = outcome.instance else { return }
        var result = RequestResult(status: 0, failure: failure)
        result.visit = outcome.visit
        add(result, to: instance, at: MonotonicClock.now)
        var entry = RequestLog.Entry(result, of: outcome, subject)
        entry.request.repeated = true
        notable.withLock { [entry] in $0.add(entry) }
    }

    /// Takes a visitor whose connection has ended before a request; `site` is `nil` if not known.
    func noteUnserved(_ client: SocketAddress, of site: SiteTally?, for reason: VisitorWatch.Reason)
    {
        let visit = Visit(of: client)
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

    func count(_ result: RequestResult, of outcome: borrowing RequestOutcome) {
        let now: Instant = MonotonicClock.now
        var result: RequestResult = result
        if outcome.isVisitors { visitors.withLock { $0.add(result.end) } }
        if let site = outcome.site {
            if site.tally.withLock({ $0.add(result, at: now) }) { onset.yield() }
            // The site has judged these, and its service must not report them again.
            (result.visit.isLoop, result.visit.hasGivenUp) = (false, false)
        }
        guard let service = outcome.service else { return }
        add(result, to: service, at: now)
        guard let instance = outcome.instance else { return }
        result.visit.hasGivenUp = false
        // The time that another instance has wasted does not count against this one.
        if let response = outcome.response, let start = response.attempt, start != outcome.start {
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
        for site in sites.all { seen.sites[site.key] = site.tally.withLock { $0 } }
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
    fileprivate let tally = Mutex(RequestTally(isOfSite: true))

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
