// SPDX-License-Identifier: Apache-2.0

/// Messages that wait for their first reader, counted for each topic in the table `unread`.
///
/// `GatewayMessages/Inbox/FetchedMessages` reports what readers get; a lease counts as a fetch too.
extension JournalOperation {
    /// Notes that a reader has had the messages with these numbers.
    package static func fetched(_ numbers: [ClosedRange<UInt64>]) -> Self where Answer == Void {
        .writing(bytes: 16 * numbers.count) { journal throws(StorageFailure) in
            for range in numbers.sorted(by: { $0.lowerBound < $1.lowerBound }) {
                try journal.noteFetch(of: range)
            }
        }
    }

    /// Returns what waits for a first reader: the topics that have waited longest.
    package static func unread(limit: Int) -> Self where Answer == UnreadMessages {
        .reading { journal throws(StorageFailure) in
            let backlog = journal.state.backlog
            var unread = UnreadMessages(lost: backlog.unreadLost)
            unread.sinceLoss = backlog.unreadLostAt.map { .milliseconds(journal.now - $0) }
            let rows = try journal.connection.rows(
                "SELECT topic, messages, since FROM unread ORDER BY since LIMIT ?",
                [.count(limit)]
            )
            for row in rows {
                let name = try row.name(0)
                unread.topics.append(
                    UnreadMessages.Topic(
                        name: name.isEmpty ? nil : name,
                        messages: try row.count(1),
                        idle: .milliseconds(journal.now - (try row.integer(2)))
                    )
                )
            }
            return unread
        }
    }
}

/// The messages that wait for their first reader.
package struct UnreadMessages: Equatable, Sendable {
    package struct Topic: Equatable, Sendable {
        /// `nil` for the messages without a topic.
        package var name: String?
        package var messages: Int
        /// How long messages have waited without any of them being fetched.
        package var idle: Duration

        package init(name: String?, messages: Int, idle: Duration) {
            self.name = name
            self.messages = messages
            self.idle = idle
        }
    }

    package var topics: [Topic] = []
    /// Messages that were deleted unread, since the journal was made.
    package var lost: UInt64
    /// The time since the last of them was deleted.
    package var sinceLoss: Duration?

    package init(lost: UInt64 = 0) { self.lost = lost }
}

extension JournalTransaction {
    mutating func addUnread(_ count: Int, of topic: String?) throws(StorageFailure) {
        state.backlog.unread += count
        try connection.run(
            """
            INSERT INTO unread (topic, messages, since, reached) VALUES (?1, ?2, ?3, 0)
            ON CONFLICT (topic) DO UPDATE SET messages = messages + ?2
            """,
            [.name(topic ?? ""), .count(count), .integer(now)]
        )
    }

    /// Counts the unread messages that a consumer wants and has not passed.
    func unreadMessages(ahead consumer: Consumer) throws(StorageFailure) -> Int {
        var count = consumer.topics.isEmpty ? state.backlog.unread : 0
        for topic in consumer.topics {
            let row = try connection.row(
                "SELECT messages FROM unread WHERE topic = ?",
                [.name(topic)]
            )
            count += try row?.count(0) ?? 0
        }
        // A consumer that began with the next message has passed the unread ones before it.
        for hold in [Segment.Hold.durable, .owed] {
            try connection.scan(
                Segment.select + " WHERE hold = ? AND unread > 0 ORDER BY last",
                [hold.stored]
            ) { row throws(StorageFailure) in
                let segment = try Segment(row)
                if consumer.wants(segment.topic) {
                    count -= max(0, segment.unread - segment.count(from: consumer.next))
                }
                return segment.last < consumer.next
            }
        }
        return count
    }

    /// The messages that were deleted unread, if a topic of a new consumer has had no reader since.
    func unreadLoss(for consumer: Consumer) throws(StorageFailure) -> UInt64 {
        guard let time = state.backlog.unreadLostAt else { return 0 }
        var isConcerned = false
        try connection.scan("SELECT topic FROM unread WHERE since <= ?", [.integer(time)]) {
            row throws(StorageFailure) in
            isConcerned = consumer.wants(try row.name(0))
            return !isConcerned
        }
        return isConcerned ? state.backlog.unreadLost : 0
    }

    /// Notes that unread messages were deleted.
    mutating func loseUnread(_ count: Int, of topic: String?) throws(StorageFailure) {
        guard count > 0 else { return }
        state.backlog.unreadLost += UInt64(count)
        state.backlog.unreadLostAt = now
        try removeUnread(count, of: topic)
    }

    /// Notes that a reader has had these messages.
    ///
    /// A segment counts from its first unread message on, so a reader that skips that message
    /// leaves the rest of the segment unread too.
    mutating func noteFetch(of numbers: ClosedRange<UInt64>) throws(StorageFailure) {
        guard state.backlog.unread > 0 else { return }
        for var segment in try segments(with: numbers) {
            let left = segment.count(from: numbers.upperBound + 1)
            guard left < segment.unread, segment.count(from: numbers.lowerBound) >= segment.unread
            else { continue }
            try connection.run(
                "UPDATE unread SET since = ?, reached = ? WHERE topic = ?",
                [.integer(now), .number(segment.last), .name(segment.topic ?? "")]
            )
            try removeUnread(segment.unread - left, of: segment.topic)
            segment.unread = left
            try update(segment)
            try review(segment)
        }
    }

    private mutating func removeUnread(_ count: Int, of topic: String?) throws(StorageFailure) {
        state.backlog.unread -= count
        let values: [StoredValue] = [.count(count), .name(topic ?? "")]
        try connection.run("DELETE FROM unread WHERE messages <= ? AND topic = ?", values)
        try connection.run("UPDATE unread SET messages = messages - ? WHERE topic = ?", values)
    }

    /// Whether an unread segment has had no reader for `timeout` milliseconds.
    ///
    /// That is so if its topic had none, or if the segment is that old and the last reader has
    /// skipped it. Otherwise readers of new messages would keep skipped ones for ever.
    func hasNoReader(_ segment: Segment, within timeout: Int64) throws(StorageFailure) -> Bool {
        let row = try connection.row(
            """
            SELECT since, reached, (SELECT received FROM inbox WHERE sequence = ?)
            FROM unread WHERE topic = ?
            """,
            [.number(segment.last), .name(segment.topic ?? "")]
        )
        guard let row else { throw .malformed("unread messages are not counted") }
        if now - (try row.integer(0)) >= timeout { return true }
        let reached = try row.number(1)
        let received = try row.integer(2)
        return reached > segment.last && received <= state.clock.wall - timeout
    }

    /// Takes the time for which the journal was closed out of its readers' absence.
    ///
    /// Otherwise a node that was off for a day would delete a full backlog before its consumers
    /// have started.
    mutating func excuseReaders(for milliseconds: Int64) throws(StorageFailure) {
        try connection.run("UPDATE unread SET since = since + ?", [.integer(milliseconds)])
        try connection.run("UPDATE bookmark SET ends = ends + ?", [.integer(milliseconds)])
        for index in state.consumers.indices { state.consumers[index].idleSince += milliseconds }
    }
}
