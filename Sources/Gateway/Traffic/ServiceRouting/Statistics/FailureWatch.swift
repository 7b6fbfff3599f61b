// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Decides whether errors are frequent enough to count, though most requests may succeed.
///
/// The rules count requests instead of seconds. An ejected instance gets so few requests that its
/// failures would vanish in a share of the last minute.
package struct FailureWatch: Sendable {
    private static let rules: [(failures: Int, among: Int)] = [(2, 20), (5, 1_000)]
    private static let keptFailures: Int = 5
    /// Long enough for five failures with an ejection after each.
    private static let memory: Duration = .seconds(180)
    /// A good response ends the trouble if it comes so long after the last failure.
    private static let recovery: Duration = .seconds(15)
    /// When the trouble ends without such a response; longer than the longest ejection.
    private static let expiry: Duration = .seconds(40)

    /// The longest time between the failures of two addresses that belong to one trouble.
    private static let longestGap: Duration = .seconds(900)
    /// For so long a success of another address shows that an address is no balancer.
    private static let witnessTime: Duration = .seconds(300)

    /// The address of the latest failure.
    private struct Source: Sendable {
        let visit: Visit
        var last: Instant
        /// Its failures since that of another address, and the time of that one.
        var failures: Int = 0
        var otherFailedAt: Instant?
        var otherServedAt: Instant?
    }

    private var source: Source?
    private var failures: [(request: Int, at: Instant, failure: RequestFailure)] = []
    private var trouble: (start: Instant, last: Instant)?
    /// The requests that have succeeded since the latest failure.
    package private(set) var successes: Int = 0

    package init() {}

    /// The latest failures, the newest first.
    package var latest: [RequestFailure] { failures.reversed().map(\.failure) }

    /// Whether the latest failures are all of one client, which may provoke them.
    ///
    /// A stray failure of a second address counts briefly: for `expiry`, or for `keptFailures`.
    package var isOfOneClient: Bool {
        guard let source, source.visit.visitor != 0 else { return false }
        let gap: Duration = source.failures < Self.keptFailures ? Self.longestGap : Self.expiry
        if let other = source.otherFailedAt, source.last - other <= gap { return false }
        return !source.visit.mayBeBalancer
            || source.otherServedAt.map { source.last - $0 < Self.witnessTime } == true
    }

    func failingTime(at now: Instant) -> Duration? {
        trouble.flatMap { now - $0.last < Self.expiry ? now - $0.start : nil }
    }

    /// How long ago the latest failure was.
    package func calmTime(at now: Instant) -> Duration? { failures.last.map { now - $0.at } }

    mutating func succeed(for visitor: UInt64, at now: Instant) {
        successes += 1
        if source?.visit.visitor != visitor { source?.otherServedAt = now }
        if let last = trouble?.last, now - last >= Self.recovery { trouble = nil }
    }

    mutating func fail(_ request: Int, _ failure: RequestFailure, of visit: Visit, at now: Instant)
    {
        if source?.visit.visitor != visit.visitor {
            source = Source(visit: visit, last: now, otherFailedAt: source?.last)
        }
        source?.last = now
        source?.failures += 1
        let start: Instant? = failingTime(at: now) == nil ? nil : trouble?.start
        failures.removeAll { now - $0.at > Self.memory }
        if failures.count == Self.keptFailures { failures.removeFirst() }
        failures.append((request, now, failure))
        successes = 0
        let isFrequent: Bool = Self.rules.contains { rule in
            failures.count { request - $0.request < rule.among } >= rule.failures
        }
        if isFrequent { trouble = (start ?? now, now) }
    }
}
