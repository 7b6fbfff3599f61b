// SPDX-License-Identifier: Apache-2.0

import Dispatch
import GatewayAPI
import Journal
import Serf
import TestSupport
import Testing
import Wire

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayMessages
@testable import GatewayTestSupport
@testable import Memberlist

/// User events between pingd nodes, over absences and restarts of either side.
@Suite(.scoped) struct EventStreamTests {
    private static func event(_ name: String) -> EventEntry {
        .event(UserEvent(time: 0, name: MemberName(name), payload: []))
    }

    private func batch(_ outbox: UInt64, _ first: UInt64, _ entries: EventEntry...)
        -> OutboxBatch
    {
        OutboxBatch(
            identity: outbox,
            entries: zip(first..., entries).map { .init(number: $0, payload: $1.bytes) }
        )
    }

    /// What readers get of these batches of one sender: names, and `gap`.
    private static func shown(_ batches: [OutboxBatch]) -> String {
        var position: EventMarks.Position?
        var words: [String] = []
        for batch in batches {
            let (next, arrivals) = EventReceiver.read(batch, after: position)
            position = next
            words += arrivals.map {
                if case .event(let event) = $0 { event.name.text } else { "gap" }
            }
        }
        return words.joined(separator: " ")
    }

    @Test func `readers get a gap whenever events may be lost, and only then`() {
        let (a, b) = (Self.event("a"), Self.event("b"))
        let (open, ended) = (batch(1, 1, a), batch(1, 1, a, .ended))
        let cases: [([OutboxBatch], String)] = [
            ([batch(1, 7, a)], "a"),
            ([open, batch(1, 1, a, b), batch(1, 2, b)], "a b"),
            ([open, batch(1, 3, b)], "a gap b"),
            ([batch(1, 9, .dropped, b)], "gap b"),
            ([open, batch(2, 1, b)], "a gap b"),
            ([ended, ended, batch(2, 1, b)], "a b"),
            ([ended, batch(2, 5, b)], "a gap b"),
            ([ended, batch(2, 1, .restarted(after: 1), b)], "a b"),
            ([ended, batch(3, 1, .restarted(after: 2))], "a gap"),
            ([open, batch(2, 1, .restarted(after: 1), b)], "a gap b"),
            ([batch(2, 1, .restarted(after: 1)), batch(2, 1, .restarted(after: 1))], "gap"),
        ]
        for (index, (batches, words)) in cases.enumerated() {
            #expect(Self.shown(batches) == words, "case \(index)")
        }
    }

    @Test func `entries that are no events have their bytes, which Serf's decoder refuses`() {
        let entries = [EventEntry.restarted(after: 0x0102), .dropped, .ended]
        #expect(entries.map(\.bytes) == [[0x80, 0, 0, 0, 0, 0, 0, 1, 2], [0x81], [0x82]])
        #expect(entries.allSatisfy { (try? SerfMessage($0.bytes)) == nil })
    }

    @Test func `a member that returns after it was forgotten gets a gap`() {
        func roster(_ members: [Member], version: UInt64) -> MemberSnapshot {
            MemberSnapshot(version: version, localName: "node1", members: members)
        }
        let member = Member("db", meta: #"{"pingd":{"v":1}}"#)
        var queue = EventQueue(identity: 1)
        queue.follow(roster([member], version: 1))
        queue.follow(roster([], version: 2))
        for name in ["a", "b"] { queue.append(Self.event(name)) }
        queue.follow(roster([member], version: 3))
        #expect(Self.shown([queue.nextBatch(for: "db")].compactMap(\.self)) == "gap b")
    }

    @Test func `a member that is away gets the newest 4096 events of any size, after a gap`() {
        func roster(_ state: Member.State, version: UInt64) -> MemberSnapshot {
            let member = Member("db", state, meta: #"{"pingd":{"v":1}}"#)
            return MemberSnapshot(version: version, localName: "node1", members: [member])
        }
        var queue = EventQueue(identity: 1)
        queue.follow(roster(.left, version: 1))
        let payload = [UInt8](repeating: 0, count: 16 << 10)
        for number in 0...EventQueue.limit {
            let name = MemberName("e\(number)")
            queue.append(
                .event(UserEvent(time: 0, name: name, payload: number < 600 ? payload : []))
            )
        }
        #expect(queue.due == [] && queue.isOwing)
        queue.follow(roster(.alive, version: 2))
        #expect(queue.due == ["db"])
        var batches: [OutboxBatch] = []
        while let batch = queue.nextBatch(for: "db") {
            batches.append(batch)
            queue.confirm(batch.entries.last?.number ?? 0, of: "db")
        }
        let expected = ["gap"] + (1...EventQueue.limit).map { "e\($0)" }
        #expect(Self.shown(batches) == expected.joined(separator: " ") && !queue.isOwing)
    }

    private static func heard(_ count: Int, by station: Station) throws -> [String] {
        try EventReader(station.served.address, "/events?types=user-event&after=0").next(count)
            .map { event in
                event.type == "gap"
                    ? event.data : String(event.data.split(separator: "\"")[7])
            }
    }

    private static func send(_ name: String, by station: Station) throws {
        let response = try station.served.ask("POST /events/\(name)", body: [])
        #expect(response.status == 202, "\(response.body)")
    }

    private static func pair(serf: Bool = false, _ journals: [JournalStore?]) async throws
        -> (Station, Station)
    {
        let one = try await Station.start("one", serf: serf, journal: journals[0])
        let two = try await Station.start(
            "two",
            join: [one.node.boundAddress],
            serf: serf,
            journal: journals[1]
        )
        try one.sees("two", as: .alive)
        try eventually("two to be ready") { two.gateway.core.roster.isReady }
        return (one, two)
    }

    private static func journal() throws -> JournalStore {
        let journal = try DataFolder().open()
        TestScope.atEnd { await journal.close() }
        return journal
    }

    /// Stops a station in order, and starts it again after `meanwhile`.
    private static func restart(
        _ station: Station,
        beside other: Station,
        serf: Bool = false,
        journal: JournalStore?,
        meanwhile: () throws -> Void = {}
    ) async throws -> Station {
        let name = station.node.snapshot.localName
        try await station.node.leave(timeout: .waitLimit)
        await station.stop()
        try other.sees(name, as: .left)
        try meanwhile()
        let join = [other.node.boundAddress]
        let again = try await Station.start(name, join: join, serf: serf, journal: journal)
        try other.sees(name, as: .alive)
        return again
    }

    @Test(arguments: [false, true])
    func `a node that restarts gets what it has missed, and nothing again`(serf: Bool) async throws
    {
        let journal = try Self.journal()
        let (one, two) = try await Self.pair(serf: serf, [nil, journal])
        try Self.send("before", by: one)
        #expect(try Self.heard(1, by: two) == ["before"])
        let again = try await Self.restart(two, beside: one, serf: serf, journal: journal) {
            try Self.send("away", by: one)
        }
        #expect(try Self.heard(1, by: again) == ["away"])
    }

    @Test func `a sender that ends without a word reports a gap when it is back`() async throws {
        let journal = try Self.journal()
        let (one, two) = try await Self.pair([journal, nil])
        try Self.send("a", by: one)
        #expect(try Self.heard(1, by: two) == ["a"])
        _ = try await Self.restart(one, beside: two, journal: journal)
        let gap = #"{"reason":"forgotten","undelivered":true,"from":"one"}"#
        #expect(try Self.heard(2, by: two) == ["a", gap])
    }

    @Test func `a sender that stops in order delivers its events first, and leaves no gap`()
        async throws
    {
        let journal = try Self.journal()
        let (one, two) = try await Self.pair([journal, nil])
        try Self.send("a", by: one)
        await one.gateway.core.node?.messages.finishEvents()
        #expect(try one.served.ask("POST /events/late", body: []).status == 503)
        try #require(try await journal.perform(.eventMarks()).unfinishedOutbox == nil)
        let again = try await Self.restart(one, beside: two, journal: journal)
        try eventually("one to be ready") { again.gateway.core.roster.isReady }
        try Self.send("b", by: again)
        #expect(try Self.heard(2, by: two) == ["a", "b"])
    }

    @Test func `the first event blames a hanging disk, not the node`() async throws {
        let journal = try Self.journal()
        let (one, _) = try await Self.pair([journal, nil])
        let (disk, hangs) = (DispatchSemaphore(value: 0), Counted())
        defer { disk.signal() }
        journal.after(.zero) {
            hangs.add()
            disk.wait()
        }
        try eventually("the disk to hang") { hangs.value == 1 }
        let response = try one.served.ask("POST /events/a", body: [])
        #expect(try response.decoded(ProblemBody.self).code == "journal-unresponsive")
    }

    @Test func `an event that comes at a stop is left to the next process`() async throws {
        let journal = try Self.journal()
        let receiver = EventReceiver(try await journal.perform(.eventMarks()), in: journal)
        await receiver.close(within: .waitLimit)
        let before = try await journal.perform(.eventMarks())
        #expect(
            !receiver.receive(batch(1, 1, Self.event("a")), from: "one") { _ in Issue.record() }
        )
        receiver.receive(.eventsBegin(at: 9)) { _ in Issue.record() }
        let after = try await journal.perform(.eventMarks())
        #expect(after.positions.isEmpty && after.nextSerfTime == before.nextSerfTime)
    }

    @Test func `the position in a sender's events outlives the receiver`() async throws {
        let journal = try Self.journal()
        for expected in [1, 0] {
            let receiver = EventReceiver(try await journal.perform(.eventMarks()), in: journal)
            let arrivals = await withCheckedContinuation { continuation in
                receiver.receive(batch(.max, 1, Self.event("a")), from: "é\0x") {
                    continuation.resume(returning: $0)
                }
            }
            #expect(arrivals.count == expected)
        }
    }
}
