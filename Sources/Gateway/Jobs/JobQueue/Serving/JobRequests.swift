// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What senders, workers and operators ask of a holder; `JobExchange.requests` has it.
///
/// Each function is one transaction, after which the exchange must advance.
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
        /// The time since the job was added; `nil` if a member of 0.5.0 has stored or leased it.
        package var age: Duration?
        /// How long the lease lasts; a member of 0.5.0 does not say.
        package var duration: Duration?
    }

    /// A lease ends with the payload that reaches this size.
    package static let leaseBytes: Int = 2 << 20

    let replica: Replica

    /// Stores a job, unless its id is known; returns whether it is new.
    ///
    /// It has two copies once `JobExchange.receive` has returned its id.
    @discardableResult
    package func add<Table: JobTable>(
        _ content: JobContent,
        as id: Job.ID,
        to queue: String,
        _ options: JobOptions,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Bool {
        guard try table.record(id) == nil else { return false }
        let others = replica.members.holders(of: queue).filter { $0 != replica.name }
        let replicas = (others + [replica.name]).sorted()
        var record = JobRecord(
            Job(id, in: queue, options, by: replica.name, replicas: replicas, at: now)
        )
        record.job.history.added = now
        record.copies = others.map { JobRecord.Copy(of: $0, .lacking, ownRun: nil) }
        for member in replica.substitute(for: record, at: now) {
            record.job.keep(at: Set(replicas + [member]))
            record[member] = JobRecord.Copy(of: member, .lacking, ownRun: nil)
        }
        try table.save(record, content: content)
        return true
    }

    /// Stores a revision of a queue's settings; any member may, because the later one wins.
    func store<Table: JobTable>(
        _ settings: StoredSettings,
        of queue: String,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        let id: Job.ID = JobIDs.settings(of: queue)
        let former: JobRecord? = try table.record(id)
        let kept: [String] = former?.endedAt == nil ? former?.job.replicas ?? [] : []
        let partner: String? = replica.members.partner(of: replica.name, in: queue)
        let replicas = Set(
            kept + replica.members.settingsHolders(of: queue) + [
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
        try table.save(record, content: JobContent([]))
    }

    /// This member, and the primaries whose jobs it may take over.
    func served(_ tally: JobTally, in queue: String, at now: Instant) -> [String] {
        tally.primaries(in: queue).filter {
            $0 == replica.name || replica.members.isGone($0, at: now)
        }
    }

    /// Leases the jobs that have been due for longest: this member's, and those of a gone primary.
    package func lease<Table: JobTable>(
        from queue: String,
        limit: Int,
        for duration: Duration,
        to worker: String,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [Leased] {
        var due: [JobRecord] = []
        for primary in served(table.tally, in: queue, at: now) {
            due += try table.due(in: queue, of: primary, by: now, limit: limit)
        }
        var leased: [Leased] = []
        var bytes = 0
        for former in due.sorted(by: { $0.job.position < $1.job.position })
        where leased.count < limit && bytes < Self.leaseBytes {
            var record = former
            if !replica.mayHandOut(record, at: now) || !replica.claim(&record, at: now) {
                // The sweep after a start may be far from this job, whose turn has come.
                replica.doubtCopies(of: &record)
            } else if isReady(&record, at: now), let content = try table.checkedContent(of: &record)
            {
                replica.change(&record, at: now) { $0.lease(for: duration, to: worker, at: now) }
                let job = record.job
                bytes += content.size
                leased.append(
                    Leased(
                        token: LeaseToken(job: job.id, lease: job.leases, member: replica.name),
                        attempt: job.attempt,
                        attemptLimit: job.options.attemptLimit,
                        content: content,
                        age: job.history.added.map { now - $0 },
                        duration: duration
                    )
                )
            }
            if record != former { try table.save(record) }
        }
        return leased
    }

    /// False if a due job must pause after an expired lease, or becomes a dead letter.
    private func isReady(_ record: inout JobRecord, at now: Instant) -> Bool {
        if case .running(let end, _) = record.job.state {
            replica.change(&record, at: now) { $0.fail(at: end, .expiry) }
        }
        if record.job.phase == .waiting, record.job.expiry <= now {
            replica.change(&record, at: now) { $0.change(to: .dead(since: now)) }
        }
        return if case .waiting(let due) = record.job.state { due <= now } else { false }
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

    /// Finishes a job, also at a member that does not know it yet.
    ///
    /// - Returns: `outdated` if the lease was over; the job is finished all the same.
    @discardableResult
    package func acknowledge<Table: JobTable>(
        _ token: LeaseToken,
        in queue: String,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        var record = try table.record(token.job) ?? unknownRecord(of: token, in: queue, at: now)
        let job = record.job
        guard job.settings == nil else { return .outdated }
        // This member may not have heard of the lease yet, and an acknowledgement may be repeated.
        let isOver =
            job.leases > token.lease
            || job.leases == token.lease && (job.phase == .waiting || job.phase == .dead)
        if job.phase != .done {
            replica.change(&record, at: now) { $0.finish(at: now) }
            try table.save(record)
        }
        return isOver ? .outdated : .changed
    }

    private func unknownRecord(of token: LeaseToken, in queue: String, at now: Instant) -> JobRecord
    {
        // The token is a client's text, and a tombstone would wait long for an invented member.
        let giver = replica.members.members[token.member] == nil ? replica.name : token.member
        let replicas = Set(replica.members.holders(of: queue) + [giver]).sorted()
        return JobRecord(
            Job(token.job, in: queue, JobOptions(), by: giver, replicas: replicas, at: now)
        )
    }

    /// Lets a lease last for `duration` from now on, unless the job was given up or leased again.
    package func extend<Table: JobTable>(
        _ token: LeaseToken,
        by duration: Duration,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        try changeLease(token, in: &table, at: now) { $0.extendLease(to: now + duration) }
    }

    /// Ends a lease as failed; without a `delay`, the job pauses by its back-off.
    package func release<Table: JobTable>(
        _ token: LeaseToken,
        delay: Duration?,
        _ report: FailureReport = FailureReport(),
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        try changeLease(token, in: &table, at: now) { $0.fail(at: now, delay: delay, report) }
    }

    /// Ends a lease whose work has not begun, so that it counts as no attempt.
    package func giveBack<Table: JobTable>(
        _ token: LeaseToken,
        in table: inout Table,
        at now: Instant
    )
        throws(Table.Failure) -> Outcome
    {
        try changeLease(token, in: &table, at: now) { $0.giveBack(at: now) }
    }

    /// Lets a dead letter wait again, or with `isDiscarded` finishes it.
    package func endDeadLetter<Table: JobTable>(
        _ id: Job.ID,
        isDiscarded: Bool,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        // Only the primary knows that the letter was not retried meanwhile.
        let outcome = try change(id, in: &table, at: now) { job in
            guard job.phase == .dead else { return false }
            if isDiscarded { job.finish(at: now, isCancelled: true) } else { job.revive(at: now) }
            return true
        }
        return outcome ?? .outdated
    }

    private func changeLease<Table: JobTable>(
        _ token: LeaseToken,
        in table: inout Table,
        at now: Instant,
        _ body: (inout Job) -> Void
    ) throws(Table.Failure) -> Outcome {
        let outcome = try change(token.job, in: &table, at: now) { job in
            guard job.phase == .running, job.leases == token.lease else { return false }
            body(&job)
            return true
        }
        // A job that its last primary does not know is finished, or has gone with that disk.
        let isUnknown = token.member == replica.name || !replica.members.answers(token.member)
        return outcome ?? (isUnknown ? .outdated : .ask(token.member))
    }

    /// Changes a job as its primary, if `body` returns true; `nil` if the job is not known.
    func change<Table: JobTable>(
        _ id: Job.ID,
        in table: inout Table,
        at now: Instant,
        _ body: (inout Job) -> Bool
    ) throws(Table.Failure) -> Outcome? {
        guard var record = try table.job(id) else { return nil }
        guard record.job.phase != .done else { return .outdated }
        guard replica.claim(&record, at: now) else {
            let former: JobRecord = record
            replica.doubtCopies(of: &record)
            if record != former { try table.save(record) }
            return record.job.primary == replica.name ? .later : .ask(record.job.primary)
        }
        var job = record.job
        guard body(&job) else { return .outdated }
        replica.replace(&record, by: job, at: now)
        try table.save(record)
        return .changed
    }
}
