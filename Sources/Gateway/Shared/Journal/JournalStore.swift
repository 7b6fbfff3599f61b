// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Synchronization

/// The messages, keys and members that a node stores on disk, so that a restart, a crash or a power
/// cut loses nothing that the node has acknowledged.
///
/// One thread writes. It carries out all waiting operations in one transaction, and answers them
/// once the transaction is on the disk. Any thread may call `perform`. `docs/operate/journal.md`
/// describes the guarantees and the file.
package final class JournalStore: Sendable {
    /// The path of the database.
    package let path: String

    package let limits: JournalLimits
    /// What this opening has noticed, if the journal is another member's or a copy.
    package let takeover: Takeover?
    /// The identity of the outbox with which this opening has begun.
    package let openingIdentity: UInt64
    /// The number of this opening; each has the next one.
    package let run: UInt64
    /// The least number of a new message.
    ///
    /// Not every older copy of a journal is noticed, and its readers must skip no message.
    package let leastSequence: UInt64
    private let clock: @Sendable () -> ClockReading
    let queue: PendingOperations
    private let remote: LoopRemote

    /// Opens the journal in a directory, or creates both; the directory is locked until the journal
    /// is closed or the process ends.
    ///
    /// Blocks while it reads the disk, so call it when the program starts.
    ///
    /// - `directory`: created with mode 0700 if it does not exist; its parent must exist.
    /// - `member`: the name of the node.
    /// - `identity`: a new random number, for the identity of this opening (`OutboxIdentity`).
    /// - `firstSequence`: the number of the first message of a new journal's inbox. Each later
    ///   opening goes on there too, so it must be above every number of an earlier run.
    /// - `clock`: reads the machine's clocks.
    package init(
        directory: String,
        member: String,
        limits: JournalLimits = JournalLimits(),
        identity: UInt64,
        firstSequence: UInt64 = 1,
        clock: @escaping @Sendable () -> ClockReading = { .now }
    ) throws(JournalError) {
        var file = try JournalFile(directory: directory, limits: limits)
        let now = clock()
        let fresh = JournalState(identity: identity, firstSequence: firstSequence, wall: now.wall)
        let start = try file.prepare(for: member, fresh: fresh, at: now)
        path = file.path
        takeover = start.takeover
        run = start.run
        leastSequence = start.leastSequence
        openingIdentity = start.state.identity
        self.limits = limits
        self.clock = clock
        queue = PendingOperations(limits: limits)
        if file.isStartOwed {
            queue.statistics.withLock { [path] in $0.trouble = .diskFull(file: path) }
        }
        let handover = Handover(file)
        do throws(Errno) {
            remote = try LoopThread.start(name: "journal") { [queue] loop in
                guard let file = handover.take() else { return }
                loop.resident = Writer(file, start, queue: queue, limits: limits)
            }
        } catch {
            throw .system(error)
        }
    }

    deinit { close {} }

    package var damage: DamagedMessages { queue.damage }

    /// What the journal has done and contains, after the last transaction.
    package var statistics: JournalStatistics {
        var statistics = queue.statistics.withLock { $0 }
        statistics.queued = queue.count
        return statistics
    }

    /// Queues an operation; operations are carried out in the order in which they were queued.
    ///
    /// Calls `completion` on the journal's thread, where it must not block, once the answer is on
    /// the disk or the whole transaction has failed. If the queue is full or the journal is closed,
    /// calls it at once, on this thread.
    package func perform<Answer>(
        _ operation: JournalOperation<Answer>,
        _ completion: @escaping @Sendable (Result<Answer, JournalError>) -> Void
    ) {
        do throws(JournalError) {
            guard try queue.add(QueuedOperation(operation, at: clock(), completion)) else {
                return
            }
            remote.post { Self.work(on: $0) }
        } catch {
            completion(.failure(error))
        }
    }

    /// Carries out the queue, and gives the loop a turn before it takes what has come meanwhile.
    ///
    /// Under load the queue is never empty. Without a turn, `check` would get no answer, and a busy
    /// disk would be reported as one that hangs.
    private static func work(on loop: EventLoop) {
        if (loop.resident as? Writer)?.work() == true { loop.remote.post { work(on: $0) } }
    }

    /// Queues an operation, and waits for its answer.
    package func perform<Answer>(
        _ operation: JournalOperation<Answer>
    ) async throws(JournalError) -> Answer {
        let result = await withCheckedContinuation { continuation in
            perform(operation) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Runs `body` on the journal's thread after a while, unless the journal is closed by then.
    package func after(_ wait: Duration, _ body: @escaping @Sendable () -> Void) {
        remote.post { loop in _ = loop.schedule(at: loop.now + wait, body) }
    }

    /// Finds out whether the journal can store messages, on its thread.
    ///
    /// Calls `completion` with the error if not, after all operations that were queued before.
    package func check(_ completion: @escaping @Sendable (JournalError?) -> Void) {
        let isPosted = remote.post { loop in
            do throws(JournalError) {
                try (loop.resident as? Writer)?.check()
                completion(nil)
            } catch {
                completion(error)
            }
        }
        if !isPosted { completion(.closed) }
    }

    /// Carries out all queued operations, closes the file, and unlocks the directory.
    ///
    /// Calls `completion` on the journal's thread when another journal may open the directory; at
    /// once if the journal was closed before.
    package func close(_ completion: @escaping @Sendable () -> Void) {
        guard queue.close() else { return completion() }
        queue.backups.interrupt()
        remote.post { loop in
            (loop.resident as? Writer)?.close()
            // Unlocks the directory: the writer owns the lock.
            loop.resident = nil
            loop.stop()
            completion()
        }
    }

    /// Closes the journal, and returns when another may open the directory.
    package func close() async {
        await withCheckedContinuation { continuation in close { continuation.resume() } }
    }
}

/// What a journal has done since it was opened, and how much it contains.
package struct JournalStatistics: Equatable, Sendable {
    /// Operations that were answered.
    package var commands: UInt64 = 0
    /// Transactions that have written.
    package var commits: UInt64 = 0
    /// Operations that failed.
    package var failures: UInt64 = 0
    /// Why the last writing transaction failed, if it did.
    package var trouble: JournalError?
    /// Whether data was lately refused for lack of room, or a batch would be, at the last `check`.
    package var lacksRoom: Bool = false
    /// Operations that wait for the writer.
    package var queued = 0
    /// Bytes of the write-ahead log.
    package var logBytes = 0

    /// The number of the first message that this inbox ever had or will have.
    package var inboxFirst: UInt64 = 1
    /// The number of the next message of the inbox.
    package var inboxNext: UInt64 = 1
    /// The inbox without transient messages.
    package var messages = InboxRoom()
    /// The transient messages of the inbox.
    package var transient = InboxRoom()
    /// The part of `messages` that is owed to readers.
    package var backlog = Backlog()
    /// The sum of `ConsumerStatus.lost`, deleted consumers included.
    package var consumersLost: UInt64 = 0
    package var inboxMessages: Int { messages.messages + transient.messages }
    package var inboxBytes: Int { messages.bytes + transient.bytes }
    package var inboxForgotten: UInt64 { messages.forgotten + transient.forgotten }
    package var outboxMessages = 0
    package var outboxBytes = 0
    /// The number of the next message of the outbox.
    package var outboxNext: UInt64 = 1
    /// The identity under which messages are posted to the outbox now.
    package var outboxIdentity: UInt64 = 0
    package var keys = 0
    package var deadLetters = 0
    /// The number of the next dead letter.
    package var deadLetterNext: UInt64 = 1
    package var streams = 0
    package var members = 0
}

/// One thing to do with a journal, and the type of its answer.
///
/// The operations are static functions in the extensions beside this file, one file for each table.
/// `JournalStore.perform` runs them.
package struct JournalOperation<Answer: Sendable>: Sendable {
    /// Memory that the operation holds while it waits; counts against the limits of the queue.
    let bytes: Int
    /// Whether it changes the journal.
    ///
    /// One that only reads is answered on a full disk too.
    let isWriting: Bool
    /// Whether it stores new messages, which must leave the disk's reserve.
    var isAdding: Bool = false
    /// Whether the transaction must write, also if nothing has changed.
    package var triesDisk: Bool = false
    /// Below this many bytes, it needs the exact `diskRoom`, and not a quick lower bound.
    var exactRoomBelow: Int = 0
    let body: @Sendable (inout JournalTransaction) throws(StorageFailure) -> Answer

    /// For the rows of jobs, whose operations are in another target.
    package static func ofJobs(
        isWriting: Bool,
        exactRoomBelow: Int,
        _ body: @escaping @Sendable (inout JournalTransaction) throws(StorageFailure) -> Answer
    ) -> Self {
        Self(bytes: 64, isWriting: isWriting, exactRoomBelow: exactRoomBelow, body: body)
    }

    static func writing(
        bytes: Int = 0,
        isAdding: Bool = false,
        _ body: @escaping @Sendable (inout JournalTransaction) throws(StorageFailure) -> Answer
    ) -> Self {
        Self(bytes: bytes + 64, isWriting: true, isAdding: isAdding, body: body)
    }

    static func reading(
        _ body: @escaping @Sendable (JournalTransaction) throws(StorageFailure) -> Answer
    ) -> Self {
        Self(bytes: 64, isWriting: false) { journal throws(StorageFailure) in try body(journal) }
    }
}

/// What an operation sees of the journal: the tables, the counters, and the time.
///
/// The operations that follow in the same transaction see its changes. Other readers of the file
/// see them after the commit.
package struct JournalTransaction {
    package let connection: Connection
    let limits: JournalLimits
    /// Counts how often the journal has been opened.
    ///
    /// A claim of an earlier run was interrupted.
    let run: UInt64
    var state: JournalState
    /// See `JournalStore.leastSequence`.
    var leastSequence: UInt64 = 0
    /// Bytes of messages that the disk still takes, besides those that the transaction receives.
    package var diskRoom: Int = .max
    var damage: DamagedMessages?

    /// The journal's time.
    package var now: Int64 { state.clock.time }
}

/// What the stored jobs mean for the disk's room.
extension JournalStore {
    /// Notes that jobs were refused for lack of room, so that the findings have that.
    package func noteRefusal(of bytes: Int) { queue.noteRefusal(of: bytes) }

    /// Keeps room for stored jobs to grow.
    package func promise(bytes: Int) { queue.promisedBytes.store(bytes, ordering: .relaxed) }
}
