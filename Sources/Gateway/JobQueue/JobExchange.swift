// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Keeps each job on the two holders of its queue, without clock, chance or disk of its own.
///
/// Members, calls, replies and the time go in, with the table as one transaction sees it. The
/// driver makes the returned calls and replies only after the commit. Call `advance(to:in:)` after
/// each change.
package struct JobExchange: Sendable {
    /// A call must end within this time; a tombstone outlasts it.
    package static let callTimeout: Duration = .seconds(10)

    /// The jobs of one call, and of one step through the table.
    private static let pageSize: Int = JobSyncCall.entryLimit
    /// The sweep waits while this many records are unsent, or clients' changes would wait for it.
    private static let sweepLead: Int = 4 * pageSize
    /// A call ends with the payload that reaches this size.
    private static let payloadBytes: Int = 1 << 20
    /// How long a removal may wait, so that one transaction removes many tombstones.
    private static let removalSlack: Duration = .seconds(5)
    private static let retryPause: Duration = .seconds(1)
    /// The time between calls to an idle primary; only their failures show that it is unreachable.
    private static let probeInterval: Duration = .seconds(10)

    /// The calls to one member; one is in progress at a time.
    private struct Peer: Sendable {
        /// The call in progress, and the member's run as gossip had it when the call began.
        var call: (jobs: [Job], run: UInt64?)?
        var lastCall: Instant
        /// Whether that call has failed, or found the member full.
        var hasFailed: Bool = false
    }

    /// A walk through all records after the members have changed; can go from `at` to `over`.
    private enum Sweep: Equatable {
        case at(after: Job.ID?)
        case over
    }

    package private(set) var nextDeadline: Instant?
    private var replica: Replica
    private var peers: [String: Peer] = [:]
    private var sweep: Sweep = .at(after: nil)
    /// When the last sweep began.
    private var sweptAt: Instant

    /// - `members`: the complete list; a node that still looks for its cluster must not begin.
    package init(name: String, run: UInt64, members: [String: QueueMember], at now: Instant) {
        replica = Replica(name: name, run: run)
        replica.members.update(members, at: now)
        sweptAt = now
    }

    package var members: QueueMembers { replica.members }
    /// What senders, workers and operators may do at this member.
    package var requests: JobRequests { JobRequests(replica: replica) }

    /// Returns whether the members have changed.
    @discardableResult
    package mutating func setMembers(_ members: [String: QueueMember], at now: Instant) -> Bool {
        guard replica.members.update(members, at: now) else { return false }
        beginSweep(at: now)
        return true
    }

    /// Whether every member that answers has all changes; a node that stops waits for that.
    package func isFlushed(_ tally: JobTally) -> Bool {
        !tally.unsent.keys.contains(where: replica.members.takesJobs)
    }

    // MARK: Calling

    /// Does what is due, and returns the calls to make; each must end with `receive`.
    package mutating func advance<Table: JobTable>(to now: Instant, in table: inout Table)
        throws(Table.Failure) -> [(member: String, call: JobSyncCall)]
    {
        if replica.members.nextChange(after: sweptAt) ?? .distantFuture <= now {
            beginSweep(at: now)
        }
        if maySweep(table.tally) { try continueSweep(in: &table, at: now) }
        try table.removeTombstones(by: now, limit: Self.pageSize)
        var deadlines = [
            try table.nextRemoval().map { $0 + Self.removalSlack },
            replica.members.nextChange(after: sweptAt),
        ]
        if maySweep(table.tally) { deadlines.append(now) }
        let unsent = Set(table.tally.unsent.keys)
        let wanted = unsent.union(table.tally.primaries.keys).union(replica.members.troubled)
            .subtracting([replica.name])
        var calls: [(member: String, call: JobSyncCall)] = []
        for member in wanted.sorted() where !replica.members.isAway(member) {
            var peer = peers[member] ?? Peer(lastCall: now)
            defer { peers[member] = peer }
            guard peer.call == nil else { continue }
            let pause =
                peer.hasFailed
                ? Self.retryPause : unsent.contains(member) ? .zero : Self.probeInterval
            guard peer.lastCall + pause <= now else {
                deadlines.append(peer.lastCall + pause)
                continue
            }
            let (call, jobs) = try makeCall(to: member, from: &table, at: now)
            peer.call = (jobs, replica.members.members[member]?.run)
            calls.append((member, call))
        }
        nextDeadline = deadlines.compactMap(\.self).min()
        return calls
    }

    private func makeCall<Table: JobTable>(
        to member: String,
        from table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> (JobSyncCall, jobs: [Job]) {
        var call = JobSyncCall(run: replica.run, calleeRun: replica.members.members[member]?.run)
        var jobs: [Job] = []
        var bytes = 0
        for record in try table.unsent(to: member, limit: Self.pageSize)
        where bytes < Self.payloadBytes {
            let payload = record[member]?.state == .lacking ? try table.payload(record.job.id) : nil
            bytes += payload?.count ?? 0
            jobs.append(record.job)
            call.entries.append(
                .init(job: record.job.moved(from: now, to: .origin), payload: payload)
            )
        }
        call.primaries = replica.members.newestRuns(of: Set(jobs.lazy.map(\.primary)))
        return (call, jobs)
    }

    /// Takes the reply to the call in progress; `nil` if the call has failed.
    ///
    /// - Returns: the jobs that the member is now known to have on its disk.
    @discardableResult
    package mutating func receive<Table: JobTable>(
        _ reply: JobSyncReply?,
        from member: String,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [Job.ID] {
        guard let (jobs, runBefore) = peers[member]?.call else { return [] }
        peers[member] = Peer(lastCall: now, hasFailed: true)
        guard let reply, reply.answers.count == jobs.count else {
            // Jobs that have waited for this answer may go on.
            if replica.members.answers(member) { beginSweep(at: now) }
            replica.members.noteFailure(of: member, at: now)
            for job in jobs { try place(job.id, in: &table, at: now) }
            return []
        }
        peers[member]?.hasFailed = reply.isFull
        replica.members.note(isFull: reply.isFull, of: member)
        hear(from: member, in: reply.run, reply.primaries, at: now)
        // The member has restarted since it replied, perhaps with another disk.
        let run = replica.members.members[member]?.run
        guard run == runBefore || run == reply.run else { return [] }
        var copied: [Job.ID] = []
        for (sent, answer) in zip(jobs, reply.answers) {
            guard var record = try table.record(sent.id) else { continue }
            let state = merge(answer, to: sent, into: &record, at: now)
            replica.note(state, of: (member, reply.run), in: &record, at: now)
            if answer != .lacking, record.job.keepers.contains(member) { copied.append(sent.id) }
            replica.place(&record, at: now)
            try table.save(record)
        }
        return copied
    }

    private mutating func place<Table: JobTable>(
        _ id: Job.ID,
        in table: inout Table,
        at now: Instant
    )
        throws(Table.Failure)
    {
        guard let former = try table.record(id) else { return }
        var record = former
        replica.place(&record, at: now)
        if record != former { try table.save(record) }
    }

    /// Returns what the member that has answered has of the record's job.
    private func merge(
        _ answer: JobSyncReply.Answer,
        to sent: Job,
        into record: inout JobRecord,
        at now: Instant
    ) -> JobRecord.Copy.State {
        switch answer {
        case .lacking where record.endedAt == nil:
            return .lacking
        case .stored, .lacking:
            return record.job.supersedes(sent) ? .behind : .current
        case .newer(let job):
            guard job.id == sent.id, !record.job.supersedes(job) else { return .behind }
            let needsPayload = record.endedAt != nil && replica.mustKeep(job)
            // The primary knows that this member is behind, and will send the job with its payload.
            if job.supersedes(record.job), !needsPayload {
                replica.replace(&record, by: job.moved(from: .origin, to: now), at: now)
            }
            return .current
        }
    }

    // MARK: Being called

    /// - `isFull`: whether this member has no room for further jobs.
    package mutating func answer<Table: JobTable>(
        _ call: JobSyncCall,
        from member: String,
        isFull: Bool = false,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> JobSyncReply {
        hear(from: member, in: call.run, call.primaries, at: now)
        var reply = JobSyncReply(run: replica.run, isFull: isFull)
        for var entry in call.entries {
            if isFull { entry.payload = nil }
            let answer = try store(entry, of: call, from: member, &table, at: now)
            reply.answers.append(answer)
            guard case .newer(let job) = answer else { continue }
            reply.primaries.merge(replica.members.newestRuns(of: [job.primary])) { own, _ in own }
        }
        return reply
    }

    private mutating func store<Table: JobTable>(
        _ entry: JobSyncCall.Entry,
        of call: JobSyncCall,
        from member: String,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> JobSyncReply.Answer {
        let job = entry.job.moved(from: .origin, to: now)
        let known = try table.record(job.id)
        var record = known ?? JobRecord(job)
        var payload: [UInt8]?
        if known == nil || job.supersedes(record.job) {
            if replica.mustKeep(job), known == nil || record.endedAt != nil {
                guard entry.payload != nil else { return .lacking }
                payload = entry.payload
            }
            replica.replace(&record, by: job, at: now)
            // Otherwise members whose tombstones are gone would pass one around for ever.
            if known == nil, record.endedAt != nil { record.copies = [] }
        }
        let isNewer = record.job.supersedes(job)
        // A call from or to an earlier run may be about a disk that is gone, so the job is offered
        // back. Otherwise a wiped member could keep a copy that the primary has forgotten.
        let isRecent =
            replica.members.members[member]?.run == call.run && call.calleeRun == replica.run
        let state: JobRecord.Copy.State = isRecent && !isNewer ? .current : .behind
        replica.note(state, of: (member, call.run), in: &record, at: now)
        replica.place(&record, at: now)
        try table.save(record, payload: payload)
        return isNewer ? .newer(record.job.moved(from: now, to: .origin)) : .stored
    }

    private mutating func hear(
        from member: String,
        in run: UInt64,
        _ primaries: [String: UInt64],
        at now: Instant
    ) {
        // Hand-overs have waited for this member.
        if !replica.members.answers(member) { beginSweep(at: now) }
        replica.members.hear(primaries)
        replica.members.hear([member: run])
        replica.members.noteAnswer(of: member)
    }

    // MARK: After a change of the members

    private mutating func beginSweep(at now: Instant) {
        sweep = .at(after: nil)
        sweptAt = now
    }

    private func maySweep(_ tally: JobTally) -> Bool {
        sweep != .over
            && !tally.unsent.contains { $1 >= Self.sweepLead && replica.members.takesJobs($0) }
    }

    private mutating func continueSweep<Table: JobTable>(in table: inout Table, at now: Instant)
        throws(Table.Failure)
    {
        guard case .at(let last) = sweep else { return }
        let page = try table.records(after: last, limit: Self.pageSize)
        for former in page {
            var record = former
            replica.doubtCopies(of: &record)
            replica.place(&record, at: now)
            if record != former { try table.save(record) }
        }
        sweep = page.count < Self.pageSize ? .over : .at(after: page.last?.job.id)
    }
}
