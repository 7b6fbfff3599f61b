// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A recipient's oldest messages, while a call of `pingd.deliver` carries them.
struct BatchOffer: Sendable {
    let messages: [OutboxMessage]
    /// The highest number that this process had tried to send before.
    let triedBefore: UInt64
    let begun: Instant
    let call: UInt64
}

/// Fits the size of offers, and the pauses between them, to the room in a recipient's inbox.
struct OfferPace: Sendable {
    /// The most messages of the next offer; `nil` unless the inbox was full lately.
    private(set) var limit: Int?
    /// The pauses between offers to a full inbox; a reader may make room at any moment.
    private var backoff = Backoff(.milliseconds(10), atMost: .seconds(1))

    /// Doubles the limit, because the inbox has taken a whole offer.
    mutating func noteConfirmation(_ limits: OutboxBatchLimits) {
        limit = limit.flatMap { 2 * $0 < limits.messagesPerCall ? 2 * $0 : nil }
        backoff.reset()
    }

    /// Returns the pause before the next offer, which grows while the inbox takes nothing.
    ///
    /// An inbox without a journal gets whole offers, since its reader sees only what is offered.
    mutating func note(
        _ failure: OutboxDelivery.Failure,
        afterTaking count: Int,
        _ limits: OutboxBatchLimits
    ) -> Duration {
        let fitting: Int = min(max(limits.messagesPerOffer, 2 * count), limits.messagesPerCall)
        limit = failure == .unread ? nil : fitting
        if count > 0 { backoff.reset() }
        return backoff.next()
    }
}
