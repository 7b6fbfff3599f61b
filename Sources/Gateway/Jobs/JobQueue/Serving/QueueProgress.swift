// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Remembers when a job of each queue last began or ended, to notice workers that hang.
struct QueueProgress: Sendable {
    private struct Entry: Sendable {
        var last: Instant
        /// The longest pause that an acknowledgement has ended: jobs can take so long.
        var slowest: (time: Duration, at: Instant)?
    }

    private static let shortestStandstill: Duration = .seconds(60)
    private static let memory: Duration = .seconds(86_400)
    /// Queues that are remembered; one more makes the older half go.
    private static let limit: Int = 10_000

    private var entries: [String: Entry] = [:]

    /// Starts the clock of a queue whose running jobs another holder has leased.
    mutating func know(_ queue: String, at now: Instant) {
        if entries[queue] == nil { move(queue, at: now) }
    }

    /// Notes that a job has begun or failed.
    mutating func move(_ queue: String, at now: Instant) {
        if entries[queue] == nil, entries.count >= Self.limit {
            let middle = entries.values.map(\.last).sorted()[Self.limit / 2]
            entries = entries.filter { $0.value.last > middle }
        }
        entries[queue, default: Entry(last: now)].last = now
    }

    mutating func finish(in queue: String, at now: Instant) {
        if let entry = entries[queue], case let pause = now - entry.last,
            pause * 2 >= max(Self.shortestStandstill, Self.slowTime(entry, at: now))
        {
            entries[queue]?.slowest = (max(pause, Self.slowTime(entry, at: now)), now)
        }
        move(queue, at: now)
    }

    /// For how long jobs have waited while nothing moved; `nil` unless that is unusual.
    func standstill(of count: QueueCount, at now: Instant) -> Duration? {
        guard count.running > 0, count.settings?.values?.isPaused != true,
            let oldest = count.oldest, let entry = entries[count.queue],
            now - entry.last >= Self.slowTime(entry, at: now) * 2
        else { return nil }
        let time = min(oldest, now - entry.last)
        return time >= Self.shortestStandstill ? time : nil
    }

    private static func slowTime(_ entry: Entry, at now: Instant) -> Duration {
        entry.slowest.flatMap { now - $0.at < memory ? $0.time : nil } ?? .zero
    }
}
