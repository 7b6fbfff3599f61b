// SPDX-License-Identifier: Apache-2.0

import Determinism
import Memberlist
package import Serf
import Synchronization
import Wire

/// Connects the API with the node's membership in a Serf cluster.
///
/// The node tells it what Serf brings (`hear`), and the API asks through it. It is made before the
/// node, so that nothing is missed; queries that come before anybody serves them wait.
package final class SerfLink: Sendable {
    /// What comes back for a query of this node.
    enum Reply: Equatable, Sendable {
        case acknowledged(by: String)
        case answered(by: String, [UInt8])
        /// Everybody has answered, or the time is over; the last reply.
        case ended(silent: [String])
    }

    /// A request of another member, or of this node to itself.
    enum Request: Equatable, Sendable {
        /// A query for applications; answer it once with `SerfParticipant.answer`.
        case query(Query)
        /// Do this with the keyring, then call `SerfParticipant.answerKeys`.
        case keys(KeyOperation, key: [UInt8], QueryKey)
    }

    private struct State {
        var replies: [QueryKey: AsyncStream<Reply>.Continuation] = [:]
        var takesQuery: (@Sendable (Request) -> Void)?
        var takesKeys: (@Sendable (Request) -> Void)?
        /// Requests from before `serve`.
        var early: [Request] = []
    }

    /// Requests that may wait for `serve`.
    private static let earlyRequests = 256

    private let state = Mutex(State())

    package init() {}

    // MARK: The node's thread

    /// Takes what Serf brings to applications.
    package func hear(_ output: SerfOutput) {
        switch output {
        case .acknowledged(let query, let member): reply(query, .acknowledged(by: member.text))
        case .answered(let query, let member, let payload):
            reply(query, .answered(by: member.text, payload))
        case .queryEnded(let query, let silent):
            reply(query, .ended(silent: silent.map(\.text)))
            state.withLock { $0.replies.removeValue(forKey: query) }?.finish()
        case .query(let query): handOn(.query(query))
        case .changeKeys(let operation, let key, let query):
            handOn(.keys(operation, key: key, query))
        case .broadcast, .announceLeave, .send, .report, .event, .eventsBegin, .eventsMissed: break
        }
    }

    private func reply(_ query: QueryKey, _ reply: Reply) {
        _ = state.withLock { $0.replies[query] }?.yield(reply)
    }

    private func handOn(_ request: Request) {
        let handler = state.withLock { state in
            let handler = if case .query = request { state.takesQuery } else { state.takesKeys }
            if handler == nil, state.early.count < Self.earlyRequests {
                state.early.append(request)
            }
            return handler
        }
        handler?(request)
    }

    // MARK: The API

    /// Hands the requests of other members to these; they run on the node's thread and must not
    /// block.
    func serve(
        queries: @escaping @Sendable (Request) -> Void,
        keys: @escaping @Sendable (Request) -> Void
    ) {
        let early = state.withLock { state in
            state.takesQuery = queries
            state.takesKeys = keys
            defer { state.early = [] }
            return state.early
        }
        for request in early {
            if case .query = request { queries(request) } else { keys(request) }
        }
    }

    /// Sends a query to the cluster, and returns when it is on its way, or why it is not.
    ///
    /// The replies end with `.ended`, or without it if the node stops; `nil` if it has stopped.
    func ask(
        _ question: Question,
        by access: NodeAccess
    ) async -> Result<AsyncStream<Reply>, SerfRefusal>? {
        await access.askSerf {
            [self] serf, now throws(SerfRefusal) -> (AsyncStream<Reply>, [SerfOutput]) in
            let (query, outputs) = try serf.ask(question, at: now)
            let (replies, listener) = AsyncStream<Reply>.makeStream()
            state.withLock { $0.replies[query] = listener }
            return (replies, outputs)
        }
    }
}

extension NodeAccess {
    /// A request that the node's membership in a Serf cluster may refuse.
    typealias SerfWork<Value> =
        @Sendable (inout SerfParticipant, Instant) throws(SerfRefusal) -> (Value, [SerfOutput])

    /// Has the node's membership in a Serf cluster do something, and returns its result.
    ///
    /// `nil` if the node has no such membership, or has stopped.
    func askSerf<Value: Sendable>(
        _ work: @escaping SerfWork<Value>
    ) async -> Result<Value, SerfRefusal>? {
        guard let serf else { return nil }
        let result = Mutex<Result<Value, SerfRefusal>?>(nil)
        _ = await serf { participant, now in
            do throws(SerfRefusal) {
                let (value, outputs) = try work(&participant, now)
                result.withLock { $0 = .success(value) }
                return outputs
            } catch {
                result.withLock { $0 = .failure(error) }
                return []
            }
        }
        return result.withLock { $0 }
    }
}
