// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// The order in which news is told (protocol §12.1).
@Suite(.scoped) struct BroadcastQueueTests {
    private func broadcast(_ bytes: [UInt8], _ subject: MemberName? = nil) -> Broadcast {
        Broadcast(bytes: bytes, subject: subject, operation: nil)
    }

    @Test func `least told first, then longest, then newest`() {
        var queue = BroadcastQueue()
        for bytes in [[1], [2, 2], [3], [4, 4]] as [[UInt8]] {
            #expect(queue.submit(broadcast(bytes)) == nil)
        }
        #expect(queue.tell(atMost: 1) == [[4, 4]])
        #expect(queue.tell() == [[2, 2], [3], [1], [4, 4]])
        #expect(queue.tell(atMost: 0) == [])
        queue.checkInvariants()
    }

    @Test func `what was told when the queue was empty keeps its age`() {
        // The reference restarts its numbers here and then may lose one of two (protocol §12.1).
        var queue = BroadcastQueue()
        _ = queue.submit(broadcast([1]))
        #expect(queue.tell() == [[1]])
        _ = queue.submit(broadcast([2]))
        #expect(queue.tell() == [[2], [1]])
        #expect(queue.tell(transmitLimit: 9) == [[2], [1]])
        #expect(queue.count == 2)
        queue.checkInvariants()
    }

    @Test func `a newer word about a member takes the place of the older`() {
        var queue = BroadcastQueue()
        _ = queue.submit(broadcast([1], "a"))
        _ = queue.submit(broadcast([9], "b"))
        _ = queue.tell()
        #expect(queue.submit(broadcast([2], "a")) == broadcast([1], "a"))
        #expect(queue.tell() == [[2], [9]])
    }

    @Test func `a shrinking limit ends what has been told too often already`() {
        var queue = BroadcastQueue()
        _ = queue.submit(broadcast([1]))
        for _ in 0..<5 { _ = queue.tell(transmitLimit: 9) }
        #expect(queue.tell(transmitLimit: 2) == [[1]])
        #expect(queue.isEmpty)
        _ = queue.submit(broadcast([1]))
        #expect(queue.tell(transmitLimit: 0) == [[1]])
        #expect(queue.isEmpty)
    }

    @Test func `thousands of broadcasts agree with a plain sorted list`() {
        var queue = BroadcastQueue()
        var model: [(transmits: Int, length: Int, number: Int, bytes: [UInt8])] = []
        var random = SplitMix64(seed: 11)
        for number in 0..<3_000 {
            let length = 3 + random.index(below: 60)
            let tag = [UInt8(number >> 8), UInt8(number & 255)]
            let bytes = tag + [UInt8](repeating: 0, count: length)
            _ = queue.submit(broadcast(bytes))
            model.append((0, bytes.count, number, bytes))
        }
        for _ in 0..<60 {
            let budget = 100 + random.index(below: 1_400)
            model.sort {
                ($0.transmits, -$0.length, -$0.number) < ($1.transmits, -$1.length, -$1.number)
            }
            var expected: [[UInt8]] = []
            var free = budget
            for index in model.indices where model[index].length + 2 <= free {
                free -= model[index].length + 2
                expected.append(model[index].bytes)
                model[index].transmits += 1
            }
            model.removeAll { $0.transmits >= 3 }
            #expect(queue.tell(budget: budget, atMost: .max) == expected)
            #expect(queue.count == model.count)
        }
        queue.checkInvariants()
    }
}

extension BroadcastQueue {
    fileprivate mutating func tell(
        budget: Int = 1_000,
        atMost: Int = 127,
        transmitLimit: Int = 3
    ) -> [[UInt8]] {
        take(budget: budget, overhead: 2, atMost: atMost, transmitLimit: transmitLimit).messages
    }
}

/// A list of tickets, beside an array that is sorted again after every step.
@Suite(.scoped) struct TicketListTests {
    @Test(arguments: 1...20)
    func `whatever is put in and taken out, the rest is in order`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var list = TicketList()
        list.insert([BroadcastTicket(number: 500, place: 0)])
        var model = [BroadcastTicket(number: 500, place: 0)]
        for step in 1...3_000 {
            // Sometimes mostly in, sometimes mostly out.
            let choice = random.index(below: step % 500 < 250 ? 8 : 11)
            switch choice {
            case 9:
                var taken = [BroadcastTicket(number: 0, place: 0)]
                let count = random.index(below: 12)
                list.popNewest(count, into: &taken)
                #expect(taken.dropFirst() == model.suffix(count).reversed()[...])
                model.removeLast(min(count, model.count))
            case 6:
                // Beside one another, or far apart.
                let first = random.index(below: 1_000_000)
                let reach = random.index(below: 2) == 0 ? 6 : 1_000_000
                let run = (0..<3).map { _ in first + random.index(below: reach) }
                let tickets = Set(run).sorted(by: >).map {
                    BroadcastTicket(number: UInt64($0), place: step)
                }
                list.insert(tickets)
                model = (model + tickets).sorted()
            case 0..<4:
                let number = UInt64(random.index(below: 1_000_000))
                let ticket = BroadcastTicket(number: number, place: step)
                list.insert([ticket])
                model.append(ticket)
                model.sort()
            case 4, 8:
                var taken: [BroadcastTicket] = []
                list.popNewest(1, into: &taken)
                #expect(taken.first == model.popLast())
            case 5, 7: #expect(list.popOldest() == (model.isEmpty ? nil : model.removeFirst()))
            default:
                guard !model.isEmpty else { continue }
                let ticket = model.remove(at: random.index(below: model.count))
                // The second time the ticket is no longer there.
                for _ in 0..<2 { list.remove(ticket) }
            }
            #expect(list.count == model.count && list.isEmpty == model.isEmpty)
            if list.newestFirst.reversed() != model { Issue.record("step \(step)") }
        }
    }
}
