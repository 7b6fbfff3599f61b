// SPDX-License-Identifier: Apache-2.0

/// Deletes a consumer, and says beforehand what that costs.
///
/// `GatewayMessages/Inbox/ConsumersRoute` performs these operations.
extension JournalOperation {
    /// Deletes a consumer and its leases; its dead letters stay.
    ///
    /// Call `review()` afterwards. False if there is no such consumer.
    ///
    /// - `workerReturn`: within what time after the end of its leases a running worker will ask
    ///   again. That request makes the consumer anew, and it goes on where it was.
    package static func deleteConsumer(_ name: String, workerReturn: Duration? = nil) -> Self
    where Answer == Bool {
        .writing { journal throws(StorageFailure) in
            guard let index = journal.index(ofConsumer: name) else { return false }
            let consumer = journal.state.consumers.remove(at: index)
            if let workerReturn {
                let busy = try journal.busyTime(of: consumer)
                try journal.addBookmark(for: consumer, lasting: busy + workerReturn)
            }
            let id = StoredValue.integer(consumer.id)
            journal.state.backlog.formerConsumersLost += consumer.lost
            try journal.connection.run("DELETE FROM lease WHERE consumer = ?", [id])
            try journal.connection.run("DELETE FROM consumer WHERE id = ?", [id])
            journal.state.backlog.reviewFrom = 0
            return true
        }
    }

    /// Returns what deleting a consumer would do; `nil` if there is no such consumer.
    package static func previewDeletion(of name: String) -> Self
    where Answer == ConsumerDeletion? {
        .reading { journal throws(StorageFailure) in
            guard let index = journal.index(ofConsumer: name) else { return nil }
            let consumer = journal.state.consumers[index]
            let unacknowledged = consumer.waiting + consumer.leases
            let kept = try journal.unreadMessages(ahead: consumer)
            let stored = try journal.storedMessages(of: consumer.topics, from: 0)
            return ConsumerDeletion(
                discarded: unacknowledged - kept,
                leased: consumer.leases,
                kept: kept,
                repeated: max(0, stored - unacknowledged),
                isBusy: try journal.busyTime(of: consumer) > .zero,
                abandoned: try AbandonedMessages(of: consumer, in: journal)
            )
        }
    }

    /// Gives up some of the messages that a deleted consumer has left; returns the rest.
    package static func giveUp(_ messages: AbandonedMessages) -> Self
    where Answer == AbandonedMessages? {
        .writing { journal throws(StorageFailure) in try messages.giveUpSome(in: &journal) }
    }
}

/// The unread durable messages that only one consumer wants, in an inbox that is nearly full.
///
/// Deleting the consumer gives them up. They would otherwise go on waiting for a first reader, and
/// hold up the senders of all other topics.
package struct AbandonedMessages: Equatable, Sendable {
    /// Segments that one step looks at, so that no transaction holds up the others for long.
    private static let segmentsAtOnce: Int = 1_024
    private static let clause: String = "WHERE hold = ? AND last >= ? AND last < ? ORDER BY last"

    /// How many they were before the deletion.
    package private(set) var count: Int = 0
    private let consumer: Consumer
    private var next: UInt64
    /// Messages from this number on have come too late for the consumer.
    private let end: UInt64

    /// `nil` if the inbox has room.
    fileprivate init?(of consumer: Consumer, in journal: JournalTransaction) throws(StorageFailure)
    {
        guard journal.limits.isNearlyFull(with: journal.state.backlog.total + journal.overflow)
        else { return nil }
        self.consumer = consumer
        next = consumer.next
        end = journal.state.inboxNext
        let others = journal.state.consumers.filter { $0.id != consumer.id }
        var unread = 0
        try journal.connection.scan("\(Segment.select) \(Self.clause)", values) {
            row throws(StorageFailure) in
            let segment = try Segment(row)
            if includes(segment, beside: others) { unread += segment.unread }
            return true
        }
        count = unread
    }

    private var values: [StoredValue] {
        [Segment.Hold.durable.stored, .number(next), .number(end)]
    }

    private func includes(_ segment: Segment, beside consumers: [Consumer]) -> Bool {
        segment.count(from: consumer.next) >= segment.unread && consumer.wants(segment.topic)
            && !consumers.contains { $0.wants(segment.topic) && $0.next <= segment.last }
    }

    fileprivate func giveUpSome(in journal: inout JournalTransaction) throws(StorageFailure)
        -> Self?
    {
        let some = try journal.segments(
            Self.clause + " LIMIT ?",
            values + [.count(Self.segmentsAtOnce)]
        ) { _ in false }
        for segment in some where includes(segment, beside: journal.state.consumers) {
            try journal.noteFetch(of: segment.first...segment.last)
        }
        guard some.count == Self.segmentsAtOnce, let last = some.last?.last else { return nil }
        var rest = self
        rest.next = last + 1
        return rest
    }
}

/// What deleting a consumer does to its messages.
package struct ConsumerDeletion: Equatable, Sendable {
    /// Messages that it has not acknowledged, and that the inbox keeps only for consumers.
    package let discarded: Int
    /// Those of them that it has taken; a running worker gets only the others.
    package let leased: Int
    /// Messages that it has not had, and that go on waiting for a first reader.
    package let kept: Int
    /// Stored messages that it has passed, and that a new consumer of its name would get.
    package let repeated: Int
    /// Whether it holds a lease that has not expired.
    package let isBusy: Bool
    /// The part of `kept` that must make room, unless a worker returns for it; see `giveUp`.
    package var abandoned: AbandonedMessages?
}

/// A *bookmark* is where a deleted consumer was, so that its worker repeats nothing.
extension JournalTransaction {
    /// Returns where a new consumer goes on, if it takes the place of a deleted one.
    func takeBookmark(of name: String, topics: [String]) throws(StorageFailure) -> UInt64? {
        let row = try connection.row(
            "SELECT next FROM bookmark WHERE consumer = ? AND topics = ? AND ends > ?",
            [.name(name), .name(topics.joined(separator: " ")), .integer(now)]
        )
        try connection.run("DELETE FROM bookmark WHERE consumer = ?", [.name(name)])
        return try row?.number(0)
    }

    fileprivate func addBookmark(for consumer: Consumer, lasting time: Duration)
        throws(StorageFailure)
    {
        try connection.run("DELETE FROM bookmark WHERE ends <= ?", [.integer(now)])
        try connection.run(
            "INSERT OR REPLACE INTO bookmark (consumer, topics, next, ends) VALUES (?, ?, ?, ?)",
            [
                .name(consumer.name), .name(consumer.topics.joined(separator: " ")),
                .number(consumer.next), .integer(state.clock.after(time)),
            ]
        )
    }

    /// How long until the consumer's last lease expires.
    fileprivate func busyTime(of consumer: Consumer) throws(StorageFailure) -> Duration {
        let row = try connection.row(
            "SELECT max(ends) FROM lease WHERE consumer = ?",
            [.integer(consumer.id)]
        )
        return .milliseconds(max(0, (try row?.optionalInteger(0) ?? now) - now))
    }
}
