// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist

/// `POST /queries/{name}`: asks members a query, whose payload is the body.
struct QueryRoute: Sendable {
    /// The longest that a query can take; a Serf cluster chooses the usual time by its size.
    private static let longestTimeout = Duration.seconds(60)

    let access: NodeAccess
    let asker: QueryAsker
    /// Woken for each answer that is streamed.
    let topic = Topic()

    func add(to router: inout Router) {
        router.on(.post, "/queries/{name}", for: .send, handle: ask)
    }

    private func ask(_ request: Request) throws(Problem) -> Handling {
        let query = try QueryRequest(request)
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
        let deadline = Deadline.node(
            after: query.timeout ?? Self.longestTimeout,
            cancelsWork: true
        )
        return .respondingTask(deadline) { (responder) async throws(Problem) in
            guard Self.wantsStream(request.fields) else {
                return try await asker.ask(query, WholeAnswers(to: query.name, responder))
            }
            try await stream(query, to: responder)
        }
    }

    /// Asks until the query ends, or until the client stops reading the answers.
    private func stream(_ query: QueryRequest, to responder: Responder) async throws(Problem) {
        let answers = StreamedAnswers(responder, on: topic)
        let asking = Task { () -> Problem? in
            do throws(Problem) { try await asker.ask(query, answers) } catch { return error }
            return nil
        }
        answers.whenUnread { asking.cancel() }
        let problem = await withTaskCancellationHandler {
            await asking.value
        } onCancel: {
            asking.cancel()
        }
        if let problem { throw problem }
    }

    /// Whether `Accept` names the type of a stream.
    private static func wantsStream(_ fields: HeaderFields) -> Bool {
        fields.values(of: "Accept").contains { types in
            types.lowercased().contains(StreamedAnswers.contentType)
        }
    }
}
