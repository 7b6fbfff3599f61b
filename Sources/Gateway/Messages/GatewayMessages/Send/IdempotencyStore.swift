// SPDX-License-Identifier: Apache-2.0

import Determinism
import Journal
import Reactor
import Synchronization

/// Stores idempotency keys in the journal if there is one, otherwise in memory.
final class IdempotencyStore: Sendable {
    private let journal: JournalStore?
    private let cache = Mutex(IdempotencyCache())

    init(_ journal: JournalStore?) { self.journal = journal }

    /// The number of stored keys.
    var count: Int { journal?.statistics.keys ?? cache.withLock { $0.count } }

    func claim(_ key: String, digest: [UInt8]) async throws(JournalError) -> KeyClaim {
        if let journal { return try await journal.perform(.claim(key, digest: digest)) }
        return cache.withLock { $0.claim(key, digest: digest, at: MonotonicClock.now) }
    }

    /// See `JournalOperation.lookUp`; without a journal, a key counts as new.
    func lookUp(_ key: String, digest: [UInt8]) async throws(JournalError) -> KeyClaim? {
        try await journal?.perform(.lookUp(key, digest: digest))?.claim
    }

    /// The stored response of a key, if there is one.
    func response(of key: String) async -> StoredResponse? {
        guard let journal else { return cache.withLock { $0.response(of: key) } }
        return try? await journal.perform(.lookUp(key, digest: []))?.response
    }

    /// Stores the response to the request that has claimed a key.
    ///
    /// If the journal fails, the claim stays in flight, and after a restart it is interrupted: the
    /// request is not carried out twice.
    func finish(_ claim: UInt64, _ response: StoredResponse) async {
        guard let journal else { return cache.withLock { $0.finish(claim, response) } }
        _ = try? await journal.perform(.finish(claim, response))
    }

    /// Releases a claim whose request has done nothing.
    func release(_ claim: UInt64) async {
        guard let journal else { return cache.withLock { $0.release(claim) } }
        _ = try? await journal.perform(.release(claim))
    }
}

/// The idempotency keys of a node without a journal, and the response to each.
///
/// Its rules are those of the journal.
struct IdempotencyCache: Sendable {
    struct Limits: Sendable {
        /// Keys; above it the oldest finished ones are removed.
        var keys = 100_000
        /// Bytes of the responses; above it the oldest are removed with their keys.
        var answerBytes = 64 * 1024 * 1024
        /// How long a key is stored.
        var lifetime: Duration = .seconds(24 * 60 * 60)
    }

    private struct Entry: Sendable {
        let key: String
        let digest: [UInt8]
        let claimed: Instant
        var answer: StoredResponse?
    }

    private let limits: Limits
    /// The stored keys, by the numbers of their claims, which grow from claim to claim.
    private var entries: [UInt64: Entry] = [:]
    private var numbers: [String: UInt64] = [:]
    /// No stored claim has a lower number.
    private var oldest: UInt64 = 1
    private var next: UInt64 = 1
    private(set) var answerBytes = 0

    init(_ limits: Limits = Limits()) { self.limits = limits }

    var count: Int { entries.count }

    func response(of key: String) -> StoredResponse? {
        numbers[key].flatMap { entries[$0]?.answer }
    }

    mutating func claim(_ key: String, digest: [UInt8], at now: Instant) -> KeyClaim {
        removeExpired(now)
        if let entry = numbers[key].flatMap({ entries[$0] }) {
            guard entry.digest == digest else { return .otherBody }
            return entry.answer.map { .finished($0) } ?? .inFlight
        }
        if entries.count >= limits.keys { removeFinished(entries.count - limits.keys + 1) }
        guard entries.count < limits.keys else { return .tooMany(limit: limits.keys) }
        defer { next += 1 }
        entries[next] = Entry(key: key, digest: digest, claimed: now)
        numbers[key] = next
        return .claimed(number: next)
    }

    /// Stores the response to the request that has claimed a key, unless the claim was removed.
    mutating func finish(_ number: UInt64, _ answer: StoredResponse) {
        guard let entry = entries[number], entry.answer == nil else { return }
        entries[number]?.answer = answer
        answerBytes += answer.body.count
        while answerBytes > limits.answerBytes { removeFinished(1) }
    }

    /// Releases a claim whose request has done nothing.
    mutating func release(_ number: UInt64) {
        if let entry = entries[number], entry.answer == nil { remove(number) }
    }

    private mutating func removeExpired(_ now: Instant) {
        while oldest < next {
            if let entry = entries[oldest] {
                guard now - entry.claimed >= limits.lifetime else { return }
                remove(oldest)
            }
            oldest += 1
        }
    }

    /// Removes the oldest keys that have a response, at most `count`.
    private mutating func removeFinished(_ count: Int) {
        var count = count
        for number in oldest..<next where count > 0 && entries[number]?.answer != nil {
            remove(number)
            count -= 1
        }
    }

    private mutating func remove(_ number: UInt64) {
        guard let entry = entries.removeValue(forKey: number) else { return }
        numbers[entry.key] = nil
        answerBytes -= entry.answer?.body.count ?? 0
    }
}
