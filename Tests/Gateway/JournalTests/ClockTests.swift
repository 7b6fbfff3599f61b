// SPDX-License-Identifier: Apache-2.0

import OutboxProtocol
import TestSupport
import Testing

@testable import Journal

/// What becomes of the journal's time when the machine's time of day is wrong, or is corrected.
@Suite(.scoped) struct ClockTests {
    private let folder: Folder
    private static let day: Int64 = 24 * 3_600_000

    init() throws { folder = try Folder() }

    /// Posts a message with a day to live.
    private func post(in journal: JournalStore) async throws {
        let day = Duration.seconds(24 * 3_600)
        let operation = JournalOperation.post([1], to: ["beta"], as: "m", ttl: day)
        #expect(try await journal.perform(operation) == .waiting(numbers: 1..<2))
    }

    private func expired(in journal: JournalStore) async throws -> [UInt64] {
        try await journal.perform(.expire(limit: 9)).map(\.number)
    }

    /// Starts a node on the journal, and ends it.
    private func expiredAtStart() async throws -> [UInt64] {
        try await folder.once { journal async throws in try await expired(in: journal) }
    }

    @Test(arguments: [day, -day, -1_790_000_000_000])
    func `a wrong time of day ends nothing and prolongs nothing`(error: Int64) async throws {
        try await folder.once { journal async throws in
            try await post(in: journal)
            folder.clockError = error
            #expect(try await expired(in: journal) == [])
            folder.wall += 2_000
            #expect(try await journal.perform(.timeToExpiry()) == .seconds(24 * 3_600 - 2))
            folder.clockError = 0
            #expect(try await expired(in: journal) == [])
            folder.wall += Self.day - 2_001
            #expect(try await expired(in: journal) == [])
            folder.wall += 1
            #expect(try await expired(in: journal) == [1])
        }
    }

    @Test(arguments: [day, -day, -1_790_000_000_000])
    func `a restart of the node while the time of day is wrong ends nothing`(error: Int64)
        async throws
    {
        try await folder.once { journal async throws in try await post(in: journal) }
        folder.clockError = error
        for _ in 0..<2 {
            folder.wall += 1_000
            #expect(try await expiredAtStart() == [])
            folder.clockError = 0
        }
        folder.wall += Self.day - 2_001
        #expect(try await expiredAtStart() == [])
        folder.wall += 1
        #expect(try await expiredAtStart() == [1])
    }

    @Test func `a machine that starts in 1970 ends nothing, then or when it knows better`()
        async throws
    {
        try await folder.once { journal async throws in try await post(in: journal) }
        folder.reboot()
        folder.clockError = -folder.wall
        #expect(try await expiredAtStart() == [])
        folder.reboot()
        folder.clockError = 0
        #expect(try await expiredAtStart() == [])
    }

    @Test func `a journal that was made in 1970 is not half a century late afterwards`()
        async throws
    {
        folder.clockError = -folder.wall
        try await folder.once { journal async throws in
            folder.clockError = 0
            try await post(in: journal)
        }
        folder.reboot()
        #expect(try await expiredAtStart() == [])
    }

    @Test func `the time for which a machine was off counts`() async throws {
        try await folder.once { journal async throws in try await post(in: journal) }
        folder.reboot()
        folder.wall += Self.day - 1
        #expect(try await expiredAtStart() == [])
        folder.reboot()
        folder.wall += 1
        #expect(try await expiredAtStart() == [1])
    }

    @Test func `what was postponed is due at its time though the time of day was set back`()
        async throws
    {
        try await folder.once { journal async throws in
            try await post(in: journal)
            #expect(try await journal.perform(.postpone(1, for: .seconds(1))))
            folder.clockError = -500
            let wait = try await journal.perform(.timeToNextAttempt(for: "beta"))
            #expect(wait == .seconds(1))
            folder.wall += 1_000
            let due = JournalOperation.due(for: "beta", limit: 9, payloadBytes: 9)
            #expect(try await journal.perform(due).map(\.number) == [1])
        }
    }

    @Test func `readings that come in another order move nothing back`() {
        var clock = JournalClock(time: 0, wall: 5_000)
        clock.open(at: ClockReading(wall: 5_000, steady: 7, boot: 1), offset: nil)
        for steady: Int64 in [9, 8, 12, 10] {
            clock.advance(to: ClockReading(wall: 5_000 + steady, steady: steady, boot: 1))
        }
        #expect(clock.time == 5)
    }

    @Test func `a duration without end ends in a century`() {
        let clock = JournalClock(time: 1, wall: 1)
        #expect(clock.after(.milliseconds(1_500)) == 1_501)
        #expect(clock.after(.seconds(-5)) == 1)
        #expect(clock.after(.seconds(Int64.max)) == 1 + 100 * 365 * 24 * 60 * 60 * 1_000)
    }
}
