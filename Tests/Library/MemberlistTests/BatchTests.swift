// SPDX-License-Identifier: Apache-2.0

import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// `Node.send(batch:)` between real nodes.
@Suite(.scoped, .unlabelled) struct BatchTests {
    /// Notes what a node receives; while it holds, it acknowledges nothing, like a stuck disk.
    private final class Receiver: Sendable {
        private struct State {
            var numbers: [Int] = []
            var holds: Bool
            var latest: ManualAcknowledgement?
        }

        private let state: Mutex<State>

        init(holds: Bool = false) { state = Mutex(State(holds: holds)) }

        var numbers: [Int] { state.withLock { $0.numbers } }

        var delegate: TestDelegate {
            TestDelegate(acknowledgesMessages: true, events: { [self] in hear($0) })
        }

        private func hear(_ event: NodeEvent) {
            guard case .received(let message, _, let acknowledgement) = event else { return }
            state.withLock { state in
                state.numbers.append(Int(message.payload[0]) << 8 | Int(message.payload[1]))
                if state.holds { state.latest = acknowledgement }
                if !state.holds { acknowledgement?.acknowledge() }
            }
        }

        func release() {
            state.withLock { state in
                state.holds = false
                state.latest?.acknowledge()
            }
        }
    }

    private static func batch(
        _ numbers: Range<Int>,
        to recipients: Recipients = .named(["second"]),
        bytes: Int = 2
    ) -> [BatchMessage] {
        let rest = [UInt8](repeating: 0, count: bytes - 2)
        return numbers.map {
            BatchMessage([UInt8($0 >> 8), UInt8($0 & 255)] + rest, to: recipients)
        }
    }

    private static func counts(_ result: BatchResult) -> [Int] {
        [result.sent, result.delivered, result.failed, result.pending]
    }

    /// Starts a node that has joined `sender`; neither probes, so a busy machine kills no member.
    private static func member(
        _ name: String,
        of sender: Node,
        _ receiver: Receiver,
        lanes: Bool = true
    ) async throws -> Node {
        let node = try await Cluster.node(name, delegate: receiver.delegate) {
            ($0.lanes, $0.profile.probeInterval) = (lanes, .zero)
        }
        try await node.joins(sender)
        return node
    }

    private static func sender(_ receiver: Receiver = Receiver()) async throws -> Node {
        try await LaneNodeTests.node("first", delegate: receiver.delegate) {
            $0.profile.probeInterval = .zero
        }
    }

    @Test func `more messages than a lane holds arrive once and in order`() async throws {
        let (first, receiver) = (try await Self.sender(), Receiver())
        _ = try await Self.member("second", of: first, receiver)
        let batch = Self.batch(0..<17_000)
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(Self.counts(result) == [17_000, 17_000, 0, 0] && result.incomplete.isEmpty)
        #expect(receiver.numbers == Array(0..<17_000))
        try await first.waits(for: "copies-lane-sent") { $0 == 17_000 }
        try await first.waits(for: "lane-copies-under-way") { $0 == 0 }
    }

    @Test func `a member without lanes and the node itself get their messages in order`()
        async throws
    {
        let (own, plain) = (Receiver(), Receiver())
        let first = try await Self.sender(own)
        _ = try await Self.member("second", of: first, plain, lanes: false)
        let batch = Self.batch(0..<300, to: .named(["second", "first", "second"]))
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(Self.counts(result) == [600, 0, 0, 0] && result.incomplete.isEmpty)
        try eventually("all messages") { plain.numbers.count == 300 }
        #expect(plain.numbers == Array(0..<300) && own.numbers == Array(0..<300))
    }

    @Test func `a message that is too large for the lane keeps its place`() async throws {
        let (first, receiver) = (try await Self.sender(), Receiver())
        _ = try await Self.member("second", of: first, receiver)
        let batch = Self.batch(0..<3) + Self.batch(3..<4, bytes: 1 << 20 + 1) + Self.batch(4..<7)
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(Self.counts(result) == [7, 6, 0, 0])
        try eventually("all messages") { receiver.numbers.count == 7 }
        #expect(receiver.numbers.filter { $0 != 3 } == [0, 1, 2, 4, 5, 6])
        #expect(receiver.numbers.prefix(3) == [0, 1, 2])
    }

    @Test func `connections that break lose and repeat nothing`() async throws {
        let receiver = Receiver()
        let (first, _, proxy) = try await LaneBreakTests.pair(receiver: receiver.delegate)
        proxy.cut(after: [5_000, 20_000])
        let batch = Self.batch(0..<1_000, bytes: 40)
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        #expect(result.delivered == 1_000 && proxy.cutsLeft == 0)
        #expect(receiver.numbers == Array(0..<1_000))
    }

    @Test func `a slow recipient makes the batch wait, and leaves room for a single message`()
        async throws
    {
        let (first, slow, quick) = (try await Self.sender(), Receiver(holds: true), Receiver())
        _ = try await Self.member("second", of: first, slow)
        _ = try await Self.member("third", of: first, quick)
        let batch = Self.batch(0..<300, to: .everyoneElse, bytes: 40_000)
        async let result = first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        try eventually("the quick one's messages") { quick.numbers.count == 300 }
        #expect(slow.numbers.count < 300)
        let single = try await first.send([9, 9], to: .named(["second"]), timeout: .waitLimit)
        #expect(single.map(\.failure) == [nil])
        slow.release()
        #expect(Self.counts(try await result) == [600, 600, 0, 0])
        #expect(slow.numbers.filter { $0 != 0x909 } == Array(0..<300))
    }

    @Test func `what fails at the timeout never arrives, and what is pending does`() async throws {
        let (first, slow) = (try await Self.sender(), Receiver(holds: true))
        _ = try await Self.member("second", of: first, slow)
        _ = try await first.send(batch: Self.batch(0..<1), timeout: .waitLimit)
        let batch = Self.batch(1..<5_001, bytes: 1_000)
        let result = try await first.send(batch: batch, confirm: .delivered, timeout: .seconds(1))
        #expect(result.delivered == 0 && result.failed > 0)
        #expect(result.incomplete.map(\.index) == Array(0..<5_000))
        let failures = result.incomplete.map(\.delivery.failure)
        let expected = [DeliveryFailure?](repeating: nil, count: result.pending)
        #expect(failures == expected + repeatElement(.timedOut, count: result.failed))
        slow.release()
        let last = Self.batch(9_000..<9_001)
        _ = try await first.send(batch: last, confirm: .delivered, timeout: .waitLimit)
        #expect(slow.numbers == Array(0...result.pending) + [9_000])
        try await first.waits(for: "lane-copies-under-way") { $0 == 0 }
    }

    @Test(arguments: [false, true])
    func `a node that ends says which copies may have arrived`(isSender: Bool) async throws {
        let (first, slow) = (try await Self.sender(), Receiver(holds: true))
        let second = try await Self.member("second", of: first, slow)
        // Frames of 1 KiB, of which a batch may have 4,096 on its lane.
        let batch = Self.batch(0..<4_200, bytes: 1_012)
        async let sending = first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        try eventually("a full window") { slow.numbers.count == 4_096 }
        if !isSender { try await second.leave() }
        await (isSender ? first : second).shutdown()
        let result = try await sending
        #expect(result.delivered == 0 && result.incomplete.count >= 4_096)
        for copy in result.incomplete {
            let mayHaveArrived = [nil, .unconfirmed].contains(copy.delivery.failure)
            #expect(mayHaveArrived == (copy.index < 4_096), "\(copy)")
        }
    }

    @Test func `one message that cannot be sent refuses the whole batch`() async throws {
        let (first, receiver) = (try await Self.sender(), Receiver())
        _ = try await Self.member("second", of: first, receiver)
        await #expect(throws: BatchError.invalidMessage(index: 2, .unknownMembers(["web9"]))) {
            try await first.send(batch: Self.batch(0..<2) + Self.batch(2..<3, to: .named(["web9"])))
        }
        let large = [UInt8](repeating: 0, count: 2_000)
        let packet = BatchMessage(large, to: .everyoneElse, reliable: false)
        await #expect(throws: BatchError.invalidMessage(index: 1, .payloadTooLarge(limit: 1_394))) {
            try await first.send(batch: Self.batch(0..<1) + [packet])
        }
        let both = BatchMessage([0, 0], to: .named(["first", "second"]))
        await #expect(throws: BatchError.tooManyCopies(limit: 100_000)) {
            try await first.send(batch: Array(repeating: both, count: 50_001))
        }
        #expect(try await first.send(batch: []) == BatchResult())
        _ = try await first.send(batch: Self.batch(7..<8), confirm: .delivered, timeout: .waitLimit)
        #expect(receiver.numbers == [7])
    }

    @Test func `batches beyond the node's memory for them are refused`() async throws {
        let (first, slow) = (try await Self.sender(), Receiver(holds: true))
        _ = try await Self.member("second", of: first, slow)
        let batch = Array(repeating: Self.batch(0..<1, bytes: 1 << 20)[0], count: 64)
        async let waiting = first.send(batch: batch, confirm: .delivered, timeout: .waitLimit)
        try eventually("the first message") { !slow.numbers.isEmpty }
        await #expect(throws: BatchError.overloaded) {
            try await first.send(batch: Self.batch(0..<1))
        }
        await first.shutdown()
        #expect(try await waiting.failed > 0)
    }
}
