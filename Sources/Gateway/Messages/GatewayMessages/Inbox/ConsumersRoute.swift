// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import Journal

/// Named consumers of the inbox: `POST /messages/ack`, `GET /consumers`, and
/// `DELETE /consumers/{name}` with its preview.
struct ConsumersRoute: Sendable {
    /// `nil` without a journal.
    let consumers: ConsumerQueue?

    func add(to router: inout Router) {
        let limit = Deadline.journal()
        router.on(.post, "/messages/ack", for: .send, within: limit, respond: acknowledge)
        router.on(.get, "/consumers", for: .status, within: limit, respond: list)
        router.on(.delete, "/consumers/{name}", for: .operate, within: limit, respond: delete)
        router.on(.get, "/consumers/{name}/preview", for: .operate, within: limit, respond: preview)
        DeadLettersRoute(consumers: consumers).add(to: &router)
    }

    private func acknowledge(_ request: Request) async throws(Problem) -> Response {
        let ack = try AckRequest(request)
        let consumers = try consumers.required()
        let unknown = try await Problem.fromJournal { () async throws(JournalError) in
            try await consumers.acknowledge(ack.sequences, by: ack.consumer)
        }
        let acknowledged = ack.sequences.count - unknown.count
        return Response(json: AckResultBody(acknowledged: acknowledged, unknown: unknown))
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let consumers = try await consumers.required().journal.answer(to: .consumers())
        return Response(
            json: ConsumersBody(consumers: consumers.map { ConsumersBody.Consumer($0) })
        )
    }

    private func preview(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let name = request.parameters["name"] ?? ""
        let (effect, isInUse) = try await deletion(of: name)
        let abandoned: Int = isInUse ? 0 : effect.abandoned?.count ?? 0
        return Response(
            json: ConsumerPreviewBody(
                name: name,
                discarded: effect.discarded + abandoned,
                leased: effect.leased,
                kept: effect.kept - abandoned,
                repeated: effect.repeated,
                inUse: isInUse
            )
        )
    }

    private func deletion(of name: String) async throws(Problem)
        -> (effect: ConsumerDeletion, isInUse: Bool)
    {
        let consumers = try consumers.required()
        guard let effect = try await consumers.journal.answer(to: .previewDeletion(of: name)) else {
            throw .noSuchConsumer(name)
        }
        return (effect, await consumers.hasWorker(name, isBusy: effect.isBusy))
    }

    private func delete(_ request: Request) async throws(Problem) -> Response {
        let name = request.parameters["name"] ?? ""
        let journal = try consumers.required().journal
        let (effect, isInUse) = try await deletion(of: name)
        // A request that waits now may be followed by the next only after the longest wait.
        let time = isInUse ? GatewaySettings.longestWait * 2 : nil
        guard try await journal.answer(to: .deleteConsumer(name, workerReturn: time)) else {
            throw .noSuchConsumer(name)
        }
        // After a failure the rest stays unread, which `messages-unread` reports.
        Task {
            var rest = isInUse ? nil : effect.abandoned
            while let messages = rest { rest = try await journal.perform(.giveUp(messages)) }
        }
        // Frees what the consumer has held; after a failure, later writes go on with that.
        Task { while try await journal.perform(.review()) {} }
        return Response(.noContent)
    }
}

extension ConsumerQueue? {
    /// Refuses the request at a node without a journal.
    func required() throws(Problem) -> ConsumerQueue {
        guard let self else { throw .noJournal }
        return self
    }
}

extension ConsumersBody.Consumer {
    fileprivate init(_ status: ConsumerStatus) {
        self.init(
            name: status.name,
            next: status.next,
            leased: status.leased,
            behind: status.behind
        )
        lost = status.lost
        topics = status.topics
        idleSeconds = status.idle.map { Int($0.components.seconds) }
    }
}

/// The body of `POST /messages/ack`: a consumer, and the messages that it is done with.
struct AckRequest: Equatable, Sendable {
    static let limit = 10_000

    let consumer: String
    /// The numbers of the messages, each once.
    let sequences: [UInt64]

    init(_ request: Request) throws(Problem) {
        try request.requireJSON()
        var reader = try JSONBodyReader(request.body)
        var (consumer, sequences): (String?, [UInt64]?)
        while let name = try reader.nextName() {
            switch name {
            case "consumer":
                consumer = try ConsumerName.read(try reader.string(name), field: name)
            case "seqs": sequences = try reader.numbers(name, atMost: Self.limit)
            default:
                throw .unknownField(name, known: ["consumer", "seqs"])
            }
        }
        guard let consumer else {
            throw .invalidRequest(field: "consumer", reason: "The field consumer is missing.")
        }
        guard let sequences else {
            throw .invalidRequest(field: "seqs", reason: "The field seqs is missing.")
        }
        self.consumer = consumer
        var seen: Set<UInt64> = []
        let isAscending = zip(sequences, sequences.dropFirst()).allSatisfy { $0 < $1 }
        self.sequences = isAscending ? sequences : sequences.filter { seen.insert($0).inserted }
    }
}

/// Reads what a named consumer asks `GET /messages` for.
extension ConsumerQueue.Wanted {
    static let names = ["consumer", "lease", "start", "limit", "wait", "pings", "topic"]
    private static let leases = Duration.seconds(1) ... .seconds(3_600)

    /// `nil` if the request names no consumer.
    init?(_ query: Query) throws(Problem) {
        guard let name = try query.single("consumer") else {
            for name in ["lease", "start"] where !query.all(name).isEmpty {
                throw .invalidRequest(
                    field: name,
                    reason: "\(name) works only with a consumer; add consumer=NAME."
                )
            }
            return nil
        }
        for name in query.names where !Self.names.contains(name) {
            guard MessagesQuery.names.contains(name) else {
                throw .unknownParameter(name, known: Self.names)
            }
            throw .invalidRequest(
                field: name,
                reason: "\(name) works only without consumer, which continues after its last "
                    + "message."
            )
        }
        self.init(consumer: try ConsumerName.read(name, field: "consumer"))
        if let limit = try MessagesQuery.limit(query) { self.limit = limit }
        if let wait = try query.wait() { self.wait = wait }
        topics = try MessagesQuery.topics(query)
        pings = try query.flag("pings") != false && topics.isEmpty
        if let text = try query.single("lease") { lease = try Self.lease(text) }
        switch try query.single("start") {
        case nil, "oldest": start = .oldest
        case "next": start = .next
        default: throw .invalidRequest(field: "start", reason: "start must be oldest or next.")
        }
    }

    private static func lease(_ text: String) throws(Problem) -> Duration {
        try .read(text, field: "lease", in: leases, example: "30s")
    }
}

/// Checks the names of consumers: text that people can type.
enum ConsumerName {
    static let bytes = 1...255

    static func read(_ text: String, field: String) throws(Problem) -> String {
        let isPlain = text.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7f }
        guard bytes.contains(text.utf8.count), isPlain else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) must be a name of \(bytes.lowerBound) to \(bytes.upperBound) "
                    + "bytes without control characters."
            )
        }
        return text
    }
}
