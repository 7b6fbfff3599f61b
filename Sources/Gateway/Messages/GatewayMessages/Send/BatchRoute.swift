// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist

/// `POST /send/batch` sends a message for each line of its body: all lines, or none.
///
/// A batch is one job for a traffic thread, or one commit of the journal. Its messages have no
/// entries in the `DeliveryTracker`.
struct BatchRoute: Sendable {
    let access: NodeAccess
    let keys: Idempotency
    /// `nil` without a journal.
    let outbox: Outbox?

    func add(to router: inout Router) {
        router.on(.post, "/send/batch", for: .send, handle: send)
    }

    private func send(_ request: Request) throws(Problem) -> Handling {
        let batch = try BatchRequest(request)
        if batch.durable {
            guard let outbox else { throw .noJournal }
            return try keys.onceInJournal(request, within: .journal(after: batch.timeout)) {
                key async throws(Problem) in
                try await DurableBatch(batch, by: access).store(in: outbox, key: key)
            }
        }
        try access.requireMembership()
        let time = batch.timeout + Deadline.nodeTimeout
        return try keys.once(request, within: time) { () throws(Problem) in
            let claim = RequestClaim()
            var outgoing = try batch.batch(by: access)
            outgoing.claim = claim
            let deadline = Deadline(time) { Problem.late(claim).response }
            return .task(deadline) { [outgoing] () async throws(Problem) in
                try response(to: await access.node.send(outgoing), batch)
            }
        }
    }

    private func response(
        to result: Result<BatchResult, BatchError>,
        _ batch: BatchRequest
    ) throws(Problem) -> Response {
        switch result {
        case .failure(.invalidMessage(let index, let error)):
            throw access.roster.problem(of: error).inLine(batch.numbers[index])
        case .failure(.tooManyCopies): throw .tooManyCopies
        case .failure(.overloaded): throw .overloaded
        case .failure(.stopped), .failure(.cancelled): throw .nodeStopped
        case .success(let result):
            var body = BatchResultBody(messages: batch.numbers.count)
            body.sent = result.sent
            body.delivered = result.delivered
            body.failed = result.failed
            body.pending = result.pending
            body.name(detours: result.detours)
            body.results = result.incomplete.map {
                SentCopy.direct($0.delivery).body.inLine(batch.numbers[$0.index])
            }
            guard result.failed > 0, result.sent + result.pending == 0 else {
                return body.response
            }
            let isSafe = result.incomplete.allSatisfy { SentCopy.direct($0.delivery).hasNotArrived }
            throw .batchFailed(body, hasArrivedNowhere: isSafe)
        }
    }

}

extension BatchResultBody {
    /// Adds the third members, given by the recipients that were reached through them.
    mutating func name(detours relays: [String: String]) {
        guard !relays.isEmpty else { return }
        detours = relays.sorted { $0.key < $1.key }.map { DetourBody(to: $0.key, detour: $0.value) }
    }

    /// 202 while a copy is pending, otherwise 200.
    var response: Response {
        Response(pending == 0 ? .ok : .accepted, json: self, capacity: 160 + 192 * results.count)
    }
}

extension RecipientResultBody {
    func inLine(_ line: Int) -> RecipientResultBody {
        var body = self
        body.line = line
        return body
    }
}
