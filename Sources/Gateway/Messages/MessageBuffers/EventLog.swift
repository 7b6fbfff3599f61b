// SPDX-License-Identifier: Apache-2.0

import BoundedCollections
import DequeModule
import Messaging

/// The latest events, rendered once for all readers and numbered without gaps.
///
/// A reader keeps only its place: the number of the last event that it has read or skipped.
///
/// `GET /events` reads from it.
package struct EventLog: Equatable, Sendable {
    private struct Entry: Equatable, Sendable, Sized {
        let id: UInt64
        let types: EventTypes
        /// The name of a user event.
        var name: String?
        /// The number in the inbox of a message whose event has the payload.
        var message: UInt64?
        var content: Content
        let size: Int
    }

    private enum Content: Equatable, Sendable {
        case frame([UInt8])
        /// A received message that no reader has asked for. Can go to frame.
        case message(InboxPage.Entry)
    }

    /// The largest payload of a message that is rendered only when it is read.
    ///
    /// Rendering costs more than all else that a node does for a small message. The size of such an
    /// event is an estimate, which is too low for a text of control characters.
    package static let deferredPayloadBytes: Int = 256

    /// The result of a read.
    package enum Reading: Equatable, Sendable {
        case caughtUp
        /// There are more events than the reader had room for.
        case more
        /// The next events of the reader were dropped.
        case lost(EventGap)
    }

    /// The kinds of events that have room of their own, so that no flood pushes out a rare signal.
    private enum Kind: Int, CaseIterable {
        case messages, pings, receipts, userEvents, members

        init(_ type: EventType) {
            self =
                switch type {
                case .message: .messages
                case .ping, .pong: .pings
                case .receipt: .receipts
                case .userEvent, .gap: .userEvents
                case .memberJoin, .memberUpdate, .memberSuspect, .memberAlive, .memberDead,
                    .memberLeave, .serviceUpdate:
                    .members
                }
        }
    }

    private struct Room: Equatable, Sendable {
        let types: EventTypes
        var queue: BoundedQueue<Entry>
        /// The number of the last event that was dropped, or one below all.
        var missing: UInt64

        /// The index of the first event after `place`.
        func index(after place: UInt64) -> Int {
            var (low, high): (Int, Int) = (0, queue.elements.count)
            guard let last = queue.elements.last?.id, last > place else { return high }
            low = high - Int(min(last - place, UInt64(high)))
            while low < high {
                let middle: Int = (low + high) / 2
                if queue.elements[middle].id > place { high = middle } else { low = middle + 1 }
            }
            return low
        }

        func id(at index: Int) -> UInt64 {
            index < queue.elements.count ? queue.elements[index].id : .max
        }
    }

    /// The number of the very first event.
    private let first: UInt64
    /// The number of the next event.
    package private(set) var next: UInt64
    /// One for each `Kind`.
    private var rooms: [Room]

    /// Creates an empty log, whose first event gets the number `first`, at least 1.
    ///
    /// A node takes `first` from the clock, so that its numbers are higher after a restart, and a
    /// reader that resumes neither goes back nor waits.
    package init(limits: EventLogLimits = EventLogLimits(), first: UInt64) {
        let first: UInt64 = max(1, first)
        (self.first, next) = (first, first)
        rooms = Kind.allCases.map { kind in
            Room(
                types: EventTypes(
                    EventType.allCases.filter { Kind($0) == kind }.map(EventTypes.init)
                ),
                queue: BoundedQueue(countLimit: limits.events, byteLimit: limits.bytes),
                missing: first - 1
            )
        }
    }

    package var count: Int { rooms.reduce(0) { $0 + $1.queue.elements.count } }
    /// Bytes of all frames, about.
    package var bytes: Int { rooms.reduce(0) { $0 + $1.queue.bytes } }
    /// How many events were dropped for newer ones.
    package var dropped: UInt64 { rooms.reduce(0) { $0 + $1.queue.dropped } }

    /// Appends an event; every reader gets the bytes of `frame`.
    package mutating func append(
        _ type: EventType,
        named name: String? = nil,
        frame: [UInt8],
        message: UInt64? = nil
    ) {
        // A gap in the log stands for user events that never came, so their readers get it.
        let types = type == .gap ? [EventTypes(.gap), EventTypes(.userEvent)] : EventTypes(type)
        let entry = Entry(
            id: next,
            types: types,
            name: name,
            message: message,
            content: .frame(frame),
            size: frame.count
        )
        append(entry, of: Kind(type))
    }

    /// Appends the event of a small message; the first reader renders it.
    package mutating func append(_ entry: InboxPage.Entry) {
        let type = EventType(entry.message)
        // The payload is there as text and in base64.
        let size: Int = 64 + entry.size + 2 * entry.message.payloadBytes
        let types = EventTypes(type)
        append(
            Entry(
                id: next,
                types: types,
                message: entry.sequence,
                content: .message(entry),
                size: size
            ),
            of: Kind(type)
        )
    }

    private mutating func append(_ entry: Entry, of kind: Kind) {
        next += 1
        if let last = rooms[kind.rawValue].queue.append(entry) {
            rooms[kind.rawValue].missing = last.id
        }
    }

    /// Returns the place of a new reader of these types.
    ///
    /// - `after`: the last event that the reader has seen; 0 for every event since the start, `nil`
    ///   for only new ones.
    /// - Returns: the place, and the events after `after` that are missing.
    package func start(after: UInt64?, _ types: EventTypes = .all) -> (
        place: UInt64, gap: EventGap?
    ) {
        let newest = next - 1
        guard let after else { return (newest, nil) }
        guard after <= newest else {
            return (newest, EventGap(.unknownNumber, at: newest))
        }
        let seen = after == 0 ? first - 1 : after
        let gap: EventGap? = gap(seen < first - 1 ? .restarted : .forgotten, after: seen, types)
        return (gap?.place ?? seen, gap)
    }

    /// The reader goes on before the next event that is kept, which may lie amid the missing ones.
    private func gap(_ reason: EventGap.Reason, after seen: UInt64, _ types: EventTypes)
        -> EventGap?
    {
        var (last, kept): (UInt64, UInt64) = (first - 1, .max)
        for room in rooms where !room.types.isDisjoint(with: types) {
            last = max(last, room.missing)
        }
        guard seen < last else { return nil }
        for room in rooms where !room.types.isDisjoint(with: types) {
            kept = min(kept, room.id(at: room.index(after: seen)))
        }
        return EventGap(reason: reason, missing: seen + 1...last, place: min(last, kept - 1))
    }

    /// Appends the next events of these types to `content`, until that has grown by `room` bytes.
    ///
    /// Of the events that have a name, only those that the reader `wants` go to `write`.
    /// `told` is the last missing event of which the reader knows.
    /// `appended` receives the number of each message that is appended with its payload.
    /// `render` returns the frame of a message, given the number of its event.
    package mutating func read(
        from place: inout UInt64,
        _ types: EventTypes,
        told: UInt64 = 0,
        into content: inout [UInt8],
        room: Int,
        wants: (_ name: String) -> Bool = { _ in true },
        write: (_ frame: [UInt8], _ content: inout [UInt8]) -> Void = { $1 += $0 },
        appended: (UInt64) -> Void = { _ in },
        render: (InboxPage.Entry, _ id: UInt64) -> [UInt8]
    ) -> Reading {
        if gap(.tooSlow, after: max(place, told), types) != nil,
            let gap = gap(.tooSlow, after: place, types)
        {
            return .lost(gap)
        }
        let limit = content.count + room
        var cursors: [(room: Int, index: Int)] = []
        for (number, room) in rooms.enumerated() where !room.types.isDisjoint(with: types) {
            let index: Int = room.index(after: place)
            if room.id(at: index) != .max { cursors.append((number, index)) }
        }
        func id(_ cursor: (room: Int, index: Int)) -> UInt64 {
            rooms[cursor.room].id(at: cursor.index)
        }
        while let oldest = cursors.indices.min(by: { id(cursors[$0]) < id(cursors[$1]) }) {
            guard content.count < limit else { return .more }
            let (number, index): (Int, Int) = cursors[oldest]
            cursors[oldest].index += 1
            if id(cursors[oldest]) == .max { cursors.remove(at: oldest) }
            let entry: Entry = rooms[number].queue.elements[index]
            place = entry.id
            guard !entry.types.isDisjoint(with: types) else { continue }
            if let name = entry.name, !wants(name) { continue }
            if let message = entry.message { appended(message) }
            switch entry.content {
            case .frame(let frame): write(frame, &content)
            case .message(let message):
                let frame = render(message, entry.id)
                rooms[number].queue.update(at: index) { $0.content = .frame(frame) }
                write(frame, &content)
            }
        }
        place = next - 1
        return .caughtUp
    }
}

/// The limits of an `EventLog` for each kind of event, each at least 1.
package struct EventLogLimits: Equatable, Sendable {
    package var events = 10_000
    package var bytes = 16 * 1024 * 1024

    package init() {}
}

/// The type of an event.
package enum EventType: String, CaseIterable, Sendable {
    case memberJoin = "member-join"
    case memberUpdate = "member-update"
    case memberSuspect = "member-suspect"
    case memberAlive = "member-alive"
    case memberDead = "member-dead"
    case memberLeave = "member-leave"
    /// Any message but those of the ping/pong game.
    case message
    case ping
    case pong
    /// A name and a payload that an application has sent to all members.
    case userEvent = "user-event"
    /// The status of a sent message has changed after the answer to its sender.
    case receipt
    /// An instance of a service has appeared, has changed, or is gone.
    case serviceUpdate = "service-update"
    /// A reader has missed events, or user events have not reached the node.
    case gap

    /// The type of the event for a received message.
    package init(_ message: InboxMessage) {
        self = !message.isPing ? .message : message.pingPong?.key == "ping" ? .ping : .pong
    }
}

/// A set of event types.
package struct EventTypes: OptionSet, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package init(_ type: EventType) {
        // Each received message needs this, and searching compares the names.
        if case .message = type { rawValue = Self.message } else { rawValue = Self.bit(of: type) }
    }

    private static let message: UInt16 = bit(of: .message)

    private static func bit(of type: EventType) -> UInt16 {
        1 << UInt16(EventType.allCases.firstIndex(of: type) ?? 0)
    }

    package static let all = EventTypes(rawValue: 1 << UInt16(EventType.allCases.count) - 1)
}

/// Events that a reader cannot get any more.
package struct EventGap: Equatable, Sendable {
    /// Why the events are missing.
    package enum Reason: String, Sendable, CaseIterable {
        /// The events were dropped for newer ones.
        case forgotten
        /// The reader did not keep up, and its stream ends.
        case tooSlow = "too-slow"
        /// The node has restarted, and does not know the numbers from before.
        case restarted
        /// The node has not given the reader's number to any event yet.
        case unknownNumber = "unknown-number"
        /// The subscription has just begun, so its reader knows nothing of earlier events.
        case new
    }

    package var reason: Reason
    /// The numbers among which events are missing; `nil` if that is unknown.
    package var missing: ClosedRange<UInt64>?
    /// The place from which the reader continues.
    package var place: UInt64
}

extension EventGap {
    /// A gap of which nobody knows the events.
    package init(_ reason: Reason, at place: UInt64) {
        self.init(reason: reason, missing: nil, place: place)
    }
}
