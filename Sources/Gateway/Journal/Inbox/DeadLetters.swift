// SPDX-License-Identifier: Apache-2.0

/// Messages that a consumer has had too often without acknowledging them.
///
/// A lease turns them into dead letters; `GET /messages/dead` lists them.
extension JournalOperation {
    /// Returns the dead letters from number `first` on, oldest first, of one consumer or of all.
    ///
    /// The answer ends after `limit` letters, or with the letter whose payload reaches
    /// `payloadBytes`.
    package static func deadLetters(
        of consumer: String? = nil,
        from first: UInt64 = 0,
        limit: Int,
        payloadBytes: Int
    ) -> Self where Answer == [DeadLetter] {
        .reading { journal throws(StorageFailure) in
            var letters: [DeadLetter] = []
            var room = payloadBytes
            guard limit > 0, room > 0 else { return [] }
            let number = StoredValue.number(min(first, UInt64(Int64.max)))
            try journal.connection.each(
                """
                SELECT number, consumer, sequence, attempts, received, sender, carrier, payload,
                    topic
                FROM dead_letter WHERE number >= ? \(consumer == nil ? "" : "AND consumer = ?")
                ORDER BY number
                """,
                consumer.map { [number, .name($0)] } ?? [number]
            ) { row throws(StorageFailure) in
                var message = try JournalMessage(row, from: 4)
                message.topic = try row.optionalName(8)
                letters.append(
                    DeadLetter(
                        number: try row.number(0),
                        consumer: try row.name(1),
                        sequence: try row.number(2),
                        attempts: try row.count(3),
                        message: message
                    )
                )
                room -= message.payload.count
                return letters.count < limit && room > 0
            }
            return letters
        }
    }

    /// Deletes a dead letter; false if there is no such letter.
    package static func deleteDeadLetter(_ number: UInt64) -> Self where Answer == Bool {
        .writing { journal throws(StorageFailure) in try journal.deleteDeadLetter(number) }
    }
}

extension JournalTransaction {
    /// Stores a copy of a message that a consumer has had `attempts` times without acknowledging
    /// it.
    mutating func addDeadLetter(
        _ entry: JournalPage.Entry,
        of consumer: String,
        attempts: Int
    ) throws(StorageFailure) {
        let (message, sequence) = (entry.message, entry.sequence)
        let size = message.size + consumer.utf8.count
        try connection.run(
            """
            INSERT INTO dead_letter
            (number, size, consumer, sequence, attempts, received, sender, carrier, payload,
                topic)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
            """,
            [
                .number(state.deadLetterNext), .count(size), .name(consumer), .number(sequence),
                .count(attempts),
            ] + message.values + [.name(message.topic)]
        )
        state.deadLetterNext += 1
        state.deadLetters += 1
        state.deadLetterBytes += size
        while state.deadLetters > limits.deadLetters
            || state.deadLetterBytes > limits.deadLetterBytes,
            let oldest = try connection.row("SELECT min(number), consumer FROM dead_letter")
        {
            _ = try deleteDeadLetter(try oldest.number(0))
            guard let index = index(ofConsumer: try oldest.name(1)) else { continue }
            state.consumers[index].lose(1, at: now)
        }
    }

    fileprivate mutating func deleteDeadLetter(_ number: UInt64) throws(StorageFailure) -> Bool {
        let row = try connection.row(
            "SELECT size FROM dead_letter WHERE number = ?",
            [.number(number)]
        )
        guard let row else { return false }
        try connection.run("DELETE FROM dead_letter WHERE number = ?", [.number(number)])
        state.deadLetters -= 1
        state.deadLetterBytes -= try row.count(0)
        return true
    }
}

/// A message that a consumer has had too often without acknowledging it.
package struct DeadLetter: Equatable, Sendable {
    /// Grows from dead letter to dead letter.
    package var number: UInt64
    package var consumer: String
    /// The number of the message in the inbox.
    package var sequence: UInt64
    package var attempts: Int
    package var message: JournalMessage
}
