// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Named consumers of the inbox (docs/cluster/messages.md); `Lease.swift` has what they work on.
extension JournalOperation {
    /// Returns the consumers whose work does not get done.
    ///
    /// Those in `occasional` never count as absent, because they may come once an hour.
    package static func stuckConsumers(occasional: Set<String>) -> Self
    where Answer == [StuckConsumer] {
        .reading { journal throws(StorageFailure) in
            var stuck: [StuckConsumer] = []
            for consumer in journal.state.consumers where consumer.hasWork {
                guard
                    let row = try journal.connection.row(
                        """
                        SELECT ifnull(max(ends), 0),
                            ifnull(sum((sequence - first + 1) * (attempt > 2)), 0)
                        FROM lease WHERE consumer = ?
                        """,
                        [.integer(consumer.id)]
                    )
                else { continue }
                let ends: Int64 = try row.integer(0)
                let failing: Int = try row.count(1)
                let isAbsent: Bool =
                    !occasional.contains(consumer.name) && ends <= journal.now
                    && .milliseconds(journal.now - consumer.idleSince) >= StuckConsumer.absence
                guard isAbsent || failing > 0 else { continue }
                let messages: Int = isAbsent ? consumer.waiting + consumer.leases : failing
                stuck.append(
                    StuckConsumer(name: consumer.name, isAbsent: isAbsent, messages: messages)
                )
            }
            return stuck
        }
    }

    /// Returns all consumers, sorted by name.
    package static func consumers() -> Self where Answer == [ConsumerStatus] {
        .reading { journal in
            let state = journal.state
            let now = journal.now
            return state.consumers.map { consumer in
                ConsumerStatus(
                    name: consumer.name,
                    topics: consumer.topics,
                    next: max(consumer.next, state.oldest(transient: consumer.transient != nil)),
                    leased: consumer.leases,
                    behind: journal.behind(consumer),
                    lost: consumer.lost,
                    sinceLoss: consumer.lostAt.map {
                        consumer.untold > 0 ? .zero : .milliseconds(now - $0)
                    },
                    idle: consumer.hasWork ? .milliseconds(now - consumer.idleSince) : nil
                )
            }.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        }
    }
}

/// How far a named consumer of the inbox has come.
package struct ConsumerStatus: Equatable, Sendable {
    package var name: String
    /// Empty if it gets all messages.
    package var topics: [String] = []
    /// The number of the first message that was not leased to it yet.
    package var next: UInt64
    /// Messages that it holds and has not acknowledged, expired leases included.
    package var leased: Int
    /// Messages of the inbox that were not leased to it yet.
    package var behind: UInt64
    /// Messages that were deleted before it had acknowledged them, transient ones not counted.
    package var lost: UInt64 = 0
    /// The time since it has learnt of its last loss; zero while it does not know of it.
    package var sinceLoss: Duration?
    /// How long messages have waited without a request of it; `nil` if no message waits.
    package var idle: Duration?
}

/// A consumer that has stopped asking for its messages, or has failed at some of them twice.
package struct StuckConsumer: Equatable, Sendable {
    static let absence: Duration = .seconds(60)

    package let name: String
    package let isAbsent: Bool
    package let messages: Int
}

/// Where a new consumer begins.
package enum ConsumerStart: Equatable, Sendable {
    /// With the oldest stored message.
    case oldest
    /// With the next message that comes.
    case next
}

/// A row of the table `consumer`.
///
/// `JournalState` has all of them, since each message concerns all.
struct Consumer: Equatable, Sendable {
    let id: Int64
    let name: String
    /// The topics that it gets, sorted; empty for all messages.
    let topics: [String]
    /// The number of the first message that was not leased to it yet.
    var next: UInt64
    /// Leased messages that it has not acknowledged.
    var leases: Int = 0
    /// Stored messages from `next` on that it wants, transient ones not counted.
    var waiting: Int = 0
    /// Transient messages that came before `next`; `nil` if the consumer leaves them out.
    var transient: UInt64?
    /// See `ConsumerStatus.lost`.
    private(set) var lost: UInt64 = 0
    /// Lost messages that no lease has reported yet.
    private(set) var untold: UInt64 = 0
    /// The journal's time of the last loss, or of its report.
    private(set) var lostAt: Int64?
    /// The journal's time of its last request, or of the first message that waits if that is later.
    var idleSince: Int64

    var hasWork: Bool { waiting + leases > 0 }

    func wants(_ topic: String?) -> Bool { topics.isEmpty || topic.map(topics.contains) == true }

    mutating func add(waiting count: Int, at now: Int64) {
        if !hasWork, count > 0 { idleSince = now }
        waiting += count
    }

    /// Notes that messages were deleted which it has not had.
    mutating func lose(waiting count: Int, at now: Int64) {
        waiting -= count
        untold += UInt64(count)
        lose(count, at: now)
    }

    /// Counts lost messages that a lease reports by itself.
    mutating func lose(_ count: Int, at now: Int64) {
        guard count > 0 else { return }
        lost += UInt64(count)
        lostAt = now
    }

    /// Returns the number of lost messages that it does not know of, once.
    mutating func tell(at now: Int64) -> UInt64 {
        if untold > 0 { lostAt = now }
        return exchange(&untold, with: 0)
    }
}

extension Consumer {
    private static let columns: String =
        "id, name, topics, next, leases, waiting, transient, lost, untold, lost_at, idle_since"

    static func all(in connection: Connection) throws(StorageFailure) -> [Consumer] {
        try connection.rows("SELECT \(columns) FROM consumer ORDER BY id").map {
            row throws(StorageFailure) in
            Consumer(
                id: try row.integer(0),
                name: try row.name(1),
                topics: try row.name(2).split(separator: " ").map(String.init),
                next: try row.number(3),
                leases: try row.count(4),
                waiting: try row.count(5),
                transient: try row.optionalNumber(6),
                lost: try row.number(7),
                untold: try row.number(8),
                lostAt: try row.optionalInteger(9),
                idleSince: try row.integer(10)
            )
        }
    }

    func insert(_ connection: Connection) throws(StorageFailure) {
        let sql = "INSERT OR REPLACE INTO consumer (\(Self.columns)) VALUES (?,?,?,?,?,?,?,?,?,?,?)"
        try connection.run(sql, bind: bind)
    }

    /// Leaves the name alone, so that the commit writes no page of its index.
    func update(_ connection: Connection) throws(StorageFailure) {
        try connection.run(
            """
            UPDATE OR FAIL consumer SET topics = ?3, next = ?4, leases = ?5, waiting = ?6,
                transient = ?7, lost = ?8, untold = ?9, lost_at = ?10, idle_since = ?11
            WHERE id = ?1
            """,
            bind: bind
        )
    }

    /// Adds the values in the order of `columns`.
    private func bind(_ row: inout StatementParameters) {
        row.add(integer: id)
        row.add(name: name)
        row.add(name: topics.joined(separator: " "))
        row.add(number: next)
        row.add(count: leases)
        row.add(count: waiting)
        row.add(optional: transient.map(Int64.init(bitPattern:)))
        row.add(number: lost)
        row.add(number: untold)
        row.add(optional: lostAt)
        row.add(integer: idleSince)
    }
}

extension JournalTransaction {
    func index(ofConsumer name: String) -> Int? {
        state.consumers.firstIndex { $0.name.hasSameBytes(as: name) }
    }

    /// Adds a consumer, and returns its index.
    mutating func addConsumer(
        _ name: String,
        of topics: [String],
        from start: ConsumerStart
    ) throws(StorageFailure) -> Int {
        let first = max(state.oldest(), try takeBookmark(of: name, topics: topics) ?? 0)
        var consumer = Consumer(
            id: (state.consumers.last?.id ?? 0) + 1,
            name: name,
            topics: topics,
            next: start == .oldest ? first : state.inboxNext,
            idleSince: now
        )
        if start == .oldest {
            consumer.waiting = try storedMessages(of: topics, from: first)
            state.backlog.reviewFrom = 0
        }
        try consumer.insert(connection)
        state.consumers.append(consumer)
        return state.consumers.count - 1
    }

    /// Counts the messages of these topics from number `first` on, without transient ones.
    func storedMessages(of topics: [String], from first: UInt64) throws(StorageFailure) -> Int {
        let select = """
            SELECT ifnull(sum(last + 1 - max(first, ?1)), 0) FROM segment WHERE last >= ?1
            """
        guard !topics.isEmpty else {
            if first <= state.oldest() { return state.messages.messages }
            return try connection.row(select, [.number(first)])?.count(0) ?? 0
        }
        var count = 0
        for topic in topics {
            let row = try connection.row(
                select + " AND topic = ?2",
                [.number(first), .name(topic)]
            )
            count += try row?.count(0) ?? 0
        }
        return count
    }

    /// How many stored messages were not leased to the consumer yet.
    func behind(_ consumer: Consumer) -> UInt64 {
        UInt64(clamping: consumer.waiting)
            + (consumer.transient.map(state.transient.left(after:)) ?? 0)
    }
}
