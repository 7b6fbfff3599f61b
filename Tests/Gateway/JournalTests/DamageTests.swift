// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Journal

/// Messages whose bytes have changed on the disk.
@Suite(.scoped) final class DamageTests {
    private let folder: Folder
    private var limits = JournalLimits()

    init() throws { folder = try Folder() }

    @Test(arguments: [
        ("payload = x'000161000178000163'", ["a", "c"]),
        ("payload = x'000161ff0162000163'", ["a"]),
        ("sender = x'61'", []), ("received = received + 1", []), ("checksums = x'00'", []),
    ])
    func `a damaged message becomes a dead letter, and its neighbours are delivered`(
        damage: String,
        intact: [String]
    ) async throws {
        _ = try await folder.once { try await $0.deliver(["a", "b", "c"]) }
        try folder.outside().execute("UPDATE inbox SET \(damage)")
        try await folder.once { journal async throws in
            #expect(try await journal.deliver(["d"]) == 1)
            #expect(try await journal.consume() == intact + ["d"])
            let letters = try await journal.perform(.deadLetters(limit: 9, payloadBytes: 99))
            #expect(letters.count == 3 - intact.count && journal.damage.recent == letters.count)
            #expect(letters.allSatisfy { $0.message.isDamaged && $0.message.payload.isEmpty })
            #expect(try await journal.perform(.retry(DeadLetterSelection(of: "jobs"))).ended == 0)
            #expect(journal.statistics.backlog.total == .zero)
        }
    }

    @Test func `a damaged ping leaves its consumer behind nothing`() async throws {
        try await folder.once { journal async throws in
            var ping = JournalMessage("ping")
            ping.isTransient = true
            try await journal.append(ping)
            try await journal.deliver(["a"])
        }
        try folder.outside().execute("UPDATE transient SET payload = x'78'")
        let lease = try await folder.once { try await $0.lease(9) }
        #expect(lease.entries.map(\.message.text) == ["a"] && lease.dead == 1 && lease.behind == 0)
    }

    @Test func `a request whose stored response is damaged is not carried out again`() async throws
    {
        let response = StoredResponse(status: 200, type: "a/b", body: [1, 2])
        try await folder.once { journal async throws in
            try await journal.perform(.fetched([]).storing(key: "k", digest: [1]) { _ in response })
            try folder.outside().execute("UPDATE idempotency SET answer = x'0000'")
            #expect(try await journal.perform(.claim("k", digest: [1])) == .interrupted)
            #expect(journal.damage.recent == 1)
        }
    }

    @Test func `a lease goes on behind a page of damaged messages`() async throws {
        _ = try await folder.once { try await $0.deliver(["a", "b", "c"]) }
        try folder.outside().execute("UPDATE inbox SET payload = x'000178000178000163'")
        let lease = try await folder.once { try await $0.lease(1) }
        #expect(lease.entries.map(\.message.text) == ["c"] && lease.dead == 2)
    }

    @Test func `a dead letter that is damaged later is not given back`() async throws {
        limits.deliveryAttempts = 1
        try await folder.once(limits) { journal async throws in
            _ = try await journal.deliver(["a", "b"])
            try await journal.lease(2)
            folder.wall += 30_000
            try await journal.lease(2)
        }
        try folder.outside().execute("UPDATE dead_letter SET payload = x'78' WHERE number = 1")
        try await folder.once(limits) { journal async throws in
            #expect(try await journal.perform(.retry(DeadLetterSelection(of: "jobs"))).ended == 1)
            #expect(try await journal.consume() == ["b"] && journal.damage.recent == 1)
        }
    }
}
