// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// The messages of `pingctl consume NAME -- COMMAND`: leases them, and acknowledges them.
final class InboxSource: WorkSource {
    typealias Item = LeaseBody.Leased

    private let consumer: ConsumerLink
    private var leasing: Polling
    private var acknowledging: Polling
    /// The messages that are done, and not acknowledged yet.
    private var done: [UInt64] = []
    /// How many of `done` the latest acknowledgement carries.
    private var sentCount: Int = 0
    private(set) var isOver: Bool = false

    init(_ consumer: ConsumerLink) {
        self.consumer = consumer
        var reconnection: Reconnection = consumer.reconnection
        leasing = Polling(consumer.client, reconnection)
        // An acknowledgement follows a lease, so its node has been connected.
        reconnection.succeed()
        acknowledging = Polling(consumer.client, reconnection)
    }

    var pool: TransferPool { consumer.client.pool }
    var reporting: Int { done.count }

    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        let lease: ContinuousClock.Instant? = hasRoom && !isOver ? leasing.nextDeadline : nil
        return [lease, done.isEmpty ? nil : acknowledging.nextDeadline].earliest
    }

    func take(room: Int) throws(PingctlError) -> [Work<Item>] {
        guard room > 0, !isOver else { return [] }
        let consumer = consumer
        let page: LeaseBody? = try leasing.advance(
            consumer.leasing(limit: room, margin: CommandRun.margin)
        ) { reply throws(PingctlError) in
            try consumer.client.answer(to: reply, for: LeaseBody.self).body
        }
        guard let page else { return [] }
        consumer.complain(page.missed)
        if page.messages.isEmpty {
            isOver = consumer.options.drain && page.missed.isEmpty
            leasing.slowDown()
        }
        return try page.messages.prefix(room).map { leased throws(PingctlError) in
            try consumer.work(leased, leased.message, attempt: leased.attempt)
        }
    }

    func end(_ item: Item, with outcome: CommandOutcome) -> WorkResult {
        let result: WorkResult = consumer.result(of: item.message, attempt: item.attempt, outcome)
        if result == .finished { done.append(item.message.seq) }
        return result
    }

    func advanceReports() throws(PingctlError) {
        guard !done.isEmpty else { return }
        if acknowledging.askingSince == nil { sentCount = done.count }
        let client: NodeClient = consumer.client
        let request: TransferRequest = client.acknowledging(done, by: consumer.name)
        do throws(PingctlError) {
            let result: AckResultBody? = try acknowledging.advance(request) {
                reply throws(PingctlError) in
                try client.answer(to: reply, for: AckResultBody.self).body
            }
            guard let result else { return }
            done.removeFirst(sentCount)
            consumer.complain(result.missed(by: consumer.name))
        } catch {
            acknowledging.cancel()
            done = []
            throw error
        }
    }

    func stop() {
        isOver = true
        leasing.cancel()
    }
}

/// The letters of `pingctl consume NAME --dead`: reads each once, and deletes those that succeed.
final class DeadLetterSource: WorkSource {
    typealias Item = (number: UInt64, message: MessageBody, attempt: Int)

    private let consumer: ConsumerLink
    /// The number of the last letter that was read.
    private var last: UInt64 = 0
    private(set) var hasFoundLetter: Bool = false
    private(set) var isOver: Bool = false

    init(_ consumer: ConsumerLink) { self.consumer = consumer }

    var pool: TransferPool { consumer.client.pool }

    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        hasRoom && !isOver ? .now : nil
    }

    func take(room: Int) throws(PingctlError) -> [Work<Item>] {
        guard room > 0, !isOver else { return [] }
        let query = QueryText(["consumer": consumer.name, "after": "\(last)", "limit": "1"])
        let page = try consumer.client.ask("/messages/dead" + query.text, for: DeadLettersBody.self)
        guard let letter = page.body.letters.first else {
            isOver = true
            return []
        }
        last = letter.number
        let topics: [String] = consumer.options.consumer.topic
        guard topics.isEmpty || topics.contains(letter.message.topic ?? "") else { return [] }
        hasFoundLetter = true
        guard letter.damaged != true else {
            consumer.complain(["dead letter \(letter.number) is damaged, and is left out"])
            return []
        }
        let item: Item = (letter.number, letter.message, letter.attempts + 1)
        return [try consumer.work(item, item.message, attempt: item.attempt)]
    }

    func end(_ item: Item, with outcome: CommandOutcome) throws(PingctlError) -> WorkResult {
        let result: WorkResult = consumer.result(of: item.message, attempt: item.attempt, outcome)
        if result == .finished { try consumer.client.delete("/messages/dead/\(item.number)") }
        return result
    }

    func stop() { isOver = true }
}

/// A consumer of the inbox: its requests, and what its command gets.
struct ConsumerLink {
    let name: String
    let options: ConsumeCommand
    let client: NodeClient
    let session: CommandContext

    var reconnection: Reconnection { options.staying.reconnection(session.console) }

    /// The request for messages; see `ConsumerOptions.target`.
    func leasing(limit: Int, margin: Duration = .zero) -> TransferRequest {
        let wait: Duration? = options.drain ? nil : Polling.usualWait
        return client.request(
            options.consumer.target(of: name, limit: limit, wait: wait, margin: margin),
            waiting: wait ?? .zero
        )
    }

    func complain(_ sentences: [String]) {
        for sentence in sentences { session.console.complain(sentence) }
    }

    fileprivate func work<Item>(
        _ item: Item,
        _ message: MessageBody,
        attempt: Int
    ) throws(PingctlError) -> Work<Item> {
        var variables: [String: String] = session.environment
        variables["PINGCTL_CONSUMER"] = name
        variables["PINGCTL_MESSAGE_SEQ"] = "\(message.seq)"
        variables["PINGCTL_MESSAGE_FROM"] = message.from
        variables["PINGCTL_MESSAGE_TOPIC"] = message.topic
        variables["PINGCTL_MESSAGE_VIA"] = message.via
        variables["PINGCTL_MESSAGE_ATTEMPT"] = "\(attempt)"
        variables["PINGCTL_MESSAGE_RECEIVED_AT"] = message.receivedAt
        let input: [UInt8] = try client.payload(inBase64: message.base64)
        return Work(item: item, variables: variables, input: input)
    }

    /// Says why the command has failed, if it has.
    fileprivate func result(of message: MessageBody, attempt: Int, _ outcome: CommandOutcome)
        -> WorkResult
    {
        guard let reason = outcome.failure else { return .finished }
        let time: String = attempt == 1 ? "" : " (attempt \(attempt))"
        let advice: String = outcome.isLate ? "; give it a longer --lease" : ""
        session.console.complain("message \(message.seq)\(time): \(reason)\(advice)")
        return .failed
    }
}
