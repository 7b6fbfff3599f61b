// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue

/// A disk for jobs as a value: a copy is a backup, and a new one a wiped disk.
package struct MemoryTable: JobTable {
    package private(set) var all: [Job.ID: JobRecord] = [:]
    private var payloads: [Job.ID: [UInt8]] = [:]

    package var tally = JobTally()

    package init() {}

    package var isEmpty: Bool { all.isEmpty && payloads.isEmpty }

    package func record(_ id: Job.ID) -> JobRecord? { all[id] }

    package func payload(_ id: Job.ID) -> [UInt8]? { payloads[id] }

    package func records(after id: Job.ID?, limit: Int) -> [JobRecord] {
        let ids = all.keys.filter { key in id.map { key > $0 } ?? true }
        return ids.sorted().prefix(limit).compactMap(record)
    }

    package func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        -> [JobRecord]
    {
        first(limit) { $0.job.due <= now && $0.isScheduled(in: queue, of: primary) }
    }

    package func nextDue(in queue: String, of primary: String, after now: Instant) -> Instant? {
        first(1) { $0.job.due > now && $0.isScheduled(in: queue, of: primary) }.first?.job.due
    }

    package func notDue(in queue: String, of primary: String, at now: Instant)
        -> (delayed: Int, leased: Int)
    {
        let jobs = all.values.filter { $0.job.due > now && $0.isScheduled(in: queue, of: primary) }
        let leased = jobs.count { $0.job.state == .leased }
        return (jobs.count - leased, leased)
    }

    package func deadLetters(in queue: String, after id: Job.ID?, limit: Int) -> [JobRecord] {
        let letters = records(after: id, limit: .max).filter {
            $0.endedAt == nil && $0.job.state == .dead && $0.job.queue == queue
        }
        return Array(letters.prefix(limit))
    }

    package func unsent(to member: String, limit: Int) -> [JobRecord] {
        first(limit) { $0.isUnsent(to: member) }
    }

    package func nextRemoval() -> Instant? { all.values.lazy.compactMap(\.removal).min() }

    package mutating func save(_ record: JobRecord, payload: [UInt8]?) {
        let id = record.job.id
        let former = entry(id)
        all[id] = record
        payloads[id] = record.endedAt == nil ? payloads[id] ?? payload : nil
        tally.replace(former, by: entry(id))
    }

    package mutating func removeTombstones(by now: Instant, limit: Int) {
        for record in first(limit, where: { $0.removal ?? .distantFuture <= now }) {
            tally.replace(entry(record.job.id), by: nil)
            all[record.job.id] = nil
        }
    }

    private func entry(_ id: Job.ID) -> JobTally.Entry? {
        all[id].map { ($0, payloads[id]?.count ?? 0) }
    }

    private func first(_ limit: Int, where isWanted: (JobRecord) -> Bool) -> [JobRecord] {
        let found = all.values.filter(isWanted)
        return Array(
            found.sorted { ($0.job.due, $0.job.id) < ($1.job.due, $1.job.id) }.prefix(limit)
        )
    }
}

extension JobRecord {
    fileprivate func isScheduled(in queue: String, of primary: String) -> Bool {
        isScheduled && job.queue == queue && job.primary == primary
    }
}
