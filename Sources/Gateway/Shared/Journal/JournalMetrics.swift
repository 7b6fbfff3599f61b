// SPDX-License-Identifier: Apache-2.0

package import Counting

/// The metrics of a journal, for `GET /self` and `GET /metrics`.
extension JournalStatistics {
    package static let metrics: [Metric<Self>] = [
        .gauge(
            "outbox_held_messages",
            "Copies of durable messages waiting for their recipient.",
            named: .outboxMessages
        ) { $0.outboxMessages },
        .gauge(
            "outbox_held_bytes",
            "Bytes of the durable messages waiting for their recipient.",
            named: .outboxBytes
        ) {
            $0.outboxBytes
        },
        .gauge("inbox_owed_messages", "Inbox messages waiting for a reader.") {
            $0.backlog.total.messages
        },
        .gauge("inbox_owed_bytes", "Bytes of the inbox messages waiting for a reader.") {
            $0.backlog.total.bytes
        },
        .gauge("inbox_dead_letters", "Dead letters that wait to be retried or discarded.") {
            $0.deadLetters
        },
        .counter(
            "inbox_owed_lost_messages",
            "Messages that were deleted while they waited for a reader.",
            by: "reader",
            series: [
                .init("consumer", named: "inbox-messages-lost-to-consumers") { $0.consumersLost },
                .init("none", named: "inbox-messages-lost-unread") { $0.backlog.unreadLost },
            ]
        ),
        .counter("journal_commits", "Transactions that the journal has committed.") { $0.commits },
        .counter("journal_failures", "Journal commands that failed.") { $0.failures },
        .gauge(
            "journal_waiting_commands",
            "Commands waiting for the journal.",
            named: "journal-commands-waiting"
        ) { $0.queued },
        .gauge("journal_log_bytes", "Bytes of the journal's write-ahead log.") { $0.logBytes },
    ]
}

extension CountName {
    package static let outboxMessages: Self = "outbox-messages"
    package static let outboxBytes: Self = "outbox-bytes"
}
