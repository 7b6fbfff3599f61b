// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// The senders, workers and operator of a simulated cluster, and what they have been told.
///
/// Each request goes through a random node, to the first holder in that node's view.
struct QueueClients {
    /// A job that a worker has.
    private struct Work {
        let token: LeaseToken
        let queue: String
        let end: Instant
        let fails: Bool
    }

    private static let queues: [String] = ["mail", "orders"]
    private static let leaseTime: Duration = .seconds(15)

    /// The jobs that a node has stored.
    private(set) var added: Set<Job.ID> = []
    /// Those whose sender was told of two copies.
    private(set) var confirmed: Set<Job.ID> = []
    /// Those that a worker has completed, or that the operator has discarded.
    private(set) var finished: Set<Job.ID> = []
    /// Leases of a job that another worker had, or that was finished.
    private(set) var duplicates: Int = 0
    private(set) var wrongPayloads: Int = 0
    /// The jobs that workers may have at once.
    var workers: Int = 3
    var isSending: Bool = true

    /// The node that has stored each job whose sender still waits for the second copy.
    private var unconfirmed: [Job.ID: (node: Int, run: UInt64)] = [:]
    private var working: [Work] = []

    var isIdle: Bool { working.isEmpty }

    /// Does what the clients do in one second.
    mutating func act(in cluster: inout QueueCluster) {
        for (node, id) in exchange(&cluster.copied, with: []) {
            guard let sender = unconfirmed[id], sender == (node, cluster.nodes[node].run) else {
                continue
            }
            unconfirmed[id] = nil
            confirmed.insert(id)
        }
        let queue = Self.queues[cluster.chance.index(below: Self.queues.count)]
        if isSending, cluster.chance.index(below: 4) == 0 { add(to: queue, in: &cluster) }
        for work in exchange(&working, with: []) where !proceed(with: work, in: &cluster) {
            working.append(work)
        }
        if working.count < workers { lease(from: queue, in: &cluster) }
        if cluster.chance.index(below: 10) == 0 { endDeadLetter(of: queue, in: &cluster) }
    }

    private static func payload(of id: Job.ID) -> [UInt8] { Array("\(id)".utf8) }

    private func holder(of queue: String, in cluster: inout QueueCluster) -> Int? {
        let serving = cluster.serving
        guard !serving.isEmpty else { return nil }
        let entrance = serving[cluster.chance.index(below: serving.count)]
        let first = cluster.nodes[entrance].exchange?.members.holders(of: queue).first
        return first.flatMap(cluster.index).flatMap { cluster.reaches(entrance, $0) ? $0 : nil }
    }

    private mutating func add(to queue: String, in cluster: inout QueueCluster) {
        guard let node = holder(of: queue, in: &cluster) else { return }
        let id = Job.ID(cluster.chance.next())
        var options = JobOptions()
        options.attempts = 2
        options.delay = .seconds(cluster.chance.index(below: 4) == 0 ? 100 : 0)
        if cluster.chance.index(below: 10) == 0 { options.ttl = .seconds(20) }
        let isStored = cluster.perform(at: node) {
            $0.add(Self.payload(of: id), as: id, to: queue, options, in: &$1, at: $2)
        }
        guard isStored == true else { return }
        added.insert(id)
        unconfirmed[id] = (node, cluster.nodes[node].run)
    }

    private mutating func lease(from queue: String, in cluster: inout QueueCluster) {
        guard let node = holder(of: queue, in: &cluster) else { return }
        let limit = workers - working.count
        let leased = cluster.perform(at: node) {
            $0.lease(from: queue, limit: limit, for: Self.leaseTime, in: &$1, at: $2)
        }
        for job in leased ?? [] {
            let id = job.token.job
            if finished.contains(id) || working.contains(where: { $0.token.job == id && !$0.fails })
            {
                duplicates += 1
            }
            if job.payload != Self.payload(of: id) { wrongPayloads += 1 }
            let time = cluster.chance.part(
                of: .seconds(cluster.chance.index(below: 5) == 0 ? 40 : 4)
            )
            let fails = cluster.chance.index(below: 4) == 0
            working.append(
                Work(token: job.token, queue: queue, end: cluster.now + time, fails: fails)
            )
        }
    }

    /// Extends, releases or acknowledges a job; returns whether the worker is rid of it.
    private mutating func proceed(with work: Work, in cluster: inout QueueCluster) -> Bool {
        guard let node = holder(of: work.queue, in: &cluster) else { return false }
        let token = work.token
        guard work.end <= cluster.now else {
            guard cluster.chance.index(below: 3) > 0 else { return false }
            _ = ask(node, in: &cluster) { $0.extend(token, by: Self.leaseTime, in: &$1, at: $2) }
            return false
        }
        guard !work.fails else {
            let outcome = ask(node, in: &cluster) { $0.release(token, delay: nil, in: &$1, at: $2) }
            // A lease ends by itself, too.
            return outcome != nil || cluster.now - work.end > Self.leaseTime
        }
        finished.insert(token.job)
        return cluster.perform(at: node) { $0.acknowledge(token, in: work.queue, &$1, at: $2) }
            != nil
    }

    private mutating func endDeadLetter(of queue: String, in cluster: inout QueueCluster) {
        guard let node = holder(of: queue, in: &cluster) else { return }
        let dead = cluster.nodes[node].disk.all.filter { $0.value.job.state == .dead }
        guard let id = dead.filter({ $0.value.endedAt == nil }).keys.min() else { return }
        let isDiscarded = cluster.chance.index(below: 3) == 0
        let outcome = ask(node, in: &cluster) {
            $0.endDeadLetter(id, isDiscarded: isDiscarded, in: &$1, at: $2)
        }
        if isDiscarded, outcome == .changed { finished.insert(id) }
    }

    /// Follows the answers to a job's primary; `nil` if the request must be repeated later.
    private func ask(
        _ first: Int,
        in cluster: inout QueueCluster,
        _ request: (JobRequests, inout MemoryTable, Instant) -> JobRequests.Outcome
    ) -> JobRequests.Outcome? {
        var node = first
        for _ in 0..<3 {
            let outcome = cluster.perform(at: node, request)
            guard case .ask(let name) = outcome else { return outcome == .later ? nil : outcome }
            guard let next = cluster.index(of: name), cluster.reaches(node, next) else {
                return nil
            }
            node = next
        }
        return nil
    }
}
