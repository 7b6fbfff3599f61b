// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Journal

@Suite(.scoped)
struct InboxTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    @Test func `a message is there after a restart, byte for byte`() async throws {
        let odd = JournalMessage(
            receivedAtUnixMilliseconds: -1,
            sender: "a\0b'; DROP TABLE inbox; --",
            carrier: "packet",
            payload: Array(0...255)
        )
        let nobody = JournalMessage("", from: nil)
        try await folder.once { journal async throws in
            #expect(try await journal.append(odd) == 1)
            #expect(try await journal.append(nobody) == 2)
        }
        try await folder.once { journal async throws in
            let kept = try await journal.everything()
            #expect(kept.map(\.message) == [odd, nobody])
            #expect(kept.map(\.sequence) == [1, 2])
        }
    }

    @Test func `no number is given twice, whatever was let go and however it was opened`()
        async throws
    {
        var limits = JournalLimits()
        limits.inboxBytes = 1
        for expected in UInt64(500)..<504 {
            let journal = try folder.open(limits, firstSequence: 500)
            let sequence = try await journal.append(JournalMessage("x"))
            #expect(sequence == expected)
            #expect(try await journal.everything().isEmpty)
            await journal.close()
        }
    }

    @Test func `the oldest go where there is no room, by count and by bytes`() async throws {
        var limits = JournalLimits()
        limits.inboxMessages = 3
        try await folder.once(limits) { journal async throws in
            for text in ["a", "b", "c", "d", "e"] {
                _ = try await journal.append(JournalMessage(text))
            }
            let kept = try await journal.everything()
            #expect(kept.map(\.message.text) == ["c", "d", "e"])
        }
        limits.inboxBytes = 3 * JournalMessage("x").size
        try await folder.once(limits) { journal async throws in
            let long = String(repeating: "f", count: JournalMessage("x").size)
            _ = try await journal.append(JournalMessage(long))
            let kept = try await journal.everything()
            #expect(kept.map(\.message.text) == ["e", long])
            let statistics = journal.statistics
            #expect(statistics.inboxMessages == 2)
            #expect(statistics.inboxBytes == kept.map(\.message.size).reduce(0, +))
        }
    }

    @Test func `a page ends with its count, or with the message that fills it`() async throws {
        try await folder.once { journal async throws in
            for text in ["aaaa", "bbbb", "cccc"] {
                _ = try await journal.append(JournalMessage(text))
            }
            let two = try await journal.perform(
                .page(from: 1, limit: 2, payloadBytes: 100)
            )
            #expect(two.entries.map(\.message.text) == ["aaaa", "bbbb"])
            #expect(two.next == 3)
            let full = try await journal.perform(
                .page(from: 2, limit: 9, payloadBytes: 1)
            )
            #expect(full.entries.map(\.message.text) == ["bbbb"])
            #expect(full.next == 3)
            let end = try await journal.perform(
                .page(from: .max, limit: 9, payloadBytes: 9)
            )
            #expect(end.entries.isEmpty)
            #expect(end.next == 4)
        }
    }

    // MARK: Streams

    @Test func `what a peer repeats is stored once, over a restart too`() async throws {
        func place(_ sequence: UInt64, stream: SenderStream = .outbox(.max)) -> StreamPosition {
            StreamPosition(peer: "beta", stream: stream, sequence: sequence)
        }
        try await folder.once { journal async throws in
            let first = JournalMessage("one")
            #expect(try await journal.receive(first, at: place(5)) == .stored(sequence: 1))
            #expect(try await journal.receive(first, at: place(5)) == .repeated)
        }
        try await folder.once { journal async throws in
            #expect(try await journal.receive(JournalMessage("one"), at: place(5)) == .repeated)
            #expect(try await journal.receive(JournalMessage("zero"), at: place(4)) == .repeated)
            let later = try await journal.receive(JournalMessage("two"), at: place(9))
            #expect(later == .stored(sequence: 2))
            let other = place(1, stream: .outbox(2))
            let new = try await journal.receive(JournalMessage("new"), at: other)
            #expect(new == .stored(sequence: 3))
            let highest = try await journal.perform(.highest(of: "beta", in: .outbox(.max)))
            #expect(highest == 9)
            #expect(try await journal.perform(.highest(of: "beta", in: .outbox(3))) == nil)
        }
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func `messages that come together are stored as if each came alone`(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        // Swift takes the first two names for equal; the journal does not.
        let peers = ["\u{E9}", "e\u{301}", "beta"]
        let streams: [SenderStream] = [.outbox(1), .lane(high: 1, low: 1), .lane(high: 1, low: 2)]
        var (peer, stream) = (0, 0)
        let arrivals: [(JournalMessage, StreamPosition?)] = (0..<200).map { number in
            if random.next() % 4 == 0 { peer = Int(random.next() % 3) }
            if random.next() % 6 == 0 { stream = Int(random.next() % 3) }
            let sequence = UInt64(number) + random.next() % 12
            let place = StreamPosition(
                peer: peers[peer],
                stream: streams[stream],
                sequence: sequence
            )
            return (JournalMessage("\(number)"), place)
        }
        func store(inBatchesOf size: Int) async throws -> ([AppendResult], [UInt64?]) {
            var (results, highest) = ([AppendResult](), [UInt64?]())
            try await Folder().once { journal async throws in
                for first in stride(from: 0, to: arrivals.count, by: size) {
                    let batch = Array(arrivals[first..<first + size])
                    results += try await journal.perform(.receive(batch))
                }
                for peer in peers {
                    for stream in streams {
                        highest.append(try await journal.perform(.highest(of: peer, in: stream)))
                    }
                }
            }
            return (results, highest)
        }
        let (alone, together) = (try await store(inBatchesOf: 1), try await store(inBatchesOf: 20))
        #expect(alone.0.contains(.repeated))
        #expect(together.0 == alone.0)
        #expect(together.1 == alone.1)
    }

    @Test func `the position in a stream costs the same for any number of messages`() async throws {
        try await folder.once { journal async throws in
            func steps(_ numbers: Range<UInt64>, inStream: Bool) async throws -> Int {
                let arrivals = numbers.map { number in
                    let place = StreamPosition(peer: "beta", stream: .outbox(1), sequence: number)
                    return (JournalMessage("x"), inStream ? place : nil)
                }
                return try await journal.steps { _ = try await journal.perform(.receive(arrivals)) }
            }
            func cost(_ numbers: Range<UInt64>) async throws -> Int {
                try await steps(numbers, inStream: true) - steps(numbers, inStream: false)
            }
            _ = try await cost(1..<2)
            let (few, many) = (try await cost(10..<20), try await cost(100..<200))
            #expect(few > 0)
            #expect(many == few)
        }
    }

    @Test func `names that differ after a NUL are two peers`() async throws {
        try await folder.once { journal async throws in
            for peer in ["a\0b", "a\0c", "a"] {
                let place = StreamPosition(peer: peer, stream: .outbox(1), sequence: 1)
                let result = try await journal.receive(JournalMessage(peer), at: place)
                #expect(result != .repeated)
            }
        }
    }

    @Test func `the streams longest silent are forgotten where there are too many`() async throws {
        var limits = JournalLimits()
        limits.streamsPerPeer = 2
        limits.streams = 3
        try await folder.once(limits) { journal async throws in
            func hear(_ peer: String, _ stream: UInt64) async throws {
                folder.wall += 1
                let place = StreamPosition(peer: peer, stream: .outbox(stream), sequence: 1)
                _ = try await journal.receive(JournalMessage("x"), at: place)
            }
            func known(_ peer: String, _ streams: [UInt64]) async throws -> [UInt64] {
                var known: [UInt64] = []
                for stream in streams {
                    let highest = JournalOperation.highest(of: peer, in: .outbox(stream))
                    if try await journal.perform(highest) != nil { known.append(stream) }
                }
                return known
            }
            for stream: UInt64 in 1...3 { try await hear("a", stream) }
            #expect(try await known("a", [1, 2, 3]) == [2, 3])
            try await hear("b", 1)
            try await hear("c", 1)
            #expect(try await known("a", [1, 2, 3]) == [3])
            #expect(journal.statistics.streams == 3)
        }
    }

    @Test func `a peer has one lane, whose place is known again after a restart`() async throws {
        let (old, new) = (SenderStream.lane(high: 1, low: 2), SenderStream.lane(high: .max, low: 0))
        func place(_ stream: SenderStream, _ sequence: UInt64, peer: String = "a") -> StreamPosition
        {
            StreamPosition(peer: peer, stream: stream, sequence: sequence)
        }
        try await folder.once { journal async throws in
            let arrivals: [(JournalMessage, StreamPosition?)] = [
                (JournalMessage("1"), place(old, 3)), (JournalMessage("2"), nil),
                (JournalMessage("1"), place(old, 3)), (JournalMessage("3"), place(new, 1)),
                (JournalMessage("4"), place(.outbox(9), 1)),
                (JournalMessage("5"), place(old, 8, peer: "b")),
            ]
            let receipts = try await journal.perform(.receive(arrivals))
            let expected: [AppendResult] = [
                .stored(sequence: 1), .stored(sequence: 2), .repeated, .stored(sequence: 3),
                .stored(sequence: 4), .stored(sequence: 5),
            ]
            #expect(receipts == expected)
        }
        try await folder.once { journal async throws in
            let places = try await journal.perform(.lanePositions(limit: 9))
            #expect(places.count == 2)
            #expect(places.contains(place(new, 1)))
            #expect(places.contains(place(old, 8, peer: "b")))
        }
    }
}
