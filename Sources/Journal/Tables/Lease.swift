// SPDX-License-Identifier: Apache-2.0

/// How far a named consumer of the inbox has come.
package struct ConsumerStatus: Equatable, Sendable {
    package var name: String
    /// The number of the first message that was not leased to it yet.
    package var next: UInt64
    /// Messages that it holds and has not acknowledged, expired leases included.
    package var leased: Int
    /// Messages of the inbox that were not leased to it yet.
    package var behind: UInt64
}

/// Where a new consumer begins.
package enum ConsumerStart: Equatable, Sendable {
    /// With the oldest stored message.
    case oldest
    /// With the next message that comes.
    case next
}

/// Messages that one consumer may work on; others of its name do not get them before the lease
/// expires.
package struct Lease: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package var sequence: UInt64
        /// 1 for a message that is leased for the first time.
        package var attempt: Int
        package var message: JournalMessage
    }

    package init() {}

    package var entries: [Entry] = []
    /// Messages that the inbox deleted before the consumer acknowledged them.
    package var lost: UInt64 = 0
    /// Messages that became dead letters, because they had been leased too often.
    package var dead = 0
    /// Messages of the inbox that were not leased to this consumer yet.
    package var behind: UInt64 = 0
    /// If `entries` is empty: how long until the consumer's next lease expires.
    package var again: Duration?
}

/// The answer to a consumer that asks for messages.
package enum LeaseAnswer: Equatable, Sendable {
    case leased(Lease)
    /// The name is new, and there are `limit` consumers already.
    case tooManyConsumers(limit: Int)
}
