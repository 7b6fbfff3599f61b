// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Notices that a service has stopped responding, long before its requests time out.
///
/// Long polls and uploads wait too. So a silence counts only if it is much longer than the slowest
/// response of the last hour, and is certain only when clients give up.
package struct HangWatch: Sendable {
    package struct Silence: Equatable, Sendable {
        package let time: Duration
        /// The requests that have waited, and those whose clients have given up.
        package let waited: Int
        package let abandoned: Int

        package var isCertain: Bool { abandoned >= HangWatch.requestsNeeded }
    }

    /// The requests since the last response.
    private struct Waits: Sendable {
        let start: Instant
        var last: Instant
        var waited: Int = 0
        var abandoned: Int = 0
    }

    /// A request counts as waiting after this time.
    package static let waitTime: Duration = .seconds(3)
    private static let shortestSilence: Duration = .seconds(8)
    private static let requestsNeeded: Int = 3
    private static let slowMemory: Duration = .seconds(3_600)
    /// How long a silence counts after its last request.
    private static let silenceMemory: Duration = .seconds(40)

    private var silence: Waits?
    private var lastResponse: Instant = .origin
    private var lastCounted: UInt64 = 0
    private var slowest: (time: Duration, at: Instant)?

    package init() {}

    package mutating func responded(after time: Duration, at now: Instant) {
        silence = nil
        lastResponse = now
        guard time >= Self.waitTime, time * 2 >= slowTime(at: now) else { return }
        slowest = (max(time, slowTime(at: now)), now)
    }

    /// Notes a request that has waited for `waitTime`; call it in the order of their numbers.
    package mutating func waits(_ number: UInt64, since start: Instant, at now: Instant) {
        var next = present(at: now) ?? Waits(start: max(start, lastResponse), last: now)
        next.last = now
        next.waited += number > lastCounted ? 1 : 0
        lastCounted = max(lastCounted, number)
        silence = next
    }

    /// Notes that the client of such a request has left.
    package mutating func abandoned() { silence?.abandoned += 1 }

    /// `nil` unless the service seems to hang.
    package func silence(at now: Instant) -> Silence? {
        guard let waits = present(at: now), waits.waited >= Self.requestsNeeded,
            waits.last - waits.start >= max(Self.shortestSilence, slowTime(at: now) * 2)
        else { return nil }
        return Silence(time: now - waits.start, waited: waits.waited, abandoned: waits.abandoned)
    }

    /// Whether there is nothing to remember.
    package func isIdle(at now: Instant) -> Bool {
        present(at: now) == nil && slowTime(at: now) == .zero
    }

    private func present(at now: Instant) -> Waits? {
        silence.flatMap { now - $0.last < Self.silenceMemory ? $0 : nil }
    }

    private func slowTime(at now: Instant) -> Duration {
        slowest.flatMap { now - $0.at < Self.slowMemory ? $0.time : nil } ?? .zero
    }
}
