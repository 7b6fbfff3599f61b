// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JobQueue
import Memberlist

/// What operators do: `GET /queues`, and listing, retrying and discarding dead letters.
struct QueuesRoute: Sendable {
    /// Which dead letters a request means.
    private enum Selection {
        case ids([Job.ID])
        case all(after: Job.ID?)
    }

    /// How long one request works on all dead letters; its response says where to go on.
    private static let workTime: Duration = .seconds(10)

    let client: QueueClient
    let admission: AccessControl

    func add(to router: inout Router) {
        let limit = Deadline.holder(after: QueueBudget.round)
        let long = Deadline.holder(after: QueueBudget.round + Self.workTime)
        router.on(.get, "/queues", for: .status, within: limit, respond: list)
        router.on(.get, "/queues/{name}", for: .status, within: limit, respond: show)
        router.on(.get, "/queues/{name}/dead", for: .read, within: limit, respond: listDead)
        router.on(.post, "/queues/{name}/retry", for: .operate, within: long) {
            request async throws(Problem) in try await endDead(request, isDiscarded: false)
        }
        router.on(.post, "/queues/{name}/discard", for: .operate, within: long) {
            request async throws(Problem) in try await endDead(request, isDiscarded: true)
        }
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        var all: QueuesBody = try await client.count()
        if !showsErrors(to: request) {
            for index in all.queues.indices { all.queues[index].lastError = nil }
        }
        return Response(json: all)
    }

    private func show(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        var queue: QueueBody = try await client.count(request.queueName())
        if !showsErrors(to: request) { queue.lastError = nil }
        return Response(json: queue)
    }

    /// The error of a job may quote its payload, which not every user of the machine may see.
    private func showsErrors(to request: Request) -> Bool {
        admission.permits(.read, toQueueRequest: request)
    }

    private func listDead(_ request: Request) async throws(Problem) -> Response {
        let queue = try request.queueName()
        let query = request.query
        try query.allow("after", "limit")
        let after = try query.single("after").map(Self.cursor)
        let limit = try query.jobLimit(standard: 100)
        var census = QueueCensus(of: queue, by: client)
        let letters = try await census.deadLetters(
            after: after,
            limit: limit,
            hasPayloads: true
        )
        let clock = JobClock()
        let jobs = letters.map { letter in
            var job = DeadJobsBody.Job(
                id: letter.id.jobText,
                reason: letter.isExpired ? "ttl" : "attempts",
                attempts: letter.attempt,
                diedAt: clock.text(.origin - letter.age),
                payload: letter.content?.payload ?? []
            )
            job.givenUp = letter.history.isGivenUp && !letter.history.isLost ? true : nil
            job.damaged = letter.content == nil ? true : nil
            job.addedAt = letter.history.added.map(clock.text)
            job.attributes = letter.content?.shownAttributes
            job.failures = clock.failures(in: letter.history)
            return job
        }
        let all: QueueBody = try await census.count()
        return Response(
            json: DeadJobsBody(
                queue: queue,
                jobs: jobs,
                dead: all.dead,
                notKnown: all.notKnown ?? []
            )
        )
    }

    private func endDead(_ request: Request, isDiscarded: Bool) async throws(Problem) -> Response {
        try request.query.allow()
        let queue = try request.queueName()
        var census = QueueCensus(of: queue, by: client)
        func end(_ ids: [Job.ID]) async throws(Problem) -> [Job.ID] {
            let unknown = try await census.steer(ids) { .endDead($0, isDiscarded: isDiscarded) }
            if !unknown.isEmpty { try census.requireHolder() }
            return unknown
        }
        var body = DeadJobsResultBody(queue: queue, done: 0, unknown: [], left: 0, after: nil)
        switch try Self.selection(in: request, of: queue) {
        case .ids(let ids):
            body.unknown = try await end(ids).map(\.jobText)
            body.done = Set(ids).count - Set(body.unknown).count
        case .all(var after):
            let deadline = ContinuousClock.now + Self.workTime
            // Each letter comes once, also if it fails again at once.
            while body.after == nil,
                case let ids = try await census.deadLetters(after: after).map(\.id),
                let last = ids.last
            {
                body.done += try await ids.count - end(ids).count
                after = last
                if .now >= deadline { body.after = last.jobText }
            }
        }
        if isDiscarded { try await census.confirmEnds() }
        body.left = try await census.count().dead
        body.notKnown = census.notKnown
        return Response(json: body)
    }

    private static func selection(in request: Request, of queue: String) throws(Problem)
        -> Selection
    {
        try request.requireJSON()
        var reader = try JSONBodyReader(request.body)
        var ids: [Job.ID]?
        var isAll = false
        var after: Job.ID?
        while let name = try reader.nextName(optional: ["ids", "all", "after"]) {
            switch name {
            case "ids": ids = try reader.ids(name, of: queue)
            case "all": isAll = try reader.bool(name)
            case "after": after = try cursor(try reader.string(name))
            default: throw .unknownField(name, known: ["ids", "all", "after"])
            }
        }
        if let ids, !isAll, after == nil { return .ids(ids) }
        if ids == nil, isAll { return .all(after: after) }
        let reason = "Name the dead letters with either {\"ids\":[\"ID\"]} or {\"all\":true}."
        throw .invalidRequest(field: "ids", reason: reason)
    }

    private static func cursor(_ text: String) throws(Problem) -> Job.ID {
        guard let id = Job.ID(jobText: text.utf8) else {
            let reason = "after must be the id of a job: 32 hexadecimal digits."
            throw .invalidRequest(field: "after", reason: reason)
        }
        return id
    }
}

extension QueueCensus {
    /// The next dead letters of all members; none only at their end.
    fileprivate mutating func deadLetters(
        after first: Job.ID?,
        limit: Int = QueueRequest.jobLimit,
        hasPayloads: Bool = false
    ) async throws(Problem) -> [QueueReply.DeadLetter] {
        var after: Job.ID? = first
        while true {
            try await askAll(.listDead(after: after, limit: limit, hasPayloads: hasPayloads))
            try requireHolder()
            let page = answers.deadLetters(limit: limit)
            guard page.letters.isEmpty, let next = page.after else { return page.letters }
            after = next
        }
    }
}
