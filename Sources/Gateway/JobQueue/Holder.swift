// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// All that a member with a disk decides about queues, without clock, chance or disk of its own.
///
/// One transaction takes any number of inputs, and then advances. The driver acts on the outputs
/// after the commit. If the commit fails, the driver begins a new run with a new holder.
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
        /// The process will end, so workers get no more jobs; other clients may be refused too.
        case stop(refusesAll: Bool)
    }

    package enum Output: Equatable, Sendable {
        case reply(QueueReply, to: Ticket)
        case answer(JobSyncReply, to: Ticket)
        /// Make this call, and give its end as `Input.reply`.
        case call(JobSyncCall, member: String)
    }

    /// A sender that waits for the second copy of its jobs.
    private struct Sender: Sendable {
        let ticket: Ticket
        let queue: String
        var uncopied: [Job.ID]
        let isRepeated: Bool
        /// Moves on while copies are made, up to `latest`.
        var end: Instant
        let latest: Instant
    }

    /// How long a sender waits for the second copy while no copy at all is made.
    private static let copyTimeout: Duration = .seconds(4)
    /// How long it waits behind other senders.
    package static let copyLimit: Duration = .seconds(20)
    /// All queues of a member together may have this many times the limit of one.
    private static let limitOfAll: Int = 4
    private static let queueLimit: Int = 10_000
    /// How long a worker waits at a member that does not serve the queue in its own view.
    private static let strayWait: Duration = .seconds(1)
    /// Room for the largest call; with less, a member takes no copies.
    package static let callBytes: Int = 3 << 20

    private let limitBytes: Int
    private var exchange: JobExchange
    private var workers = WaitingWorkers()
    private var senders: [Sender] = []
    private var refusesWorkers: Bool = false
    private var refusesAll: Bool = false
    private var outputs: [Output] = []

    /// - `limitBytes`: of one queue.
    package init(_ exchange: JobExchange, limitBytes: Int) {
        self.exchange = exchange
        self.limitBytes = limitBytes
    }

    /// Copies get more room than own queues, because other members may have higher limits.
    package static func storedBytes(forLimit bytes: Int) -> Int { 2 * limitOfAll * bytes }

    package var members: QueueMembers { exchange.members }
    package var hasWaitingWorkers: Bool { !workers.isEmpty }
    private var name: String { exchange.requests.replica.name }

    package var nextDeadline: Instant? {
        [exchange.nextDeadline, workers.nextDeadline, senders.lazy.map(\.end).min()].compactMap(
            \.self
        ).min()
    }

    package mutating func setMembers(_ members: [String: QueueMember], at now: Instant) {
        guard exchange.setMembers(members, at: now) else { return }
        let view = exchange.members
        let name = name
        let dismissed = workers.dismiss { view.servers(of: $0).first != name }
        outputs += dismissed.map { .reply(.leased([]), to: $0) }
        workers.wakeAll()
    }

    /// - `diskRoom`: the bytes that the disk still takes; what is added is subtracted.
    package mutating func take<Table: JobTable>(
        _ input: Input,
        diskRoom: inout Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        let bytesBefore = table.tally.bytes
        defer { diskRoom -= max(0, table.tally.bytes - bytesBefore) }
        switch input {
        case .request(let request, let ticket):
            guard let reply = try take(request, ticket, diskRoom: diskRoom, in: &table, at: now)
            else { return }
            outputs.append(.reply(reply, to: ticket))
        case .cancel(let ticket): workers.cancel(ticket)
        case .call(let call, let member, let ticket):
            let isFull =
                diskRoom < Self.callBytes || bytesBefore >= Self.storedBytes(forLimit: limitBytes)
            let reply = try exchange.answer(call, from: member, isFull: isFull, in: &table, at: now)
            outputs.append(.answer(reply, to: ticket))
        case .reply(let reply, let member):
            let copied = Set(try exchange.receive(reply, from: member, in: &table, at: now))
            for index in senders.indices where !copied.isEmpty {
                senders[index].uncopied.removeAll(where: copied.contains)
                senders[index].end = min(now + Self.copyTimeout, senders[index].latest)
            }
            if reply == nil { workers.wakeAll() }
        case .stop(let refusesAll):
            refusesWorkers = true
            self.refusesAll = self.refusesAll || refusesAll
            outputs += workers.dismiss { _ in true }.map { .reply(.later, to: $0) }
        }
    }

    /// Ends a transaction: serves the workers and senders that wait, and begins calls.
    package mutating func advance<Table: JobTable>(to now: Instant, in table: inout Table)
        throws(Table.Failure) -> [Output]
    {
        outputs += try workers.serve(by: exchange.requests, in: &table, at: now)
        for (member, call) in try exchange.advance(to: now, in: &table) {
            outputs.append(.call(call, member: member))
        }
        // The sweep may have taken jobs over.
        workers.wake(Swift.exchange(&table.tally.changedQueues, with: []), at: now)
        for sender in Swift.exchange(&senders, with: []) {
            if sender.uncopied.isEmpty || sender.end <= now || !hasPartner(in: sender.queue) {
                let copies = sender.uncopied.isEmpty ? 2 : 1
                let reply = QueueReply.added(copies: copies, isRepeated: sender.isRepeated)
                outputs.append(.reply(reply, to: sender.ticket))
            } else {
                senders.append(sender)
            }
        }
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
        let requests = exchange.requests
        var outcomes: [JobRequests.Outcome] = []
        switch request.action {
        case .add(let jobs, let minCopies):
            let room = (disk: diskRoom, needsPartner: minCopies > 1)
            return try add(jobs, to: queue, ticket, room, in: &table, at: now)
        case .lease(let limit, let duration, let wait, let worker):
            guard !refusesWorkers else { return .later }
            let serves = exchange.members.servers(of: queue).first == name
            let wait = WaitingWorkers.Wait(
                ticket: ticket,
                limit: limit,
                duration: duration,
                end: now + (serves ? wait : min(wait, Self.strayWait)),
                worker: worker
            )
            return workers.add(wait, to: queue) ? nil : .leased([])
        case .acknowledge(let tokens):
            workers.progress.finish(in: queue, at: now)
            for token in tokens {
                outcomes.append(try requests.acknowledge(token, in: queue, &table, at: now))
            }
        case .extend(let tokens, let duration, let worker):
            workers.note(worker, of: queue, busyFor: duration, at: now)
            workers.progress.know(queue, at: now)
            for token in tokens {
                outcomes.append(try requests.extend(token, by: duration, in: &table, at: now))
            }
        case .release(let tokens, let delay):
            workers.progress.move(queue, at: now)
            for token in tokens {
                outcomes.append(try requests.release(token, delay: delay, in: &table, at: now))
            }
        case .giveBack(let tokens):
            for token in tokens {
                outcomes.append(try requests.giveBack(token, in: &table, at: now))
            }
        case .endDead(let ids, let isDiscarded):
            for id in ids {
                outcomes.append(
                    try requests.endDeadLetter(id, isDiscarded: isDiscarded, in: &table, at: now)
                )
            }
        case .listDead, .count: return try read(request, in: &table, at: now)
        }
        return .outcomes(outcomes)
    }

    private func hasPartner(in queue: String) -> Bool {
        exchange.members.partner(of: name, in: queue) != nil
    }

    private mutating func add<Table: JobTable>(
        _ jobs: [NewJob],
        to queue: String,
        _ ticket: Ticket,
        _ room: (disk: Int, needsPartner: Bool),
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply? {
        if let id = jobs.first?.id, id.hasKey,
            try table.records(after: id.belowKey, limit: 1).first?.job.id.reusesKey(of: id) == true
        {
            let stored = try table.records(after: id.belowKey, limit: QueueRequest.addLimit)
            let last = stored.last { $0.job.id.reusesKey(of: id) }?.job.id
            return .refused(.keyReused, limit: last.map { $0.line + 1 } ?? 0)
        }
        var new: [NewJob] = []
        var uncopied: [Job.ID] = []
        for job in jobs {
            let known = try table.record(job.id)
            if known == nil { new.append(job) }
            if known.map(isCopied) != true { uncopied.append(job.id) }
        }
        if !new.isEmpty {
            if room.needsPartner, !hasPartner(in: queue) {
                return .refused(.tooFewHolders, limit: 0)
            }
            let bytes = QueueRequest(.add(new, minCopies: 1), in: queue).size
            if let refusal = refusal(of: bytes, in: queue, table.tally, diskRoom: room.disk) {
                return refusal
            }
        }
        let requests = exchange.requests
        for job in new {
            try requests.add(job.payload, as: job.id, to: queue, job.options, in: &table, at: now)
        }
        senders.append(
            Sender(
                ticket: ticket,
                queue: queue,
                uncopied: uncopied,
                isRepeated: new.count < jobs.count,
                end: now + Self.copyTimeout,
                latest: now + Self.copyLimit
            )
        )
        return nil
    }

    /// Whether a job needs no further copy: it is done, was handed over, or another keeper has it.
    private func isCopied(_ record: JobRecord) -> Bool {
        record.endedAt != nil
            || record.copies.contains { $0.state != .lacking && !members.isAway($0.member) }
    }

    private func refusal(of bytes: Int, in queue: String, _ tally: JobTally, diskRoom: Int)
        -> QueueReply?
    {
        let limitOfAll = Self.limitOfAll * limitBytes
        if tally.bytes(of: queue) + bytes > limitBytes {
            return .refused(.queueFull, limit: limitBytes)
        }
        if tally.bytes + bytes > limitOfAll { return .refused(.holderFull, limit: limitOfAll) }
        if tally.queues[queue] == nil, tally.queues.count >= Self.queueLimit {
            return .refused(.tooManyQueues, limit: Self.queueLimit)
        }
        return bytes > diskRoom ? .refused(.diskFull, limit: 0) : nil
    }

    // MARK: Reading

    /// Answers a request that changes nothing, so that it needs no commit; `later` for others.
    package func read<Table: JobTable>(
        _ request: QueueRequest,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> QueueReply {
        switch request.action {
        case .count:
            let all = request.queue.isEmpty ? workers.queues.union(table.tally.queues.keys) : nil
            var counts: [QueueCount] = []
            for queue in all?.sorted() ?? [request.queue] {
                var count = try exchange.requests.count(queue, in: &table, at: now)
                count.workers = workers.count(of: queue, at: now)
                count.standstill = workers.progress.standstill(of: count, at: now)
                if count != QueueCount(queue: queue) { counts.append(count) }
            }
            return .counts(counts, limitBytes: limitBytes)
        case .listDead(let after, let limit, let hasPayloads):
            var letters: [QueueReply.DeadLetter] = []
            var bytes = 0
            for job in try table.deadLetters(in: request.queue, after: after, limit: limit).map(
                \.job
            )
            where bytes < JobRequests.leaseBytes {
                let payload = hasPayloads ? try table.payload(job.id) ?? [] : []
                bytes += payload.count
                letters.append(
                    QueueReply.DeadLetter(
                        id: job.id,
                        attempts: job.attempts,
                        isExpired: job.attempts < job.options.attempts,
                        age: max(.zero, now - job.due),
                        payload: payload
                    )
                )
            }
            return .dead(letters)
        default: return .later
        }
    }

    package func holdings(_ tally: JobTally) -> JobHoldings {
        var holdings = exchange.requests.holdings(tally)
        holdings.isFlushed = exchange.isFlushed(tally)
        return holdings
    }
}
