// SPDX-License-Identifier: Apache-2.0

/// Announces a member; only the member itself creates the message (protocol §4, type 4).
package struct Alive: Hashable, Sendable {
    package var incarnation: Incarnation
    package var node: MemberName
    package var endpoint: Endpoint
    /// At most 512 bytes; only the sender checks that.
    package var metadata: [UInt8]
    package var versions: VersionVector

    package init(
        incarnation: Incarnation,
        node: MemberName,
        endpoint: Endpoint,
        metadata: [UInt8] = [],
        versions: VersionVector = .standard
    ) {
        self.incarnation = incarnation
        self.node = node
        self.endpoint = endpoint
        self.metadata = metadata
        self.versions = versions
    }
}

/// Accuses a member of not answering (protocol §4, type 3).
package struct Suspect: Hashable, Sendable {
    package var incarnation: Incarnation
    package var node: MemberName
    /// The accuser.
    package var from: MemberName

    package init(incarnation: Incarnation, node: MemberName, from: MemberName) {
        self.incarnation = incarnation
        self.node = node
        self.from = from
    }
}

/// Declares a member dead, or, if `from` is `node`, reports its leave (protocol §4, type 5).
package struct Dead: Hashable, Sendable {
    package var incarnation: Incarnation
    package var node: MemberName
    package var from: MemberName
    /// Whether the member's port refuses connections; only pingd knows the field (protocol §11.6).
    package var isRefused: Bool = false

    package init(incarnation: Incarnation, node: MemberName, from: MemberName) {
        self.incarnation = incarnation
        self.node = node
        self.from = from
    }
}

extension Alive: WireStructure {
    static let zero = Alive(
        incarnation: 0,
        node: "",
        endpoint: Endpoint(address: .none, port: 0),
        versions: .none
    )

    static var declaration: [FieldKey] {
        [.incarnation, .node, .address, .port, .metadata, .versions]
    }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .incarnation: incarnation = Incarnation(rawValue: try reader.unsigned())
        case .node: node = try reader.name()
        case .address: endpoint.address = try reader.address()
        case .port: endpoint.port = try reader.unsigned()
        case .metadata: metadata = try reader.bytes()
        case .versions: versions = try reader.versions()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(6)
        writer.field(.address, endpoint.address.bytes)
        writer.field(.incarnation, incarnation.rawValue)
        writer.field(.metadata, metadata)
        writer.field(.node, node)
        writer.field(.port, endpoint.port)
        writer.field(.versions, versions.bytes)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .alive) }
}

extension Suspect: WireStructure {
    static let zero = Suspect(incarnation: 0, node: "", from: "")

    static var declaration: [FieldKey] { [.incarnation, .node, .from] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .incarnation: incarnation = Incarnation(rawValue: try reader.unsigned())
        case .node: node = try reader.name()
        case .from: from = try reader.name()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.accusation(of: node, incarnation, by: from)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .suspect) }
}

extension Dead: WireStructure {
    static let zero = Dead(incarnation: 0, node: "", from: "")

    static var declaration: [FieldKey] { [.incarnation, .node, .from] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .incarnation: incarnation = Incarnation(rawValue: try reader.unsigned())
        case .node: node = try reader.name()
        case .from: from = try reader.name()
        case .isRefused: isRefused = try reader.bool()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.accusation(of: node, incarnation, by: from, isRefused: isRefused)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .dead) }
}

extension MessagePackWriter {
    /// Writes the body of a suspect or dead message.
    fileprivate mutating func accusation(
        of node: MemberName,
        _ incarnation: Incarnation,
        by accuser: MemberName,
        isRefused: Bool = false
    ) {
        map(isRefused ? 4 : 3)
        field(.from, accuser)
        field(.incarnation, incarnation.rawValue)
        field(.node, node)
        if isRefused { field(.isRefused, true) }
    }
}
