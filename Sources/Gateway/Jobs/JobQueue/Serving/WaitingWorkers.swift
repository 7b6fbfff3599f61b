// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI

/// The workers that a holder knows: those that wait for a job, and those that have one.
struct WaitingWorkers: Sendable {
    struct Wait: Sendable {
        let ticket: Holder.Ticket
        let demands: [JobDemand]
        let start: Instant
        let end: Instant

        /// The demands whose wait is not over, by their places; at the end, the last ones.
        func open(at now: Instant) -> [(offset: Int, element: JobDemand)] {
            demands.enumerated().filter { start + $1.wait >= min(now, end) }
        }
    }

    private struct QueueWaits: Sendable {
        /// In the order of their arrival.
        var waits: [Wait] = []
        /// When a job may become due, or a wait ends.
        var wake: Instant = .origin
    }

    /// Until when a worker counts.
    private struct Presence: Sendable {
        /// By its last request.
        let heard: Instant
        /// By its last lease, which may have ended earlier.
        let leased: Instant
    }

    /// Requests that wait, and as many workers that are remembered.
    private static let limit: Int = 20_000
    /// How long a worker counts after its request or its lease has ended.
    private static let memory: Duration = .seconds(5)
    /// Bytes that one transaction leases from a queue.
    private static let leaseBytes: Int = 8 << 20
    /// Jobs that one transaction may look at in vain for a queue, such as damaged ones.
    private static let searchLimit: Int = 1_000

    private var byQueue: [String: QueueWaits] = [:]
    private var queueOfTicket: [Holder.Ticket: String] = [:]
    /// The workers of each queue.
    private var present: [String: [String: Presence]] = [:]
    private var presentCount: Int = 0
    private var nextPruning: Instant = .origin
    /// The queues to look at in the next transaction.
    private var woken: Set<String> = []
    var progress = QueueProgress()
    /// No queue wakes earlier.
    private(set) var nextDeadline: Instant?

    var isEmpty: Bool { byQueue.isEmpty }

    /// Returns false if too many requests wait.
    mutating func add(_ wait: Wait, to queue: String) -> Bool {
        guard queueOfTicket.count < Self.limit else { return false }
        byQueue[queue, default: QueueWaits()].waits.append(wait)
        queueOfTicket[wait.ticket] = queue
        woken.insert(queue)
        return true
    }

    mutating func cancel(_ ticket: Holder.Ticket) {
        guard let queue = queueOfTicket.removeValue(forKey: ticket) else { return }
        byQueue[queue]?.waits.removeAll { $0.ticket == ticket }
        if byQueue[queue]?.waits.isEmpty == true { byQueue[queue] = nil }
    }

    /// Has every queue looked at again, because jobs may be free that have not changed.
    mutating func wakeAll() { woken.formUnion(byQueue.keys) }

    mutating func wake(_ queues: Set<String>, at now: Instant) {
        for queue in queues where byQueue[queue] != nil {
            woken.insert(queue)
            nextDeadline = now
        }
    }

    /// Ends the waits at these queues, and returns their tickets.
    mutating func dismiss(where isDismissed: (String) -> Bool) -> [Holder.Ticket] {
        let queues = byQueue.keys.filter(isDismissed).sorted()
        let tickets = queues.flatMap { byQueue.removeValue(forKey: $0)?.waits.map(\.ticket) ?? [] }
        for ticket in tickets { queueOfTicket[ticket] = nil }
        return tickets
    }

    // MARK: Leasing

    /// Gives due jobs to the workers that have waited longest, and ends the waits that are over.
    mutating func serve<Table: JobTable>(
        by source: inout JobReplication,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [Holder.Output] {
        var queues = exchange(&woken, with: [])
        queues.formUnion(exchange(&table.tally.changedQueues, with: []))
        if let nextDeadline, nextDeadline <= now {
            queues.formUnion(byQueue.lazy.filter { $0.value.wake <= now }.map(\.key))
            self.nextDeadline = byQueue.values.lazy.map(\.wake).filter { $0 > now }.min()
        }
        var outputs: [Holder.Output] = []
        for queue in queues.sorted() {
            guard var waiting = byQueue.removeValue(forKey: queue) else { continue }
            for (wait, reply) in try serve(&waiting, of: queue, by: &source, in: &table, at: now) {
                queueOfTicket[wait.ticket] = nil
                let jobs: [JobRequests.Leased] =
                    if case .leased(let jobs) = reply { jobs } else { [] }
                for (_, demand) in wait.open(at: now) {
                    note(demand.worker, of: queue, busyFor: .zero, at: now)
                }
                for (index, job) in jobs.enumerated()
                where index == 0 || jobs[index - 1].demand != job.demand {
                    let worker: String = wait.demands[job.demand].worker
                    note(worker, of: queue, busyFor: job.duration ?? .zero, at: now)
                }
                if !jobs.isEmpty { progress.move(queue, at: now) }
                outputs.append(.reply(reply, to: wait.ticket))
            }
            guard !waiting.waits.isEmpty else { continue }
            byQueue[queue] = waiting
            nextDeadline = min(nextDeadline ?? waiting.wake, waiting.wake)
        }
        if byQueue.isEmpty { nextDeadline = nil }
        return outputs
    }

    private mutating func serve<Table: JobTable>(
        _ waiting: inout QueueWaits,
        of queue: String,
        by source: inout JobReplication,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [(Wait, QueueReply)] {
        var served: [(Wait, QueueReply)] = []
        let known = source.knowledge(of: JobSyncCall.Question(queue: queue), table.tally, at: now)
        let settings: QueueSettings? = known?.settings?.values
        var prospect = JobRequests.Prospect(isHeld: known == nil)
        if known != nil, settings?.isPaused != true {
            let lease: Duration = settings?.lease ?? QueueOption.lease.standard
            let (leases, hasMore) = try Self.lease(
                to: waiting.waits,
                of: queue,
                for: lease,
                by: source.requests,
                in: &table,
                at: now
            )
            served = zip(waiting.waits, leases).map { ($0, .leased($1)) }
            waiting.waits.removeFirst(served.count)
            waiting.wake = now
            guard !hasMore, !waiting.waits.isEmpty else { return served }
            prospect = try source.requests.prospect(in: queue, &table, at: now)
            source.callSoon(prospect.unasked)
        }
        // "No jobs" would be untrue. A worker that has passed over the first holder asks it again.
        let delay: Duration = prospect.isHeld ? QueueBudget.heldLease : .zero
        let isReferred =
            prospect.isElsewhere && source.members.servers(of: queue).first != source.name
        served += waiting.waits.filter { $0.end + delay <= now }
            .map { ($0, isReferred || prospect.isHeld ? .later : .leased([])) }
        waiting.waits.removeAll { $0.end + delay <= now }
        if prospect.isHeld { woken.insert(queue) }
        let times: [Instant?] = [
            waiting.waits.lazy.map { $0.end + delay }.min(), prospect.nextDue,
            source.members.nextChange(after: now),
            prospect.isElsewhere ? now + QueueBudget.probePause : nil,
        ]
        waiting.wake = times.compactMap(\.self).min() ?? now
        return served
    }

    /// Returns the jobs of the first waits, and whether the next transaction may find more.
    private static func lease<Table: JobTable>(
        to waits: [Wait],
        of queue: String,
        for duration: Duration,
        by requests: JobRequests,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> (leases: [[JobRequests.Leased]], hasMore: Bool) {
        var leases: [[JobRequests.Leased]] = []
        var bytes = 0
        var searched = 0
        var hasMore = true
        while hasMore, leases.count < waits.count, bytes < leaseBytes, searched < searchLimit {
            let wait = waits[leases.count]
            var jobs: [JobRequests.Leased] = []
            var room: Int = JobRequests.leaseBytes
            for (place, demand) in wait.open(at: now) where hasMore && room > 0 {
                let own: [JobRequests.Leased] = try requests.lease(
                    from: queue,
                    limit: demand.limit,
                    for: demand.duration ?? duration,
                    to: demand.worker,
                    upTo: room,
                    in: &table,
                    at: now
                )
                hasMore = table.tally.changedQueues.remove(queue) != nil
                if own.isEmpty { searched += max(1, demand.limit) }
                for var job in own {
                    job.demand = place
                    room -= job.content.size
                    jobs.append(job)
                }
            }
            bytes += JobRequests.leaseBytes - room + jobs.count * JobTally.bytesOfJob
            if !jobs.isEmpty { leases.append(jobs) }
        }
        return (leases, hasMore)
    }

    // MARK: Counting

    /// Counts a worker until its latest lease ends, at most.
    mutating func note(_ worker: String, of queue: String, busyFor time: Duration, at now: Instant)
    {
        if nextPruning <= now { prune(at: now) }
        let isNew = present[queue]?[worker] == nil
        guard !isNew || presentCount < Self.limit else { return }
        presentCount += isNew ? 1 : 0
        present[queue, default: [:]][worker] =
            Presence(heard: now + Self.memory, leased: now + time + Self.memory)
    }

    private mutating func prune(at now: Instant) {
        present = present.mapValues { $0.filter { $0.value.leased > now } }
            .filter { !$0.value.isEmpty }
        presentCount = present.values.reduce(0) { $0 + $1.count }
        nextPruning = now + Self.memory
    }

    /// The queues that may have workers.
    var queues: Set<String> { Set(byQueue.keys).union(present.keys) }

    /// Counts no more silent workers than jobs run, since an acknowledgement names no worker.
    func count(of queue: String, running: Int, at now: Instant) -> Int {
        let known: [String: Presence] = present[queue] ?? [:]
        let waiting = byQueue[queue]?.waits.flatMap { $0.open(at: now).map(\.element.worker) } ?? []
        let heard = Set<String>(known.filter { $0.value.heard > now }.keys).union(waiting)
        let silent: Int = known.count { $0.value.leased > now && !heard.contains($0.key) }
        // A worker needs a moment between the end of a job and its next request.
        let isBetweenJobs: Bool = progress.hasMoved(queue, since: now - Self.memory)
        return heard.count + (isBetweenJobs ? silent : min(silent, running))
    }
}
