// SPDX-License-Identifier: Apache-2.0

/// The messages that the node has received.
///
/// `Gateway/Inbox/InboxStore` appends them, and `GET /messages` reads them.
extension JournalOperation {
    /// Appends messages to the inbox in their order, all of them or none.
    ///
    /// A message with a position is stored only if it comes after everything that was received of
    /// its stream. The position is stored with it, so a peer can safely send again what it got no
    /// acknowledgement for.
    package static func receive(_ messages: [(JournalMessage, StreamPosition?)]) -> Self
    where Answer == [AppendResult] {
        let bytes = messages.reduce(0) { $0 + $1.0.size + ($1.1?.peer.utf8.count ?? 0) }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            var results: [AppendResult] = []
            results.reserveCapacity(messages.count)
            var streams = StreamCursor()
            var (rows, pings): ([JournalPage.Entry], [JournalPage.Entry]) = ([], [])
            rows.reserveCapacity(messages.count)
            for (message, position) in messages {
                if let position, try !streams.advance(to: position, in: &journal) {
                    results.append(.repeated)
                } else {
                    let row = JournalPage.Entry(sequence: journal.number(message), message: message)
                    if message.isPing { pings.append(row) } else { rows.append(row) }
                    results.append(.stored(sequence: row.sequence))
                }
            }
            try journal.insert(rows, by: JournalTransaction.intoInbox)
            try journal.insert(pings, by: JournalTransaction.intoPings)
            try streams.save(in: &journal)
            return results
        }
    }

    /// Reads the messages from number `first` on, oldest first, with or without pings.
    ///
    /// A page ends after `limit` messages, or with the message whose payload reaches
    /// `payloadBytes`.
    package static func page(
        from first: UInt64,
        limit: Int,
        payloadBytes: Int,
        pings: Bool = true
    ) -> Self where Answer == JournalPage {
        .reading { journal throws(StorageFailure) in
            try journal.page(from: first, limit: limit, payloadBytes: payloadBytes, pings: pings)
        }
    }
}

extension JournalTransaction {
    /// Gives a message the next number, and counts it in its room.
    fileprivate mutating func number(_ message: JournalMessage) -> UInt64 {
        let sequence = state.inboxNext
        state.inboxNext = sequence + 1
        if message.isPing {
            state.pings.add(sequence, size: message.size)
        } else {
            state.messages.add(sequence, size: message.size)
        }
        return sequence
    }

    fileprivate func insert(
        _ rows: [JournalPage.Entry],
        by insertion: Insertion
    ) throws(StorageFailure) {
        var previous: UInt64?
        try connection.insert(rows, by: insertion) { row, parameters in
            // Without a number, SQLite appends behind the highest one, which spares it a search.
            if previous == row.sequence &- 1, row.sequence < Int64.max {
                parameters.addNull()
            } else {
                parameters.add(number: row.sequence)
            }
            previous = row.sequence
            parameters.add(count: row.message.size)
            parameters.add(integer: row.message.receivedAtUnixMilliseconds)
            parameters.add(name: row.message.sender)
            parameters.add(name: row.message.carrier)
            parameters.add(bytes: row.message.payload)
        }
    }

    fileprivate static let intoInbox: Insertion = insertion(into: "inbox")
    fileprivate static let intoPings: Insertion = insertion(into: "ping")

    private static func insertion(into table: String) -> Insertion {
        Insertion(
            into: table,
            columns: "sequence, size, received, sender, carrier, payload",
            row: "(?, ?, ?, ?, ?, ?)"
        )
    }

    /// See `JournalOperation.page`.
    func page(
        from first: UInt64,
        limit: Int,
        payloadBytes: Int,
        pings: Bool
    ) throws(StorageFailure) -> JournalPage {
        var page = JournalPage(
            next: state.inboxNext,
            oldest: state.oldest(pings: pings),
            first: state.inboxFirst,
            deleted: max(state.messages.deleted, pings ? state.pings.deleted : 0)
        )
        var room = payloadBytes
        // Reads one message more than `limit`: its number is where the next page begins.
        try connection.scan(
            pings && state.pings.messages > 0 ? Self.allFrom : Self.messagesFrom,
            [.number(min(first, UInt64(Int64.max))), .count(max(0, min(limit, 1 << 32)) + 1)]
        ) { row throws(StorageFailure) in
            let sequence = try row.number(0)
            guard page.entries.count < limit, room > 0 else {
                page.next = sequence
                return false
            }
            let message = JournalMessage(
                receivedAtUnixMilliseconds: try row.integer(1),
                sender: try row.optionalName(2),
                carrier: try row.name(3),
                payload: try row.bytes(4),
                isPing: try row.integer(5) != 0
            )
            room -= message.payload.count
            page.entries.append(JournalPage.Entry(sequence: sequence, message: message))
            return true
        }
        return page
    }

    private static let messagesFrom = select(0, from: "inbox") + "ORDER BY sequence LIMIT ?2"
    /// Merges two tables that are sorted already, and so reads no more rows than it returns.
    private static let allFrom =
        select(0, from: "inbox") + "UNION ALL " + select(1, from: "ping")
        + "ORDER BY sequence LIMIT ?2"

    private static func select(_ isPing: Int, from table: String) -> String {
        """
        SELECT sequence, received, sender, carrier, payload, \(isPing) FROM \(table)
        WHERE sequence >= ?1\u{20}
        """
    }

    /// Returns the message with this number, or `nil` if the inbox has deleted it.
    func message(_ sequence: UInt64) throws(StorageFailure) -> JournalMessage? {
        for (isPing, table) in [(false, "inbox"), (true, "ping")] {
            let row = try connection.row(
                "SELECT received, sender, carrier, payload FROM \(table) WHERE sequence = ?",
                [.number(sequence)]
            )
            if let row { return try JournalMessage(row, from: 0, isPing: isPing) }
        }
        return nil
    }

    /// Deletes the oldest messages of each room while that is above its limits.
    ///
    /// The writer calls this once, at the end of each transaction.
    mutating func trimInbox() throws(StorageFailure) {
        state.messages = try trimmed(
            state.messages,
            "inbox",
            (limits.inboxMessages, limits.inboxBytes)
        )
        state.pings = try trimmed(state.pings, "ping", (limits.pingMessages, limits.pingBytes))
    }

    private func trimmed(
        _ room: InboxRoom,
        _ table: String,
        _ most: (messages: Int, bytes: Int)
    ) throws(StorageFailure) -> InboxRoom {
        guard room.messages > most.messages || room.bytes > most.bytes else { return room }
        var room = room
        try connection.scan("SELECT sequence, size FROM \(table) ORDER BY sequence") {
            row throws(StorageFailure) in
            let sequence = try row.number(0)
            guard room.messages > most.messages || room.bytes > most.bytes else {
                room.begin(at: sequence)
                return false
            }
            room.remove(sequence, size: try row.count(1))
            return true
        }
        try connection.run("DELETE FROM \(table) WHERE sequence <= ?", [.number(room.deleted)])
        return room
    }
}

/// A message as the journal stores it.
package struct JournalMessage: Equatable, Sendable {
    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package var receivedAtUnixMilliseconds: Int64
    /// The name of the sender, if the message says it.
    package var sender: String?
    /// How the message came; the journal stores this word as it is.
    package var carrier: String
    package var payload: [UInt8]
    /// Whether the message belongs to the ping/pong game, which has a room of its own.
    package var isPing: Bool

    package init(
        receivedAtUnixMilliseconds: Int64,
        sender: String?,
        carrier: String,
        payload: [UInt8],
        isPing: Bool = false
    ) {
        self.receivedAtUnixMilliseconds = receivedAtUnixMilliseconds
        self.sender = sender
        self.carrier = carrier
        self.payload = payload
        self.isPing = isPing
    }

    /// Bytes that the message counts for: its fields and 64 for the row.
    var size: Int { payload.count + (sender?.utf8.count ?? 0) + carrier.utf8.count + 64 }
}

extension JournalMessage {
    /// Reads the columns received, sender, carrier, payload, beginning at `column`.
    init(_ row: StoredRow, from column: Int, isPing: Bool = false) throws(StorageFailure) {
        self.init(
            receivedAtUnixMilliseconds: try row.integer(column),
            sender: try row.optionalName(column + 1),
            carrier: try row.name(column + 2),
            payload: try row.bytes(column + 3),
            isPing: isPing
        )
    }

    /// The values of the columns received, sender, carrier, payload.
    var values: [StoredValue] {
        [
            .integer(receivedAtUnixMilliseconds), .name(sender), .name(carrier), .bytes(payload),
        ]
    }
}

/// Consecutive messages of the inbox.
package struct JournalPage: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package var sequence: UInt64
        package var message: JournalMessage
    }

    package var entries: [Entry] = []
    /// Where the next page begins: the number of the first message after this page.
    package var next: UInt64
    /// The number of the oldest stored message; of the next message if the inbox is empty.
    package var oldest: UInt64
    /// The number of the first message that this inbox ever had or will have.
    package var first: UInt64
    /// The number of the last message that was deleted; below `first` if none was.
    package var deleted: UInt64
}

/// Whether a received message was stored.
package enum AppendResult: Equatable, Sendable {
    /// It is in the inbox under this number.
    case stored(sequence: UInt64)
    /// It had been received before, or a later message of its stream had.
    case repeated
}
