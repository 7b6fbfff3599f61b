// SPDX-License-Identifier: Apache-2.0

import Counting
import DequeModule
import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayMessages
import GatewayTraffic
import HTTPServer
import Journal
import Memberlist
import Reactor
import Synchronization

/// Turns a node's readiness, counters and journal into facts.
extension NodeFacts {
    /// `hasResumed` is that of the `Roster`; the missing members then have findings of their own.
    mutating func add(_ readiness: Node.Readiness, hasResumed: Bool = false) {
        joinFailures = readiness.joinFailures
        delayedAlertmanagers = readiness.delayedAlertmanagers
        if readiness.isLeaving {
            joinState = .leaving
        } else if let address = readiness.listedElsewhere {
            joinState = .listedElsewhere(address)
        } else if readiness.hasJoined || hasResumed && !readiness.isRejected {
            joinState = .settled
        } else if !readiness.isReady || readiness.isIncompatible {
            // A node that takes itself for the first is ready, but not well if others reject it.
            joinState = readiness.isRefused ? .refused : .searching
        } else {
            joinState = readiness.isFirst ? .first : .settled
        }
    }

    mutating func add(
        _ growth: RecentCounts.Growth,
        gauges: CountsByName,
        _ journal: JournalUsage?
    ) {
        counts = growth.counts.facts
        period = growth.period
        latest = growth.latest?.facts
        sinceForming = growth.sinceForming?.facts
        waitingMessages = gauges[.messagesWaiting]
        storage = journal?.facts
        storage?.isFull = gauges[.inboxFull] > 0
        storage?.isOutdated = gauges[.journalOutdated] > 0
    }

    mutating func add(_ takeover: Takeover?, among members: MemberSnapshot) {
        guard let takeover else { return }
        let former = takeover.member ?? ""
        let source: TakeoverFacts.Source =
            switch takeover.kind {
            case .otherMember:
                .member(former, isAlive: members.member(named: former)?.isPresent == true)
            case .backup: .backup
            case .copy: .copy
            case .deleted: .deletion
            }
        storage?.takeover = TakeoverFacts(
            from: source,
            written: takeover.written,
            inbox: takeover.inbox,
            outbox: takeover.outbox
        )
    }
}

/// The answers of a node's journal.
struct JournalUsage: Sendable {
    /// Why messages cannot be stored.
    var trouble: String?
    var lacksRoom: Bool = false
    var deadLetters: Int = 0
    var damaged: Int = 0
    var consumers: [ConsumerStatus] = []
    var stuck: [StuckConsumer] = []
    /// The messages of the inbox that wait for a reader.
    var backlog: Amount = .zero
    var hasDurableBacklog: Bool = true
    var unread = UnreadMessages()
    var hasHadReader: Bool = true
    /// The members for which durable messages wait.
    var outbox: [(recipient: OutboxRecipient, reason: OutboxReason)] = []
    var takeover: Takeover?
    var limits = JournalLimits()
    /// Whether the journal has told of its consumers, unread messages and outbox.
    var isComplete: Bool = true

    fileprivate var facts: StorageFacts {
        var facts = StorageFacts(readerTimeout: limits.readerTimeout)
        facts.trouble = trouble
        facts.lacksRoom = lacksRoom
        facts.isComplete = isComplete
        facts.backlog = backlog.messages
        facts.hasDurableBacklog = hasDurableBacklog
        facts.deadLetters = deadLetters
        facts.damaged = damaged
        facts.discardsAbandoned = limits.discardsAbandoned
        facts.isNearlyFull = limits.isNearlyFull(with: backlog)
        facts.consumers = consumers.map { consumer in
            let messages = Int(clamping: consumer.behind) + consumer.leased
            let loss: StorageFacts.Loss? = consumer.sinceLoss.map { (consumer.lost, $0) }
            return (consumer.name, consumer.topics, messages, consumer.idle, loss)
        }
        facts.stuck = stuck.map { ($0.name, $0.isAbsent, $0.messages) }
        facts.unread = unread.topics.map { ($0.name, $0.messages, $0.idle) }
        facts.hasHadReader = hasHadReader
        facts.unreadLoss = unread.sinceLoss.map { (unread.lost, $0) }
        let all: Amount = outbox.reduce(Amount.zero) { $0 + $1.recipient.held }
        let half: Amount = limits.outboxShare(whileHolding: all) / 2
        facts.outbox = outbox.map { member, reason in
            let isFilling = member.held.exceeds(half)
            return (
                member.name, member.held.messages, isFilling, member.age, member.timeLeft, reason
            )
        }
        return facts
    }
}

/// Numbers of `GET /self`, which findings read by the constants of `CountName`.
struct CountsByName: Sendable {
    var values: [String: UInt64] = [:]

    /// 0 if the counted feature is off, as the outbox is without a journal.
    subscript(name: CountName) -> UInt64 { values[name.text] ?? 0 }

    @available(*, unavailable, message: "a misspelt name would read as 0; use a constant")
    subscript(name: String) -> UInt64 { 0 }

    func sum(_ names: [CountName]) -> UInt64 { names.reduce(0) { $0 + self[$1] } }

    /// The numbers whose names begin with `prefix`, by the rest of the name.
    func all(_ prefix: CountName) -> [(rest: String, value: UInt64)] {
        values.filter { $0.key.hasPrefix(prefix.text) }
            .map { (String($0.key.dropFirst(prefix.text.count)), $0.value) }
    }

    fileprivate var facts: NodeFacts.Counts {
        var counts = NodeFacts.Counts()
        counts.pauses = self[.pauses]
        counts.refutations = self[.refutations]
        counts.packetsOverrun = self[.packetsOverrun]
        counts.incompatibleMessages = self[.droppedIncompatibleVersions]
        for (reason, count) in all(.dropped) { counts.drops[reason] = count }
        counts.refusedConnections = sum([
            .connectionsRefused, .connectionsRefusedForAddress, .acceptFailures,
        ])
        counts.cutConnections = self[.cutForMemory]
        counts.sentCopies = sum(CountName.sentCopies)
        counts.failedCopies = sum(CountName.failedCopies)
        counts.unstoredMessages = self[.inboxMessagesLost]
        counts.lostAccessLines = self[.accessLinesLost]
        counts.expiredMessages = self[.outboxExpired]
        return counts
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
        /// The growth since the cluster has formed, if that was within `period`.
        var sinceForming: CountsByName?
    }

    private struct Sample: Sendable {
        let at: Instant
        /// Without those that are still zero.
        let counters: [String: UInt64]
    }

    private static let interval = Duration.seconds(120)
    /// Ten minutes, and the sample before them.
    private static let kept = 6

    private let samples: Mutex<Deque<Sample>>
    /// The counters when the cluster was last seen to form.
    private let formed = Mutex<Sample?>(nil)

    /// Begins with zeros.
    ///
    /// A first reading would hide what the start has counted until then, such as the messages that
    /// have expired while the node was stopped.
    init(start: Instant) { samples = Mutex([Sample(at: start, counters: [:])]) }

    /// Adds a sample every two minutes, until the node has stopped.
    func follow(_ access: NodeAccess, _ counts: NamedCounts) {
        Task { [weak self] in
            try await Task.sleep(for: Self.interval)
            access.report { [weak self] report in
                guard let self, let report else { return }
                add(counts.now(with: report).counters, at: MonotonicClock.now)
                follow(access, counts)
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
    ///
    /// The start of hundreds of nodes pauses each of them. If all warned of that for ten minutes,
    /// the gossip of their tags would load the cluster as much as its start did.
    func growth(to counters: [String: UInt64], at now: Instant, isForming: Bool = false) -> Growth {
        let formed: Sample? = formed.withLock { formed in
            if isForming { formed = Sample(at: now, counters: counters) }
            return isForming ? nil : formed
        }
        let samples: Deque<Sample> = samples.withLock { $0 }
        guard let oldest = samples.first else { return Growth() }
        func growth(since sample: Sample) -> CountsByName {
            var counts = CountsByName()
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
            latest: samples.last { now - $0.at >= Self.interval }.map(growth(since:)),
            sinceForming: formed.flatMap { $0.at > oldest.at ? growth(since: $0) : nil }
        )
    }
}
