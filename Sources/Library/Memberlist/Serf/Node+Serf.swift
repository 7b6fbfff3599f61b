// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Reactor
package import Serf
import Wire

/// User events and queries in a Serf cluster (``NodeSettings/speaksSerf``).
extension Node {
    /// The user events that reach this node from now on, its own included.
    ///
    /// Each reading of this property starts a sequence of its own, with the limit of ``events``.
    public var userEvents: Subscription<SerfEvent> { subscribers.userEvents.subscribe() }

    /// The queries for this node from now on, its own included.
    ///
    /// Each reading of this property starts a sequence of its own, with the limit of ``events``.
    public var queries: Subscription<SerfQuery> { subscribers.queries.subscribe() }

    /// Sends a user event to all members by gossip, like `serf event`.
    ///
    /// Returns when the event is queued. Members do not confirm it.
    ///
    /// - Parameters:
    ///   - name: the name of the event.
    ///   - payload: at most 512 bytes, together with the name and some 30 bytes of encoding.
    ///   - coalesces: whether Serf agents may skip it if a newer one of that name follows soon.
    /// - Throws: a ``SerfError`` if the event was not queued.
    public func send(
        event name: String,
        payload: [UInt8] = [],
        coalesces: Bool = false
    ) async throws(SerfError) {
        let result = await withSerf { serf, _ throws(SerfRefusal) in
            ((), try serf.send(event: MemberName(name), payload: payload, coalesces: coalesces))
        }
        try value(of: result)
    }

    /// Asks members a query by gossip, like `serf query`.
    ///
    /// Returns when each member that was asked has answered, or when the time is over. Cancelling
    /// the task ends the wait.
    ///
    /// - Parameters:
    ///   - name: the name of the query.
    ///   - payload: at most 1,024 bytes, together with the name, the filters and the encoding.
    ///   - members: the names of the members to ask; empty for all.
    ///   - tags: only members that have all these tags are asked.
    ///   - timeout: how long members may take; `nil` for a time that suits the cluster's size.
    /// - Returns: the answers, and the members that gave none.
    /// - Throws: a ``SerfError`` if the query was not sent, or the wait has ended early.
    public func query(
        _ name: String,
        payload: [UInt8] = [],
        members: [String] = [],
        tags: [String: String] = [:],
        timeout: Duration? = nil
    ) async throws(SerfError) -> SerfAnswers {
        var question = Question(MemberName(name), payload: payload)
        guard !question.isInternal else { throw .reservedName }
        if !members.isEmpty { question.filters = [.names(members.map { MemberName($0) })] }
        question.filters += tags.map { .tag($0.key, is: $0.value) }
        question.timeout = timeout.map { min(max(.zero, $0), SerfQuery.longestTimeout) }
        var answers: [String: [UInt8]] = [:]
        for await reply in try value(of: await ask(question)) {
            switch reply {
            case .answered(let member, let payload): answers[member] = payload
            case .ended(let silent): return SerfAnswers(answers: answers, silent: silent)
            }
        }
        throw Task.isCancelled ? .cancelled : .stopped
    }

    private func value<Value>(of result: Result<Value, SerfRefusal>?) throws(SerfError) -> Value {
        guard let result else { throw speaksSerf ? .stopped : .notAMember }
        return try result.mapError(SerfError.init).get()
    }
}

/// Work for a `SerfParticipant` on the gossip thread; returns a result, and outputs to carry out.
package typealias SerfWork<Value> =
    @Sendable (inout SerfParticipant, Instant) throws(SerfRefusal) -> (Value, [SerfOutput])

/// What comes back for a query of this node.
package enum SerfReply: Equatable, Sendable {
    case answered(by: String, [UInt8])
    /// All members have answered, or the time is over; the last reply.
    case ended(silent: [String])
}

/// The same for pingd; both return `nil` if the node does not speak Serf, or has shut down.
extension Node {
    /// Runs `work` on the gossip thread; it must not block.
    package func withSerf<Value: Sendable>(
        _ work: @escaping SerfWork<Value>
    ) async -> Result<Value, SerfRefusal>? {
        await answer(ifStopped: nil) { $1.fulfil($0.serf.perform(work)) }
    }

    /// Sends a query; its replies end with `.ended`, or without it if the node shuts down.
    package func ask(_ question: Question) async -> Result<AsyncStream<SerfReply>, SerfRefusal>? {
        await answer(ifStopped: nil) { $1.fulfil($0.serf.ask(question)) }
    }
}
