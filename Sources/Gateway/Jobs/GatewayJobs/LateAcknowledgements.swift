// SPDX-License-Identifier: Apache-2.0

import Determinism
import Synchronization

/// Notices the queues whose workers at this node often acknowledge after their leases have ended.
final class LateAcknowledgements: Sendable {
    private static let queueLimit: Int = 100
    /// The latest acknowledgements of a queue that count, and how many of them must be late.
    private static let window: Int = 20
    private static let lateLimit: Int = 5
    /// The late ones must span so long: one pause of a holder or a host ends many leases at once.
    private static let shortestSpan: Duration = .seconds(15)
    private static let memory: Duration = .seconds(600)

    private struct Series: Sendable {
        let start: Instant
        var lastLate: Instant
        /// Whether each of the latest acknowledgements was late.
        var latest: [Bool] = []
    }

    /// Only queues with a late acknowledgement in their window.
    private let queues = Mutex<[String: Series]>([:])

    /// Takes one request that acknowledges jobs.
    func note(isLate: Bool, in queue: String, at now: Instant) {
        queues.withLock { queues in
            guard isLate || queues[queue] != nil else { return }
            queues = queues.filter { now - $1.lastLate < Self.memory }
            guard queues[queue] != nil || queues.count < Self.queueLimit else { return }
            var series: Series = queues[queue] ?? Series(start: now, lastLate: now)
            if isLate { series.lastLate = now }
            series.latest = series.latest.suffix(Self.window - 1) + [isLate]
            queues[queue] = series.latest.contains(true) ? series : nil
        }
    }

    /// The queues in which that is frequent, sorted by name.
    func frequent(at now: Instant) -> [(queue: String, late: Int, all: Int)] {
        queues.withLock { $0 }.sorted { $0.key < $1.key }.compactMap { queue, series in
            let late: Int = series.latest.count { $0 }
            guard late >= Self.lateLimit, series.lastLate - series.start >= Self.shortestSpan,
                now - series.lastLate < Self.memory
            else { return nil }
            return (queue, late, series.latest.count)
        }
    }
}
