// SPDX-License-Identifier: Apache-2.0

import Counting
package import Determinism
import GatewayCluster
import GatewayRequests
import HTTPServer
import Memberlist
package import MessageBuffers
import Messaging
import Reactor
import Synchronization
import TextForms

/// Gives the calls of other members to applications, which lease and answer them over HTTP.
///
/// Queries have a broker of their own; to it the name of a query is a method.
///
/// `CallQueue` makes the decisions; this class adds the lock, the clock, and the waiting callers.
package final class CallBroker: Sendable {
    struct State {
        var queue: CallQueue
        /// The callers that wait for a reply, by the numbers of their calls.
        var callers = WaiterTable<CallQueue.Ending>()
        /// The callers that wait for the first worker after a start, by their methods.
        var earlyCallers: [String: WaiterTable<Void>] = [:]
        var outcomes: [String: UInt64] = [:]
    }

    private let state: Mutex<State>
    private let alarm = Alarm()
    let topics = WorkerTopics()
    /// The most bytes that the body of a call or a reply may have.
    let bodyLimit: Int

    /// Until when a method without a worker may still get one, because the node has just started.
    private let workersExpectedUntil: Instant

    package init(
        _ limits: CallQueueLimits = CallQueueLimits(),
        bodyLimit: Int = 1 << 20,
        expectsWorkersUntil workersExpectedUntil: Instant = .origin
    ) {
        self.workersExpectedUntil = workersExpectedUntil
        state = Mutex(State(queue: CallQueue(limits)))
        self.bodyLimit = bodyLimit
    }

    // MARK: Callers

    /// Waits until an application has answered a call.
    func answer(_ request: CallRequest) async throws(CallError) -> [UInt8] {
        // A later version's node would take the application's reply for this node's.
        guard !PeerMethod.isReserved(request.method) else { throw .unknownMethod }
        let start: ContinuousClock.Instant = .now
        try await awaitWorker(of: request.method, within: request.timeout)
        let body = try await request.body.collect(upTo: bodyLimit)
        let timeout: Duration? = request.timeout.map { $0 - (.now - start) }
        return try await answer(request.method, of: request.caller, body, within: timeout)
    }

    /// Gives the workers of the former process time to ask again; throws if the call cannot wait.
    func awaitWorker(of method: String, within timeout: Duration?) async throws(CallError) {
        let rest: Duration = workersExpectedUntil - MonotonicClock.now
        guard rest > .zero else { return }
        let waiter = Waiter<Void>()
        let number: UInt64? = state.withLock { state in
            guard !state.queue.isServed(method, MonotonicClock.now) else { return nil }
            return state.earlyCallers[method, default: WaiterTable()].add(waiter)
        }
        guard let number else { return }
        // The refusal must reach the caller in time, or it cannot know that nothing was done.
        let limit: Duration = timeout.map { min(rest, $0 * 0.75) } ?? rest
        _ = await waiter.wait(within: limit)
        state.withLock { state in
            state.earlyCallers[method]?.remove(number)
            if state.earlyCallers[method]?.isEmpty == true { state.earlyCallers[method] = nil }
        }
        guard isServed(method) || limit == rest else { throw .busy }
    }

    /// Waits until an application has answered a call; cancel the task when its time is over.
    func answer(
        _ method: String,
        of member: String,
        _ body: [UInt8],
        within timeout: Duration?,
        replyLimit: Int? = nil
    ) async throws(CallError) -> [UInt8] {
        let waiter = Waiter<CallQueue.Ending>()
        let number: UInt64 = try offer(method, of: member, body, timeout, replyLimit, for: waiter)
        guard let ending = await waiter.wait() else {
            cancel(number)
            throw .cancelled
        }
        if let error = CallError(ending.status, ending.body) { throw error }
        return ending.body
    }

    /// Whether an application asks for calls of this method.
    func isServed(_ method: String) -> Bool {
        let now = MonotonicClock.now
        return state.withLock { $0.queue.isServed(method, now) }
    }

    private func offer(
        _ method: String,
        of member: String,
        _ body: [UInt8],
        _ timeout: Duration?,
        _ replyLimit: Int?,
        for waiter: Waiter<CallQueue.Ending>
    ) throws(CallError) -> UInt64 {
        let now = MonotonicClock.now
        do throws(CallQueue.Refusal) {
            let number: UInt64 = try state.withLock { state throws(CallQueue.Refusal) in
                let number = try state.queue.offer(
                    method,
                    of: member,
                    body,
                    until: timeout.map { now + $0 },
                    replyLimit: replyLimit,
                    now: now
                )
                topics.noteWaiting(state.queue.waitingCount)
                return state.callers.add(waiter, as: number)
            }
            topics.wake(workersOf: method)
            setAlarm()
            return number
        } catch {
            let (failure, outcome): (CallError, String) =
                switch error {
                case .unknownMethod: (.unknownMethod, "unknown-method")
                case .busy: (.busy, "busy")
                case .deadline: (.timedOut, "deadline")
                }
            state.withLock { $0.outcomes[outcome, default: 0] += 1 }
            throw failure
        }
    }

    private func cancel(_ number: UInt64) {
        state.withLock { state in
            guard state.callers.remove(number) else { return }
            state.queue.cancel(number)
            state.outcomes["cancelled", default: 0] += 1
        }
    }

    // MARK: HTTP's threads

    /// Notes that a client serves calls of these methods, or of any, and waits for this long.
    ///
    /// - Returns: false if there are too many methods.
    func expect(_ methods: Set<String>?, for wait: Duration) -> Bool {
        let now = MonotonicClock.now
        return state.withLock { state in
            guard state.queue.serve(methods, until: now + wait, now: now) else { return false }
            for method in state.earlyCallers.keys where methods?.contains(method) ?? true {
                state.earlyCallers[method]?.finishAll()
            }
            return true
        }
    }

    /// Leases the oldest call of these methods, or of any, if one waits.
    func lease(_ methods: Set<String>?, for lease: Duration) -> (id: String, QueuedCall)? {
        advance()
        let now = MonotonicClock.now
        let call: QueuedCall? = state.withLock { state in
            defer { topics.noteWaiting(state.queue.waitingCount) }
            return state.queue.take(methods, as: Self.newID(), until: now + lease, now: now)
        }
        guard let call, let id = call.latestLease else { return nil }
        setAlarm()
        return (id, call)
    }

    /// Offers a leased call again, because the client left before it got the call.
    func takeBack(_ id: String) {
        let isOffered: Bool = state.withLock { state in
            defer { topics.noteWaiting(state.queue.waitingCount) }
            return state.queue.takeBack(id)
        }
        if isOffered { topics.wakeAll() }
    }

    /// Answers a leased call.
    func reply(
        _ id: String,
        _ status: LaneStatus,
        _ body: [UInt8]
    ) -> CallQueue.ReplyRefusal? {
        let now = MonotonicClock.now
        return state.withLock { state in
            do throws(CallQueue.ReplyRefusal) {
                let ending = try state.queue.reply(id, status, body, now: now)
                state.outcomes[status.reason, default: 0] += 1
                state.callers.finish(ending.number, with: ending)
                return nil
            } catch {
                return error
            }
        }
    }

    /// Reads `callMetrics` or `queryMetrics`, whichever this broker is for.
    func readings(_ metrics: [Metric<State>]) -> Readings {
        state.withLock { Readings(metrics, of: $0) }
    }

    static let callMetrics: [Metric<State>] = [
        .counter(
            "rpc_calls_ended",
            "Finished calls to this node's applications.",
            by: "outcome",
            prefix: "rpc-ended-"
        ) { $0.outcomes },
        .gauge("rpc_calls_waiting", "Calls waiting for a worker.", named: "rpc-waiting") {
            $0.queue.waitingCount
        },
        .gauge("rpc_calls_leased", "Calls that a worker is handling.", named: "rpc-leased") {
            $0.queue.leasedCount
        },
        .gauge("rpc_bytes", "Bytes of the waiting and leased calls.") { $0.queue.bytes },
    ]

    static let queryMetrics: [Metric<State>] = [
        .counter(
            "queries_ended",
            "Finished queries to this node's applications.",
            by: "outcome",
            prefix: "queries-ended-"
        ) { $0.outcomes },
        .gauge("queries_waiting", "Queries waiting for a worker.") { $0.queue.waitingCount },
        .gauge("queries_leased", "Queries that a worker is handling.") { $0.queue.leasedCount },
        .gauge("queries_bytes", "Bytes of the waiting and leased queries.") { $0.queue.bytes },
    ]

    /// Returns 128 random bits in hexadecimal.
    private static func newID() -> String {
        var random = SystemRandomNumberGenerator()
        return (0..<2).map { _ in (random.next() as UInt64).hexadecimal(digits: 16) }.joined()
    }

    // MARK: Time

    private func advance() {
        let now = MonotonicClock.now
        let isOffered = state.withLock { state in
            let (endings, isOffered) = state.queue.advance(to: now)
            for ending in endings {
                state.outcomes[ending.status.reason, default: 0] += 1
                if ending.status == .deadline {
                    // The node ends a call that has timed out, and cancels the caller's task.
                    state.callers.remove(ending.number)
                } else {
                    state.callers.finish(ending.number, with: ending)
                }
            }
            topics.noteWaiting(state.queue.waitingCount)
            return isOffered
        }
        if isOffered { topics.wakeAll() }
    }

    /// Has `advance` called when the next lease or call expires.
    private func setAlarm() {
        guard let next = state.withLock({ $0.queue.nextDeadline }) else { return }
        alarm.set(to: next) { [weak self] in
            self?.advance()
            self?.setAlarm()
        }
    }
}
