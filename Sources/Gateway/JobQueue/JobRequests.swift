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
        /// See `JobOptions.attempts`.
        package let attempts: Int
        package let payload: [UInt8]
    }

    /// A lease ends with the payload that reaches this size.
    package static let leaseBytes: Int = 2 << 20

    let replica: Replica

    /// Stores a job, unless its id is known; returns whether it is new.
    ///
    /// It has two copies once `JobExchange.receive` has returned its id.
    @discardableResult
    package func add<Table: JobTable>(
        _ payload: [UInt8],
        as id: Job.ID,
        to queue: String,
        _ options: JobOptions,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Bool {
        guard try table.record(id) == nil else { return false }
        let others = replica.members.holders(of: queue).filter { $0 != replica.name }
        let keepers = (others + [replica.name]).sorted()
        var record = JobRecord(
            Job(id, in: queue, options, by: replica.name, keepers: keepers, at: now)
        )
        record.copies = others.map { JobRecord.Copy(of: $0, .lacking, ownRun: nil) }
        for member in replica.substitute(for: record) {
            record.job.keep(at: Set(keepers + [member]))
            record[member] = JobRecord.Copy(of: member, .lacking, ownRun: nil)
        }
        try table.save(record, payload: payload)
        return true
    }

    /// This member, and the primaries whose jobs it may take over.
    func served(_ tally: JobTally, in queue: String, at now: Instant) -> [String] {
        Set(tally.queues[queue]?.map(\.primary) ?? []).sorted()
            .filter { $0 == replica.name || replica.members.isGone($0, at: now) }
    }

    /// Leases the jobs that have been due for longest: this member's, and those of a gone primary.
    package func lease<Table: JobTable>(
        from queue: String,
        limit: Int,
        for duration: Duration,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [Leased] {
        var due: [JobRecord] = []
        for primary in served(table.tally, in: queue, at: now) {
            due += try table.due(in: queue, of: primary, by: now, limit: limit)
        }
        var leased: [Leased] = []
        var bytes = 0
        for former in due.sorted(by: { $0.job.due < $1.job.due })
        where leased.count < limit && bytes < Self.leaseBytes {
            var record = former
            if !replica.claim(&record, at: now) {
                // The sweep after a start may be far from this job, whose turn has come.
                replica.doubtCopies(of: &record)
            } else if lease(&record, for: duration, at: now) {
                let job = record.job
                let payload = try table.payload(job.id) ?? []
                bytes += payload.count
                leased.append(
                    Leased(
                        token: LeaseToken(job: job.id, lease: job.leases, member: replica.name),
                        attempt: job.attempts,
                        attempts: job.options.attempts,
                        payload: payload
                    )
                )
            }
            if record != former { try table.save(record) }
        }
        return leased
    }

    /// Leases a due job; false if it must pause after an expired lease, or becomes a dead letter.
    private func lease(_ record: inout JobRecord, for duration: Duration, at now: Instant) -> Bool {
        var job = record.job
        if job.state == .leased { job.fail(at: job.due) }
        if job.state == .waiting, job.expiry <= now { job.change(to: .dead, due: now) }
        let isLeased = job.state == .waiting && job.due <= now
        if isLeased { job.lease(for: duration, at: now) }
        replica.replace(&record, by: job, at: now)
        return isLeased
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
        // This member may not have heard of the lease yet, and an acknowledgement may be repeated.
        let isOver =
            job.leases > token.lease
            || job.leases == token.lease && (job.state == .waiting || job.state == .dead)
        if job.state != .done {
            replica.change(&record, at: now) { $0.state = .done }
            try table.save(record)
        }
        return isOver ? .outdated : .changed
    }

    private func unknownRecord(of token: LeaseToken, in queue: String, at now: Instant) -> JobRecord
    {
        // The token is a client's text, and a tombstone would wait long for an invented member.
        let giver = replica.members.members[token.member] == nil ? replica.name : token.member
        let keepers = Set(replica.members.holders(of: queue) + [giver]).sorted()
        return JobRecord(
            Job(token.job, in: queue, JobOptions(), by: giver, keepers: keepers, at: now)
        )
    }

    /// Lets a lease last for `duration` from now on, unless the job was given up or leased again.
    package func extend<Table: JobTable>(
        _ token: LeaseToken,
        by duration: Duration,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        try changeLease(token, in: &table, at: now) { $0.change(to: .leased, due: now + duration) }
    }

    /// Ends a lease as failed; without a `delay`, the job pauses by its back-off.
    package func release<Table: JobTable>(
        _ token: LeaseToken,
        delay: Duration?,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        try changeLease(token, in: &table, at: now) { $0.fail(at: now, delay: delay) }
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
            guard job.state == .dead else { return false }
            if isDiscarded { job.state = .done } else { job.revive(at: now) }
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
            guard job.state == .leased, job.leases == token.lease else { return false }
            body(&job)
            return true
        }
        // A job that its last primary does not know is finished, or has gone with that disk.
        let isUnknown = token.member == replica.name || !replica.members.answers(token.member)
        return outcome ?? (isUnknown ? .outdated : .ask(token.member))
    }

    /// Changes a job as its primary, if `body` returns true; `nil` if the job is not known.
    private func change<Table: JobTable>(
        _ id: Job.ID,
        in table: inout Table,
        at now: Instant,
        _ body: (inout Job) -> Bool
    ) throws(Table.Failure) -> Outcome? {
        guard var record = try table.record(id) else { return nil }
        guard record.job.state != .done else { return .outdated }
        guard replica.claim(&record, at: now) else {
            return record.job.primary == replica.name ? .later : .ask(record.job.primary)
        }
        var job = record.job
        guard body(&job) else { return .outdated }
        replica.replace(&record, by: job, at: now)
        try table.save(record)
        return .changed
    }
}
