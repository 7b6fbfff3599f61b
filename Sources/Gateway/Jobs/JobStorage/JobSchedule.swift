// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue
import Journal

/// The queries of the schedule, which is in the index `job_due` and in the log.
extension JobRows {
    package mutating func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        throws(Failure) -> [JobRecord]
    {
        let values: [StoredValue] = [.name(queue), .name(primary), .instant(now)]
        let stored: [JobRecord] = try scheduled("due <= ? ORDER BY due", values, jobs: limit)
        let logged = memory.log.scheduled(in: queue, of: primary) { $0.turn <= now }
        return Self.first(limit, of: stored, and: logged)
    }

    package mutating func scheduled(
        in queue: String,
        of primary: String,
        _ range: JobRange,
        limit: Int
    ) throws(Failure) -> [JobRecord] {
        let after: JobPosition = range.after
        let stored: [JobRecord] = try scheduled(
            "due IS NOT NULL AND (due, state, id) > (?, ?, ?) AND due <= ? "
                + "AND state BETWEEN ? AND ? ORDER BY due, state, id",
            [
                .name(queue), .name(primary), .instant(after.turn), .count(after.phase.rawValue),
                .id(after.id), .instant(range.dueBy), .count((range.phase ?? .waiting).rawValue),
                .count((range.phase ?? .running).rawValue),
            ],
            jobs: limit + JobSeries.limit - 1
        )
        .compactMap {
            $0.job.position > after ? $0 : $0.suffix(from: $0.ids.offset(above: after.id))
        }
        let logged = memory.log.scheduled(in: queue, of: primary) {
            $0 > after && $0.turn <= range.dueBy && $0.phase == range.phase ?? $0.phase
        }
        return Self.first(limit, of: stored, and: logged)
    }

    /// Finds ids in the index of the schedule, whose records are often in the cache.
    private mutating func scheduled(_ condition: String, _ parameters: [StoredValue], jobs: Int)
        throws(Failure) -> [JobRecord]
    {
        let sql: String =
            "SELECT id, jobs FROM job WHERE queue = ? AND primary_member = ? AND " + condition
        let ids: [Job.ID] = try values(sql, parameters, jobs: jobs) { row throws(StorageFailure) in
            (try row.id(0), try row.count(1))
        }
        var records: [JobRecord] = []
        for id in ids { if let row = try row(id) { records.append(row.record) } }
        return records
    }

    private static func first(_ limit: Int, of stored: [JobRecord], and logged: [JobLog.Scheduled])
        -> [JobRecord]
    {
        guard !logged.isEmpty else { return stored.prefix(jobs: limit) }
        let records: [JobRecord] = stored + logged.map(\.row.record)
        let positions: [JobPosition] = stored.map(\.turn.position) + logged.map(\.position)
        return JobPosition.order(of: positions).prefix(limit)
            .map { records[$0] }.prefix(jobs: limit)
    }

    package func nextDue(in queue: String, of primary: String, after now: Instant) throws(Failure)
        -> Instant?
    {
        let stored: Instant? = try time(
            "SELECT due FROM job WHERE queue = ? AND primary_member = ? AND due > ? "
                + "ORDER BY due LIMIT 1",
            [.name(queue), .name(primary), .instant(now)]
        )
        let logged = memory.log.scheduled(in: queue, of: primary) {
            $0.turn > now && $0.turn < stored ?? .distantFuture
        }
        return logged.lazy.map(\.position.turn).min() ?? stored
    }

    package func notDue(in queue: String, of primary: String, at now: Instant) throws(Failure)
        -> (delayed: Int, running: Int)
    {
        let stored: (all: Int, running: Int) =
            try values(
                "SELECT ifnull(sum(jobs), 0), ifnull(sum(jobs * state), 0) FROM job "
                    + "WHERE queue = ? AND primary_member = ? AND due > ?",
                [.name(queue), .name(primary), .instant(now)],
                jobs: 1
            ) { row throws(StorageFailure) in ((try row.count(0), try row.count(1)), 1) }
            .first ?? (0, 0)
        let logged = memory.log.scheduled(in: queue, of: primary) { $0.turn > now }
        let running: Int = stored.running + logged.count { $0.position.phase == .running }
        return (stored.all + logged.count - running, running)
    }
}
