// SPDX-License-Identifier: Apache-2.0

import Determinism

/// When the scheduled jobs of a queue may become overdue, as far as their changes tell.
struct QueueTimes: Sendable {
    /// No lease ends outside of these two.
    var firstLeaseEnd: Instant = .distantFuture
    var lastLeaseEnd: Instant = .origin
    /// No waiting job expires earlier.
    var firstExpiry: Instant = .distantFuture

    var next: Instant { min(firstLeaseEnd, firstExpiry) }

    mutating func note(_ job: Job) {
        guard job.phase == .running else { return firstExpiry = min(firstExpiry, job.deadline) }
        firstLeaseEnd = min(firstLeaseEnd, job.deadline)
        lastLeaseEnd = max(lastLeaseEnd, job.deadline)
    }
}

/// Ends the leases that have run out, and makes dead letters of the jobs that have expired.
///
/// The table orders jobs by their turn, which finds the leases. Expiry has no index, since that
/// would cost each job two more writes. So once a queue's first expiry has passed, its front is
/// looked at every second, where the oldest jobs are, and a walk through all of it finds the others
/// and the next expiry. After a walk through a million jobs, the next one waits for 500 s.
struct JobTimers: Sendable {
    private struct Walk: Sendable {
        /// `nil` between two walks.
        var position: JobPosition?
        var jobs: Int = 0
        var restEnd: Instant = .origin
    }

    /// Jobs of one query, and about those of one transaction.
    private static let pageSize: Int = 1_000
    /// What a queue counts without any job.
    private static let queueCost: Int = 10
    private static let pause: Duration = .seconds(1)
    /// How far the next end of a lease is looked for, among jobs that may be delayed ones.
    private static let horizon: Duration = .seconds(10)
    private static let restForJob: Duration = .microseconds(500)

    private var walks: [String: Walk] = [:]
    /// The queues that have yet to get their step, the last first.
    private var round: [String] = []
    private var nextRound: Instant = .origin
    /// Whether a step of this round has left work.
    private var hasMore: Bool = false

    func nextDeadline(_ tally: JobTally) -> Instant? {
        guard round.isEmpty, !hasMore else { return nextRound }
        return tally.firstTime < .distantFuture ? max(tally.firstTime, nextRound) : nil
    }

    mutating func advance<Table: JobTable>(
        _ replica: Replica,
        in table: inout Table,
        at now: Instant
    )
        throws(Table.Failure)
    {
        // Only workers make a member take jobs over, so a restart moves no backlog.
        for queue in exchange(&table.tally.blockedQueues, with: []).sorted() {
            for primary in table.tally.primaries(in: queue)
            where primary == replica.name || replica.members.isGone(primary, at: now) {
                let front = try table.due(in: queue, of: primary, by: now, limit: Self.pageSize)
                try Self.settle(front, replica, in: &table, at: now)
            }
        }
        guard let deadline = nextDeadline(table.tally), deadline <= now else { return }
        if round.isEmpty {
            round = table.tally.times.filter { $1.next <= now || walks[$0]?.position != nil }.keys
                .sorted(by: >)
            hasMore = false
        }
        var room: Int = Self.pageSize
        while room > 0, let queue = round.popLast() {
            room -= Self.queueCost + (try endLeases(in: queue, replica, &table, at: now))
            room -= try expireJobs(in: queue, replica, &table, at: now)
        }
        nextRound = round.isEmpty && !hasMore ? now + Self.pause : now
        guard round.isEmpty else { return }
        walks = walks.filter { table.tally.times[$0.key] != nil }
        table.tally.firstTime = table.tally.times.values.lazy.map(\.next).min() ?? .distantFuture
    }

    /// Returns the jobs that it has looked at, like `expireJobs`.
    private mutating func endLeases<Table: JobTable>(
        in queue: String,
        _ replica: Replica,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Int {
        guard let times = table.tally.times[queue], times.firstLeaseEnd <= now else { return 0 }
        var range = JobRange()
        range.phase = .running
        range.after = JobPosition(turn: times.firstLeaseEnd, phase: .waiting, id: 0)
        range.dueBy = now + Self.horizon
        let page = try table.scheduled(in: queue, of: replica.name, range, limit: Self.pageSize)
        let left: [JobRecord] = try Self.settle(page, replica, in: &table, at: now)
        let end: Instant? = page.jobCount < Self.pageSize ? nil : page.last?.job.turn
        table.tally.times[queue]?.firstLeaseEnd =
            left.first?.job.turn ?? end
            ?? (times.lastLeaseEnd > range.dueBy ? range.dueBy : .distantFuture)
        if end != nil, left.isEmpty { hasMore = true }
        return page.jobCount
    }

    private mutating func expireJobs<Table: JobTable>(
        in queue: String,
        _ replica: Replica,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Int {
        var walk: Walk = walks[queue] ?? Walk()
        if walk.position == nil {
            guard table.tally.times[queue]?.firstExpiry ?? .distantFuture <= now else { return 0 }
            guard walk.restEnd <= now else {
                return try clearFront(of: queue, replica, &table, now)
            }
            table.tally.times[queue]?.firstExpiry = .distantFuture
        }
        var range = JobRange()
        range.after = walk.position ?? .first
        let page = try table.scheduled(in: queue, of: replica.name, range, limit: Self.pageSize)
        for record in try Self.settle(page, replica, in: &table, at: now) {
            table.tally.times[queue]?.note(record.job)
            walk.jobs += record.job.count
        }
        if page.jobCount < Self.pageSize {
            walk = Walk(restEnd: now + Self.restForJob * walk.jobs)
        } else {
            walk.position = page.last?.lastPosition
            hasMore = true
        }
        walks[queue] = walk
        return page.jobCount
    }

    private mutating func clearFront<Table: JobTable>(
        of queue: String,
        _ replica: Replica,
        _ table: inout Table,
        _ now: Instant
    ) throws(Table.Failure) -> Int {
        let first = try table.due(in: queue, of: replica.name, by: now, limit: 1).first
        guard let first, first.job.deadline <= now else { return 0 }
        let page = try table.due(in: queue, of: replica.name, by: now, limit: Self.pageSize)
        if try Self.settle(page, replica, in: &table, at: now).isEmpty { hasMore = true }
        return page.jobCount
    }

    /// Changes the jobs that are overdue, if this member may; returns the others.
    @discardableResult
    private static func settle<Table: JobTable>(
        _ records: [JobRecord],
        _ replica: Replica,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [JobRecord] {
        var left: [JobRecord] = []
        for former in records {
            var record: JobRecord = former
            guard record.job.deadline <= now else {
                left.append(record)
                continue
            }
            guard record.job.primary == replica.name || replica.mayHandOut(record, at: now),
                replica.claim(&record, at: now)
            else {
                replica.doubtCopies(of: &record)
                if record != former { try table.save(record) }
                left.append(record)
                continue
            }
            // The pause before another attempt depends on the job's id.
            let job: Job = record.job
            let goesOn: Bool = job.phase == .running && job.attempt < job.options.attemptLimit
            for var part in goesOn ? record.singles : [record] {
                replica.change(&part, at: now) { $0.passDeadline(at: now) }
                try table.save(part)
            }
        }
        return left
    }
}
