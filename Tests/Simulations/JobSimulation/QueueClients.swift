// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// The senders, workers and operator of a simulated cluster, and what they have been told.
///
/// The requests of one second go through one random node, and so share calls.
struct QueueClients {
    /// The jobs that a worker has.
    private struct Work {
        let tokens: [LeaseToken]
        let queue: String
        let end: Instant
        let fails: Bool
        /// Whether a request about it is on its way.
        var isAsking: Bool = false
    }

    /// Why a request was made.
    private enum Purpose {
        case add
        case lease(from: String, at: Int)
        case extend([LeaseToken])
        case end([LeaseToken])
        case operate
    }

    private static let queues: [String] = ["mail", "orders"]
    private static let leaseTime: Duration = .seconds(30)

    /// The jobs whose sender was told that they are stored.
    private(set) var added: Set<Job.ID> = []
    /// Those whose sender was told of two copies.
    private(set) var confirmed: Set<Job.ID> = []
    /// Those that a worker has completed, or that the operator has given up.
    private(set) var finished: Set<Job.ID> = []
    /// Leases of a job that another worker had, or that a worker has completed.
    private(set) var duplicates: Int = 0
    /// The dead letters that said that they had no good copy.
    private(set) var lost: Set<Job.ID> = []
    /// About the jobs that workers have at once.
    var workers: Int = 3
    var isSending: Bool = true

    private(set) var completed: Set<Job.ID> = []
    private var working: [Work] = []
    private var purposes: [Requester.Ticket: Purpose] = [:]
    private var entrance: Int = 0

    var isIdle: Bool { working.isEmpty && purposes.isEmpty }

    /// Does what the clients do in one second.
    mutating func act(in cluster: inout QueueCluster) {
        for result in exchange(&cluster.clients.results, with: []) { take(result, in: &cluster) }
        let serving: [Int] = cluster.serving
        guard !serving.isEmpty else { return }
        entrance = serving[cluster.chance.index(below: serving.count)]
        let queue = Self.queues[cluster.chance.index(below: Self.queues.count)]
        if isSending, cluster.chance.index(below: 10) == 0 {
            // One sender in four has an idempotency key, or all that come together.
            let hasKeys: Bool = cluster.chance.index(below: 4) == 0
            for _ in 0..<[1, 1, 3][cluster.chance.index(below: 3)] {
                add(to: queue, hasKey: hasKeys, in: &cluster)
            }
        }
        for index in working.indices where !working[index].isAsking {
            proceed(with: index, in: &cluster)
        }
        poll(queue, in: &cluster)
        if cluster.chance.index(below: 10) == 0 { operate(on: queue, in: &cluster) }
    }

    private mutating func ask(
        _ request: ClientRequest,
        in queue: String,
        for purpose: Purpose,
        in cluster: inout QueueCluster
    ) {
        purposes[cluster.ask(request, in: queue, at: entrance)] = purpose
    }

    private mutating func add(to queue: String, hasKey: Bool, in cluster: inout QueueCluster) {
        let key: Job.ID = 1 << 127 | Job.ID(cluster.chance.next()) << 62
        var choices = JobChoices()
        choices.attemptLimit = 2
        choices.delay = .seconds(cluster.chance.index(below: 4) == 0 ? 100 : 0)
        if cluster.chance.index(below: 10) == 0 { choices.ttl = .seconds(20) }
        let count: Int =
            cluster.chance.index(below: 2) == 0 ? 1 : 2 + cluster.chance.index(below: 5)
        let jobs: [NewJob] = JobSeries(key, count: count).ids.map {
            cluster.clients.job(choices, id: hasKey ? $0 : 0)
        }
        ask(.add(jobs, minCopies: 1), in: queue, for: .add, in: &cluster)
    }

    /// Lets the idle workers ask, if none of them waits at the queue; some go away while they wait.
    private mutating func poll(_ queue: String, in cluster: inout QueueCluster) {
        var isPolled: Bool = false
        for case (let ticket, .lease(queue, let node)) in purposes.sorted(by: { $0.key < $1.key }) {
            isPolled = true
            if cluster.chance.index(below: 8) == 0 {
                cluster.withdraw(ticket, in: queue, at: node)
            }
        }
        guard working.count < workers, !isPolled else { return }
        let limit: Int = min(3, workers - working.count) + cluster.chance.index(below: 2)
        for own in limit > 2 ? [limit - 2, 1, 1] : [limit] {
            let wait: Duration = .seconds([0, 1, 5][cluster.chance.index(below: 3)])
            let demand = JobDemand(
                limit: own,
                duration: Self.leaseTime,
                wait: wait,
                worker: "w\(own)"
            )
            ask(.lease(demand), in: queue, for: .lease(from: queue, at: entrance), in: &cluster)
        }
    }

    /// Extends, releases or acknowledges jobs.
    private mutating func proceed(with index: Int, in cluster: inout QueueCluster) {
        let work: Work = working[index]
        let tokens: [LeaseToken] = work.tokens
        if work.end > cluster.now {
            guard cluster.chance.index(below: 3) == 0 else { return }
            ask(
                .change(.extend(tokens, by: Self.leaseTime, worker: "w")),
                in: work.queue,
                for: .extend(tokens),
                in: &cluster
            )
        } else if work.fails {
            let action = QueueRequest.Action.release(
                tokens,
                delay: nil,
                FailureReport(error: "no")
            )
            ask(.change(action), in: work.queue, for: .end(tokens), in: &cluster)
        } else {
            finished.formUnion(tokens.map(\.job))
            completed.formUnion(tokens.map(\.job))
            ask(.change(.acknowledge(tokens)), in: work.queue, for: .end(tokens), in: &cluster)
        }
        working[index].isAsking = true
    }

    /// Retries or discards dead letters.
    private mutating func operate(on queue: String, in cluster: inout QueueCluster) {
        let index: Int = cluster.serving[cluster.chance.index(below: cluster.serving.count)]
        let letters: [JobRecord] = cluster.nodes[index].disk.deadLetters(
            in: queue,
            after: nil,
            limit: 4
        )
        let dead: [Job.ID] = letters.flatMap(\.ids.ids)
        guard let primary = letters.first.flatMap({ cluster.index(of: $0.job.primary) }) else {
            return
        }
        lost.formUnion(letters.filter(\.job.isLost).map(\.job.id))
        let isDiscarded: Bool = cluster.chance.index(below: 3) == 0
        if isDiscarded { finished.formUnion(dead) }
        let request = QueueRequest(.endDead(dead, isDiscarded: isDiscarded), in: queue)
        purposes[cluster.call(primary, request, from: entrance, within: QueueBudget.round)] =
            .operate
    }

    private mutating func take(_ result: ClientLedger.Result, in cluster: inout QueueCluster) {
        switch (purposes.removeValue(forKey: result.ticket), result.value) {
        case (.add, .added(let ids, let copies, _)):
            added.formUnion(ids)
            if copies == 2 { confirmed.formUnion(ids) }
        case (.lease(let queue, _), .leased(let jobs)):
            let areTogether: Bool = !jobs.isEmpty && cluster.chance.index(below: 2) == 0
            for part in areTogether ? [jobs] : jobs.map({ [$0] }) {
                begin(part, of: queue, in: &cluster)
            }
        case (.end(let tokens), .changed): working.removeAll { $0.tokens == tokens && $0.isAsking }
        case (.end(let tokens), _), (.extend(let tokens), _):
            for index in working.indices where working[index].tokens == tokens {
                working[index].isAsking = false
            }
        default: break
        }
    }

    private mutating func begin(
        _ jobs: [JobRequests.Leased],
        of queue: String,
        in cluster: inout QueueCluster
    ) {
        let running: [Job.ID] = working.filter { !$0.fails }.flatMap(\.tokens).map(\.job)
        for job in jobs {
            let id: Job.ID = job.token.job
            if completed.contains(id) || running.contains(id) { duplicates += 1 }
        }
        let time = cluster.chance.part(of: .seconds(cluster.chance.index(below: 5) == 0 ? 60 : 4))
        let fails = cluster.chance.index(below: 4) == 0
        working.append(
            Work(tokens: jobs.map(\.token), queue: queue, end: cluster.now + time, fails: fails)
        )
    }
}
