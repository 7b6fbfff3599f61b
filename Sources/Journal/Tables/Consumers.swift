// SPDX-License-Identifier: Apache-2.0

/// Named consumers of the inbox, and the messages that each has leased (docs/journal.md).
///
/// `Gateway/Inbox/ConsumerQueue` performs these operations.
extension JournalOperation {
    /// Leases the next messages of the inbox to a named consumer.
    ///
    /// Every consumer gets every message; clients that ask under one name share the messages. A
    /// message that is not acknowledged within `duration` is leased again, and becomes a dead
    /// letter after `JournalLimits.deliveryAttempts`. The answer ends after `limit` messages, or
    /// with the message whose payload reaches `payloadBytes`. A new consumer begins at `start`.
    /// Without `pings`, the pings and pongs that the consumer passes are not leased to it later.
    package static func lease(
        to name: String,
        from start: ConsumerStart = .oldest,
        limit: Int,
        payloadBytes: Int,
        for duration: Duration,
        pings: Bool = true
    ) -> Self where Answer == LeaseAnswer {
        .writing(bytes: name.utf8.count) { journal throws(StorageFailure) in
            guard var consumer = try journal.findOrAddConsumer(name, from: start) else {
                return .tooManyConsumers(limit: journal.limits.consumers)
            }
            try journal.choosePings(pings, for: &consumer)
            var lease = LeaseInProgress(
                consumer: consumer,
                limit: limit,
                room: payloadBytes,
                ends: journal.state.clock.after(duration)
            )
            try journal.skipDeleted(&lease)
            try journal.leaseExpired(&lease)
            try journal.leaseNew(&lease)
            return .leased(try journal.finish(lease))
        }
    }

    /// Marks messages as done, also those whose lease has expired.
    ///
    /// The answer names the messages that the consumer did not hold: acknowledged before, dead,
    /// deleted from the inbox, or never leased to it.
    package static func acknowledge(_ sequences: [UInt64], by name: String) -> Self
    where Answer == [UInt64] {
        .writing(bytes: 8 * sequences.count) { journal throws(StorageFailure) in
            guard let consumer = try journal.consumer(name) else { return sequences }
            let connection = journal.connection
            var unknown: [UInt64] = []
            for run in sequences.runs { unknown += try journal.endLeases(run, of: consumer) }
            try connection.run(
                "UPDATE consumer SET leases = leases - ? WHERE id = ?",
                [.count(sequences.count - unknown.count), .integer(consumer.id)]
            )
            return unknown
        }
    }

    /// Ends leases whose client left before it got the messages: they are leased again at once,
    /// and these leases do not count as attempts.
    ///
    /// `attempts` has the attempt of each message by its number; a later attempt stays leased. The
    /// answer is the number of ended leases.
    package static func takeBack(_ attempts: [UInt64: Int], of name: String) -> Self
    where Answer == Int {
        .writing(bytes: 16 * attempts.count) { journal throws(StorageFailure) in
            guard let consumer = try journal.consumer(name) else { return 0 }
            var ended = 0
            for (sequence, attempt) in attempts {
                try journal.connection.run(
                    """
                    UPDATE lease SET ends = ?, attempt = attempt - 1
                    WHERE consumer = ? AND sequence = ? AND attempt = ?
                    """,
                    [
                        .integer(journal.now), .integer(consumer.id), .number(sequence),
                        .count(attempt),
                    ]
                )
                ended += journal.connection.changes
            }
            return ended
        }
    }

    /// Deletes a consumer and its leases; its dead letters stay.
    ///
    /// False if there is no such consumer.
    package static func deleteConsumer(_ name: String) -> Self where Answer == Bool {
        .writing { journal throws(StorageFailure) in
            guard let id = try journal.consumer(name)?.id else { return false }
            try journal.connection.run("DELETE FROM lease WHERE consumer = ?", [.integer(id)])
            try journal.connection.run("DELETE FROM consumer WHERE id = ?", [.integer(id)])
            return true
        }
    }

    /// Returns all consumers, sorted by name.
    package static func consumers() -> Self where Answer == [ConsumerStatus] {
        .reading { journal throws(StorageFailure) in
            var consumers: [ConsumerStatus] = []
            let rows = try journal.connection.rows("\(Consumer.select) ORDER BY name")
            for row in rows {
                let consumer = try Consumer(row)
                let oldest = journal.state.oldest(pings: consumer.pings != nil)
                consumers.append(
                    ConsumerStatus(
                        name: consumer.name,
                        next: max(consumer.next, oldest),
                        leased: consumer.leases,
                        behind: journal.behind(consumer)
                    )
                )
            }
            return consumers
        }
    }
}

/// A row of the table `consumer`.
private struct Consumer {
    static let select = "SELECT id, name, next, leases, messages, pings FROM consumer"

    let id: Int64
    let name: String
    var next: UInt64
    var leases: Int
    /// How many messages the inbox has received before `next`, pings not counted.
    var messages: UInt64
    /// The same of pings; `nil` if the consumer leaves them out.
    var pings: UInt64?

    init(_ row: StoredRow) throws(StorageFailure) {
        id = try row.integer(0)
        name = try row.name(1)
        next = try row.number(2)
        leases = try row.count(3)
        messages = try row.number(4)
        pings = try row.optionalNumber(5)
    }
}

/// A lease that is being put together for one consumer.
private struct LeaseInProgress {
    var consumer: Consumer
    let limit: Int
    /// Bytes of payload that the lease still takes.
    var room: Int
    /// When the lease expires, in the journal's time.
    let ends: Int64
    var lease = Lease()

    var isFull: Bool { lease.entries.count >= limit || room <= 0 }
    var hasPings: Bool { consumer.pings != nil }

    mutating func add(_ message: JournalMessage, _ sequence: UInt64, attempt: Int) {
        room -= message.payload.count
        lease.entries.append(Lease.Entry(sequence: sequence, attempt: attempt, message: message))
    }
}

extension JournalTransaction {
    fileprivate func consumer(_ name: String) throws(StorageFailure) -> Consumer? {
        try connection.row("\(Consumer.select) WHERE name = ?", [.name(name)])
            .map { row throws(StorageFailure) in try Consumer(row) }
    }

    /// Returns `nil` if the consumer is new and there are `JournalLimits.consumers` already.
    fileprivate func findOrAddConsumer(
        _ name: String,
        from start: ConsumerStart
    ) throws(StorageFailure) -> Consumer? {
        if let consumer = try consumer(name) { return consumer }
        let count = try connection.row("SELECT count(*) FROM consumer")?.count(0) ?? 0
        guard count < limits.consumers else { return nil }
        let (messages, pings) = (state.messages, state.pings)
        let isOldest = start == .oldest
        try connection.run(
            "INSERT INTO consumer (name, next, leases, messages, pings) VALUES (?, ?, 0, ?, ?)",
            [
                .name(name), .number(isOldest ? state.oldest() : state.inboxNext),
                .number(isOldest ? messages.forgotten : messages.received),
                .number(isOldest ? pings.forgotten : pings.received),
            ]
        )
        return try consumer(name)
    }

    /// Has a consumer leave pings out from now on, or get those from its position on.
    fileprivate func choosePings(
        _ isWanted: Bool,
        for consumer: inout Consumer
    ) throws(StorageFailure) {
        guard isWanted else { return consumer.pings = nil }
        guard consumer.pings == nil else { return }
        // Counts rows, but only when a consumer changes its mind, and a small room.
        let row = try connection.row(
            "SELECT count(*) FROM ping WHERE sequence >= ?",
            [.number(consumer.next)]
        )
        consumer.pings = state.pings.received - (try row?.number(0) ?? 0)
    }

    /// How many stored messages were not leased to the consumer yet.
    fileprivate func behind(_ consumer: Consumer) -> UInt64 {
        state.messages.left(after: consumer.messages)
            + (consumer.pings.map { state.pings.left(after: $0) } ?? 0)
    }

    /// Counts as lost what the inbox has deleted before the consumer was done with it.
    fileprivate func skipDeleted(_ lease: inout LeaseInProgress) throws(StorageFailure) {
        let messages = state.messages.forgotten(after: lease.consumer.messages)
        lease.consumer.messages += messages
        lease.lease.lost += messages
        if let count = lease.consumer.pings {
            let pings = state.pings.forgotten(after: count)
            lease.consumer.pings = count + pings
            lease.lease.lost += pings
        }
        lease.consumer.next = max(lease.consumer.next, state.oldest(pings: lease.hasPings))
        guard lease.consumer.leases > 0 else { return }
        // What was deleted behind an older message of the other room is found when it expires.
        try connection.run(
            "DELETE FROM lease WHERE consumer = ? AND sequence < ?",
            [.integer(lease.consumer.id), .number(state.oldest())]
        )
        lease.lease.lost += UInt64(connection.changes)
        lease.consumer.leases -= connection.changes
    }

    /// Messages that one lease turns into dead letters; the next lease continues with the others.
    private static let deadAtOnce = 1_000

    /// Leases again what was not acknowledged in time, beginning with what expired first.
    ///
    /// Reads no more expired leases than it deals with.
    fileprivate mutating func leaseExpired(
        _ lease: inout LeaseInProgress
    ) throws(StorageFailure) {
        guard !lease.isFull, lease.consumer.leases > 0 else { return }
        let id = StoredValue.integer(lease.consumer.id)
        var (renewed, ended): ([(UInt64, Int)], [UInt64]) = ([], [])
        try connection.each(
            """
            SELECT sequence, attempt FROM lease
            WHERE consumer = ? AND ends <= ? ORDER BY ends, sequence
            """,
            [id, .integer(now)]
        ) { row throws(StorageFailure) in
            let (sequence, attempt) = (try row.number(0), try row.count(1))
            if let message = try message(sequence) {
                if attempt < limits.deliveryAttempts {
                    renewed.append((sequence, attempt + 1))
                    lease.add(message, sequence, attempt: attempt + 1)
                    return !lease.isFull
                }
                try addDeadLetter(message, sequence, of: lease.consumer.name, attempts: attempt)
                lease.lease.dead += 1
            } else {
                lease.lease.lost += 1
            }
            ended.append(sequence)
            return ended.count < Self.deadAtOnce
        }
        for (sequence, attempt) in renewed {
            try connection.run(
                "UPDATE lease SET ends = ?, attempt = ? WHERE consumer = ? AND sequence = ?",
                [.integer(lease.ends), .count(attempt), id, .number(sequence)]
            )
        }
        for sequence in ended {
            try connection.run(
                "DELETE FROM lease WHERE consumer = ? AND sequence = ?",
                [id, .number(sequence)]
            )
        }
        lease.consumer.leases -= ended.count
    }

    private static let intoLeases: Insertion = Insertion(
        into: "lease",
        columns: "consumer, sequence, ends, attempt",
        row: "(?, ?, ?, 1)"
    )

    /// Ends the leases of consecutive messages; returns those that the consumer did not hold.
    fileprivate func endLeases(
        _ run: ClosedRange<UInt64>,
        of consumer: Consumer
    ) throws(StorageFailure) -> [UInt64] {
        let values: [StoredValue] = [
            .integer(consumer.id), .number(run.lowerBound), .number(run.upperBound),
        ]
        let leases = "FROM lease WHERE consumer = ? AND sequence BETWEEN ? AND ?"
        var unknown: [UInt64] = []
        if try connection.row("SELECT count(*) " + leases, values)?.count(0) != run.count {
            let rows = try connection.rows("SELECT sequence " + leases, values)
            let held = Set(try rows.map { row throws(StorageFailure) in try row.number(0) })
            unknown = run.filter { !held.contains($0) }
        }
        try connection.run("DELETE " + leases, values)
        return unknown
    }

    /// Leases messages that the consumer has not had yet.
    fileprivate func leaseNew(_ lease: inout LeaseInProgress) throws(StorageFailure) {
        let wanted = min(
            lease.limit - lease.lease.entries.count,
            limits.leasesPerConsumer - lease.consumer.leases
        )
        guard wanted > 0, lease.room > 0 else { return }
        let page = try page(
            from: lease.consumer.next,
            limit: wanted,
            payloadBytes: lease.room,
            pings: lease.hasPings
        )
        lease.lease.entries.reserveCapacity(lease.lease.entries.count + page.entries.count)
        for entry in page.entries { lease.add(entry.message, entry.sequence, attempt: 1) }
        let (id, ends) = (lease.consumer.id, lease.ends)
        let sequences: [UInt64] = page.entries.map(\.sequence)
        try connection.insert(sequences, by: Self.intoLeases) { sequence, parameters in
            parameters.add(integer: id)
            parameters.add(number: sequence)
            parameters.add(integer: ends)
        }
        let pings = page.entries.count { $0.message.isPing }
        lease.consumer.messages += UInt64(page.entries.count - pings)
        lease.consumer.pings = lease.consumer.pings.map { $0 + UInt64(pings) }
        lease.consumer.leases += page.entries.count
        lease.consumer.next = page.next
    }

    fileprivate func finish(_ lease: LeaseInProgress) throws(StorageFailure) -> Lease {
        let (consumer, id) = (lease.consumer, StoredValue.integer(lease.consumer.id))
        var lease = lease.lease
        lease.entries.sort { $0.sequence < $1.sequence }
        lease.behind = behind(consumer)
        try connection.run(
            "UPDATE consumer SET next = ?, leases = ?, messages = ?, pings = ? WHERE id = ?",
            [
                .number(consumer.next), .count(consumer.leases), .number(consumer.messages),
                consumer.pings.map { .number($0) } ?? .null, id,
            ]
        )
        guard lease.entries.isEmpty else { return lease }
        let first = try connection.row(
            "SELECT ends FROM lease WHERE consumer = ? ORDER BY ends LIMIT 1",
            [id]
        )
        if let first { lease.again = .milliseconds(max(0, try first.integer(0) - now)) }
        return lease
    }
}
