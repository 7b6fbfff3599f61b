// SPDX-License-Identifier: Apache-2.0

import JobQueue
import Journal

/// The disk's room for what stored jobs can do without: long errors, and contents of their own.
///
/// A job that fails also needs a row of its own. That room is promised when the job is added, or a
/// broken worker would use up the disk's reserve, and even a purge would fail.
struct SpareRoom {
    var bytes: Int = .max

    static func promisedBytes(for tally: JobTally) -> Int {
        2 * JobTally.bytesOfJob * tally.primaries.values.reduce(0, +)
    }

    /// Takes room for the errors that `known` lacks, and shortens those that find none.
    mutating func fitErrors(of record: inout JobRecord, after known: JobRecord?) {
        let stored: [JobHistory.Failure] = known?.job.history.failures ?? []
        for (index, failure) in record.job.history.failures.enumerated()
        where !stored.contains(where: { $0.attempt == failure.attempt && $0.error == failure.error }
        ) {
            // A row with a long error takes a further page.
            let needed: Int = 4 * failure.error.utf8.count
            if needed <= bytes {
                bytes -= needed
            } else {
                record.job.history.failures[index].shorten()
            }
        }
    }
}

extension JobRows {
    /// The file's free pages, without the room that is promised to stored jobs.
    package func freedBytes() throws(Failure) -> Int {
        do throws(StorageFailure) {
            return max(0, try 4_096 * connection.freePages - SpareRoom.promisedBytes(for: tally))
        } catch {
            throw Failure(cause: error)
        }
    }
}
