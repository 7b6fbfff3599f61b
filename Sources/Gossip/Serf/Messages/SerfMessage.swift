// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A message that Serf sends as a user message of memberlist (docs/internals/serf-protocol.md §4).
package enum SerfMessage: Equatable, Sendable {
    case leave(LeaveIntent)
    case join(JoinIntent)
    case event(UserEvent)
    case query(GossipQuery)
    case response(QueryResponse)
    case relay(Relay)

    /// Decodes a user message.
    package init(_ bytes: [UInt8]) throws(DropReason) {
        guard let first = bytes.first else { throw .empty }
        guard let kind = MessageKind(rawValue: first) else { throw .unknownType }
        do throws(DecodeError) {
            switch kind {
            case .leave: self = .leave(try LeaveIntent(bytes, at: 1))
            case .join: self = .join(try JoinIntent(bytes, at: 1))
            case .event: self = .event(try UserEvent(bytes, at: 1))
            case .query: self = .query(try GossipQuery(bytes, at: 1))
            case .response: self = .response(try QueryResponse(bytes, at: 1))
            case .relay: self = .relay(try Relay(bytes))
            case .state, .conflictResponse, .keyRequest, .keyResponse: throw .unknownType(first)
            }
        } catch .unknownType {
            throw .misplaced
        } catch {
            throw .malformed
        }
    }
}

/// The first byte of each of Serf's messages (docs/internals/serf-protocol.md §4).
package enum MessageKind: UInt8, Sendable, CaseIterable {
    case leave = 0
    case join = 1
    /// Only in a push/pull.
    case state = 2
    case event = 3
    case query = 4
    case response = 5
    /// Only in a response to a query about a name.
    case conflictResponse = 6
    /// Only in a query about keys.
    case keyRequest = 7
    /// Only in a response to a query about keys.
    case keyResponse = 8
    case relay = 9
}

/// Why something that came from the network was dropped, or not passed on.
package enum DropReason: String, Error, Hashable, Sendable, CaseIterable {
    case empty = "empty"
    case unknownType = "unknown-type"
    /// The type belongs into another message.
    case misplaced = "misplaced"
    case malformed = "malformed"
    /// The Lamport time is so far ahead that believing it would wear out the clock.
    case impossibleTime = "impossible-time"
    /// Known already, or older than what is known; normal in gossip.
    case repeated = "repeated"
    /// Older than the buffer reaches.
    case tooOld = "too-old"
    /// A buffer has reached its limit.
    case bufferFull = "buffer-full"
    /// The answer belongs to no query that is running.
    case notAsked = "not-asked"
    /// A member has answered already; normal with relays.
    case answeredTwice = "answered-twice"
    /// A response or a relay would go to an address that no member has.
    case unknownAddress = "unknown-address"
    /// More relays than one member passes on in a second.
    case relayLimit = "relay-limit"
    /// The filters of a query need more work than is left in this second.
    case filterLimit = "filter-limit"
    /// An internal query that this node does not know.
    case unknownInternalQuery = "unknown-internal-query"
    /// The coordinate in an ack is implausible.
    case badCoordinate = "bad-coordinate"
}

/// A member leaves, or is said to have left (docs/internals/serf-protocol.md §4, type 0).
package struct LeaveIntent: Hashable, Structure {
    package var time: UInt64 = 0
    package var node: MemberName = ""
    /// Whether everybody is to forget the member.
    package var prune = false

    package init() {}

    package init(time: UInt64, node: MemberName, prune: Bool = false) {
        self.time = time
        self.node = node
        self.prune = prune
    }

    package static var declaration: [String] { ["LTime", "Node", "Prune"] }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "LTime": time = try reader.time()
        case "Node": node = try reader.name()
        case "Prune": prune = try reader.bool()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 3)
        writer.field("LTime", time)
        writer.field("Node", node)
        writer.field("Prune", prune)
    }
}

/// A member is back, or refutes a leave intent (docs/internals/serf-protocol.md §4, type 1).
package struct JoinIntent: Hashable, Structure {
    package var time: UInt64 = 0
    package var node: MemberName = ""

    package init() {}

    package init(time: UInt64, node: MemberName) {
        self.time = time
        self.node = node
    }

    package static var declaration: [String] { ["LTime", "Node"] }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "LTime": time = try reader.time()
        case "Node": node = try reader.name()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 2)
        writer.field("LTime", time)
        writer.field("Node", node)
    }
}

/// An application's event for everybody (docs/internals/serf-protocol.md §4, type 3).
package struct UserEvent: Hashable, Structure {
    package var time: UInt64 = 0
    /// Compared byte by byte, like the name of a member.
    package var name: MemberName = ""
    package var payload: [UInt8] = []
    /// Whether a handler may be told of the newest event of this name only.
    package var coalesces = false

    package init() {}

    package init(time: UInt64, name: MemberName, payload: [UInt8], coalesces: Bool = false) {
        self.time = time
        self.name = name
        self.payload = payload
        self.coalesces = coalesces
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "CC": coalesces = try reader.bool()
        case "LTime": time = try reader.time()
        case "Name": name = try reader.name()
        case "Payload": payload = try reader.bytes()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 4)
        writer.field("CC", coalesces)
        writer.field("LTime", time)
        writer.field("Name", name)
        writer.field("Payload", bytes: payload)
    }
}
