// SPDX-License-Identifier: Apache-2.0

/// Asks a member for an ack (protocol §4, type 0).
package struct Ping: Hashable, Sendable {
    package var sequenceNumber: SequenceNumber
    /// The name of the member that must answer; empty: any member.
    package var node: MemberName
    /// The receiver of the ack; without address and port: the packet's source.
    package var source: Endpoint
    package var sourceNode: MemberName
    /// Whether the receiver is asked to dial a lane to `sourceNode`; only pingd knows the field.
    package var wantsLane: Bool = false

    package init(
        sequenceNumber: SequenceNumber,
        node: MemberName,
        source: Endpoint = Endpoint(address: .none, port: 0),
        sourceNode: MemberName = ""
    ) {
        self.sequenceNumber = sequenceNumber
        self.node = node
        self.source = source
        self.sourceNode = sourceNode
    }
}

/// Asks a member to ping another one (protocol §4, type 1).
package struct IndirectPing: Hashable, Sendable {
    package var sequenceNumber: SequenceNumber
    package var target: Endpoint
    package var node: MemberName
    /// Whether to send a nack if the target does not answer.
    package var wantsNack: Bool
    package var source: Endpoint
    package var sourceNode: MemberName
    /// Whether to ping over a stream too; only pingd knows the field (protocol §11.6).
    package var wantsStream: Bool = false

    package init(
        sequenceNumber: SequenceNumber,
        target: Endpoint,
        node: MemberName,
        wantsNack: Bool,
        source: Endpoint = Endpoint(address: .none, port: 0),
        sourceNode: MemberName = ""
    ) {
        self.sequenceNumber = sequenceNumber
        self.target = target
        self.node = node
        self.wantsNack = wantsNack
        self.source = source
        self.sourceNode = sourceNode
    }
}

/// The answer to a ping (protocol §4, type 2).
package struct Ack: Hashable, Sendable {
    package var sequenceNumber: SequenceNumber
    /// The bytes of an application.
    package var payload: [UInt8]

    package init(sequenceNumber: SequenceNumber, payload: [UInt8] = []) {
        self.sequenceNumber = sequenceNumber
        self.payload = payload
    }
}

/// Reports that the target of an indirect ping has not answered (protocol §4, type 11; Lifeguard
/// IV.A).
package struct Nack: Hashable, Sendable {
    package var sequenceNumber: SequenceNumber
    /// Whether the target's port has refused the stream; `nil` if no stream was tried (§11.6).
    package var isRefused: Bool?

    package init(sequenceNumber: SequenceNumber, isRefused: Bool? = nil) {
        self.sequenceNumber = sequenceNumber
        self.isRefused = isRefused
    }
}

extension Ping: WireStructure {
    static let zero = Ping(sequenceNumber: 0, node: "")

    static var declaration: [FieldKey] {
        [.sequenceNumber, .node, .sourceAddress, .sourcePort, .sourceNode]
    }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .sequenceNumber: sequenceNumber = SequenceNumber(rawValue: try reader.unsigned())
        case .node: node = try reader.name()
        case .sourceAddress: source.address = try reader.address()
        case .sourcePort: source.port = try reader.unsigned()
        case .sourceNode: sourceNode = try reader.name()
        case .wantsLane: wantsLane = try reader.bool()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) { write(to: &writer, furtherFields: 0) }

    private func write(to writer: inout MessagePackWriter, furtherFields: Int) {
        let optional: Int = (sourceNode.isEmpty ? 0 : 1) + (wantsLane ? 1 : 0)
        writer.map(2 + source.writtenFields + optional + furtherFields)
        writer.field(.node, node)
        writer.field(.sequenceNumber, sequenceNumber.rawValue)
        writer.source(source, sourceNode)
        if wantsLane { writer.field(.wantsLane, true) }
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .ping) }

    /// The same with one more field, which receivers skip; for a ping of a chosen size.
    package func encoded(padding: [UInt8]) -> [UInt8] {
        var writer = MessagePackWriter(.ping)
        write(to: &writer, furtherFields: 1)
        writer.field(.payload, padding)
        return writer.bytes
    }
}

extension IndirectPing: WireStructure {
    static let zero = IndirectPing(
        sequenceNumber: 0,
        target: Endpoint(address: .none, port: 0),
        node: "",
        wantsNack: false
    )

    static var declaration: [FieldKey] {
        [
            .sequenceNumber, .target, .port, .node, .wantsNack, .sourceAddress, .sourcePort,
            .sourceNode,
        ]
    }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .sequenceNumber: sequenceNumber = SequenceNumber(rawValue: try reader.unsigned())
        case .target: target.address = try reader.address()
        case .port: target.port = try reader.unsigned()
        case .node: node = try reader.name()
        case .wantsNack: wantsNack = try reader.bool()
        case .wantsStream: wantsStream = try reader.bool()
        case .sourceAddress: source.address = try reader.address()
        case .sourcePort: source.port = try reader.unsigned()
        case .sourceNode: sourceNode = try reader.name()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(5 + source.writtenFields + (sourceNode.isEmpty ? 0 : 1) + (wantsStream ? 1 : 0))
        writer.field(.wantsNack, wantsNack)
        writer.field(.node, node)
        writer.field(.port, target.port)
        writer.field(.sequenceNumber, sequenceNumber.rawValue)
        writer.source(source, sourceNode)
        if wantsStream { writer.field(.wantsStream, true) }
        writer.field(.target, target.address.bytes)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .indirectPing) }
}

extension Ack: WireStructure {
    static let zero = Ack(sequenceNumber: 0)

    static var declaration: [FieldKey] { [.sequenceNumber, .payload] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .sequenceNumber: sequenceNumber = SequenceNumber(rawValue: try reader.unsigned())
        case .payload: payload = try reader.bytes()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(2)
        writer.field(.payload, payload)
        writer.field(.sequenceNumber, sequenceNumber.rawValue)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .ack) }
}

extension Nack: WireStructure {
    static let zero = Nack(sequenceNumber: 0)

    static var declaration: [FieldKey] { [.sequenceNumber] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .sequenceNumber: sequenceNumber = SequenceNumber(rawValue: try reader.unsigned())
        case .isRefused: isRefused = try reader.bool()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(isRefused == nil ? 1 : 2)
        if let isRefused { writer.field(.isRefused, isRefused) }
        writer.field(.sequenceNumber, sequenceNumber.rawValue)
    }

    /// The type byte and the body (protocol §4).
    package func encoded() -> [UInt8] { encoded(as: .nack) }
}

extension Endpoint {
    /// The number of fields for this source in a ping; empty ones are not sent.
    fileprivate var writtenFields: Int { (address.isEmpty ? 0 : 1) + (port == 0 ? 0 : 1) }
}

extension MessagePackWriter {
    /// Writes the receiver of the answer, without empty fields (protocol §4).
    fileprivate mutating func source(_ source: Endpoint, _ node: MemberName) {
        if !source.address.isEmpty { field(.sourceAddress, source.address.bytes) }
        if !node.isEmpty { field(.sourceNode, node) }
        if source.port != 0 { field(.sourcePort, source.port) }
    }
}
