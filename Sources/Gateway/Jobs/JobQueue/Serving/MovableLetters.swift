// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// A page of the dead letters that one member may move to their queue's `deadLetterQueue`.
package struct MovableLetters: Sendable {
    package struct Letter: Sendable {
        /// Shorter than the time for which a finished job keeps its idempotency key.
        private static let keyPeriod: Int64 = 10 * 60_000

        package let id: Job.ID
        let content: JobContent
        /// The time since the job was added.
        let age: Duration?

        /// The letter as a job of the other queue, where it is due at once.
        package var job: NewJob {
            var choices = JobChoices()
            choices.delay = .zero
            var job = NewJob(id: 0, choices, content)
            job.fallback = .sqs
            return job
        }

        /// The idempotency key of that job, which each replica of the letter computes alike.
        ///
        /// A sender's key gives the same id again once it is forgotten. Without the time of the
        /// addition, the other queue would take the later job for a retry, and drop it.
        ///
        /// - `time`: when the page was read, in milliseconds since 1970.
        package func key(at time: Int64) -> String {
            let added = age.map { time - $0.nanoseconds / 1_000_000 }
            return "dead letter \(id.jobText) \(id.hasKey ? (added ?? 0) / Self.keyPeriod : 0)"
        }
    }

    /// The most letters of a page; it also ends at `JobRequests.leaseBytes`.
    static let limit: Int = 128

    package fileprivate(set) var letters: [Letter] = []
    /// The id after which the next page begins; `nil` at the end.
    package fileprivate(set) var last: Job.ID?
}

extension JobRequests {
    /// Reads the intact dead letters that this member may end as their primary.
    ///
    /// After a start, the other replicas must answer first: the letter may have been ended there.
    package func movableLetters<Table: JobTable>(
        in queue: String,
        after id: Job.ID?,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> MovableLetters {
        var page = MovableLetters()
        let primaries = served(table.tally, in: queue, at: now)
        let groups = table.tally.queues[queue] ?? []
        guard groups.contains(where: { $0.dead > 0 && primaries.contains($0.primary) }) else {
            return page
        }
        var bytes = 0
        let records = try table.deadLetters(in: queue, after: id, limit: MovableLetters.limit)
        for var record in records.flatMap(\.singles) where bytes < Self.leaseBytes {
            page.last = record.job.id
            guard replica.claim(&record, at: now),
                let content = try table.checkedContents(of: &record)?.first
            else { continue }
            let age = record.job.history.added.map { now - $0 }
            page.letters.append(.init(id: record.job.id, content: content, age: age))
            bytes += content.size
        }
        return page
    }
}
