// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import JSONText
import Journal
import Messaging
import Reactor
import Synchronization

/// `GET /messages`: the messages that have reached this node.
struct MessagesRoute: Sendable {
    /// A response ends with the message whose payload reaches this size.
    static let payloadBytes = 1024 * 1024

    let feed: Feed
    /// `nil` without a journal.
    let consumers: ConsumerQueue?
    let admission: AccessControl

    func add(to router: inout Router) {
        router.on(.get, "/messages", for: .read, handle: messages)
    }

    private func messages(_ request: Request) throws(Problem) -> Handling {
        if let wanted = try ConsumerQueue.Wanted(request.query) {
            return try lease(wanted, request)
        }
        return list(try MessagesQuery(request.query))
    }

    /// Leases messages to a named consumer, which needs the permission to send.
    private func lease(_ wanted: ConsumerQueue.Wanted, _ request: Request) throws(Problem)
        -> Handling
    {
        if let refusal = admission.refusal(of: .send, to: request) { throw refusal }
        guard let consumers else { throw .noJournal }
        // A response to HEAD has no body, so messages leased for it would be lost for a while.
        guard request.method != .head else { return .now(Self.response(Lease(), wanted)) }
        let deadline = Deadline.journal(after: wanted.wait, cancelsWork: wanted.wait > .zero)
        return .task(deadline) { () async throws(Problem) in
            let outcome = try await Problem.fromJournal { () async throws(JournalError) in
                try await consumers.lease(wanted)
            }
            switch outcome {
            case .leased(let lease):
                var response = Self.response(lease, wanted)
                response.whenLost = consumers.takingBack(lease, of: wanted.consumer)
                return response
            case .tooManyConsumers(let limit): throw .tooManyConsumers(limit)
            case nil: throw .tooManyWaiting
            }
        }
    }

    private static func response(_ lease: Lease, _ wanted: ConsumerQueue.Wanted) -> Response {
        let payloads = lease.entries.reduce(0) { $0 + $1.message.payload.count }
        var json = JSONWriter(capacity: 192 + 224 * lease.entries.count + 3 * payloads)
        json.write(lease, to: wanted.consumer, for: wanted.lease)
        return Response(json: json)
    }

    private func list(_ query: MessagesQuery) -> Handling {
        if let history = feed.history(after: query.after, pings: query.pings) {
            return .task(.journal()) { () async throws(Problem) in
                try await Problem.fromJournal { () async throws(JournalError) in
                    Self.response(try await history.page(query))
                }
            }
        }
        let first = read(query, after: query.after)
        guard first.isEmpty, query.wait > .zero else { return .now(Self.response(first)) }
        let position = ReadPosition(after: first.next - 1)
        return .parked(on: feed.inboxTopic, deadline: query.wait) { last in
            let page = position.advance { read(query, after: $0) }
            return last || !page.isEmpty ? Self.response(page) : nil
        }
    }

    private func read(_ query: MessagesQuery, after: UInt64?) -> InboxPage {
        feed.page(query, after: after, payloadBytes: Self.payloadBytes)
    }

    private static func response(_ page: InboxPage) -> Response {
        let payloads = page.entries.reduce(0) { $0 + $1.message.payload.count }
        var json = JSONWriter(capacity: 128 + 192 * page.entries.count + 3 * payloads)
        json.write(page)
        return Response(json: json)
    }
}

extension InboxPage {
    /// Whether a waiting client goes on waiting.
    fileprivate var isEmpty: Bool { entries.isEmpty && !gap }
}

/// Up to which message a waiting request has read, so that no message is read twice for it.
private final class ReadPosition: Sendable {
    private let after: Atomic<UInt64>

    init(after: UInt64) { self.after = Atomic(after) }

    /// Reads the next page, on the loop of the request.
    func advance(_ read: (UInt64) -> InboxPage) -> InboxPage {
        let page = read(after.load(ordering: .relaxed))
        if page.isEmpty { after.store(page.next - 1, ordering: .relaxed) }
        return page
    }
}

/// The parameters of `GET /messages` without a consumer.
struct MessagesQuery: Equatable, Sendable {
    static let limits = 1...1_000
    static let names = ["after", "limit", "wait", "key", "pings"]

    /// Only messages with a higher number are returned.
    var after: UInt64?
    /// Messages in one response.
    var limit = 100
    /// How long to wait if there is no message.
    var wait: Duration = .zero
    /// Only messages of the ping/pong game with this key are returned.
    var key: String?
    /// Whether pings and pongs are returned.
    var pings = true

    init(_ query: Query) throws(Problem) {
        for pair in query.pairs {
            guard Self.names.contains(pair.name) else {
                throw .unknownParameter(pair.name, known: Self.names + ["consumer"])
            }
        }
        after = try query.sequenceNumber("after")
        if let limit = try Self.limit(query) { self.limit = limit }
        if let wait = try query.wait() { self.wait = wait }
        key = try query.single("key")
        pings = try Self.pings(query)
    }

    /// Reads `pings`, which is true if it is not given.
    static func pings(_ query: Query) throws(Problem) -> Bool {
        switch try query.single("pings") {
        case nil, "true": return true
        case "false": return false
        default: throw .invalidRequest(field: "pings", reason: "pings must be true or false.")
        }
    }

    /// Reads `limit`, if it is given.
    static func limit(_ query: Query) throws(Problem) -> Int? {
        guard let text = try query.single("limit") else { return nil }
        guard let limit = Int(digits: text), limits.contains(limit) else {
            throw .invalidRequest(
                field: "limit",
                reason: "limit must be a whole number from \(limits.lowerBound) to "
                    + "\(limits.upperBound)."
            )
        }
        return limit
    }
}

/// Reads older messages from the journal, which memory does not hold any more.
struct InboxHistory: Sendable {
    /// Pieces of the inbox that are searched for one response.
    private static let pieces = 16
    /// Messages of one piece.
    private static let pieceMessages = 1_000

    let journal: JournalStore

    /// Returns the same page as `Inbox.page`.
    ///
    /// With a key, the search may end early, even without a message; the client goes on from
    /// `next`.
    func page(_ query: MessagesQuery) async throws(JournalError) -> InboxPage {
        let after = query.after ?? 0
        var page = InboxPage(next: after + 1, oldest: 0, gap: false)
        for number in 1...Self.pieces {
            let piece = try await journal.perform(
                .page(
                    from: page.next,
                    limit: query.key == nil ? query.limit : Self.pieceMessages,
                    payloadBytes: MessagesRoute.payloadBytes,
                    pings: query.pings
                )
            )
            if number == 1 {
                // Numbers below the first belong to an earlier journal, so they leave no gap.
                page.gap = (after == 0 ? piece.first - 1 : after) < piece.deleted
            }
            (page.next, page.oldest) = (piece.next, piece.oldest)
            for entry in piece.entries {
                guard page.entries.count < query.limit else {
                    page.next = entry.sequence
                    break
                }
                let message = InboxMessage(entry.message)
                if let key = query.key, message.pingPong?.key != key { continue }
                page.entries.append(InboxPage.Entry(sequence: entry.sequence, message: message))
            }
            if query.key == nil || !page.entries.isEmpty || piece.entries.isEmpty { break }
        }
        return page
    }
}

extension MessageBody {
    init(_ message: InboxMessage, sequence: UInt64, withPayload: Bool = true) {
        self.init(
            seq: sequence,
            receivedAt: Timestamp.rfc3339(unixMilliseconds: message.receivedAtUnixMilliseconds),
            from: message.sender,
            via: message.carrier.rawValue,
            bytes: message.payload.count
        )
        topic = message.topic
        key = message.pingPong?.key
        value = message.pingPong?.value
        guard withPayload else { return }
        text = String(validating: message.payload, as: UTF8.self)
        base64 = Base64.encode(message.payload)
    }
}

/// Pages of messages, written one by one: an array of bodies would hold every payload again.
extension JSONWriter {
    /// Writes a `MessagesBody`.
    mutating func write(_ page: InboxPage) {
        openObject()
        key("messages")
        openArray()
        var writer = MessageWriter()
        for entry in page.entries {
            writer.write(JournalMessage(entry.message), sequence: entry.sequence, to: &self)
        }
        closeArray()
        member("next", page.next)
        member("oldest", page.oldest)
        member("gap", page.gap)
        closeObject()
    }

    /// Writes a `LeaseBody`.
    mutating func write(_ lease: Lease, to consumer: String, for duration: Duration) {
        openObject()
        member("consumer", consumer)
        key("messages")
        openArray()
        var writer = MessageWriter()
        for entry in lease.entries {
            writer.write(entry.message, sequence: entry.sequence, attempt: entry.attempt, to: &self)
        }
        closeArray()
        if lease.entries.isEmpty {
            key("leaseUntil")
            null()
        } else {
            let end = WallClock.milliseconds + Int64(duration / .milliseconds(1))
            member("leaseUntil", Timestamp.rfc3339(unixMilliseconds: end))
        }
        member("behind", lease.behind)
        member("lost", lease.lost)
        member("dead", lease.dead)
        closeObject()
    }
}
