// SPDX-License-Identifier: Apache-2.0

package import Determinism
import GatewayAPI

/// All that a member with a disk decides about queues, without clock, chance or disk of its own.
///
/// A confirmed job must survive the loss of one disk, but queues have no leader to elect. So two
/// holders, which follow from the queue's name, each have a copy. One of them is the job's primary,
/// and alone leases it. Copies are merged by rules that give the same result in any order
/// (docs/internals/job-queue.md). For example, if the primary dies during a lease, the other holder
/// takes the job over, and the worker's acknowledgement there wins each later merge.
///
/// One transaction takes any number of inputs, and then advances. The driver acts on the outputs
/// after the commit, except as `DiskHealth.mayLeaseEarly` allows. If the commit fails, the driver
/// begins a new run with a new holder.
package struct Holder: Sendable {
    /// Names a request or a call until its reply.
    package typealias Ticket = UInt64

    package enum Input: Sendable {
        case request(QueueRequest, Ticket)
        /// The client of a request has gone.
        case cancel(Ticket)
        case call(JobSyncCall, from: String, Ticket)
        /// The end of a call of this member; `nil` if it has failed.
        case reply(JobSyncReply?, from: String)
        /// A member has sent a request that `needsNews`.
        case sighting(of: String)
        /// A client's node has taken this member for silent.
        case missed
        /// This member has been silent, because a commit has taken long.
        case returned
        /// Leases that have reached no worker.
        case undelivered([LeaseToken])
        /// The process will end, so workers get no more jobs; other clients may be refused too.
        case stop(refusesAll: Bool)
    }

    package enum Output: Equatable, Sendable {
        case reply(QueueReply, to: Ticket)
        case answer(JobSyncReply, to: Ticket)
        /// Make this call, and give its end as `Input.reply`.
        case call(JobSyncCall, member: String)
        /// The content of this job has failed its check.
        case damage(Job.ID, queue: String)
        /// The others know a higher run of this member; begin a new one above it.
        case outrun(UInt64)

        /// The request to which this gives jobs.
        package var leaser: Ticket? {
            if case .reply(.leased(let jobs), let ticket) = self, !jobs.isEmpty {
                ticket
            } else {
                nil
            }
        }
    }

    /// How long a worker waits at a member that does not serve the queue in its own view.
    private static let strayWait: Duration = .seconds(1)
    /// Room for the largest call; with less, a member takes no copies.
    package static let callBytes: Int = 3 << 20

    private let limits: HolderLimits
    private var replication: JobReplication
    private var workers = WaitingWorkers()
    private var senders = WaitingSenders()
    private var timers = JobTimers()
    private var nextTimer: Instant?
    private var confirmations = WaitingOperators()
    /// The requests that wait for what other members know.
    private var deferred: [(request: QueueRequest, ticket: Ticket)] = []
    /// Leases to give back as soon as the replicas of their jobs have answered.
    private var undelivered: [LeaseToken] = []
    /// Whether senders may wait for a copy at a member that is silent, full or away.
    private var needsSubstitutes: Bool = false
    private var refusesWorkers: Bool = false
    private var refusesAll: Bool = false
    private var outputs: [Output] = []

    /// - `limitBytes`: of one queue.
    package init(_ replication: JobReplication, limitBytes: Int) {
        self.replication = replication
        limits = HolderLimits(bytesOfQueue: limitBytes)
    }

    package static func storedBytes(forLimit bytes: Int) -> Int {
        HolderLimits(bytesOfQueue: bytes).storedBytes
    }

    /// A simulation lowers it, so that hundreds of jobs move as long as hundreds of thousands.
    package var pageSize: Int {
        get { replication.pageSize }
        set { replication.pageSize = newValue }
    }

    package var members: QueueMembers { _read { yield replication.members } }
    package var requests: JobRequests { replication.requests }
    /// Whether no client waits.
    package var isIdle: Bool { workers.isEmpty && deferred.isEmpty }
    private var name: String { replication.name }

    package var nextDeadline: Instant? {
        [
            replication.nextDeadline, workers.nextDeadline, senders.nextDeadline,
            confirmations.nextDeadline, nextTimer,
        ].lazy.compactMap(\.self).min()
    }

    package func run(of member: String) -> UInt64? { members.members[member]?.run }

    package mutating func setMembers(_ members: [String: QueueMember], at now: Instant) {
        guard replication.setMembers(members, at: now) else { return }
        let view = replication.members
        let name = name
        let dismissed = workers.dismiss { view.servers(of: $0).first != name }
        outputs += dismissed.map { .reply(.leased([]), to: $0) }
        workers.wakeAll()
        needsSubstitutes = true
    }

    /// - `diskRoom`: the bytes that the disk still takes; what is added is subtracted.
    package mutating func take<Table: JobTable>(
        _ input: Input,
        diskRoom: inout Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        replication.noteDisk(table.tally)
        let bytesBefore = table.tally.bytes
        defer { diskRoom -= max(0, table.tally.bytes - bytesBefore) }
        switch input {
        case .request(let request, let ticket):
            guard let reply = try take(request, ticket, diskRoom: diskRoom, in: &table, at: now)
            else { return }
            outputs.append(.reply(reply, to: ticket))
        case .cancel(let ticket): workers.cancel(ticket)
        case .call(let call, let member, let ticket):
            let room: Int? = try limits.roomForCopies(in: table, diskRoom: diskRoom)
            let reply = try replication.answer(call, from: member, room: room, in: &table, at: now)
            outputs.append(.answer(reply, to: ticket))
        case .reply(let reply, let member):
            let copied = try replication.receive(reply, from: member, in: &table, at: now)
            senders.note(copied: copied, at: now)
            if !members.takesJobs(member) {
                needsSubstitutes = true
                workers.wakeAll()
            }
        case .sighting(let member): replication.sight(member, at: now)
        case .missed: replication.noteMissed(at: now)
        case .returned: replication.noteReturn(at: now)
        case .undelivered(let tokens): undelivered += tokens
        case .stop(let refusesAll):
            refusesWorkers = true
            self.refusesAll = self.refusesAll || refusesAll
            outputs += workers.dismiss { _ in true }.map { .reply(.later, to: $0) }
        }
    }

    /// Ends a transaction: serves the workers and senders that wait, and begins calls.
    package mutating func advance<Table: JobTable>(
        to now: Instant,
        diskRoom: inout Int,
        in table: inout Table
    ) throws(Table.Failure) -> [Output] {
        if replication.noteLateCalls(at: now) {
            needsSubstitutes = true
            workers.wakeAll()
        }
        for (request, ticket) in Swift.exchange(&deferred, with: []) {
            try take(.request(request, ticket), diskRoom: &diskRoom, in: &table, at: now)
        }
        if !undelivered.isEmpty {
            let outcomes = try replication.requests.giveBack(undelivered, in: &table, at: now)
            undelivered = zip(undelivered, outcomes).filter { $1 == .later }.map(\.0)
        }
        if Swift.exchange(&needsSubstitutes, with: false) {
            try replication.place(senders.uncopied, areAwaited: true, in: &table, at: now)
        }
        outputs += try workers.serve(by: &replication, in: &table, at: now)
        if !refusesAll { try timers.advance(replication.requests.replica, in: &table, at: now) }
        for (member, call) in try replication.advance(to: now, in: &table) {
            outputs.append(.call(call, member: member))
        }
        table.tally.moves.advance(to: now)
        nextTimer = refusesAll ? nil : timers.nextDeadline(table.tally)
        outputs += confirmations.serve(by: replication, table.tally, at: now)
        // Leases may have ended, and the sweep may have taken jobs over.
        workers.wake(Swift.exchange(&table.tally.changedQueues, with: []), at: now)
        outputs += senders.serve(at: now) { [members, name] in
            members.mayGetPartner(for: name, in: $0)
        }
        outputs += Swift.exchange(&table.tally.newlyDamaged, with: [])
            .map { .damage($0.id, queue: $0.queue) }
        if let run = replication.higherRun { outputs.append(.outrun(run)) }
        return Swift.exchange(&outputs, with: [])
    }

    // MARK: Requests

    /// Returns `nil` if the request waits.
    private mutating func take<Table: JobTable>(
        _ request: QueueRequest,
        _ ticket: Ticket,
        diskRoom: Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply? {
        guard !refusesAll else { return .later }
        let queue = request.queue
        switch request.action {
        case .add(let jobs, let minCopies):
            return try add(jobs, minCopies, of: (request, ticket), diskRoom, in: &table, at: now)
        case .settings(let change):
            return try configure(change, of: (request, ticket), in: &table, at: now)
        case .lease(let demands):
            guard !refusesWorkers else { return .later }
            let serves = replication.members.servers(of: queue).first == name
            let end: Instant = now + (serves ? request.wait : min(request.wait, Self.strayWait))
            let wait = WaitingWorkers.Wait(ticket: ticket, demands: demands, start: now, end: end)
            return workers.add(wait, to: queue) ? nil : .leased([])
        case .attend(let names):
            for name in names { workers.note(name, of: queue, busyFor: .zero, at: now) }
            return .outcomes([])
        case .learn(let settings):
            replication.inquiries.learn(settings, of: queue, at: now)
            workers.wake([queue], at: now)
            let others = replication.inquiries.concerned(with: queue, among: members, at: now)
            return .outcomes(others.map { .ask($0) })
        case .confirm:
            confirmations.add(ticket, in: queue, at: now)
            return nil
        case .purge(let purge):
            return try replication.requests.purge(purge, in: queue, &table, at: now)
        case _ where request.isReading: return try read(request, in: &table, at: now)
        default: return .outcomes(try outcomes(of: request, in: &table, at: now))
        }
    }

    /// Carries out a request about single jobs.
    private mutating func outcomes<Table: JobTable>(
        of request: QueueRequest,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [JobRequests.Outcome] {
        let queue = request.queue
        let requests = replication.requests
        switch request.action {
        case .acknowledge(let tokens):
            var run: Duration = .zero
            defer { workers.progress.finish(in: queue, after: run, at: now) }
            return try requests.acknowledge(tokens, in: queue, &table, at: now) {
                run = max(run, $0)
            }
        case .extend(let tokens, let chosen, let worker):
            let duration: Duration =
                chosen ?? table.tally.settings[queue]?.values?.lease ?? QueueOption.lease.standard
            workers.note(worker, of: queue, busyFor: duration, at: now)
            workers.progress.know(queue, at: now)
            return try requests.extend(tokens, by: duration, in: &table, at: now)
        case .release(let tokens, let delay, let report):
            workers.progress.move(queue, at: now)
            return try requests.release(tokens, delay: delay, report, in: &table, at: now)
        case .giveBack(let tokens): return try requests.giveBack(tokens, in: &table, at: now)
        case .endDead(let ids, _), .cancel(let ids), .run(let ids), .free(let ids):
            var outcomes: [JobRequests.Outcome] = []
            for id in ids {
                outcomes.append(try requests.steer(id, by: request.action, in: &table, at: now))
            }
            // A primary that is frozen shows only in a call.
            for case .ask(let primary) in outcomes { replication.callSoon([primary]) }
            return outcomes
        default: return []
        }
    }

    private mutating func configure<Table: JobTable>(
        _ change: SettingsChange?,
        of asked: (request: QueueRequest, ticket: Ticket),
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply? {
        let queue = asked.request.queue
        guard let known = replication.knowledge(of: .init(queue: queue), table.tally, at: now)
        else {
            deferred.append(asked)
            return nil
        }
        guard known.settings != nil || !members.areHoldersMissing(of: queue) else { return .later }
        guard let next = change?.applied(to: known.settings) else {
            return .settings(known.settings?.values, copies: 0)
        }
        if let last = known.settings?.revision, last >= next.revision {
            return .superseded(by: last)
        }
        if known.settings == nil, table.tally.settings.count >= HolderLimits.queues {
            return .refused(.tooManyQueues, limit: HolderLimits.queues)
        }
        try replication.requests.store(next, of: queue, in: &table, at: now)
        let ids: [JobSeries] = [JobSeries(JobIDs.settings(of: queue))]
        senders.add(asked.ticket, of: .settings(next.values), in: queue, awaiting: ids, at: now)
        return nil
    }

    private mutating func add<Table: JobTable>(
        _ jobs: [NewJob],
        _ minCopies: Int,
        of asked: (request: QueueRequest, ticket: Ticket),
        _ diskRoom: Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply? {
        let queue = asked.request.queue
        let keys: [Job.ID] = jobs.keys
        if keys.count > 1, try !replication.areNew(keys, in: queue, &table, at: now) {
            return .separate
        }
        let key: Job.ID? = keys.count == 1 ? keys[0] : nil
        if let key, let count = try table.jobs(reusingKeyOf: key) {
            return .refused(.keyReused, limit: count)
        }
        guard
            let known =
                replication.knowledge(of: .init(queue: queue, key: key), table.tally, at: now)
        else {
            deferred.append(asked)
            return nil
        }
        if let count = known.jobsOfKey { return .refused(.keyReused, limit: count) }
        let series: [(ids: JobSeries, indices: Range<Int>)] = jobs.series
        var (newJobs, bytes): (Int, Int) = (0, 0)
        var uncopied: [JobSeries] = []
        for (all, indices) in series {
            for (ids, record) in try table.parts(of: all) {
                if record.map(members.isCopied) != true { uncopied.append(ids) }
                guard record == nil else { continue }
                newJobs += ids.count
                for offset in all.offsets(of: ids) {
                    bytes += jobs[indices.lowerBound + offset].size
                }
            }
        }
        if newJobs > 0 {
            if minCopies > 1, !members.mayGetPartner(for: name, in: queue) {
                return .refused(.tooFewHolders, limit: 0)
            }
            if let refusal = limits.refusal(of: bytes, in: queue, table.tally, diskRoom: diskRoom) {
                return refusal
            }
        }
        let requests = replication.requests
        for (ids, indices) in series {
            let options = jobs[indices.lowerBound].options(over: known.settings?.values?.defaults)
            let contents: [JobContent] = jobs[indices].map(\.content)
            try requests.add(contents, from: ids.start, to: queue, options, in: &table, at: now)
        }
        let subject = WaitingSenders.Subject.jobs(isRepeated: newJobs < jobs.count)
        if uncopied.reduce(0, { $0 + $1.count }) > newJobs { needsSubstitutes = true }
        senders.add(asked.ticket, of: subject, in: queue, awaiting: uncopied, at: now)
        return nil
    }

    // MARK: Reading

    /// Answers a request that changes nothing, so that it needs no commit; `later` for others.
    package func read<Table: JobTable>(
        _ request: QueueRequest,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply {
        let requests = replication.requests
        guard case .count = request.action else {
            return try requests.read(request, in: &table, at: now)
        }
        let all: Set<String> =
            request.queue.isEmpty
            ? workers.queues.union(table.tally.queues.keys).union(table.tally.settings.keys)
                .union(table.tally.moves.queues)
            : [request.queue]
        var counts: [QueueCount] = []
        for queue in all.sorted() {
            var count = try requests.count(queue, in: &table, at: now)
            count.workers = workers.count(of: queue, running: count.running, at: now)
            if request.queue.isEmpty {
                count.overdue =
                    try workers.progress.overdueJob(of: count, primary: name, in: &table, at: now)
            }
            count.standstill = workers.progress.standstill(of: count, at: now)
            if count != QueueCount(queue: queue) { counts.append(count) }
        }
        return .counts(counts, limitBytes: limits.bytesOfQueue)
    }

    package func holdings(_ tally: JobTally) -> JobHoldings { replication.holdings(tally) }
}
