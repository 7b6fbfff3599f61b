// SPDX-License-Identifier: Apache-2.0

/// What one room of the inbox holds: that of transient messages, or that of all others.
///
/// Each room deletes its own messages, so that transient ones push out no other. Both share the
/// numbers of the inbox. With the counters here nothing has to count rows, however many there are.
package struct InboxRoom: Equatable, Sendable {
    /// Stored messages.
    package internal(set) var messages = 0
    /// Their size.
    package internal(set) var bytes = 0
    /// Messages that ever came into this room.
    private(set) var received: UInt64 = 0
    /// The number of the oldest stored message, if there is one.
    private var oldest: UInt64 = 0
    /// The number of the last message; without one, 0 or the number before the first.
    package private(set) var newest: UInt64 = 0
    /// The highest number of a message that was deleted; without one, the same as `newest`.
    private(set) var deleted: UInt64 = 0

    init() {}

    /// Makes an empty room, for which numbers up to `last` belong to an earlier journal.
    init(after last: UInt64) { skip(to: last) }

    package var amount: Amount { Amount(messages: messages, bytes: bytes) }

    /// The number of the oldest stored message; `nil` without one.
    package var first: UInt64? { messages > 0 ? oldest : nil }

    /// How many messages were deleted.
    package var forgotten: UInt64 { received &- UInt64(messages) }

    /// Whether the message with this number, or an older one, is still stored.
    package func holds(_ number: UInt64) -> Bool { messages > 0 && oldest <= number }

    /// How many messages are stored besides the first `count` that ever came.
    func left(after count: UInt64) -> UInt64 {
        let done = max(count, forgotten)
        return done < received ? received - done : 0
    }

    /// How many messages were deleted besides the first `count` that ever came.
    func forgotten(after count: UInt64) -> UInt64 { max(count, forgotten) - count }

    mutating func add(_ numbers: ClosedRange<UInt64>, bytes size: Int) {
        oldest = min(first ?? .max, numbers.lowerBound)
        newest = max(newest, numbers.upperBound)
        messages += numbers.count
        bytes += size
        received += UInt64(numbers.count)
    }

    /// Removes messages; `last` is the number of the newest removed message.
    mutating func remove(_ amount: Amount, through last: UInt64) {
        messages -= amount.messages
        bytes -= amount.bytes
        deleted = max(deleted, last)
    }

    /// Notes which message is the oldest after others were removed.
    mutating func begin(at number: UInt64) { oldest = number }

    /// Counts every number up to `last` as deleted.
    mutating func skip(to last: UInt64) {
        newest = max(newest, last)
        deleted = max(deleted, last)
    }
}

extension InboxRoom {
    /// Reads the columns of the table `state` whose names begin with `prefix`.
    init(_ row: StateRow, prefix: String) throws(StorageFailure) {
        messages = try row.count(prefix + "messages")
        bytes = try row.count(prefix + "bytes")
        received = try row.number(prefix + "received")
        oldest = try row.number(prefix + "oldest")
        newest = try row.number(prefix + "newest")
        deleted = try row.number(prefix + "deleted")
    }

    func listFields(prefix: StaticString, to add: StateRow.Add) {
        add(prefix, "messages", Int64(messages))
        add(prefix, "bytes", Int64(bytes))
        add(prefix, "received", Int64(bitPattern: received))
        add(prefix, "oldest", Int64(bitPattern: oldest))
        add(prefix, "newest", Int64(bitPattern: newest))
        add(prefix, "deleted", Int64(bitPattern: deleted))
    }
}
