// SPDX-License-Identifier: Apache-2.0

/// The pings and pongs of the inbox, a row each in the table `ping`.
///
/// They have room of their own, and are owed to no reader: the oldest are deleted first.
extension JournalTransaction {
    private static let intoPings: Insertion = Insertion(
        into: "ping",
        columns: "sequence, size, received, sender, carrier, payload",
        row: "(?, ?, ?, ?, ?, ?)"
    )

    mutating func store(pings: [JournalPage.Entry]) throws(StorageFailure) {
        try connection.insert(pings, by: Self.intoPings) { row, parameters in
            parameters.add(number: row.sequence)
            parameters.add(count: row.message.size)
            parameters.add(integer: row.message.receivedAtUnixMilliseconds)
            parameters.add(name: row.message.sender)
            parameters.add(name: row.message.carrier)
            parameters.add(bytes: row.message.payload)
        }
        for row in pings { state.pings.add(row.sequence...row.sequence, bytes: row.message.size) }
    }

    /// Reads a page of pings from number `first` on.
    func pings(from first: UInt64, _ size: Amount) throws(StorageFailure) -> PageBuilder {
        var page = PageBuilder(size, next: state.inboxNext)
        try connection.each(
            """
            SELECT sequence, received, sender, carrier, payload FROM ping
            WHERE sequence >= ? ORDER BY sequence
            """,
            [.number(first)]
        ) { row throws(StorageFailure) in
            let message = try JournalMessage(row, from: 1, isPing: true)
            return page.add(JournalPage.Entry(sequence: try row.number(0), message: message))
        }
        return page
    }

    /// Deletes the oldest pings while they are above their limits.
    mutating func trimPings() throws(StorageFailure) {
        var (room, limit) = (state.pings, limits.pings)
        guard room.amount.exceeds(limit) else { return }
        try connection.scan("SELECT sequence, size FROM ping ORDER BY sequence") {
            row throws(StorageFailure) in
            let sequence = try row.number(0)
            guard room.amount.exceeds(limit) else {
                room.begin(at: sequence)
                return false
            }
            room.remove(Amount(messages: 1, bytes: try row.count(1)), through: sequence)
            return true
        }
        try connection.run("DELETE FROM ping WHERE sequence <= ?", [.number(room.deleted)])
        state.pings = room
    }
}
