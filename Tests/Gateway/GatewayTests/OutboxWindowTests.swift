// SPDX-License-Identifier: Apache-2.0

import Memberlist
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayMessages
@testable import Journal

@Suite(.scoped) struct OutboxWindowTests {
    private func batch(_ number: UInt64, identity: UInt64 = 7) -> [OutboxMessage] {
        [
            OutboxMessage(
                identity: identity,
                number: number,
                recipient: "a",
                message: "m",
                attempts: 0,
                topic: nil,
                payload: [1]
            )
        ]
    }

    /// A window after message 1, filled with batches of one message.
    private func filled(
        time: Duration = .zero,
        _ budget: WindowBudget = WindowBudget(),
        result: CallResult = .success([])
    ) -> OutboxWindow {
        var window = OutboxWindow(after: batch(1), confirmedIn: time, budget) { _ in result }
        while window.hasRoom(depth: 16), window.send(batch(window.end.number + 1)) {}
        return window
    }

    @Test(arguments: [(0, 16), (250, 4), (1_000, 1), (20_000, 1)])
    func `a window has what the link carries in a second`(milliseconds: Int, batches: Int) {
        #expect(Int(filled(time: .milliseconds(milliseconds)).end.number) == 1 + batches)
    }

    @Test func `windows share a budget and give it back, and one batch needs none`() async {
        let budget = WindowBudget(limit: Amount(messages: 3, bytes: .max))
        var first = filled(budget)
        #expect(first.end.number == 6 && filled(budget).end.number == 2)
        for _ in 0..<2 { _ = await first.next() }
        first.close()
        #expect(first.tried == 6 && filled(budget).end.number == 6)
    }

    @Test func `a window takes no batch of another identity`() {
        var window = filled(time: .seconds(1))
        let isSent = window.send(batch(3, identity: 8))
        #expect(!isSent)
    }

    @Test(arguments: [
        (CallError.unknownMethod, 1), (.failed("out-of-order"), 1), (.failed("inbox-full 0 1"), 2),
        (.lost, 17), (.timedOut, 17),
    ])
    func `only batches that the recipient may have count as tried`(error: CallError, tried: Int)
        async
    {
        var window = filled(result: .failure(error))
        let (first, second) = (await window.next(), await window.next())
        window.close()
        #expect(first?.error == error && second == nil)
        #expect(Int(window.tried) == tried)
    }
}

@Suite(.scoped) struct ReorderQueueTests {
    private let queue = ReorderQueue(
        senderLimit: .init(calls: 2, bytes: 100),
        nodeLimit: .init(calls: 3, bytes: 150)
    )

    init() { for name in ["a", "b"] { queue.note(BatchEnd(identity: 7, number: 1), of: name) } }

    private func end(_ number: UInt64) -> BatchEnd {
        BatchEnd(identity: 7, number: number, token: number)
    }

    private func call(after number: UInt64, of name: String = "a", bytes: Int = 1) -> Task<
        CallError?, Never
    > {
        Task {
            do throws(CallError) {
                try await queue.wait(for: end(number), of: name, bytes: bytes)
                return nil
            } catch {
                return error
            }
        }
    }

    private func holds(_ count: Int) throws { try eventually { queue.count == count } }

    @Test func `a call that has overtaken another waits for it`() async throws {
        let late = call(after: 3)
        try holds(1)
        let early = call(after: 2)
        try holds(2)
        queue.note(end(2), of: "a")
        #expect(await early.value == nil)
        #expect(queue.count == 1)
        queue.note(end(3), of: "a")
        #expect(await late.value == nil)
    }

    @Test(arguments: [
        nil, BatchEnd(identity: 7, number: 2), BatchEnd(identity: 7, number: 3, token: 2),
        BatchEnd(identity: 8, number: 2, token: 2),
    ])
    func `a call follows no refused batch, repetition or other batch`(other: BatchEnd?) async throws
    {
        let waiting = call(after: 2)
        try holds(1)
        queue.note(other, of: "a")
        #expect(queue.count == 0)
        #expect(await waiting.value == .failed("out-of-order"))
    }

    @Test func `waiting calls are limited for a sender and for the node`() async throws {
        var waiting = [call(after: 5, bytes: 90)]
        try holds(1)
        #expect(await call(after: 6, bytes: 11).value == .busy)
        #expect(await call(after: 6, of: "b", bytes: 61).value == .busy)
        waiting.append(call(after: 6))
        try holds(2)
        #expect(await call(after: 7).value == .busy)
        waiting.append(call(after: 5, of: "b"))
        try holds(3)
        #expect(await call(after: 6, of: "b").value == .busy)
        queue.note(end(2), of: "a")
        #expect(await call(after: 2).value == nil)
        for task in waiting { task.cancel() }
        try holds(0)
    }
}
