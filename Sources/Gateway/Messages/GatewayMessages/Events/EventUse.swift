// SPDX-License-Identifier: Apache-2.0

import Counting
import GatewayAPI
import Synchronization

/// Counts the user events of a node by their names, and its subscribers by their patterns.
final class EventUse: Sendable {
    /// Counts as a subscriber for as long as it lives.
    final class Ticket: Sendable {
        private let use: EventUse
        private let patterns: Set<EventPattern>

        fileprivate init(_ use: EventUse, _ patterns: Set<EventPattern>) {
            (self.use, self.patterns) = (use, patterns)
        }

        deinit { use.add(-1, to: patterns) }
    }

    private struct State: Sendable {
        var published: [String: UInt64] = [:]
        var received: [String: UInt64] = [:]
        var subscribers: [EventPattern: Int] = [:]
        var hasHadReader: Bool = false
    }

    /// The names with a count of their own; later ones count as `*`, which no event is called.
    private static let nameLimit: Int = 100

    private let state = Mutex(State())

    /// Whether a reader has asked for user events in this run.
    var hasHadReader: Bool { state.withLock(\.hasHadReader) }
    /// Whether that is so, or there has been such an event.
    var hasBegun: Bool { state.withLock { $0.hasHadReader || !$0.received.isEmpty } }

    func notePublished(_ name: String) { state.withLock { Self.count(name, in: &$0.published) } }
    func noteReceived(_ name: String) { state.withLock { Self.count(name, in: &$0.received) } }

    private static func count(_ name: String, in counts: inout [String: UInt64]) {
        counts[counts.count < nameLimit || counts[name] != nil ? name : "*", default: 0] += 1
    }

    func subscribe(to patterns: Set<EventPattern>) -> Ticket {
        add(1, to: patterns)
        return Ticket(self, patterns)
    }

    private func add(_ number: Int, to patterns: Set<EventPattern>) {
        state.withLock { state in
            state.hasHadReader = true
            for pattern in patterns {
                let sum: Int = state.subscribers[pattern, default: 0] + number
                state.subscribers[pattern] = sum > 0 ? sum : nil
            }
        }
    }

    var subscriptions: SubscriptionsBody {
        let all = state.withLock { $0.subscribers }.sorted { $0.key.text < $1.key.text }
        return SubscriptionsBody(all.map { .init(name: $0.text, subscribers: $1) })
    }

    var readings: Readings { Readings(Self.metrics, of: state.withLock { $0 }) }

    private static let metrics: [Metric<State>] = [
        .counter(
            "user_events_published",
            "User events that this node has accepted. The name is * after the first 100 names, "
                + "and for a client without the permission read.",
            by: "name",
            prefix: "user-events-published-"
        ) { $0.published }.confidential,
        .counter(
            "user_events_received",
            "User events that have reached this node, including its own. The name is * after the "
                + "first 100 names, and for a client without the permission read.",
            by: "name",
            prefix: "user-events-received-"
        ) { $0.received }.confidential,
        .gauge("event_subscriptions", "Subscriptions to user events at this node.") {
            $0.subscribers.values.reduce(0, +)
        },
    ]
}
