// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Notices that most of the latest visitors are not served, whatever the reason.
///
/// The watch counts visitors instead of requests, so that one stranger cannot outweigh others by
/// his rate. It takes the latest ones instead of the last minute's, so that a site with one visitor
/// in ten minutes is judged too. Reads and changes are judged apart, since pages that work say
/// nothing about orders.
///
/// A visitor is not served by an error, by a read that gets the application's 400 or is redirected
/// to itself, by giving up after 3 s (unless a browser wanted an image or a script's data), by a
/// TLS alert about the certificate, or by a missing PROXY header. Any other response of the
/// application serves it. All clients of a service's API route count as one visitor.
///
/// A trouble needs more than half of the addresses, and two errors, three waits or five rejections.
/// It ends 10 s after that majority. Without requests it lasts for twice the recent gap between
/// them: at least 40 s, and for gaps of up to 15 minutes.
package struct VisitorWatch: Sendable {
    package enum Reason: Hashable, Sendable {
        /// A `RequestFailure`: a status from 500, or an error of this node.
        case error
        /// The application has answered a read with 400.
        case badRequest
        case loop
        case gaveUp
        /// The visitor has refused the certificate in its handshake.
        case certificate
        /// A balancer has sent no valid PROXY header.
        case proxyHeader

        /// A sample fails from `Sample.weightNeeded`: two errors, three waits, or five refusals.
        fileprivate var weight: Int {
            switch self {
            case .error: 5
            case .gaveUp: 4
            case .badRequest, .loop, .certificate, .proxyHeader: 2
            }
        }
    }

    package enum Fate: Equatable, Sendable {
        /// The application has responded, even if with a redirect or a 404: those may be meant.
        case served
        case unserved(Reason)
    }

    /// A time in which most visitors are not served.
    package struct Collapse: Equatable, Sendable {
        package let start: Instant
        /// The most frequent reason.
        package let reason: Reason
        /// The latest visitors, and those of them that were not served.
        package let visitors: Int
        package let unserved: Int
        /// Whether the only visitor that was not served is a single client, and no balancer.
        package let isOfOneClient: Bool
        /// The requests that were not served since the first of this series.
        package let requests: Int
        /// Whether no request was served after the last that was not.
        package fileprivate(set) var isUnbroken: Bool
    }

    private var reads = Sample()
    private var changes = Sample()
    package private(set) var lastServed: Instant?

    package init() {}

    /// Returns whether a collapse begins with this request, or gets another reason.
    package mutating func note(_ fate: Fate, of visit: Visit, at now: Instant) -> Bool {
        if case .served = fate { lastServed = now }
        return visit.isChange
            ? changes.note(fate, of: visit, at: now)
            : reads.note(fate, of: visit, at: now)
    }

    /// At most one of reads, and one of changes.
    package func collapses(at now: Instant) -> [Collapse] {
        [reads, changes].compactMap { $0.collapse(at: now) }
    }
}

/// The latest visitors with one kind of request.
private struct Sample: Sendable {
    private struct Visitor: Sendable {
        let address: UInt64
        var last: Instant
        /// A bit for each of the last eight requests that was not served; the latest is the lowest.
        var misses: UInt8 = 0
        /// That of the latest miss.
        var weight: Int = 0

        /// The misses that count: all if they are most, or else those since the last success.
        var missed: Int {
            misses.nonzeroBitCount > 4 ? misses.nonzeroBitCount : (~misses).trailingZeroBitCount
        }
    }

    /// Misses with less than `longestGap` between them.
    private struct Series: Sendable {
        var last: Instant
        /// How long the series counts after its last miss: twice its longest recent gap.
        var timeout: Duration = .seconds(40)
        var requests: Int = 0
        /// Only those of the latest misses, so that old errors cannot hide a hang.
        var reasons: [VisitorWatch.Reason] = []
        /// What the latest miss with a majority has shown.
        var confirmed: (collapse: VisitorWatch.Collapse, at: Instant)?

        var mainReason: VisitorWatch.Reason {
            let counts: [VisitorWatch.Reason: Int] = reasons.reduce(into: [:]) {
                $0[$1, default: 0] += 1
            }
            let certain = counts.filter { $0.weight * $1 >= weightNeeded }
            // The text breaks a tie, since the order of a dictionary differs between processes.
            return (certain.isEmpty ? counts : certain)
                .max { $0.value != $1.value ? $0.value < $1.value : "\($0.key)" < "\($1.key)" }?
                .key ?? .error
        }
    }

    private static let visitorLimit: Int = 16
    private static let reasonLimit: Int = 16
    private static let weightNeeded: Int = 10
    private static let longestGap: Duration = .seconds(900)
    /// Visitors of this time before the latest always count.
    private static let usualReach: Duration = .seconds(60)
    /// The same if only one visitor is not served, who may be a stranger at a quiet site.
    private static let loneReach: Duration = .seconds(300)
    /// A collapse lasts so long without a majority, so that chance does not interrupt it.
    private static let holdTime: Duration = .seconds(10)

    /// The latest is the last.
    private var visitors: [Visitor] = []
    private var series: Series?

    mutating func note(_ fate: VisitorWatch.Fate, of visit: Visit, at now: Instant) -> Bool {
        let address: UInt64 = visit.visitor
        guard case .unserved(let reason) = fate else {
            // An only client's successes matter only after a miss.
            if address != 0 || !visitors.isEmpty { record(weight: nil, of: address, at: now) }
            return false
        }
        let former: VisitorWatch.Collapse? = collapse(at: now)
        record(weight: reason.weight, of: address, at: now)
        var next: Series = series ?? Series(last: now)
        let gap: Duration = now - next.last
        // The reasons and gaps of misses that are over say nothing about the present.
        if former == nil, isFirstMiss { next = Series(last: now) }
        if gap <= Self.longestGap, next.requests > 0 {
            next.timeout = max(gap * 2, next.timeout - next.timeout / 8, .seconds(40))
        }
        next.last = now
        next.requests += 1
        next.reasons = next.reasons.suffix(Self.reasonLimit - 1) + [reason]
        if let (unserved, all) = majority {
            let found = VisitorWatch.Collapse(
                start: former?.start ?? now,
                reason: next.mainReason,
                visitors: all,
                unserved: unserved,
                isOfOneClient: unserved == 1 && address != 0 && !visit.mayBeBalancer,
                requests: next.requests,
                isUnbroken: true
            )
            next.confirmed = (found, now)
        } else if former == nil {
            next.confirmed = nil
        }
        series = next
        return next.confirmed?.collapse.reason != former?.reason
    }

    func collapse(at now: Instant) -> VisitorWatch.Collapse? {
        guard let series, let confirmed = series.confirmed, now - series.last < series.timeout,
            now - confirmed.at < Self.holdTime || majority != nil
        else { return nil }
        var found: VisitorWatch.Collapse = confirmed.collapse
        found.isUnbroken = visitors.last.map { $0.misses & 1 == 1 } ?? false
        return found
    }

    /// `weight` is `nil` for a request that was served.
    private mutating func record(weight: Int?, of address: UInt64, at now: Instant) {
        if visitors.last?.address != address {
            let known: Int? = visitors.lastIndex { $0.address == address }
            let visitor: Visitor? = known.map { visitors.remove(at: $0) }
            if visitors.count == Self.visitorLimit { visitors.removeFirst() }
            visitors.append(visitor ?? Visitor(address: address, last: now))
        }
        var visitor: Visitor = visitors[visitors.count - 1]
        let isNew: Bool = visitor.misses == 0 || now - visitor.last > Self.longestGap
        visitor.misses = (isNew ? 0 : visitor.misses << 1) | (weight == nil ? 0 : 1)
        visitor.weight = weight ?? visitor.weight
        visitor.last = now
        visitors[visitors.count - 1] = visitor
    }

    /// Whether the latest request is the only miss that counts.
    private var isFirstMiss: Bool {
        guard let latest = visitors.last, latest.misses == 1 else { return false }
        return visitors.count { $0.missed > 0 && latest.last - $0.last <= Self.longestGap } == 1
    }

    /// Counts back from the latest visitor; `nil` unless most were not served.
    private var majority: (unserved: Int, all: Int)? {
        guard let latest = visitors.last?.last else { return nil }
        var (unserved, all, weight): (Int, Int, Int) = (0, 0, 0)
        var reached: Instant = latest
        for visitor in visitors.reversed() {
            let isInReach: Bool =
                weight < Self.weightNeeded
                ? reached - visitor.last <= Self.longestGap
                : latest - visitor.last <= (unserved == 1 ? Self.loneReach : Self.usualReach)
            guard isInReach else { break }
            reached = visitor.last
            all += 1
            unserved += visitor.missed > 0 ? 1 : 0
            weight += visitor.missed * visitor.weight
        }
        return weight >= Self.weightNeeded && unserved * 2 > all ? (unserved, all) : nil
    }
}
