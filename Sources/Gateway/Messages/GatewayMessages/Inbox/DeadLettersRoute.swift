// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import MessageBuffers

/// Lists, retries and discards dead letters: `/messages/dead`, `/retry` and `/discard`.
struct DeadLettersRoute: Sendable {
    private typealias Step = (DeadLetterSelection) -> JournalOperation<DeadLetterProgress>

    /// How long one request works on a selection; its response says what is left.
    private static let workTime: Duration = .seconds(10)

    /// `nil` without a journal.
    let consumers: ConsumerQueue?

    func add(to router: inout Router) {
        let limit = Deadline.journal()
        let long = Deadline.journal(after: Self.workTime)
        router.on(.get, "/messages/dead", for: .read, within: limit, respond: list)
        router.on(.delete, "/messages/dead/{number}", for: .operate, within: limit, respond: delete)
        router.on(.post, "/messages/retry", for: .operate, within: long, respond: retry)
        router.on(.post, "/messages/discard", for: .operate, within: long, respond: discard)
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        let query = request.query
        try query.allow("consumer", "after", "limit")
        let after = try query.sequenceNumber("after")
        let operation = JournalOperation.deadLetters(
            of: try Self.consumer(in: query),
            from: (after ?? 0) == .max ? .max : (after ?? 0) + 1,
            limit: try MessagesQuery.limit(query) ?? 100,
            payloadBytes: MessagesRoute.payloadBytes
        )
        let letters = try await consumers.required().journal.answer(to: operation)
        let payloads = letters.reduce(0) { $0 + $1.message.content.count }
        let body = DeadLettersBody(letters: letters.map { DeadLettersBody.Letter($0) })
        return Response(json: body, capacity: 128 + 256 * letters.count + 3 * payloads)
    }

    private func delete(_ request: Request) async throws(Problem) -> Response {
        let number = try SequenceText.read(request.parameters["number"] ?? "", field: "number")
        guard try await consumers.required().journal.answer(to: .deleteDeadLetter(number)) else {
            throw .noSuchDeadLetter(number)
        }
        return Response(.noContent)
    }

    private func retry(_ request: Request) async throws(Problem) -> Response {
        defer { consumers?.wake() }
        return try await work(on: request, by: JournalOperation.retry)
    }

    private func discard(_ request: Request) async throws(Problem) -> Response {
        try await work(on: request, by: JournalOperation.discard)
    }

    /// Takes steps through the letters that the request selects, unless it is a dry run.
    private func work(on request: Request, by step: Step) async throws(Problem) -> Response {
        let query = request.query
        try query.allow("consumer", "after", "through", "dryRun")
        try request.requireNoMembers(of: "a request about dead letters")
        guard let name = try Self.consumer(in: query) else {
            let reason = "The parameter consumer is missing; add consumer=NAME."
            throw .invalidRequest(field: "consumer", reason: reason)
        }
        let after = try query.sequenceNumber("after") ?? 0
        let through = try query.sequenceNumber("through") ?? .max
        let isDry = try query.flag("dryRun") ?? false
        let journal = try consumers.required().journal
        // Letters that come later are left out, or a retry that fails again would never end.
        let last = min(through, journal.statistics.deadLetterNext - 1)
        let all = DeadLetterSelection(of: name, after: after, through: last)
        let end = ContinuousClock.now + Self.workTime
        var rest = isDry ? nil : all
        var done = 0
        while let selection = rest, ContinuousClock.now < end {
            let progress = try await journal.answer(to: step(selection))
            done += progress.ended
            rest = progress.rest
        }
        let left = try await journal.answer(to: .count(all))
        return Response(json: BulkResultBody(consumer: name, done: done, left: left, through: last))
    }

    private static func consumer(in query: Query) throws(Problem) -> String? {
        try query.single("consumer").map { text throws(Problem) in
            try ConsumerName.read(text, field: "consumer")
        }
    }
}

extension DeadLettersBody.Letter {
    fileprivate init(_ letter: DeadLetter) {
        self.init(
            number: letter.number,
            consumer: letter.consumer,
            attempts: max(1, letter.attempts),
            message: MessageBody(
                InboxMessage(letter.message),
                sequence: letter.sequence,
                withPayload: !letter.message.isDamaged
            )
        )
        damaged = letter.message.isDamaged ? true : nil
    }
}
