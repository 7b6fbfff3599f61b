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

    /// The number of the very first event.
    private let first: UInt64
    private var entries: BoundedQueue<Entry>

    /// Creates an empty log, whose first event gets the number `first`, at least 1.
    ///
    /// A node takes `first` from the clock, so that its numbers are higher after a restart, and a
    /// reader that resumes neither goes back nor waits.
    package init(limits: EventLogLimits = EventLogLimits(), first: UInt64) {
        self.first = max(1, first)
        entries = BoundedQueue(countLimit: limits.events, byteLimit: limits.bytes)
    }

    package var count: Int { entries.elements.count }
    /// Bytes of all frames, about.
    package var bytes: Int { entries.bytes }
    /// The number of the next event.
    package var next: UInt64 { oldest + UInt64(count) }
    /// How many events were dropped for newer ones.
    package var dropped: UInt64 { entries.dropped }

    /// The number of the oldest event that is kept; `next` if the log is empty.
    private var oldest: UInt64 { first + dropped }

    /// Appends an event; every reader gets the bytes of `frame`.
    package mutating func append(
        _ type: EventType,
        named name: String? = nil,
        frame: [UInt8],
        message: UInt64? = nil
    ) {
        // A gap in the log stands for user events that never came, so their readers get it.
        let types = type == .gap ? [EventTypes(.gap), EventTypes(.userEvent)] : EventTypes(type)
        entries.append(
            Entry(
                types: types,
                name: name,
                message: message,
                content: .frame(frame),
                size: frame.count
            )
        )
    }

    /// Appends the event of a small message; the first reader renders it.
    package mutating func append(_ entry: InboxPage.Entry) {
        let types = EventTypes(EventType(entry.message))
        // The payload is there as text and in base64.
        let size: Int = 64 + entry.size + 2 * entry.message.payloadBytes
        entries.append(
            Entry(types: types, message: entry.sequence, content: .message(entry), size: size)
        )
    }

    /// Returns the place of a new reader.
    ///
    /// - Parameter after: the last event that the reader has seen; 0 for every event since the
    ///   start, `nil` for only new ones.
    /// - Returns: the place, and the events after `after` that are missing.
    package func start(after: UInt64?) -> (place: UInt64, gap: EventGap?) {
        let newest = next - 1
        guard let after else { return (newest, nil) }
        guard after <= newest else {
            return (newest, EventGap(reason: .unknownNumber, missing: nil, place: newest))
        }
        let seen = after == 0 ? first - 1 : after
        guard seen < oldest - 1 else { return (seen, nil) }
        let gap = EventGap(
            reason: seen < first - 1 ? .restarted : .forgotten,
            missing: seen + 1...oldest - 1,
            place: oldest - 1
        )
        return (oldest - 1, gap)
    }

    /// Appends the next events of these types to `content`, until that has grown by `room` bytes.
    ///
    /// Of the events that have a name, only those in `names` are appended, unless it is empty.
    /// `appended` receives the number of each message that is appended with its payload.
    /// `render` returns the frame of a message, given the number of its event.
    package mutating func read(
        from place: inout UInt64,
        _ types: EventTypes,
        names: Set<String> = [],
        into content: inout [UInt8],
        room: Int,
        appended: (UInt64) -> Void = { _ in },
        render: (InboxPage.Entry, _ id: UInt64) -> [UInt8]
    ) -> Reading {
        guard place >= oldest - 1 else {
            let missing = place + 1...oldest - 1
            return .lost(EventGap(reason: .tooSlow, missing: missing, place: oldest - 1))
        }
        let limit = content.count + room
        var offset = Int(min(place - (oldest - 1), UInt64(count)))
        while offset < count, content.count < limit {
            defer { offset += 1 }
            let entry = entries.elements[offset]
            guard !entry.types.isDisjoint(with: types) else { continue }
            if !names.isEmpty, let name = entry.name, !names.contains(name) { continue }
            if let message = entry.message { appended(message) }
            switch entry.content {
            case .frame(let frame): content.append(contentsOf: frame)
            case .message(let message):
                let frame = render(message, oldest + UInt64(offset))
                entries.update(at: offset) { $0.content = .frame(frame) }
                content.append(contentsOf: frame)
            }
        }
        place = oldest - 1 + UInt64(offset)
        return offset < count ? .more : .caughtUp
    }
}

/// The limits of an `EventLog`, each at least 1.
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
    }

    package var reason: Reason
    /// The numbers of the missing events; `nil` if that is unknown.
    package var missing: ClosedRange<UInt64>?
    /// The place from which the reader continues.
    package var place: UInt64
}
