// SPDX-License-Identifier: Apache-2.0

import Counting
import Journal
import MessageBuffers

/// The metrics of the inbox and of the log of events.
extension Feed {
    /// With a journal, the inbox is the stored one: memory holds only its newest part.
    static let metrics: [Metric<(memory: State, stored: JournalStatistics?)>] = [
        .counter("inbox_messages", "Messages added to the inbox.", named: "inbox-messages-received")
        { $0.memory.inbox.next - $0.memory.inbox.first },
        .counter(
            "inbox_forgotten_messages",
            "Messages removed from the inbox to make room.",
            named: "inbox-messages-forgotten"
        ) { $0.stored?.inboxForgotten ?? $0.memory.inbox.dropped },
        .gauge("inbox_held_messages", "Messages in the inbox.", named: "inbox-messages") {
            $0.stored?.inboxMessages ?? $0.memory.inbox.count
        },
        .gauge("inbox_held_bytes", "Bytes of the messages in the inbox.", named: "inbox-bytes") {
            $0.stored?.inboxBytes ?? $0.memory.inbox.bytes
        },
        .counter("broadcast_repeats_dropped", "Duplicate broadcasts that were dropped.") {
            $0.memory.repeated
        },
        .counter(
            "event_log_forgotten_events",
            "Events removed from the event log to make room.",
            named: "events-forgotten"
        ) { $0.memory.log.dropped },
        .gauge("event_log_held_events", "Events in the event log.", named: "event-log-events") {
            $0.memory.log.count
        },
        .gauge("event_log_held_bytes", "Bytes in the event log.", named: "event-log-bytes") {
            $0.memory.log.bytes
        },
    ]
}
