// SPDX-License-Identifier: Apache-2.0

import Determinism
import MessageBuffers
import Messaging
import TestSupport
import Testing

@Suite(.scoped) struct CallQueueTests {
    private static func at(_ seconds: Int64) -> Instant { Instant.origin + .seconds(seconds) }

    private static func served(_ limits: CallQueueLimits = CallQueueLimits()) -> CallQueue {
        var queue = CallQueue(limits)
        let outcome1 = queue.serve(nil, until: at(10_000), now: at(0))
        #expect(outcome1)
        return queue
    }

    @Test func `a method that nobody has asked for is unknown, and is so again later`() throws {
        var queue = CallQueue()
        #expect(throws: CallQueue.Refusal.unknownMethod) {
            try queue.offer("a", of: "node2", [], until: nil, now: Self.at(0))
        }
        let outcome2 = queue.serve(["a"], until: Self.at(5), now: Self.at(0))
        #expect(outcome2)
        #expect(queue.isServed("a", Self.at(34)))
        #expect(!queue.isServed("a", Self.at(35)))
        #expect(!queue.isServed("b", Self.at(1)))
        let outcome3 = queue.serve(nil, until: Self.at(40), now: Self.at(40))
        #expect(outcome3)
        #expect(queue.isServed("b", Self.at(69)))
    }

    @Test func `a call is leased to one taker at a time, the oldest first`() throws {
        var queue = Self.served()
        let first = try queue.offer("a", of: "node2", [1], until: nil, now: Self.at(0))
        let second = try queue.offer("b", of: "node3", [2], until: nil, now: Self.at(0))
        let b = queue.take(["b"], as: "x", until: Self.at(9), now: Self.at(1))
        #expect(b?.number == second && b?.caller == "node3" && b?.body == [2] && b?.attempt == 1)
        let outcome4 = queue.take(["b"], as: "y", until: Self.at(9), now: Self.at(1))
        #expect(outcome4 == nil)
        let outcome5 = queue.take(nil, as: "z", until: Self.at(9), now: Self.at(1))
        #expect(outcome5?.number == first)
        #expect((queue.waitingCount, queue.leasedCount, queue.bytes) == (0, 2, 2))
        let ending = try queue.reply("x", .ok, [7], now: Self.at(2))
        #expect(ending.number == second && ending.status == .ok && ending.body == [7])
        #expect((queue.leasedCount, queue.bytes) == (1, 1))
    }

    @Test func `an answer that is too long is refused, and a shorter one may follow`() throws {
        var queue = Self.served()
        _ = try queue.offer("a", of: "node2", [], until: nil, replyLimit: 2, now: Self.at(0))
        let taken = queue.take(nil, as: "x", until: Self.at(9), now: Self.at(0))
        #expect(taken?.replyLimit == 2)
        #expect(throws: CallQueue.ReplyRefusal.tooLong(limit: 2)) {
            try queue.reply("x", .ok, [1, 2, 3], now: Self.at(1))
        }
        let ending = try queue.reply("x", .ok, [1, 2], now: Self.at(1))
        #expect(ending.body == [1, 2])
    }

    @Test func `a lease that is not answered goes to the next taker, three times in all`() throws {
        var queue = Self.served()
        let old = try queue.offer("a", of: "node2", [], until: nil, now: Self.at(0))
        _ = try queue.offer("a", of: "node2", [], until: nil, now: Self.at(0))
        for attempt in 1...3 {
            let now = Self.at(Int64(attempt))
            // The older one comes first, also when it has come back.
            let call = queue.take(nil, as: "\(attempt)", until: now + .seconds(1), now: now)
            #expect(call?.number == old && call?.attempt == attempt)
            #expect(queue.nextDeadline == now + .seconds(1))
            let (endings, isOffered) = queue.advance(to: now + .seconds(1))
            #expect(isOffered == (attempt < 3))
            #expect(endings.map(\.number) == (attempt < 3 ? [] : [old]))
            #expect(endings.first?.status == (attempt < 3 ? nil : .failed))
        }
    }

    @Test func `a call that its taker did not get goes to the next, as if never taken`() throws {
        var queue = Self.served()
        let old = try queue.offer("a", of: "node2", [], until: nil, now: Self.at(0))
        _ = try queue.offer("a", of: "node2", [], until: nil, now: Self.at(0))
        for lease in 1...5 {
            let call = queue.take(nil, as: "\(lease)", until: Self.at(9), now: Self.at(1))
            #expect(call?.number == old && call?.attempt == 1)
            let isOffered = queue.takeBack("\(lease)")
            #expect(isOffered && queue.waitingCount == 2)
        }
        #expect(throws: CallQueue.ReplyRefusal.leaseOver) {
            try queue.reply("5", .ok, [], now: Self.at(1))
        }
        _ = queue.take(nil, as: "x", until: Self.at(9), now: Self.at(1))
        // Neither an old lease, nor one that is over, nor an unknown one.
        _ = try queue.reply("x", .ok, [], now: Self.at(1))
        let outcomes = ["5", "x", "y"].map { queue.takeBack($0) }
        #expect(outcomes == [false, false, false])
    }

    @Test func `an answer that comes too late or twice is refused, and says why`() throws {
        var queue = Self.served()
        let number = try queue.offer("a", of: "node2", [], until: Self.at(50), now: Self.at(0))
        #expect(throws: CallQueue.ReplyRefusal.unknown) {
            try queue.reply("x", .ok, [], now: Self.at(0))
        }
        _ = queue.take(nil, as: "x", until: Self.at(5), now: Self.at(0))
        // Whether or not anybody has looked at the clock meanwhile.
        #expect(throws: CallQueue.ReplyRefusal.leaseOver) {
            try queue.reply("x", .ok, [], now: Self.at(5))
        }
        _ = queue.advance(to: Self.at(5))
        _ = queue.take(nil, as: "y", until: Self.at(10), now: Self.at(5))
        #expect(throws: CallQueue.ReplyRefusal.leaseOver) {
            try queue.reply("x", .ok, [], now: Self.at(6))
        }
        let outcome6 = try queue.reply("y", .failed, [], now: Self.at(6))
        #expect(outcome6.number == number)
        #expect(throws: CallQueue.ReplyRefusal.answered) {
            try queue.reply("y", .ok, [], now: Self.at(6))
        }
        #expect(throws: CallQueue.ReplyRefusal.callOver) {
            try queue.reply("x", .ok, [], now: Self.at(6))
        }
    }

    @Test func `the caller's time ends a call wherever it is, and so does the caller`() throws {
        var queue = Self.served()
        #expect(throws: CallQueue.Refusal.deadline) {
            try queue.offer("a", of: "node2", [], until: Self.at(1), now: Self.at(1))
        }
        let leased = try queue.offer("a", of: "node2", [1], until: Self.at(9), now: Self.at(0))
        _ = queue.take(nil, as: "x", until: Self.at(99), now: Self.at(0))
        let waiting = try queue.offer("a", of: "node2", [2], until: Self.at(8), now: Self.at(0))
        #expect(queue.nextDeadline == Self.at(8))
        let outcome7 = queue.take(nil, as: "y", until: Self.at(99), now: Self.at(8))
        #expect(outcome7 == nil)
        let outcome8 = queue.advance(to: Self.at(8))
        #expect(outcome8.endings.map(\.number) == [waiting])
        let ending = queue.advance(to: Self.at(9)).endings
        #expect(ending.map(\.number) == [leased] && ending.map(\.status) == [.deadline])
        let given = try queue.offer("a", of: "node2", [1], until: nil, now: Self.at(0))
        _ = queue.take(nil, as: "z", until: Self.at(99), now: Self.at(9))
        queue.cancel(given)
        queue.cancel(given)
        #expect(throws: CallQueue.ReplyRefusal.callOver) {
            try queue.reply("z", .ok, [], now: Self.at(10))
        }
        #expect((queue.waitingCount, queue.leasedCount, queue.bytes) == (0, 0, 0))
        #expect(queue.nextDeadline == nil)
    }

    @Test func `calls, bytes and names are bounded`() throws {
        var limits = CallQueueLimits()
        (limits.calls, limits.bytes, limits.methods) = (2, 10, 2)
        var queue = Self.served(limits)
        let outcome9 = queue.serve(["a", "b"], until: Self.at(0), now: Self.at(0))
        #expect(outcome9)
        let outcome10 = queue.serve(["c"], until: Self.at(0), now: Self.at(0))
        #expect(!outcome10)
        let outcome11 = queue.serve(["c"], until: Self.at(30), now: Self.at(30))
        #expect(outcome11)
        _ = try queue.offer(
            "a",
            of: "n",
            Array(repeating: 0, count: 9),
            until: nil,
            now: Self.at(0)
        )
        #expect(throws: CallQueue.Refusal.busy) {
            try queue.offer("a", of: "n", [1, 2], until: nil, now: Self.at(0))
        }
        _ = try queue.offer("a", of: "n", [1], until: nil, now: Self.at(0))
        #expect(throws: CallQueue.Refusal.busy) {
            try queue.offer("a", of: "n", [], until: nil, now: Self.at(0))
        }
    }

    @Test(arguments: 0..<200)
    func `whatever happens, a call ends once and no two takers hold it`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var limits = CallQueueLimits()
        (limits.calls, limits.bytes, limits.pastLeases) = (8, 64, 4)
        var queue = Self.served(limits)
        var now = Self.at(0)
        var bodies: [UInt64: Int] = [:]
        var holders: [UInt64: (id: String, until: Instant)] = [:]
        var ended: Set<UInt64> = []
        var lease = 0
        func end(_ number: UInt64) {
            #expect(bodies.removeValue(forKey: number) != nil, "seed \(seed)")
            #expect(ended.insert(number).inserted, "seed \(seed)")
            holders[number] = nil
        }
        for _ in 0..<400 {
            switch Int.random(in: 0..<6, using: &random) {
            case 0, 1:
                let size = Int.random(in: 0...20, using: &random)
                let time = Int64.random(in: 1...20, using: &random)
                let deadline = Bool.random(using: &random) ? now + .seconds(time) : nil
                let body = [UInt8](repeating: 1, count: size)
                let number = try? queue.offer("a", of: "n", body, until: deadline, now: now)
                let fits = bodies.count < 8 && bodies.values.reduce(0, +) + size <= 64
                #expect((number != nil) == fits, "seed \(seed)")
                if let number { bodies[number] = size }
            case 2:
                lease += 1
                let until = now + .seconds(Int64.random(in: 1...5, using: &random))
                guard let call = queue.take(nil, as: "\(lease)", until: until, now: now) else {
                    break
                }
                #expect(holders[call.number].map { $0.until <= now } ?? true, "seed \(seed)")
                #expect(bodies[call.number] != nil && call.attempt <= 3, "seed \(seed)")
                holders[call.number] = ("\(lease)", until)
            case 3:
                let id = "\(Int.random(in: 1...max(1, lease), using: &random))"
                guard let ending = try? queue.reply(id, .ok, [], now: now) else { break }
                #expect(holders[ending.number]?.id == id, "seed \(seed)")
                end(ending.number)
            case 4:
                guard let number = bodies.keys.sorted().randomElement(using: &random) else { break }
                queue.cancel(number)
                end(number)
            default:
                now += .seconds(Int64.random(in: 0...3, using: &random))
                let endings = queue.advance(to: now).endings
                for ending in endings { end(ending.number) }
                #expect(queue.nextDeadline.map { $0 > now } ?? true, "seed \(seed)")
            }
            #expect(queue.bytes == bodies.values.reduce(0, +), "seed \(seed)")
            #expect(queue.waitingCount + queue.leasedCount == bodies.count, "seed \(seed)")
        }
    }
}
