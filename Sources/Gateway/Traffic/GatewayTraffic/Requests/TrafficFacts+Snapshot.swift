// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import ServiceRouting
import TextForms

/// Turns the counts of requests and flaps into facts.
extension TrafficFacts {
    /// `clock` is the time of the snapshot in milliseconds since 1970.
    ///
    /// `isTrusted` says whether this machine trusts the certificate of a host.
    init(_ seen: TrafficSnapshot, clock: Int64, isTrusted: (String) -> Bool) {
        self.init()
        addVisitors(seen, clock: clock, isTrusted: isTrusted)
        let failing = seen.table.tallies.filter { $1.failingTime(at: seen.time) != nil }
        for (key, tally) in failing.sorted(by: { $0.key < $1.key }) {
            // An instance that is not healthy was taken out, or has a finding of its own.
            guard let time = tally.failingTime(at: seen.time),
                key.instance == nil || seen.healthy.contains(key)
            else { continue }
            let minute: RequestStatistics = tally.lastMinute(at: seen.time)
            let latest: [RequestFailure] = tally.watch.latest
            var found = Failures(
                minute.failures,
                of: minute.requests,
                codes: Set(latest.map(\.code)).sorted(),
                since: clock - time.nanoseconds / 1_000_000
            )
            found.calm = tally.watch.calmTime(at: seen.time) ?? .zero
            found.successes = tally.unbrokenErrors(at: seen.time) == nil ? tally.watch.successes : 0
            found.isServiceUp = seen.healthy.contains { $0.service == key.service }
            found.reasons = latest.filter { !found.isOutdated($0.code) }
                .compactMap(\.reason?.sentence)
            found.hasBadResponse = latest.contains { $0.reason?.isInResponse == true }
            found.instance = key.instance?.label
            found.isOfOneClient = tally.watch.isOfOneClient
            failures[key.service.text, default: []].append(found)
        }
        for (key, tally) in seen.sites where tally.failingTime(at: seen.time) != nil {
            failingSites[key.service.text, default: []].insert(key.place)
        }
        flaps = seen.flaps.entries.sorted { $0.key < $1.key }.compactMap { key, entry in
            guard entry.isFlapping, let at = key.instance else { return nil }
            let calm: Duration = seen.time - entry.lastChange
            return (key.service.text, at.member, at.label, entry.failures.count, calm)
        }
    }

    private mutating func addVisitors(
        _ seen: TrafficSnapshot,
        clock: Int64,
        isTrusted: (String) -> Bool
    ) {
        func add(_ watch: VisitorWatch, at site: String?, of service: ServiceName?) {
            for collapse in watch.collapses(at: seen.time) {
                guard let reason = UnservedVisitors.Reason(collapse.reason) else { continue }
                // Some scanners refuse every certificate.
                if reason == .certificate, collapse.unserved < Self.refusalsOfTrustedCertificate,
                    isTrusted(site?.part(before: "/") ?? "")
                {
                    continue
                }
                if reason == .badRequest, !Self.isEveryone(collapse, at: site ?? "") { continue }
                var found = UnservedVisitors(reason, at: site, of: service?.text)
                found.since = clock - (seen.time - collapse.start).nanoseconds / 1_000_000
                found.requests = collapse.requests
                // Handshakes fail for a cause that this node has checked, or at a known balancer.
                found.isOfOneClient = collapse.isOfOneClient && [.loop, .gaveUp].contains(reason)
                (found.unserved, found.visitors) = (collapse.unserved, collapse.visitors)
                found.isTotal = watch.lastServed.map { $0 < collapse.start } ?? true
                unserved.append(found)
            }
        }
        for (key, tally) in seen.sites.sorted(by: { $0.key < $1.key }) {
            add(tally.visitors, at: key.place, of: key.service)
        }
        for (key, tally) in seen.table.tallies.sorted(by: { $0.key < $1.key }) {
            add(tally.visitors, at: nil, of: key.service)
        }
        // A balancer's own checks may lack the header.
        let lastServed: Instant? = seen.sites.values.compactMap(\.visitors.lastServed).max()
        if lastServed.map({ seen.time - $0 > Self.silenceOfSites }) ?? true {
            add(seen.strangers, at: nil, of: nil)
        }
    }

    /// The visitors who must refuse a certificate that this machine trusts.
    private static let refusalsOfTrustedCertificate: Int = 8
    /// For how long no site must have served anybody before missing PROXY headers count.
    private static let silenceOfSites: Duration = .seconds(15)

    /// Whether 400 is the answer to everyone, and not only to scanners.
    ///
    /// The application of a wildcard may rightly reject the names that strangers make up.
    private static func isEveryone(_ collapse: VisitorWatch.Collapse, at site: String) -> Bool {
        let isBalancer: Bool = collapse.unserved == 1 && !collapse.isOfOneClient
        return !site.hasPrefix("*") && (collapse.unserved >= 3 || isBalancer)
            && collapse.unserved * 4 >= collapse.visitors * 3
    }
}

extension InstanceKey {
    /// `web1/blue`, or the member alone.
    var label: String { id.map { "\(member)/\($0)" } ?? member }
}

extension UnservedVisitors.Reason {
    /// `nil` for errors, which are among the failures of the service.
    fileprivate init?(_ reason: VisitorWatch.Reason) {
        switch reason {
        case .error: return nil
        case .badRequest: self = .badRequest
        case .loop: self = .loop
        case .gaveUp: self = .gaveUp
        case .certificate: self = .certificate
        case .proxyHeader: self = .proxyHeader
        }
    }
}
