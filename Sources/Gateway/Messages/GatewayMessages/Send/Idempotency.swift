// SPDX-License-Identifier: Apache-2.0

import Counting
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Journal
import Synchronization
import WireSecurity

/// Carries out each request once, however often it is sent with the same `Idempotency-Key`.
///
/// The first request is carried out and its response stored; a repetition gets that response. A
/// response that says that nothing was done is not stored, so the client can try again.
final class Idempotency: Sendable {
    private struct Counts: Sendable {
        var claimed: UInt64 = 0
        var replayed: UInt64 = 0
        var refused: UInt64 = 0
    }

    /// Requests with a key that may be in progress at once.
    private static let runningLimit: Int = 100_000

    private let store: IdempotencyStore
    /// The digests of the requests in progress, by their keys.
    private let running = Mutex<[String: [UInt8]]>([:])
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
        guard let key = try RequestKey(request) else { return try work() }
        return .task(.journal(after: timeout)) { [self] in
            await alone(with: key) { () async throws(JournalError) in
                let claim = try await store.claim(key.text, digest: key.digest)
                guard case .claimed(let number) = claim else {
                    return await response(to: key, claim)
                }
                counts.withLock { $0.claimed += 1 }
                return await carryOut(work, number)
            }
        }
    }

    /// Carries out a request whose effect is one operation of the journal.
    ///
    /// `work` gets the key if it is new, and must store it in that operation. So a restart leaves
    /// no doubt whether a request was carried out.
    func onceInJournal(
        _ request: Request,
        within deadline: Deadline,
        _ work: @escaping @Sendable (RequestKey?) async throws(Problem) -> Response
    ) throws(Problem) -> Handling {
        guard let key = try RequestKey(request) else {
            return .task(deadline) { () async throws(Problem) in try await work(nil) }
        }
        return .task(deadline) { [self] in
            await alone(with: key) { () async throws(JournalError) in
                if let claim = try await store.lookUp(key.text, digest: key.digest) {
                    return await response(to: key, claim)
                }
                counts.withLock { $0.claimed += 1 }
                do throws(Problem) { return try await work(key) } catch { return error.response }
            }
        }
    }

    /// Runs `body`, unless another request with the key is in progress.
    private func alone(
        with key: RequestKey,
        _ body: () async throws(JournalError) -> Response
    ) async -> Response {
        let refusal: KeyClaim? = running.withLock { running in
            if let digest = running[key.text] {
                return digest == key.digest ? .inFlight : .otherBody
            }
            guard running.count < Self.runningLimit else { return .tooMany(limit: running.count) }
            running[key.text] = key.digest
            return nil
        }
        if let refusal { return await response(to: key, refusal) }
        defer { running.withLock { $0[key.text] = nil } }
        do throws(JournalError) { return try await body() } catch {
            return Problem.journal(error).response
        }
    }

    /// The response to a request that does not get its key.
    private func response(to key: RequestKey, _ claim: KeyClaim) async -> Response {
        let problem: Problem
        switch claim {
        case .finished(let answer):
            counts.withLock { $0.replayed += 1 }
            return Response(replaying: answer)
        case .inFlight, .claimed: problem = .keyInFlight
        case .interrupted: problem = .keyInterrupted
        case .tooMany: problem = .overloaded
        case .otherBody:
            // Lets a client that cuts its input differently find the end of the first batch.
            let messages = await store.response(of: key.text)?.body.member("messages") {
                $0.plainUnsigned()
            }
            problem = Problem.keyReused.with(\.messages, messages.map { Int(clamping: $0) })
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
        let stored = StoredResponse(response)
        if stored.saysNothingWasDone, isInTime || response.fields.contains("Retry-After") {
            await store.release(claim)
        } else {
            await store.finish(claim, stored)
        }
        return response
    }

    private static let metrics: [Metric<(counts: Counts, keys: Int)>] = [
        .counter(
            "idempotency_keys",
            "Requests with an Idempotency-Key.",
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

    var readings: Readings {
        Readings(Self.metrics, of: (counts.withLock { $0 }, store.count))
    }
}

extension StoredResponse {
    init(_ response: Response) {
        self.init(
            status: Int(response.status.code),
            type: response.fields["Content-Type"] ?? "",
            body: response.body
        )
    }

    /// Whether the request may be carried out when it is repeated.
    ///
    /// A 502 is `retryable` only if it is known that no copy has arrived.
    fileprivate var saysNothingWasDone: Bool {
        guard status != 502 else { return body.member("retryable") { try? $0.bool() } == true }
        return (400..<500).contains(status) || status == 503 || status == 507
    }
}

extension Response {
    /// Repeats a stored response.
    fileprivate init(replaying answer: StoredResponse) {
        self.init(
            HTTPStatus(UInt16(clamping: min(max(answer.status, 100), 599))),
            fields: ["Cache-Control": "no-store", IdempotencyKey.replayedField: "true"],
            body: answer.body
        )
        if !answer.type.isEmpty { fields.append("Content-Type", answer.type) }
    }
}

/// The idempotency key of a request, and the digest of the request.
struct RequestKey: Sendable {
    let text: String
    let digest: [UInt8]

    /// `nil` if the request has no key.
    fileprivate init?(_ request: Request) throws(Problem) {
        guard let key = try IdempotencyKey(request.fields) else { return nil }
        text = key.text
        digest = RequestDigest.of(request)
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
