// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Decides which user events are from before the node's start, and notices those that it misses.
///
/// Every state in a push/pull has the newest events. A node that has restarted must not deliver
/// them again (docs/internals/serf-protocol.md §12.1).
struct EventContinuity: Sendable {
    /// What the node knows of the events before its start.
    private enum Past: Equatable, Sendable {
        /// No other member's state has come. Can go to `empty` and `known`.
        case unknown
        /// An earlier run has stored how far it came. Can go to `known`.
        case stored
        /// The first state had no events, perhaps because its member has just restarted too. Can
        /// go to `doubtful` and `known`.
        case empty(until: Instant)
        /// A state after an empty one had events before `time`. They are new if gossip brings them
        /// too. Can go to `known`.
        case doubtful(time: UInt64, until: Instant)
        case known
    }

    /// What follows from another member's state.
    enum Verdict: Equatable, Sendable {
        /// No event before this time is to be delivered; `hasGap` if the node may be owed some.
        case begin(at: UInt64, hasGap: Bool)
        /// Events of the state may be new, though their times are before that beginning.
        case missed
        /// The events of the state must wait; those before this time may be old.
        case wait(before: UInt64)
    }

    /// For how long after the start gossip may still carry what an earlier run has delivered.
    private static let gossipLifetime = Duration.seconds(3)
    /// For how long further states count after a first one without events.
    private static let emptyLifetime = Duration.seconds(10)

    private let startedAt: Instant
    private var past: Past
    /// The lowest time of an event that gossip has brought.
    private var earliestHeard = UInt64.max
    /// The lowest time whose events may still be missing; `nil` before the beginning is known.
    private var unchecked: UInt64?

    /// `stored` is the time after the latest event that an earlier run has delivered.
    init(stored: UInt64?, at now: Instant) {
        startedAt = now
        past = stored == nil ? .unknown : .stored
        unchecked = stored
    }

    /// Whether the node knows which events it owes its application.
    var isSettled: Bool { past == .known }

    /// Whether gossip can only carry events that were sent after the start.
    func isGossipNew(at now: Instant) -> Bool { now - startedAt >= Self.gossipLifetime }

    /// Notes an event that gossip has brought; false if the first state must decide about it.
    mutating func admitsGossip(of time: UInt64, at now: Instant) -> Bool {
        guard past != .unknown || isGossipNew(at: now) else { return false }
        earliestHeard = min(earliestHeard, time)
        return true
    }

    /// Judges the state of another member.
    ///
    /// - `eventTime`: that member's event clock.
    /// - `oldest`: the time of its oldest event.
    /// - `knowsThisNode`: whether the state names this node, as after a restart.
    mutating func hearState(
        eventTime: UInt64,
        oldest: UInt64?,
        knowsThisNode: Bool,
        at now: Instant
    ) -> Verdict? {
        let hasEvents = eventTime > 1
        switch past {
        case .known: return nil
        case .stored:
            past = .known
            return hasEvents && eventTime < unchecked ?? 0 ? .missed : nil
        case .unknown:
            past = hasEvents ? .known : .empty(until: now + Self.emptyLifetime)
            if knowsThisNode { return begin(at: eventTime) }
            // This node is new, or that member has restarted while it was down. Either way, the
            // events of that member are news, and older ones of other members may not be.
            unchecked = eventTime
            return .begin(at: min(oldest ?? eventTime, eventTime), hasGap: false)
        case .empty(let end):
            if now >= end || hasEvents { past = .known }
            guard now < end, hasEvents, knowsThisNode, earliestHeard > 1 else { return nil }
            past = .doubtful(time: eventTime, until: now + Self.gossipLifetime)
            return .wait(before: eventTime)
        case .doubtful(let time, let end):
            guard now >= end || earliestHeard <= 1 else { return .wait(before: time) }
            past = .known
            return begin(at: time)
        }
    }

    private mutating func begin(at time: UInt64) -> Verdict {
        let beginning = max(1, min(time, earliestHeard))
        unchecked = max(unchecked ?? 0, beginning)
        return .begin(at: beginning, hasGap: beginning > 1)
    }

    /// Whether a time has left the buffer's reach without an event: every time has at least one.
    ///
    /// Call this when the clock has moved, and before the buffer takes the event.
    mutating func hasMissed<Content>(in buffer: RecentMessages<Content>, clock: UInt64) -> Bool {
        let reach = UInt64(buffer.slots.count)
        guard let first = unchecked, clock > reach, first < clock - reach else { return false }
        let end = clock - reach
        let hasMissed = end - first > reach || !(first..<end).allSatisfy(buffer.has(time:))
        // One report covers everything that was sent until now.
        unchecked = hasMissed ? clock : end
        return hasMissed
    }
}
