// SPDX-License-Identifier: Apache-2.0

import Journal
import Reactor
import Serf
import Synchronization

/// Decides which user events of other members are new, and when readers must hear of a gap.
///
/// With a journal, it stores how far it has come before readers get an event. So no event is shown
/// again after a restart. One that a crash hides in between falls into the gap `restarted`.
final class EventReceiver: Sendable {
    /// What readers are to be shown.
    enum Arrival: Equatable, Sendable {
        case event(UserEvent)
        /// Events of this sender may never come.
        case gap
    }

    typealias Show = @Sendable ([Arrival]) -> Void

    /// Senders whose position is kept; above it all are forgotten.
    private static let senderLimit = 16_384
    /// Three rounds of gossip, by which an event may be behind a later one.
    private static let gossipTime: Duration = .milliseconds(600)

    /// What the journal had at the start.
    let marks: EventMarks
    let journal: JournalStore?
    private let positions: Mutex<[String: EventMarks.Position]>
    /// The members whose latest run has marked the end of its events.
    private let endedRuns = Mutex<Set<String>>([])
    private let closed = Atomic<Bool>(false)
    /// The mark of Serf's events in this run, and when it has last risen.
    private let serf = Mutex<(end: UInt64, time: ContinuousClock.Instant?)>((0, nil))

    init(_ marks: EventMarks = EventMarks(), in journal: JournalStore? = nil) {
        self.marks = marks
        self.journal = journal
        positions = Mutex(marks.positions)
    }

    var isClosed: Bool { closed.load(ordering: .relaxed) }

    /// Takes a batch of a member's `EventOutbox`, and calls `show` once; false after `close`.
    @discardableResult
    func receive(_ batch: OutboxBatch, from sender: String, _ show: @escaping Show) -> Bool {
        // The lock keeps the order if a member sends again while its first call is being handled.
        positions.withLock { positions in
            guard !isClosed else { return false }
            let isFull = positions.count >= Self.senderLimit && positions[sender] == nil
            if isFull { positions = [:] }
            let (position, arrivals) = Self.read(batch, after: positions[sender])
            positions[sender] = position
            if position.highest == Self.ended { endedRuns.withLock { _ = $0.insert(sender) } }
            after(.markEvents(of: sender, at: position, isOnly: isFull)) { show(arrivals) }
            return true
        }
    }

    /// Runs `publish`, which shows an event of this node, before `close` or not at all.
    func unlessClosed<Failure>(_ publish: () throws(Failure) -> Int) throws(Failure) -> Int? {
        try positions.withLock { _ throws(Failure) in
            isClosed ? nil : try publish()
        }
    }

    /// Whether the latest run of a member has marked the end of its events.
    func hasEnded(_ sender: String) -> Bool { endedRuns.withLock { $0.contains(sender) } }

    /// Forgets that mark, for a member that has returned or was removed.
    func forgetEnd(of sender: String) { endedRuns.withLock { _ = $0.remove(sender) } }

    /// Whether events of a member have come, but not the mark with which their run ends.
    func isOpen(_ sender: String) -> Bool {
        positions.withLock { $0[sender].map { $0.highest != Self.ended } ?? false }
    }

    /// Takes what a Serf cluster brings, on the gossip thread; calls `show` if it concerns readers.
    func receive(_ output: SerfOutput, _ show: @escaping Show) {
        positions.withLock { _ in
            if case .event(let event) = output {
                let isTaken: Bool = serf.withLock { latest in
                    if event.time < latest.end { return true }
                    if isClosed { return false }
                    latest = (event.time + 1, .now)
                    return true
                }
                if isTaken { take(output, show) }
            } else if !isClosed {
                take(output, show)
            }
        }
    }

    /// Takes no further events, so that the members bring them to the next process.
    ///
    /// That process shows no event of Serf below the mark, so those still get their time to come.
    /// `limit` is for the disk, behind which the last events are shown.
    func close(within limit: Duration) async {
        positions.withLock { _ in closed.store(true, ordering: .relaxed) }
        if let time = serf.withLock(\.time) { try? await Task.sleep(until: time + Self.gossipTime) }
        _ = await Waiter<Void>.value(within: limit) { done in
            after(.markSerfEvents(before: 0)) { done(()) }
        }
    }

    private func take(_ output: SerfOutput, _ show: @escaping Show) {
        switch output {
        case .event(let event):
            after(.markSerfEvents(before: event.time + 1)) { show([.event(event)]) }
        case .eventsBegin(let time): after(.markSerfEvents(before: time)) {}
        // Stores nothing, and keeps the gap behind the events before it.
        case .eventsMissed: after(.markSerfEvents(before: 0)) { show([.gap]) }
        default: break
        }
    }

    /// Runs `work` when a mark is stored, or cannot be: a full disk stops no event.
    private func after(_ mark: JournalOperation<Void>, _ work: @escaping @Sendable () -> Void) {
        guard let journal else { return work() }
        journal.perform(mark) { _ in work() }
    }

    /// Returns what is new in a batch, and the sender's position after it.
    static func read(
        _ batch: OutboxBatch,
        after former: EventMarks.Position?
    ) -> (EventMarks.Position, [Arrival]) {
        // The highest number that has come; `nil` for a member's first batch.
        var highest = former.map { $0.outbox == batch.identity ? $0.highest : 0 }
        var arrivals: [Arrival] = []
        var hasGap = former.map { $0.outbox != batch.identity && $0.highest != ended } ?? false
        for entry in batch.entries where entry.number > highest ?? 0 {
            if let highest, entry.number > highest + 1 { hasGap = true }
            highest = entry.number
            switch EventEntry(entry.payload) {
            case .event(let event)?:
                arrivals += hasGap ? [.gap, .event(event)] : [.event(event)]
                hasGap = false
            case .restarted(let outbox)?:
                if former != EventMarks.Position(outbox: outbox, highest: ended) { hasGap = true }
            case .dropped?: hasGap = true
            case .ended?: highest = ended
            case nil: break
            }
        }
        if hasGap { arrivals.append(.gap) }
        return (EventMarks.Position(outbox: batch.identity, highest: highest ?? 0), arrivals)
    }

    /// The highest number of an outbox whose last entry has come.
    private static let ended = UInt64.max
}
