// SPDX-License-Identifier: Apache-2.0

/// The journal's identity, clock and counters, which are the only row of the table `state`, and its
/// consumers.
///
/// Operations change it; the writer saves it at the end of each writing transaction.
struct JournalState: Equatable, Sendable {
    /// The identity under which messages are posted to the outbox now (`OutboxIdentity`).
    var identity: UInt64
    var clock: JournalClock
    /// The number of the first message that this inbox ever had or will have.
    var inboxFirst: UInt64
    /// The number of the next message of the inbox.
    var inboxNext: UInt64
    var messages: InboxRoom
    var transient = InboxRoom()
    var backlog: Backlog = Backlog()
    /// In the order of their creation.
    var consumers: [Consumer] = []
    /// The number of the next message of the outbox.
    var outboxNext: UInt64 = 1
    /// What waits for all recipients together.
    var outbox: Amount = .zero
    var outboxFates = 0
    /// The number of the next idempotency key.
    var keyNext: UInt64 = 1
    var keys = 0
    var answerBytes = 0
    /// The number of the next dead letter.
    var deadLetterNext: UInt64 = 1
    var deadLetters: Amount = .zero
    var streams = 0
    var members = 0

    /// Creates the state of an empty journal.
    init(identity: UInt64, firstSequence: UInt64, wall: Int64) {
        self.identity = identity
        clock = JournalClock(time: wall, wall: wall)
        // SQLite's integers are signed.
        inboxFirst = min(max(1, firstSequence), UInt64(Int64.max) / 2)
        inboxNext = inboxFirst
        messages = InboxRoom(after: inboxFirst - 1)
    }

    /// Returns the number of the oldest stored message, or `inboxNext` if the inbox is empty.
    func oldest(transient withTransient: Bool = true) -> UInt64 {
        min(messages.first ?? inboxNext, withTransient ? transient.first ?? inboxNext : inboxNext)
    }
}

extension JournalState {
    private static let columns = """
        identity, time, wall, inbox_first, inbox_next, \
        outbox_next, outbox_messages, outbox_bytes, outbox_fates, key_next, keys, answer_bytes, \
        dead_letter_next, dead_letters, dead_letter_bytes, streams, members, \
        \(InboxRoom.columns("inbox")), \(InboxRoom.columns("ping")), \(Backlog.columns)
        """

    private static let replacement: String = {
        let marks = columns.split(separator: ",").map { _ in "?" }.joined(separator: ", ")
        return "INSERT OR REPLACE INTO state (id, \(columns)) VALUES (1, \(marks))"
    }()

    /// Reads the state from the database.
    init(_ connection: Connection) throws(StorageFailure) {
        guard let row = try connection.row("SELECT \(Self.columns) FROM state WHERE id = 1") else {
            throw .malformed("the table state has no row")
        }
        self.init(
            identity: try row.number(0),
            firstSequence: try row.number(3),
            wall: try row.integer(2)
        )
        clock = JournalClock(time: try row.integer(1), wall: try row.integer(2))
        inboxNext = try row.number(4)
        outboxNext = try row.number(5)
        outbox = Amount(messages: try row.count(6), bytes: try row.count(7))
        outboxFates = try row.count(8)
        keyNext = try row.number(9)
        keys = try row.count(10)
        answerBytes = try row.count(11)
        deadLetterNext = try row.number(12)
        deadLetters = Amount(messages: try row.count(13), bytes: try row.count(14))
        streams = try row.count(15)
        members = try row.count(16)
        messages = try InboxRoom(row, from: 17)
        transient = try InboxRoom(row, from: 23)
        backlog = try Backlog(row, from: 29)
        consumers = try Consumer.all(in: connection)
    }

    /// - `saved`: the consumers as the file has them.
    func save(_ connection: Connection, over saved: [Consumer] = []) throws(StorageFailure) {
        for (index, consumer) in consumers.enumerated()
        where index >= saved.count || saved[index] != consumer {
            try consumer.save(connection)
        }
        try connection.run(
            Self.replacement,
            [
                .number(identity), .integer(clock.time), .integer(clock.wall),
                .number(inboxFirst), .number(inboxNext), .number(outboxNext),
                .count(outbox.messages),
                .count(outbox.bytes), .count(outboxFates), .number(keyNext), .count(keys),
                .count(answerBytes), .number(deadLetterNext), .count(deadLetters.messages),
                .count(deadLetters.bytes), .count(streams), .count(members),
            ] + messages.values + transient.values + backlog.values
        )
    }
}
