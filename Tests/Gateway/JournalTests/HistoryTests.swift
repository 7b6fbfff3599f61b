// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import Journal

/// What the journal stores of members that are gone.
@Suite(.scoped)
struct HistoryTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    private func member(_ name: String, _ state: String = "dead", since: Int64 = 1) -> StoredMember
    {
        StoredMember(
            name: name,
            address: "10.0.0.1:7946",
            state: state,
            sinceUnixMilliseconds: since,
            incarnation: .max,
            metadata: [0, 255],
            versions: [1, 5, 2, 0, 0, 0],
            cause: state == "dead" ? "unreachable" : nil
        )
    }

    private func entry(_ number: UInt64) -> StoredHistoryEntry {
        StoredHistoryEntry(
            number: number,
            atUnixMilliseconds: 1_790_000_000_000,
            type: "member-dead",
            member: "a\0b",
            json: Array("{}".utf8)
        )
    }

    @Test func `former members and the history are there after a restart`() async throws {
        let members = [member("a\0b", since: 1), member("b", "left", since: 2)]
        try await folder.once { journal async throws in
            let operation = JournalOperation.updateHistory(
                adding: [entry(7), entry(8), entry(9)],
                keepingFrom: 0,
                members: members.reversed(),
                gone: ["nobody"]
            )
            try await journal.perform(operation)
        }
        try await folder.once { journal async throws in
            #expect(try await journal.perform(.roster()) == members)
            #expect(try await journal.perform(.history()) == [entry(7), entry(8), entry(9)])
            let operation = JournalOperation.updateHistory(
                adding: [entry(9), entry(10)],
                keepingFrom: 9,
                members: [member("b", since: 3)],
                gone: ["a\0b"]
            )
            try await journal.perform(operation)
            #expect(try await journal.perform(.roster()) == [member("b", since: 3)])
            #expect(try await journal.perform(.history()) == [entry(9), entry(10)])
        }
    }

    @Test(arguments: ["journal-v1", "journal-v2"])
    func `a journal of an earlier format begins an empty history`(format: String) async throws {
        let released = Repository.file("Tests/Released/\(format)/data")
        try FileManager.default.copyItem(atPath: released.path(), toPath: folder.data)
        try await folder.once { journal async throws in
            #expect(try await journal.perform(.history()).isEmpty)
            let operation = JournalOperation.updateHistory(
                adding: [entry(1)],
                keepingFrom: 0,
                members: [member("a")],
                gone: []
            )
            try await journal.perform(operation)
            #expect(try await journal.everything().count == 24)
        }
        try await folder.once { journal async throws in
            #expect(try await journal.perform(.roster()) == [member("a")])
        }
    }
}
