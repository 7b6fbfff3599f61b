// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import GatewayCluster
import GatewayRequests
import JobQueue
import Journal
import Memberlist
import Reactor
import Synchronization

/// Runs the `Holder` of a node with a disk: makes its transactions, its calls and its replies.
///
/// Inputs that arrive during a transaction wait, and share the next one. After a failed one, other
/// members may take the jobs over. So the node then begins a new run, as after a restart.
final class JobDriver: Sendable {
    private typealias Waiter = CheckedContinuation<Holder.Output?, Never>

    enum Health: Sendable {
        /// A transaction has failed, and the driver refuses all requests.
        case failing(JournalError, hasJobs: Bool)
        case recovered(run: UInt64)
    }

    private struct Mailbox: Sendable {
        var run: UInt64
        var inputs: Deque<Holder.Input> = []
        var waiters: [Holder.Ticket: Waiter] = [:]
        var lastTicket: Holder.Ticket = 0
        var isWorking: Bool = false
        /// Whether another transaction must follow, also without inputs.
        var isWoken: Bool = false
        /// Whether the last transaction has left nothing that a change of the members affects.
        var isIdle: Bool = false
        var isFailing: Bool = false
        var isRetired: Bool = false
    }

    private struct Step: Sendable {
        var outputs: [Holder.Output] = []
        /// The time until the holder's next deadline.
        var rest: Duration?
        var isIdle: Bool = false
    }

    /// Bytes of the inputs of one transaction; a single input may have more.
    private static let stepBytes: Int = 2 << 20
    /// The time between attempts while the journal fails.
    private static let retryPause: Duration = .seconds(1)

    private let access: NodeAccess
    private let directory: HolderDirectory
    private let store: JobStore
    private let whenChanged: @Sendable (Health) -> Void
    private let mailbox: Mutex<Mailbox>
    /// `nil` until the members are known; only the journal's thread takes this lock.
    private let holder = Mutex<Holder?>(nil)
    private let alarm = Alarm()

    /// Runs each time that a job is refused for that reason.
    let whenDiskIsFull = Mutex<(@Sendable () -> Void)?>(nil)

    /// - `whenChanged`: must not block.
    init(
        _ access: NodeAccess,
        _ directory: HolderDirectory,
        _ journal: JournalStore,
        run: UInt64,
        whenChanged: @escaping @Sendable (Health) -> Void
    ) {
        self.access = access
        self.directory = directory
        self.whenChanged = whenChanged
        mailbox = Mutex(Mailbox(run: run))
        store = JobStore(journal)
    }

    // MARK: Inputs

    func ask(_ request: QueueRequest) async -> QueueReply {
        guard let view = directory.view, !mailbox.withLock(\.isFailing) else { return .later }
        switch request.action {
        case .count, .listDead:
            let reply = await read(view) { holder, rows, now throws(JobRows.Failure) in
                try holder.read(request, in: &rows, at: now)
            }
            return reply ?? .failed
        default:
            guard case .reply(let reply, _) = await output(for: { .request(request, $0) }) else {
                return .failed
            }
            if case .refused(.diskFull, _) = reply { whenDiskIsFull.withLock { $0 }?() }
            return reply
        }
    }

    /// Serves the method `pingd.job-sync`.
    func answer(_ body: [UInt8], _ request: CallRequest) async throws(CallError) -> [UInt8] {
        guard let call = JobSyncCall.read(body) else { throw .failed("The request is malformed.") }
        guard directory.view != nil, !mailbox.withLock(\.isRetired),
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

    /// Has clients ask other members; returns when no further change of theirs can follow.
    func stop() async {
        post(.stop(refusesAll: true))
        _ = await output(for: { .request(QueueRequest(.acknowledge([]), in: ""), $0) })
    }

    /// Refuses further copies.
    func retire() { mailbox.withLock { $0.isRetired = true } }

    func membersChanged() { if !mailbox.withLock({ $0.isIdle && !$0.isWorking }) { post(nil) } }

    /// Returns the holder's output for the ticket; `nil` after a failure or a cancellation.
    private func output(for input: (Holder.Ticket) -> Holder.Input) async -> Holder.Output? {
        let ticket = mailbox.withLock { mailbox in
            mailbox.lastTicket += 1
            return mailbox.lastTicket
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                mailbox.withLock { $0.waiters[ticket] = waiter }
                guard !Task.isCancelled else { return resume(ticket, with: nil) }
                guard post(input(ticket)) else { return resume(ticket, with: nil) }
                // The cancellation may have come before the input that it must follow.
                if Task.isCancelled { post(.cancel(ticket)) }
            }
        } onCancel: {
            resume(ticket, with: nil)
            post(.cancel(ticket))
        }
    }

    private func resume(_ ticket: Holder.Ticket, with output: Holder.Output?) {
        let waiter = mailbox.withLock { $0.waiters.removeValue(forKey: ticket) }
        waiter?.resume(returning: output)
        // The worker has gone, so its jobs need not wait for the end of their leases.
        guard waiter == nil, case .reply(.leased(let jobs), _) = output, !jobs.isEmpty else {
            return
        }
        post(.request(QueueRequest(.giveBack(jobs.map(\.token)), in: ""), 0))
    }

    // MARK: Transactions

    /// Returns false if the input is dropped, because the journal fails or its `run` is over.
    @discardableResult
    private func post(_ input: Holder.Input?, in run: UInt64? = nil) -> Bool {
        let begins: Bool? = mailbox.withLock { mailbox in
            guard !mailbox.isFailing, run ?? mailbox.run == mailbox.run else { return nil }
            if let input { mailbox.inputs.append(input) } else { mailbox.isWoken = true }
            return !exchange(&mailbox.isWorking, with: true)
        }
        if begins == true { begin() }
        return begins != nil
    }

    private func begin() {
        mailbox.withLock { $0.isWoken = false }
        // Until the members are known there are no inputs, and `membersChanged` will follow.
        guard let view = directory.view else { return continueIfWanted(withInputs: false) }
        store.change { [self] rows, now, diskRoom throws(JobRows.Failure) in
            let inputs = takeInputs()
            return try withHolder(view, &rows, at: now) { holder, rows throws(JobRows.Failure) in
                var room = diskRoom
                for input in inputs { try holder.take(input, diskRoom: &room, in: &rows, at: now) }
                let outputs = try holder.advance(to: now, in: &rows)
                let rest = holder.nextDeadline.map { $0 - now }
                let isEmpty = rows.tally.primaries.isEmpty && rows.tally.unsent.isEmpty
                return Step(
                    outputs: outputs,
                    rest: rest,
                    isIdle: isEmpty && !holder.hasWaitingWorkers
                )
            }
        } completion: { [self] result in
            switch result {
            case .success(let step): complete(step)
            case .failure(let error): fail(with: error)
            }
        }
    }

    private func takeInputs() -> [Holder.Input] {
        mailbox.withLock { mailbox in
            var inputs: [Holder.Input] = []
            var bytes = 0
            while bytes < Self.stepBytes, let input = mailbox.inputs.popFirst() {
                switch input {
                case .request(let request, _): bytes += request.size
                case .call(let call, _, _):
                    bytes += call.entries.reduce(0) {
                        $0 + JobTally.bytesOfJob + ($1.payload?.count ?? 0)
                    }
                case .reply, .cancel, .stop: break
                }
                inputs.append(input)
            }
            return inputs
        }
    }

    private func withHolder<Answer: Sendable>(
        _ earlier: HolderDirectory.View,
        _ rows: inout JobRows,
        at now: Instant,
        _ work: (inout Holder, inout JobRows) throws(JobRows.Failure) -> Answer
    ) throws(JobRows.Failure) -> Answer {
        let former = holder.withLock { $0.take() }
        var members = (directory.view ?? earlier).members.members
        // Those that the roster has forgotten, or that have no disk any more.
        for name in Set(rows.tally.primaries.keys).union(rows.tally.unsent.keys)
        where members[name] == nil {
            members[name] = QueueMember(.away, run: former?.members.members[name]?.run ?? 0)
        }
        let run = mailbox.withLock(\.run)
        var present =
            consume former
            ?? Holder(
                JobExchange(name: access.roster.localName, run: run, members: members, at: now),
                limitBytes: store.limitBytes
            )
        defer { holder.withLock { [present] in $0 = present } }
        present.setMembers(members, at: now)
        return try work(&present, &rows)
    }

    private func read<Answer: Sendable>(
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

    private func complete(_ step: Step) {
        let run = mailbox.withLock(\.run)
        for output in step.outputs {
            switch output {
            case .reply(_, let ticket), .answer(_, let ticket): resume(ticket, with: output)
            case .call(let call, let member): Task { await self.call(member, with: call, in: run) }
            }
        }
        mailbox.withLock { mailbox in
            mailbox.isIdle = step.isIdle
            if let rest = step.rest, rest <= .zero { mailbox.isWoken = true }
        }
        // The journal counts whole milliseconds.
        if let rest = step.rest, rest > .zero { wake(after: rest + .milliseconds(1)) }
        continueIfWanted()
    }

    private func continueIfWanted(withInputs: Bool = true) {
        let continues = mailbox.withLock { mailbox in
            mailbox.isWorking = mailbox.isWoken || withInputs && !mailbox.inputs.isEmpty
            return mailbox.isWorking
        }
        if continues { begin() }
    }

    private func wake(after time: Duration) {
        alarm.set(to: MonotonicClock.now + time) { [weak self] in self?.post(nil) }
    }

    private func call(_ member: String, with call: JobSyncCall, in run: UInt64) async {
        let timeout = JobExchange.callTimeout
        let reply = try? await access.call(.jobSync, of: member, body: call.bytes, within: timeout)
        post(.reply(reply.flatMap(JobSyncReply.read), from: member), in: run)
    }

    // MARK: A journal that fails

    private func fail(with error: JournalError) {
        if case .queueFull = error {
            // The transaction has not begun.
            mailbox.withLock { $0.isWorking = false }
            return wake(after: Self.retryPause)
        }
        holder.withLock { $0 = nil }
        let waiters = mailbox.withLock { mailbox in
            mailbox.inputs = []
            mailbox.isWorking = false
            mailbox.isFailing = true
            return exchange(&mailbox.waiters, with: [:])
        }
        for waiter in waiters.values { waiter.resume(returning: nil) }
        guard error != .closed else { return }
        Task {
            whenChanged(.failing(error, hasJobs: await holdings()?.jobs != 0))
            if error.canGoOn { await recover() }
        }
    }

    private func recover() async {
        while !mailbox.withLock(\.isRetired) {
            try? await Task.sleep(for: Self.retryPause)
            let result = await withCheckedContinuation { continuation in
                store.change({ _, _, diskRoom in diskRoom }) { [self] result in
                    continuation.resume(returning: result.map(beginRun))
                }
            }
            switch result {
            case .success(let hasBegun): if hasBegun { return }
            case .failure(let error): if !error.canGoOn { return }
            }
        }
    }

    /// Begins a new run, unless a disk that is still full would fail again beside better ones.
    private func beginRun(diskRoom: Int) -> Bool {
        guard diskRoom >= Holder.callBytes || directory.otherHolders == 0 else { return false }
        // A reading may have made a holder of the former run.
        holder.withLock { $0 = nil }
        let run = mailbox.withLock { mailbox in
            mailbox.run = max(mailbox.run + 1, UInt64(max(0, WallClock.microseconds / 1_000)))
            mailbox.isFailing = false
            return mailbox.run
        }
        whenChanged(.recovered(run: run))
        post(nil)
        return true
    }
}

extension Task where Failure == Never {
    /// `nil` after the timeout, because the driver's disk may hang; the task goes on.
    @discardableResult
    func value(within timeout: Duration) async -> Success? {
        let (values, continuation) = AsyncStream<Success>.makeStream()
        Task<Void, Never> { continuation.yield(await value) }
        return await values.next(within: timeout)
    }
}
