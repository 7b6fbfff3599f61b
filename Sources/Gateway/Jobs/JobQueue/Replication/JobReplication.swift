// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Keeps each job on the two holders of its queue, without clock, chance or disk of its own.
///
/// Members, calls, replies and the time go in, with the table as one transaction sees it. The
/// driver makes the returned calls and replies only after the commit.
package struct JobReplication: Sendable {
    /// Above every run.
    package static let runLimit: UInt64 = 1 << 48

    private typealias Call = SyncPeer.Call

    /// How long a removal may wait, so that one transaction removes many tombstones.
    private static let removalSlack: Duration = .seconds(5)

    package private(set) var nextDeadline: Instant?
    /// The calls whose contents another member has stored; it grows while a backlog moves.
    private var copyingCalls: Int = 0
    private var replica: Replica
    private var peers: [String: SyncPeer] = [:]
    /// The jobs of one call, and of one step through the table.
    var pageSize: Int = JobSyncCall.entryLimit
    private var sweep: JobSweep
    private var scrub: JobScrub
    var inquiries = Inquiries()
    /// The members that have all that the latest sweep had for them.
    private var settled: Set<String> = []
    /// The members whose reply a worker waits for.
    private var wanted: Set<String> = []
    /// The start of the latest complete call that each member has answered.
    private var flushedAt: [String: Instant] = [:]
    private var changedAt: Instant

    /// - `members`: the complete list; a node that still looks for its cluster must not begin.
    package init(
        name: String,
        run: UInt64,
        members: [String: QueueMember],
        at now: Instant
    ) {
        replica = Replica(name: name, run: run)
        replica.members.update(members, at: now)
        replica.returns.noteStart(of: name, at: now)
        sweep = JobSweep(at: now)
        scrub = JobScrub(at: now)
        changedAt = now
    }

    package var members: QueueMembers { _read { yield replica.members } }
    var name: String { replica.name }
    /// What senders, workers and operators may do at this member.
    package var requests: JobRequests { JobRequests(replica: replica) }

    /// An earlier run of this member with a higher number, as after the clock was set back.
    var higherRun: UInt64? {
        members.newestRun(of: name).flatMap {
            $0 > replica.run && $0 < Self.runLimit - 1 ? $0 : nil
        }
    }

    /// Returns whether the members have changed.
    @discardableResult
    package mutating func setMembers(_ present: [String: QueueMember], at now: Instant) -> Bool {
        let former: [String: QueueMember] = members.members
        guard replica.members.update(present, at: now) else { return false }
        replica.returns.follow(from: former, to: present, at: now)
        peers = peers.filter { present[$0.key] != nil || $0.value.call != nil }
        flushedAt = flushedAt.filter { present[$0.key] != nil }
        changedAt = now
        inquiries.doubt()
        beginSweep(at: now)
        return true
    }

    /// Notes a request or a call of a member; one that ends is no sign that this one was cut off.
    mutating func sight(_ member: String, at now: Instant) {
        guard !members.answers(member), members.members[member]?.isEnding != true else { return }
        replica.returns.sight(member, at: now)
    }

    /// Notes that this member may have been passed over, or may take others for silent.
    mutating func noteReturn(at now: Instant) { replica.returns.awaitAll(at: now) }

    /// Notes that another member has missed this one, which is no news after a start.
    mutating func noteMissed(at now: Instant) {
        if !replica.returns.isStarting(name, at: now) { noteReturn(at: now) }
    }

    /// Whether every member that answers has all changes; a node that stops waits for that.
    package func isFlushed(_ tally: JobTally) -> Bool {
        !tally.unsent.keys.contains(where: replica.members.takesJobs)
    }

    func holdings(_ tally: JobTally) -> JobHoldings {
        var holdings: JobHoldings = requests.holdings(tally)
        holdings.copyingCalls = copyingCalls
        holdings.isFlushed = isFlushed(tally)
        holdings.isSwept = sweep.isOver || tally.isEmpty
        return holdings
    }

    /// Whether the member has confirmed all changes from before that time.
    func hasFlushed(to member: String, since time: Instant) -> Bool {
        flushedAt[member].map { $0 >= time } == true
    }

    /// Returns what this member and the others know; `nil` while the others are being asked.
    mutating func knowledge(of question: JobSyncCall.Question, _ tally: JobTally, at now: Instant)
        -> JobSyncReply.Knowledge?
    {
        inquiries.knowledge(of: question, beside: tally.settings[question.queue], replica, at: now)
    }

    mutating func noteDisk(_ tally: JobTally) { sweep.keyCheck.noteDisk(tally) }

    mutating func callSoon(_ members: [String]) { wanted.formUnion(members) }

    // MARK: Calling

    /// Notes the calls that have taken more than a step; returns whether a member is newly silent.
    mutating func noteLateCalls(at now: Instant) -> Bool {
        // This process was frozen, so it is no fault of the others that they seem late.
        if let nextDeadline, now - nextDeadline > QueueBudget.step {
            replica.returns.awaitAll(at: now)
        }
        var isNews = false
        for (member, peer) in peers where !members.isAway(member) {
            guard let start = peer.call?.start else { continue }
            replica.returns.noteOpenCall(to: member, since: start, at: now)
            guard members.answers(member), now - start > QueueBudget.step else { continue }
            replica.members.noteSilence(of: member, since: start, hasFailed: false)
            isNews = true
        }
        if isNews { beginSweep(at: now) }
        return isNews
    }

    /// Does what is due, and returns the calls to make; each must end with `receive`.
    mutating func advance<Table: JobTable>(to now: Instant, in table: inout Table)
        throws(Table.Failure) -> [(member: String, call: JobSyncCall)]
    {
        if members.nextChange(after: sweep.start) ?? .distantFuture <= now { beginSweep(at: now) }
        try table.removeTombstones(by: now, limit: JobSyncCall.entryLimit)
        var deadlines: [Instant?] = [
            try sweep.advance(&replica, by: pageSize, in: &table, at: now),
            try scrub.advance(&replica, in: &table, at: now),
            try table.nextRemoval().map { $0 + Self.removalSlack },
            members.nextChange(after: sweep.start),
            replica.returns.waitEnd.flatMap { $0 > now ? $0 : nil },
        ]
        replica.returns.count(&table.tally, among: replica.members)
        inquiries.follow(&table.tally)
        inquiries.dropEnded(replica, at: now)
        let asked: Set<String> =
            exchange(&wanted, with: []).union(inquiries.awaited).union(sweep.keyCheck.awaited)
        var all: [String] = Array(asked) + members.troubled
        all += table.tally.unsent.keys
        all += table.tally.primaries.keys
        for (member, peer) in peers where peer.call != nil { all.append(member) }
        all.sort()
        var calls: [(member: String, call: JobSyncCall)] = []
        for (index, member) in all.enumerated()
        where (index == 0 || member != all[index - 1]) && member != name && !members.isAway(member)
        {
            var peer = peers[member] ?? SyncPeer(lastCall: now)
            defer { peers[member] = peer }
            let isAsked: Bool = asked.contains(member) && members.answers(member)
            let (hasUnsent, calm) = (table.tally.unsent[member] != nil, now - changedAt)
            let due: Instant =
                isAsked
                ? peer.lastCall
                : peer.nextCall(to: member, among: members, hasUnsent: hasUnsent, calm: calm)
            if peer.call == nil, due <= now {
                let (call, sent) = try makeCall(to: member, from: &table, at: now)
                peer.call = sent
                calls.append((member, call))
            }
            if let start = peer.call?.start {
                if members.answers(member) {
                    deadlines.append(start + QueueBudget.step + .milliseconds(1))
                }
            } else {
                deadlines.append(due)
            }
        }
        nextDeadline = deadlines.lazy.compactMap(\.self).min()
        return calls
    }

    private mutating func makeCall<Table: JobTable>(
        to member: String,
        from table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> (JobSyncCall, Call) {
        let run: UInt64? = members.members[member]?.run
        var call = JobSyncCall(run: replica.run, calleeRun: run, form: members.form(of: member))
        let unsent: [JobRecord] = try sweep.unsent(to: member, limit: pageSize, in: &table)
        let load =
            try CallLoad(
                unsent,
                limit: pageSize,
                into: &call,
                to: member,
                &replica,
                &table,
                at: now
            )
        var sent = Call(start: now, run: run, load: load)
        call.primaries = members.newestRuns(of: Set(load.jobs.lazy.map(\.primary)).union([member]))
        call.peerState = peerState(towards: member, table.tally, at: now)
        let questions = inquiries.questions(for: member) + sweep.keyCheck.questions(for: member)
        call.questions = Array(questions.prefix(JobSyncCall.entryLimit))
        call.notices = inquiries.notices(for: load.jobs, table.tally, at: now)
        sent.questions = call.questions
        sent.isComplete = load.jobs.reduce(0) { $0 + $1.count } == table.tally.unsent[member]
        if sweep.isOver, sent.isComplete { sent.completedSweep = sweep.start }
        return (call, sent)
    }

    private mutating func peerState(towards member: String, _ tally: JobTally, at now: Instant)
        -> PeerState
    {
        if sweep.isOver, tally.unsent[member] == nil { settled.insert(member) }
        return PeerState(
            absences: replica.returns.absences(of: member),
            settledView: settled.contains(member) ? members.digest : 0,
            wasMissed: replica.returns.wasJustMissed(member, at: now)
        )
    }

    /// Takes the reply to the call in progress; `nil` if the call has failed.
    ///
    /// - Returns: the jobs that the member is now known to have on its disk.
    mutating func receive<Table: JobTable>(
        _ reply: JobSyncReply?,
        from member: String,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [JobSeries] {
        guard let call = peers[member]?.call else { return [] }
        peers[member] = SyncPeer(lastCall: now, isStuck: true)
        guard let reply, let answers = reply.answers(to: call.load.jobs) else {
            // Jobs that have waited for this answer may go on.
            if members.answers(member) { beginSweep(at: now) }
            replica.members.noteSilence(of: member, since: call.start, hasFailed: true)
            replica.returns.noteOpenCall(to: member, since: call.start, at: now)
            try place(call.load.jobs.map(\.ids), in: &table, at: now)
            return []
        }
        peers[member]?.isStuck = reply.isFull && !call.load.jobs.isEmpty && !call.load.hasNews
        hear(reply, to: call, from: member, at: now)
        // The member has restarted since it replied, perhaps with another disk.
        let run = members.members[member]?.run
        guard run == call.run || run == reply.run else { return [] }
        sweep.keyCheck.hear(reply, to: call.questions, from: member)
        if sweep.isOver, call.completedSweep == sweep.start,
            !reply.answers.contains(where: \.isLacking)
        {
            settled.insert(member)
        }
        if call.isComplete {
            flushedAt[member] = call.start
            if members.answers(member) { replica.returns.uninformed.remove(member) }
        }
        var copied: [JobSeries] = []
        for (sent, answer) in answers {
            copied += try replica.take(answer, to: sent, from: (member, reply.run), &table, at: now)
        }
        if call.load.hasContents, !reply.isFull, !copied.isEmpty { copyingCalls += 1 }
        return copied
    }

    private mutating func hear(
        _ reply: JobSyncReply,
        to call: Call,
        from member: String,
        at now: Instant
    ) {
        let isLate: Bool = now - call.start > QueueBudget.step
        let wasSilent: Bool = !members.answers(member)
        hear(reply.peerState, reply.primaries, from: member, in: reply.run, at: now)
        if isLate { replica.members.noteSilence(of: member, since: call.start, hasFailed: false) }
        replica.members.noteReply(of: member, in: reply.run, toCallAt: call.start, isLate: isLate)
        replica.members.note(isFull: reply.isFull, of: member)
        inquiries.hear(reply.knowledge, to: call.questions, from: member)
        // Jobs may have waited for this member, or may now go on without it.
        if wasSilent == members.answers(member) { beginSweep(at: now) }
    }

    /// Takes the next step for these jobs now, wherever the sweep is.
    mutating func place<Table: JobTable>(
        _ series: [JobSeries],
        areAwaited: Bool = false,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        for ids in series {
            for former in try table.records(of: ids) {
                var record = former
                replica.place(&record, isAwaited: areAwaited, at: now)
                if record != former { try table.save(record) }
            }
        }
    }

    // MARK: Being called

    /// - `room`: the bytes of contents that fit now; `nil` if this member is full.
    mutating func answer<Table: JobTable>(
        _ call: JobSyncCall,
        from member: String,
        room: Int?,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> JobSyncReply {
        let wasAway: Bool = members.isAway(member)
        hear(call.peerState, call.primaries, from: member, in: call.run, at: now)
        if wasAway, !members.isAway(member) { beginSweep(at: now) }
        var reply = JobSyncReply(run: replica.run, isFull: room == nil, form: call.form)
        reply.primaries = members.newestRuns(of: [member])
        for notice in call.notices {
            inquiries.learn(notice.settings, of: notice.queue, for: notice.time, at: now)
        }
        for entry in call.entries(fitting: room) {
            for (ids, known) in try table.parts(of: entry.job.ids) {
                let part: JobSyncCall.Entry = entry.part(entry.job.ids.offsets(of: ids))
                let answer = try replica.store(
                    part,
                    over: known,
                    of: call,
                    from: member,
                    &table,
                    at: now
                )
                reply.add(answer)
                guard case .newer(let job) = answer else { continue }
                reply.primaries.merge(members.newestRuns(of: [job.primary])) { own, _ in own }
            }
        }
        for question in call.questions {
            reply.knowledge.append(try answer(question, in: &table))
            inquiries.noteQuestion(of: member, at: now)
        }
        reply.peerState = peerState(towards: member, table.tally, at: now)
        return reply
    }

    private func answer<Table: JobTable>(_ question: JobSyncCall.Question, in table: inout Table)
        throws(Table.Failure) -> JobSyncReply.Knowledge
    {
        var known = JobSyncReply.Knowledge(settings: table.tally.settings[question.queue])
        guard let key = question.key else { return known }
        if !question.queue.isEmpty {
            known.jobsOfKey = try table.jobs(reusingKeyOf: key)
        } else if sweep.keyCheck.hasStarted(with: try table.record(JobSeries(key))) {
            known.jobsOfKey = 1
        }
        return known
    }

    private mutating func hear(
        _ peerState: PeerState,
        _ primaries: [String: UInt64],
        from member: String,
        in run: UInt64,
        at now: Instant
    ) {
        // A member in a new run was really gone.
        if members.members[member]?.run == run { sight(member, at: now) }
        if peerState.wasMissed { noteMissed(at: now) }
        replica.members.hear(primaries)
        replica.members.hear([member: run])
        if replica.returns.hear(peerState.absences, from: member, in: run) {
            replica.beginEpoch()
            inquiries.doubt()
            beginSweep(at: now)
        }
        inquiries.hear(view: peerState.settledView, from: member)
    }

    private mutating func beginSweep(at now: Instant) {
        sweep.restart(at: now)
        settled = []
    }
}
