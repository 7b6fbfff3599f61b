// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import OutboxProtocol
import TestSupport
import Testing

@testable import JobQueue
@testable import JobStorage
@testable import Journal

/// Journals of which a block reads as zeros, or as another block.
///
/// SQLite notices that in a page with rows. It cannot in the last page of a long value, so each
/// table gets values that end in such pages, in twins of one size that differ in every byte.
@Suite(.scoped) struct BlockDamageTests {
    /// What readers and workers get, by where they get it; damaged items are left out.
    private typealias Readings = [String: [UInt8]]

    private static let blockBytes = 4_096

    private static func text(_ twin: Int, _ count: Int) -> String {
        String(repeating: twin == 0 ? "a" : "b", count: count)
    }

    private static func bytes(_ twin: Int, _ count: Int) -> [UInt8] {
        Array(text(twin, count).utf8)
    }

    private static func addMessages(_ twin: Int, to journal: JournalStore) async throws {
        try await journal.deliver([text(twin, 6_000)])
        try await journal.deliver((0..<40).map { _ in text(twin, 150) })
        var ping = JournalMessage(text(twin, 6_000))
        ping.isTransient = true
        try await journal.append(ping)
        _ = try await journal.perform(
            .post(bytes(twin, 6_000), to: ["two"], as: "m\(twin)", ttl: .seconds(9_999))
        )
    }

    private static func addOthers(_ twin: Int, to journal: JournalStore) async throws {
        let long = bytes(twin, 6_000)
        let response = StoredResponse(status: 200, type: "a/b", body: long)
        try await journal.perform(
            .fetched([]).storing(key: "k\(twin)", digest: [1]) { _ in response }
        )
        let entry = StoredHistoryEntry(
            number: UInt64(1 + twin),
            atUnixMilliseconds: 1,
            type: "t",
            member: "m",
            json: long
        )
        let member = StoredMember(
            name: text(twin, 600),
            address: "10.0.0.1:7946",
            state: "dead",
            sinceUnixMilliseconds: 1,
            incarnation: 1,
            metadata: bytes(twin, 512),
            versions: [1, 5, 2, 0, 0, 0],
            cause: nil
        )
        try await journal.perform(
            .updateHistory(adding: [entry], keepingFrom: 0, members: [member], gone: [])
        )
        var instance = StoredInstance(service: "shop", id: "i\(twin)")
        instance.registration = long
        try await journal.perform(.storeInstances([instance], removing: []))
    }

    /// Jobs in the row, apart from it, and in bundles with more than a block of entries.
    private static func addJobs(_ twin: Int, to journal: JournalStore) async throws {
        let shapes = [(1, 400, 900), (1, 6_000, 0), (256, 6, 0), (40, 150, 0)]
        for (index, (count, size, errorBytes)) in shapes.enumerated() {
            let id = Job.ID(1 + 2 * index + twin) << 64
            var record = JobRecord(
                Job(id, in: "q", JobOptions(), by: "one", replicas: ["one"], at: .origin)
            )
            record.job.count = count
            let failure = FailureReport(error: text(twin, errorBytes))
            record.job.history.noteFailure(failure, of: 1, at: .origin)
            let contents = (0..<count).map { _ in JobContent(bytes(twin, size)) }
            try await JobStore(journal).change { [record] rows throws(JobRows.Failure) in
                try rows.save(record, contents: contents)
            }
        }
    }

    private static func filledJournal() async throws -> Folder {
        let folder = try Folder()
        var limits = JournalLimits()
        limits.deliveryAttempts = 1
        try await folder.once(limits) { journal in
            for twin in 0...1 {
                try await addMessages(twin, to: journal)
                try await addOthers(twin, to: journal)
                try await addJobs(twin, to: journal)
            }
            // All messages become dead letters too.
            try await journal.lease(99)
            folder.wall += 30_000
            try await journal.lease(99)
        }
        return folder
    }

    private static func readMessages(of journal: JournalStore) async -> Readings {
        var all: Readings = [:]
        for entry in (try? await journal.everything()) ?? [] where !entry.message.isDamaged {
            all["message \(entry.sequence)"] = entry.message.payload
        }
        let letters = try? await journal.perform(.deadLetters(limit: 999, payloadBytes: .max))
        for letter in letters ?? [] where !letter.message.isDamaged {
            all["letter \(letter.number)"] = letter.message.payload
        }
        let due = try? await journal.perform(.due(for: "two", limit: 9, payloadBytes: .max))
        for message in due ?? [] where !message.isDamaged {
            all["outbox \(message.number)"] = message.payload
        }
        return all
    }

    private static func readOthers(of journal: JournalStore) async -> Readings {
        var all: Readings = [:]
        for key in ["k0", "k1"] {
            all[key] = (try? await journal.perform(.lookUp(key, digest: [1])))?.response?.body
        }
        for entry in (try? await journal.perform(.history())) ?? [] {
            all["history \(entry.number)"] = entry.json
        }
        for member in (try? await journal.perform(.roster())) ?? [] {
            all["member \(member.name.prefix(1))"] = member.name.utf8 + member.metadata
        }
        for instance in (try? await journal.perform(.instances())) ?? [] {
            all["instance \(instance.id)"] = instance.registration
        }
        return all
    }

    private static func readJobs(of journal: JournalStore) async -> Readings {
        let all = try? await JobStore(journal).read { rows, _, _ throws(JobRows.Failure) in
            var all: Readings = [:]
            for record in try rows.records(after: nil, limit: 9_999) {
                all["record \(record.job.id)"] = record.bytes
                for (id, content) in zip(record.ids.ids, try rows.contents(record.ids)) {
                    if let content, content.isIntact { all["job \(id)"] = content.payload }
                }
            }
            return all
        }
        return all ?? [:]
    }

    /// Returns nothing if the journal refuses to open.
    private static func read(_ file: Data, in folder: Folder, _ limits: JournalLimits) async throws
        -> Readings
    {
        for suffix in ["-wal", "-shm"] { unlink(folder.database + suffix) }
        try file.write(to: URL(filePath: folder.database))
        guard let journal = try? folder.open(limits) else { return [:] }
        let parts = await [
            readMessages(of: journal), readOthers(of: journal), readJobs(of: journal),
        ]
        await journal.close()
        return Dictionary(uniqueKeysWithValues: parts.joined().map { ($0, $1) })
    }

    /// Zeroes each block, swaps each with a random one, and each end of a value with each other.
    private static func damages(of file: Data, seed: UInt64) -> [(name: String, file: Data)] {
        var chance = SplitMix64(seed: seed)
        let blocks = stride(from: 0, to: file.count, by: blockBytes).map { $0..<$0 + blockBytes }
        let ends = blocks.filter { file[$0].prefix(4) == Data(count: 4) }
        var pairs = blocks.map { ($0, blocks[chance.index(below: blocks.count)]) }
        for (index, end) in ends.enumerated() { pairs += ends[(index + 1)...].map { (end, $0) } }
        let zeroed = blocks.map { block in
            var damaged = file
            damaged.resetBytes(in: block)
            return ("zeros at \(block)", damaged)
        }
        return zeroed
            + pairs.map { one, other in
                var damaged = file
                damaged[one] = file[other]
                damaged[other] = file[one]
                return ("\(one) swapped with \(other)", damaged)
            }
    }

    /// `checkedBytes` of 0 stands for a large journal, whose indexes are not compared at the start.
    @Test(arguments: [0, JournalLimits().checkedBytes])
    func `a block that replaces its neighbour hides no job in silence`(checkedBytes: Int)
        async throws
    {
        var limits = JournalLimits()
        limits.checkedBytes = checkedBytes
        let folder = try Folder()
        try await folder.once(limits) { journal in
            try await JobStore(journal).change { rows throws(JobRows.Failure) in
                for number in 1...60 {
                    let id = Job.ID(number) << 64
                    let job = Job(
                        id,
                        in: "q",
                        JobOptions(),
                        by: "one",
                        replicas: ["one"],
                        at: .origin
                    )
                    try rows.save(JobRecord(job), contents: [JobContent(Self.bytes(0, 300))])
                }
            }
        }
        let file = try Data(contentsOf: URL(filePath: folder.database))
        var counts: Set<Int> = []
        for start in stride(from: 0, to: file.count - Self.blockBytes, by: Self.blockBytes) {
            let next = start + Self.blockBytes
            var damaged = file
            damaged[start..<next] = file[next..<next + Self.blockBytes]
            let readings = try await Self.read(damaged, in: folder, limits)
            counts.insert(readings.keys.count { $0.hasPrefix("job ") })
        }
        #expect(counts == [0, 60], "the journal has all jobs, or is refused")
    }

    @Test(.whenAsked, arguments: [UInt64(1)])
    func `no reader or worker gets a wrong byte of a journal with a zeroed or misplaced block`(
        seed: UInt64
    ) async throws {
        var limits = JournalLimits()
        // As with a large journal, so that the reads meet what a check at the start would refuse.
        limits.checkedBytes = 0
        let folder = try await Self.filledJournal()
        let file = try Data(contentsOf: URL(filePath: folder.database))
        let sound = try await Self.read(file, in: folder, limits)
        #expect(sound.count == 782)
        for (name, damaged) in Self.damages(of: file, seed: seed) {
            let readings = try await Self.read(damaged, in: folder, limits)
            let wrong = readings.filter { sound[$0.key] != $0.value }.keys.sorted()
            #expect(wrong.isEmpty, "\(name): \(wrong.count) wrong, such as \(wrong.prefix(2))")
        }
    }
}
