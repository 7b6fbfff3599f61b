// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Decides what one member does with one record: merge it, place it, and take it over.
///
/// `JobExchange` reads the records, and saves what these functions have changed.
struct Replica: Sendable {
    let name: String
    let run: UInt64
    var members = QueueMembers()

    // MARK: Changing

    /// Whether this member needs the payload of a job with this value.
    func mustKeep(_ job: Job) -> Bool { job.state != .done && job.keepers.contains(name) }

    /// Gives the record a later value of its job, which every other copy must get.
    func replace(_ record: inout JobRecord, by job: Job, at now: Instant) {
        record.job = job
        for index in record.copies.indices where record.copies[index].state == .current {
            record.copies[index].state = .behind
        }
        for keeper in job.keepers where keeper != name && record[keeper] == nil {
            record[keeper] = JobRecord.Copy(of: keeper, .behind, ownRun: run)
        }
        record.endedAt = mustKeep(job) ? nil : now
    }

    func change(_ record: inout JobRecord, at now: Instant, _ body: (inout Job) -> Void) {
        var job = record.job
        body(&job)
        replace(&record, by: job, at: now)
    }

    /// Notes what a member has of the record's job, as it has said in that run.
    func note(
        _ state: JobRecord.Copy.State,
        of member: (name: String, run: UInt64),
        in record: inout JobRecord,
        at now: Instant
    ) {
        // An earlier call of that member, with the living job, may still be on its way.
        if record.endedAt != nil { record.endedAt = now }
        let isRid = state == .current && !record.job.keepers.contains(member.name)
        let copy = JobRecord.Copy(of: member.name, state, ownRun: run, run: member.run)
        record[member.name] = isRid ? nil : copy
    }

    /// Has the job offered again to members that were last heard in another run of either side.
    func doubtCopies(of record: inout JobRecord) {
        for (index, copy) in record.copies.enumerated() where copy.state == .current {
            let present = members.members[copy.member]?.run ?? copy.run
            if copy.ownRun != run || copy.run != present { record.copies[index].state = .behind }
        }
    }

    // MARK: Being the primary

    /// Makes this member the job's primary if it may be; false if it must not change the job now.
    ///
    /// After a start, and for a new job, the other keepers must answer first: one of them may have
    /// taken the job over or finished it, or may know its id from an earlier request.
    func claim(_ record: inout JobRecord, at now: Instant) -> Bool {
        guard record.endedAt == nil,
            record.copies.allSatisfy({ $0.ownRun == run || !members.answers($0.member) })
        else { return false }
        if record.job.primary == name { return true }
        guard members.isGone(record.job.primary, at: now) else { return false }
        change(&record, at: now) { $0.pass(to: name) }
        return true
    }

    /// Takes the next step that brings a job to the present holders of its queue.
    ///
    /// The holders become keepers first. Once they have the job, the first becomes the primary, and
    /// that one drops the other keepers.
    func place(_ record: inout JobRecord, at now: Instant) {
        let holders = members.holders(of: record.job.queue)
        guard let first = holders.first,
            !record.job.keepers.contains(where: { members.mayBeRestarting($0, at: now) }),
            claim(&record, at: now)
        else { return }
        let keepers = Set(record.job.keepers)
        func isCurrent(_ member: String) -> Bool {
            member == name || record[member]?.state == .current && record[member]?.ownRun == run
        }
        if !keepers.isSuperset(of: holders) {
            change(&record, at: now) { $0.keep(at: keepers.union(holders)) }
            for holder in holders where !keepers.contains(holder) {
                record[holder]?.state = .lacking
            }
        } else if first != name {
            // A first holder that does not answer would leave the job without a primary.
            guard isCurrent(first), members.answers(first) else { return }
            change(&record, at: now) { $0.pass(to: first) }
        } else if keepers.count > 2, holders.count == 2, holders.allSatisfy(isCurrent) {
            change(&record, at: now) { $0.keep(at: Set(holders)) }
        }
    }
}
