// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue
import Reactor

/// What workers do: `POST /queues/{name}/lease`, `/ack`, `/extend` and `/release`.
struct LeaseRoute: Sendable {
    private static let workerBytes: Int = 128

    let client: QueueClient
    let admission: AccessControl

    func add(to router: inout Router) {
        router.on(.post, "/queues/{name}/lease", for: .send, handle: lease)
        router.on(.post, "/queues/{name}/ack", for: .send, handle: Self.changing(by: acknowledge))
        router.on(.post, "/queues/{name}/extend", for: .send, handle: Self.changing(by: extend))
        router.on(.post, "/queues/{name}/release", for: .send, handle: Self.changing(by: release))
    }

    private static func changing(
        by respond: @escaping @Sendable (Request) async throws(Problem) -> Response
    ) -> @Sendable (Request) -> Handling {
        let deadline = Deadline.holder(after: QueueBudget.search)
        return { request in
            // Each token of some 50 bytes stands for a job.
            .shortTask(deadline, bytes: 5 * request.body.count) { () async throws(Problem) in
                try await respond(request)
            }
        }
    }

    private func lease(_ request: Request) throws(Problem) -> Handling {
        let queue = try queue(of: request)
        let query = request.query
        try query.allow("limit", "wait", "lease", "worker")
        try request.requireNoMembers(of: "a lease")
        let wanted = JobDemand(
            limit: try query.jobLimit(standard: 1),
            duration: try Self.duration(in: query),
            wait: try query.wait() ?? .seconds(30),
            worker: try worker(in: query)
        )
        let deadline = Deadline.holder(after: wanted.wait, cancelsWork: true)
        return .shortTask(deadline, bytes: 0) { () async throws(Problem) in
            let jobs: [JobRequests.Leased] = try await client.lease(wanted, from: queue)
            var response: Response = await ShortWork.run(bytes: QueueReply.leased(jobs).size) {
                Self.response(with: jobs, of: queue, for: wanted.duration)
            }
            guard !jobs.isEmpty else { return response }
            let tokens: [LeaseToken] = jobs.map(\.token)
            response.whenLost = { [client] in client.giveBack(tokens, to: queue) }
            return response
        }
    }

    /// Writes a `LeasedJobsBody`.
    private static func response(
        with jobs: [JobRequests.Leased],
        of queue: String,
        for wanted: Duration?
    ) -> Response {
        let now: Int64 = UnixTime.now.milliseconds
        var json = JSONWriter(capacity: jobs.reduce(128) { $0 + 256 + 4 * $1.content.size })
        json.openObject()
        json.member("queue", queue)
        if let first = jobs.first {
            let lease: Duration = first.duration ?? wanted ?? QueueOption.lease.standard
            json.member("leaseSeconds", lease / .seconds(1))
        }
        json.key("jobs")
        json.openArray()
        for job in jobs {
            json.openObject()
            json.member("id", job.token.job.jobText)
            json.member("token", job.token.text)
            json.member("attempt", job.attempt)
            json.member("attempts", job.attemptLimit)
            if let age = job.age {
                json.member(
                    "addedAt",
                    Timestamp.rfc3339(unixMilliseconds: now - Int64(age / .milliseconds(1)))
                )
            }
            json.members(ofPayload: job.content.payload)
            if !job.content.encodedAttributes.isEmpty {
                json.member(attributes: job.content.attributes)
            }
            json.closeObject()
        }
        json.closeArray()
        json.closeObject()
        return Response(json: json)
    }

    private func acknowledge(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        // In the order of their jobs, the tokens of one lease finish one row instead of many.
        let (tokens, expired) = try await change(request) { tokens, _ in
            .acknowledge(tokens.sorted { $0.job < $1.job })
        }
        return Response(json: TokensResultBody(done: tokens, expired: expired))
    }

    private func extend(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("lease", "worker")
        let duration = try Self.duration(in: request.query)
        let worker = try worker(in: request.query)
        return try Self.response(
            await change(request) { tokens, _ in .extend(tokens, by: duration, worker: worker) }
        )
    }

    private func release(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("delay", "begun")
        guard try request.query.flag("begun") ?? true else {
            try request.query.allow("begun")
            return try Self.response(await change(request) { tokens, _ in .giveBack(tokens) })
        }
        let delay = try request.query.single("delay").map(QueueOption.delay.read)
        return try Self.response(
            await change(request, hasReport: true) { .release($0, delay: delay, $1) }
        )
    }

    private static func response(_ result: (tokens: Int, expired: [String])) throws(Problem)
        -> Response
    {
        let done = result.tokens - result.expired.count
        guard done > 0 || result.tokens == 0 else { throw .leaseExpired }
        return Response(json: TokensResultBody(done: done, expired: result.expired))
    }

    private func change(
        _ request: Request,
        hasReport: Bool = false,
        by action: ([LeaseToken], FailureReport) -> QueueRequest.Action
    ) async throws(Problem) -> (tokens: Int, expired: [String]) {
        let queue = try queue(of: request)
        let (tokens, report) = try Self.body(of: request, in: queue, hasReport: hasReport)
        let expired = try await client.change(action(tokens, report), in: queue)
        return (tokens.count, expired.map(\.text))
    }

    // MARK: Reading

    /// Working shows payloads, so it needs `read` too.
    private func queue(of request: Request) throws(Problem) -> String {
        if let refusal = admission.refusal(of: .read, toQueueRequest: request) { throw refusal }
        return try request.queueName()
    }

    private static func body(of request: Request, in queue: String, hasReport: Bool) throws(Problem)
        -> ([LeaseToken], FailureReport)
    {
        try request.requireJSON()
        var reader = try JSONBodyReader(request.body)
        var tokens: [LeaseToken]?
        var error: String = ""
        var retries: Bool = true
        while let name = try reader.nextName(optional: hasReport ? ["error", "retry"] : []) {
            switch name {
            case "tokens":
                tokens = try reader.items(name, of: queue) { text in
                    LeaseToken(text: text).flatMap { $0.job.isOf(queue: queue) ? $0 : nil }
                }
            case "error" where hasReport: error = try reader.string(name)
            case "retry" where hasReport: retries = try reader.bool(name)
            default:
                throw .unknownField(
                    name,
                    known: ["tokens"] + (hasReport ? ["error", "retry"] : [])
                )
            }
        }
        guard let tokens else {
            let reason = "The field tokens is missing; write {\"tokens\":[\"TOKEN\"]}."
            throw .invalidRequest(field: "tokens", reason: reason)
        }
        return (tokens, FailureReport(error: error, isFinal: !retries))
    }

    private static func duration(in query: Query) throws(Problem) -> Duration? {
        try query.single("lease").map(QueueOption.lease.read)
    }

    private func worker(in query: Query) throws(Problem) -> String {
        guard let name = try query.single("worker") else { return client.access.roster.localName }
        guard (1...Self.workerBytes).contains(name.utf8.count) else {
            let reason = "worker must be a name of 1 to \(Self.workerBytes) bytes."
            throw .invalidRequest(field: "worker", reason: reason)
        }
        return name
    }
}
