// SPDX-License-Identifier: Apache-2.0

import Counting
import DequeModule
import Determinism
import GatewayRequests
import Journal
import Reactor
import Synchronization

/// Leases messages of the inbox to named consumers; a request waits here while there is no message.
///
/// The journal decides which messages a consumer gets. A task for each name with waiting requests
/// asks it for one request after the other, so a message goes to the request that has waited
/// longest.
final class ConsumerQueue: Sendable {
    /// The number of requests that may wait; a further one is refused.
    static let waitingLimit = 1_024
    /// The longest time between a worker's acknowledgement and its next request.
    private static let workerPause: Duration = .milliseconds(500)

    /// What a consumer asks for.
    struct Wanted: Equatable, Sendable {
        var consumer: String
        var start: ConsumerStart = .oldest
        var limit = 100
        var payloadBytes = MessagesRoute.payloadBytes
        var lease: Duration = .seconds(30)
        var wait: Duration = .zero
        /// Whether the consumer gets pings and pongs.
        var pings = true
        /// The topics of a new consumer; empty for all messages, or for those it has chosen before.
        var topics: [String] = []
    }

    private typealias LeaseResult = Result<LeaseAnswer, JournalError>

    private struct Waiting: Sendable {
        /// Grows from request to request.
        let number: UInt64
        let wanted: Wanted
        let deadline: Instant
        let waiter: Waiter<LeaseResult>
    }

    /// The requests of one name.
    private struct Consumer: Sendable {
        var requests: Deque<Waiting> = []
        /// Wakes the task of this name.
        let changes: AsyncStream<Void>.Continuation
    }

    private struct State: Sendable {
        var consumers: [String: Consumer] = [:]
        var waiting = 0
        /// The number of the last request.
        var last: UInt64 = 0
        /// Whether no request waits any more, because the node ends.
        var isEnding = false
        var leased: UInt64 = 0
        var acknowledged: UInt64 = 0
        var dead: UInt64 = 0
        /// Whether each consumer that has come has waited, as a permanent worker does.
        var hasWaited: [String: Bool] = [:]
        /// When each consumer has last asked for messages or acknowledged some.
        ///
        /// `waits`: whether its last request for messages would have waited, as a worker's does.
        var lastRequest: [String: (at: Instant, waits: Bool)] = [:]
        var stuck: Int = 0

        mutating func noteRequest(of consumer: String, waits: Bool? = nil) {
            guard lastRequest.count < waitingLimit || lastRequest[consumer] != nil else { return }
            lastRequest[consumer] = (
                MonotonicClock.now, waits ?? lastRequest[consumer]?.waits ?? false
            )
        }
    }

    let journal: JournalStore
    /// Wakes all requests when the time of one is over, or when a lease expires.
    private let alarm = Alarm()
    private let state = Mutex(State())

    init(_ journal: JournalStore) { self.journal = journal }

    private static let metrics: [Metric<State>] = [
        .counter(
            "consumer_messages",
            "Messages of named consumers.",
            by: "outcome",
            series: [
                .init("leased", named: "inbox-messages-leased") { $0.leased },
                .init("acknowledged", named: "inbox-messages-acknowledged") { $0.acknowledged },
                .init("dead", named: "inbox-messages-dead") { $0.dead },
            ]
        ),
        .gauge("consumers_waiting", "Consumers' requests waiting for a message.") { $0.waiting },
        .gauge("consumers_stuck", "Consumers whose messages keep failing, or whose worker is away.")
        { $0.stuck },
    ]

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }
    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Leases messages, or waits for some; `nil` if too many requests wait already, or if the task
    /// is cancelled.
    ///
    /// Cancel the task when the client has disconnected: then the next request of the name gets
    /// what comes.
    func lease(_ wanted: Wanted) async throws(JournalError) -> LeaseAnswer? {
        let number = state.withLock { state in
            if state.hasWaited[wanted.consumer] != true, state.hasWaited.count < Self.waitingLimit {
                state.hasWaited[wanted.consumer] = wanted.wait > .zero
            }
            state.noteRequest(of: wanted.consumer, waits: wanted.wait > .zero)
            state.last += 1
            return state.last
        }
        let waiter = Waiter<LeaseResult>()
        guard !Task.isCancelled, add(wanted, number, waiter) else { return nil }
        if let answer = await waiter.wait() { return try answer.get() }
        complete(number, of: wanted.consumer, with: nil)
        return nil
    }

    /// Returns an action that has the messages of a lease leased again at once, for a client that
    /// did not get them.
    func takingBack(_ lease: Lease, of consumer: String) -> (@Sendable () -> Void)? {
        guard !lease.entries.isEmpty else { return nil }
        let takingBack = JournalOperation.takeBack(lease, of: consumer)
        return { [self] in
            journal.perform(takingBack) { [self] _ in wake() }
        }
    }

    /// Each self-check calls this, which also sets the gauge.
    func findStuck(_ completion: @escaping @Sendable ([StuckConsumer]?) -> Void) {
        let occasional: Set<String> = state.withLock { Set($0.hasWaited.filter { !$1 }.keys) }
        journal.perform(.stuckConsumers(occasional: occasional)) { [self] result in
            if case .success(let stuck) = result { state.withLock { $0.stuck = stuck.count } }
            completion(try? result.get())
        }
    }

    /// Answers all waiting requests now, because the node ends; later ones do not wait.
    func endWaits() {
        state.withLock { $0.isEnding = true }
        wake()
    }

    /// Notes that a consumer is done with messages; returns those that it did not hold.
    func acknowledge(
        _ sequences: [UInt64],
        by consumer: String
    ) async throws(JournalError) -> [UInt64] {
        let unknown = try await journal.perform(.acknowledge(sequences, by: consumer))
        state.withLock { state in
            state.noteRequest(of: consumer)
            state.acknowledged += UInt64(sequences.count - unknown.count)
            // A consumer that held as many messages as it may can get more now.
            state.consumers[consumer]?.changes.yield()
        }
        return unknown
    }

    /// Whether a worker runs under this name, and so will ask again; takes up to `workerPause`.
    ///
    /// - `isBusy`: whether the consumer holds a lease that has not expired.
    func hasWorker(_ name: String, isBusy: Bool) async -> Bool {
        let (isThere, last) = state.withLock { state in
            let isWaiting = state.consumers[name]?.requests.isEmpty == false
            let last = state.lastRequest[name]
            return (isWaiting || isBusy && last?.waits == true, last?.at)
        }
        guard !isThere, let last else { return isThere }
        // A worker between two requests looks like one that has just ended, until it asks again.
        try? await Task.sleep(for: max(.zero, last + Self.workerPause - MonotonicClock.now))
        return state.withLock { $0.lastRequest[name]?.at != last }
    }

    /// Has all waiting requests look for new messages; after a ping only those that want pings,
    /// because each look waits for the disk.
    func wake(isPing: Bool = false) {
        state.withLock { state in
            for consumer in state.consumers.values
            where !isPing || consumer.requests.contains(where: \.wanted.pings) {
                consumer.changes.yield()
            }
        }
    }

    /// Returns false if too many requests wait.
    private func add(_ wanted: Wanted, _ number: UInt64, _ waiter: Waiter<LeaseResult>) -> Bool {
        let name = wanted.consumer
        let deadline = MonotonicClock.now + wanted.wait
        return state.withLock { state in
            guard state.waiting < Self.waitingLimit else { return false }
            state.waiting += 1
            if state.consumers[name] == nil {
                let (changes, continuation) = AsyncStream<Void>.makeStream(
                    bufferingPolicy: .bufferingNewest(1)
                )
                state.consumers[name] = Consumer(changes: continuation)
                Task { await serve(name, changes) }
            }
            state.consumers[name]?.requests.append(
                Waiting(number: number, wanted: wanted, deadline: deadline, waiter: waiter)
            )
            state.consumers[name]?.changes.yield()
            return true
        }
    }

    /// Answers the requests of a name until none waits.
    private func serve(_ name: String, _ changes: AsyncStream<Void>) async {
        for await _ in changes {
            while let (request, last) = first(of: name) {
                let answer = await ask(request.wanted)
                let lease = answer.lease
                if lease?.hasNews ?? true {
                    let isTaken = complete(request.number, of: name, with: answer)
                    // The client has disconnected meanwhile.
                    if !isTaken, let lease { takingBack(lease, of: name)?() }
                    continue
                }
                let now = MonotonicClock.now
                if let next = completeOverdue(name, upTo: last, at: now, with: answer) {
                    let again = lease?.again.map { now + $0 } ?? .distantFuture
                    alarm.set(to: min(next, again)) { [weak self] in self?.wake() }
                }
                break
            }
            let isDone = state.withLock { state in
                guard state.consumers[name]?.requests.isEmpty == true else { return false }
                state.consumers[name] = nil
                return true
            }
            if isDone { return }
        }
    }

    /// Returns the request that has waited longest, and the number of the last request of all.
    private func first(of name: String) -> (Waiting, last: UInt64)? {
        state.withLock { state in
            state.consumers[name]?.requests.first.map { ($0, state.last) }
        }
    }

    private func ask(_ wanted: Wanted) async -> LeaseResult {
        let operation = JournalOperation.lease(
            to: wanted.consumer,
            from: wanted.start,
            topics: wanted.topics,
            limit: wanted.limit,
            payloadBytes: wanted.payloadBytes,
            for: wanted.lease,
            transient: wanted.pings
        )
        let answer = await withCheckedContinuation { continuation in
            journal.perform(operation) { continuation.resume(returning: $0) }
        }
        state.withLock { state in
            state.leased += UInt64(answer.lease?.entries.count ?? 0)
            state.dead += UInt64(answer.lease?.dead ?? 0)
        }
        return answer
    }

    /// Answers one request; false if it waits no more.
    @discardableResult
    private func complete(_ number: UInt64, of name: String, with answer: LeaseResult?) -> Bool {
        let request = state.withLock { state -> Waiting? in
            guard
                let index = state.consumers[name]?.requests.firstIndex(where: {
                    $0.number == number
                })
            else { return nil }
            state.waiting -= 1
            // Ends the task of this name if no other request waits.
            state.consumers[name]?.changes.yield()
            return state.consumers[name]?.requests.remove(at: index)
        }
        return request?.waiter.finish(with: answer) == true
    }

    /// Answers the requests whose time is over, except for those that came after the journal was
    /// asked: `last` is the number of the last one before.
    ///
    /// - Returns: the earliest deadline of the others.
    private func completeOverdue(
        _ name: String,
        upTo last: UInt64,
        at now: Instant,
        with answer: LeaseResult
    ) -> Instant? {
        let (overdue, next) = state.withLock { state in
            var overdue: [Waiting] = []
            var others: Deque<Waiting> = []
            for request in state.consumers[name]?.requests ?? [] {
                if request.number <= last, state.isEnding || request.deadline <= now {
                    overdue.append(request)
                } else {
                    others.append(request)
                }
            }
            state.consumers[name]?.requests = others
            state.waiting -= overdue.count
            return (overdue, others.lazy.map(\.deadline).min())
        }
        for request in overdue { request.waiter.finish(with: answer) }
        return next
    }
}

extension Lease {
    /// Whether a waiting client gets this lease at once; lost and dead messages are reported once.
    fileprivate var hasNews: Bool { !entries.isEmpty || lost > 0 || dead > 0 }
}

extension Result<LeaseAnswer, JournalError> {
    fileprivate var lease: Lease? {
        if case .success(.leased(let lease)) = self { lease } else { nil }
    }
}
