// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import GatewayAPI
import HTTP1
import HTTPServer
package import Logging
import Reactor
import Synchronization
import TextForms

/// Logs the requests that fail because of their token, and finds the programs that keep trying.
///
/// Otherwise only the effect would show, such as a queue without a worker.
package final class RefusedTokens: Sendable {
    /// Refusals for one purpose, without a long pause between them.
    private struct Series: Sendable {
        let subject: String?
        let first: Instant
        var last: Instant
        var loggedAt: Instant
        var count: Int = 1
        var isKnown: Bool

        /// Whether a program keeps trying; a person who mistypes a token gives up sooner.
        var persists: Bool { count >= leastCount && last - first >= leastTime }

        /// A series ends when three attempts have not come, so a repair shows soon.
        func isOver(at now: Instant) -> Bool {
            let usual: Duration = persists ? (last - first) / (count - 1) : longestPause
            return now - last > min(longestPause, max(leastTime, usual * 3))
        }
    }

    private static let leastCount: Int = 4
    private static let leastTime: Duration = .seconds(10)
    /// Longer than the minute between two scrapes of Prometheus.
    private static let longestPause: Duration = .seconds(70)
    private static let logInterval: Duration = .seconds(60)
    /// Purposes that are followed at once; further ones count as `/`.
    private static let limit: Int = 8

    private let logger: Logger
    /// By the start of their path.
    private let series = Mutex<[String: Series]>([:])
    private let hook = Hook<Void>()

    package init(logger: Logger) { self.logger = logger }

    /// Sets the function that runs when refusals begin to persist; it must not block.
    package func whenPersisting(_ body: @escaping @Sendable () -> Void) {
        hook.set(body)
    }

    package func persisting(at now: Instant) -> [RefusedToken] {
        series.withLock { $0 }.filter { $1.persists && !$1.isOver(at: now) }
            .sorted { $0.key < $1.key }
            .map {
                RefusedToken(path: $0, subject: $1.subject, count: $1.count, isKnown: $1.isKnown)
            }
    }

    /// Notes a refusal if the request's token is at fault, which RFC 6750 §3.1 calls an error.
    func note(_ refusal: Problem, of path: String) {
        let response: Response = refusal.response
        guard response.fields["WWW-Authenticate"]?.firstRange(of: "error=") != nil else { return }
        note(path, isKnown: refusal.status == .forbidden, at: MonotonicClock.now)
    }

    func note(_ path: String, isKnown: Bool, at now: Instant) {
        let (purpose, count, isDue, begins): (String, Int, Bool, Bool) = series.withLock { all in
            all = all.filter { !$1.isOver(at: now) }
            var (purpose, subject): (String, String?) = Self.purpose(of: path)
            if all[purpose] == nil, all.count >= Self.limit { (purpose, subject) = ("/", nil) }
            guard let former = all[purpose] else {
                all[purpose] =
                    Series(subject: subject, first: now, last: now, loggedAt: now, isKnown: isKnown)
                return (purpose, 1, true, false)
            }
            var next: Series = former
            next.last = now
            next.count += 1
            next.isKnown = isKnown
            let isDue: Bool = now - next.loggedAt >= Self.logInterval
            if isDue { next.loggedAt = now }
            all[purpose] = next
            return (purpose, next.count, isDue, next.persists && !former.persists)
        }
        if begins { hook(()) }
        guard isDue else { return }
        let reason: String = isKnown ? "it lacks the permission" : "it is not known"
        logger.warning(
            "a token was refused",
            metadata: ["path": "\(purpose)", "reason": "\(reason)", "count": "\(count)"]
        )
    }

    /// Keeps only plain names of the path, since any client chooses it.
    private static func purpose(of path: String) -> (path: String, subject: String?) {
        let names: [String] = path.parts(separatedBy: "/", atMost: 4).dropFirst().prefix(2)
            .prefix(while: QueueName.isValid).map(\.self)
        guard names.count == 2, ["queues", "services"].contains(names[0]) else {
            return ("/" + (names.first ?? ""), nil)
        }
        return ("/" + names.joined(separator: "/"), names[1])
    }
}
