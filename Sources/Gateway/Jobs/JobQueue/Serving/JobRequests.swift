// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What senders, workers and operators ask of a holder; `JobReplication.requests` has it.
///
/// Each function is one transaction, after which the replication must advance.
package struct JobRequests: Sendable {
    /// What has become of a request about one job.
    package enum Outcome: Equatable, Sendable {
        case changed
        /// The lease is over, or the job is not a dead letter; nothing was changed.
        case outdated
        /// That member may know the job's primary, or is the primary.
        case ask(String)
        /// The job is changing hands; ask again soon.
        case later
    }

    package struct Leased: Equatable, Sendable {
        package let token: LeaseToken
        /// 1 for the first attempt.
        package let attempt: Int
        /// See `JobOptions.attemptLimit`.
        package let attemptLimit: Int
        package let content: JobContent
        /// The time since the job was added; `nil` for one that was stored in format 6.
        package var age: Duration?
        /// How long the lease lasts.
        package var duration: Duration?
        /// The place in the request of the demand that has got the job.
        package var demand: Int = 0
    }

    /// A lease ends with the payload that reaches this size.
    package static let leaseBytes: Int = 2 << 20

    let replica: Replica

    /// Stores a series of jobs, except those whose id is known; returns how many are new.
    ///
    /// A job has two copies once `JobReplication.receive` has returned its id.
    @discardableResult
    package func add<Table: JobTable>(
        _ contents: [JobContent],
        from id: Job.ID,
        to queue: String,
        _ options: JobOptions,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Int {
        let others = replica.members.holders(of: queue).filter { $0 != replica.name }
        let replicas = (others + [replica.name]).sorted()
        var record = JobRecord(
            Job(id, in: queue, options, by: replica.name, replicas: replicas, at: now)
        )
        record.job.count = contents.count
        record.job.history.added = now
        record.copies = others.map { JobRecord.Copy(of: $0, .lacking, ownRun: nil) }
        for member in replica.substitute(for: record, at: now) {
            record.job.keep(at: Set(replicas + [member]))
            record[member] = JobRecord.Copy(of: member, .lacking, ownRun: nil)
        }
        var count: Int = 0
        for (ids, known) in try table.parts(of: record.ids) where known == nil {
            let offsets: Range<Int> = record.ids.offsets(of: ids)
            try table.save(record.part(offsets), contents: Array(contents[offsets]))
            count += ids.count
        }
        return count
    }

    /// Stores a revision of a queue's settings; any member may, because the later one wins.
    func store<Table: JobTable>(
        _ settings: StoredSettings,
        of queue: String,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        let id: Job.ID = JobIDs.settings(of: queue)
        let former: JobRecord? = try table.record(JobSeries(id))
        let kept: [String] = former?.endedAt == nil ? former?.job.replicas ?? [] : []
        let partner: String? = replica.members.partner(of: replica.name, in: queue)
        let replicas = Set(
            kept + replica.members.holders(of: queue) + [
                partner ?? replica.name, replica.name,
            ]
        )
        var job = Job(
            id,
            in: queue,
            JobOptions(),
            by: replica.name,
            replicas: replicas.sorted(),
            at: now
        )
        job.settings = settings
        if settings.values == nil { job.finish(at: now) }
        var record = former ?? JobRecord(job)
        replica.replace(&record, by: job, at: now)
        try table.save(record, contents: [JobContent([])])
    }

    /// This member, and the primaries whose jobs it may take over.
    func served(_ tally: JobTally, in queue: String, at now: Instant) -> [String] {
        tally.primaries(in: queue).filter {
            $0 == replica.name || replica.members.isGone($0, at: now)
        }
    }

    /// Leases the jobs that have been due for longest: this member's, and those of a gone primary.
    ///
    /// It leaves those that are overdue to `JobTimers`.
    package func lease<Table: JobTable>(
        from queue: String,
        limit: Int,
        for duration: Duration,
        to worker: String,
        upTo room: Int = leaseBytes,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [Leased] {
        var due: [JobRecord] = []
        for primary in served(table.tally, in: queue, at: now) {
            due += try table.due(in: queue, of: primary, by: now, limit: limit)
        }
        due.sort { $0.job.position > $1.job.position }
        var leased: [Leased] = []
        var bytes = 0
        while leased.count < limit, bytes < room, let former = due.popLast() {
            guard former.job.deadline > now else {
                table.tally.blockedQueues.insert(queue)
                continue
            }
            var record: JobRecord = former.prefix(limit - leased.count)
            replica.consultHolders(about: &record, at: now)
            if !replica.mayHandOut(record, at: now) || !replica.claim(&record, at: now) {
                // The sweep after a start may be far from this job, whose turn has come.
                replica.doubtCopies(of: &record)
            } else if let contents = try table.checkedContents(of: &record, upTo: room - bytes) {
                replica.change(&record, at: now) { $0.lease(for: duration, to: worker, at: now) }
                bytes += contents.reduce(0) { $0 + $1.size }
                leased += leases(of: record.job, contents, for: duration, at: now)
            }
            if record != former.prefix(record.job.count) { try table.save(record) }
            if let rest = former.suffix(from: record.job.count) { due.append(rest) }
        }
        return leased
    }

    private func leases(
        of job: Job,
        _ contents: [JobContent],
        for duration: Duration,
        at now: Instant
    )
        -> [Leased]
    {
        let (ids, age): (JobSeries, Duration?) = (job.ids, job.history.added.map { now - $0 })
        return contents.enumerated().map { offset, content in
            Leased(
                token: LeaseToken(job: ids[offset], lease: job.leases, member: replica.name),
                attempt: job.attempt,
                attemptLimit: job.options.attemptLimit,
                content: content,
                age: age,
                duration: duration
            )
        }
    }

    /// What a worker waits for that has got no job.
    struct Prospect {
        /// When the next job becomes due.
        var nextDue: Instant?
        /// Whether a job is due, and may be free as soon as other members have answered.
        var isHeld: Bool = false
        /// Those of these members that need a call for that.
        var unasked: [String] = []
        /// Whether a job is due whose primary is another member, and well.
        var isElsewhere: Bool = false
    }

    func prospect<Table: JobTable>(in queue: String, _ table: inout Table, at now: Instant)
        throws(Table.Failure) -> Prospect
    {
        var prospect = Prospect()
        let members: QueueMembers = replica.members
        for primary in table.tally.primaries(in: queue) {
            guard let first = try table.due(in: queue, of: primary, by: now, limit: 1).first else {
                let next: Instant? = try table.nextDue(in: queue, of: primary, after: now)
                prospect.nextDue = [prospect.nextDue, next].compactMap(\.self).min()
                continue
            }
            let isForeign: Bool = primary != replica.name && members.answers(primary)
            if isForeign, members.hasJustReplied(primary, at: now) {
                prospect.isElsewhere = true
                continue
            }
            prospect.isHeld = true
            prospect.unasked += (isForeign ? [primary] : first.copies.map(\.member))
                .filter { !members.hasJustReplied($0, at: now) }
        }
        return prospect
    }
}
