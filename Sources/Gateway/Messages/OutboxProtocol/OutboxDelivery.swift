// SPDX-License-Identifier: Apache-2.0

package import Determinism
import HeapModule

/// Decides when which messages of a node's outbox are sent, and what follows from each reply.
///
/// A durable message must arrive once and in order, although calls get lost and both sides restart.
/// So the message stays in the sender's journal until the recipient has confirmed it. Each round
/// offers a recipient its oldest messages with their numbers, by which the recipient recognises a
/// repetition. For example, if the reply to messages 7 to 9 is lost, the next round offers them
/// again, and the recipient confirms them without storing them twice.
///
/// `OutboxDriver` and `OutboxSimulation` execute the outputs, report each result, and then call
/// `advance`. docs/internals/storage.md describes the steps.
package struct OutboxDelivery: Sendable {
    package enum Output: Equatable, Sendable {
        /// Needs one `DeliveryTask.Answer`. A recipient has one such request at a time.
        case ask(DeliveryTask, for: String)
        /// Needs one `OutboxCallResult`, at the latest after `callTimeout`.
        case call(OutboxCall)
        /// The result of this call is not needed any more.
        case cancel(call: UInt64)
        /// This member has had messages of this node that the journal does not know. Comes once.
        case outdated(member: String)
    }

    /// Why a member that is present does not get its messages.
    package enum Failure: Sendable {
        case inboxFull
        /// The member has no journal, and no reader has fetched the oldest message there.
        case unread
        case notConfirmed
    }

    package static let callTimeout: Duration = .seconds(30)

    private var deliveries: [String: RecipientDelivery] = [:]
    private var shared: DeliveryContext
    /// What was reported since the last `advance`.
    private var events: [(recipient: String, event: RecipientDelivery.Event)] = []
    /// The recipients that have messages, and are dead or have left; `wake` those that return.
    package private(set) var absent: Set<String> = []

    /// - `identity`: the identity of the outbox in this opening of the journal.
    package init(identity: UInt64, limits: OutboxBatchLimits = OutboxBatchLimits()) {
        shared = DeliveryContext(identity: identity, limits: limits)
    }

    /// The failed attempts to deliver a message.
    package var retries: UInt64 { shared.retries }
    /// Whether a recipient has had messages of this node that the journal does not know.
    package var isOutdated: Bool { shared.isOutdated }
    /// Whether no recipient has messages, and no window holds a part of the budget.
    package var isIdle: Bool { deliveries.isEmpty && shared.budget.isUnused }
    /// When the next pause ends.
    package var nextDeadline: Instant? { shared.pauses.min?.end }

    package func failure(for recipient: String, at now: Instant) -> Failure? {
        deliveries[recipient]?.failure(at: now)
    }

    /// Makes sure that the outbox is searched for a member's messages after this call.
    package mutating func wake(_ recipient: String) { events.append((recipient, .wake)) }

    package mutating func receive(_ answer: DeliveryTask.Answer, for recipient: String) {
        events.append((recipient, .answer(answer)))
    }

    package mutating func receive(
        _ result: OutboxCallResult,
        of call: UInt64,
        to recipient: String
    ) {
        events.append((recipient, .result(result, call: call)))
    }

    /// Handles what was reported, and the pauses that have ended.
    ///
    /// - `seed`: a new random number each time. A machine that resumes from a snapshot would repeat
    ///   a stored sequence, and so the tokens and identities that must tell it from the original.
    /// - `isPresent`: whether a member is alive or suspect.
    package mutating func advance(
        to now: Instant,
        seed: UInt64,
        isPresent: (String) -> Bool
    ) -> [Output] {
        shared.now = now
        shared.chance = SplitMix64(seed: seed)
        while let pause = shared.pauses.min, pause.end <= now {
            events.append((shared.pauses.removeMin().recipient, .pauseEnded))
        }
        for (name, event) in events {
            var delivery = deliveries.removeValue(forKey: name)
            if delivery == nil, case .wake = event { delivery = RecipientDelivery(to: name) }
            guard var delivery else { continue }
            shared.isPresent = isPresent(name)
            delivery.handle(event, &shared)
            if delivery.isAway { absent.insert(name) } else { absent.remove(name) }
            if !delivery.isFinished { deliveries[name] = delivery }
        }
        events.removeAll(keepingCapacity: true)
        defer { shared.outputs = [] }
        return shared.outputs
    }
}

/// The sizes of batches; simulations choose small ones.
package struct OutboxBatchLimits: Sendable {
    /// The most messages in one call; each call costs three commits, whatever its size.
    package var messagesPerCall = 2_048
    /// The fewest messages that are offered to a full inbox.
    package var messagesPerOffer = 64
    /// A batch of `pingd.deliver` ends with the message whose payload reaches this size.
    package var offerBytes = 512 << 10
    /// The same in a window.
    ///
    /// A body of more than 320 KiB waits a round trip for credit.
    package var windowBatchBytes = 256 << 10
    /// The messages in the windows of all recipients.
    package var messagesInWindows = 131_072
    /// Their bytes.
    package var bytesInWindows = 32 << 20

    package init() {}
}

/// What the deliveries of an `OutboxDelivery` share, and the circumstances of the present event.
struct DeliveryContext: Sendable {
    struct Pause: Comparable {
        let end: Instant
        let recipient: String

        static func < (a: Pause, b: Pause) -> Bool { (a.end, a.recipient) < (b.end, b.recipient) }
    }

    let identity: UInt64
    let limits: OutboxBatchLimits
    var budget: WindowBudget
    var pauses = Heap<Pause>()
    var retries: UInt64 = 0
    private(set) var isOutdated = false
    private var lastCall: UInt64 = 0

    var now = Instant.origin
    var chance = SplitMix64(seed: 0)
    /// Whether the event's recipient is alive or suspect.
    var isPresent = false
    var outputs: [OutboxDelivery.Output] = []

    init(identity: UInt64, limits: OutboxBatchLimits) {
        self.identity = identity
        self.limits = limits
        budget = WindowBudget(messages: limits.messagesInWindows, bytes: limits.bytesInWindows)
    }

    mutating func nextCall() -> UInt64 {
        lastCall += 1
        return lastCall
    }

    mutating func reportOutdated(by member: String) {
        if !isOutdated { outputs.append(.outdated(member: member)) }
        isOutdated = true
    }
}
