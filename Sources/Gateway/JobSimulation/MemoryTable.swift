// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue

/// A disk for jobs as a value: a copy is a backup, and a new one a wiped disk.
package struct MemoryTable: JobTable {
    package private(set) var all: [Job.ID: JobRecord] = [:]
    private var payloads: [Job.ID: [UInt8]] = [:]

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
        first(limit) { record in
            let job = record.job
            return record.endedAt == nil && job.state != .dead && job.due <= now
                && job.queue == queue && job.primary == primary
        }
    }

    package func unsent(to member: String, limit: Int) -> [JobRecord] {
        first(limit) { $0.copies.contains { $0.state != .current && $0.member == member } }
    }

    package func membersWithUnsent() -> Set<String> {
        var members: Set<String> = []
        for record in all.values {
            for copy in record.copies where copy.state != .current { members.insert(copy.member) }
        }
        return members
    }

    package func primaries() -> Set<String> {
        Set(all.values.lazy.filter { $0.endedAt == nil }.map(\.job.primary))
    }

    package func nextRemoval() -> Instant? { all.values.lazy.compactMap(\.removal).min() }

    package mutating func save(_ record: JobRecord) {
        all[record.job.id] = record
        if record.endedAt != nil { payloads[record.job.id] = nil }
    }

    package mutating func save(payload: [UInt8], of id: Job.ID) { payloads[id] = payload }

    package mutating func removeTombstones(by now: Instant, limit: Int) {
        for record in first(limit, where: { $0.removal ?? .distantFuture <= now }) {
            all[record.job.id] = nil
        }
    }

    private func first(_ limit: Int, where isWanted: (JobRecord) -> Bool) -> [JobRecord] {
        let found = all.values.filter(isWanted)
        return Array(
            found.sorted { ($0.job.due, $0.job.id) < ($1.job.due, $1.job.id) }.prefix(limit)
        )
    }
}
