// SPDX-License-Identifier: Apache-2.0

/// What the orders for one host have used up at one CA, and the pause that follows from that.
///
/// Gateways store and share it, so that neither a restart nor another gateway ends a pause. All
/// times are seconds since 1970. 0.5.0 drops the optional numbers when it passes a history on.
///
/// The pauses keep within the limits of Let's Encrypt (https://letsencrypt.org/docs/rate-limits/):
///
/// - After a failed validation or a rejected host, `pauses`; after any other failure, at most
///   `outagePause`. A reload ends both. Neither exceeds an eighth of the old certificate's
///   remaining time, unless that is less than a minute.
/// - After four failed validations within an hour, the rest of that hour.
/// - After a certificate that was lost, or replaced in the first quarter of its life, none the
///   first time in a week, and then 1, 36 and 72 hours.
/// - After `Retry-After`, up to a week for a rate limit, and otherwise up to 30 minutes. The limit
///   of 50 certificates a week for a domain is not counted here, and is left to that header.
package struct OrderHistory: Codable, Equatable, Sendable {
    private static let hour: Int64 = 3_600
    private static let week: Int64 = 7 * 24 * hour
    /// The pause after each failure in a row; the last one repeats.
    private static let pauses: [Int64] =
        [60, 300, 900] + [1, 2, 4, 8, 12, 12, 12, 12, 24].map { $0 * hour }
    /// The longest pause after a failure that uses up no limit, and may end without notice.
    private static let outagePause: Int64 = 900
    /// The longest pause that the CA can ask for without naming a limit.
    private static let requestedOutagePause: Int64 = 1_800
    /// The longest pause after the beginning of an order whose gateway has crashed.
    private static let crashPause: Int64 = 300
    /// Let's Encrypt allows five failed validations in an hour.
    private static let startsPerHour: Int = 4
    /// The pause after each wasted certificate; Let's Encrypt gives five in a week for one host.
    private static let pausesAfterWaste: [Int64] = [0, 1, 36, 72].map { $0 * hour }
    private static let issuedLimit: Int = 9

    /// Grows with each change; of two histories, that with the higher stamp holds.
    private var stamp: Int64 = 0
    /// An order counts as failed from its beginning, so that a crash passes the turn on.
    package private(set) var failures: Int = 0
    /// Those of `failures` in which the CA has refused the host.
    private var refusals: Int?
    package private(set) var failure: OrderFailure?
    /// When the failures in a row began.
    package private(set) var failingSince: Int64?
    /// Why the last test could not fetch a challenge; `nil` if it could.
    package private(set) var testFailure: String?
    /// When the CA was asked for the latest validations that have not succeeded.
    private var starts: [Int64] = []
    /// When the CA has issued the latest certificates.
    private var issued: [Int64]?
    /// Those of `issued` that have not arrived, or have replaced a young certificate.
    private var wasted: [Int64] = []
    private var pausedUntil: Int64 = 0
    /// The end of the pause after `wasted`.
    private var heldUntil: Int64?
    /// Set if the latest certificate has replaced none.
    var isFirst: Bool?
    /// The end of the CA's `Retry-After`.
    package private(set) var refusedUntil: Int64 = 0

    package init() {}

    /// When the next order may begin; one that is resumed needs no validation and no certificate.
    package func nextOrder(isResumed: Bool = false) -> Int64 {
        let paused = max(pausedUntil, refusedUntil)
        guard !isResumed else { return paused }
        let hourly = starts.count < Self.startsPerHour ? 0 : starts[0] + Self.hour
        return max(paused, hourly, heldUntil ?? 0)
    }

    package func failedValidations(inHourBefore now: Int64) -> Int {
        starts.count { $0 > now - Self.hour }
    }

    package func certificates(inWeekBefore now: Int64) -> Int {
        issued?.count { $0 > now - Self.week } ?? 0
    }

    func hasWastedSeveral(at now: Int64) -> Bool { wasted.count { $0 > now - Self.week } > 1 }

    // MARK: The steps of an order

    package mutating func begin(testFailure: String?, at now: Int64) {
        failures = min(failures + 1, 1_000_000)
        failingSince = failingSince ?? now
        failure = failure ?? OrderFailure(.interrupted, "the gateway that ordered has stopped")
        self.testFailure = testFailure.map(OrderFailure.printable)
        // Another gateway takes a first order over at once.
        pausedUntil = failures == 1 ? now : now + min(pause, Self.crashPause)
        touch(at: now)
    }

    package mutating func beginValidation(at now: Int64) {
        starts = (starts + [now]).suffix(Self.startsPerHour)
        touch(at: now)
    }

    /// Takes `beginValidation` back: the validation has succeeded, or the CA has not made it.
    package mutating func cancelValidation(at now: Int64) {
        _ = starts.popLast()
        touch(at: now)
    }

    /// Notes that the CA has issued a certificate, which is wasted until `succeed` says otherwise.
    package mutating func noteCertificate(at now: Int64) {
        let isRecent: (Int64) -> Bool = { $0 > now - Self.week }
        issued = ((issued ?? []).filter(isRecent) + [now]).suffix(Self.issuedLimit)
        wasted = (wasted.filter(isRecent) + [now]).suffix(5)
        heldUntil = now + pauseAfterWaste
        touch(at: now)
    }

    /// Ends an order; `expiry` is that of the certificate which is to be replaced.
    package mutating func fail(_ failure: OrderFailure, expiry: Int64?, at now: Int64) {
        self.failure = failure
        refusals = min((refusals ?? 0) + (failure.isAboutHost ? 1 : 0), failures)
        let longest = expiry.flatMap { $0 > now ? max(60, ($0 - now) / 8) : nil } ?? .max
        pausedUntil = now + min(pause, longest)
        refusedUntil = now + requestedPause
        touch(at: now)
    }

    /// Ends an order whose certificate has arrived.
    ///
    /// The pause after an early replacement ends with the youth of the new certificate. A longer
    /// one would let a certificate of a few hours expire.
    package mutating func succeed(isEarly: Bool, youth: Int64, at now: Int64) {
        if !isEarly { _ = wasted.popLast() }
        clear(at: now)
        starts = []
        heldUntil = isEarly ? now + min(pauseAfterWaste, youth) : nil
    }

    // MARK: Ways out of a pause

    /// Forgets the failures and their pauses, and keeps what the CA has counted.
    package mutating func clear(at now: Int64) {
        let former = self
        self = OrderHistory()
        starts = former.starts
        issued = former.issued
        wasted = former.wasted
        stamp = former.stamp
        touch(at: now)
    }

    /// Forgets the failures, because a certificate has come from another gateway.
    package mutating func recover(at now: Int64) {
        let held = heldUntil
        clear(at: now)
        heldUntil = held
    }

    /// Ends the pause because the cause may be gone, as far as the CA's limits allow.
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

    /// Moves the times of a clock that was ahead to the present.
    ///
    /// The stamp stays. Otherwise gateways with different clocks would end each other's pauses.
    package mutating func distrustFuture(at now: Int64) {
        pausedUntil = min(pausedUntil, now + pause)
        refusedUntil = min(refusedUntil, now + requestedPause)
        heldUntil = heldUntil.map { min($0, now + pauseAfterWaste) }
        failingSince = failingSince.map { min($0, now) }
        starts = starts.map { min($0, now) }
        issued = issued?.map { min($0, now) }
        wasted = wasted.map { min($0, now) }
    }

    package func supersedes(_ other: OrderHistory) -> Bool {
        (stamp, failures) > (other.stamp, other.failures)
    }

    /// Whether the values of a peer or a file are within all limits.
    var isWithinLimits: Bool {
        let ends = [stamp, pausedUntil, refusedUntil, heldUntil ?? 0, failingSince ?? 0]
        let texts = [failure?.words, failure?.gateway, testFailure].compactMap(\.self)
        return [failures, refusals ?? 0].allSatisfy((0...1_000_000).contains)
            && starts.count <= Self.startsPerHour && wasted.count <= 5
            && issued?.count ?? 0 <= Self.issuedLimit
            && [starts, wasted, issued ?? [], ends].joined().allSatisfy(Moment.times.contains)
            && texts.allSatisfy { $0.utf8.count <= OrderFailure.wordsLimit }
    }

    private var pause: Int64 {
        func step(_ count: Int) -> Int64 { Self.pauses[min(max(1, count), Self.pauses.count) - 1] }
        return failure?.isAboutHost == true
            ? step(refusals ?? failures) : min(step(failures), Self.outagePause)
    }

    private var requestedPause: Int64 {
        let limit = failure?.cause == .rateLimited ? Self.week : Self.requestedOutagePause
        return min(max(0, failure?.retryAfter ?? 0), limit)
    }

    private var pauseAfterWaste: Int64 {
        Self.pausesAfterWaste[min(max(1, wasted.count), Self.pausesAfterWaste.count) - 1]
    }

    private mutating func touch(at now: Int64) { stamp = max(stamp + 1, now) }
}
