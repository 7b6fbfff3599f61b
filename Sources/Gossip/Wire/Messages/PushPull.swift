// SPDX-License-Identifier: Apache-2.0

/// One member in a push/pull exchange (protocol §4).
package struct PushNodeState: Hashable, Sendable {
    package var name: MemberName
    package var endpoint: Endpoint
    package var metadata: [UInt8]
    package var incarnation: Incarnation
    /// The number as received: an entry with an unknown state is ignored, and the others are used.
    package var state: Int
    package var versions: VersionVector

    package init(
        name: MemberName,
        endpoint: Endpoint,
        metadata: [UInt8],
        incarnation: Incarnation,
        state: Int,
        versions: VersionVector
    ) {
        self.name = name
        self.endpoint = endpoint
        self.metadata = metadata
        self.incarnation = incarnation
        self.state = state
        self.versions = versions
    }
}

/// One side of a push/pull: a member table and an application's state (protocol §6.2).
package struct PushPull: Hashable, Sendable {
    package var join: Bool
    package var nodes: [PushNodeState]
    package var userState: [UInt8]

    package init(join: Bool, nodes: [PushNodeState], userState: [UInt8] = []) {
        self.join = join
        self.nodes = nodes
        self.userState = userState
    }
}

extension PushNodeState: WireStructure {
    static let zero = PushNodeState(
        name: "",
        endpoint: Endpoint(address: .none, port: 0),
        metadata: [],
        incarnation: 0,
        state: 0,
        versions: .none
    )

    static var declaration: [FieldKey] {
        [.name, .address, .port, .metadata, .incarnation, .state, .versions]
    }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .name: name = try reader.name()
        case .address: endpoint.address = try reader.address()
        case .port: endpoint.port = try reader.unsigned()
        case .metadata: metadata = try reader.bytes()
        case .incarnation: incarnation = Incarnation(rawValue: try reader.unsigned())
        case .state: state = try reader.signed()
        case .versions: versions = try reader.versions()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(7)
        writer.field(.address, endpoint.address.bytes)
        writer.field(.incarnation, incarnation.rawValue)
        writer.field(.metadata, metadata)
        writer.field(.name, name)
        writer.field(.port, endpoint.port)
        writer.field(.state, signed: state)
        writer.field(.versions, versions.bytes)
    }

    /// The body without a type byte, as it follows the header of a push/pull (protocol §6.2).
    package func encoded() -> [UInt8] {
        var writer = MessagePackWriter()
        write(to: &writer)
        return writer.bytes
    }
}

extension PushPull {
    /// The type byte, the header, the members and the application's state (protocol §6.2).
    package func encoded() -> [UInt8] {
        var writer = MessagePackWriter(.pushPull)
        PushPullHeader(nodes: nodes.count, userStateLength: userState.count, join: join)
            .write(to: &writer)
        for node in nodes { node.write(to: &writer) }
        writer.raw(userState)
        return writer.bytes
    }
}

/// The header of a push/pull (protocol §4).
///
/// Received counts are not checked and may be negative.
struct PushPullHeader: Hashable {
    var nodes: Int
    /// Bytes.
    var userStateLength: Int
    var join: Bool
}

extension PushPullHeader: WireStructure {
    static let zero = PushPullHeader(nodes: 0, userStateLength: 0, join: false)

    static var declaration: [FieldKey] { [.nodes, .userStateLength, .isJoin] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .nodes: nodes = try reader.signed()
        case .userStateLength: userStateLength = try reader.signed()
        case .isJoin: join = try reader.bool()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(3)
        writer.field(.isJoin, join)
        writer.field(.nodes, signed: nodes)
        writer.field(.userStateLength, signed: userStateLength)
    }
}

/// The header of a user message on a stream (protocol §4).
///
/// A received length is not checked and may be negative.
struct UserMessageHeader: Hashable {
    /// Bytes.
    var length: Int
}

extension UserMessageHeader: WireStructure {
    static let zero = UserMessageHeader(length: 0)

    static var declaration: [FieldKey] { [.userMessageLength] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .userMessageLength: length = try reader.signed()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(1)
        writer.field(.userMessageLength, signed: length)
    }
}

/// The body of an err frame (protocol §4, type 13).
struct ErrorText: Hashable {
    var text: String
}

extension ErrorText: WireStructure {
    static let zero = ErrorText(text: "")

    static var declaration: [FieldKey] { [.error] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .error: text = try reader.prose()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(1)
        writer.field(.error, text)
    }

    /// The text, cut to the length that peers accept.
    var bounded: ErrorText {
        guard text.utf8.count > WireLimits.errorTextBytes else { return self }
        // A slice of a string never ends within a character's scalar.
        let end = text.utf8.index(text.startIndex, offsetBy: WireLimits.errorTextBytes)
        return ErrorText(text: String(text[..<end]))
    }
}
