// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import Journal
import Memberlist
import Reactor
import Synchronization

/// What a node knows of its own state, for the findings about it.
///
/// `SelfExamination` collects them, and `NodeFindings` judges them.
struct NodeFigures: Sendable {
    /// The journal's part, for a node that has one.
    struct Stored: Sendable {
        /// Why messages cannot be stored.
        var trouble: String?
        var deadLetters = 0
        /// Messages of the inbox that each consumer has not had yet.
        var behind: [(consumer: String, messages: UInt64)] = []
        var limits = JournalLimits()
    }

    var name: String
    /// `nil` counts as ready.
    var readiness: Node.Readiness?
    /// Whether the roster is complete.
    var knowsMembers = true
    var uptime: Duration = .zero
    var healthScore = 0
    /// Whether members have fallen silent lately, which worsens the health score as well.
    var hasSilentMembers = false
    /// The present lengths of queues, by their names in `GET /self`.
    var queues: [String: UInt64] = [:]
    /// By how much counters have grown recently, by their names in `GET /self`.
    var growth = RecentCounts.Growth()
    /// How long the certificate of the API is still valid; `nil` unless its renewal is overdue.
    var certificateTime: Duration?
    var openDescriptors: UInt64?
    var maximumDescriptors: UInt64?
    var stored: Stored?
}

/// Remembers some counters of the last ten minutes, to tell present trouble from that of last week.
final class RecentCounts: Sendable {
    /// By how much counters have grown, and in what time.
    struct Growth: Sendable {
        var counts: [String: UInt64] = [:]
        var period: Duration = .zero

        subscript(name: String) -> UInt64 { counts[name] ?? 0 }

        /// The sum of the counters whose names begin with `prefix`.
        func sum(prefix: String, where isWanted: (String) -> Bool = { _ in true }) -> UInt64 {
            counts.reduce(0) { sum, count in
                count.key.hasPrefix(prefix) && isWanted(count.key) ? sum + count.value : sum
            }
        }
    }

    private struct Sample: Sendable {
        let at: Instant
        /// Without those that are still zero.
        let counters: [String: UInt64]
    }

    private static let interval = Duration.seconds(120)
    /// Ten minutes, and the sample before them.
    private static let kept = 6
    private static let prefixes = ["dropped-", "copies-", "http-connections-refused"]
    private static let names: Set = [
        "pauses", "refutations", "http-accept-failures", "inbox-messages-lost", "packets-overrun",
    ]

    private let samples = Mutex<Deque<Sample>>([])

    /// Adds a sample every two minutes, until the node has stopped.
    func follow(_ access: NodeAccess, _ counts: NamedCounts) {
        access.report { [weak self] report in
            guard let self, let report else { return }
            add(counts.now(with: report).counters, at: MonotonicClock.now)
            Task { [weak self] in
                try await Task.sleep(for: Self.interval)
                self?.follow(access, counts)
            }
        }
    }

    func add(_ counters: [String: UInt64], at now: Instant) {
        let watched = counters.filter { $0.value > 0 && Self.isWatched($0.key) }
        samples.withLock { samples in
            samples.append(Sample(at: now, counters: watched))
            if samples.count > Self.kept { samples.removeFirst() }
        }
    }

    /// By how much these counters have grown since the oldest sample.
    func growth(to counters: [String: UInt64], at now: Instant) -> Growth {
        guard let oldest = samples.withLock({ $0.first }) else { return Growth() }
        var growth = Growth(period: now - oldest.at)
        for (name, count) in counters where Self.isWatched(name) {
            // A counter that is new has begun at zero.
            let before = oldest.counters[name] ?? 0
            if count > before { growth.counts[name] = count - before }
        }
        return growth
    }

    private static func isWatched(_ name: String) -> Bool {
        names.contains(name) || prefixes.contains { name.hasPrefix($0) }
    }
}
