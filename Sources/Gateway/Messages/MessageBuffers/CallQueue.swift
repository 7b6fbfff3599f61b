// SPDX-License-Identifier: Apache-2.0

import DequeModule
package import Determinism
package import Messaging

/// A queue of calls that workers lease and answer.
///
/// A worker that does not answer before its lease ends loses the call to the next worker, so a call
/// may be carried out more than once. A call ends with an answer, at its deadline, when its caller
/// cancels it, or after its last lease. The queue has no clock: call `advance(to:)` by
/// `nextDeadline`.
///
/// `CallBroker` in `Gateway` holds the queue for `GET /rpc/next`.
package struct CallQueue: Sendable {
    /// Why a call is not queued.
    package enum Refusal: Error, Equatable {
        /// No worker has asked for calls of this method lately.
        case unknownMethod
        case busy
        case deadline
    }

    /// Why a worker's answer is refused.
    package enum ReplyRefusal: Error, Equatable {
        /// There was no lease with this ID, or it was too long ago.
        case unknown
        /// The answer came too late. The call goes to another worker.
        case leaseOver
        case answered
        /// The caller does not wait any more.
        case callOver
        /// The caller cannot be sent so long an answer. The worker keeps the lease.
        case tooLong(limit: Int)
    }

    /// The end of a call, for its caller.
    package struct Ending: Equatable, Sendable {
        package let number: UInt64
        package let status: LaneStatus
        package let body: [UInt8]
    }

    private let limits: CallQueueLimits
    private var calls: [UInt64: QueuedCall] = [:]
    /// The numbers of the calls without a lease, oldest first.
    private var waiting: [UInt64] = []
    /// The calls by the IDs of all their leases.
    private var leases: [String: UInt64] = [:]
    private var past = ExpiredLeases()
    private var next: UInt64 = 1
    /// Until when a method counts as served.
    private var servedUntil: [String: Instant] = [:]
    /// Until when every method counts as served.
    private var allServedUntil = Instant.origin
    /// Bytes of all bodies in the queue.
    package private(set) var bytes = 0

    package init(_ limits: CallQueueLimits = CallQueueLimits()) { self.limits = limits }

    package var waitingCount: Int { waiting.count }
    package var leasedCount: Int { calls.count - waiting.count }

    // MARK: Callers

    /// Queues a call, and returns its number.
    ///
    /// - `replyLimit`: the most bytes that an answer may have; `nil` if the queue need not check.
    package mutating func offer(
        _ method: String,
        of caller: String,
        _ body: [UInt8],
        until deadline: Instant?,
        replyLimit: Int? = nil,
        now: Instant
    ) throws(Refusal) -> UInt64 {
        guard isServed(method, now) else { throw .unknownMethod }
        if let deadline, deadline <= now { throw .deadline }
        guard calls.count < limits.calls, body.count <= limits.bytes - bytes else { throw .busy }
        let number = next
        next += 1
        calls[number] = QueuedCall(
            number: number,
            caller: caller,
            method: method,
            body: body,
            deadline: deadline,
            replyLimit: replyLimit
        )
        bytes += body.count
        waiting.append(number)
        return number
    }

    /// Removes a call, because its caller does not wait any more.
    package mutating func cancel(_ number: UInt64) { remove(number) }

    // MARK: Workers

    /// Whether a worker is expected to ask for calls of this method.
    package func isServed(_ method: String, _ now: Instant) -> Bool {
        allServedUntil > now || servedUntil[method].map { $0 > now } ?? false
    }

    /// Notes that a worker waits until `end` for calls of these methods; `nil` stands for all.
    ///
    /// - Returns: `false` if workers have named too many methods.
    package mutating func serve(_ methods: Set<String>?, until end: Instant, now: Instant) -> Bool {
        let end = max(end, now) + limits.memory
        guard let methods else {
            allServedUntil = max(allServedUntil, end)
            return true
        }
        servedUntil = servedUntil.filter { $0.value > now }
        let new = methods.count { servedUntil[$0] == nil }
        guard servedUntil.count + new <= limits.methods else { return false }
        for method in methods { servedUntil[method] = max(servedUntil[method] ?? end, end) }
        return true
    }

    /// Leases the oldest waiting call of these methods; `nil` stands for all.
    ///
    /// Skips calls whose deadline has passed. Call `advance(to:)` first, so that calls whose lease
    /// has ended are offered again. The ID of the lease must be hard to guess, because it is all
    /// that an answer needs.
    package mutating func take(
        _ methods: Set<String>?,
        as newID: @autoclosure () -> String,
        until leaseEnd: Instant,
        now: Instant
    ) -> QueuedCall? {
        let place = waiting.firstIndex { number in
            guard let call = calls[number] else { return false }
            return call.deadline.map { $0 > now } ?? true && methods?.contains(call.method) ?? true
        }
        guard let place, case let id = newID(), leases[id] == nil, var call = calls[waiting[place]]
        else { return nil }
        waiting.remove(at: place)
        call.attempt += 1
        call.leasedUntil = leaseEnd
        call.leases.append(id)
        leases[id] = call.number
        calls[call.number] = call
        return call
    }

    /// Takes back the lease `id`, whose worker left before it got the call.
    ///
    /// The lease does not count as an attempt.
    ///
    /// - Returns: whether the call waits for a worker again.
    package mutating func takeBack(_ id: String) -> Bool {
        guard let number = leases[id], var call = calls[number], call.leases.last == id,
            call.leasedUntil != nil
        else { return false }
        // Forgotten here: a worker that leaves again and again must not make the list grow.
        call.leases.removeLast()
        leases[id] = nil
        past.add(id, .leaseOver, limit: limits.pastLeases)
        call.attempt -= 1
        offerAgain(call)
        return true
    }

    /// Ends a call with the answer of the worker that has the lease `id`.
    package mutating func reply(
        _ id: String,
        _ status: LaneStatus,
        _ body: [UInt8],
        now: Instant
    ) throws(ReplyRefusal) -> Ending {
        if let reason = past[id] { throw reason }
        guard let number = leases[id], let call = calls[number] else { throw .unknown }
        if let deadline = call.deadline, deadline <= now { throw .callOver }
        guard call.leases.last == id, let end = call.leasedUntil, end > now else {
            throw .leaseOver
        }
        if status == .ok, let limit = call.replyLimit, body.count > limit {
            throw .tooLong(limit: limit)
        }
        past.add(id, .answered, limit: limits.pastLeases)
        remove(number)
        return Ending(number: number, status: status, body: body)
    }

    // MARK: Time

    /// When to call `advance(to:)` next; `nil` if the queue is empty.
    package var nextDeadline: Instant? {
        calls.values.lazy.compactMap { call in
            [call.deadline, call.leasedUntil].compactMap { $0 }.min()
        }.min()
    }

    /// Ends the calls whose deadline has passed, and the leases that are over.
    ///
    /// - Returns: the calls that have ended, and whether one waits for a worker again.
    package mutating func advance(to now: Instant) -> (endings: [Ending], isOffered: Bool) {
        var endings: [Ending] = []
        var isOffered = false
        for call in calls.values.sorted(by: { $0.number < $1.number }) {
            if let deadline = call.deadline, deadline <= now {
                remove(call.number)
                endings.append(Ending(number: call.number, status: .deadline, body: []))
            } else if let end = call.leasedUntil, end <= now {
                guard call.attempt < limits.attempts else {
                    remove(call.number)
                    let words = "It was taken \(call.attempt) times and never answered."
                    endings.append(
                        Ending(number: call.number, status: .failed, body: Array(words.utf8))
                    )
                    continue
                }
                offerAgain(call)
                isOffered = true
            }
        }
        return (endings, isOffered)
    }

    /// Has a leased call wait at its old place.
    private mutating func offerAgain(_ call: QueuedCall) {
        var call = call
        call.leasedUntil = nil
        calls[call.number] = call
        let place = waiting.firstIndex { $0 > call.number } ?? waiting.endIndex
        waiting.insert(call.number, at: place)
    }

    private mutating func remove(_ number: UInt64) {
        guard let call = calls.removeValue(forKey: number) else { return }
        bytes -= call.body.count
        if call.leasedUntil == nil { waiting.removeAll { $0 == number } }
        for id in call.leases {
            leases[id] = nil
            past.add(id, .callOver, limit: limits.pastLeases)
        }
    }
}

/// The limits of a `CallQueue`.
package struct CallQueueLimits: Equatable, Sendable {
    package var calls = 1_024
    /// Bytes of all bodies.
    package var bytes = 16 << 20
    /// Leases of one call, which fails after the last one.
    package var attempts = 3
    /// How long after a worker's last request its methods still count as served.
    package var memory = Duration.seconds(30)
    /// Different methods that workers may name.
    package var methods = 1_024
    /// Expired leases whose fate is remembered.
    package var pastLeases = 1_024

    package init() {}
}

/// A call in a `CallQueue`.
package struct QueuedCall: Equatable, Sendable {
    /// The number of the call; calls are numbered in the order in which they were queued.
    package let number: UInt64
    /// The name of the member that calls.
    package let caller: String
    package let method: String
    package let body: [UInt8]
    /// When the caller stops waiting; `nil` if it does not say.
    package let deadline: Instant?
    /// The most bytes that an answer may have; `nil` if the caller takes any that a call may have.
    package let replyLimit: Int?
    /// How often the call has been leased.
    package internal(set) var attempt = 0
    /// When the present lease ends; `nil` while the call waits.
    package internal(set) var leasedUntil: Instant?
    /// The IDs of all leases, the latest last.
    var leases: [String] = []

    package var latestLease: String? { leases.last }
}

/// The latest expired leases, with the reason to refuse an answer to each.
private struct ExpiredLeases: Sendable {
    private var order: Deque<String> = []
    private var reasons: [String: CallQueue.ReplyRefusal] = [:]

    subscript(id: String) -> CallQueue.ReplyRefusal? { reasons[id] }

    /// Adds a lease, unless it has a reason already.
    mutating func add(_ id: String, _ reason: CallQueue.ReplyRefusal, limit: Int) {
        guard reasons[id] == nil else { return }
        reasons[id] = reason
        order.append(id)
        while order.count > limit { reasons[order.removeFirst()] = nil }
    }
}
