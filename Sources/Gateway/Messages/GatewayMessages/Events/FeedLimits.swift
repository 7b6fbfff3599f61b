// SPDX-License-Identifier: Apache-2.0

import MessageBuffers

/// How much a feed keeps.
package struct FeedLimits: Equatable, Sendable {
    var inbox = InboxLimits()
    var events = EventLogLimits()
    /// Events leave out larger payloads; the inbox has them.
    package var eventPayloadBytes = 16 * 1024

    package init() {}

    /// Limits for the copy of a journal's inbox in memory, which serves clients that keep up.
    var ofNewest: FeedLimits {
        var limits = self
        limits.inbox.messages = min(inbox.messages, 1_000)
        limits.inbox.bytes = min(inbox.bytes, 8 * 1024 * 1024)
        return limits
    }

    package init(inboxMessages: Int, inboxBytes: Int) {
        inbox.messages = inboxMessages
        inbox.bytes = inboxBytes
    }
}
