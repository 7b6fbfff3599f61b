// SPDX-License-Identifier: Apache-2.0

package import Determinism
import JobQueue
package import Journal
import Synchronization

/// Lends the jobs of a journal to transactions, for the API server's `JobDriver`.
///
/// Make one for a journal, and begin a change only after the last one has completed.
package final class JobStore: Sendable {
    /// - `diskRoom`: the bytes of jobs that the disk still takes.
    package typealias Work<Answer> =
        @Sendable (inout JobRows, _ now: Instant, _ diskRoom: Int) throws(JobRows.Failure) -> Answer

    private let journal: JournalStore
    private let exactRoomBelow: Int
    /// `nil` before the first transaction, and during one.
    private let memory = Mutex<JobMemory?>(nil)

    /// - `exactRoomBelow`: with less room than this, the file's free pages are counted too.
    package init(_ journal: JournalStore, exactRoomBelow: Int = 0) {
        self.journal = journal
        self.exactRoomBelow = exactRoomBelow
    }

    package var limitBytes: Int { journal.limits.queueBytes }

    package func noteRefusal(of bytes: Int) { journal.noteRefusal(of: bytes) }

    /// Calls `completion` as `JournalStore.perform` does.
    ///
    /// - `triesDisk`: writes also if no job has changed.
    package func change<Answer: Sendable>(
        triesDisk: Bool = false,
        _ work: @escaping Work<Answer>,
        completion: @escaping @Sendable (Result<Answer, JournalError>) -> Void
    ) {
        var operation: JournalOperation<Answer> = operation(work, isWriting: true)
        operation.triesDisk = triesDisk
        journal.perform(operation) { [self] result in
            memory.withLock { if case .success = result { $0?.commit() } else { $0?.rollBack() } }
            completion(result)
        }
    }

    /// Needs no commit, and works on a full disk too.
    package func read<Answer: Sendable>(_ work: @escaping Work<Answer>) async throws(JournalError)
        -> Answer
    {
        try await journal.perform(operation(work, isWriting: false))
    }

    private func operation<Answer: Sendable>(_ work: @escaping Work<Answer>, isWriting: Bool)
        -> JournalOperation<Answer>
    {
        JournalOperation.ofJobs(isWriting: isWriting, exactRoomBelow: exactRoomBelow) {
            [self] journal throws(StorageFailure) in
            var rows = try JobRows(journal.connection, memory: memory.withLock { $0.take() })
            rows.spare.bytes = journal.diskRoom
            defer {
                self.journal.promise(bytes: SpareRoom.promisedBytes(for: rows.tally))
                memory.withLock { $0 = exchange(&rows.memory, with: JobMemory(lastPayload: 0)) }
            }
            do throws(JobRows.Failure) {
                let answer = try work(&rows, .origin + .milliseconds(journal.now), journal.diskRoom)
                try rows.writeLog()
                return answer
            } catch {
                throw error.cause
            }
        }
    }
}

extension JournalLimits {
    /// Bytes of all jobs, with the copies of other members' queues.
    package var jobBytes: Int { Holder.storedBytes(forLimit: queueBytes) }
}
