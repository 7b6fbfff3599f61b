// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A structure of Serf's messages: a map whose keys are sorted on the wire
/// (docs/internals/serf-protocol.md §3).
package protocol Structure: Equatable, Sendable {
    /// All fields zero: the values of fields that are not sent.
    init()

    /// The fields in declaration order, for senders that write an array; empty if the order is not
    /// known, and an array is refused.
    static var declaration: [String] { get }

    /// Reads the value of a field, or skips it if this structure has no such field.
    mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError)

    /// Writes the map.
    func write(to writer: inout MessagePackWriter)
}

extension Structure {
    package static var declaration: [String] { [] }

    /// Reads the structure that begins at `offset`; the bytes after it are ignored.
    package init(_ bytes: [UInt8], at offset: Int) throws(DecodeError) {
        var end = 0
        self = try Self.decode(bytes, at: offset, end: &end)
    }

    /// Reads the structure that begins at `offset`, and says where it ends.
    static func decode(
        _ bytes: [UInt8],
        at offset: Int,
        end: inout Int
    ) throws(DecodeError) -> Self {
        guard offset <= bytes.count else { throw .truncated(at: bytes.count) }
        let (value, reached) = try bytes.span.bytes.withUnsafeBytes {
            (buffer) throws(DecodeError) -> (Self, Int) in
            var reader = MessagePackReader(buffer, at: offset)
            let value = try reader.structure(Self.self)
            return (value, reader.offset)
        }
        end = reached
        return value
    }

    /// The type byte and the map.
    package func encoded(as kind: MessageKind) -> [UInt8] {
        var writer = MessagePackWriter()
        writer.raw([kind.rawValue])
        write(to: &writer)
        return writer.bytes
    }
}

extension MessagePackReader {
    /// Reads a map, an array in declaration order, or nil, which means all fields zero.
    mutating func structure<Body: Structure>(_: Body.Type) throws(DecodeError) -> Body {
        let start = offset
        var body = Body()
        switch try container() {
        case .null: break
        case .map(let count):
            for _ in 0..<count {
                let field = try prose()
                try body.read(field, from: &self)
            }
        case .array(let count):
            let declaration = Body.declaration
            guard !declaration.isEmpty else { throw .unexpectedFormat(0x90, at: start) }
            for position in 0..<count {
                if position < declaration.count {
                    try body.read(declaration[position], from: &self)
                } else {
                    try skip()
                }
            }
        }
        return body
    }

    /// Reads a list; nil is an empty one.
    mutating func list<Element>(
        _ read: (inout Self) throws(DecodeError) -> Element
    ) throws(DecodeError) -> [Element] {
        let start = offset
        var elements: [Element] = []
        switch try container() {
        case .null: break
        case .array(let count): for _ in 0..<count { elements.append(try read(&self)) }
        case .map: throw .unexpectedFormat(0x80, at: start)
        }
        return elements
    }

    /// Reads a map with any keys; nil is an empty one, and of equal keys the last one counts.
    mutating func table<Key: Hashable, Value>(
        _ readKey: (inout Self) throws(DecodeError) -> Key,
        _ readValue: (inout Self) throws(DecodeError) -> Value
    ) throws(DecodeError) -> [Key: Value] {
        let start = offset
        var table: [Key: Value] = [:]
        switch try container() {
        case .null: break
        case .map(let count):
            for _ in 0..<count {
                let key = try readKey(&self)
                table[key] = try readValue(&self)
            }
        case .array: throw .unexpectedFormat(0x90, at: start)
        }
        return table
    }

    mutating func time() throws(DecodeError) -> UInt64 { try unsigned() }
}

extension MessagePackWriter {
    mutating func field(_ name: String, _ value: UInt64) {
        string(name)
        unsigned(value)
    }

    mutating func field(_ name: String, _ value: String) {
        string(name)
        string(value)
    }

    mutating func field(_ name: String, _ value: MemberName) { field(name, value.text) }

    mutating func field(_ name: String, _ value: Bool) {
        string(name)
        bool(value)
    }

    /// Writes a byte string; an empty one as nil, which means the same.
    mutating func field(_ name: String, bytes value: [UInt8]) {
        string(name)
        byteString(value)
    }

    mutating func field(_ name: String, signed value: Int64) {
        string(name)
        signed(value)
    }

    /// Writes a list; an empty one as nil, which means the same.
    mutating func field<Element>(
        _ name: String,
        list: [Element],
        _ write: (inout Self, Element) -> Void
    ) {
        string(name)
        guard !list.isEmpty else { return null() }
        array(list.count)
        for element in list { write(&self, element) }
    }
}
