// SPDX-License-Identifier: Apache-2.0

/// The journal's identity, clock and counters, which are the only row of the table `state`, and its
/// consumers.
///
/// Operations change it; the writer saves it at the end of each transaction that has written.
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
    var backlog = Backlog()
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
    private static let columns: [String] = {
        var columns: [String] = []
        JournalState(identity: 0, firstSequence: 1, wall: 0).listFields { prefix, name, _ in
            columns.append("\(prefix)\(name)")
        }
        return columns
    }()

    private static let replacement = """
        INSERT OR REPLACE INTO state (id, \(columns.joined(separator: ", ")))
        VALUES (1\(String(repeating: ", ?", count: columns.count)))
        """

    /// Reads the state from the database.
    init(_ connection: Connection) throws(StorageFailure) {
        let row = try StateRow(connection, columns: Self.columns)
        self.init(
            identity: try row.number("identity"),
            firstSequence: try row.number("inbox_first"),
            wall: try row.integer("wall")
        )
        clock = JournalClock(time: try row.integer("time"), wall: try row.integer("wall"))
        inboxNext = try row.number("inbox_next")
        outboxNext = try row.number("outbox_next")
        outbox = try row.amount("outbox_messages", "outbox_bytes")
        outboxFates = try row.count("outbox_fates")
        keyNext = try row.number("key_next")
        keys = try row.count("keys")
        answerBytes = try row.count("answer_bytes")
        deadLetterNext = try row.number("dead_letter_next")
        deadLetters = try row.amount("dead_letters", "dead_letter_bytes")
        streams = try row.count("streams")
        members = try row.count("members")
        messages = try InboxRoom(row, prefix: "inbox_")
        transient = try InboxRoom(row, prefix: "transient_")
        backlog = try Backlog(row)
        consumers = try Consumer.all(in: connection)
    }

    private func listFields(to add: StateRow.Add) {
        add("", "identity", Int64(bitPattern: identity))
        add("", "time", clock.time)
        add("", "wall", clock.wall)
        add("", "inbox_first", Int64(bitPattern: inboxFirst))
        add("", "inbox_next", Int64(bitPattern: inboxNext))
        add("", "outbox_next", Int64(bitPattern: outboxNext))
        add("", "outbox_messages", Int64(outbox.messages))
        add("", "outbox_bytes", Int64(outbox.bytes))
        add("", "outbox_fates", Int64(outboxFates))
        add("", "key_next", Int64(bitPattern: keyNext))
        add("", "keys", Int64(keys))
        add("", "answer_bytes", Int64(answerBytes))
        add("", "dead_letter_next", Int64(bitPattern: deadLetterNext))
        add("", "dead_letters", Int64(deadLetters.messages))
        add("", "dead_letter_bytes", Int64(deadLetters.bytes))
        add("", "streams", Int64(streams))
        add("", "members", Int64(members))
        messages.listFields(prefix: "inbox_", to: add)
        transient.listFields(prefix: "transient_", to: add)
        backlog.listFields(to: add)
    }

    /// Whether no more than the time has changed since `former`.
    func hasOnlyAged(since former: JournalState) -> Bool {
        var aged: JournalState = former
        aged.clock = clock
        return aged == self
    }

    func saveClock(_ connection: Connection) throws(StorageFailure) {
        try connection.run("UPDATE OR FAIL state SET time = ?, wall = ? WHERE id = 1") {
            $0.add(integer: clock.time)
            $0.add(integer: clock.wall)
        }
    }

    /// - `saved`: the consumers as the file has them.
    func save(_ connection: Connection, over saved: [Consumer] = []) throws(StorageFailure) {
        for (index, consumer) in consumers.enumerated()
        where index >= saved.count || saved[index] != consumer {
            try consumer.update(connection)
        }
        try connection.run(Self.replacement) { parameters in
            listFields { _, _, value in parameters.add(optional: value) }
        }
    }
}

/// The row of the table `state`, whose columns are read by their names.
struct StateRow {
    /// Takes the name of a column, in two parts, and its value.
    typealias Add = (_ prefix: StaticString, _ name: StaticString, Int64?) -> Void

    private let columns: [String]
    private let row: StoredRow

    fileprivate init(_ connection: Connection, columns: [String]) throws(StorageFailure) {
        let query = "SELECT \(columns.joined(separator: ", ")) FROM state WHERE id = 1"
        guard let row = try connection.row(query) else {
            throw .malformed("the table state has no row")
        }
        self.columns = columns
        self.row = row
    }

    func integer(_ column: String) throws(StorageFailure) -> Int64 {
        try row.integer(index(of: column))
    }

    func optionalInteger(_ column: String) throws(StorageFailure) -> Int64? {
        try row.optionalInteger(index(of: column))
    }

    func count(_ column: String) throws(StorageFailure) -> Int { try row.count(index(of: column)) }

    func number(_ column: String) throws(StorageFailure) -> UInt64 {
        try row.number(index(of: column))
    }

    func amount(_ messages: String, _ bytes: String) throws(StorageFailure) -> Amount {
        Amount(messages: try count(messages), bytes: try count(bytes))
    }

    private func index(of column: String) throws(StorageFailure) -> Int {
        guard let index = columns.firstIndex(of: column) else {
            throw .malformed("the table state has no column \(column)")
        }
        return index
    }
}
