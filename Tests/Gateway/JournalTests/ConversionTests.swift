// SPDX-License-Identifier: Apache-2.0

import Foundation
import OutboxProtocol
import TestSupport
import Testing

@testable import Journal

/// Opens `Tests/Released/journal-v5-marks`, which has each kind of row that format 6 moves.
@Suite(.scoped) struct ConversionTests {
    private let folder: Folder

    init() throws {
        folder = try Folder()
        let released = Repository.file("Tests/Released/journal-v5-marks/data")
        try FileManager.default.copyItem(atPath: released.path(), toPath: folder.data)
        // No time has passed since the node was killed, so nothing has expired.
        folder.wall = try #require(try folder.outside().row("SELECT wall FROM state")).integer(0)
    }

    @Test func `messages of format 5 keep the identities of their starts`() async throws {
        try await folder.once { journal async throws in
            var batches: [[OutboxMessage]] = []
            for previous: UInt64 in [0, 26, 28] {
                let due = JournalOperation.due(
                    for: "two",
                    after: previous,
                    limit: 99,
                    payloadBytes: .max
                )
                batches.append(try await journal.perform(due))
            }
            #expect(batches.map { $0.map(\.number) } == [Array(1...26), [27, 28], [29]])
            #expect(
                batches.map(\.first?.identity) == [
                    6_791_551_383_407_231_798, 6_791_551_383_418_597_143, 6_791_551_383_443_865_924,
                ]
            )
        }
    }

    @Test func `every digit of an identity's end is converted`() async throws {
        let ends: [UInt64] = [0x0123_4567_89ab_cdef, 0x7edc_ba98_7654_3210]
        try folder.outside().setNumber("outbox before 0123456789abcdef", to: .max)
        try folder.outside().setNumber("outbox before 7edcba9876543210", to: 2)
        let connection = try folder.outside()
        let fresh = JournalState(identity: 0, firstSequence: 1, wall: 0)
        try Schema.migrate(connection, from: 5, fresh: fresh)
        let rows = try connection.rows("SELECT ends, identity FROM outbox_identity WHERE ends > 99")
        #expect(try rows.map { try $0.number(0) } == ends)
        #expect(try rows.map { try $0.number(1) } == [.max, 2])
    }

    @Test func `messages of format 5 still follow their keys, and are counted`() async throws {
        try await folder.once { journal async throws in
            let following = try await journal.perform(.following(after: 0, limit: 9))
            #expect(following.map(\.number) == [1, 27])
            #expect(
                following.map(\.choice) == [
                    #"["user-42","","role","db"]"#, #"["ключ","","role","db"]"#,
                ]
            )
            let amount = Amount(messages: 2, bytes: 206)
            #expect(try await journal.perform(.following(for: "two")) == amount)
            let cancelled = try await journal.perform(
                .cancel(for: "two", among: 0..<99, sparesFollowing: true, limit: 99)
            )
            #expect(cancelled.copies.count == 27)
            #expect(try await journal.perform(.recipients(limit: 9)).map(\.held) == [amount])
        }
    }

    @Test func `the marks of events of format 5 stay, whatever a sender is called`() async throws {
        var expected = EventMarks()
        expected.nextSerfTime = 77
        expected.unfinishedOutbox = UInt64(bitPattern: -4_543_322_312_193_930_769)
        let outbox = UInt64(bitPattern: -6_936_555_944_973_874_830)
        expected.positions["two"] = .init(outbox: outbox, highest: 3)
        let former = try folder.outside()
        try former.setNumber("events of serf", to: 77)
        for (name, number) in zip(["a\0b", "a", "highest two", "узел", ""], UInt64(1)...) {
            try former.setNumber("events sender outbox " + name, to: .max - number)
            try former.setNumber("events sender highest " + name, to: number)
            expected.positions[name] = .init(outbox: .max - number, highest: number)
        }
        former.close()
        #expect(try await folder.once { try await $0.perform(.eventMarks()) } == expected)
        let names = try folder.outside().rows("SELECT name FROM number ORDER BY name")
        #expect(
            try names.map { try $0.name(0) } == [
                "boot 1", "events of serf", "events outbox", "run",
            ]
        )
        #expect(try folder.outside().number("run") == 5)
    }

    @Test func `a transient message of format 5 stays stored and leased`() async throws {
        try await folder.once { journal async throws in
            let entries = try await journal.everything()
            #expect(entries.map(\.message.text) == [#"{"key":"pong","value":1}"#])
            #expect(entries.map(\.message.isTransient) == [true])
            #expect(journal.statistics.transient.amount == Amount(messages: 1, bytes: 95))
            #expect(try await journal.lease(9, to: "mail").entries.isEmpty)
            let acknowledge = JournalOperation.acknowledge(entries.map(\.sequence), by: "mail")
            #expect(try await journal.perform(acknowledge).isEmpty)
        }
    }

    @Test func `a journal of format 5 that knows its member still does`() async throws {
        try folder.outside().execute(
            """
            CREATE TABLE owner (
                id INTEGER PRIMARY KEY CHECK (id = 1), member BLOB NOT NULL, file_created INTEGER
            ) STRICT;
            CREATE TABLE bookmark (
                consumer BLOB PRIMARY KEY, topics BLOB NOT NULL, next INTEGER NOT NULL,
                ends INTEGER NOT NULL
            ) STRICT, WITHOUT ROWID;
            CREATE TABLE takeover (
                id INTEGER PRIMARY KEY CHECK (id = 1), kind BLOB NOT NULL, member BLOB,
                noticed INTEGER NOT NULL, written INTEGER NOT NULL, inbox_next INTEGER NOT NULL,
                inbox INTEGER NOT NULL, outbox INTEGER NOT NULL
            ) STRICT;
            INSERT INTO owner VALUES (1, CAST('other' AS BLOB), NULL);
            """
        )
        let takeover = try await folder.once { $0.takeover }
        #expect((takeover?.kind, takeover?.member) == (.otherMember, "other"))
    }
}
