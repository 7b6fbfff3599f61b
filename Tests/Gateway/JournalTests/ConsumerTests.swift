// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Journal

@Suite(.scoped)
struct ConsumerTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    private func append(_ texts: [String], to journal: JournalStore) async throws {
        for text in texts {
            _ = try await journal.append(JournalMessage(text))
        }
    }

    private func lease(
        _ journal: JournalStore,
        _ name: String = "billing",
        from start: ConsumerStart = .oldest,
        limit: Int = 10,
        seconds: Int = 30,
        transient: Bool = true
    ) async throws -> Lease {
        let operation = JournalOperation.lease(
            to: name,
            from: start,
            limit: limit,
            payloadBytes: 1_000,
            for: .seconds(seconds),
            transient: transient
        )
        switch try await journal.perform(operation) {
        case .leased(let lease): return lease
        case .tooManyConsumers(let limit): throw Refused(limit: limit)
        case .otherTopics: throw Refused(limit: 0)
        }
    }

    private struct Refused: Error { let limit: Int }

    @Test func `what a client did not get is leased again at once, as if for the first time`()
        async throws
    {
        try await folder.once { journal async throws in
            try await append(["a", "b"], to: journal)
            let first = try await lease(journal)
            #expect(try await journal.perform(.takeBack(first, of: "billing")) == 2)
            let second = try await lease(journal)
            #expect(second.entries == first.entries)
            folder.wall += 30_000
            #expect(try await lease(journal).entries.map(\.attempt) == [2, 2])
            // The lease that counts now is another one.
            #expect(try await journal.perform(.takeBack(first, of: "billing")) == 0)
            #expect(try await journal.perform(.takeBack(first, of: "nobody")) == 0)
        }
    }

    @Test func `what is leased is not handed out again before its time, and then is`()
        async throws
    {
        try await folder.once { journal async throws in
            try await append(["a", "b", "c"], to: journal)
            let first = try await lease(journal, limit: 2)
            #expect(first.entries.map(\.message.text) == ["a", "b"])
            #expect(first.entries.map(\.attempt) == [1, 1])
            #expect(first.behind == 1)
            let second = try await lease(journal)
            #expect(second.entries.map(\.message.text) == ["c"])
            folder.wall += 29_999
            #expect(try await lease(journal).entries.isEmpty)
            folder.wall += 1
            let again = try await lease(journal, limit: 2)
            #expect(again.entries.map(\.message.text) == ["a", "b"])
            #expect(again.entries.map(\.attempt) == [2, 2])
        }
    }

    @Test func `an acknowledged message never comes back, an unknown number is named`()
        async throws
    {
        try await folder.once { journal async throws in
            try await append(["a", "b"], to: journal)
            _ = try await lease(journal)
            let unknown = try await journal.perform(
                .acknowledge([1, 7], by: "billing")
            )
            #expect(unknown == [7])
            let nobody = try await journal.perform(
                .acknowledge([2], by: "nobody")
            )
            #expect(nobody == [2])
        }
        folder.wall += 60_000
        try await folder.once { journal async throws in
            let again = try await lease(journal)
            #expect(again.entries.map(\.message.text) == ["b"])
            // Late, but it was done.
            folder.wall += 60_000
            let unknown = try await journal.perform(
                .acknowledge([2], by: "billing")
            )
            #expect(unknown.isEmpty)
            #expect(try await lease(journal).entries.isEmpty)
        }
    }

    @Test func `every consumer gets every message, a new one from where it wants to`()
        async throws
    {
        try await folder.once { journal async throws in
            try await append(["a"], to: journal)
            #expect(try await lease(journal, "one").entries.count == 1)
            #expect(try await lease(journal, "two").entries.count == 1)
            #expect(try await lease(journal, "late", from: .next).entries.isEmpty)
            try await append(["b"], to: journal)
            let late = try await lease(journal, "late", from: .oldest)
            #expect(late.entries.map(\.message.text) == ["b"])
        }
    }

    @Test func `a consumer is stuck if it fails twice, or if its worker stays away`() async throws {
        try await folder.once { journal async throws in
            func stuck(occasional: Set<String> = []) async throws -> [String] {
                try await journal.perform(.stuckConsumers(occasional: occasional)).map {
                    "\($0.isAbsent ? "absent" : "failing") \($0.messages)"
                }
            }
            try await append(["a", "b"], to: journal)
            for _ in 1...2 {
                _ = try await lease(journal)
                folder.wall += 30_000
                #expect(try await stuck() == [])
            }
            folder.wall += 30_000
            #expect(try await stuck() == ["absent 2"])
            #expect(try await stuck(occasional: ["billing"]) == [])
            _ = try await lease(journal)
            #expect(try await stuck() == ["failing 2"])
            _ = try await journal.perform(.acknowledge([1, 2], by: "billing"))
            #expect(try await stuck() == [])
        }
    }

    @Test func `a message that is never acknowledged becomes a dead letter`() async throws {
        var limits = JournalLimits()
        limits.deliveryAttempts = 2
        limits.deadLetters.messages = 2
        try await folder.once(limits) { journal async throws in
            try await append(["a", "b", "c"], to: journal)
            for attempt in 1...2 {
                let attempts = try await lease(journal).entries.map(\.attempt)
                #expect(attempts == [attempt, attempt, attempt])
                folder.wall += 30_000
            }
            let last = try await lease(journal)
            #expect(last.entries.isEmpty)
            #expect((last.dead, last.lost) == (2, 1))
            let all = JournalOperation.deadLetters(limit: 9, payloadBytes: 99)
            let letters = try await journal.perform(all)
            // There is room for two, and the messages are not durable.
            #expect(letters.map(\.message.text) == ["a", "b"])
            #expect(letters.map(\.sequence) == [1, 2])
            #expect(letters.map(\.attempts) == [2, 2])
            #expect(letters.map(\.consumer) == ["billing", "billing"])
            let others = JournalOperation.deadLetters(of: "else", limit: 9, payloadBytes: 99)
            #expect(try await journal.perform(others).isEmpty)
            let number = try #require(letters.first?.number)
            #expect(try await journal.perform(.deleteDeadLetter(number)))
            #expect(try await !journal.perform(.deleteDeadLetter(number)))
            #expect(try await journal.perform(all).map(\.message.text) == ["b"])
        }
    }

    @Test func `what the inbox let go is counted as lost`() async throws {
        var limits = JournalLimits()
        limits.inboxMessages = 2
        try await folder.once(limits) { journal async throws in
            try await append(["a", "b"], to: journal)
            #expect(try await lease(journal, limit: 1).entries.map(\.message.text) == ["a"])
            try await append(["c", "d", "e"], to: journal)
            let next = try await lease(journal)
            #expect(next.entries.map(\.message.text) == ["d", "e"])
            #expect(next.lost == 2)
            #expect(try await lease(journal).lost == 0)
            // Until its lease ends, the consumer may still acknowledge the first.
            folder.wall += 30_000
            #expect(try await lease(journal).lost == 1)
            #expect(try await journal.perform(.consumers()).map(\.lost) == [3])
        }
    }

    @Test func `who acknowledges nothing is given no more than may be out`() async throws {
        var limits = JournalLimits()
        limits.leasesPerConsumer = 2
        try await folder.once(limits) { journal async throws in
            try await append(["a", "b", "c"], to: journal)
            #expect(try await lease(journal).entries.count == 2)
            #expect(try await lease(journal).entries.isEmpty)
            _ = try await journal.perform(.acknowledge([1], by: "billing"))
            #expect(try await lease(journal).entries.map(\.message.text) == ["c"])
        }
    }

    @Test func `one consumer too many is refused until another is forgotten`() async throws {
        var limits = JournalLimits()
        limits.consumers = 1
        try await folder.once(limits) { journal async throws in
            _ = try await lease(journal, "one")
            await #expect(throws: Refused.self) { try await lease(journal, "two") }
            #expect(try await journal.perform(.deleteConsumer("one")))
            #expect(try await !journal.perform(.deleteConsumer("one")))
            _ = try await lease(journal, "two")
        }
    }

    // MARK: Cost

    /// The instructions for a lease of one message, for one of an expired message, and for the list
    /// of consumers, with so many messages in the inbox and so many expired leases.
    private func costs(messages: Int, expired: Int) async throws -> [Int] {
        let folder = try Folder()
        return try await folder.once { journal async throws in
            let arrivals = (0..<messages).map { number in
                var message = JournalMessage("\(number)")
                message.isTransient = number % 10 == 0
                return (message, nil as StreamPosition?)
            }
            _ = try await journal.perform(.receive(arrivals))
            // Prepares the statements.
            for name in ["new", "late"] { _ = try await lease(journal, name, limit: 1) }
            while try await journal.perform(.review()) {}
            let new = try await journal.steps { _ = try await lease(journal, "new", limit: 1) }
            let large = JournalOperation.lease(
                to: "late",
                limit: expired,
                payloadBytes: .max,
                for: .seconds(30)
            )
            _ = try await journal.perform(large)
            folder.wall += 30_000
            _ = try await lease(journal, "late", limit: 1)
            let again = try await journal.steps {
                let lease = try await lease(journal, "late", limit: 1)
                #expect(lease.entries.map(\.attempt) == [2])
            }
            let list = try await journal.steps { _ = try await journal.perform(.consumers()) }
            return [new, again, list]
        }
    }

    @Test func `a lease costs the same beside ten times the messages and expired leases`()
        async throws
    {
        let few = try await costs(messages: 300, expired: 100)
        #expect(try await costs(messages: 3_000, expired: 1_000) == few)
        #expect(few.allSatisfy { $0 > 0 && $0 < 2_000 }, "\(few)")
    }

    @Test func `dead letters of one consumer cost the same beside those of others`() async throws {
        var limits = JournalLimits()
        limits.deliveryAttempts = 1
        func cost(others: Int) async throws -> Int {
            let folder = try Folder()
            return try await folder.once(limits) { journal async throws in
                let arrivals = (0..<others).map {
                    (JournalMessage("\($0)"), nil as StreamPosition?)
                }
                _ = try await journal.perform(.receive(arrivals))
                for _ in 0..<2 {
                    _ = try await lease(journal, "others", limit: others)
                    folder.wall += 30_000
                }
                #expect(journal.statistics.deadLetters > 0)
                let letters = JournalOperation.deadLetters(of: "one", limit: 9, payloadBytes: 99)
                _ = try await journal.perform(letters)
                return try await journal.steps { _ = try await journal.perform(letters) }
            }
        }
        #expect(try await cost(others: 10) == cost(others: 100))
    }

    // MARK: Pings

    @Test func `pings push out no message, and a consumer can leave them out`() async throws {
        var limits = JournalLimits()
        limits.inboxMessages = 3
        try await folder.once(limits) { journal async throws in
            var ping = JournalMessage("ping")
            ping.isTransient = true
            try await append(["a", "b"], to: journal)
            for _ in 0..<9 { _ = try await journal.append(ping) }
            try await append(["c"], to: journal)
            let kept = ["a", "b", "ping", "ping", "ping", "c"]
            #expect(try await journal.everything().map(\.message.text) == kept)
            let worker = try await lease(journal, "worker", limit: 2, transient: false)
            #expect(worker.entries.map(\.message.text) == ["a", "b"])
            #expect((worker.behind, worker.lost) == (1, 0))
            let rest = try await lease(journal, "worker", transient: false)
            #expect(rest.entries.map(\.message.text) == ["c"])
            #expect((rest.behind, rest.lost) == (0, 0))
            let all = try await lease(journal, "all")
            #expect(all.entries.map(\.message.text) == kept)
        }
    }

    @Test func `a clock that is set back makes no lease longer`() async throws {
        try await folder.once { journal async throws in
            try await append(["a"], to: journal)
            _ = try await lease(journal, seconds: 30)
            folder.clockError = -3_600_000
            #expect(try await lease(journal).entries.isEmpty)
            folder.wall += 29_999
            #expect(try await lease(journal).entries.isEmpty)
            folder.wall += 1
            #expect(try await lease(journal).entries.map(\.attempt) == [2])
        }
        // Nor does one that is set back while nobody looks.
        folder.clockError = -7_200_000
        try await folder.once { journal async throws in
            #expect(try await lease(journal).entries.isEmpty)
            folder.wall += 30_000
            #expect(try await lease(journal).entries.map(\.attempt) == [3])
        }
    }
}
