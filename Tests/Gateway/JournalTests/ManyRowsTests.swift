// SPDX-License-Identifier: Apache-2.0

import Foundation
import OutboxProtocol
import TestSupport
import Testing

@testable import Journal

/// Operations that write many rows with one statement.
@Suite(.scoped) struct ManyRowsTests {
    private static func journal() throws -> JournalStore {
        var limits = JournalLimits()
        (limits.outboxMessages, limits.outboxFates) = (100, 10)
        let directory = try Temporary.folder().path() + "/data"
        return try JournalStore(directory: directory, member: "one", limits: limits, identity: 1)
    }

    @Test func `consecutive numbers are joined, but not across the sign of an integer`() {
        let half = UInt64(Int64.max)
        let numbers: [UInt64] = [4, 5, 6, 6, 2, half, half + 1, .max, 0]
        let alone: [UInt64] = [6, 2, half, half + 1, .max, 0]
        #expect(numbers.runs == [4...6] + alone.map { $0...$0 })
    }

    @Test func `a batch is one commit, and is stored as a whole or not at all`() async throws {
        let journal = try Self.journal()
        let posts = (0..<70).map { OutboxPost([$0], to: ["b"], as: "m\($0)", ttl: .seconds(600)) }
        let commits = journal.statistics.commits
        #expect(try await journal.perform(.post(posts)) == .waiting(numbers: 1..<71))
        #expect(journal.statistics.commits == commits + 1)
        #expect(
            try await journal.perform(.post(posts))
                == .full(for: "b", holding: Amount(messages: 70, bytes: 70 * 66))
        )
        #expect(try await journal.perform(.complete([3], as: .sent)) == [3])
        let done = try await journal.perform(.complete(Array(1...40), as: .delivered))
        #expect(done == [1, 2] + Array(4...40))
        let due = try await journal.perform(.due(for: "b", limit: 100, payloadBytes: 1_000))
        #expect(due.map(\.payload) == (40..<70).map { [$0] })
        #expect(journal.statistics.outboxBytes == 30 * 66)
        #expect(try await journal.perform(.copies(of: "m29")).isEmpty)
        #expect(try await journal.perform(.copies(of: "m30")).map(\.status) == [.delivered])
        await journal.close()
    }

    @Test func `an acknowledgement of a run names the numbers that were not leased`() async throws {
        let journal = try Self.journal()
        let messages = (0..<70).map { (byte: UInt8) in
            JournalMessage(
                receivedAtUnixMilliseconds: 1,
                sender: byte % 2 == 0 ? nil : "a",
                carrier: "lane",
                payload: byte == 0 ? [] : [byte],
                isTransient: byte == 33
            )
        }
        _ = try await journal.perform(.receive(messages.map { ($0, nil) }))
        let answer = try await journal.perform(
            .lease(to: "c", limit: 100, payloadBytes: 1_000, for: .seconds(600))
        )
        guard case .leased(let lease) = answer else { return #expect(Bool(false), "\(answer)") }
        #expect(lease.entries.map(\.message) == messages)
        let numbers = lease.entries.map(\.sequence)
        #expect(try await journal.perform(.acknowledge([numbers[5]], by: "c")).isEmpty)
        let beyond = numbers[69] + 1
        let unknown = try await journal.perform(.acknowledge(numbers + [beyond], by: "c"))
        #expect(unknown == [numbers[5], beyond])
        #expect(try await journal.perform(.consumers()).map(\.leased) == [0])
        await journal.close()
    }
}
