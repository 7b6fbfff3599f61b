// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Journal

/// Durable messages that their consumer does not acknowledge: retries and dead letters.
@Suite(.scoped) final class FailingJobTests {
    private let folder: Folder
    private var limits = JournalLimits()

    init() throws {
        folder = try Folder()
        limits.recent = Amount(messages: 1, bytes: 1 << 20)
        limits.deliveryAttempts = 1
    }

    private func jobs(_ numbers: ClosedRange<Int>) -> [String] { numbers.map { "\($0)" } }

    /// Lets every waiting message run out of attempts.
    private func fail(in journal: JournalStore, as name: String = "jobs") async throws {
        try await journal.lease(1_000, to: name)
        folder.wall += 30_000
        try await journal.lease(1_000, to: name)
    }

    @Test func `dead letters beyond their room stay, and hold up senders until they are gone`()
        async throws
    {
        limits.inboxMessages = 100
        limits.deadLetters.messages = 10
        try await folder.once(limits) { journal async throws in
            #expect(try await journal.deliver(jobs(1...200)) == 90)
            try await fail(in: journal)
            #expect(try await journal.deliver(jobs(91...200)) == 10)
            try await fail(in: journal)
            #expect(try await journal.deliver(jobs(101...200)) == 0)
            #expect(journal.statistics.deadLetters == 100)
            let some = DeadLetterSelection(of: "jobs", after: 10, through: 30)
            #expect(try await journal.perform(.discard(some)).ended == 20)
            #expect(try await journal.deliver(jobs(101...200)) == 20)
        }
    }

    @Test func `a retry gives letters to their consumer alone, as far as the inbox has room`()
        async throws
    {
        limits.inboxMessages = 10
        try await folder.once(limits) { journal async throws in
            try await journal.lease(0, to: "audit")
            for round in [1...6, 7...12] {
                try await journal.deliver(jobs(round))
                try await fail(in: journal)
                #expect(try await journal.consume(as: "audit") == jobs(round))
            }
            #expect(try await journal.perform(.retry(DeadLetterSelection(of: "jobs"))).ended >= 9)
        }
        try await folder.once(limits) { journal async throws in
            let first = try await journal.consume()
            #expect(first.count < 12)
            _ = try await journal.perform(.retry(DeadLetterSelection(of: "jobs")))
            let rest = try await journal.consume()
            #expect((first + rest).sorted() == jobs(1...12).sorted())
            #expect(try await journal.consume(as: "audit") == [])
            #expect(
                journal.statistics.deadLetters == 0 && journal.statistics.backlog.total == .zero
            )
        }
    }

    @Test func `the letters of a deleted consumer stay at a retry`() async throws {
        try await folder.once(limits) { journal async throws in
            try await journal.deliver(jobs(1...3))
            try await fail(in: journal)
            #expect(try await journal.perform(.deleteConsumer("jobs")))
            let all = DeadLetterSelection(of: "jobs")
            #expect(try await journal.perform(.retry(all)).ended == 0)
            try await journal.lease(0)
            #expect(try await journal.perform(.retry(all)).ended == 3)
            #expect(try await journal.consume() == jobs(1...3))
        }
    }

    @Test func `a message waits in the inbox while the disk has no room for its dead letter`()
        async throws
    {
        let lease = JournalOperation.lease(
            to: "jobs",
            limit: 9,
            payloadBytes: 99,
            for: .seconds(30)
        )
        let onFullDisk = JournalOperation.writing { journal throws(StorageFailure) in
            journal.diskRoom = 0
            return try lease.body(&journal)
        }
        try await folder.once(limits) { journal async throws in
            try await journal.deliver(["bad"])
            try await journal.lease(1)
            try await journal.deliver(["good"])
            folder.wall += 30_000
            guard case .leased(let given) = try await journal.perform(onFullDisk) else {
                throw JournalError.closed
            }
            #expect(given.entries.map(\.message.text) == ["good"] && given.dead == 0)
            folder.wall += 10_000
            #expect(try await journal.lease(1).dead == 1)
        }
    }

    @Test func `jobs that hang let new ones go first, and are not starved by them`() async throws {
        limits.deliveryAttempts = 1_000
        try await folder.once(limits) { journal async throws in
            try await journal.deliver(["hangs", "hangs too"] + jobs(1...20))
            var order: [String] = []
            // One worker; a good job takes 10 s, and a hanging one its whole lease.
            for _ in 0..<20 {
                let entry = try #require(try await journal.lease(1).entries.first)
                order.append(entry.message.text)
                let hangs = entry.message.text.hasPrefix("hangs")
                folder.wall += hangs ? 30_000 : 10_000
                if !hangs {
                    _ = try await journal.perform(.acknowledge([entry.sequence], by: "jobs"))
                }
            }
            #expect(order.prefix(4) == ["hangs", "hangs", "hangs too", "hangs too"])
            #expect(Array(order[4..<10]) == jobs(1...6) && order[10] == "hangs")
        }
    }
}
