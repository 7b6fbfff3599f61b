// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import OutboxProtocol

/// Single steps of the delivery to the member `a`.
@Suite(.scoped) struct OutboxDeliveryTests {
    private typealias Output = OutboxDelivery.Output

    private static let read = Output.ask(
        .read(after: 0, limit: 2_048, payloadBytes: 512 << 10),
        for: "a"
    )

    private var delivery = OutboxDelivery(identity: 7)
    private var now = Instant.origin
    private var isPresent = true
    /// The outputs of the last step.
    private var outputs: [Output] = []

    init() { wake() }

    private var request: DeliveryTask? {
        if case .ask(let request, _)? = outputs.last { request } else { nil }
    }

    private var call: OutboxCall? { if case .call(let call)? = outputs.last { call } else { nil } }

    private mutating func advance() {
        outputs = delivery.advance(to: now, seed: 1) { [isPresent] _ in isPresent }
    }

    private mutating func wake() {
        delivery.wake("a")
        advance()
    }

    private mutating func answer(_ answer: DeliveryTask.Answer) {
        delivery.receive(answer, for: "a")
        advance()
    }

    /// Lets the journal find these messages, and ends their call.
    private mutating func offer(_ messages: [OutboxMessage], _ result: OutboxCallResult) throws {
        answer(.messages(messages))
        try end(result)
    }

    private mutating func end(_ result: OutboxCallResult) throws {
        delivery.receive(result, of: try #require(call).id, to: "a")
        advance()
    }

    /// Waits for the end of the pause, and returns its length.
    @discardableResult
    private mutating func pause() throws -> Duration {
        let time = try #require(delivery.nextDeadline) - now
        now += time
        advance()
        return time
    }

    @Test mutating func `a message that is posted while the outbox is found empty is sent`() {
        answer(.messages([]))
        wake()
        #expect(outputs == [])
        answer(.nextAttempt(in: nil))
        #expect(outputs == [Self.read])
        answer(.messages([]))
        answer(.nextAttempt(in: nil))
        #expect(outputs == [] && delivery.isIdle)
    }

    @Test(arguments: [(0, 1), (3, 8), (6, 60), (99, 60)])
    mutating func `the pause doubles with each failed attempt, up to a minute`(
        attempts: Int,
        seconds: Int
    ) throws {
        try offer([OutboxMessage(1, attempts: attempts)], .failed)
        #expect(request == .postpone(1, for: .seconds(seconds)))
        answer(.failed)
        let time = try pause()
        #expect(time == .seconds(seconds) && outputs == [Self.read] && delivery.retries == 1)
    }

    @Test mutating func `a member that is away gets nothing until it is woken`() throws {
        isPresent = false
        try offer([OutboxMessage(1)], .confirmed(OutboxReply()))
        answer(.stored)
        #expect(outputs == [] && delivery.absent == ["a"] && delivery.nextDeadline == nil)
        isPresent = true
        wake()
        #expect(outputs == [Self.read] && delivery.absent == [])
    }

    @Test mutating func `a call counts as not confirmed after five seconds`() {
        answer(.messages([OutboxMessage(1)]))
        #expect(delivery.failure(for: "a", at: now + .seconds(5)) == nil)
        #expect(delivery.failure(for: "a", at: now + .seconds(6)) == .notConfirmed)
    }

    @Test mutating func `a full inbox gets small offers, at least once a second`() throws {
        var pauses: [Duration] = []
        for _ in 0..<9 {
            try offer([OutboxMessage(1)], .partly(held: 0, highest: 0, .inboxFull))
            pauses.append(try pause())
        }
        #expect(pauses == [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000].map { .milliseconds($0) })
        #expect(request == .read(after: 0, limit: 64, payloadBytes: 512 << 10))
        #expect(delivery.failure(for: "a", at: now) == .inboxFull && delivery.retries == 0)
    }

    @Test mutating func `a member that takes no batches gets its messages one by one`() throws {
        try offer([OutboxMessage(1), OutboxMessage(2)], .notServed)
        #expect(request == .sendAlone(OutboxMessage(1)) && delivery.retries == 0)
    }

    @Test mutating func `a closed journal is not asked again`() {
        answer(.closed)
        #expect(outputs == [] && delivery.nextDeadline == nil)
    }

    // MARK: Used numbers

    @Test(arguments: [5, 9] as [UInt64])
    mutating func `a retry tells a lost reply from numbers that a copy has used`(highest: UInt64)
        throws
    {
        try offer([OutboxMessage(5)], .failed)
        answer(.stored)
        try pause()
        try offer([OutboxMessage(5)], .confirmed(OutboxReply(highest: highest)))
        let isRenewed = if case .renewIdentity(5, _)? = request { true } else { false }
        #expect(isRenewed == (highest > 5) && delivery.isOutdated == isRenewed)
    }

    @Test mutating func `a new identity that the journal cannot store is asked for again`() throws {
        try offer([OutboxMessage(5)], .confirmed(OutboxReply(highest: 5)))
        let renewal = try #require(request)
        #expect(outputs.first == .outdated(member: "a"))
        answer(.failed)
        try pause()
        #expect(request == renewal)
    }

    @Test mutating func `a member that claims every number causes one renewal for a message`()
        throws
    {
        try offer([OutboxMessage(5)], .confirmed(OutboxReply(highest: .max)))
        answer(.stored)
        try offer([OutboxMessage(5, identity: 8)], .confirmed(OutboxReply(highest: .max)))
        #expect(request == .complete([OutboxMessage(5, identity: 8)], .deliveredInBatch))
    }
}
