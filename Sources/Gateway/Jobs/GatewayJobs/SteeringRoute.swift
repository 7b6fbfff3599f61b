// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JobQueue
import Reactor

/// `POST /queues/{name}/cancel`, `/run`, `/free` and `/purge`.
struct SteeringRoute: Sendable {
    let client: QueueClient
    let admission: AccessControl

    func add(to router: inout Router) {
        let limit = Deadline.holder(after: QueuePurge.workTime)
        router.on(.post, "/queues/{name}/cancel", for: .operate, within: limit) {
            request async throws(Problem) in try await steer(request) { .cancel($0) }
        }
        router.on(.post, "/queues/{name}/run", for: .operate, within: limit) {
            request async throws(Problem) in try await steer(request) { .run($0) }
        }
        router.on(.post, "/queues/{name}/free", for: .operate, within: limit) {
            request async throws(Problem) in try await steer(request) { .free($0) }
        }
        router.on(.post, "/queues/{name}/purge", for: .operate, within: limit, respond: purge)
    }

    private func steer(
        _ request: Request,
        by action: @escaping @Sendable ([Job.ID]) -> QueueRequest.Action
    ) async throws(Problem) -> Response {
        try request.query.allow()
        let queue = try request.queueName()
        let ids: [Job.ID] = try Self.ids(in: request, of: queue)
        var census = QueueCensus(of: queue, by: client)
        let unknown: [Job.ID] = try await census.steer(ids, by: action)
        if case .cancel = action([]) { try await census.confirmEnds() }
        return Response(
            json: SteeredJobsBody(
                queue: queue,
                done: Set(ids).subtracting(unknown).count,
                unknown: unknown.map(\.jobText),
                notKnown: census.notKnown
            )
        )
    }

    private func purge(_ request: Request) async throws(Problem) -> Response {
        // A token for a queue is one for its workers and senders.
        if let refusal = admission.refusal(of: .operate, to: request) { throw refusal }
        try request.query.allow()
        let queue = try request.queueName()
        var states: Set<JobView.State> = QueueClient.purgedStates
        var cutoff: Int64 = UnixTime.now.milliseconds
        if !request.body.isEmpty {
            try request.requireJSON()
            var reader = try JSONBodyReader(request.body)
            while let name = try reader.nextName(optional: ["states", "cutoff"]) {
                switch name {
                case "states": states = try Self.states(in: &reader)
                case "cutoff": cutoff = try Self.cutoff(try reader.string(name))
                default: throw .unknownField(name, known: ["states", "cutoff"])
                }
            }
        }
        return Response(json: try await client.purge(queue, of: states, by: cutoff))
    }

    private static func ids(in request: Request, of queue: String) throws(Problem) -> [Job.ID] {
        try request.requireJSON()
        var reader = try JSONBodyReader(request.body)
        var ids: [Job.ID]?
        while let name = try reader.nextName() {
            guard name == "ids" else { throw .unknownField(name, known: ["ids"]) }
            ids = try reader.ids(name, of: queue)
        }
        guard let ids else {
            throw .invalidRequest(field: "ids", reason: "Name the jobs with {\"ids\":[\"ID\"]}.")
        }
        return ids
    }

    private static func states(in reader: inout JSONBodyReader) throws(Problem)
        -> Set<JobView.State>
    {
        let texts: [String] = try reader.strings(
            "states",
            of: "an array of states",
            ifEmpty: "leave it out to purge all."
        )
        let states = Set(texts.compactMap(JobView.State.init))
        guard states.count == Set(texts).count, states.isSubset(of: QueueClient.purgedStates) else {
            let reason: String =
                "states is limited to waiting, delayed and running; /discard deletes dead letters."
            throw .invalidRequest(field: "states", reason: reason)
        }
        return states
    }

    private static func cutoff(_ text: String) throws(Problem) -> Int64 {
        let now: Int64 = UnixTime.now.milliseconds
        guard let time = Timestamp.unixMilliseconds(rfc3339: text), (0...now).contains(time) else {
            let reason: String =
                "cutoff must be a time of RFC 3339 that is not in the future, so nothing was "
                + "deleted; at this node it is \(Timestamp.rfc3339(unixMilliseconds: now))."
            throw .invalidRequest(field: "cutoff", reason: reason)
        }
        return time
    }
}
