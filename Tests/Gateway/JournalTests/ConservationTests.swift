// SPDX-License-Identifier: Apache-2.0

import Determinism
import OutboxProtocol
import TestSupport
import Testing

@testable import Journal

/// The rule for durable messages: accepted = done + waiting + dead + expired + discarded.
///
/// A sender and a recipient have tiny limits. Each job has a topic, and each topic one consumer.
@Suite(.scoped) struct ConservationTests {
    @Test(.longerWhenAsked, arguments: ModelTests.seeds)
    func `no accepted message goes missing, whatever fills up, fails, is forgotten or restarts`(
        seed: UInt64
    ) async throws {
        let world = try await JobWorld(seed: seed)
        for step in 0..<(TestRun.isLong ? 10_000 : 700) {
            try await world.act()
            try await world.expectBalance("seed \(seed), step \(step)")
        }
        try await world.finish()
        #expect(world.done.union(world.expired).union(world.discarded) == world.accepted)
        try await world.expectBalance("seed \(seed), at the end")
        #expect(!world.done.isEmpty && !world.expired.isEmpty && !world.discarded.isEmpty)
        #expect(world.mostDead > JobWorld.limits.deadLetters.messages, "no limit was reached")
        await world.close()
    }
}

/// Two journals, and what their senders, workers and operator have been told.
private final class JobWorld {
    private static let topics = ["a", "b"]
    static var limits: JournalLimits {
        var limits = JournalLimits()
        limits.inboxMessages = 30
        limits.recent = Amount(messages: 2, bytes: 1 << 20)
        limits.readerTimeout = .seconds(20)
        limits.leasesPerConsumer = 8
        limits.deliveryAttempts = 2
        limits.deadLetters.messages = 3
        limits.outboxMessages = 25
        limits.outboxFates = 2
        return limits
    }

    private(set) var accepted: Set<String> = []
    private(set) var done: Set<String> = []
    private(set) var expired: Set<String> = []
    private(set) var discarded: Set<String> = []
    private(set) var mostDead = 0
    private var following: Set<String> = []
    /// What each consumer has been handed.
    private var handed: [String: Set<String>] = [:]

    private var chance: SplitMix64
    private let folders: [Folder]
    private var journals: [JournalStore]
    private var sender: JournalStore { journals[0] }
    private var recipient: JournalStore { journals[1] }

    init(seed: UInt64) async throws {
        chance = SplitMix64(seed: seed)
        folders = [try Folder(), try Folder()]
        journals = try folders.map { try $0.open(Self.limits) }
        for topic in Self.topics + ["noise"] {
            try await recipient.lease(0, to: topic, topics: [topic])
        }
    }

    private func below(_ count: Int) -> Int { chance.index(below: count) }

    func act() async throws {
        let topic = Self.topics[below(2)]
        switch below(40) {
        case 0..<8: try await post()
        case 8..<15: try await deliver()
        case 15..<26: try await work(as: topic, succeeding: topic == "a" ? 3 : 0)
        case 26..<33: try await wait(seconds: below(60))
        case 33: try await flood()
        case 34: try await forgetMember()
        case 35: try await moveFollowing()
        case 36: try await endDeadLetters(of: topic, isRetry: below(3) > 0)
        case 37: try await deleteConsumer(topic)
        default: try await restart(below(2))
        }
    }

    func expectBalance(_ place: String) async throws {
        let consumers = try await recipient.perform(.consumers()).filter { $0.name != "noise" }
        let inbox = consumers.reduce(0) { $0 + Int($1.behind) + $1.leased }
        let waiting = try await sender.perform(.holdings()).outbox + inbox
        let dead = try await deadLetters().count
        mostDead = max(mostDead, dead)
        let sum = done.count + waiting + dead + expired.count + discarded.count
        try #require(accepted.count == sum, "\(place)")
    }

    /// Mends every fault, and works until nothing is left.
    func finish() async throws {
        try await moveFollowing()
        try await forgetMember()
        for _ in 0..<50 {
            for topic in Self.topics {
                try await endDeadLetters(of: topic, isRetry: true)
                try await work(as: topic, succeeding: 4, limit: 99)
            }
            try await deliver()
            try await wait(seconds: 31)
            guard done.count + expired.count + discarded.count < accepted.count else { break }
        }
    }

    func close() async { for journal in journals { await journal.close() } }

    private func post() async throws {
        let posts = (0...below(5)).map { offset in
            let id = "\(accepted.count + offset)"
            return OutboxPost(
                Array(id.utf8),
                topic: Self.topics[below(2)],
                to: [below(4) == 0 ? "gone" : "back"],
                as: id,
                ttl: .seconds(below(6) == 0 ? 20 : 1 << 30),
                following: below(2) == 0 ? "key" : nil
            )
        }
        guard case .waiting = try await sender.perform(.post(posts)) else { return }
        accepted.formUnion(posts.map(\.message))
        following.formUnion(posts.filter { $0.following != nil }.map(\.message))
    }

    /// Offers a batch, at times twice, and confirms what the recipient has taken.
    private func deliver() async throws {
        let batch = try await sender.perform(.due(for: "back", limit: 9, payloadBytes: .max))
        let rows = batch.map { sent in
            var message = JournalMessage(sent.message)
            message.topic = sent.topic
            message.isTransient = below(3) == 0
            let stream = SenderStream.outbox(sent.identity)
            return (
                message, Optional(StreamPosition(peer: "a", stream: stream, sequence: sent.number))
            )
        }
        if below(4) == 0 { _ = try await recipient.perform(.receive(rows)) }
        let held = try await recipient.perform(.receive(rows)).prefix { $0 != .refused }.count
        _ = try await sender.perform(.complete(batch.prefix(held).map(\.number), as: .delivered))
    }

    /// - `succeeding`: how many of four jobs are acknowledged.
    private func work(as name: String, succeeding: Int, limit: Int = 5) async throws {
        let entries = try await recipient.lease(limit, to: name).entries
        let ids = entries.map(\.message.text)
        try #require(done.isDisjoint(with: ids) && discarded.isDisjoint(with: ids))
        handed[name, default: []].formUnion(ids)
        let finished = entries.filter { _ in below(4) < succeeding }
        _ = try await recipient.perform(.acknowledge(finished.map(\.sequence), by: name))
        done.formUnion(finished.map(\.message.text))
    }

    private func wait(seconds: Int) async throws {
        for folder in folders { folder.wall += Int64(seconds) * 1_000 }
        expired.formUnion(try await sender.perform(.expire(limit: 999)).map(\.message))
    }

    private func flood() async throws {
        var message = JournalMessage("noise")
        message.topic = "noise"
        _ = try await recipient.perform(.receive(Array(repeating: (message, nil), count: 40)))
    }

    private func forgetMember() async throws {
        let all = try await sender.perform(.recipients(from: "gone", limit: 1)).first?.held ?? .zero
        let kept = try await sender.perform(.following(for: "gone"))
        let (copies, freed) = try await sender.perform(
            .cancel(for: "gone", among: 0..<1 << 60, sparesFollowing: true, limit: 999)
        )
        try #require(freed == all - kept, "the preview is true")
        try #require(following.isDisjoint(with: copies.map(\.message)))
        discarded.formUnion(copies.map(\.message))
    }

    private func moveFollowing() async throws {
        let all = try await sender.perform(.following(after: 0, limit: 999))
        let moves = all.filter { $0.recipient == "gone" }.map { OutboxMove($0, to: "back") }
        _ = try await sender.perform(.move(moves))
    }

    private func deadLetters() async throws -> Set<String> {
        let letters = try await recipient.perform(.deadLetters(limit: 999, payloadBytes: .max))
        return Set(letters.map(\.message.text))
    }

    private func endDeadLetters(of name: String, isRetry: Bool) async throws {
        let (all, before) = (DeadLetterSelection(of: name), try await deadLetters())
        let ended = try await recipient.perform(isRetry ? .retry(all) : .discard(all)).ended
        let gone = before.subtracting(try await deadLetters())
        try #require(gone.count == ended && gone.isSubset(of: handed[name] ?? []))
        if !isRetry { discarded.formUnion(gone) }
    }

    /// Deletes a consumer whose worker runs; only what the preview has counted may go.
    private func deleteConsumer(_ name: String) async throws {
        let dead = try await deadLetters()
        let open = (handed[name] ?? []).subtracting(done).subtracting(discarded).subtracting(dead)
        let preview = try await recipient.perform(.previewDeletion(of: name))
        try #require(preview?.discarded == open.count, "the preview is true")
        _ = try await recipient.perform(.deleteConsumer(name, workerReturn: .seconds(5)))
        while try await recipient.perform(.review()) {}
        discarded.formUnion(open)
        try await recipient.lease(0, to: name, topics: [name])
    }

    private func restart(_ index: Int) async throws {
        await journals[index].close()
        journals[index] = try folders[index].open(Self.limits)
    }
}
