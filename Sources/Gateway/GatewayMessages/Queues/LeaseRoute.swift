// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue

/// What workers do: `POST /queues/{name}/lease`, `/ack`, `/extend` and `/release`.
struct LeaseRoute: Sendable {
    private static let workerBytes: Int = 128

    let client: QueueClient
    let admission: AccessControl

    func add(to router: inout Router) {
        let limit = Deadline.holder(after: QueueClient.timeout)
        router.on(.post, "/queues/{name}/lease", for: .send, handle: lease)
        router.on(.post, "/queues/{name}/ack", for: .send, within: limit, respond: acknowledge)
        router.on(.post, "/queues/{name}/extend", for: .send, within: limit, respond: extend)
        router.on(.post, "/queues/{name}/release", for: .send, within: limit, respond: release)
    }

    private func lease(_ request: Request) throws(Problem) -> Handling {
        let queue = try queue(of: request)
        let query = request.query
        try query.allow("limit", "wait", "lease", "worker")
        try request.requireNoMembers(of: "a lease")
        let wanted = QueueClient.Wanted(
            limit: try query.jobLimit(standard: 1),
            duration: try Self.duration(in: query),
            wait: try query.wait() ?? .seconds(30),
            worker: try worker(in: query)
        )
        return .task(.holder(after: wanted.wait, cancelsWork: true)) { () async throws(Problem) in
            Self.response(with: try await client.lease(wanted, from: queue), of: queue)
        }
    }

    /// Writes a `LeasedJobsBody`.
    private static func response(with jobs: [JobRequests.Leased], of queue: String) -> Response {
        var json = JSONWriter(capacity: jobs.reduce(128) { $0 + 192 + 3 * $1.payload.count })
        json.openObject()
        json.member("queue", queue)
        json.key("jobs")
        json.openArray()
        for job in jobs {
            json.openObject()
            json.member("id", job.token.job.jobText)
            json.member("token", job.token.text)
            json.member("attempt", job.attempt)
            json.member("attempts", job.attempts)
            json.member("bytes", job.payload.count)
            json.member("text", ifUTF8: job.payload)
            json.member("base64", inBase64: job.payload)
            json.closeObject()
        }
        json.closeArray()
        json.closeObject()
        return Response(json: json)
    }

    private func acknowledge(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let (tokens, expired) = try await change(request, by: QueueRequest.Action.acknowledge)
        return Response(json: TokensResultBody(done: tokens, expired: expired))
    }

    private func extend(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("lease", "worker")
        let duration = try Self.duration(in: request.query)
        let worker = try worker(in: request.query)
        return try Self.response(
            await change(request) { .extend($0, by: duration, worker: worker) }
        )
    }

    private func release(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("delay", "begun")
        guard try request.query.flag("begun") ?? true else {
            try request.query.allow("begun")
            return try Self.response(await change(request, by: QueueRequest.Action.giveBack))
        }
        let delay = try request.query.single("delay").map { text throws(Problem) in
            try Duration.read(
                text,
                field: "delay",
                in: .zero...JobOptions.longestDelay,
                example: "5m"
            )
        }
        return try Self.response(await change(request) { .release($0, delay: delay) })
    }

    private static func response(_ result: (tokens: Int, expired: [String])) throws(Problem)
        -> Response
    {
        let done = result.tokens - result.expired.count
        guard done > 0 || result.tokens == 0 else { throw .leaseExpired }
        return Response(json: TokensResultBody(done: done, expired: result.expired))
    }

    private func change(_ request: Request, by action: ([LeaseToken]) -> QueueRequest.Action)
        async throws(Problem) -> (tokens: Int, expired: [String])
    {
        let queue = try queue(of: request)
        let tokens = try Self.tokens(in: request, of: queue)
        return (tokens.count, try await client.change(tokens, in: queue, by: action).map(\.text))
    }

    // MARK: Reading

    /// Working shows payloads, so it needs `read` too.
    private func queue(of request: Request) throws(Problem) -> String {
        if let refusal = admission.refusal(of: .read, toQueueRequest: request) { throw refusal }
        return try request.queueName()
    }

    private static func tokens(in request: Request, of queue: String) throws(Problem)
        -> [LeaseToken]
    {
        try request.requireJSON()
        var reader = try BodyReader(request.body)
        var tokens: [LeaseToken]?
        while let name = try reader.nextName() {
            guard name == "tokens" else { throw .unknownField(name, known: ["tokens"]) }
            tokens = try reader.items(name, of: queue) { text in
                LeaseToken(text: text).flatMap { $0.job.isOf(queue: queue) ? $0 : nil }
            }
        }
        guard let tokens else {
            let reason = "The field tokens is missing; write {\"tokens\":[\"TOKEN\"]}."
            throw .invalidRequest(field: "tokens", reason: reason)
        }
        return tokens
    }

    private static func duration(in query: Query) throws(Problem) -> Duration {
        guard let text = try query.single("lease") else { return .seconds(30) }
        return try .read(text, field: "lease", in: .seconds(1) ... .seconds(43_200), example: "30s")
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
