// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import HTTP1
import HTTPServer
import Journal
import Reactor
import Synchronization
import WireSecurity

/// Carries out each request once, however often it is sent with the same `Idempotency-Key`.
///
/// The first request is carried out and its response stored; a repetition gets that response. A
/// response that says that nothing was done is not stored, so the client can try again.
final class Idempotency: Sendable {
    /// The header field of a repeated response.
    static let replayed = "Idempotency-Replayed"

    private struct Counts: Sendable {
        var claimed: UInt64 = 0
        var replayed: UInt64 = 0
        var refused: UInt64 = 0
    }

    private let store: IdempotencyStore
    private let counts = Mutex(Counts())

    init(_ journal: JournalStore?) { store = IdempotencyStore(journal) }

    /// Carries out a request, which may have a key.
    ///
    /// - `timeout`: how long `work` may take to respond.
    /// - `work`: runs at most once, on any thread.
    /// - Throws: that the key is malformed, or what `work` throws for a request without a key.
    func once(
        _ request: Request,
        within timeout: Duration,
        _ work: @escaping @Sendable () throws(Problem) -> Handling
    ) throws(Problem) -> Handling {
        guard let key = try IdempotencyKey(request.fields) else { return try work() }
        let digest = RequestDigest.of(request)
        return .task(.journal(after: timeout)) { [self] in
            await response(to: key.text, digest, work)
        }
    }

    private func response(
        to key: String,
        _ digest: [UInt8],
        _ work: @Sendable () throws(Problem) -> Handling
    ) async -> Response {
        let problem: Problem
        do throws(JournalError) {
            switch try await store.claim(key, digest: digest) {
            case .claimed(let number):
                counts.withLock { $0.claimed += 1 }
                return await carryOut(work, number)
            case .finished(let answer):
                counts.withLock { $0.replayed += 1 }
                return Response(replaying: answer)
            case .inFlight: problem = .keyInFlight
            case .interrupted: problem = .keyInterrupted
            case .otherBody: problem = .keyReused
            case .tooMany: problem = .overloaded
            }
        } catch {
            return Problem.journal(error).response
        }
        counts.withLock { $0.refused += 1 }
        return problem.response
    }

    /// Carries out the request that has claimed a key, and stores its response.
    ///
    /// It waits until the deadline of the work, also if the client has gone. Otherwise a node that
    /// never answers would leave the key in flight as long as keys are stored.
    private func carryOut(
        _ work: @Sendable () throws(Problem) -> Handling,
        _ claim: UInt64
    ) async -> Response {
        let outcome = await Reply.response { Reply(to: $0, work) }
        let (response, isInTime) = outcome ?? (Problem.nodeUnresponsive.response, true)
        // After the deadline it is mostly unknown what was done: that response is stored.
        if response.saysNothingWasDone, isInTime || response.fields.contains("Retry-After") {
            await store.release(claim)
        } else {
            await store.finish(claim, StoredResponse(response))
        }
        return response
    }

    private static let metrics: [Metric<(counts: Counts, keys: Int)>] = [
        .counter(
            "idempotency_keys",
            "Requests with an Idempotency-Key, by result.",
            by: "outcome",
            series: [
                .init("claimed", named: "idempotency-keys-claimed") { $0.counts.claimed },
                .init("replayed", named: "idempotency-keys-replayed") { $0.counts.replayed },
                .init("refused", named: "idempotency-keys-refused") { $0.counts.refused },
            ]
        ),
        .gauge("idempotency_held_keys", "Idempotency keys remembered.", named: "idempotency-keys") {
            $0.keys
        },
    ]

    var readings: Readings { Readings(Self.metrics, of: (counts.withLock { $0 }, store.count)) }
}

extension StoredResponse {
    fileprivate init(_ response: Response) {
        self.init(
            status: Int(response.status.code),
            type: response.fields["Content-Type"] ?? "",
            body: response.body
        )
    }
}

extension Response {
    /// Repeats a stored response.
    fileprivate init(replaying answer: StoredResponse) {
        self.init(
            HTTPStatus(UInt16(clamping: min(max(answer.status, 100), 599))),
            fields: ["Cache-Control": "no-store", Idempotency.replayed: "true"],
            body: answer.body
        )
        if !answer.type.isEmpty { fields.append("Content-Type", answer.type) }
    }

    /// Whether the request may be carried out when it is repeated.
    fileprivate var saysNothingWasDone: Bool {
        (400..<500).contains(status.code) || status.code == 503 || status.code == 507
    }
}

/// The value of `Idempotency-Key`, by which a repeated request is recognised
/// (draft-ietf-httpapi-idempotency-key-header).
struct IdempotencyKey: Equatable, Sendable {
    static let field = "Idempotency-Key"
    /// The longest key in bytes, without quotation marks; the draft sets no limit.
    static let limitBytes = 255

    let text: String

    /// Reads the header field; `nil` if the request has none.
    ///
    /// The key is a string of RFC 8941; its quotation marks may be missing, since many users of
    /// `curl` leave them out.
    init?(_ fields: HeaderFields) throws(Problem) {
        guard let value = fields[Self.field] else { return nil }
        guard fields.values(of: Self.field).count == 1 else {
            throw Self.refusal("is repeated")
        }
        text = try Self.unquoted(value)
    }

    private static func unquoted(_ value: String) throws(Problem) -> String {
        var bytes = Array(value.utf8)
        if bytes.first == UInt8(ascii: "\"") {
            guard bytes.count >= 2, bytes.last == UInt8(ascii: "\"") else {
                throw refusal("begins with a quotation mark, but does not end with one")
            }
            bytes = try unescaped(bytes[1..<(bytes.count - 1)])
        }
        guard !bytes.isEmpty else { throw refusal("is empty") }
        guard bytes.count <= limitBytes else {
            throw refusal("has \(bytes.count) bytes; the limit is \(limitBytes)")
        }
        guard bytes.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw refusal("must be visible ASCII characters without spaces")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Removes the escapes of RFC 8941, which exist for quotation marks and backslashes only.
    private static func unescaped(_ bytes: ArraySlice<UInt8>) throws(Problem) -> [UInt8] {
        let (quotationMark, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        var plain: [UInt8] = []
        var rest = bytes.makeIterator()
        while var byte = rest.next() {
            guard byte != quotationMark else {
                throw refusal("has an unescaped quotation mark in the middle")
            }
            if byte == backslash {
                guard let escaped = rest.next() else {
                    throw refusal("ends with an incomplete escape")
                }
                guard escaped == quotationMark || escaped == backslash else {
                    throw refusal("has an invalid escape; only \\\" and \\\\ are allowed")
                }
                byte = escaped
            }
            plain.append(byte)
        }
        return plain
    }

    private static func refusal(_ reason: String) -> Problem {
        .invalidRequest(field: field, reason: "\(field) \(reason).")
    }
}

/// Tells whether two requests with the same key are the same request.
enum RequestDigest {
    /// Returns the SHA-256 of method, path, parameters, and the body with its type.
    static func of(_ request: Request) -> [UInt8] {
        var content: [UInt8] = []
        content.reserveCapacity(request.body.count + 256)
        // Each part follows its length, so that two requests cannot be the same bytes cut
        // differently.
        func add(_ bytes: some Collection<UInt8>) {
            withUnsafeBytes(of: UInt64(bytes.count).bigEndian) { content.append(contentsOf: $0) }
            content.append(contentsOf: bytes)
        }
        add("\(request.method)".utf8)
        add(request.path.utf8)
        for pair in request.query.pairs {
            add(pair.name.utf8)
            add(pair.value.utf8)
        }
        add((request.fields["Content-Type"] ?? "").utf8)
        add(request.body)
        return ContentHash.sha256(content)
    }
}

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

extension WallClock {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    static var milliseconds: Int64 { microseconds / 1_000 }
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
