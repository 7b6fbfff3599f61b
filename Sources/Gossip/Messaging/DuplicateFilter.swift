// SPDX-License-Identifier: Apache-2.0

import DequeModule
package import Determinism

/// Recognises repeated broadcasts.
///
/// Gossip sends a broadcast several times, so most members receive it more than once. Broadcasts
/// have no number. The filter takes the same bytes from the same address for a repetition if they
/// arrive within `memory`, even if the sender has broadcast them twice.
///
/// The inbox and the log of events leave repetitions out.
package struct DuplicateFilter: Equatable, Sendable {
    /// How long after its last arrival a broadcast is recognised.
    ///
    /// Rounds of gossip are 200 ms apart, so a broadcast is complete after a few seconds.
    package static let memory = Duration.seconds(10)
    /// Broadcasts that are remembered; beyond, the oldest is forgotten.
    package static let capacity = 4_096

    private struct Broadcast: Hashable, Sendable {
        let source: String
        let payload: [UInt8]
    }

    /// The last arrival of each broadcast.
    private var arrivals: [Broadcast: Instant] = [:]
    /// The broadcasts in the order of their first arrival.
    private var order: Deque<Broadcast> = []

    package init() {}

    var count: Int { arrivals.count }

    /// Notes a broadcast, and returns whether it is a repetition.
    package mutating func isRepeat(
        _ payload: [UInt8],
        from source: String,
        at now: Instant
    ) -> Bool {
        let broadcast = Broadcast(source: source, payload: payload)
        let last = arrivals.updateValue(now, forKey: broadcast)
        if let last { return now - last < Self.memory }
        order.append(broadcast)
        // Two for each new one, so that old broadcasts do not pile up.
        for _ in 0..<2 { removeOldest(at: now) }
        return false
    }

    /// Removes the oldest broadcast if it is too old, or if there are too many.
    private mutating func removeOldest(at now: Instant) {
        guard let oldest = order.first, let last = arrivals[oldest],
            order.count > Self.capacity || now - last >= Self.memory
        else { return }
        arrivals[order.removeFirst()] = nil
    }
}
