// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import Journal

@Suite(.scoped)
struct MemberTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    @Test func `those seen last are known after a restart, where they were seen`() async throws {
        var limits = JournalLimits()
        limits.members = 2
        try await folder.once(limits) { journal async throws in
            for name in ["a", "b", "c"] {
                folder.wall += 1
                let member = KnownMember(name: name, address: "10.0.0.1:7946")
                try await journal.perform(.updateMembers(seen: [member]))
            }
            folder.wall += 1
            let moved = KnownMember(name: "b", address: "10.0.0.2:7946")
            try await journal.perform(.updateMembers(seen: [moved]))
        }
        try await folder.once(limits) { journal async throws in
            let known = try await journal.perform(.members(limit: 9))
            #expect(known.map(\.name) == ["b", "c"])
            #expect(known.map(\.address) == ["10.0.0.2:7946", "10.0.0.1:7946"])
            try await journal.perform(.updateMembers(seen: [], left: ["b", "nobody"]))
            #expect(try await journal.perform(.members(limit: 9)).count == 1)
        }
    }

    @Test func `who has left is known for a day, and is not dialled`() async throws {
        try await folder.once { journal async throws in
            let members = ["a", "b"].map { KnownMember(name: $0, address: "10.0.0.1:7946") }
            try await journal.perform(.updateMembers(seen: members))
            try await journal.perform(.updateMembers(seen: [], left: ["b"]))
            let unknown = JournalOperation.unknownMembers(of: ["a", "b", "c"])
            #expect(try await journal.perform(unknown) == ["c"])
            #expect(try await journal.perform(.members(limit: 9)).map(\.name) == ["a"])
            folder.wall += 24 * 3_600_000
            #expect(try await journal.perform(unknown) == ["b", "c"])
            try await journal.perform(.updateMembers(seen: []))
            #expect(journal.statistics.members == 1)
        }
    }
}
