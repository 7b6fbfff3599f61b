// SPDX-License-Identifier: Apache-2.0

import Memberlist
import OutboxProtocol
import TestSupport
import Testing

@testable import GatewayMessages

@Suite(.scoped) struct OutboxCallResultTests {
    @Test(arguments: [
        (CallError.failed("the request is not a batch of messages"), OutboxCallResult.failed),
        (.failed("out-of-order"), .outOfOrder),
        (.failed("inbox-full 3 9"), .partly(held: 3, highest: 9, .inboxFull)),
        (.failed("inbox-full 3 9 unread"), .partly(held: 3, highest: 9, .unread)),
        (.failed("inbox-full 3"), .failed), (.failed(""), .failed), (.lost, .failed),
        (.timedOut, .failed), (.unknownMethod, .notServed), (.notCapable("a"), .notServed),
        (.busy, .busy),
    ])
    func `the errors of a recipient are told apart`(error: CallError, result: OutboxCallResult) {
        #expect(OutboxCallResult(error) == result)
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
