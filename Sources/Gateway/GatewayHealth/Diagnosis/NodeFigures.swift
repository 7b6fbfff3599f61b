// SPDX-License-Identifier: Apache-2.0

import Counting
import DequeModule
import Determinism
import GatewayAPI
import GatewayCluster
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
        var consumers: [ConsumerStatus] = []
        /// The messages of the inbox that wait for a reader.
        var backlog: Amount = .zero
        var unread: UnreadMessages = UnreadMessages()
        /// The members for which durable messages wait.
        var outbox: [(recipient: OutboxRecipient, reason: OutboxReason)] = []
        var limits = JournalLimits()
        /// Whether the journal has told of its consumers, unread messages and outbox.
        var isComplete: Bool = true
    }

    var name: String
    /// `nil` counts as ready.
    var readiness: Node.Readiness?
    /// Whether the roster is complete.
    var knowsMembers = true
    /// The bound address, if the machine does not have it any more.
    var lostAddress: String?
    var uptime: Duration = .zero
    var healthScore = 0
    /// Whether members have fallen silent lately, which worsens the health score as well.
    var hasSilentMembers = false
    /// The present lengths of queues, and the other gauges.
    var queues = CountsByName()
    /// By how much counters have grown recently.
    var growth = RecentCounts.Growth()
    /// How long the certificate of the API is still valid; `nil` unless its renewal is overdue.
    var certificateTime: Duration?
    var openDescriptors: UInt64?
    var maximumDescriptors: UInt64?
    var stored: Stored?
}

/// Numbers of `GET /self`, which findings read by the constants of `CountName`.
struct CountsByName: Sendable {
    var values: [String: UInt64] = [:]

    /// 0 if the node lacks the part that counts this number.
    subscript(name: CountName) -> UInt64 { values[name.text] ?? 0 }

    @available(*, unavailable, message: "a misspelt name would read as 0; use a constant")
    subscript(name: String) -> UInt64 { 0 }

    func sum(_ names: [CountName]) -> UInt64 { names.reduce(0) { $0 + self[$1] } }

    /// The numbers whose names begin with `prefix`, by the rest of the name.
    func all(_ prefix: CountName) -> [(rest: String, value: UInt64)] {
        values.filter { $0.key.hasPrefix(prefix.text) }
            .map { (String($0.key.dropFirst(prefix.text.count)), $0.value) }
    }
}

/// Remembers the counters of the last ten minutes, to tell present trouble from that of last week.
final class RecentCounts: Sendable {
    /// By how much counters have grown, and in what time.
    struct Growth: Sendable {
        var counts = CountsByName()
        var period: Duration = .zero
        /// The growth in the last two to four minutes; `nil` if no sample is that old.
        var latest: CountsByName?
    }

    private struct Sample: Sendable {
        let at: Instant
        /// Without those that are still zero.
        let counters: [String: UInt64]
    }

    private static let interval = Duration.seconds(120)
    /// Ten minutes, and the sample before them.
    private static let kept = 6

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
        let sample = Sample(at: now, counters: counters.filter { $0.value > 0 })
        samples.withLock { samples in
            samples.append(sample)
            if samples.count > Self.kept { samples.removeFirst() }
        }
    }

    /// By how much these counters have grown since the oldest sample.
    func growth(to counters: [String: UInt64], at now: Instant) -> Growth {
        let samples: Deque<Sample> = samples.withLock { $0 }
        guard let oldest = samples.first else { return Growth() }
        func growth(since sample: Sample) -> CountsByName {
            var counts: CountsByName = CountsByName()
            for (name, count) in counters {
                // A counter that is new has begun at zero.
                let before: UInt64 = sample.counters[name] ?? 0
                if count > before { counts.values[name] = count - before }
            }
            return counts
        }
        return Growth(
            counts: growth(since: oldest),
            period: now - oldest.at,
            latest: samples.last { now - $0.at >= Self.interval }.map(growth(since:))
        )
    }
}
