// SPDX-License-Identifier: Apache-2.0

package import Determinism
import HeapModule
import Membership

/// Future events, the earliest first; events at the same time in order of insertion.
///
/// Every virtual network with delays has one.
/// The heap holds only the indices of the events, so that the events do not move.
package struct EventSchedule<Event> {
    private var entries = Heap<ScheduledEvent>()
    private var events: [Event?] = []
    private var freeIndices: [Int] = []
    private var insertions: UInt64 = 0

    package init() {}

    var count: Int { entries.count }

    /// The time of the earliest event.
    package var nextTime: Instant? { entries.min?.at }

    package mutating func push(_ event: Event, at: Instant) {
        insertions += 1
        let index = freeIndices.popLast() ?? events.count
        if index == events.count { events.append(event) } else { events[index] = event }
        entries.insert(ScheduledEvent(at: at, number: insertions, index: index))
    }

    /// Removes the earliest event, if it is due by `latest`.
    package mutating func pop(by latest: Instant) -> (at: Instant, event: Event)? {
        guard let first = entries.min, first.at <= latest, let event = events[first.index] else {
            return nil
        }
        entries.removeMin()
        events[first.index] = nil
        freeIndices.append(first.index)
        return (first.at, event)
    }
}

private struct ScheduledEvent: Comparable {
    let at: Instant
    let number: UInt64
    let index: Int

    static func < (one: ScheduledEvent, other: ScheduledEvent) -> Bool {
        one.at.nanoseconds == other.at.nanoseconds
            ? one.number < other.number : one.at.nanoseconds < other.at.nanoseconds
    }
}

/// An event of a simulated cluster; nodes are given by number.
enum Event {
    case start(Int)
    /// The node's participant has reached a deadline.
    case wake(Int)
    case delivery(IncomingTraffic, to: Int)
    /// The node checks whether to dial its join list.
    case rejoin(Int, life: Int)
    /// A slow node begins or ends a period in which it handles nothing.
    case window(Int, slowness: Int)
    /// A node's turn on the shared processor ends.
    case processorFree
    indirect case fault(Fault, number: Int)
    /// The process ends, after a leave or after the time allowed for it.
    case end(Int, life: Int)
}
