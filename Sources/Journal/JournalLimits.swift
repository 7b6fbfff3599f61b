// SPDX-License-Identifier: Apache-2.0

/// What a journal stores, and how much waits for its writer, at most.
package struct JournalLimits: Equatable, Sendable {
    /// Messages of the inbox, at least 1; above it the oldest are deleted.
    package var inboxMessages = 100_000
    /// Bytes of the inbox, with 64 for each message; above it the oldest messages are deleted.
    package var inboxBytes = 256 * 1024 * 1024
    /// Pings and pongs, which have room of their own in the inbox.
    var pingMessages: Int { min(inboxMessages, 10_000) }
    /// Bytes of pings and pongs.
    var pingBytes: Int { min(inboxBytes, 4 * 1024 * 1024) }

    /// Named consumers; a further one is refused.
    package var consumers = 64
    /// Messages that one consumer has leased and not acknowledged; at it, no more are leased to it.
    package var leasesPerConsumer = 10_000
    /// How often a message is leased to a consumer before it becomes a dead letter.
    package var deliveryAttempts = 5
    /// Dead letters of all consumers together; above it the oldest are deleted.
    package var deadLetters = 10_000
    /// Bytes of the dead letters; above it the oldest are deleted.
    package var deadLetterBytes = 64 * 1024 * 1024

    /// Streams of all peers whose position is stored; above it those silent longest are deleted.
    package var streams = 65_536
    /// Streams of one peer whose position is stored; above it the one silent longest is deleted.
    package var streamsPerPeer = 4

    /// Messages that wait in the outbox; a further one is refused.
    package var outboxMessages = 100_000
    /// Bytes of the messages that wait in the outbox; a message above it is refused.
    package var outboxBytes = 256 * 1024 * 1024
    /// Messages sent or expired whose status is still stored, without their payload.
    package var outboxFates = 10_000

    /// Idempotency keys; above it the oldest finished ones are deleted.
    package var keys = 100_000
    /// How long an idempotency key is stored.
    package var keyLifetime = Duration.seconds(24 * 60 * 60)
    /// Bytes of the stored responses; above it the oldest are deleted with their keys.
    package var answerBytes = 64 * 1024 * 1024

    /// Members of the cluster; above it those not seen for longest are deleted.
    package var members = 10_000

    /// Bytes of the database; an operation that needs more fails with `JournalError.limitReached`.
    package var fileBytes = 2 * 1024 * 1024 * 1024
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

    /// Free bytes that a backup needs: for its copy, and for the log, which grows meanwhile.
    ///
    /// The log gets room for one transaction, and more for a larger copy, which takes longer.
    func backupRoom(forDataBytes bytes: Int) -> Int { bytes + min(logBytes, batchBytes + bytes) }
}
