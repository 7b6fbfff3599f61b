// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// User events, each delivered once (docs/internals/serf-protocol.md §12).
extension SerfParticipant {
    /// Keeps events from being delivered again after a restart, and reports those that are missed.
    ///
    /// Call this first. `stored` is the time after the latest event that an earlier run has
    /// delivered, if that is known.
    package mutating func continueEvents(from stored: UInt64?, at now: Instant) {
        let stored = stored.flatMap { eventClock.believes($0) ? $0 : nil }
        continuity = EventContinuity(stored: stored, at: now)
        leastEventTime = stored ?? 0
        eventClock.synchronize(leastEventTime)
    }

    /// Sends an event to everybody, this node's application included.
    package mutating func send(
        event name: MemberName,
        payload: [UInt8],
        coalesces: Bool = false
    ) throws(SerfRefusal) -> [SerfOutput] {
        let event = UserEvent(
            time: eventClock.time,
            name: name,
            payload: payload,
            coalesces: coalesces
        )
        let message = event.encoded(as: .event)
        guard message.count <= settings.eventBytes else {
            throw .tooLong(bytes: message.count, limit: settings.eventBytes)
        }
        guard queuedBroadcasts < SerfLimits.eventBacklog else { throw .gossipBusy }
        do throws(DropReason) {
            try handle(event, isRecent: true)
            outputs.append(.broadcast(message, .events))
        } catch {
            count(error)
        }
        return drain()
    }

    /// Delivers an event that gossip has brought; throws if it is not new.
    mutating func handle(gossip event: UserEvent, at now: Instant) throws(DropReason) {
        guard continuity?.admitsGossip(of: event.time, at: now) ?? true else { throw .tooOld }
        try handle(event, isRecent: continuity?.isGossipNew(at: now) ?? false)
    }

    /// Delivers an event; throws if it is not new.
    ///
    /// `isRecent` says that the event was sent after the start, whatever its time.
    mutating func handle(_ event: UserEvent, isRecent: Bool) throws(DropReason) {
        guard eventClock.witness(event.time) else { throw .impossibleTime }
        checkForMissedEvents()
        let isOwed = event.time >= leastEventTime
        // Earlier events are remembered too, so that they are not taken for missed ones.
        guard isOwed || continuity != nil else { throw .tooOld }
        try events.insert(
            EventContent(name: event.name, payload: event.payload),
            size: event.name.text.utf8.count + event.payload.count + Self.bytesPerEvent,
            at: event.time,
            clock: eventClock.time
        )
        if isOwed {
            outputs.append(.event(event))
        } else if isRecent {
            reportMissedEvents()
        }
    }

    /// Takes the events of another member's state, after the clock has followed that member's.
    mutating func handle(eventsOf state: ExchangedState, at now: Instant) {
        let isRecent = continuity?.isSettled ?? false
        // The state of a node that has dialled itself says nothing about the cluster.
        let isOfOthers = state.statusTimes.keys.contains { $0 != name }
        guard !isOfOthers || follow(state, at: now) else { return }
        checkForMissedEvents()
        for case let events? in state.events {
            for content in events.contents {
                let event = UserEvent(
                    time: events.time,
                    name: content.name,
                    payload: content.payload
                )
                absorb { (serf) throws(DropReason) in try serf.handle(event, isRecent: isRecent) }
            }
        }
    }

    /// Returns false if it is too early to tell whether the events of the state are new.
    private mutating func follow(_ state: ExchangedState, at now: Instant) -> Bool {
        let verdict = continuity?.hearState(
            eventTime: min(state.eventTime, eventClock.time),
            oldest: state.events.lazy.compactMap { $0?.time }.min(),
            knowsThisNode: state.statusTimes[name] != nil,
            at: now
        )
        switch verdict {
        case nil: break
        case .missed?: reportMissedEvents()
        case .begin(let time, let hasGap)?:
            leastEventTime = max(leastEventTime, time)
            outputs.append(.eventsBegin(at: time))
            if hasGap { reportMissedEvents() }
        case .wait(let time)?:
            outputs.append(.eventsBegin(at: time))
            return false
        }
        return true
    }

    private mutating func checkForMissedEvents() {
        let buffer = events
        let clock = eventClock.time
        if continuity?.hasMissed(in: buffer, clock: clock) == true { reportMissedEvents() }
    }

    private mutating func reportMissedEvents() {
        if !outputs.contains(.eventsMissed) { outputs.append(.eventsMissed) }
    }

    /// What an event occupies beside its name and payload, roughly.
    private static let bytesPerEvent = 64
}
