// SPDX-License-Identifier: Apache-2.0

/// The transient messages of the inbox, a row each in the table `transient`.
///
/// They have room of their own, and are owed to no reader: the oldest are deleted first.
extension JournalTransaction {
    private static let insertion = Insertion(
        into: "transient",
        columns: "sequence, size, received, sender, carrier, payload, checksum",
        row: "(?, ?, ?, ?, ?, ?, ?)"
    )

    mutating func store(transient: [JournalPage.Entry]) throws(StorageFailure) {
        try connection.insert(transient, by: Self.insertion) { row, parameters in
            parameters.add(number: row.sequence)
            parameters.add(count: row.message.size)
            parameters.add(integer: row.message.receivedAtUnixMilliseconds)
            parameters.add(name: row.message.sender)
            parameters.add(name: row.message.carrier)
            parameters.add(bytes: row.message.payload)
            var stored: JournalMessage = row.message
            stored.topic = nil
            parameters.add(integer: stored.checksum(seal: Seal.of(row.sequence)))
        }
        for row in transient {
            state.transient.add(row.sequence...row.sequence, bytes: row.message.size)
        }
    }

    /// Reads a page of transient messages from number `first` on.
    func transient(from first: UInt64, _ size: Amount) throws(StorageFailure) -> PageBuilder {
        var page = PageBuilder(size, next: state.inboxNext)
        try connection.each(
            """
            SELECT sequence, received, sender, carrier, payload, checksum FROM transient
            WHERE sequence >= ? ORDER BY sequence
            """,
            [.number(first)]
        ) { row throws(StorageFailure) in
            let sequence: UInt64 = try row.number(0)
            var message = try JournalMessage(row, from: 1, isTransient: true)
            if let sum = try row.optionalInteger(5),
                sum != message.checksum(seal: Seal.of(sequence))
            {
                message.markDamaged()
                damage?.note(.inbox(sequence: sequence))
            }
            return page.add(JournalPage.Entry(sequence: sequence, message: message))
        }
        return page
    }

    func hasTransient(_ number: UInt64) throws(StorageFailure) -> Bool {
        try connection.row("SELECT 1 FROM transient WHERE sequence = ?", [.number(number)]) != nil
    }

    /// Deletes the oldest transient messages while they are above their limits.
    mutating func trimTransient() throws(StorageFailure) {
        var room = state.transient
        let limit = limits.transient
        guard room.amount.exceeds(limit) else { return }
        try connection.scan("SELECT sequence, size FROM transient ORDER BY sequence") {
            row throws(StorageFailure) in
            let sequence = try row.number(0)
            guard room.amount.exceeds(limit) else {
                room.begin(at: sequence)
                return false
            }
            room.remove(Amount(messages: 1, bytes: try row.count(1)), through: sequence)
            return true
        }
        try connection.run("DELETE FROM transient WHERE sequence <= ?", [.number(room.deleted)])
        state.transient = room
    }
}
