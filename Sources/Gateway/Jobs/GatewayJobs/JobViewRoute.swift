// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue
import Reactor

/// `GET /queues/{name}/jobs` and `/jobs/{id}`: what those who debug a job need to see.
struct JobViewRoute: Sendable {
    private typealias Page = (jobs: [JobView], next: JobCursor?)

    private static let listed: [JobView.State] = [.waiting, .running, .delayed, .damaged]

    let client: QueueClient
    let admission: AccessControl

    func add(to router: inout Router) {
        let limit = Deadline.holder()
        router.on(.get, "/queues/{name}/jobs", for: .read, within: limit, respond: list)
        router.on(.get, "/queues/{name}/jobs/{id}", for: .read, within: limit, respond: show)
    }

    /// Only those who could lease a job may see its payload.
    private func showsContent(to request: Request) -> Bool {
        admission.permits(.send, toQueueRequest: request)
    }

    private func show(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let queue = try request.queueName()
        guard let id = request.parameters["id"].flatMap({ Job.ID(jobText: $0.utf8) }) else {
            throw .invalidRequest(field: "id", reason: "The id of a job is 32 hexadecimal digits.")
        }
        guard id.isOf(queue: queue) else { throw .noJob(in: queue, notKnown: []) }
        var census = QueueCensus(of: queue, by: client)
        let found: [JobView] = try await census.askAll(.show(id)).values.flatMap(\.jobs)
        guard let latest = found.max(by: { $1.job.supersedes($0.job) }) else {
            throw .noJob(in: queue, notKnown: census.notKnown)
        }
        // A damaged copy matters only if there is no good one.
        let content: JobContent? = found.lazy.compactMap(\.content).first
        let shown: JobView =
            found.first { $0.state != .damaged && !latest.job.supersedes($0.job) } ?? latest
        var body = JobClock().body(
            of: shown,
            content: showsContent(to: request) && shown.state != .done ? content : nil
        )
        body.cancelled = found.contains(where: \.job.history.isCancelled) ? true : nil
        body.notKnown = census.notKnown
        return Response(json: body)
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        let queue = try request.queueName()
        try request.query.allow("state", "after", "limit")
        let state = try Self.state(in: request.query)
        let limit = try request.query.jobLimit(standard: 100)
        let cursor: JobCursor? = try request.query.single("after").map(Self.cursor)
        var census = QueueCensus(of: queue, by: client)
        let (clock, showsContent) = (JobClock(), showsContent(to: request))
        let page: Page =
            state == .damaged
            ? try await Self.damaged(after: cursor, limit: limit, &census)
            : try await Self.scheduled(state, after: cursor, limit: limit, &census)
        var body = JobPageBody(queue: queue, notKnown: census.notKnown)
        body.jobs = page.jobs.map { clock.body(of: $0, content: showsContent ? $0.content : nil) }
        body.after = page.next.map { Base64.encodeForURL($0.bytes) }
        return Response(json: body)
    }

    /// Each member lists its own damaged copies by their ids, so two may list one job.
    private static func damaged(after cursor: JobCursor?, limit: Int, _ census: inout QueueCensus)
        async throws(Problem) -> Page
    {
        let replies = try await census.askAll(
            .list(.damaged, after: cursor?.position, limit: limit)
        )
        let all = Dictionary(replies.values.flatMap(\.jobs).map { ($0.job.id, $0) }) { one, _ in one
        }
        // Beyond the end of a full page, that member's copies are not known.
        let end: Job.ID? = replies.values.compactMap(\.next?.id).min()
        let known: [JobView] = all.values.filter { $0.job.id <= end ?? .max }
        let jobs: [JobView] = Array(known.sorted { $0.job.id < $1.job.id }.prefix(limit))
        let hasMore: Bool = end != nil || known.count > limit
        let last: JobPosition? = hasMore ? jobs.last?.job.position : nil
        return (jobs, last.map { JobCursor(member: "", position: $0) })
    }

    /// The pages go through the members in the order of their names.
    private static func scheduled(
        _ state: JobView.State,
        after cursor: JobCursor?,
        limit: Int,
        _ census: inout QueueCensus
    ) async throws(Problem) -> Page {
        let all: [String] = try census.members
        let members: [String] = all.filter { $0 >= cursor?.member ?? "" }
        let actions: [String: QueueRequest.Action] = all.reduce(into: [:]) { actions, member in
            let position: JobPosition? = member == cursor?.member ? cursor?.position : nil
            actions[member] =
                member >= cursor?.member ?? ""
                ? .list(state, after: position, limit: limit) : .probe(wasSilent: false)
        }
        let replies: [String: QueueReply] = await census.ask(RoundOfCalls(actions))
        let filled: [String] = members.filter {
            replies[$0].map { $0 != .jobs([], next: nil) } == true
        }
        guard let member = filled.first, case .jobs(let jobs, let next) = replies[member] else {
            return ([], nil)
        }
        // A primary that only seems gone to another member lists its jobs itself.
        let own: [JobView] = jobs.filter {
            $0.job.primary == member || replies[$0.job.primary] == nil
        }
        let following: JobCursor? =
            next.map { JobCursor(member: member, position: $0) }
            ?? filled.dropFirst().first.map { JobCursor(member: $0, position: nil) }
        return (own, following)
    }

    private static func state(in query: Query) throws(Problem) -> JobView.State {
        guard let text = try query.single("state") else { return .waiting }
        guard let state = JobView.State(rawValue: text), listed.contains(state) else {
            let reason: String =
                "state must be waiting, running, delayed or damaged; GET /queues/{name}/dead lists "
                + "the dead letters."
            throw .invalidRequest(field: "state", reason: reason)
        }
        return state
    }

    private static func cursor(_ text: String) throws(Problem) -> JobCursor {
        guard let cursor = Base64.decodeLoosely(text).flatMap(JobCursor.init) else {
            throw .invalidRequest(
                field: "after",
                reason: "after must be the after of the last page."
            )
        }
        return cursor
    }
}

/// Turns the times of a reply, which count from now, into times of day.
struct JobClock {
    private let now: Int64 = UnixTime.now.milliseconds

    func text(_ time: Instant) -> String {
        Timestamp.rfc3339(unixMilliseconds: now + time.nanoseconds / 1_000_000)
    }

    func failures(in history: JobHistory) -> [JobFailureBody] {
        history.failures.map { failure in
            let error: String? = failure.error.isEmpty ? nil : failure.error
            return JobFailureBody(
                attempt: failure.attempt,
                at: text(failure.time),
                worker: failure.worker,
                error: error
            )
        }
    }

    func body(of view: JobView, content: JobContent?) -> JobBody {
        func seconds(since time: Instant) -> Int {
            max(0, Int((Instant.origin - time).components.seconds))
        }
        let job: Job = view.job
        var body = JobBody(
            id: job.id.jobText,
            state: view.state.rawValue,
            attempt: job.attempt,
            attempts: job.options.attemptLimit
        )
        body.addedAt = job.history.added.map(text)
        body.ageSeconds = job.history.added.map(seconds)
        body.worker = job.history.worker
        body.failures = failures(in: job.history)
        if view.state == .waiting || view.state == .delayed { body.dueAt = job.turn.map(text) }
        if view.state == .running {
            body.runningSeconds = job.history.since.map(seconds)
            body.leaseEndsAt = job.turn.map(text)
        }
        body.bytes = view.content?.payload.count
        if let content { body.show(payload: content.payload, attributes: content.shownAttributes) }
        return body
    }
}

extension JobContent {
    var shownAttributes: [String: String]? { encodedAttributes.isEmpty ? nil : attributes }
}

extension QueueReply {
    fileprivate var jobs: [JobView] { if case .jobs(let jobs, _) = self { jobs } else { [] } }
    fileprivate var next: JobPosition? { if case .jobs(_, let next) = self { next } else { nil } }
}
