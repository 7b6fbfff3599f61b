// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// A job as an operator sees it.
package struct JobView: Equatable, Sendable {
    /// The states by their names in the API.
    package enum State: String, CaseIterable, Sendable {
        /// Due; also with a lease that has run out.
        case waiting
        case running
        case delayed
        case dead
        case damaged
        case done
    }

    /// Its times count from `Instant.origin` as now.
    package let job: Job
    package let state: State
    /// `nil` if the member has none that is intact.
    package let content: JobContent?
}

/// One step of deleting the scheduled jobs of a queue.
package struct JobPurge: Equatable, Sendable {
    /// A moment on the clock of one run of one member.
    package struct Cutoff: Equatable, Sendable {
        let run: UInt64
        var time: Instant
    }

    package let states: Set<JobView.State>
    /// Later jobs stay; the member has named it, so that a call which arrives late spares them too.
    package let cutoff: Cutoff
    /// Whether the member also deletes the jobs that another one answers for, without counting.
    package let includesCopies: Bool
    package var after: JobPosition?

    package init(_ states: Set<JobView.State>, upTo cutoff: Cutoff, includesCopies: Bool) {
        self.states = states
        self.cutoff = cutoff
        self.includesCopies = includesCopies
    }
}

extension Job {
    fileprivate func shownState(at now: Instant) -> JobView.State {
        switch state {
        case .waiting(let due): due <= now ? .waiting : .delayed
        case .running(let end, _): end <= now ? .waiting : .running
        case .dead: .dead
        case .done: .done
        }
    }
}

/// How operators see and steer jobs; each member is asked for its own part.
extension JobRequests {
    /// Answers a request that changes nothing, except a count; `later` for others.
    func read<Table: JobTable>(_ request: QueueRequest, in table: inout Table, at now: Instant)
        throws(Table.Failure) -> QueueReply
    {
        let queue: String = request.queue
        return switch request.action {
        case .listDead(let after, let limit, let hasPayloads):
            try deadLetters(
                in: queue,
                page: (after, limit),
                hasPayloads: hasPayloads,
                &table,
                at: now
            )
        case .list(let state, let after, let limit):
            try list(state, in: queue, page: (after, limit), &table, at: now)
        case .show(let id): try show(id, in: &table, at: now)
        case .probe: .outcomes([])
        case .cutoff(let age): .cutoff(JobPurge.Cutoff(run: replica.run, time: now - age))
        default: .later
        }
    }

    /// Whether this member lists and counts the job: as its primary, or for one that cannot.
    private func answers(for record: JobRecord, at now: Instant) -> Bool {
        let primary: String = record.job.primary
        guard primary != replica.name else { return true }
        return replica.members.isGone(primary, at: now)
            && record.copies.allSatisfy {
                $0.member > replica.name || $0.state == .lacking
                    || !replica.members.answers($0.member)
            }
    }

    private func view<Table: JobTable>(of known: JobRecord, in table: inout Table, at now: Instant)
        throws(Table.Failure) -> JobView
    {
        var record = known
        let content: JobContent? = try table.checkedContents(of: &record)?.first
        return JobView(
            job: record.job.moved(from: now, to: .origin),
            state: record.needsRepair ? .damaged : record.job.shownState(at: now),
            content: content
        )
    }

    private func show<Table: JobTable>(_ id: Job.ID, in table: inout Table, at now: Instant)
        throws(Table.Failure) -> QueueReply
    {
        guard let record = try table.job(id) else { return .jobs([], next: nil) }
        return .jobs([try view(of: record, in: &table, at: now)], next: nil)
    }

    private func list<Table: JobTable>(
        _ state: JobView.State,
        in queue: String,
        page: (after: JobPosition?, limit: Int),
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply {
        var records: [JobRecord] = []
        if state == .damaged {
            let ids = table.tally.damaged.filter { $1 == queue && $0 > page.after?.id ?? 0 }.keys
            for id in ids.sorted().prefix(page.limit) {
                if let record = try table.job(id) { records.append(record) }
            }
        } else {
            let range = Self.range(of: [state], after: page.after, at: now)
            let primaries: [String] = served(table.tally, in: queue, at: now)
            records = try table.scheduled(in: queue, of: primaries, range, limit: page.limit)
                .flatMap(\.singles)
        }
        var views: [JobView] = []
        var bytes = 0
        for (index, record) in records.enumerated() {
            if state == .damaged || answers(for: record, at: now) {
                let view: JobView = try view(of: record, in: &table, at: now)
                bytes += (view.content?.size ?? 0) + record.job.history.errorBytes
                views.append(view)
            }
            if index + 1 == page.limit || bytes >= Self.leaseBytes {
                return .jobs(views, next: record.job.position)
            }
        }
        return .jobs(views, next: nil)
    }

    /// The least range that has all jobs of these states.
    private static func range(of states: Set<JobView.State>, after: JobPosition?, at now: Instant)
        -> JobRange
    {
        var range = JobRange()
        if states == [.waiting] { range.dueBy = now }
        if !states.contains(.waiting) {
            range.after = JobPosition(turn: now, phase: .done, id: .max)
        }
        if states == [.running] { range.phase = .running }
        if states == [.delayed] { range.phase = .waiting }
        range.after = max(range.after, after ?? .first)
        return range
    }

    private func deadLetters<Table: JobTable>(
        in queue: String,
        page: (after: Job.ID?, limit: Int),
        hasPayloads: Bool,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply {
        var letters: [QueueReply.DeadLetter] = []
        var bytes = 0
        let records = try table.deadLetters(in: queue, after: page.after, limit: page.limit)
        for var record in records.flatMap(\.singles) where bytes < Self.leaseBytes {
            let job: Job = record.job.moved(from: now, to: .origin)
            guard case .dead(let since) = job.state else { continue }
            let content =
                hasPayloads ? try table.checkedContents(of: &record)?.first : JobContent([])
            let history: JobHistory = hasPayloads ? job.history : JobHistory()
            letters.append(
                QueueReply.DeadLetter(
                    id: job.id,
                    attempt: job.attempt,
                    isExpired: job.attempt < job.options.attemptLimit && !job.history.isGivenUp,
                    age: max(.zero, Instant.origin - since),
                    content: content,
                    history: history,
                    primary: job.primary
                )
            )
            bytes += letters[letters.count - 1].size
        }
        return .dead(letters)
    }

    /// Does what an operator asks for one job; `outdated` if this member knows no such job.
    package func steer<Table: JobTable>(
        _ id: Job.ID,
        by action: QueueRequest.Action,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Outcome {
        guard let record = try table.job(id), record.job.phase != .done else { return .outdated }
        if case .cancel = action {
            try cancel(record, in: &table, at: now)
            return .changed
        }
        // Also a dead letter is ended by its primary, which alone knows that it was not retried.
        return try change(record, in: &table, at: now) { job in
            switch (action, job.shownState(at: now)) {
            case (.run, .delayed): job.change(to: .waiting(due: now))
            case (.free, .running): job.fail(at: now, delay: .zero, .freed)
            case (.endDead(_, isDiscarded: true), .dead): job.finish(at: now, isCancelled: true)
            case (.endDead(_, isDiscarded: false), .dead): job.revive(at: now)
            default: return false
            }
            return true
        }
    }

    /// Any replica may finish a job, so that none runs it for want of its primary.
    private func cancel<Table: JobTable>(_ known: JobRecord, in table: inout Table, at now: Instant)
        throws(Table.Failure)
    {
        var record: JobRecord = known
        replica.change(&record, at: now) { $0.finish(at: now, isCancelled: true) }
        try table.save(record)
    }

    func purge<Table: JobTable>(
        _ purge: JobPurge,
        in queue: String,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply {
        guard purge.cutoff.run == replica.run else { return .later }
        let range = Self.range(of: purge.states, after: purge.after, at: now)
        let limit: Int = QueueRequest.jobLimit
        let primaries: [String] =
            purge.includesCopies
            ? table.tally.primaries(in: queue) : served(table.tally, in: queue, at: now)
        let page = try table.scheduled(in: queue, of: primaries, range, limit: limit)
        var counted: [JobSeries] = []
        for record in page
        where purge.states.contains(record.job.shownState(at: now))
            && record.job.history.added.map({ $0 <= purge.cutoff.time }) ?? true
        {
            let isCounted = answers(for: record, at: now)
            guard isCounted || purge.includesCopies else { continue }
            try cancel(record, in: &table, at: now)
            if isCounted { counted.append(record.ids) }
        }
        return .purged(
            counted.reduce(0) { $0 + $1.count },
            ids: counted,
            next: page.jobCount < limit ? nil : page.last?.lastPosition
        )
    }
}

extension JobTable {
    fileprivate mutating func scheduled(
        in queue: String,
        of primaries: [String],
        _ range: JobRange,
        limit: Int
    ) throws(Failure) -> [JobRecord] {
        var all: [JobRecord] = []
        for primary in primaries {
            all += try scheduled(in: queue, of: primary, range, limit: limit)
        }
        return all.sorted { $0.job.position < $1.job.position }.prefix(jobs: limit)
    }
}
