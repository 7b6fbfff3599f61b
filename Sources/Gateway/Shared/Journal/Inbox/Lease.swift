// SPDX-License-Identifier: Apache-2.0

/// Leases messages to consumers, and ends the leases.
///
/// `GatewayMessages/Inbox/ConsumerQueue` performs these operations.
extension JournalOperation {
    /// Leases the next messages of the inbox to a named consumer.
    ///
    /// Every consumer gets every message; clients that ask under one name share the messages. A
    /// message that is not acknowledged within `duration` is leased again, and becomes a dead
    /// letter after `JournalLimits.deliveryAttempts`. The answer ends after `limit` messages, or
    /// with the message whose payload reaches `payloadBytes`. A new consumer begins at `start`, and
    /// keeps its `topics`. Without `transient`, the transient messages that the consumer passes are
    /// not leased to it later.
    package static func lease(
        to name: String,
        from start: ConsumerStart = .oldest,
        topics: [String] = [],
        limit: Int,
        payloadBytes: Int,
        for duration: Duration,
        transient: Bool = true
    ) -> Self where Answer == LeaseAnswer {
        let topics = Set(topics).sorted()
        return .writing(bytes: name.utf8.count) { journal throws(StorageFailure) in
            let known = journal.index(ofConsumer: name)
            if let own = known.map({ journal.state.consumers[$0].topics }) {
                guard topics.isEmpty || topics == own else { return .otherTopics(own) }
            } else if journal.state.consumers.count >= journal.limits.consumers {
                return .tooManyConsumers(limit: journal.limits.consumers)
            }
            let index =
                if let known { known } else {
                    try journal.addConsumer(name, of: topics, from: start)
                }
            var leasing = Leasing(
                index: index,
                room: Amount(messages: limit, bytes: payloadBytes),
                ends: journal.state.clock.after(duration)
            )
            let missed: UInt64 =
                known == nil && start == .oldest
                ? try journal.unreadLoss(for: journal.state.consumers[index]) : 0
            var lease: Lease = try leasing.run(withTransient: transient, in: &journal)
            lease.lost += missed
            return .leased(lease)
        }
    }

    /// Marks messages as done, also those whose lease has expired.
    ///
    /// The answer names the messages that the consumer did not hold: acknowledged before, dead,
    /// reported as lost, or never leased to it.
    package static func acknowledge(_ sequences: [UInt64], by name: String) -> Self
    where Answer == [UInt64] {
        .writing(bytes: 8 * sequences.count) { journal throws(StorageFailure) in
            guard let index = journal.index(ofConsumer: name) else { return sequences }
            journal.state.consumers[index].idleSince = journal.now
            var unknown: [UInt64] = []
            for run in sequences.runs {
                let held = try journal.removeLeases(within: run, of: index).map(\.numbers)
                for numbers in held { try journal.review(numbers) }
                unknown += run.elements(outside: held)
            }
            return unknown
        }
    }

    /// Ends leases whose client left before it got the messages: they are leased again at once,
    /// and these leases do not count as attempts.
    ///
    /// A later attempt stays leased. The answer is the number of messages whose leases have ended.
    package static func takeBack(_ lease: Lease, of name: String) -> Self where Answer == Int {
        let given = LeasedRange.ranges(of: lease.entries, ends: 0)
        return .writing(bytes: 32 * given.count) { journal throws(StorageFailure) in
            guard let index = journal.index(ofConsumer: name) else { return 0 }
            var ended = 0
            for range in given {
                for var held in try journal.removeLeases(within: range.numbers, of: index) {
                    if held.attempt == range.attempt {
                        held.attempt = held.attempt - 1
                        held.ends = journal.now
                        ended += held.numbers.count
                    }
                    try journal.addLease(held, to: index)
                }
            }
            return ended
        }
    }
}

/// Messages that one consumer may work on; others of its name do not get them before the lease
/// expires.
package struct Lease: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package var sequence: UInt64
        /// 1 for a message that is leased for the first time.
        package var attempt: Int
        package var message: JournalMessage
    }

    package init() {}

    package var entries: [Entry] = []
    /// Messages that the inbox deleted before the consumer acknowledged them.
    package var lost: UInt64 = 0
    /// Messages that became dead letters, because they had been leased too often or are damaged.
    package var dead: Int = 0
    /// Messages of the inbox that were not leased to this consumer yet.
    package var behind: UInt64 = 0
    /// If `entries` is empty: how long until the consumer's next lease expires.
    package var again: Duration?
}

/// The answer to a consumer that asks for messages.
package enum LeaseAnswer: Equatable, Sendable {
    case leased(Lease)
    /// The name is new, and there are `limit` consumers already.
    case tooManyConsumers(limit: Int)
    /// The consumer was created with these topics, and not with those of the request.
    case otherTopics([String])
}

/// Puts one lease together.
private struct Leasing {
    /// Messages that one lease turns into dead letters; the next lease continues with the others.
    private static let deadAtOnce: Int = 1_000
    /// When a message that has found no room among the dead letters is looked at again.
    private static let postponement: Duration = .seconds(10)

    /// The place of the consumer in `JournalState.consumers`.
    let index: Int
    /// The messages and the bytes of payload that the lease still takes.
    var room: Amount
    /// When the lease expires, in the journal's time.
    let ends: Int64
    private var lease = Lease()
    /// The new leases, stored at the end: one of no duration would be found expired again.
    private var ranges: [LeasedRange] = []
    /// The messages that are leased for the first time.
    private var fetched: [ClosedRange<UInt64>] = []
    /// The messages that have had all their attempts.
    private var exhausted: [ClosedRange<UInt64>] = []
    private var exhaustedCount: Int = 0

    init(index: Int, room: Amount, ends: Int64) {
        self.index = index
        self.room = room
        self.ends = ends
    }

    private var isFull: Bool { room.messages <= 0 || room.bytes <= 0 }

    mutating func run(withTransient: Bool, in journal: inout JournalTransaction)
        throws(StorageFailure) -> Lease
    {
        try chooseTransient(withTransient, in: &journal)
        let consumer = journal.state.consumers[index]
        if journal.behind(consumer) > 0, consumer.leases < journal.limits.leasesPerConsumer {
            try leaseExpired(onlyUrgent: true, in: &journal)
            try leaseNew(in: &journal)
            try leaseExpired(onlyUrgent: false, in: &journal)
        } else {
            try leaseExpired(onlyUrgent: false, in: &journal)
            try leaseNew(in: &journal)
        }
        for range in ranges { try journal.addLease(range, to: index) }
        for numbers in exhausted { try journal.review(numbers) }
        for numbers in fetched { try journal.noteFetch(of: numbers) }
        if ranges.count > fetched.count || !exhausted.isEmpty {
            lease.entries.sort { $0.sequence < $1.sequence }
        }
        journal.state.consumers[index].idleSince = journal.now
        lease.lost += journal.state.consumers[index].tell(at: journal.now)
        lease.behind = journal.behind(journal.state.consumers[index])
        if lease.entries.isEmpty, let first = try journal.firstLease(of: index) {
            lease.again = .milliseconds(max(0, first.ends - journal.now))
        }
        return lease
    }

    /// Has the consumer leave transient messages out from now on, or get them from its position on.
    private mutating func chooseTransient(_ isWanted: Bool, in journal: inout JournalTransaction)
        throws(StorageFailure)
    {
        let consumer = journal.state.consumers[index]
        let transient = journal.state.transient
        guard isWanted, consumer.topics.isEmpty else {
            return journal.state.consumers[index].transient = nil
        }
        if let count = consumer.transient {
            lease.lost += transient.forgotten(after: count)
            return journal.state.consumers[index].transient = max(count, transient.forgotten)
        }
        // Counts rows, but only when a consumer is new or changes its mind, and a small room.
        let row = try journal.connection.row(
            "SELECT count(*) FROM transient WHERE sequence >= ?",
            [.number(consumer.next)]
        )
        journal.state.consumers[index].transient = transient.received - (try row?.number(0) ?? 0)
    }

    /// Leases again what was not acknowledged in time, beginning with what expired first.
    ///
    /// - `onlyUrgent`: leaves out what must let new messages go first; see `firstUrgentLease`.
    private mutating func leaseExpired(onlyUrgent: Bool, in journal: inout JournalTransaction)
        throws(StorageFailure)
    {
        while !isFull, exhaustedCount < Self.deadAtOnce,
            let range = try onlyUrgent
                ? journal.firstUrgentLease(of: index, lasting: ends - journal.now)
                : journal.firstLease(of: index),
            range.ends <= journal.now
        {
            let isDead = range.attempt >= journal.limits.deliveryAttempts
            let size = isDead ? Amount(messages: Self.deadAtOnce, bytes: 8 << 20) : room
            let (entries, numbers) = try journal.messages(of: range, size)
            _ = try journal.removeLeases(within: numbers, of: index)
            lose(numbers.count - entries.count, areTransient: range.areTransient, in: &journal)
            if isDead {
                try giveUp(entries, after: range.attempt, in: &journal)
                exhausted.append(numbers)
                exhaustedCount += numbers.count
            } else {
                ranges += add(entries, attempt: range.attempt + 1)
                try giveUpDamaged(among: entries, after: range.attempt, in: &journal)
            }
        }
    }

    private mutating func giveUpDamaged(
        among entries: [JournalPage.Entry],
        after attempts: Int,
        in journal: inout JournalTransaction
    ) throws(StorageFailure) {
        let damaged: [JournalPage.Entry] = entries.filter(\.message.isDamaged)
        guard !damaged.isEmpty else { return }
        try giveUp(damaged, after: attempts, in: &journal)
        exhausted += damaged.map(\.sequence).runs
        exhaustedCount += damaged.count
    }

    /// Turns messages into dead letters.
    private mutating func giveUp(
        _ entries: [JournalPage.Entry],
        after attempts: Int,
        in journal: inout JournalTransaction
    ) throws(StorageFailure) {
        let name = journal.state.consumers[index].name
        var postponed: [Lease.Entry] = []
        for entry in entries {
            switch try journal.addDeadLetter(entry, of: name, attempts: attempts) {
            case .deadLetter: lease.dead += 1
            case .lost: lose(1, areTransient: entry.message.isTransient, in: &journal)
            case .postponed: postponed.append(Lease.Entry(entry, attempt: attempts))
            }
        }
        let later = journal.state.clock.after(Self.postponement)
        ranges += LeasedRange.ranges(of: postponed, ends: later)
    }

    private mutating func lose(
        _ count: Int,
        areTransient: Bool,
        in journal: inout JournalTransaction
    ) {
        lease.lost += UInt64(count)
        if !areTransient { journal.state.consumers[index].lose(count, at: journal.now) }
    }

    /// Leases messages that the consumer has not had yet.
    private mutating func leaseNew(in journal: inout JournalTransaction) throws(StorageFailure) {
        // An empty lease would say that no message waits.
        while try leasePage(in: &journal) > 0, lease.entries.isEmpty,
            exhaustedCount < Self.deadAtOnce
        {}
    }

    /// Returns how many messages of the page are damaged.
    private mutating func leasePage(in journal: inout JournalTransaction) throws(StorageFailure)
        -> Int
    {
        let consumer = journal.state.consumers[index]
        let held = ranges.reduce(consumer.leases) { $0 + $1.numbers.count }
        let count = min(room.messages, journal.limits.leasesPerConsumer - held)
        guard !isFull, count > 0 else { return 0 }
        let page = try journal.page(
            from: consumer.next,
            Amount(messages: count, bytes: room.bytes),
            transient: consumer.transient != nil,
            topics: consumer.topics
        )
        for range in add(page.entries, attempt: 1) {
            ranges.append(range)
            if range.areTransient {
                journal.state.consumers[index].transient? += UInt64(range.numbers.count)
            } else {
                journal.state.consumers[index].waiting -= range.numbers.count
                fetched.append(range.numbers)
            }
        }
        journal.state.consumers[index].next = page.next
        let damaged: [JournalPage.Entry] = page.entries.filter(\.message.isDamaged)
        guard !damaged.isEmpty else { return 0 }
        let owed: [UInt64] = damaged.filter { !$0.message.isTransient }.map(\.sequence)
        journal.state.consumers[index].waiting -= owed.count
        journal.state.consumers[index].transient? += UInt64(damaged.count - owed.count)
        fetched = (fetched + owed.runs).sorted { $0.lowerBound < $1.lowerBound }
        try giveUpDamaged(among: page.entries, after: 0, in: &journal)
        return damaged.count
    }

    /// Adds the messages that are intact to the lease, and returns their ranges.
    private mutating func add(_ entries: [JournalPage.Entry], attempt: Int) -> [LeasedRange] {
        var leased = entries.map { Lease.Entry($0, attempt: attempt) }
        leased.removeAll(where: \.message.isDamaged)
        let bytes = entries.reduce(0) { $0 + $1.message.content.count }
        room -= Amount(messages: leased.count, bytes: bytes)
        if lease.entries.isEmpty { lease.entries = leased } else { lease.entries += leased }
        return LeasedRange.ranges(of: leased, ends: ends)
    }
}

extension Lease.Entry {
    fileprivate init(_ entry: JournalPage.Entry, attempt: Int) {
        self.init(sequence: entry.sequence, attempt: attempt, message: entry.message)
    }
}

extension ClosedRange<UInt64> {
    /// The numbers that are in none of these parts, which are sorted.
    fileprivate func elements(outside parts: [ClosedRange<UInt64>]) -> [UInt64] {
        var elements: [UInt64] = []
        var next: UInt64 = lowerBound
        for part in parts {
            elements += next..<part.lowerBound
            next = part.upperBound + 1
        }
        return next > upperBound ? elements : elements + (next...upperBound)
    }
}
