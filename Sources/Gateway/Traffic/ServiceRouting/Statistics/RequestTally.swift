// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// Explains a failure to the operator; a visitor does not see it.
package struct FailureReason: Equatable, Sendable {
    /// Bytes that are kept; the sentence may come from another member.
    private static let limit: Int = 400

    package let sentence: String
    /// Whether the application has sent a response that is malformed or breaks off.
    package let isInResponse: Bool

    package init(_ sentence: String, isInResponse: Bool = false) {
        self.sentence = sentence.cut(toBytes: Self.limit)
        self.isInResponse = isInResponse
    }
}

/// What a service has done wrong with one request.
package struct RequestFailure: Equatable, Sendable {
    /// An error code, or the application's status.
    package let code: String
    package let reason: FailureReason?

    package init(_ code: String, _ reason: FailureReason? = nil) {
        self.code = code
        self.reason = reason
    }
}

/// Who has made a request, and what the gateway has noticed about it beside its status.
package struct Visit: Sendable {
    /// Stands for the client's address; 0 where clients are not told apart, as at the API.
    package var visitor: UInt64 = 0
    /// True for an address of a private network that names no client of its own.
    ///
    /// A TCP balancer, or Docker's proxy, brings all visitors from one such address.
    package var mayBeBalancer: Bool = false
    /// Whether the method is one that changes something, like POST.
    package var isChange: Bool = false
    /// Whether the response redirects to the address of the request.
    package var isLoop: Bool = false
    /// Whether the client has left after a long wait for the response.
    package var hasGivenUp: Bool = false

    package init() {}
}

/// How a request, a forwarded connection or one attempt has ended.
package struct RequestResult: Sendable {
    package let status: Int
    package let failure: RequestFailure?
    package var end: RequestEnd
    package var visit = Visit()
    private(set) var bucket: Int?
    package private(set) var nanoseconds: Int64 = 0

    /// - Parameters:
    ///   - status: 0 without an HTTP response.
    ///   - failure: `nil` unless the service is to blame.
    ///   - nanoseconds: the time until the application's response began, if it did.
    package init(status: Int, failure: RequestFailure? = nil, nanoseconds: Int64? = nil) {
        self.status = status
        self.failure = failure
        end = failure == nil ? RequestEnd(status: status) : .failed
        if let nanoseconds { setWait(nanoseconds: nanoseconds) }
    }

    package mutating func setWait(nanoseconds: Int64) {
        bucket = ResponseTimes.bucket(ofNanoseconds: nanoseconds)
        self.nanoseconds = nanoseconds
    }
}

/// Counts one node's requests to a site, service or instance: in all, and in the last minute.
package struct RequestTally: Sendable {
    package static let statusClasses: [String] = ["none", "1xx", "2xx", "3xx", "4xx", "5xx"]
    private static let slotNanoseconds: Int64 = 10_000_000_000
    private static let slots: Int64 = 6

    /// In the order of `statusClasses`.
    package private(set) var byStatus = InlineArray<6, Int>(repeating: 0)
    /// The sum of the response times.
    package private(set) var seconds: Double = 0
    package private(set) var lastUse: Instant = .origin
    package private(set) var watch = FailureWatch()
    package private(set) var visitors = VisitorWatch()
    /// Whether `visitors` tells addresses apart; for a service, all clients are one visitor.
    private let isOfSite: Bool
    /// The first request after a minute without any.
    private var start: Instant = .origin
    /// A request counts in the latest slot alone; the sums are made when they are read.
    private var latest: (slot: Int64, statistics: RequestStatistics) = (.min, .init())
    /// The slots of the minute before `latest`, and the sum of all that have ended.
    private var recent: [(slot: Int64, statistics: RequestStatistics)] = []
    private var ended = RequestStatistics()

    package init(isOfSite: Bool = false) { self.isOfSite = isOfSite }

    package var total: RequestStatistics {
        var sum: RequestStatistics = ended
        sum.include(latest.statistics)
        return sum
    }

    /// Returns whether the requests begin to count as failing with this one.
    package mutating func add(_ result: RequestResult, at now: Instant) -> Bool {
        let slot: Int64 = now.nanoseconds / Self.slotNanoseconds
        if latest.slot < slot {
            ended.include(latest.statistics)
            recent.append(exchange(&latest, with: (slot, RequestStatistics())))
            recent.removeAll { $0.slot <= slot - Self.slots }
            if recent.isEmpty { start = now }
        }
        latest.statistics.add(result.end, of: result.visit.visitor, bucket: result.bucket)
        byStatus[min(max(result.status / 100, 0), 5)] += 1
        seconds += Double(result.nanoseconds) / 1e9
        lastUse = now
        if let failure = result.failure {
            let number: Int = ended.requests + latest.statistics.requests
            let wasFailing: Bool = isFailingForSeveral(at: now)
            watch.fail(number, failure, of: result.visit, at: now)
            _ = note(.unserved(.error), of: result.visit, at: now)
            return !wasFailing && isFailingForSeveral(at: now)
        }
        let visit: Visit = result.visit
        if visit.isLoop || visit.hasGivenUp {
            return note(.unserved(visit.isLoop ? .loop : .gaveUp), of: visit, at: now)
        }
        // A response of the gateway itself says nothing about the application.
        guard result.bucket != nil else { return false }
        watch.succeed(for: visit.visitor, at: now)
        // A change may be refused for its body, as for a form with a mistake.
        let isRejected: Bool = result.status == 400 && isOfSite && !visit.isChange
        return note(isRejected ? .unserved(.badRequest) : .served, of: visit, at: now)
    }

    /// Returns whether a collapse begins with this visit, or gets another reason.
    package mutating func note(_ fate: VisitorWatch.Fate, of visit: Visit, at now: Instant) -> Bool
    {
        var visit: Visit = visit
        if !isOfSite { (visit.visitor, visit.mayBeBalancer) = (0, false) }
        return visitors.note(fate, of: visit, at: now)
    }

    private func isFailingForSeveral(at now: Instant) -> Bool {
        failingTime(at: now) != nil && !watch.isOfOneClient
    }

    /// For how long requests have been failing; `nil` if they are not.
    package func failingTime(at now: Instant) -> Duration? {
        [watch.failingTime(at: now), unbrokenErrors(at: now)].compactMap(\.self).max()
    }

    /// For how long all reads, or all changes, have failed, however rare they are.
    package func unbrokenErrors(at now: Instant) -> Duration? {
        visitors.collapses(at: now).filter { $0.reason == .error && $0.isUnbroken }
            .map { now - $0.start }.max()
    }

    mutating func forgetFailures() { (watch, visitors) = (FailureWatch(), VisitorWatch()) }

    /// The last 50 to 60 seconds.
    package func lastMinute(at now: Instant) -> RequestStatistics {
        let first: Int64 = now.nanoseconds / Self.slotNanoseconds - Self.slots + 1
        var sum = RequestStatistics()
        for (slot, statistics) in recent + [latest] where slot >= first { sum.include(statistics) }
        let period: Int64 = now.nanoseconds - max(start.nanoseconds, first * Self.slotNanoseconds)
        sum.perSecond = Double(sum.requests) / max(1, Double(period) / 1e9)
        return sum
    }
}
