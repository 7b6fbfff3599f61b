// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Journal

/// What the inbox keeps for its readers, when messages come in batches.
@Suite(.scoped) final class BacklogTests {
    private let folder: Folder
    private var limits = JournalLimits()
    private var sent: UInt64 = 0

    init() throws {
        folder = try Folder()
        limits.recent = Amount(messages: 10, bytes: 1 << 20)
        limits.readerTimeout = .seconds(60)
    }

    /// Stores a batch, and returns how many of its messages the inbox has taken.
    @discardableResult
    private func store(
        _ count: Int,
        in journal: JournalStore,
        durable: Bool,
        topic: String? = nil,
        carrier: String = "lane"
    ) async throws -> Int {
        let batch = (sent + 1...sent + UInt64(count)).map { number in
            var message = JournalMessage("\(number)")
            (message.topic, message.carrier) = (topic, carrier)
            let position = StreamPosition(peer: "a", stream: .outbox(1), sequence: number)
            return (message, durable ? position : nil)
        }
        let taken = try await journal.perform(.receive(batch)).count { $0 != .refused }
        sent += UInt64(taken)
        return taken
    }

    @Test(arguments: [false, true])
    func `a consumer that comes back gets everything, and the inbox then keeps only the recent`(
        durable: Bool
    ) async throws {
        try await folder.once(limits) { journal async throws in
            _ = try await journal.lease(1)
            try await store(2_000, in: journal, durable: durable)
        }
        try await folder.once(limits) { journal async throws in
            #expect(try await journal.consume() == (1...2_000).map { "\($0)" })
            #expect(
                try await journal.everything().map(\.message.text)
                    == (1_991...2_000).map { "\($0)" }
            )
            #expect(journal.statistics.backlog.total == .zero)
        }
    }

    @Test func `other messages wait for a first reader up to the limit, who is told of the rest`()
        async throws
    {
        limits.inboxMessages = 400
        _ = try await folder.once(limits) { journal async throws in
            try await store(500, in: journal, durable: false)
        }
        try await folder.once(limits) { journal async throws in
            #expect(try await journal.perform(.unread(limit: 1)).lost == 100)
            let first = try await journal.lease(1)
            #expect(first.lost == 100 && first.entries.map(\.message.text) == ["101"])
            #expect(try await journal.lease(1).lost == 0)
        }
    }

    @Test func `durable messages wait for a first reader, and packets do not`() async throws {
        try await folder.once(limits) { journal async throws in
            try await store(500, in: journal, durable: true)
            try await store(500, in: journal, durable: false, carrier: "packet")
            #expect(journal.statistics.inboxMessages == 510)
            // A reader that leaves out the first of a segment frees no part of it.
            try await journal.perform(.fetched([2...256]))
            #expect(journal.statistics.backlog.unread == 500)
            try await journal.perform(.fetched([101...500, 1...100]))
            #expect(journal.statistics.backlog.unread == 0)
            // The last page stays for a reader without its response, and pushes out no other.
            #expect(
                try await journal.everything().map(\.sequence) == Array(491...500)
                    + Array(991...1_000)
            )
        }
    }

    @Test func `a full inbox takes the first part of a batch, and the rest when there is room`()
        async throws
    {
        limits.inboxMessages = 100
        try await folder.once(limits) { journal async throws in
            #expect(try await store(150, in: journal, durable: true) == 90)
            #expect(try await store(60, in: journal, durable: true) == 0)
            #expect(try await journal.consume().count == 90)
            #expect(try await store(60, in: journal, durable: true) == 60)
            #expect(try await journal.consume() == (91...150).map { "\($0)" })
        }
    }

    @Test func `a flood of other messages pushes out no durable one, and keeps none out`()
        async throws
    {
        limits.inboxMessages = 100
        try await folder.once(limits) { journal async throws in
            _ = try await journal.lease(1)
            try await store(20, in: journal, durable: true)
            try await store(1_000, in: journal, durable: false)
            #expect(try await store(99, in: journal, durable: true) == 30)
            let status = try #require(try await journal.perform(.consumers()).first)
            #expect((status.behind, status.lost, status.sinceLoss) == (100, 950, .zero))
            let expected = Array(1...20) + Array(971...1_050)
            #expect(try await journal.consume() == expected.map { "\($0)" })
        }
    }

    @Test(arguments: [false, true])
    func `a full inbox gives up on a reader if told so, but not for the time it was closed`(
        isConsumer: Bool
    ) async throws {
        limits.discardsAbandoned = true
        limits.inboxMessages = 100
        try await folder.once(limits) { journal async throws in
            if isConsumer { _ = try await journal.lease(1) }
            // The time in which no message waits does not count either.
            folder.wall += 3_600_000
            for _ in 0..<9 { try await store(10, in: journal, durable: true) }
            folder.wall += 59_999
            #expect(try await store(10, in: journal, durable: true) == 0)
        }
        folder.wall += 3_600_000
        try await folder.once(limits) { journal async throws in
            #expect(try await store(10, in: journal, durable: true) == 0)
            folder.wall += 1
            #expect(try await store(13, in: journal, durable: true) == 13)
            #expect(try await journal.perform(.unread(limit: 1)).lost == 13)
            #expect(try await journal.perform(.consumers()).map(\.lost) == (isConsumer ? [13] : []))
        }
    }

    @Test func `a full inbox keeps durable messages for a reader that is away for a year`()
        async throws
    {
        limits.inboxMessages = 100
        try await folder.once(limits) { journal async throws in
            try await journal.lease(1)
            try await store(40, in: journal, durable: false)
            try await store(50, in: journal, durable: true)
            folder.wall += 365 * 86_400_000
            // Only the others make room.
            #expect(try await store(99, in: journal, durable: true) == 40)
            #expect(try await journal.consume() == (41...130).map { "\($0)" })
        }
    }

    @Test func `a durable message is never stored as a transient one`() async throws {
        try await folder.once(limits) { journal async throws in
            var message = JournalMessage("job")
            message.isTransient = true
            let position = StreamPosition(peer: "a", stream: .outbox(1), sequence: 1)
            _ = try await journal.receive(message, at: position)
            #expect(journal.statistics.backlog.unread == 1)
        }
    }

    @Test func `a stuck consumer of one topic keeps no message of another`() async throws {
        try await folder.once(limits) { journal async throws in
            for topic in ["a", "b"] {
                _ = try await journal.lease(1, to: topic, topics: [topic])
            }
            for _ in 0..<5 {
                for topic in ["a", "b"] {
                    try await store(300, in: journal, durable: true, topic: topic)
                }
            }
            #expect(try await journal.consume(as: "b").count == 1_500)
            #expect(journal.statistics.inboxMessages == 1_510)
            #expect(try await journal.perform(.consumers()).map(\.behind) == [1_500, 0])
            let page = try await journal.perform(
                .page(from: 1, limit: 1, payloadBytes: 9, topics: ["a"])
            )
            #expect(page.deleted == 0)
        }
    }

    @Test func `deleting a consumer frees what it has held, in several steps`() async throws {
        try await folder.once(limits) { journal async throws in
            _ = try await journal.lease(1)
            let batch = (0..<3_000).map {
                (JournalMessage("x", from: "\($0)"), nil as StreamPosition?)
            }
            _ = try await journal.perform(.receive(batch))
            try await journal.perform(.fetched([1...3_000]))
            #expect(try await journal.perform(.deleteConsumer("jobs")))
            #expect(journal.statistics.inboxMessages > 10)
            while try await journal.perform(.review()) {}
            #expect(journal.statistics.inboxMessages == 10)
        }
    }

    @Test(arguments: [(3_000, false, 1_500), (3_000, true, 0), (9_000, false, 0)])
    func `a deleted consumer gives up its unread messages only where they alone hold up senders`(
        room: Int,
        hasSuccessor: Bool,
        givenUp: Int
    ) async throws {
        limits.inboxMessages = room
        try await folder.once(limits) { journal async throws in
            try await store(100, in: journal, durable: true, topic: "a")
            for name in hasSuccessor ? ["old", "new"] : ["old"] {
                _ = try await journal.perform(
                    .lease(
                        to: name,
                        from: .next,
                        topics: ["a"],
                        limit: 1,
                        payloadBytes: 9,
                        for: .zero
                    )
                )
            }
            try await store(1_000, in: journal, durable: true, topic: "b")
            // Each sender makes a segment, and so many need several steps.
            let batch = (1...1_500).map { number in
                var message = JournalMessage("x", from: "\(number)")
                message.topic = "a"
                let position = StreamPosition(
                    peer: "b",
                    stream: .outbox(1),
                    sequence: UInt64(number)
                )
                return (message, position as StreamPosition?)
            }
            _ = try await journal.perform(.receive(batch))
            var rest = try await journal.perform(.previewDeletion(of: "old"))?.abandoned
            #expect(rest?.count ?? 0 == givenUp)
            #expect(try await journal.perform(.deleteConsumer("old")))
            try await store(7, in: journal, durable: true, topic: "a")
            while let messages = rest { rest = try await journal.perform(.giveUp(messages)) }
            let unread = try await journal.perform(.unread(limit: 9))
            #expect(Set(unread.topics.map(\.messages)) == [1_607 - givenUp, 1_000])
            #expect(unread.lost == 0)
        }
    }

    @Test func `storing and consuming cost the same behind ten times the backlog`() async throws {
        func cost(backlog: Int) async throws -> Int {
            try await Folder().once(limits) { journal async throws in
                func round() async throws {
                    try await store(512, in: journal, durable: true)
                    let page = try await journal.lease(512).entries
                    _ = try await journal.perform(.acknowledge(page.map(\.sequence), by: "jobs"))
                }
                try await store(backlog, in: journal, durable: true)
                try await round()
                return try await journal.steps(round)
            }
        }
        let few = try await cost(backlog: 2_560)
        #expect(try await cost(backlog: 25_600) == few)
        #expect(few < 4 * 512, "a statement for each message takes more")
    }

    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 1, full: 3))
    func `each message is acknowledged or counted as lost, however batches and leases are cut`(
        seed: UInt64
    ) async throws {
        (limits.inboxMessages, limits.deliveryAttempts, limits.readerTimeout) = (
            700, .max, .seconds(1 << 30)
        )
        var chance = SplitMix64(seed: seed)
        try await folder.once(limits) { journal async throws in
            var (open, done, durable): ([UInt64], Set<UInt64>, [UInt64]) = ([], [], [])
            var told: UInt64 = 0
            _ = try await journal.lease(1)
            for step in 0..<400 {
                let isEnding = step >= 380
                if !isEnding, chance.index(below: 3) == 0 {
                    let (before, isDurable) = (sent, chance.index(below: 2) == 0)
                    try await store(1 + chance.index(below: 400), in: journal, durable: isDurable)
                    if isDurable { durable += before + 1..<sent + 1 }
                }
                folder.wall += isEnding || chance.index(below: 9) == 0 ? 30_000 : 0
                let page = try await journal.lease(isEnding ? 1_000 : chance.index(below: 200))
                #expect(
                    page.entries.allSatisfy {
                        $0.message.text == "\($0.sequence)" && !done.contains($0.sequence)
                    }
                )
                (told, open) = (told + page.lost, Set(open + page.entries.map(\.sequence)).sorted())
                let some = open.filter { _ in isEnding || chance.index(below: 8) > 0 }
                let unknown = try await journal.perform(.acknowledge(some, by: "jobs"))
                done.formUnion(Set(some).subtracting(unknown))
                open = Set(open).subtracting(some).sorted()
            }
            #expect(told > 0 && UInt64(done.count) + told == sent, "seed \(seed)")
            #expect(done.isSuperset(of: durable), "seed \(seed)")
            #expect(journal.statistics.backlog.total == .zero)
            #expect(
                try await journal.everything().map(\.message.size).reduce(0, +)
                    == journal.statistics.inboxBytes
            )
        }
    }
}
