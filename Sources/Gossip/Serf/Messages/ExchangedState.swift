// SPDX-License-Identifier: Apache-2.0

package import Wire

/// What Serf adds to each push/pull (docs/internals/serf-protocol.md §11).
package struct ExchangedState: Structure {
    /// The sender's clocks: of members, events and queries.
    package var memberTime: UInt64 = 0
    package var eventTime: UInt64 = 0
    package var queryTime: UInt64 = 0
    /// The status time of every known member.
    package var statusTimes: [MemberName: UInt64] = [:]
    package var leftMembers: [MemberName] = []
    /// The event buffer, slot by slot; `nil` for an empty slot.
    package var events: [EventsOfTime?] = []

    package init() {}

    /// The state in a push/pull; throws if it is not Serf's.
    package init(userState: [UInt8]) throws(DropReason) {
        guard let first = userState.first else { throw .empty }
        guard first == MessageKind.state.rawValue else { throw .unknownType }
        do throws(DecodeError) {
            self = try Self(userState, at: 1)
        } catch {
            throw .malformed
        }
    }

    package var encoded: [UInt8] { encoded(as: .state) }

    /// The sender's former members, in order; `table` is memberlist's part of the same push/pull.
    ///
    /// The state has no list of failed members: they are those that neither live nor have left.
    package func formerMembers(beside table: [PushNodeState]) -> (
        failed: [MemberName], left: [MemberName]
    ) {
        func listed(as states: MemberState...) -> Set<MemberName> {
            let numbers = states.map { Int($0.rawValue) }
            return Set(table.lazy.filter { numbers.contains($0.state) }.map(\.name))
        }
        let living = listed(as: .alive, .suspect)
        // memberlist keeps a member that Serf has pruned.
        let left = listed(as: .left).intersection(statusTimes.keys).union(leftMembers).subtracting(
            living
        )
        let failed = statusTimes.keys.filter { !living.contains($0) && !left.contains($0) }
        return (failed.sorted(), left.sorted())
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "EventLTime": eventTime = try reader.time()
        case "Events": events = try Self.events(&reader)
        case "LTime": memberTime = try reader.time()
        case "LeftMembers":
            leftMembers = try reader.list { (reader) throws(DecodeError) in try reader.name() }
        case "QueryLTime": queryTime = try reader.time()
        case "StatusLTimes": statusTimes = try Self.statusTimes(&reader)
        default: try reader.skip()
        }
    }

    private static func events(
        _ reader: inout MessagePackReader
    ) throws(DecodeError) -> [EventsOfTime?] {
        try reader.list { (reader) throws(DecodeError) -> EventsOfTime? in
            let events = try reader.structure(EventsOfTime.self)
            return events.contents.isEmpty ? nil : events
        }
    }

    private static func statusTimes(
        _ reader: inout MessagePackReader
    ) throws(DecodeError) -> [MemberName: UInt64] {
        try reader.table(
            { (reader) throws(DecodeError) in try reader.name() },
            { (reader) throws(DecodeError) in try reader.time() }
        )
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 6)
        writer.field("EventLTime", eventTime)
        writer.field("Events", list: events) { writer, events in
            if let events { events.write(to: &writer) } else { writer.null() }
        }
        writer.field("LTime", memberTime)
        writer.field("LeftMembers", list: leftMembers) { $0.string($1.text) }
        writer.field("QueryLTime", queryTime)
        writer.string("StatusLTimes")
        writer.map(pairs: statusTimes.count)
        for (name, time) in statusTimes.sorted(by: { $0.key < $1.key }) {
            writer.string(name.text)
            writer.unsigned(time)
        }
    }
}

/// The user events of one Lamport time.
package struct EventsOfTime: Hashable, Structure {
    package var time: UInt64 = 0
    package var contents: [EventContent] = []

    package init() {}

    package init(time: UInt64, _ contents: [EventContent]) {
        self.time = time
        self.contents = contents
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Events":
            contents = try reader.list { (reader) throws(DecodeError) in
                try reader.structure(EventContent.self)
            }
        case "LTime": time = try reader.time()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 2)
        writer.field("Events", list: contents) { $1.write(to: &$0) }
        writer.field("LTime", time)
    }
}

/// What distinguishes user events of the same Lamport time.
package struct EventContent: Hashable, Structure {
    package var name: MemberName = ""
    package var payload: [UInt8] = []

    package init() {}

    package init(name: MemberName, payload: [UInt8]) {
        self.name = name
        self.payload = payload
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Name": name = try reader.name()
        case "Payload": payload = try reader.bytes()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 2)
        writer.field("Name", name)
        writer.field("Payload", bytes: payload)
    }
}
