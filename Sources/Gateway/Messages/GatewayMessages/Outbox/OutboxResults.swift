// SPDX-License-Identifier: Apache-2.0

package import Counting
import Journal
import Memberlist
import OutboxProtocol
import Synchronization

/// Reports what has become of durable messages: to waiting requests, as receipts, and as metrics.
final class OutboxResults: Sendable {
    private typealias Counts = [OutboxStatus: UInt64]

    let waits = OutboxWaits()
    private let receipts: DeliveryTracker
    private let routes: LaneRoutes
    private let counts = Mutex<Counts>([:])

    init(_ receipts: DeliveryTracker, routes: LaneRoutes) {
        self.receipts = receipts
        self.routes = routes
    }

    private static let metrics: [Metric<Counts>] = [
        .counter(
            "outbox_messages",
            "Copies of durable messages.",
            by: "outcome",
            series: [
                .init("delivered", named: "outbox-delivered") { $0[.delivered] ?? 0 },
                .init("sent", named: "outbox-sent") { $0[.sent] ?? 0 },
                .init("expired", named: .outboxExpired) { $0[.expired] ?? 0 },
                .init("cancelled", named: "outbox-cancelled") { $0[.cancelled] ?? 0 },
                .init("refused", named: "outbox-refused") { $0[.refused] ?? 0 },
                .init("damaged", named: "outbox-damaged") { $0[.damaged] ?? 0 },
            ]
        )
    ]

    var readings: Readings { counts.withLock { Readings(Self.metrics, of: $0) } }

    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Counts copies that have failed when they were posted; the response reports them.
    func countRefused(_ copies: Int) { count(copies, as: .refused) }

    /// Reports messages that were sent; `numbers` are those of them that did wait until then.
    func end(_ numbers: [UInt64], of messages: [OutboxMessage], as status: OutboxStatus) {
        count(numbers.count, as: status)
        // A request that is woken reads its response from the receipts, so they come first.
        defer { waits.complete(numbers, as: status) }
        // The messages of a batch have receipts only if they fail, or they would fill the log.
        let singles = messages.filter { status == .damaged || !MessageID.isOfLine($0.message) }
        let completed = singles.isEmpty ? [] : Set(numbers)
        for message in singles where completed.contains(message.number) {
            // The tracker does not know a message that was posted before a restart.
            let age = receipts[message.message]?.age ?? MessageID.age(of: message.message)
            let copy = SentCopy.durable(
                status,
                recipient: message.recipient,
                bytes: message.payload.count,
                milliseconds: age,
                detour: routes.relay(to: message.recipient)
            )
            receipts.update(message.message, copy)
        }
    }

    /// Reports copies that have expired or were cancelled.
    func end(_ copies: [OutboxCopy], as status: OutboxStatus) {
        count(copies.count, as: status)
        defer { waits.complete(copies.map(\.number), as: status) }
        for copy in copies where status == .expired || !MessageID.isOfLine(copy.message) {
            receipts.update(copy.message, SentCopy(copy))
        }
    }

    private func count(_ copies: Int, as status: OutboxStatus) {
        counts.withLock { $0[status, default: 0] += UInt64(copies) }
    }
}

extension CountName {
    package static let outboxExpired: Self = "outbox-expired"
}
