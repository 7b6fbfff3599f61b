// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import JobQueue
import JobStorage
import Journal
import Memberlist
import Reactor
import Synchronization

/// Runs the `Holder` of a node with a disk: makes its transactions, its calls and its replies.
///
/// Inputs that arrive during a transaction wait, and share the next one. While the disk is sick,
/// other members may take the jobs over. So the node then begins a new run, as after a restart.
final class JobDriver: Sendable {
    private typealias Leaser = HolderMailbox.Leaser

    private struct Step: Sendable {
        var outputs: [Holder.Output] = []
        /// The time until the holder's next deadline.
        var rest: Duration?
        var isIdle: Bool = false
        var workTime: Duration = .zero
        var hasChanges: Bool = false
        var room: Int
        var held: Int
        var redirected: Set<String> = []
    }

    /// Gets `JobTally.redirected` after each transaction.
    let whenRedirected = Hook<Set<String>>()
    private let access: NodeAccess
    private let directory: HolderDirectory
    private let store: JobStore
    private let tell: @Sendable (News) -> Void
    private let mailbox: Mutex<HolderMailbox>
    /// With the run that it belongs to; only the journal's thread takes this lock.
    ///
    /// There is at most one; an array lends it without a copy.
    private let holder = Mutex<(run: UInt64, holder: [Holder])>((0, []))
    private let alarm = Alarm()
    private let watchdog = DiskWatchdog()

    /// - `tell`: must not block, and must not call the driver.
    init(
        _ access: NodeAccess,
        _ directory: HolderDirectory,
        _ journal: JournalStore,
        run: UInt64,
        tell: @escaping @Sendable (News) -> Void
    ) {
        self.access = access
        self.directory = directory
        self.tell = tell
        mailbox = Mutex(HolderMailbox(run: run))
        // The file never shrinks, so a disk that jobs have once filled would seem full for good.
        store = JobStore(journal, exactRoomBelow: 2 * Holder.callBytes)
        Task { [self] in
            try? await store.read { _, _, _ in }
            mailbox.withLock { $0.isCounting = false }
        }
    }

    var trouble: DiskHealth.Trouble? { mailbox.withLock(\.health.trouble) }
    /// Whether the disk lacks even the room to change a job.
    var isOutOfRoom: Bool { mailbox.withLock { $0.health.isStopped && $0.isDiskFull } }

    // MARK: Inputs

    /// - `caller`: the member that has sent the request, if it is not this one.
    func ask(_ request: QueueRequest, for caller: String? = nil) async -> QueueReply {
        let (isStopped, isFull) = mailbox.withLock { ($0.health.isStopped, $0.isDiskFull) }
        guard let view = directory.view else { return .later }
        // The other holder serves meanwhile.
        if view.otherHolders > 0, mailbox.withLock(\.isCounting) { return .later }
        if isStopped {
            // Only the last holder is waited for; it can still read, and need not let senders wait.
            guard isFull, view.otherHolders == 0 else { return .later }
            if case .add = request.action { return .refused(.diskFull, limit: 0) }
            guard request.isReading else { return .later }
        }
        // The watchdog has the answer; a read would also wait while the holder is only busy.
        if case .probe(let wasSilent) = request.action {
            if wasSilent { post(.missed) }
            return .outcomes([])
        }
        guard !request.isReading else {
            let reply = await read(view) { holder, rows, now throws(JobRows.Failure) in
                try holder.read(request, in: &rows, at: now)
            }
            return reply ?? .failed
        }
        var leaser: Leaser?
        if let caller, case .lease = request.action {
            leaser = Leaser(member: caller, queue: request.queue, waits: request.wait > .zero)
        }
        if let caller, request.needsNews { mailbox.withLock { $0.sight(caller) } }
        guard case .reply(let reply, _) = await output(to: leaser, for: { .request(request, $0) })
        else { return .failed }
        if case .refused(.diskFull, _) = reply {
            store.noteRefusal(of: request.size)
            tell(.diskIsFull)
        }
        return reply
    }

    /// Serves the method `pingd.job-sync`.
    func answer(_ body: [UInt8], _ request: CallRequest) async throws(CallError) -> [UInt8] {
        guard let call = JobSyncCall.read(body) else { throw .failed("The request is malformed.") }
        guard directory.view != nil, !mailbox.withLock({ $0.isRetired || $0.isCounting }),
            case .answer(let reply, _) = await output(for: { .call(call, from: request.caller, $0) }
            )
        else { throw .busy }
        return reply.bytes
    }

    /// `nil` before the node has found its cluster, or if the journal fails.
    func holdings() async -> JobHoldings? {
        guard let view = directory.view else { return nil }
        return await read(view) { holder, rows, _ in holder.holdings(rows.tally) }
    }

    /// Sends the waiting workers away, and refuses further ones.
    func endWaits() { if directory.view != nil { post(.stop(refusesAll: false)) } }

    /// Answers the member's waiting request for jobs with none, unless it has its reply already.
    func endWait(of member: String, in queue: String) {
        let leaser = Leaser(member: member, queue: queue, waits: true)
        for ticket in mailbox.withLock({ $0.leasers.filter { $1 == leaser }.keys }) {
            cancel(ticket, with: .reply(.leased([]), to: ticket))
        }
    }

    /// Has clients ask other members; returns when no further change of theirs can follow.
    func stop() async {
        post(.stop(refusesAll: true))
        _ = await output(for: { .request(QueueRequest(.acknowledge([]), in: ""), $0) })
    }

    /// Refuses further copies.
    func retire() { mailbox.withLock { $0.isRetired = true } }

    func membersChanged() {
        // The caller is a traffic thread, which must not wait for a list of all members.
        if !mailbox.withLock(\.leasers.isEmpty) { Task { dismissSilentLeasers() } }
        if !mailbox.withLock({ $0.isIdle && !$0.isWorking }) { post(nil) }
    }

    /// A job that went to a frozen member would lie there until the end of its lease.
    private func dismissSilentLeasers() {
        let leasers: [Holder.Ticket: String] = mailbox.withLock(\.leasers).mapValues(\.member)
        let silent = Set(leasers.values).filter {
            (try? access.roster.member(named: $0))?.state != .alive
        }
        for (ticket, member) in leasers where silent.contains(member) { cancel(ticket) }
    }

    /// Returns the holder's output for the ticket; `nil` after a failure or a cancellation.
    private func output(to leaser: Leaser? = nil, for input: (Holder.Ticket) -> Holder.Input) async
        -> Holder.Output?
    {
        guard !Task.isCancelled else { return nil }
        let waiter = Waiter<Holder.Output>()
        let ticket: Holder.Ticket = mailbox.withLock { $0.waiters.add(waiter) }
        if !post(input(ticket)) { resume(ticket, with: nil) }
        if let leaser { mailbox.withLock { $0.leasers[ticket] = leaser } }
        defer { if leaser != nil { mailbox.withLock { $0.leasers[ticket] = nil } } }
        if let output = await waiter.wait() { return output }
        if Task.isCancelled { cancel(ticket) }
        return nil
    }

    private func cancel(_ ticket: Holder.Ticket, with output: Holder.Output? = nil) {
        resume(ticket, with: output)
        post(.cancel(ticket))
    }

    private func resume(_ ticket: Holder.Ticket, with output: Holder.Output?) {
        guard !mailbox.withLock({ $0.waiters.finish(ticket, with: output) }) else { return }
        // The worker has gone, so its jobs need not wait for the end of their leases.
        guard case .reply(.leased(let jobs), _) = output, !jobs.isEmpty else { return }
        post(.undelivered(jobs.map(\.token)))
    }

    // MARK: Transactions

    /// Returns false if the input is dropped, because the disk is sick or its `run` is over.
    @discardableResult
    private func post(_ input: Holder.Input?, in run: UInt64? = nil) -> Bool {
        let begins: Bool? = mailbox.withLock { $0.post(input, in: run) }
        if begins == true { begin() }
        return begins != nil
    }

    private func begin() {
        mailbox.withLock { $0.isWoken = false }
        // Until the members are known there are no inputs, and `membersChanged` will follow.
        guard let view = directory.view else { return continueIfWanted(withInputs: false) }
        let start: Instant = MonotonicClock.now
        watchdog.begin(at: start) { [weak self] in
            self?.changeHealth { $0.noteHang(otherHolders: $1, at: $2) }
        }
        let triesDisk: Bool = trouble != nil
        store.change(triesDisk: triesDisk) { [self] rows, now, diskRoom throws(JobRows.Failure) in
            watchdog.noteThread()
            return try step(view, diskRoom: diskRoom, in: &rows, at: now)
        } completion: { [self] result in
            watchdog.end()
            switch result {
            case .success(let step):
                let wait: Duration = MonotonicClock.now - start - step.workTime
                complete(step, afterWaiting: step.hasChanges || triesDisk ? wait : nil)
            case .failure(let error): fail(with: error)
            }
        }
    }

    private func step(
        _ view: HolderDirectory.View,
        diskRoom: Int,
        in rows: inout JobRows,
        at now: Instant
    )
        throws(JobRows.Failure) -> Step
    {
        let start: Instant = MonotonicClock.now
        var step = Step(room: try rows.capacity(diskRoom: diskRoom), held: rows.tally.bytes)
        // A stopped holder only tries its disk.
        guard let inputs = mailbox.withLock({ $0.takeInputs() }) else { return step }
        try withHolder(view, &rows, at: now) { holder, rows throws(JobRows.Failure) in
            var room = diskRoom
            for input in inputs { try holder.take(input, diskRoom: &room, in: &rows, at: now) }
            step.outputs = try holder.advance(to: now, diskRoom: &room, in: &rows)
            step.rest = holder.nextDeadline.map { $0 - now }
            step.isIdle = rows.tally.isEmpty && holder.isIdle
        }
        let others: Int = view.otherHolders
        if mailbox.withLock({ $0.health.mayLeaseEarly(otherHolders: others) }) {
            for output in step.outputs { output.leaser.map { resume($0, with: output) } }
            step.outputs.removeAll { $0.leaser != nil }
        }
        step.held = rows.tally.bytes
        step.redirected = rows.tally.redirected
        step.hasChanges = rows.hasChanges
        step.workTime = MonotonicClock.now - start
        return step
    }

    private func withHolder<Answer: Sendable>(
        _ earlier: HolderDirectory.View,
        _ rows: inout JobRows,
        at now: Instant,
        _ work: (inout Holder, inout JobRows) throws(JobRows.Failure) -> Answer
    ) throws(JobRows.Failure) -> Answer {
        let run = mailbox.withLock(\.run)
        var members = (directory.view ?? earlier).members.members
        return try holder.withLock { slot throws(JobRows.Failure) in
            if slot.run != run { slot = (run, []) }
            // Those that the roster has forgotten, or that have no disk any more.
            for name in [rows.tally.primaries.keys, rows.tally.unsent.keys].joined()
            where members[name] == nil {
                members[name] = QueueMember(.away, run: slot.holder.first?.run(of: name) ?? 0)
                members[name]?.isRetired = true
            }
            if slot.holder.isEmpty {
                let name: String = access.roster.localName
                let replication = JobReplication(name: name, run: run, members: members, at: now)
                slot.holder = [Holder(replication, limitBytes: store.limitBytes)]
            }
            slot.holder[0].setMembers(members, at: now)
            return try work(&slot.holder[0], &rows)
        }
    }

    func read<Answer: Sendable>(
        _ view: HolderDirectory.View,
        _ work:
            @escaping @Sendable (Holder, inout JobRows, Instant) throws(JobRows.Failure) -> Answer
    ) async -> Answer? {
        try? await store.read { [self] rows, now, _ throws(JobRows.Failure) in
            try withHolder(view, &rows, at: now) {
                holder,
                rows throws(JobRows.Failure) in try work(holder, &rows, now)
            }
        }
    }

    /// - `wait`: for the disk; `nil` if nothing was written.
    private func complete(_ step: Step, afterWaiting wait: Duration?) {
        let (run, wasStopped) = mailbox.withLock { ($0.run, $0.health.isStopped) }
        for output in step.outputs {
            if case .reply(_, let ticket) = output { resume(ticket, with: output) }
        }
        mailbox.withLock { mailbox in
            mailbox.isIdle = step.isIdle
            mailbox.isDiskFull = false
            mailbox.hasJobs = step.held > 0
            if let rest = step.rest, rest <= .zero { mailbox.isWoken = true }
        }
        let commit = DiskHealth.Commit(wait: wait, room: step.room, held: step.held)
        let isPreceded: Bool = step.room < Holder.callBytes && directory.isPreceded
        changeHealth { $0.note(commit, otherHolders: $1, isPreceded: isPreceded, at: $2) }
        // A late word of a holder that has just given up would make the others await its return.
        let isSilent: Bool = wasStopped || mailbox.withLock(\.health.isStopped)
        if commit.hasDelayedCalls, !isSilent { mailbox.withLock { $0.noteDelayedCalls() } }
        for output in step.outputs {
            switch output {
            case .reply: break
            case .answer(_, let ticket): resume(ticket, with: isSilent ? nil : output)
            case .call(let call, let member):
                guard !isSilent else { continue }
                // Not this thread, whose next commit would hold the reply up.
                let loop: LoopRemote? =
                    call.size < ShortWork.byteLimit ? access.node.loops.first : nil
                Task(executorPreference: loop) { await self.call(member, with: call, in: run) }
            case .damage(let id, let queue): tell(.damage(id, queue: queue))
            case .outrun(let higher): changeHealth(above: higher) { _, _, _ in }
            }
        }
        whenRedirected(step.redirected)
        // The journal counts whole milliseconds.
        if let rest = step.rest, rest > .zero { wake(after: rest + .milliseconds(1)) }
        if trouble != nil { wake(after: QueueBudget.probePause) }
        continueIfWanted()
    }

    private func continueIfWanted(withInputs: Bool = true) {
        if mailbox.withLock({ $0.continues(withInputs: withInputs) }) { begin() }
    }

    private func wake(after time: Duration) {
        alarm.set(to: MonotonicClock.now + time) { [weak self] in
            guard let self, mailbox.withLock({ $0.wake() }) else { return }
            begin()
        }
    }

    private func call(_ member: String, with call: JobSyncCall, in run: UInt64) async {
        let reply = try? await access.call(
            .jobSync,
            of: member,
            body: call.bytes,
            within: QueueBudget.call
        )
        post(.reply(reply.flatMap(JobSyncReply.read), from: member), in: run)
    }

    // MARK: A sick disk

    private func fail(with error: JournalError) {
        let hasBegun = if case .queueFull = error { false } else { true }
        if hasBegun {
            changeHealth(because: error) { health, _, now in health.noteFailure(at: now) }
        }
        mailbox.withLock { mailbox in
            mailbox.isWorking = false
            if case .diskFull = error { mailbox.isDiskFull = true }
            if error == .closed || !error.canGoOn { mailbox.isRetired = true }
        }
        wake(after: QueueBudget.probePause)
    }

    /// - `run`: one that the next must exceed, if a new run must begin for that reason.
    private func changeHealth(
        above run: UInt64? = nil,
        because error: JournalError? = nil,
        _ change: (inout DiskHealth, _ otherHolders: Int, Instant) -> Void
    ) {
        let others: Int = directory.otherHolders
        mailbox.withLock { mailbox in
            let former: (trouble: DiskHealth.Trouble?, run: UInt64) = (
                mailbox.health.trouble, mailbox.run
            )
            let hasDroppedInputs: Bool = mailbox.changeHealth(above: run) {
                change(&$0, others, MonotonicClock.now)
            }
            // The lock keeps the news in its order.
            if former != (mailbox.health.trouble, mailbox.run), error != .closed {
                tell(
                    .health(
                        mailbox.health.trouble,
                        run: mailbox.run,
                        hasJobs: mailbox.hasJobs,
                        error: error
                    )
                )
            }
            if hasDroppedInputs { mailbox.waiters.finishAll() }
        }
    }
}
