// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import TestSupport
import Testing

@testable import Journal

/// A journal and its model are asked the same at random, and must answer the same.
@Suite(.scoped)
struct ModelTests {
    private static let isLong = TestRun.isLong
    private static let steps = isLong ? 20_000 : 1_500
    static var seeds: [UInt64] {
        let hash = ProcessInfo.processInfo.environment["PINGD_COMMIT"] ?? ""
        let fresh = TestRun.isFull ? UInt64(hash.prefix(12), radix: 16) : nil
        return TestRun.seeds(short: 1, full: 3) + (fresh.map { [$0] } ?? [])
    }

    private static var limits: JournalLimits {
        var limits = JournalLimits()
        limits.inboxMessages = 12
        limits.inboxBytes = 1_400
        limits.recent = Amount(messages: 4, bytes: 600)
        limits.readerTimeout = .seconds(60)
        limits.consumers = 2
        limits.leasesPerConsumer = 5
        limits.deliveryAttempts = 3
        limits.deadLetters.messages = 4
        limits.streams = 5
        limits.streamsPerPeer = 2
        limits.outboxMessages = 8
        limits.outboxBytes = 1_000
        limits.outboxFates = 5
        limits.keys = 5
        limits.keyLifetime = .seconds(60)
        limits.answerBytes = 60
        limits.members = 3
        return limits
    }

    @Test(.longerWhenAsked, arguments: seeds)
    func `a journal answers like its model, whatever is asked and whenever it restarts`(
        seed: UInt64
    ) async throws {
        let folder = try Folder()
        var chance = SplitMix64(seed: seed)
        var limits = Self.limits
        limits.discardsAbandoned = seed % 2 == 1
        var model = Model(limits: limits, inbox: InboxModel(limits: limits, now: folder.wall))
        var journal = try folder.open(limits)
        for step in 0..<Self.steps {
            Self.turnClock(of: folder, &chance)
            if chance.index(below: 40) == 0 {
                await journal.close()
                journal = try folder.open(limits)
                model.run += 1
                model.inbox.excuseReaders(for: folder.wall - model.now)
            }
            model.inbox.now = folder.wall
            var asking = Asking(
                journal: journal,
                place: "seed \(seed), step \(step)",
                model: model,
                chance: chance
            )
            try await asking.ask()
            (model, chance) = (asking.model, asking.chance)
            if step % 20 == 0 { try await asking.compareAll() }
        }
        await journal.close()
    }

    /// Time passes, at times an hour; and at times the time of day is set to a wrong one.
    private static func turnClock(of folder: Folder, _ chance: inout SplitMix64) {
        switch chance.index(below: 60) {
        case 0: folder.clockError = Int64(chance.index(below: 200_000)) - 100_000
        case 1: folder.wall += 3_600_000
        case 2...10: break
        default: folder.wall += Int64(chance.index(below: 4_000))
        }
    }
}
