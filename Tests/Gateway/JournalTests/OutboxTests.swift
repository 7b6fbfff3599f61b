// SPDX-License-Identifier: Apache-2.0

import Foundation
import OutboxProtocol
import TestSupport
import Testing

@testable import Journal

@Suite(.scoped)
struct OutboxTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    private func post(
        _ text: String,
        to recipient: String = "beta",
        ttl: Duration = .seconds(60),
        in journal: JournalStore
    ) async throws -> OutboxAnswer {
        try await journal.perform(
            .post(Array(text.utf8), to: [recipient], as: "m-\(text)", ttl: ttl)
        )
    }

    private func due(_ recipient: String = "beta", in journal: JournalStore) async throws
        -> [String]
    {
        let operation = JournalOperation.due(for: recipient, limit: 10, payloadBytes: 1_000)
        return try await journal.perform(operation)
            .map { String(decoding: $0.payload, as: UTF8.self) }
    }

    /// How far the only copy of a message has come; `nil` if it is unknown.
    private func status(_ text: String, in journal: JournalStore) async throws -> OutboxStatus? {
        let copies = try await journal.perform(.copies(of: "m-\(text)"))
        #expect(copies.count < 2)
        return copies.first?.status
    }

    @Test func `a message without a ttl waits for years, until its wait is limited`() async throws {
        let journal = try folder.open()
        let day = Duration.seconds(86_400)
        let posts = [("beta", nil), ("c", nil), ("beta", "key")].map { name, key in
            OutboxPost([1], to: [name], as: name + (key ?? ""), ttl: nil, following: key)
        }
        _ = try await journal.perform(.post(posts))
        folder.wall += 1_000 * 86_400_000
        #expect(try await journal.perform(.expire(limit: 9)) == [])
        try await journal.perform(.limitWait(for: "beta", to: day))
        #expect(try await journal.perform(.recipients(limit: 9)).map(\.timeLeft) == [day, nil])
        folder.wall += 86_400_000
        #expect(try await journal.perform(.expire(limit: 9)).map(\.message) == ["beta"])
        await journal.close()
    }

    @Test func `a moved message gets the next number, and its choice ends with it`() async throws {
        let journal = try folder.open()
        let first = OutboxPost([1], to: ["beta"], as: "m", ttl: .seconds(60), following: "ключ")
        _ = try await journal.perform(.post([first]))
        _ = try await post("later", to: "c", in: journal)
        let waiting = try await journal.perform(.following(after: 0, limit: 10))
        #expect(
            waiting == [FollowingMessage(number: 1, id: "m", recipient: "beta", choice: "ключ")]
        )
        let move = OutboxMove(waiting[0], to: "c")
        #expect(try await journal.perform(.move([move, move])).map(\.number) == [3])
        #expect(try await due("c", in: journal) == ["later", "\u{1}"])
        #expect(try await journal.perform(.following(after: 0, limit: 10)).map(\.number) == [3])
        #expect(try await journal.perform(.complete([1, 2, 3], as: .delivered)) == [2, 3])
        #expect(journal.statistics.outboxBytes == 0)
        let rows = JournalOperation<Int>.reading { journal throws(StorageFailure) in
            try journal.connection.rows(
                "SELECT 1 FROM outbox WHERE instr(choice, ?)",
                [.name("ключ")]
            )
            .count
        }
        #expect(try await journal.perform(rows) == 0)
        await journal.close()
    }

    @Test func `the messages that follow their key are counted without reading them`() async throws
    {
        try await folder.once { journal async throws in
            func post(_ count: Int, following: String?) async throws {
                let post = OutboxPost(
                    [1],
                    to: ["b"],
                    as: "m",
                    ttl: .seconds(9),
                    following: following
                )
                _ = try await journal.perform(.post(Array(repeating: post, count: count)))
            }
            func following(_ name: String) async throws -> Amount {
                try await journal.perform(.following(for: name))
            }
            try await post(3, following: "k")
            #expect(try await following("b") == Amount(messages: 3, bytes: 3 * 67))
            let few = try await journal.steps { _ = try await following("b") }
            try await post(100, following: nil)
            try await post(100, following: "k")
            #expect(try await journal.steps { _ = try await following("b") } == few)
            let first = try await journal.perform(.following(after: 0, limit: 1))
            _ = try await journal.perform(.move(first.map { OutboxMove($0, to: "cc") }))
            _ = try await journal.perform(.complete([2, 3, 4], as: .delivered))
            #expect(try await following("b") == Amount(messages: 100, bytes: 100 * 67))
            #expect(try await following("cc") == Amount(messages: 1, bytes: 68))
        }
    }

    @Test func `what waits is due after a restart, in order, until it is delivered`() async throws {
        try await folder.once { journal async throws in
            #expect(try await post("a", in: journal) == .waiting(numbers: 1..<2))
            #expect(try await post("b", in: journal) == .waiting(numbers: 2..<3))
            #expect(try await post("c", to: "gamma", in: journal) == .waiting(numbers: 3..<4))
        }
        try await folder.once { journal async throws in
            #expect(try await due(in: journal) == ["a", "b"])
            let names = try await journal.perform(.recipients(limit: 9))
            #expect(names.map(\.name) == ["beta", "gamma"])
            let rest = JournalOperation.recipients(from: "c", limit: 9)
            #expect(try await journal.perform(rest).map(\.name) == ["gamma"])
            #expect(try await journal.perform(.complete([1], as: .delivered)) == [1])
            #expect(try await journal.perform(.complete([1], as: .sent)) == [])
            #expect(try await journal.perform(.complete([2], as: .waiting)) == [])
            #expect(try await due(in: journal) == ["b"])
            #expect(try await status("a", in: journal) == .delivered)
            #expect(try await status("b", in: journal) == .waiting)
            #expect(try await status("z", in: journal) == nil)
        }
    }

    @Test func `a message for several is posted for all of them or for none`() async throws {
        var limits = JournalLimits()
        limits.outboxMessages = 1
        try await folder.once(limits) { journal async throws in
            func post(_ names: [String], as id: String) async throws -> OutboxAnswer {
                let operation = JournalOperation.post([1, 2], to: names, as: id, ttl: .seconds(60))
                return try await journal.perform(operation)
            }
            #expect(try await post(["a", "b"], as: "x") == .waiting(numbers: 1..<3))
            guard case .full(for: "b", _) = try await post(["c", "b"], as: "y") else {
                Issue.record("there was room")
                return
            }
            #expect(try await journal.perform(.copies(of: "y")).isEmpty)
            #expect(try await journal.perform(.complete([2], as: .sent)) == [2])
            let copies = try await journal.perform(.copies(of: "x"))
            #expect(copies.map(\.recipient) == ["a", "b"])
            #expect(copies.map(\.status) == [.waiting, .sent])
            #expect(copies.map(\.bytes) == [2, 2])
            #expect(try await journal.perform(.timeToExpiry()) == .seconds(60))
            folder.wall += 60_000
            let expired = try await journal.perform(.expire(limit: 9))
            #expect(expired.map(\.message) == ["x"] && expired.map(\.recipient) == ["a"])
            #expect(try await journal.perform(.timeToExpiry()) == nil)
        }
    }

    @Test func `nothing overtakes a message that must wait for its next try`() async throws {
        try await folder.once { journal async throws in
            _ = try await post("a", in: journal)
            _ = try await post("b", in: journal)
            #expect(try await journal.perform(.postpone(1, for: .seconds(5))))
            #expect(try await due(in: journal).isEmpty)
            folder.wall += 5_000
            let operation = JournalOperation.due(for: "beta", limit: 10, payloadBytes: 1_000)
            let messages = try await journal.perform(operation)
            #expect(messages.map(\.number) == [1, 2])
            #expect(messages.map(\.attempts) == [1, 0])
        }
    }

    @Test func `a message expires with its time, and is passed over from then on`() async throws {
        try await folder.once { journal async throws in
            _ = try await post("a", ttl: .seconds(10), in: journal)
            _ = try await post("b", ttl: .seconds(20), in: journal)
            folder.wall += 10_000
            #expect(try await due(in: journal) == ["b"])
            #expect(
                try await journal.perform(.expire(limit: 9)).map(\.number) == [1]
            )
            #expect(try await journal.perform(.expire(limit: 9)) == [])
            #expect(try await status("a", in: journal) == .expired)
            #expect(journal.statistics.outboxMessages == 1)
        }
    }

    @Test func `a full outbox says so and takes more when something has gone`() async throws {
        var limits = JournalLimits()
        limits.outboxMessages = 2
        limits.outboxFates = 1
        try await folder.once(limits) { journal async throws in
            _ = try await post("a", in: journal)
            _ = try await post("b", in: journal)
            guard case .full(for: "beta", _) = try await post("c", in: journal) else {
                Issue.record("a third was taken")
                return
            }
            #expect(try await journal.perform(.complete([1], as: .delivered)) == [1])
            #expect(try await post("c", in: journal) == .waiting(numbers: 3..<4))
            #expect(try await journal.perform(.complete([2], as: .sent)) == [2])
            // One status is remembered.
            #expect(try await status("a", in: journal) == nil)
            #expect(try await status("b", in: journal) == .sent)
        }
        limits = JournalLimits()
        limits.outboxBytes = 200
        try await folder.once(limits) { journal async throws in
            guard case .full = try await post(String(repeating: "d", count: 200), in: journal)
            else {
                Issue.record("too many bytes were taken")
                return
            }
        }
    }

    @Test func `any number of members that take nothing leave room for another`() async throws {
        var limits = JournalLimits()
        limits.outboxMessages = 10
        try await folder.once(limits) { journal async throws in
            var taken: [Int] = []
            for dead in 0..<12 {
                var count = 0
                while case .waiting = try await post("x", to: "dead\(dead)", in: journal) {
                    count += 1
                }
                taken.append(count)
            }
            #expect(taken == Array(repeating: 10, count: 9) + [5, 3, 1])
            guard case .waiting = try await post("x", to: "alive", in: journal) else {
                Issue.record("the outbox is full for all")
                return
            }
        }
    }

    @Test func `a full share fails only the copy of a dispensable member, until it is cancelled`()
        async throws
    {
        var limits = JournalLimits()
        limits.outboxMessages = 1
        try await folder.once(limits) { journal async throws in
            _ = try await post("a", in: journal)
            let posts = [OutboxPost([1], to: ["beta", "gamma"], as: "b", ttl: .seconds(60))]
            let answer = try await journal.perform(.post(posts, dispensable: ["beta"]))
            #expect(answer == .waiting(numbers: 2..<4, refused: ["beta"]))
            #expect(
                try await journal.perform(.copies(of: "b")).map(\.status) == [.refused, .waiting]
            )
            let (copies, freed) = try await journal.perform(
                .cancel(for: "beta", among: 0..<4, sparesFollowing: false, limit: 9)
            )
            #expect(copies.map(\.message) == ["m-a"] && freed == Amount(messages: 1, bytes: 69))
            #expect(try await status("a", in: journal) == .cancelled)
            #expect(try await journal.perform(.recipients(limit: 9)).map(\.name) == ["gamma"])
        }
    }

    @Test func `a key is stored in the commit of its messages, and only with them`() async throws {
        var limits = JournalLimits()
        limits.outboxMessages = 1
        let response = StoredResponse(status: 202, type: "a/b", body: [1])
        try await folder.once(limits) { journal async throws in
            for key in ["fits", "full"] {
                let commits = journal.statistics.commits
                let post = JournalOperation.post([1], to: ["beta"], as: key, ttl: .seconds(60))
                _ = try await journal.perform(
                    post.storing(key: key, digest: [7]) {
                        if case .waiting = $0 { response } else { nil }
                    }
                )
                #expect(journal.statistics.commits == commits + (key == "fits" ? 1 : 0))
            }
        }
        try await folder.once(limits) { journal async throws in
            #expect(
                try await journal.perform(.lookUp("fits", digest: [7]))?.claim
                    == .finished(response)
            )
            #expect(try await journal.perform(.lookUp("full", digest: [7])) == nil)
        }
    }

    private func identities(in journal: JournalStore) async throws -> [UInt64] {
        var identities: [UInt64] = []
        let due = JournalOperation.due(for: "beta", limit: 10, payloadBytes: 1_000)
        while case let messages = try await journal.perform(due), !messages.isEmpty {
            identities += messages.map(\.identity)
            _ = try await journal.perform(.complete(messages.map(\.number), as: .delivered))
        }
        return identities
    }

    @Test func `a message keeps the identity under which it was posted, over restarts`()
        async throws
    {
        var then: [UInt64] = []
        for count in 1...3 {
            try await folder.once { journal async throws in
                for _ in 0..<count { _ = try await post("a", in: journal) }
                then.append(journal.statistics.outboxIdentity)
            }
            // Nothing is posted in between.
            try await folder.once { _ in }
        }
        try await folder.once { journal async throws in
            let kept = [then[0], then[1], then[1], then[2], then[2], then[2]]
            #expect(Set(then).count == 3)
            #expect(try await identities(in: journal) == kept)
            _ = try await post("b", in: journal)
            #expect(try await identities(in: journal) == [journal.statistics.outboxIdentity])
        }
    }

    @Test func `numbers that another copy has used are sent under a new identity`() async throws {
        try await folder.once { journal async throws in
            for _ in 0..<4 { _ = try await post("a", in: journal) }
            let former = journal.statistics.outboxIdentity
            try await journal.perform(.renewIdentity(from: 3, random: 5))
            let present = journal.statistics.outboxIdentity
            #expect(present != former && OutboxIdentity.isSameOpening(present, former))
            try await journal.perform(.renewIdentity(from: 2, random: 6))
            let last = journal.statistics.outboxIdentity
            #expect(try await identities(in: journal) == [former, last, last, last])
        }
    }

    @Test func `a restored journal knows its own past, and not what came after the copy`()
        async throws
    {
        func opening(_ random: UInt64) async throws -> UInt64 {
            let journal = try folder.open(random: random)
            await journal.close()
            return journal.statistics.outboxIdentity
        }
        let past = try await opening(1)
        let copy = folder.path + "/copy"
        try FileManager.default.copyItem(atPath: folder.data, toPath: copy)
        let lost = [try await opening(2), try await opening(3)]
        try FileManager.default.removeItem(atPath: folder.data)
        try FileManager.default.moveItem(atPath: copy, toPath: folder.data)
        let present = try await opening(4)
        #expect(lost.allSatisfy { OutboxIdentity.isUnknown($0, to: present) })
        #expect(!OutboxIdentity.isUnknown(past, to: present))
        #expect(!OutboxIdentity.isUnknown(present, to: present))
        let other = OutboxIdentity.make(journal: 2, run: 99, random: 1)
        #expect(!OutboxIdentity.isUnknown(other, to: present))
    }
}
