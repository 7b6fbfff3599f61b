// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// The senders, workers and operator of a simulated cluster, and what they have been told.
///
/// Each request goes through a random node.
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
        case add([Job.ID])
        case lease(from: String)
        case extend([LeaseToken])
        case end([LeaseToken])
        case operate
    }

    private static let queues: [String] = ["mail", "orders"]
    private static let leaseTime: Duration = .seconds(30)

    /// The jobs that were sent.
    private(set) var sent: Set<Job.ID> = []
    /// Those whose sender was told that they are stored.
    private(set) var added: Set<Job.ID> = []
    /// Those whose sender was told of two copies.
    private(set) var confirmed: Set<Job.ID> = []
    /// Those that a worker has completed, or that the operator has given up.
    private(set) var finished: Set<Job.ID> = []
    /// Leases of a job that another worker had, or that a worker has completed.
    private(set) var duplicates: Int = 0
    private(set) var wrongPayloads: Int = 0
    /// About the jobs that workers have at once.
    var workers: Int = 3
    var isSending: Bool = true

    private var completed: Set<Job.ID> = []
    private var working: [Work] = []
    private var purposes: [Int: Purpose] = [:]
    private var leasing: Set<String> = []

    var isIdle: Bool { working.isEmpty && purposes.isEmpty }

    static func content(of id: Job.ID) -> JobContent { JobContent(Array("\(id)".utf8)) }

    /// Does what the clients do in one second.
    mutating func act(in cluster: inout QueueCluster) {
        for result in exchange(&cluster.errands.results, with: []) { take(result, in: &cluster) }
        guard !cluster.serving.isEmpty else { return }
        let queue = Self.queues[cluster.chance.index(below: Self.queues.count)]
        if isSending, cluster.chance.index(below: 6) == 0 { add(to: queue, in: &cluster) }
        for index in working.indices where !working[index].isAsking {
            proceed(with: index, in: &cluster)
        }
        if working.count < workers, leasing.insert(queue).inserted {
            let limit: Int = min(3, workers - working.count) + cluster.chance.index(below: 2)
            // Several workers of one node share a call.
            let demands: [JobDemand] = (limit > 2 ? [limit - 1, 1] : [limit]).map {
                JobDemand(limit: $0, duration: Self.leaseTime, wait: .zero, worker: "w\($0)")
            }
            ask(.lease(demands), in: queue, for: .lease(from: queue), in: &cluster)
        }
        if cluster.chance.index(below: 10) == 0 { operate(on: queue, in: &cluster) }
    }

    private mutating func ask(
        _ action: QueueRequest.Action,
        in queue: String,
        for purpose: Purpose,
        in cluster: inout QueueCluster
    ) {
        let serving: [Int] = cluster.serving
        let entrance: Int = serving[cluster.chance.index(below: serving.count)]
        purposes[QueueErrands.begin(QueueRequest(action, in: queue), at: entrance, in: &cluster)] =
            purpose
    }

    private mutating func add(to queue: String, in cluster: inout QueueCluster) {
        // One request in four has an idempotency key.
        let key: Job.ID = cluster.chance.index(below: 4) == 0 ? 1 << 127 : 0
        let id: Job.ID = key | Job.ID(cluster.chance.next()) << 62
        var choices = JobChoices()
        choices.attemptLimit = 2
        choices.delay = .seconds(cluster.chance.index(below: 4) == 0 ? 100 : 0)
        if cluster.chance.index(below: 10) == 0 { choices.ttl = .seconds(20) }
        let count: Int =
            cluster.chance.index(below: 2) == 0 ? 1 : 2 + cluster.chance.index(below: 5)
        let ids: [Job.ID] = JobSeries(id, count: count).ids
        sent.formUnion(ids)
        let jobs: [NewJob] = ids.map { NewJob(id: $0, choices, Self.content(of: $0)) }
        ask(.add(jobs, minCopies: 1), in: queue, for: .add(ids), in: &cluster)
    }

    /// Extends, releases or acknowledges jobs.
    private mutating func proceed(with index: Int, in cluster: inout QueueCluster) {
        let work: Work = working[index]
        let tokens: [LeaseToken] = work.tokens
        if work.end > cluster.now {
            guard cluster.chance.index(below: 3) == 0 else { return }
            ask(
                .extend(tokens, by: Self.leaseTime, worker: "w"),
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
            ask(action, in: work.queue, for: .end(tokens), in: &cluster)
        } else {
            finished.formUnion(tokens.map(\.job))
            completed.formUnion(tokens.map(\.job))
            ask(.acknowledge(tokens), in: work.queue, for: .end(tokens), in: &cluster)
        }
        working[index].isAsking = true
    }

    /// Retries or discards dead letters, or cancels a job without a good copy.
    private mutating func operate(on queue: String, in cluster: inout QueueCluster) {
        let node: QueueNode = cluster.nodes[
            cluster.serving[cluster.chance.index(below: cluster.serving.count)]
        ]
        let disk: MemoryTable = node.disk
        let dead: [Job.ID] = disk.deadLetters(in: queue, after: nil, limit: 4).flatMap(\.ids.ids)
        let damaged = disk.records(after: nil, limit: .max).first {
            $0.isDamaged && $0.job.queue == queue
        }
        if let id = damaged?.job.id, !isSending,
            cluster.nodes.allSatisfy({ $0.disk.payload(id) == nil || !$0.isRunning })
        {
            // A cancellation asks every member; this token reaches the one that has the job.
            let token = LeaseToken(job: id, lease: 0, member: node.name)
            ask(.acknowledge([token]), in: queue, for: .operate, in: &cluster)
        } else if !dead.isEmpty {
            let isDiscarded = cluster.chance.index(below: 3) == 0
            if isDiscarded { finished.formUnion(dead) }
            ask(.endDead(dead, isDiscarded: isDiscarded), in: queue, for: .operate, in: &cluster)
        }
    }

    private mutating func take(_ result: QueueErrands.Result, in cluster: inout QueueCluster) {
        switch (purposes.removeValue(forKey: result.errand), result.reply) {
        case (.add(let ids), .added(let copies, _)):
            added.formUnion(ids)
            if copies == 2 { confirmed.formUnion(ids) }
        case (.lease(let queue), let reply):
            leasing.remove(queue)
            guard case .leased(let jobs) = reply else { return }
            let areTogether: Bool = !jobs.isEmpty && cluster.chance.index(below: 2) == 0
            for part in areTogether ? [jobs] : jobs.map({ [$0] }) {
                begin(part, of: queue, in: &cluster)
            }
        case (.end(let tokens), .some): working.removeAll { $0.tokens == tokens && $0.isAsking }
        case (.end(let tokens), nil), (.extend(let tokens), _):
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
            if job.content.payload != Self.content(of: id).payload { wrongPayloads += 1 }
        }
        let time = cluster.chance.part(of: .seconds(cluster.chance.index(below: 5) == 0 ? 60 : 4))
        let fails = cluster.chance.index(below: 4) == 0
        working.append(
            Work(tokens: jobs.map(\.token), queue: queue, end: cluster.now + time, fails: fails)
        )
    }
}
