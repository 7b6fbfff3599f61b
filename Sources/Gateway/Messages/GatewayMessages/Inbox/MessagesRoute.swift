// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Journal
import MessageBuffers
import Messaging
import Reactor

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
        var query = try MessagesQuery(request.query)
        if request.method == .head { query.isPeeking = true }
        return list(query)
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
            case .otherTopics(let topics): throw .otherTopics(topics, of: wanted.consumer)
            case nil: throw .tooManyWaiting
            }
        }
    }

    private static func response(_ lease: Lease, _ wanted: ConsumerQueue.Wanted) -> Response {
        let payloads = lease.entries.reduce(0) { $0 + $1.message.content.count }
        var json = JSONWriter(capacity: 192 + 224 * lease.entries.count + 3 * payloads)
        json.write(lease, to: wanted.consumer, for: wanted.lease)
        return Response(json: json)
    }

    private func list(_ query: MessagesQuery) -> Handling {
        let reader = PageRequest(query, of: feed)
        let history = feed.history(for: query, after: query.after)
        // A page of the journal may have no message of the topics, and then the request waits on.
        if let history, query.topics.isEmpty || query.wait < .seconds(1) {
            return .task(.journal()) { () async throws(Problem) in
                try await Problem.fromJournal { () async throws(JournalError) in
                    reader.response(try await history.page(query, after: query.after))
                }
            }
        }
        if let response = reader.response(isLast: query.wait == .zero) { return .now(response) }
        return .parked(on: feed.inboxTopic, deadline: query.wait, check: reader.response(isLast:))
    }
}

/// The parameters of `GET /messages` without a consumer.
struct MessagesQuery: Equatable, Sendable {
    static let limits = 1...1_000
    static let names = ["after", "limit", "wait", "key", "pings", "topic", "peek"]
    /// Topics that one request may name.
    private static let topicLimit: Int = 16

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
    /// Only messages with one of these topics are returned, unless it is empty.
    var topics: [String] = []
    /// Whether the client only looks, so that the messages go on waiting for their reader.
    var isPeeking: Bool = false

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
        topics = try Self.topics(query)
        pings = try query.flag("pings") != false && topics.isEmpty
        isPeeking = try query.flag("peek") ?? false
    }

    /// Reads `topic`, which may be repeated.
    static func topics(_ query: Query) throws(Problem) -> [String] {
        let names = query.all("topic")
        guard names.count <= topicLimit else {
            let reason = "topic may be given \(topicLimit) times; leave it out for all messages."
            throw .invalidRequest(field: "topic", reason: reason)
        }
        return try names.map(SendRequest.topic)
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
            let end = UnixTime.now.milliseconds + Int64(duration / .milliseconds(1))
            member("leaseUntil", Timestamp.rfc3339(unixMilliseconds: end))
        }
        member("behind", lease.behind)
        member("lost", lease.lost)
        member("dead", lease.dead)
        closeObject()
    }
}
