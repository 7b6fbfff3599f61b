// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A question to the members that the filters match (docs/internals/serf-protocol.md §4, type 4).
package struct GossipQuery: Hashable, Structure {
    package var time: UInt64 = 0
    package var id: UInt32 = 0
    package var name: MemberName = ""
    package var payload: [UInt8] = []
    /// Encoded `QueryFilter`s, all of which must match.
    package var filters: [[UInt8]] = []
    /// Where the answers go.
    package var asker = Endpoint(address: .none, port: 0)
    package var askerName: MemberName = ""
    package var flags: UInt32 = 0
    package var relayFactor: UInt8 = 0
    /// In nanoseconds.
    package var timeout: Int64 = 0

    package init() {}

    package static let wantsAck: UInt32 = 1
    package static let isNotPassedOn: UInt32 = 2

    package var wantsAck: Bool { flags & Self.wantsAck != 0 }
    package var isPassedOn: Bool { flags & Self.isNotPassedOn == 0 }
    package var key: QueryKey { QueryKey(time: time, id: id) }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Addr": asker.address = try reader.address()
        case "Filters":
            filters = try reader.list { (reader) throws(DecodeError) in try reader.bytes() }
        case "Flags": flags = try reader.unsigned()
        case "ID": id = try reader.unsigned()
        case "LTime": time = try reader.time()
        case "Name": name = try reader.name()
        case "Payload": payload = try reader.bytes()
        case "Port": asker.port = try reader.unsigned()
        case "RelayFactor": relayFactor = try reader.unsigned()
        case "SourceNode": askerName = try reader.name()
        case "Timeout": timeout = Int64(try reader.signed())
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 11)
        writer.field("Addr", bytes: asker.address.bytes)
        writer.field("Filters", list: filters) { $0.byteString($1) }
        writer.field("Flags", UInt64(flags))
        writer.field("ID", UInt64(id))
        writer.field("LTime", time)
        writer.field("Name", name)
        writer.field("Payload", bytes: payload)
        writer.field("Port", UInt64(asker.port))
        writer.field("RelayFactor", UInt64(relayFactor))
        writer.field("SourceNode", askerName)
        writer.field("Timeout", signed: timeout)
    }
}

/// Identifies a query in the whole cluster.
package struct QueryKey: Hashable, Sendable {
    /// The Lamport time of the query.
    package let time: UInt64
    /// Chosen by chance, so that queries of the same time differ.
    package let id: UInt32

    package init(time: UInt64, id: UInt32) {
        self.time = time
        self.id = id
    }
}

/// The acknowledgement of a query, or the answer to it (docs/internals/serf-protocol.md §4, type
/// 5).
package struct QueryResponse: Hashable, Structure {
    package var time: UInt64 = 0
    package var id: UInt32 = 0
    package var from: MemberName = ""
    package var flags: UInt32 = 0
    package var payload: [UInt8] = []

    package init() {}

    /// The acknowledgement (`payload` is `nil`) or the answer of `from`.
    package init(to query: QueryKey, from: MemberName, payload: [UInt8]?) {
        time = query.time
        id = query.id
        self.from = from
        flags = payload == nil ? Self.isAck : 0
        self.payload = payload ?? []
    }

    package static let isAck: UInt32 = 1

    package var isAck: Bool { flags & Self.isAck != 0 }
    package var key: QueryKey { QueryKey(time: time, id: id) }

    /// The most bytes that an answer may have if its response has at most `limit`.
    package static func payloadLimit(
        to query: QueryKey,
        from member: MemberName,
        within limit: Int
    ) -> Int {
        let payload = [UInt8](repeating: 0, count: limit)
        let response = Self(to: query, from: member, payload: payload).encoded(as: .response)
        return max(0, 2 * limit - response.count)
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Flags": flags = try reader.unsigned()
        case "From": from = try reader.name()
        case "ID": id = try reader.unsigned()
        case "LTime": time = try reader.time()
        case "Payload": payload = try reader.bytes()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 5)
        writer.field("Flags", UInt64(flags))
        writer.field("From", from)
        writer.field("ID", UInt64(id))
        writer.field("LTime", time)
        writer.field("Payload", bytes: payload)
    }
}

/// A response that another member is to hand on (docs/internals/serf-protocol.md §4, type 9).
package struct Relay: Hashable, Sendable {
    package var header: RelayHeader
    /// A whole message with its type byte.
    package var message: [UInt8]

    package init(to endpoint: Endpoint, name: MemberName, _ message: [UInt8]) {
        header = RelayHeader()
        header.destination = endpoint
        header.name = name
        self.message = message
    }

    /// Reads a whole relay message; what follows the header is the inner message.
    package init(_ bytes: [UInt8]) throws(DecodeError) {
        var end = 0
        header = try RelayHeader.decode(bytes, at: 1, end: &end)
        message = Array(bytes[end...])
    }

    package var encoded: [UInt8] { header.encoded(as: .relay) + message }
}

/// Whom a relayed message is for.
package struct RelayHeader: Hashable, Structure {
    package var destination = Endpoint(address: .none, port: 0)
    package var name: MemberName = ""

    package init() {}

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "DestAddr": destination = try reader.structure(RelayAddress.self).endpoint
        case "DestName": name = try reader.name()
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 2)
        writer.string("DestAddr")
        RelayAddress(endpoint: destination).write(to: &writer)
        writer.field("DestName", name)
    }
}

/// The address in a `RelayHeader`; its zone is that of another machine, and is not used.
private struct RelayAddress: Structure {
    var endpoint = Endpoint(address: .none, port: 0)

    init() {}
    init(endpoint: Endpoint) { self.endpoint = endpoint }

    mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "IP": endpoint.address = try reader.address()
        case "Port":
            let start = reader.offset
            guard let port = UInt16(exactly: try reader.signed()) else {
                throw .outOfRange(at: start)
            }
            endpoint.port = port
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 3)
        writer.field("IP", bytes: endpoint.address.bytes)
        writer.field("Port", signed: Int64(endpoint.port))
        writer.field("Zone", "")
    }
}
