// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JobQueue

/// `POST /queues/{name}/cancel`, `/run` and `/purge`.
///
/// All members with a disk are asked, so a deleted job is gone from each copy that can be reached.
struct SteeringRoute: Sendable {
    let client: QueueClient
    let admission: AccessControl
    private var census: QueueCensus { QueueCensus(client: client) }

    func add(to router: inout Router) {
        let limit = Deadline.holder(after: QueueClient.purgeTime)
        router.on(.post, "/queues/{name}/cancel", for: .operate, within: limit) {
            request async throws(Problem) in try await steer(request, cancels: true)
        }
        router.on(.post, "/queues/{name}/run", for: .operate, within: limit) {
            request async throws(Problem) in try await steer(request, cancels: false)
        }
        router.on(.post, "/queues/{name}/purge", for: .operate, within: limit, respond: purge)
    }

    private func steer(_ request: Request, cancels: Bool) async throws(Problem) -> Response {
        try request.query.allow()
        let queue = try request.queueName()
        let ids: [Job.ID] = try Self.ids(in: request, of: queue)
        let end = ContinuousClock.now + QueueBudget.search
        var changed: Set<Job.ID> = []
        var open: [Job.ID] = ids
        while true {
            let view = try client.view()
            let action: QueueRequest.Action = cancels ? .cancel(open) : .run(open)
            let replies = await census.ask(view.present, QueueRequest(action, in: queue))
            var unsure: Set<Job.ID> = []
            for case .outcomes(let outcomes) in replies.values {
                for (id, outcome) in zip(open, outcomes) {
                    switch outcome {
                    case .changed: changed.insert(id)
                    case .outdated: break
                    case .later: unsure.insert(id)
                    case .ask(let primary): if replies[primary] == nil { unsure.insert(id) }
                    }
                }
            }
            open = open.filter { unsure.contains($0) && !changed.contains($0) }
            guard !open.isEmpty else {
                let unknown: [String] = ids.filter { !changed.contains($0) }.map(\.jobText)
                let notKnown: [String] = view.notKnown(beside: replies)
                return Response(
                    json: SteeredJobsBody(
                        queue: queue,
                        done: changed.count,
                        unknown: unknown,
                        notKnown: notKnown
                    )
                )
            }
            guard .now < end else { throw .holderUnavailable(view.notKnown(beside: replies)) }
            try? await Task.sleep(for: .milliseconds(200))
        }
    }

    private func purge(_ request: Request) async throws(Problem) -> Response {
        // A token for a queue is one for its workers and senders.
        if let refusal = admission.refusal(of: .operate, to: request) { throw refusal }
        try request.query.allow()
        let queue = try request.queueName()
        let states: Set<JobView.State> = try Self.states(in: request)
        return Response(json: try await client.purge(queue, of: states))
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

    private static func states(in request: Request) throws(Problem) -> Set<JobView.State> {
        var states = QueueClient.purgedStates
        guard !request.body.isEmpty else { return states }
        try request.requireJSON()
        var reader = try JSONBodyReader(request.body)
        while let name = try reader.nextName() {
            guard name == "states" else { throw .unknownField(name, known: ["states"]) }
            let texts = try reader.strings(
                name,
                of: "an array of states",
                ifEmpty: "leave it out to purge all."
            )
            states = Set(texts.compactMap(JobView.State.init))
            guard states.count == Set(texts).count, states.isSubset(of: QueueClient.purgedStates)
            else {
                let reason: String =
                    "states may have waiting, delayed and running; /discard deletes dead letters."
                throw .invalidRequest(field: name, reason: reason)
            }
        }
        return states
    }
}
