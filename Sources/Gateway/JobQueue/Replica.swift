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
        addKeepers(to: &record, heardIn: run)
        record.endedAt = mustKeep(job) ? nil : now
    }

    private func addKeepers(to record: inout JobRecord, heardIn run: UInt64? = nil) {
        for keeper in record.job.keepers where keeper != name && record[keeper] == nil {
            record[keeper] = JobRecord.Copy(of: keeper, .behind, ownRun: run)
        }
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
        // The disk may have been another member's.
        if record[name] != nil { record[name] = nil }
        if record.endedAt == nil { addKeepers(to: &record) }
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
    mutating func place(_ record: inout JobRecord, at now: Instant) {
        guard record.endedAt == nil else { return }
        let keepers = record.job.keepers
        let holders = members.rank(record.job.queue)
        let isInPlace =
            record.job.primary == holders.first && keepers.count == holders.count
            && holders.allSatisfy(keepers.contains) && keepers.contains(name)
        if isInPlace, !record.copies.contains(where: { $0.state == .lacking }) { return }
        func isCurrent(_ member: String) -> Bool {
            member == name || record[member]?.state == .current && record[member]?.ownRun == run
        }
        // A cloned disk drops its copy: the keepers would never tell the clone of the job's end.
        if !keepers.contains(name), keepers.allSatisfy(isCurrent) { return record.endedAt = now }
        guard let first = holders.first, !awaitsRestart(record, first: first, at: now),
            claim(&record, at: now)
        else { return }
        let missing = (holders + substitute(for: record)).filter {
            !record.job.keepers.contains($0)
        }
        if !missing.isEmpty {
            change(&record, at: now) { $0.keep(at: Set($0.keepers + missing)) }
            for member in missing { record[member]?.state = .lacking }
        } else if first != name {
            // A first holder that does not answer would leave the job without a primary.
            guard isCurrent(first), members.answers(first) else { return }
            change(&record, at: now) { $0.pass(to: first) }
        } else if keepers.count > 2, holders.count == 2, holders.allSatisfy(isCurrent) {
            change(&record, at: now) { $0.keep(at: Set(holders)) }
        }
    }

    /// Whether a keeper that has the job may be back soon, and workers do not need it.
    private func awaitsRestart(_ record: JobRecord, first: String, at now: Instant) -> Bool {
        record.job.keepers.contains(first)
            && record.job.keepers.contains {
                members.mayBeRestarting($0, at: now) && record[$0]?.state != .lacking
            }
    }

    /// Another member for the second copy, if the keepers that lack the job cannot store it.
    func substitute(for record: JobRecord) -> [String] {
        let isStuck = record.copies.allSatisfy {
            $0.state == .lacking && !members.takesJobs($0.member)
        }
        guard isStuck, let partner = members.partner(of: name, in: record.job.queue) else {
            return []
        }
        return [partner]
    }
}
