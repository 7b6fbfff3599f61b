// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A structure of protocol §4: a map of named fields, or an array in declaration order.
///
/// No known peer sends the array.
protocol WireStructure {
    /// All fields zero: the values of fields that are not sent.
    static var zero: Self { get }

    /// The fields in declaration order, for the array form.
    static var declaration: [FieldKey] { get }

    /// Reads the value of a field, or skips it if this structure has no such field.
    mutating func read(_ field: FieldKey, from reader: inout MessagePackReader) throws(DecodeError)

    /// Writes the map, its keys sorted bytewise.
    func write(to writer: inout MessagePackWriter)
}

extension WireStructure {
    /// The type byte and the map.
    func encoded(as type: MessageType) -> [UInt8] {
        var writer = MessagePackWriter(type)
        write(to: &writer)
        return writer.bytes
    }
}

/// Every field name of protocol §4, and those that pingd adds (§11.6, lane protocol §3).
enum FieldKey: CaseIterable {
    case address, algorithm, buffer, error, from, incarnation, isJoin, metadata, name, nodes, node
    case payload, port, sequenceNumber, sourceAddress, sourceNode, sourcePort, state, target
    case userMessageLength, userStateLength, versions, wantsNack, isRefused, wantsStream, wantsLane

    /// The name on the wire.
    var text: StaticString {
        switch self {
        case .address: "Addr"
        case .algorithm: "Algo"
        case .buffer: "Buf"
        case .error: "Error"
        case .from: "From"
        case .incarnation: "Incarnation"
        case .isJoin: "Join"
        case .metadata: "Meta"
        case .name: "Name"
        case .node: "Node"
        case .nodes: "Nodes"
        case .payload: "Payload"
        case .port: "Port"
        case .sequenceNumber: "SeqNo"
        case .sourceAddress: "SourceAddr"
        case .sourceNode: "SourceNode"
        case .sourcePort: "SourcePort"
        case .state: "State"
        case .target: "Target"
        case .userMessageLength: "UserMsgLen"
        case .userStateLength: "UserStateLen"
        case .versions: "Vsn"
        case .wantsNack: "Nack"
        case .isRefused: "Refused"
        case .wantsStream: "Stream"
        case .wantsLane: "WantsLane"
        }
    }

    /// The key with this name; compares the bytes without making a string.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard let key = Self.allCases.first(where: { $0.matches(bytes) }) else { return nil }
        self = key
    }

    private func matches(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let text = text
        guard text.utf8CodeUnitCount == bytes.count else { return false }
        for index in 0..<bytes.count where text.utf8Start[index] != bytes[index] { return false }
        return true
    }
}

/// Finds the end of a msgpack object whose bytes are still arriving.
///
/// Reads each byte once, however small the pieces are. The stack of open containers is bounded by
/// ``WireLimits/objectDepth``.
struct ObjectScanner {
    /// The number of missing values in each open container, the outermost first.
    private var missing: [Int]
    /// The least offset at which the object can end; its bytes may not have arrived yet.
    private var reach: Int

    /// A scanner for an object that begins at `start` and lies inside this number of containers.
    init(at start: Int = 0, within containers: Int = 0) {
        missing = [Int](repeating: 0, count: containers) + [1]
        reach = start
    }

    /// Returns the offset at which the object ends; `nil`: more bytes are needed.
    ///
    /// `bytes` must hold everything that has arrived. An object that would end beyond `limit` is
    /// refused before its bytes arrive.
    mutating func advance(
        over bytes: UnsafeRawBufferPointer,
        limit: Int
    ) throws(DecodeError) -> Int? {
        while let values = missing.last {
            guard values > 0 else {
                missing.removeLast()
                continue
            }
            guard reach < bytes.count else { return nil }
            var cursor = ByteCursor(bytes, at: reach)
            guard let token = try head(&cursor) else { return nil }
            missing[missing.count - 1] = values - 1
            try step(over: token, ending: cursor.offset)
            guard reach <= limit else { throw .tooLarge(limit: limit) }
        }
        return reach <= bytes.count ? reach : nil
    }

    private func head(_ cursor: inout ByteCursor) throws(DecodeError) -> MessagePackToken? {
        do {
            return try cursor.token()
        } catch .truncated {
            return nil
        }
    }

    private mutating func step(
        over token: MessagePackToken,
        ending offset: Int
    ) throws(DecodeError) {
        reach = offset
        switch token {
        case .null, .bool, .unsigned, .signed: break
        case .bytes(let count), .opaque(let count): reach += count
        case .array(let count): try open(count)
        case .map(let count): try open(2 * count)
        }
    }

    private mutating func open(_ values: Int) throws(DecodeError) {
        guard missing.count <= WireLimits.objectDepth else { throw .nestedTooDeep(at: reach) }
        missing.append(values)
    }
}
