// SPDX-License-Identifier: Apache-2.0

/// Consecutive messages that were leased together: a row of the table `lease`.
///
/// A page of a thousand messages is one row. Acknowledging a part of a range leaves the rest.
struct LeasedRange: Equatable, Sendable {
    var numbers: ClosedRange<UInt64>
    /// When the lease expires, in the journal's time.
    var ends: Int64
    var attempt: Int
    let areTransient: Bool

    /// Joins the consecutive messages of a lease.
    static func ranges(of entries: [Lease.Entry], ends: Int64) -> [LeasedRange] {
        var ranges: [LeasedRange] = []
        var start = 0
        for index in entries.indices {
            let number = entries[index].sequence
            let attempt = entries[index].attempt
            let next = index + 1
            let isTransient = entries[index].message.isTransient
            if next < entries.count, entries[next].sequence == number + 1,
                entries[next].attempt == attempt, entries[next].message.isTransient == isTransient
            {
                continue
            }
            let numbers = entries[start].sequence...number
            ranges.append(
                LeasedRange(
                    numbers: numbers,
                    ends: ends,
                    attempt: attempt,
                    areTransient: isTransient
                )
            )
            start = next
        }
        return ranges
    }
}

extension LeasedRange {
    /// The column `sequence` has the last number.
    fileprivate static let select: String =
        "SELECT first, sequence, ends, attempt, transient FROM lease WHERE consumer = ?"

    fileprivate init(_ row: CurrentRow) throws(StorageFailure) {
        let first = try row.number(0)
        let last = try row.number(1)
        guard first <= last, last < Int64.max else { throw .malformed("a lease has no messages") }
        numbers = first...last
        ends = try row.integer(2)
        attempt = try row.count(3)
        areTransient = try row.integer(4) != 0
    }
}

/// `index` is the place of a consumer in `JournalState.consumers`.
extension JournalTransaction {
    mutating func addLease(_ range: LeasedRange, to index: Int) throws(StorageFailure) {
        try connection.run(
            """
            INSERT INTO lease (consumer, first, sequence, ends, attempt, transient)
            VALUES (?, ?, ?, ?, ?, ?)
            """,
            [
                .integer(state.consumers[index].id), .number(range.numbers.lowerBound),
                .number(range.numbers.upperBound), .integer(range.ends), .count(range.attempt),
                .count(range.areTransient ? 1 : 0),
            ]
        )
        state.consumers[index].leases += range.numbers.count
    }

    /// Ends the leases of the messages with these numbers, and returns those leases.
    mutating func removeLeases(within numbers: ClosedRange<UInt64>, of index: Int)
        throws(StorageFailure) -> [LeasedRange]
    {
        let consumer = state.consumers[index]
        var removed = try leases(of: consumer, within: numbers, limit: .max)
        for place in removed.indices {
            var rest = removed[place]
            let all = rest.numbers
            try connection.run(
                "DELETE FROM lease WHERE consumer = ? AND sequence = ?",
                [.integer(consumer.id), .number(all.upperBound)]
            )
            state.consumers[index].leases -= all.count
            removed[place].numbers = all.clamped(to: numbers)
            if all.lowerBound < numbers.lowerBound {
                rest.numbers = all.lowerBound...numbers.lowerBound - 1
                try addLease(rest, to: index)
            }
            if all.upperBound > numbers.upperBound {
                rest.numbers = numbers.upperBound + 1...all.upperBound
                try addLease(rest, to: index)
            }
        }
        return removed
    }

    func hasLease(_ consumer: Consumer, within numbers: ClosedRange<UInt64>)
        throws(StorageFailure) -> Bool
    {
        try !leases(of: consumer, within: numbers, limit: 1).isEmpty
    }

    private func leases(of consumer: Consumer, within numbers: ClosedRange<UInt64>, limit: Int)
        throws(StorageFailure) -> [LeasedRange]
    {
        guard consumer.leases > 0, numbers.lowerBound < consumer.next else { return [] }
        var found: [LeasedRange] = []
        try connection.scan(
            LeasedRange.select + " AND sequence >= ? ORDER BY sequence",
            [.integer(consumer.id), .number(numbers.lowerBound)]
        ) { row throws(StorageFailure) in
            let range = try LeasedRange(row)
            guard range.numbers.overlaps(numbers) else { return false }
            found.append(range)
            return found.count < limit
        }
        return found
    }

    /// Returns the lease that expires first.
    func firstLease(of index: Int) throws(StorageFailure) -> LeasedRange? {
        try firstLease(of: index, where: "", [])
    }

    /// Returns the first expired lease that goes before new messages.
    ///
    /// A message that has failed once does, because its worker may have crashed. One that has
    /// failed twice lets new messages go first, or jobs that hang would occupy their workers for
    /// ever. It does so for at most 2^attempts leases of `milliseconds`, so no backlog starves it.
    func firstUrgentLease(of index: Int, lasting milliseconds: Int64)
        throws(StorageFailure) -> LeasedRange?
    {
        try firstLease(
            of: index,
            where: """
                AND ends <= ?2
                AND (attempt < 2 OR attempt >= ?3 OR ends + (?4 << min(attempt, 10)) <= ?2)
                """,
            [.integer(now), .count(limits.deliveryAttempts), .integer(milliseconds)]
        )
    }

    private func firstLease(of index: Int, where condition: String, _ values: [StoredValue])
        throws(StorageFailure) -> LeasedRange?
    {
        guard state.consumers[index].leases > 0 else { return nil }
        var first: LeasedRange?
        try connection.scan(
            "\(LeasedRange.select) \(condition) ORDER BY ends, sequence",
            [.integer(state.consumers[index].id)] + values
        ) { row throws(StorageFailure) in
            first = try LeasedRange(row)
            return false
        }
        return first
    }

    /// Reads the first messages of a range, as many as fit into a page of this size.
    ///
    /// - Returns: the messages, and the numbers that were looked at; the rest of them is deleted.
    func messages(of range: LeasedRange, _ size: Amount)
        throws(StorageFailure) -> ([JournalPage.Entry], ClosedRange<UInt64>)
    {
        let first = range.numbers.lowerBound
        let last = range.numbers.upperBound
        let size = Amount(messages: min(size.messages, range.numbers.count), bytes: size.bytes)
        let page = try page(from: first, size, transient: range.areTransient, topics: [])
        let entries = page.entries.filter { $0.sequence <= last }
        let isFull = entries.count == size.messages || page.next <= last
        return (entries, first...(isFull ? entries.last?.sequence ?? last : last))
    }
}
