// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import Reactor
import Synchronization

/// Lets the requests that reach this node during a call share the next one.
///
/// A request that finds no call of its `Key` open goes at once, so a single client waits for
/// nothing. The others wait until that call ends, they fill a call, or `holdTime` is over; so a
/// holder that hangs delays each request only once.
final class SharedCalls<Key: Hashable & Sendable, Request: Sendable, Answer: Sendable>: Sendable {
    /// Carries the requests out, and returns an answer for each.
    typealias Carry = @Sendable (Key, [Request]) async -> [Answer]

    /// The size of requests; a larger call would save no more work.
    struct Load: Sendable {
        var jobs: Int = 0
        var bytes: Int = 0

        fileprivate var isFull: Bool { jobs >= 256 || bytes >= 256 << 10 }
    }

    private struct Batch: Sendable {
        var requests: [Request] = []
        var waiters: [Waiter<Answer>] = []
        var load = Load()
        var start: Instant = .distantFuture
    }

    private struct Calls: Sendable {
        var openCalls: Int = 0
        var next = Batch()

        mutating func depart() -> Batch? {
            guard !next.requests.isEmpty else { return nil }
            openCalls += 1
            return exchange(&next, with: Batch())
        }
    }

    private static var holdTime: Duration { .milliseconds(100) }

    private let carry: Carry
    private let byKey = Mutex<[Key: Calls]>([:])
    private let alarm = Alarm()

    init(_ carry: @escaping Carry) { self.carry = carry }

    /// `nil` if the task is cancelled while it shares a call; the request is made all the same.
    func ask(_ request: Request, of load: Load, in key: Key) async -> Answer? {
        let goesAlone: Bool = byKey.withLock { byKey in
            guard byKey[key] == nil || load.isFull else { return false }
            byKey[key, default: Calls()].openCalls += 1
            return true
        }
        guard !goesAlone else {
            defer { endCall(of: key) }
            return await carry(key, [request])[0]
        }
        let waiter = Waiter<Answer>()
        let now: Instant = MonotonicClock.now
        let full: Batch? = byKey.withLock { byKey in
            var calls: Calls = byKey.removeValue(forKey: key) ?? Calls()
            defer { byKey[key] = calls }
            calls.next.requests.append(request)
            calls.next.waiters.append(waiter)
            calls.next.load.jobs += max(1, load.jobs)
            calls.next.load.bytes += load.bytes
            calls.next.start = min(calls.next.start, now)
            return calls.openCalls == 0 || calls.next.load.isFull ? calls.depart() : nil
        }
        if let full { call(full, of: key) } else { wake(at: now + Self.holdTime) }
        return await waiter.wait()
    }

    private func call(_ batch: Batch, of key: Key) {
        Task {
            let answers: [Answer] = await carry(key, batch.requests)
            endCall(of: key)
            for (waiter, answer) in zip(batch.waiters, answers) { waiter.finish(with: answer) }
        }
    }

    private func endCall(of key: Key) {
        let next: Batch? = byKey.withLock { byKey in
            guard var calls = byKey.removeValue(forKey: key) else { return nil }
            calls.openCalls -= 1
            let next: Batch? = calls.depart()
            if calls.openCalls > 0 { byKey[key] = calls }
            return next
        }
        if let next { call(next, of: key) }
    }

    private func wake(at time: Instant) {
        alarm.set(to: time) { [weak self] in
            guard let self else { return }
            let now: Instant = MonotonicClock.now
            let (overdue, next): ([(Key, Batch)], Instant?) = byKey.withLock { byKey in
                let keys: [Key] = byKey.filter { $1.next.start + Self.holdTime <= now }.map(\.key)
                let batches = keys.compactMap { key in byKey[key]?.depart().map { (key, $0) } }
                return (batches, byKey.values.map(\.next.start).min())
            }
            for (key, batch) in overdue { call(batch, of: key) }
            if let next, next < .distantFuture { wake(at: next + Self.holdTime) }
        }
    }
}
