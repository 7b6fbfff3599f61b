// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import Journal

/// A journal that another member opens, or that was copied.
@Suite(.scoped) struct OwnerTests {
    private let folder: Folder

    /// `one` has three unfinished messages in its inbox, and one in its outbox.
    init() async throws {
        folder = try Folder()
        try await folder.once { journal async throws in
            #expect(journal.takeover == nil)
            try await journal.deliver(["done", "leased", "b", "c"])
            try await journal.lease(2)
            _ = try await journal.perform(.acknowledge([1], by: "jobs"))
            _ = try await journal.perform(.post([1], to: ["two"], as: "m", ttl: .seconds(1 << 30)))
        }
    }

    private func takeover(as member: String) async throws -> Takeover? {
        let journal = try folder.open(as: member)
        let takeover = try await journal.perform(.takeover())
        await journal.close()
        return takeover
    }

    @Test func `another name is noticed, and reported until the messages are finished`()
        async throws
    {
        #expect(try await takeover(as: "one") == nil)
        let found = try #require(try await takeover(as: "clone"))
        #expect(
            (found.kind, found.member, found.inbox, found.outbox) == (.otherMember, "one", 3, 1)
        )
        folder.wall += 86_400_000
        let journal = try folder.open(as: "clone")
        #expect(journal.takeover == nil)
        #expect(try await journal.perform(.takeover()) == found)
        #expect(try await journal.consume() == ["leased", "b", "c"])
        #expect(try await journal.perform(.takeover()) == nil)
        await journal.close()
    }

    @Test func `a node that gets its name back has nothing to report`() async throws {
        #expect(try await takeover(as: "renamed") != nil)
        #expect(try await takeover(as: "one") == nil)
    }

    @Test func `a file that was put in the journal's place is noticed, with its time`() async throws
    {
        let written = folder.wall
        folder.wall += 5_000
        // The disk may not say when a file was created, or only to a few milliseconds.
        let outside = try folder.outside()
        let isKnown = try outside.row("SELECT file_created FROM owner")?.optionalInteger(0) != nil
        try outside.execute("UPDATE owner SET file_created = file_created - 1")
        outside.close()
        let found = try await takeover(as: "one")
        #expect(found?.kind == (isKnown ? .copy : nil) && found?.written ?? written == written)
    }

    @Test func `a message counts once, however many consumers need it`() async throws {
        try await folder.once { journal async throws in
            try await journal.lease(3, to: "audit")
            #expect(try await journal.perform(.holdings()).inbox == 4)
            _ = try await journal.perform(.acknowledge([1, 2, 3], by: "audit"))
            #expect(try await journal.perform(.holdings()).inbox == 3)
        }
    }

    @Test func `the worker of a deleted consumer goes on where it was, also after a restart`()
        async throws
    {
        _ = try await folder.once {
            try await $0.perform(.deleteConsumer("jobs", workerReturn: .seconds(60)))
        }
        folder.wall += 3_600_000
        #expect(try await folder.once { try await $0.consume() } == ["b", "c"])
    }

    @Test func `unread messages count once, also those that a consumer has skipped`() async throws {
        try await folder.once { journal async throws in
            _ = try await journal.perform(.deleteConsumer("jobs"))
            _ = try await journal.perform(
                .lease(to: "late", from: .next, limit: 1, payloadBytes: 9, for: .seconds(1))
            )
            try await journal.deliver(["d"])
            #expect(try await journal.perform(.holdings()).inbox == 3)
            let preview = try await journal.perform(.previewDeletion(of: "late"))
            #expect(
                preview
                    == ConsumerDeletion(
                        discarded: 0,
                        leased: 0,
                        kept: 1,
                        repeated: 4,
                        isBusy: false
                    )
            )
        }
    }
}
