// SPDX-License-Identifier: Apache-2.0

/// Messages that a consumer has had too often without acknowledging them, or that are damaged.
///
/// A lease turns them into dead letters, and only an operator ends one: by a retry or a discard.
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
            let size = Amount(messages: limit, bytes: payloadBytes)
            return try journal.deadLetters(of: consumer, from: first, size)
        }
    }

    /// Counts the dead letters of a selection.
    package static func count(_ selection: DeadLetterSelection) -> Self where Answer == Int {
        .reading { journal throws(StorageFailure) in
            try journal.connection.row(
                "SELECT count(*) FROM dead_letter WHERE consumer = ? AND number BETWEEN ? AND ?",
                [.name(selection.consumer), .number(selection.first), .number(selection.last)]
            )?.count(0) ?? 0
        }
    }

    /// Deletes the first dead letters of a selection.
    package static func discard(_ selection: DeadLetterSelection) -> Self
    where Answer == DeadLetterProgress {
        .writing { journal throws(StorageFailure) in
            try journal.end(selection) { _, _ in true }
        }
    }

    /// Gives the first dead letters of a selection back to their consumer, with all attempts.
    ///
    /// A letter stays if it is damaged, the inbox has no room, or its consumer is gone or has other
    /// topics.
    package static func retry(_ selection: DeadLetterSelection) -> Self
    where Answer == DeadLetterProgress {
        .writing { journal throws(StorageFailure) in
            try journal.end(selection) { letter, journal throws(StorageFailure) in
                try journal.giveBack(letter)
            }
        }
    }

    /// Deletes a dead letter; false if there is no such letter.
    package static func deleteDeadLetter(_ number: UInt64) -> Self where Answer == Bool {
        .writing { journal throws(StorageFailure) in try journal.deleteDeadLetter(number) }
    }
}

/// The dead letters of one consumer whose numbers lie between two bounds.
package struct DeadLetterSelection: Equatable, Sendable {
    package let consumer: String
    let first: UInt64
    let last: UInt64

    package init(of consumer: String, after: UInt64 = 0, through last: UInt64 = .max) {
        // SQLite's integers are signed.
        let highest = UInt64(Int64.max)
        self.consumer = consumer
        self.first = min(after, highest - 1) + 1
        self.last = min(last, highest)
    }
}

/// What one step of a retry or a discard has done.
package struct DeadLetterProgress: Equatable, Sendable {
    /// Letters that are not dead letters any more.
    package var ended: Int = 0
    /// What the next step takes; `nil` if the step has found no letter.
    package var rest: DeadLetterSelection?
}

extension JournalTransaction {
    /// What becomes of a message that has had all its attempts.
    enum Exhaustion {
        case deadLetter
        /// The message is not durable, and the room of dead letters is full.
        case lost
        /// There is no room for its copy, so the message must stay in the inbox for now.
        case postponed
    }

    /// The letters of one step; a step must fit into the reserve of a full disk.
    private static let step = Amount(messages: 1_000, bytes: 1 << 20)

    /// In the column `checksum`: the message was damaged in the inbox.
    private static let damagedSum: Int64 = -2

    /// Stores a copy of a message that a consumer has had `attempts` times, if there is room.
    mutating func addDeadLetter(
        _ entry: JournalPage.Entry,
        of consumer: String,
        attempts: Int
    ) throws(StorageFailure) -> Exhaustion {
        let message = entry.message
        let sequence = entry.sequence
        let copy = Amount(messages: 1, bytes: message.size + consumer.utf8.count)
        if (state.deadLetters + copy).exceeds(limits.deadLetters) {
            guard try segments(with: sequence...sequence).first?.isDurable == true else {
                return .lost
            }
            // Each consumer makes a copy of its own, so holding up senders is no bound.
            if overflow.exceeds(limits.inbox) { return .postponed }
        }
        guard copy.bytes <= diskRoom else { return .postponed }
        let checksum: Int64 =
            message.isDamaged
            ? Self.damagedSum : message.checksum(seal: Seal.of(state.deadLetterNext))
        try connection.run(
            """
            INSERT INTO dead_letter
            (number, size, consumer, sequence, attempts, received, sender, carrier, payload,
                topic, checksum, sealed)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 1)
            """,
            [
                .number(state.deadLetterNext), .count(copy.bytes), .name(consumer),
                .number(sequence), .count(attempts),
            ] + message.values + [.name(message.topic), .integer(checksum)]
        )
        state.deadLetterNext += 1
        state.deadLetters += copy
        diskRoom -= copy.bytes
        return .deadLetter
    }

    fileprivate func deadLetters(of consumer: String?, from first: UInt64, _ size: Amount)
        throws(StorageFailure) -> [DeadLetter]
    {
        var letters: [DeadLetter] = []
        var room = size.bytes
        guard size.messages > 0, room > 0 else { return [] }
        let number = StoredValue.number(min(first, UInt64(Int64.max)))
        try connection.each(
            """
            SELECT number, consumer, sequence, attempts, received, sender, carrier, payload, topic,
                checksum, sealed
            FROM dead_letter WHERE number >= ? \(consumer == nil ? "" : "AND consumer = ?")
            ORDER BY number
            """,
            consumer.map { [number, .name($0)] } ?? [number]
        ) { row throws(StorageFailure) in
            var message = try JournalMessage(row, from: 4)
            message.topic = try row.optionalName(8)
            let sum: Int64 = try row.integer(9)
            let seal: UInt32 = try row.integer(10) == 0 ? 0 : Seal.of(row.number(0))
            if Seal.isChecksum(sum, seal: seal), sum != message.checksum(seal: seal) {
                message.markDamaged()
                if sum != Self.damagedSum { damage?.note(.deadLetter(number: try row.number(0))) }
            }
            letters.append(
                DeadLetter(
                    number: try row.number(0),
                    consumer: try row.name(1),
                    sequence: try row.number(2),
                    attempts: try row.count(3),
                    message: message
                )
            )
            room -= message.content.count
            return letters.count < size.messages && room > 0
        }
        return letters
    }

    /// Deletes those of the selection's first letters for which `mayEnd` is true.
    fileprivate mutating func end(
        _ selection: DeadLetterSelection,
        if mayEnd: (DeadLetter, inout JournalTransaction) throws(StorageFailure) -> Bool
    ) throws(StorageFailure) -> DeadLetterProgress {
        var progress = DeadLetterProgress()
        for letter in try deadLetters(of: selection.consumer, from: selection.first, Self.step)
        where letter.number <= selection.last {
            progress.rest = DeadLetterSelection(
                of: selection.consumer,
                after: letter.number,
                through: selection.last
            )
            guard try mayEnd(letter, &self), try deleteDeadLetter(letter.number) else { continue }
            progress.ended += 1
        }
        return progress
    }

    /// Has the inbox owe a letter's message to its consumer again; false if it cannot.
    ///
    /// The message keeps its number, which other consumers have passed. So only this one gets it.
    fileprivate mutating func giveBack(_ letter: DeadLetter) throws(StorageFailure) -> Bool {
        guard !letter.message.isDamaged, let index = index(ofConsumer: letter.consumer),
            state.consumers[index].wants(letter.message.topic)
        else { return false }
        let numbers = letter.sequence...letter.sequence
        let isTransient = try hasTransient(letter.sequence)
        if !isTransient, try segments(with: numbers).isEmpty {
            let new = NewSegment(letter.message, as: letter.sequence, isDurable: true)
            guard new.amount.bytes <= diskRoom, hasRoom(forDurable: new.amount) else {
                return false
            }
            try store(new, wasFetched: true)
            diskRoom -= new.amount.bytes
        }
        let consumer = state.consumers[index]
        if consumer.next > letter.sequence, try !hasLease(consumer, within: numbers) {
            if !consumer.hasWork { state.consumers[index].idleSince = now }
            let due = LeasedRange(
                numbers: numbers,
                ends: now,
                attempt: 0,
                areTransient: isTransient
            )
            try addLease(due, to: index)
        }
        try review(numbers)
        return true
    }

    fileprivate mutating func deleteDeadLetter(_ number: UInt64) throws(StorageFailure) -> Bool {
        let row = try connection.row(
            "SELECT size FROM dead_letter WHERE number = ?",
            [.number(number)]
        )
        guard let row else { return false }
        try connection.run("DELETE FROM dead_letter WHERE number = ?", [.number(number)])
        state.deadLetters -= Amount(messages: 1, bytes: try row.count(0))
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
