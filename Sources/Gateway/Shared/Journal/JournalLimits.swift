// SPDX-License-Identifier: Apache-2.0

/// What a journal stores, and how much waits for its writer, at most.
package struct JournalLimits: Equatable, Sendable {
    /// Messages of the inbox, at least 1; `Retention.swift` says what happens at the limit.
    package var inboxMessages: Int = .max
    /// Bytes of the inbox, with 64 for each message.
    package var inboxBytes: Int = 1 << 30
    package var inbox: Amount { Amount(messages: inboxMessages, bytes: inboxBytes) }
    /// What stays of the durable messages that are owed to no reader, and as much of the others.
    package var recent = Amount(messages: 10_000, bytes: 64 << 20)
    /// What stays of those durable messages while the disk is short of room.
    package var lastPage = Amount(messages: 1_000, bytes: 2 << 20)
    /// How long a full inbox waits for a reader that is away, before it deletes its messages.
    package var readerTimeout: Duration = .seconds(24 * 60 * 60)
    /// Whether `readerTimeout` deletes durable messages too, which only an operator may decide.
    package var discardsAbandoned: Bool = false
    /// Transient messages, which have room of their own in the inbox.
    var transient: Amount {
        Amount(messages: min(inboxMessages, 10_000), bytes: min(inboxBytes, 4 << 20))
    }

    /// Named consumers; a further one is refused.
    package var consumers = 64
    /// Messages that one consumer has leased and not acknowledged; at it, no more are leased to it.
    package var leasesPerConsumer = 10_000
    /// How often a message is leased to a consumer before it becomes a dead letter.
    package var deliveryAttempts = 5
    /// The room that dead letters have for themselves; beyond it they take that of the inbox.
    package var deadLetters = Amount(messages: 10_000, bytes: 64 << 20)

    /// Streams of all peers whose position is stored; above it those silent longest are deleted.
    package var streams = 65_536
    /// Streams of one peer whose position is stored; above it the one silent longest is deleted.
    package var streamsPerPeer = 4

    /// Messages that wait in the outbox for one recipient; a further one is refused.
    package var outboxMessages: Int = 100_000
    /// Bytes of these messages; a message above it is refused.
    package var outboxBytes: Int = 256 << 20
    /// What waits for all recipients together.
    package var outbox: Amount { Amount(messages: 10 * outboxMessages, bytes: 4 * outboxBytes) }
    /// Messages sent or expired whose status is still stored, without their payload.
    package var outboxFates = 10_000

    /// Bytes of one job queue that this member serves.
    package var queueBytes: Int = 1 << 30

    /// Idempotency keys; above it the oldest finished ones are deleted.
    package var keys = 100_000
    /// How long an idempotency key is stored.
    package var keyLifetime = Duration.seconds(24 * 60 * 60)
    /// Bytes of the stored responses; above it the oldest are deleted with their keys.
    package var answerBytes = 64 * 1024 * 1024

    /// Members of the cluster; above it those not seen for longest are deleted.
    package var members = 10_000

    /// Bytes of the database; an operation that needs more fails with `JournalError.limitReached`.
    package var fileBytes: Int = 4 << 30
    /// The size of the largest database that is checked whole at the start.
    var checkedBytes: Int = 256 << 20
    /// Bytes of the write-ahead log.
    ///
    /// The log is above it only while another program reads the database all the time; until it
    /// stops, nothing is written.
    package var logBytes = 64 * 1024 * 1024
    /// Bytes of the write-ahead log while a backup is made; beyond, the backup is given up.
    package var backupLogBytes = 512 * 1024 * 1024
    /// How long a backup may take, until its last byte is read.
    package var backupTime = Duration.seconds(60 * 60)

    /// Operations that wait for the writer; a further one fails with `JournalError.queueFull`.
    package var queuedCommands = 16_384
    /// Bytes of the operations that wait for the writer.
    package var queuedBytes = 64 * 1024 * 1024
    /// Operations of one transaction, at least 1.
    package var batchCommands = 1_024
    /// Bytes of the operations of one transaction; a single operation may have more.
    package var batchBytes = 8 * 1024 * 1024
    /// How long the writer waits for another program that has locked the database.
    package var lockWait = Duration.seconds(1)

    package init() {}

    /// What may wait for one recipient, while the outbox holds this much.
    ///
    /// A recipient gets no more than is still free. So the shares shrink as the outbox fills, and
    /// any number of dead members leave room for the others.
    package func outboxShare(whileHolding all: Amount) -> Amount {
        let free = outbox - all
        return Amount(
            messages: min(outboxMessages, free.messages),
            bytes: min(outboxBytes, free.bytes)
        )
    }

    /// Free bytes that a backup needs: for its copy, and for the log, which grows meanwhile.
    ///
    /// The log gets room for one transaction, and more for a larger copy, which takes longer.
    func backupRoom(forDataBytes bytes: Int) -> Int { bytes + min(logBytes, batchBytes + bytes) }
}

extension JournalLimits {
    /// Whether a backlog takes more than four fifths of the inbox.
    package func isNearlyFull(with backlog: Amount) -> Bool { backlog.exceeds(inbox - inbox / 5) }
}
