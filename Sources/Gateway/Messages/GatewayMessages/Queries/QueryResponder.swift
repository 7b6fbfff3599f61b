// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Memberlist
import Serf
import Wire

/// Has applications answer the queries of members, this node's own included.
///
/// A query that no application takes is not answered.
struct QueryResponder: Sendable {
    let access: NodeAccess
    let broker: CallBroker

    /// Answers a query that comes over a lane.
    func answer(_ body: [UInt8], _ request: CallRequest) async throws(CallError) -> [UInt8] {
        guard let query = QueryMessage(body) else { throw .failed("the request is not a query") }
        // Without a worker the member is silent, also when the query cannot wait for one.
        try? await broker.awaitWorker(of: query.name, within: request.timeout)
        return try await broker.answer(
            query.name,
            of: request.caller,
            query.payload,
            within: request.timeout
        )
    }

    /// Takes a query of a Serf cluster; call this on the gossip thread.
    func take(_ query: GossipQuery) {
        guard broker.isServed(query.name.text) else { return }
        let timeout = min(.nanoseconds(max(0, query.timeout)), SerfQuery.longestTimeout)
        let limit = QueryResponse.payloadLimit(
            to: query.key,
            from: MemberName(access.roster.localName),
            within: SerfSettings().responseBytes
        )
        let answering = Task { [broker] in
            let answer = try? await broker.answer(
                query.name.text,
                of: query.askerName.text,
                query.payload,
                within: timeout,
                replyLimit: limit
            )
            guard let answer else { return }
            _ = await access.node.withSerf { serf, now throws(SerfRefusal) in
                ((), try serf.answer(query.key, answer, at: now))
            }
        }
        // The asker cannot cancel a query, as the caller of a lane cancels its call.
        Task {
            try? await Task.sleep(for: timeout)
            answering.cancel()
        }
    }
}
