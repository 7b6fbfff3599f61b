// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// What the clients of a simulated cluster have asked, and what they have been told.
///
/// Each job has a payload of its own, which shows whether a sender was told the truth.
struct ClientLedger {
    struct Result: Equatable {
        let ticket: Requester.Ticket
        let value: ClientResult
        /// The member whose reply has ended the request, and when it was sent; -1 without one.
        let member: Int
        let sent: Instant
        let time: Instant
    }

    /// What has ended since the reader has last emptied this.
    var results: [Result] = []
    private(set) var history: [Result] = []
    /// The jobs that any call has carried.
    private(set) var sent: Set<Job.ID> = []
    /// A sentence for each broken promise.
    private(set) var violations: Set<String> = []
    private var open: [Requester.Ticket: (node: Int, jobs: [NewJob])] = [:]
    private var lastTicket: Requester.Ticket = 0
    /// The id under which a sender or a worker has seen each payload; `nil` before that.
    private var ids: [[UInt8]: Job.ID?] = [:]
    private var payloads: [Job.ID: [UInt8]] = [:]
    /// The payloads whose sender was told that a repetition is safe.
    private var denied: Set<[UInt8]> = []

    /// - `id`: only for a job with an idempotency key.
    mutating func job(_ choices: JobChoices = JobChoices(), id: Job.ID = 0) -> NewJob {
        let payload = Array("job \(ids.count)".utf8)
        ids[payload] = .some(nil)
        return NewJob(id: id, choices, JobContent(payload))
    }

    mutating func begin(adding jobs: [NewJob] = [], at node: Int) -> Requester.Ticket {
        lastTicket += 1
        open[lastTicket] = (node, jobs)
        return lastTicket
    }

    func tickets(at node: Int) -> [Requester.Ticket] {
        open.filter { $1.node == node }.keys.sorted()
    }

    mutating func note(sent jobs: [NewJob]) { sent.formUnion(jobs.map(\.id)) }

    /// Returns false if the client has gone.
    @discardableResult
    mutating func end(_ result: Result) -> Bool {
        guard let jobs = open.removeValue(forKey: result.ticket)?.jobs else { return false }
        results.append(result)
        history.append(result)
        switch result.value {
        case .added(let given, _, _):
            if given.count != jobs.count { violations.insert("a sender got too few or many ids") }
            for (id, job) in zip(given, jobs) { see(job.content.payload, as: id) }
        case .leased(let leased): for job in leased { see(job.content.payload, as: job.token.job) }
        case .failed(.copyMissing), .failed(.unavailable(_, isSafe: false)),
            .failed(.stopping(isSafe: false)):
            break
        default: for job in jobs where !job.id.hasKey { deny(job.content.payload) }
        }
        return true
    }

    private mutating func deny(_ payload: [UInt8]) {
        denied.insert(payload)
        if ids[payload] != .some(nil) { violations.insert("a job ran that was not accepted") }
    }

    private mutating func see(_ payload: [UInt8], as id: Job.ID) {
        guard let known = ids[payload], known ?? id == id, payloads[id] ?? payload == payload else {
            violations.insert("a worker got a wrong payload, or a sender a wrong id")
            return
        }
        ids[payload] = id
        payloads[id] = payload
        if denied.contains(payload) { deny(payload) }
    }
}
