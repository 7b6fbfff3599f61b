// SPDX-License-Identifier: Apache-2.0

/// Decides which messages the inbox keeps (docs/cluster/messages.md, "What the inbox keeps").
///
/// A message is *owed* while a consumer has not acknowledged it, or no reader has fetched it. Owed
/// messages are the *backlog*; of the others only the recent ones stay.
/// Each deletion keeps the rule of docs/operate/journal.md, "When a durable message is deleted".
extension JournalOperation {
    /// Goes on to review the segments after a consumer was deleted; false once all are reviewed.
    package static func review() -> Self where Answer == Bool {
        .writing { journal throws(StorageFailure) in
            try journal.reviewSome()
            return journal.state.backlog.reviewFrom != nil
        }
    }
}

/// The owed part of the inbox, as the table `state` counts it.
package struct Backlog: Equatable, Sendable {
    /// Durable messages, which wait for their reader.
    package internal(set) var durable: Amount = .zero
    /// Other messages, which make room for newer ones.
    package internal(set) var others: Amount = .zero
    /// Messages that wait for their first reader.
    package internal(set) var unread: Int = 0
    /// Messages that were deleted before a reader had fetched them.
    package internal(set) var unreadLost: UInt64 = 0
    /// The journal's time of the last such deletion.
    var unreadLostAt: Int64?
    /// Messages that deleted consumers have lost, so that the sum of all losses never shrinks.
    var formerConsumersLost: UInt64 = 0
    /// Durable messages that are still stored, and are not owed.
    var fetched: Amount = .zero
    /// The `place` of the next segment that becomes `fetched`.
    var nextPlace: Int64 = 1
    /// Segments from this number on may have an outdated hold, because consumers came or went.
    var reviewFrom: UInt64?

    package var total: Amount { durable + others }

    fileprivate mutating func add(_ amount: Amount, to hold: Segment.Hold) {
        switch hold {
        case .durable: durable += amount
        case .owed: others += amount
        case .fetched: fetched += amount
        case .recent: break
        }
    }
}

extension Backlog {
    /// Reads the backlog's columns of the table `state`.
    init(_ row: StateRow) throws(StorageFailure) {
        durable = try row.amount("durable_messages", "durable_bytes")
        others = try row.amount("owed_messages", "owed_bytes")
        fetched = try row.amount("fetched_messages", "fetched_bytes")
        unread = try row.count("unread")
        unreadLost = try row.number("unread_lost")
        unreadLostAt = try row.optionalInteger("unread_lost_at")
        nextPlace = try row.integer("next_place")
        reviewFrom = try row.optionalInteger("review_from").map { UInt64(bitPattern: $0) }
        formerConsumersLost = try row.number("former_lost")
    }

    func listFields(to add: StateRow.Add) {
        add("", "durable_messages", Int64(durable.messages))
        add("", "durable_bytes", Int64(durable.bytes))
        add("", "owed_messages", Int64(others.messages))
        add("", "owed_bytes", Int64(others.bytes))
        add("", "fetched_messages", Int64(fetched.messages))
        add("", "fetched_bytes", Int64(fetched.bytes))
        add("", "unread", Int64(unread))
        add("", "unread_lost", Int64(bitPattern: unreadLost))
        add("", "unread_lost_at", unreadLostAt)
        add("", "next_place", nextPlace)
        add("", "review_from", reviewFrom.map { Int64(bitPattern: $0) })
        add("", "former_lost", Int64(bitPattern: formerConsumersLost))
    }
}

extension JournalTransaction {
    // MARK: Holds

    /// Stores a new segment, and tells the consumers that want it.
    ///
    /// - `wasFetched`: whether a reader has had the messages before, as it has a dead letter.
    mutating func store(_ new: NewSegment, wasFetched: Bool = false) throws(StorageFailure) {
        var segment = Segment(
            first: new.first,
            last: new.last,
            size: new.amount.bytes,
            topic: new.head.topic,
            isDurable: new.isDurable,
            unread: new.awaitsReader && !wasFetched ? new.amount.messages : 0,
            hold: .durable
        )
        for index in state.consumers.indices where state.consumers[index].wants(segment.topic) {
            let count = segment.count(from: state.consumers[index].next)
            state.consumers[index].add(waiting: count, at: now)
        }
        if !segment.isDurable { segment.hold = try isOwed(segment) ? .owed : .recent }
        try insert(segment, with: new)
        state.messages.add(segment.first...segment.last, bytes: segment.size)
        state.backlog.add(segment.amount, to: segment.hold)
        if segment.unread > 0 { try addUnread(segment.unread, of: segment.topic) }
    }

    private func isOwed(_ segment: Segment) throws(StorageFailure) -> Bool {
        guard segment.unread == 0 else { return true }
        for consumer in state.consumers where try needs(consumer, segment) { return true }
        return false
    }

    private func needs(_ consumer: Consumer, _ segment: Segment) throws(StorageFailure) -> Bool {
        guard consumer.wants(segment.topic) else { return false }
        guard consumer.next > segment.last else { return true }
        return try hasLease(consumer, within: segment.first...segment.last)
    }

    /// Corrects the hold of a segment whose readers have changed; returns whether it is owed.
    @discardableResult
    mutating func review(_ segment: Segment) throws(StorageFailure) -> Bool {
        let isOwed = try isOwed(segment)
        guard isOwed != (segment.hold == .owed || segment.hold == .durable) else { return isOwed }
        var changed = segment
        if segment.isDurable {
            changed.hold = isOwed ? .durable : .fetched(place: state.backlog.nextPlace)
            state.backlog.nextPlace += 1
        } else {
            changed.hold = isOwed ? .owed : .recent
        }
        state.backlog.add(.zero - segment.amount, to: segment.hold)
        state.backlog.add(segment.amount, to: changed.hold)
        try update(changed)
        return isOwed
    }

    /// Reviews the segments that have one of these messages.
    mutating func review(_ numbers: ClosedRange<UInt64>) throws(StorageFailure) {
        for segment in try segments(with: numbers) { try review(segment) }
    }

    /// Segments that one step reviews, so that no transaction holds up the others for long.
    private static let reviewedAtOnce: Int = 1_024

    fileprivate mutating func reviewSome() throws(StorageFailure) {
        guard let first = state.backlog.reviewFrom else { return }
        let some = try segments(
            "WHERE last >= ? ORDER BY last LIMIT ?",
            [.number(first), .count(Self.reviewedAtOnce)]
        ) { _ in false }
        for segment in some { try review(segment) }
        let isDone = some.count < Self.reviewedAtOnce
        state.backlog.reviewFrom = isDone ? nil : some.last.map { $0.last + 1 }
    }

    // MARK: Room for durable messages

    /// Whether the backlog has room for more durable messages.
    ///
    /// They leave a tenth of the inbox to other messages, which would otherwise be lost on arrival.
    /// They may always take half of it, so that a flood of others cannot keep them out. One always
    /// fits, or a message above the limit would hold up its sender's outbox until it expires.
    func hasRoom(forDurable more: Amount) -> Bool {
        state.backlog.durable.messages + more.messages == 1
            || !shortage(forDurable: more).exceeds(.zero)
    }

    private func shortage(forDurable more: Amount) -> Amount {
        let limit = limits.inbox
        let room = Amount.max(limit / 2, limit - limit / 10 - state.backlog.others)
        return state.backlog.durable + more - room
    }

    /// The dead letters that have outgrown their own room, and so hold up senders.
    var overflow: Amount {
        guard state.deadLetters.exceeds(limits.deadLetters) else { return .zero }
        return Amount.max(Amount(messages: 1, bytes: 0), state.deadLetters - limits.deadLetters)
    }

    /// Returns whether there is room, for which it deletes the oldest messages without readers.
    mutating func makeRoom(forDurable arriving: Amount) throws(StorageFailure) -> Bool {
        let more = arriving + overflow
        if hasRoom(forDurable: more) { return true }
        for hold in [Segment.Hold.owed, .durable] where hold == .owed || limits.discardsAbandoned {
            while !hasRoom(forDurable: more), let segment = try oldest(hold),
                try isAbandoned(segment)
            {
                try drop(segment, until: shortage(forDurable: more))
            }
        }
        return hasRoom(forDurable: more)
    }

    /// Whether all readers that the segment waits for have been away for `readerTimeout`.
    private func isAbandoned(_ segment: Segment) throws(StorageFailure) -> Bool {
        let timeout = Int64(limits.readerTimeout / .milliseconds(1))
        for consumer in state.consumers where now - consumer.idleSince < timeout {
            if try needs(consumer, segment) { return false }
        }
        return segment.unread == 0 ? true : try hasNoReader(segment, within: timeout)
    }

    // MARK: Deleting

    /// Deletes the oldest messages while the inbox is above a limit, but no owed durable one.
    ///
    /// The writer calls this once, at the end of each transaction.
    mutating func trimInbox() throws(StorageFailure) {
        try reviewSome()
        while let (segment, excess) = try surplus() {
            if try !review(segment) { try drop(segment, until: excess) }
        }
        while state.messages.amount.exceeds(limits.inbox), let segment = try oldest(.owed) {
            try drop(segment, until: state.messages.amount - limits.inbox)
        }
        try trimTransient()
        if diskRoom < limits.batchBytes { try freePages() }
    }

    /// What one transaction deletes for a full disk; more might not fit into the log.
    private static let freedAtOnce = Amount(messages: 1_000, bytes: 1 << 20)

    /// Deletes durable messages that all readers have had, so that new ones can take their pages.
    private mutating func freePages() throws(StorageFailure) {
        let goal = Amount.max(limits.lastPage, state.backlog.fetched - Self.freedAtOnce)
        while state.backlog.fetched.exceeds(goal), let segment = try firstFetched() {
            if try !review(segment) { try drop(segment, until: state.backlog.fetched - goal) }
        }
    }

    /// Returns the next segment that no reader needs and that must go, and how much must go.
    ///
    /// Durable messages and others have `JournalLimits.recent` each. Otherwise a reader that
    /// catches up on durable ones would push out the others that it has not come to yet.
    private func surplus() throws(StorageFailure) -> (Segment, excess: Amount)? {
        let all = state.messages.amount
        let fetched = state.backlog.fetched
        let recent = all - state.backlog.total - fetched
        if recent.exceeds(limits.recent), let segment = try oldest(.recent) {
            return (segment, recent - limits.recent)
        }
        guard fetched.exceeds(limits.recent) || all.exceeds(limits.inbox) else { return nil }
        if fetched.exceeds(limits.recent) {
            return try firstFetched().map { ($0, fetched - limits.recent) }
        }
        let candidates = [try firstFetched(), try oldest(.recent)].compactMap(\.self)
        return candidates.min { $0.last < $1.last }.map { ($0, all - limits.inbox) }
    }

    private func firstFetched() throws(StorageFailure) -> Segment? {
        try segments("WHERE hold > 0 ORDER BY hold") { _ in true }.first
    }

    func oldest(_ hold: Segment.Hold) throws(StorageFailure) -> Segment? {
        try segments("WHERE hold = ? ORDER BY last", [hold.stored]) { _ in true }.first
    }

    /// Deletes the first messages of a segment until `excess` is gone.
    ///
    /// Counts them as lost for each consumer that has not had them. A leased message is lost only
    /// if its lease expires.
    private mutating func drop(_ segment: Segment, until excess: Amount)
        throws(StorageFailure)
    {
        var gone = segment.amount
        if segment.count > 1, !excess.exceeds(gone) {
            gone = .zero
            try read(segment, from: segment.first) { entry in
                gone += Amount(messages: 1, bytes: entry.message.size)
                return excess.exceeds(gone)
            }
            // A damaged message has lost the size of its payload.
            if gone.messages == segment.count { gone = segment.amount }
        }
        var rest = segment
        rest.first += UInt64(gone.messages)
        rest.size -= gone.bytes
        rest.unread = min(segment.unread, segment.count - gone.messages)
        if gone.messages == segment.count { try delete(segment) } else { try update(rest) }

        for index in state.consumers.indices where state.consumers[index].wants(segment.topic) {
            let next = state.consumers[index].next
            let lost = segment.count(from: next) - rest.count(from: next)
            state.consumers[index].lose(waiting: lost, at: now)
        }
        try loseUnread(segment.unread - rest.unread, of: segment.topic)
        state.backlog.add(.zero - gone, to: segment.hold)
        state.messages.remove(gone, through: rest.first - 1)
        try noteDeletion(through: rest.first - 1, of: segment.topic)
        if state.messages.first == segment.first {
            let oldest = try connection.row("SELECT first FROM segment ORDER BY last LIMIT 1")
            if let oldest { state.messages.begin(at: try oldest.number(0)) }
        }
    }
}
