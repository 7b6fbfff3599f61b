// SPDX-License-Identifier: Apache-2.0

import Determinism
import Testing

@testable import Journal

/// One question at random, to a journal and to its model.
struct Asking {
    let journal: JournalStore
    /// Where it happened, to find it again.
    let place: String
    var model: Model
    var chance: SplitMix64

    private mutating func below(_ count: Int) -> Int { chance.index(below: count) }

    private mutating func word(_ words: [String]) -> String { words[below(words.count)] }

    private mutating func message() -> JournalMessage {
        let text = String(repeating: word(["a", "b", "c"]), count: below(120))
        var message = JournalMessage(text, from: below(4) == 0 ? nil : word(["alpha", "b\0eta"]))
        message.isTransient = below(4) == 0
        message.topic = message.isTransient ? nil : topics().first
        if below(3) == 0 { message.carrier = "packet" }
        // Older than every timeout, whatever the time of day is wrong by.
        message.receivedAtUnixMilliseconds = 0
        return message
    }

    private mutating func topics() -> [String] { [[], [], ["x"], ["y"], ["x", "y"]][below(5)] }

    private mutating func stream() -> SenderStream {
        let number = UInt64(below(3))
        return below(2) == 0 ? .outbox(number) : .lane(high: number, low: 7)
    }

    private func expect<Answer: Equatable & Sendable>(
        _ operation: JournalOperation<Answer>,
        _ expected: Answer,
        _ what: String
    ) async throws {
        let answer = try await journal.perform(operation)
        try #require(answer == expected, "\(what): \(place)")
    }

    mutating func ask() async throws {
        // Each operation that writes ends with this.
        defer { model.inbox.trim() }
        switch below(8) {
        case 0, 1: try await askInbox()
        case 2, 3: try await askConsumers()
        case 4, 5: try await askOutbox()
        case 6: try await askKeys()
        default: try await askMembers()
        }
    }

    private mutating func askInbox() async throws {
        let message = message()
        switch below(5) {
        case 0:
            let expected = AppendResult.stored(
                sequence: model.inbox.append(message, isDurable: false)
            )
            try await expect(.receive([(message, nil)]), [expected], "append")
        case 1, 2:
            let place = StreamPosition(
                peer: word(["alpha", "beta", "gamma", "a\0b"]),
                stream: stream(),
                sequence: UInt64(below(40)) + model.inbox.next
            )
            let expected = model.receive(message, at: place)
            try await expect(.receive([(message, place)]), [expected], "receive")
        case 3:
            let first = UInt64(max(0, Int(model.inbox.next) - below(20)))
            let numbers = first...first + UInt64(below(4))
            model.inbox.fetch(numbers)
            try await journal.perform(.fetched([numbers]))
        default:
            let (first, limit, topics) = (
                UInt64(below(Int(model.inbox.next) + 2)), below(6), topics()
            )
            try await expect(
                .page(from: first, limit: limit, payloadBytes: .max, topics: topics),
                model.inbox.page(from: first, limit: limit, topics: topics),
                "page"
            )
        }
    }

    private mutating func askConsumers() async throws {
        let name = word(["one", "two", "three"])
        switch below(6) {
        case 0, 1, 2:
            let (limit, seconds) = (below(5), below(20))
            let start: ConsumerStart = below(2) == 0 ? .oldest : .next
            let (pings, topics) = (below(4) > 0, topics())
            let expected = model.inbox.lease(name, start, topics, limit, seconds, pings: pings)
            let operation = JournalOperation.lease(
                to: name,
                from: start,
                topics: topics,
                limit: limit,
                payloadBytes: .max,
                for: .seconds(seconds),
                transient: pings
            )
            try await expect(operation, expected, "lease")
        case 3, 4:
            var sequences = [UInt64(below(Int(model.inbox.next) + 2))]
            if let held = model.inbox.consumers[name]?.held.keys.sorted().first {
                sequences.append(held)
            }
            let expected = model.inbox.acknowledge(sequences, name)
            try await expect(.acknowledge(sequences, by: name), expected, "acknowledge")
        default:
            guard below(4) == 0 else {
                let number = model.inbox.dead.first?.number ?? 0
                let expected = !model.inbox.dead.isEmpty
                if expected { model.inbox.dead.removeFirst() }
                return try await expect(.deleteDeadLetter(number), expected, "discard")
            }
            let expected = model.inbox.deleteConsumer(name)
            try await expect(.deleteConsumer(name), expected, "forget")
        }
    }

    private mutating func askOutbox() async throws {
        let recipient = word(["beta", "gamma"])
        let number = UInt64(max(0, Int(model.outboxNext) - below(12)))
        switch below(6) {
        case 0, 1:
            let payload = [UInt8](repeating: 9, count: below(150))
            let seconds = below(60)
            let expected = model.post(payload, to: recipient, seconds)
            let operation = JournalOperation.post(
                payload,
                to: [recipient],
                as: "m",
                ttl: .seconds(seconds)
            )
            try await expect(operation, expected, "post")
        case 2:
            let expected = model.due(recipient)
            let operation = JournalOperation.due(for: recipient, limit: .max, payloadBytes: .max)
            try await expect(operation, expected, "due")
        case 3:
            let seconds = below(10)
            let expected = model.postpone(number, seconds)
            try await expect(.postpone(number, for: .seconds(seconds)), expected, "postpone")
        case 4:
            let status: OutboxStatus = below(2) == 0 ? .delivered : .sent
            let expected = model.complete(number, status) ? [number] : []
            try await expect(.complete([number], as: status), expected, "complete")
        default:
            let expected = model.expire()
            // Of those that end in one moment, either may be named first.
            let expired = try await journal.perform(.expire(limit: 99)).map(\.number)
            try #require(expired.sorted() == expected.sorted(), "expire: \(place)")
        }
    }

    private mutating func askKeys() async throws {
        let number = UInt64(max(0, Int(model.keyNext) - 1 - below(6)))
        switch below(4) {
        case 0, 1:
            let key = word(["k1", "k2", "k3", "k4", "k5", "k6", "k7"])
            let digest = [UInt8](repeating: UInt8(below(5) / 4), count: 32)
            let expected = model.claim(key, digest)
            try await expect(.claim(key, digest: digest), expected, "claim")
        case 2:
            let body = [UInt8](repeating: 5, count: below(40))
            let answer = StoredResponse(
                status: 200 + below(3),
                type: word(["", "a/b"]),
                body: body
            )
            let expected = model.finish(number, answer)
            try await expect(.finish(number, answer), expected, "finish")
        default:
            let expected = model.release(number)
            try await expect(.release(number), expected, "release")
        }
    }

    private mutating func askMembers() async throws {
        let name = word(["a", "b", "c", "d", "e"])
        if below(5) == 0 {
            model.leave(name)
            try await journal.perform(.updateMembers(seen: [], left: [name]))
        } else {
            let member = KnownMember(name: name, address: "10.0.0.\(below(250)):7946")
            model.remember(member)
            try await journal.perform(.updateMembers(seen: [member]))
        }
        try await expect(.members(limit: 99), model.known, "members")
    }

    /// Everything that can be asked, and what is counted.
    func compareAll() async throws {
        let inbox = try await journal.everything()
        try #require(inbox.map(\.sequence) == model.inbox.rows.map(\.sequence), "inbox: \(place)")
        try #require(inbox.map(\.message) == model.inbox.rows.map(\.message), "inbox: \(place)")
        let letters = JournalOperation.deadLetters(limit: 99, payloadBytes: .max)
        try await expect(letters, model.inbox.dead, "dead letters")
        try await expect(.consumers(), model.inbox.statuses, "consumers")
        let copies = try await journal.perform(.copies(of: "m"))
        try #require(copies.map(\.number) == model.outbox.map(\.number), "outbox: \(place)")
        try #require(copies.map(\.status) == model.outbox.map(\.status), "outbox: \(place)")
        for stream in model.streams {
            let operation = JournalOperation.highest(of: stream.peer, in: stream.stream)
            try await expect(operation, stream.highest, "stream")
        }
        let statistics = journal.statistics
        let waiting = model.outbox.count { $0.status == .waiting }
        try #require(statistics.inboxMessages == model.inbox.rows.count, "\(place)")
        try #require(statistics.backlog.durable == model.inbox.owed(durable: true), "\(place)")
        try #require(statistics.backlog.others == model.inbox.owed(durable: false), "\(place)")
        try #require(
            statistics.backlog.unread == model.inbox.rows.count(where: \.isUnread),
            "\(place)"
        )
        let recipients = try await journal.perform(.recipients(limit: 9))
        try #require(recipients.map(\.held.messages).reduce(0, +) == waiting, "\(place)")
        try #require(statistics.outboxMessages == waiting, "\(place)")
        try #require(statistics.keys == model.keys.count, "\(place)")
        try #require(statistics.deadLetters == model.inbox.dead.count, "\(place)")
        try #require(statistics.streams == model.streams.count, "\(place)")
        try #require(statistics.members == model.members.count, "\(place)")
        let bytes = model.inbox.rows.map(\.message.size).reduce(0, +)
        try #require(statistics.inboxBytes == bytes, "\(place)")
    }
}
