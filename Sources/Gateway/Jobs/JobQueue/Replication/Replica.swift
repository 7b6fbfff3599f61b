// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Decides what one member does with one record: merge it, place it, and take it over.
///
/// `JobReplication` reads the records, and saves what these functions have changed.
struct Replica: Sendable {
    let name: String
    let run: UInt64
    /// Changes at each start and each return; what was heard in another epoch must be heard again.
    private(set) var epoch: UInt64
    var members = QueueMembers()
    var returns = Returns()

    init(name: String, run: UInt64) {
        self.name = name
        self.run = run
        epoch = run
    }

    /// No run is as high as the step between two epochs, so no start repeats one.
    mutating func beginEpoch() { epoch &+= JobReplication.runLimit }

    // MARK: Changing

    /// Whether this member needs the payload of a job with this value.
    func mustKeep(_ job: Job) -> Bool { job.phase != .done && job.replicas.contains(name) }

    /// Gives the record a later value of its job, which every other copy must get.
    func replace(_ record: inout JobRecord, by job: Job, at now: Instant) {
        let former: JobHistory = record.job.history
        // A new primary had the job when it became that, so it must not be overruled as lacking.
        if job.primary != record.job.primary, record[job.primary]?.state == .lacking {
            record[job.primary]?.state = .behind
        }
        // A dead letter without a payload needs none to be sent, and a retry asks for it anew.
        if job.isLost != record.job.isLost {
            for index in record.copies.indices { record.copies[index].state = .behind }
        }
        record.job = job
        record.job.history.complete(from: former)
        if job.phase == .done {
            record.job.finish(at: job.history.since ?? now, isCancelled: job.history.isCancelled)
        }
        record.offerAgain()
        addReplicas(to: &record, heardIn: epoch)
        record.endedAt = mustKeep(job) ? nil : now
        if record.endedAt != nil { record.isDamaged = false }
    }

    private func addReplicas(to record: inout JobRecord, heardIn epoch: UInt64? = nil) {
        for replica in record.job.replicas where replica != name && record[replica] == nil {
            record[replica] = JobRecord.Copy(of: replica, .behind, ownRun: epoch)
        }
    }

    func change(_ record: inout JobRecord, at now: Instant, _ body: (inout Job) -> Void) {
        var job = record.job
        body(&job)
        replace(&record, by: job, at: now)
    }

    /// Notes what a member has of the record's job, as it has said in that run.
    private func note(
        _ state: JobRecord.Copy.State,
        of member: (name: String, run: UInt64),
        in record: inout JobRecord,
        at now: Instant
    ) {
        // An earlier call of that member, with the living job, may still be on its way.
        if record.endedAt != nil { record.endedAt = now }
        let isRid = state == .current && !record.job.replicas.contains(member.name)
        let copy = JobRecord.Copy(of: member.name, state, ownRun: epoch, run: member.run)
        record[member.name] = isRid ? nil : copy
    }

    /// Has the job offered again to members that were last heard in another epoch or run.
    ///
    /// For a finished job with a key, `KeyCheck` decides that.
    func doubtCopies(of record: inout JobRecord) {
        // The disk may have been another member's.
        if record[name] != nil { record[name] = nil }
        guard !record.remembersKey else { return }
        if record.endedAt == nil { addReplicas(to: &record) }
        for (index, copy) in record.copies.enumerated()
        where copy.state == .current || record.isDamaged {
            let present = members.members[copy.member]?.run ?? copy.run
            if copy.ownRun != epoch || copy.run != present || members.hasRestarted(since: copy) {
                record.copies[index].state = .behind
            }
        }
    }

    // MARK: Merging

    /// Merges and saves a member's answer; returns the jobs that it is known to have on its disk.
    mutating func take<Table: JobTable>(
        _ whole: JobSyncReply.Answer,
        to series: Job,
        from member: (name: String, run: UInt64),
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [JobSeries] {
        var copied: [JobSeries] = []
        for var record in try table.records(of: series.ids) {
            let offsets: Range<Int> = series.ids.offsets(of: record.ids)
            let (sent, answer) = (series.part(offsets), whole.part(offsets))
            var state = merge(answer, to: sent, into: &record, at: now)
            // The member has become the primary since the call.
            if state == .lacking, record.job.primary == member.name, sent.primary != member.name {
                state = .behind
            }
            note(state, of: member, in: &record, at: now)
            if !answer.isLacking, record.job.replicas.contains(member.name),
                sent.settings == nil || state == .current
            {
                copied.append(sent.ids)
            }
            place(&record, at: now)
            try table.save(record)
        }
        return copied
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
            let needsPayload = record.endedAt != nil && mustKeep(job)
            // The primary knows that this member is behind, and will send the job with its payload.
            if job.supersedes(record.job), !needsPayload {
                replace(&record, by: job.moved(from: .origin, to: now), at: now)
            }
            return .current
        }
    }

    /// Merges and saves a part of an entry of another member's call, whose record is `known`.
    mutating func store<Table: JobTable>(
        _ entry: JobSyncCall.Entry,
        over known: JobRecord?,
        of call: JobSyncCall,
        from member: String,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> JobSyncReply.Answer {
        let job = entry.job.moved(from: .origin, to: now)
        var record = known ?? JobRecord(job)
        var contents: [JobContent]? = entry.contents
        if contents != nil { record.isDamaged = false }
        if known == nil || job.supersedes(record.job) {
            if mustKeep(job), known == nil || record.endedAt != nil, contents == nil {
                guard job.isLost, job.count == 1 else { return .lacking(job.count) }
                contents = [.lost]
                record.isDamaged = true
            }
            replace(&record, by: job, at: now)
            // Otherwise members whose tombstones are gone would pass one around for ever.
            if known == nil, record.endedAt != nil {
                record.copies.removeAll { !isHandedOver(job, for: $0.member, by: member) }
            }
        }
        let isNewer = record.job.supersedes(job)
        // If either side has restarted since the call was made, the caller may have lost its disk.
        // Its copy then counts as behind, so that this member sends it the job again.
        let isRecent = members.members[member]?.run == call.run && call.calleeRun == run
        note(
            isRecent && !isNewer ? .current : .behind,
            of: (member, call.run),
            in: &record,
            at: now
        )
        place(&record, at: now)
        try table.save(record, contents: contents)
        if isNewer { return .newer(record.job.moved(from: now, to: .origin)) }
        return record.needsRepair ? .lacking(job.count) : .stored(job.count)
    }

    /// Whether a member that drains wants this one to tell a replica of a job's end.
    ///
    /// Gossip may bring the drain only after the call, so that goes for every absent replica.
    private func isHandedOver(_ job: Job, for replica: String, by member: String) -> Bool {
        job.phase == .done && members.holding.contains(name)
            && (members.isDraining(member) || !members.answers(replica))
    }

    // MARK: Being the primary

    /// Whether this member waits for an answer of that one.
    func awaits(_ member: String, at now: Instant) -> Bool {
        members.answers(member) || returns.awaitsAll(at: now)
    }

    /// Whether nothing can have happened to the job that its other replicas have not told.
    ///
    /// A member that was frozen or cut off does not know that, so it needs a recent reply of each.
    /// A former primary that is back must also have answered about this job.
    func mayHandOut(_ record: JobRecord, at now: Instant) -> Bool {
        record.copies.allSatisfy { copy in
            guard members.answers(copy.member) else { return !returns.awaitsAll(at: now) }
            if copy.state == .behind, returns.mayBeRival(copy.member) { return false }
            return members.hasJustReplied(copy.member, at: now)
                && !members.hasRestarted(since: copy)
        }
    }

    /// Makes this member the job's primary if it may be; false if it must not change the job now.
    ///
    /// After a start, and for a new job, the other replicas must answer first: one of them may have
    /// taken the job over or finished it, or may know its id from an earlier request.
    func claim(_ record: inout JobRecord, at now: Instant) -> Bool {
        guard record.endedAt == nil,
            record.copies.allSatisfy({ $0.ownRun == epoch || !members.answers($0.member) })
        else { return false }
        if record.job.primary == name { return true }
        let primary: String = record.job.primary
        // A primary that lacks the job may be slow to get it, or have no room for it.
        guard members.isGone(primary, at: now) || record[primary]?.state == .lacking else {
            return false
        }
        change(&record, at: now) { $0.pass(to: name) }
        return true
    }

    /// Takes the next step that brings a job to the present holders of its queue.
    ///
    /// The holders become replicas first. Once they have the job, the first becomes the primary,
    /// and that one drops the other replicas.
    ///
    /// - `isAwaited`: whether a client waits for a second copy, which then awaits no restart.
    mutating func place(_ record: inout JobRecord, isAwaited: Bool = false, at now: Instant) {
        guard record.endedAt == nil else { return placeTombstone(&record, at: now) }
        if record.needsRepair { giveUpIfLost(&record, at: now) }
        let replicas = record.job.replicas
        let queue = record.job.queue
        let holders = members.rank(queue)
        let isInPlace =
            record.job.primary == holders.first && replicas.count == holders.count
            && holders.allSatisfy(replicas.contains) && replicas.contains(name)
        if isInPlace, !isAwaited, !record.copies.contains(where: { isMissing($0, at: now) }) {
            return
        }
        func isCurrent(_ member: String) -> Bool {
            guard member != name else { return !record.needsRepair }
            return record[member]?.state == .current && record[member]?.ownRun == epoch
        }
        // A cloned disk drops its copy: the replicas would never tell the clone of the job's end.
        if !replicas.contains(name), replicas.allSatisfy(isCurrent) {
            record.isDamaged = false
            return record.endedAt = now
        }
        // Clients ask the second holder while the first does not answer.
        guard let server = holders.first(where: members.answers) ?? holders.first else { return }
        let waits: Bool = !isAwaited && awaitsRestart(record, server: server, at: now)
        guard !waits || record.job.primary == name && server != name, claim(&record, at: now)
        else { return }
        let missing = (holders + substitute(for: record, isAwaited: isAwaited, at: now)).filter {
            !record.job.replicas.contains($0)
        }
        if !missing.isEmpty, !waits {
            add(missing, to: &record, at: now)
        } else if server != name {
            // A holder that does not answer would leave the job without a primary.
            guard isCurrent(server), members.answers(server) else { return }
            change(&record, at: now) { $0.pass(to: server) }
        } else if replicas.count > 2, holders.count == 2, holders.first == name,
            holders.allSatisfy({ isCurrent($0) && members.answers($0) })
        {
            change(&record, at: now) { $0.keep(at: Set(holders)) }
        }
    }

    /// Has the present holders answer for a job whose other replicas are absent since the start.
    ///
    /// A replica that has left for good may have told them that the job is done.
    func consultHolders(about record: inout JobRecord, at now: Instant) {
        guard formerEpoch(of: record) != nil else { return }
        let holders: [String] = members.holders(of: record.job.queue)
            .filter { $0 != name && members.answers($0) }
        if !holders.isEmpty, claim(&record, at: now) { add(holders, to: &record, at: now) }
    }

    /// Makes members replicas; they must answer first if no other replica has in this epoch.
    private func add(_ new: [String], to record: inout JobRecord, at now: Instant) {
        let former: UInt64? = formerEpoch(of: record)
        change(&record, at: now) { $0.keep(at: Set($0.replicas + new)) }
        for member in new {
            if !record.job.isLost { record[member]?.state = .lacking }
            if let former { record[member]?.ownRun = former }
        }
    }

    /// When a replica was last heard, if none was in this epoch and none can be.
    private func formerEpoch(of record: JobRecord) -> UInt64? {
        let isUnheard: Bool = record.copies.allSatisfy {
            $0.ownRun != epoch && !members.answers($0.member)
        }
        return isUnheard ? record.copies.first?.ownRun : nil
    }

    /// Makes a dead letter of a damaged job that no other replica has either.
    ///
    /// It then moves without a payload. The damaged copies stay, so a retry looks at them again.
    private func giveUpIfLost(_ record: inout JobRecord, at now: Instant) {
        doubtCopies(of: &record)
        let isLost: Bool = record.copies.allSatisfy {
            $0.state == .lacking && members.answers($0.member)
                || !record.job.replicas.contains($0.member)
                || members.members[$0.member]?.isRetired == true
        }
        // A worker may have had a good copy.
        let isRunning: Bool = record.job.phase == .running && record.job.deadline > now
        guard isLost, !isRunning, record.job.settings == nil, claim(&record, at: now) else {
            return
        }
        change(&record, at: now) { $0.lose(at: now) }
    }

    /// Has the present holders keep a tombstone: for its idempotency key, or for an absent replica.
    private mutating func placeTombstone(_ record: inout JobRecord, at now: Instant) {
        let isOwed: Bool = isOwedByDrainedDisk(record)
        guard isOwed || record.keyEnd.map({ $0 > now }) == true else { return }
        let holders = members.rank(record.job.queue)
        let missing = holders.filter { $0 != name && record[$0] == nil }
        guard !missing.isEmpty, let server = holders.first(where: members.answers),
            isOwed || !awaitsRestart(record, server: server, at: now)
        else { return }
        // No tombstone replaces another, so each member may have a list of its own.
        record.job.replicas = Set(record.job.replicas + missing).sorted()
        for member in missing {
            record[member] = JobRecord.Copy(of: member, .behind, ownRun: epoch)
        }
    }

    /// Whether a replica would run a finished job on its return, if this disk were gone by then.
    private func isOwedByDrainedDisk(_ record: JobRecord) -> Bool {
        record.job.phase == .done && members.isDraining(name)
            && record.copies.contains { $0.state != .current && !members.answers($0.member) }
    }

    /// Whether a replica that has the job may be back soon, and no worker or drain waits for it.
    private func awaitsRestart(_ record: JobRecord, server: String, at now: Instant) -> Bool {
        record.job.replicas.contains(server)
            && record.job.replicas.contains {
                members.mayBeRestarting($0, at: now) && record[$0]?.state != .lacking
            } && !record.job.replicas.contains(where: members.isDraining)
    }

    private func isMissing(_ copy: JobRecord.Copy, at now: Instant) -> Bool {
        copy.state == .lacking || members.isLongSilent(copy.member, at: now)
    }

    /// Another member for the second copy, if no other replica has the job or can store it.
    func substitute(for record: JobRecord, isAwaited: Bool = false, at now: Instant) -> [String] {
        let isStuck = record.copies.allSatisfy {
            members.isAway($0.member)
                || (isAwaited || isMissing($0, at: now)) && !members.takesJobs($0.member)
        }
        guard isStuck, let partner = members.partner(of: name, in: record.job.queue)
        else { return [] }
        return [partner]
    }
}
