// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import OutboxProtocol

extension OutboxMessage {
    /// A message of one byte for the member `a`.
    init(_ number: UInt64, identity: UInt64 = 7, attempts: Int = 0, topic: String? = nil) {
        self.init(
            identity: identity,
            number: number,
            recipient: "a",
            message: "m",
            attempts: attempts,
            topic: topic,
            payload: [1]
        )
    }
}

@Suite(.scoped) struct OutboxWindowTests {
    private var context = DeliveryContext(identity: 7, limits: OutboxBatchLimits())

    /// A window after message 1, filled with batches of one message whose calls have ended.
    private mutating func filled(
        time: Duration = .zero,
        result: OutboxCallResult = .confirmed(OutboxReply())
    ) -> OutboxWindow {
        var window = OutboxWindow(after: [OutboxMessage(1)], confirmedIn: time)
        while window.hasRoom(depth: 16, context.budget),
            window.send([OutboxMessage(window.end.number + 1)], &context)
        {}
        for case .call(let call) in context.outputs {
            window.note(result, of: call.id, at: .origin)
        }
        return window
    }

    @Test(arguments: [(0, 16), (250, 4), (1_000, 1), (20_000, 1)])
    mutating func `a window has what the link carries in a second`(milliseconds: Int, batches: Int)
    {
        let window = filled(time: .milliseconds(milliseconds))
        #expect(Int(window.end.number) == 1 + batches)
    }

    @Test mutating func `windows share a budget and give it back, and one batch needs none`() {
        context.budget = WindowBudget(messages: 3, bytes: .max)
        var first = filled()
        let second = filled()
        #expect(first.end.number == 6 && second.end.number == 2)
        for _ in 0..<2 { _ = first.next(&context.budget) }
        first.close(&context)
        let third = filled()
        #expect(first.tried == 6 && third.end.number == 6)
    }

    @Test mutating func `a window takes no batch of another identity`() {
        var window = filled(time: .seconds(1))
        let isSent = window.send([OutboxMessage(3, identity: 8)], &context)
        #expect(!isSent)
    }

    @Test(arguments: [
        (OutboxCallResult.notServed, 1), (.outOfOrder, 1),
        (.partly(held: 0, highest: 1, .inboxFull), 2),
        (.failed, 17), (.busy, 17),
    ])
    mutating func `only batches that the recipient may have count as tried`(
        result: OutboxCallResult,
        tried: Int
    ) {
        var window = filled(result: result)
        let first = window.next(&context.budget)
        let second = window.next(&context.budget)
        window.close(&context)
        #expect(first?.result == result && second == nil)
        #expect(Int(window.tried) == tried)
    }
}
