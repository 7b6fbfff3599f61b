// SPDX-License-Identifier: Apache-2.0

/// The orders for one host that have brought no certificate, and the pause that follows from them.
///
/// Gateways store and share it, so that neither a restart nor another gateway ends a pause. An
/// order counts as failed from its beginning, because a gateway that crashes records nothing. All
/// times are seconds since 1970.
package struct OrderHistory: Codable, Equatable, Sendable {
    private static let hour: Int64 = 3_600
    private static let week: Int64 = 7 * 24 * hour
    /// The pause after each failure in a row; the last one repeats.
    private static let pauses: [Int64] =
        [60, 300, 900] + [1, 2, 4, 8, 12, 12, 12, 12, 24].map { $0 * hour }
    /// Let's Encrypt allows five failed validations in an hour.
    private static let startsPerHour: Int = 4
    /// The pause after each wasted certificate; Let's Encrypt gives five in a week for one host.
    private static let pausesAfterWaste: [Int64] = [0, 1, 36, 72].map { $0 * hour }

    /// Grows with each change; of two histories, that with the higher stamp holds.
    private var stamp: Int64 = 0
    package private(set) var failures: Int = 0
    package private(set) var failure: OrderFailure?
    /// When the failures in a row began.
    package private(set) var failingSince: Int64?
    /// Why the last test could not fetch a challenge; `nil` if it could.
    package private(set) var testFailure: String?
    /// When the latest orders began that may have failed their validation.
    private var starts: [Int64] = []
    /// When certificates may have been issued that were lost, or were replaced early.
    private var wasted: [Int64] = []
    private var pausedUntil: Int64 = 0
    /// The end of the authority's `Retry-After`.
    private var refusedUntil: Int64 = 0

    package init() {}

    /// When the next order may begin.
    package var nextOrder: Int64 {
        let hourly = starts.count < Self.startsPerHour ? 0 : starts[0] + Self.hour
        let weekly = wasted.last.map { $0 + Self.pausesAfterWaste[min(wasted.count, 4) - 1] } ?? 0
        return max(pausedUntil, refusedUntil, hourly, weekly)
    }

    package mutating func begin(testFailure: String?, at now: Int64) {
        failures += 1
        failingSince = failingSince ?? now
        failure = failure ?? OrderFailure(.interrupted, "the gateway that ordered has stopped")
        self.testFailure = testFailure.map(OrderFailure.printable)
        starts = (starts + [now]).suffix(Self.startsPerHour)
        // Another gateway takes a first order over at once.
        pausedUntil = failures == 1 ? now : now + min(pause, Self.hour)
        touch(at: now)
    }

    /// Notes that the authority is about to issue a certificate.
    package mutating func commit(at now: Int64) {
        wasted = (wasted.filter { $0 > now - Self.week } + [now]).suffix(5)
        touch(at: now)
    }

    /// Takes `commit` back: the certificate was not issued, or serves its time.
    package mutating func uncommit(at now: Int64) {
        _ = wasted.popLast()
        touch(at: now)
    }

    /// Ends an order; `expiry` is that of the certificate which is to be replaced.
    package mutating func fail(_ failure: OrderFailure, expiry: Int64?, at now: Int64) {
        self.failure = failure
        if ![.validation, .hostRefused].contains(failure.cause) { _ = starts.popLast() }
        var longest = expiry.flatMap { $0 > now ? max(60, ($0 - now) / 8) : nil } ?? .max
        // These failures use up no limit, and end without anybody's notice.
        if [.unavailable, .local].contains(failure.cause) { longest = min(longest, Self.hour) }
        pausedUntil = now + min(pause, longest)
        refusedUntil = now + min(max(0, failure.retryAfter ?? 0), Self.week)
        touch(at: now)
    }

    package mutating func succeed(at now: Int64) {
        let former = self
        self = OrderHistory()
        wasted = former.wasted
        stamp = former.stamp
        touch(at: now)
    }

    /// Ends the pause because the cause may be gone, as far as the authority's limits allow.
    package mutating func hurry(at now: Int64) {
        guard pausedUntil > now else { return }
        pausedUntil = now
        touch(at: now)
    }

    /// Notes that the challenge can be fetched now; a failed validation is then worth a new try.
    package mutating func passTest(at now: Int64) {
        testFailure = nil
        if failure?.cause == .validation { pausedUntil = min(pausedUntil, now) }
        touch(at: now)
    }

    package func supersedes(_ other: OrderHistory) -> Bool {
        (stamp, nextOrder, failures) > (other.stamp, other.nextOrder, other.failures)
    }

    /// Whether the values of a peer or a file are within all limits.
    package func isPlausible(at now: Int64) -> Bool {
        let times = starts + wasted + [stamp, pausedUntil, refusedUntil, failingSince ?? 0]
        let texts = [failure?.words, failure?.gateway, testFailure].compactMap(\.self)
        return (0...1_000_000).contains(failures) && starts.count <= Self.startsPerHour
            && wasted.count <= 5 && times.allSatisfy { $0 >= 0 && $0 <= now + 2 * Self.week }
            && texts.allSatisfy { $0.utf8.count <= OrderFailure.wordsLimit }
    }

    private var pause: Int64 { Self.pauses[min(max(1, failures), Self.pauses.count) - 1] }

    private mutating func touch(at now: Int64) { stamp = max(stamp + 1, now) }
}

/// Spaces the orders of one account; Let's Encrypt allows 300 at once, and one more every 36 s.
package struct OrderBudget: Codable, Equatable, Sendable {
    private static let burst: Int64 = 250
    private static let interval: Int64 = 40

    /// When the whole burst is available again, in seconds since 1970.
    private var refilled: Int64 = 0

    package init() {}

    package var nextOrder: Int64 { max(0, refilled) - (Self.burst - 1) * Self.interval }

    package mutating func spend(at now: Int64) {
        refilled = min(max(refilled, now), now + Self.burst * Self.interval) + Self.interval
    }
}
