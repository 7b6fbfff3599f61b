// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Reads the msgpack formats that any version of memberlist accepts (protocol §3).
///
/// memberlist's messages and Serf's are read with it.
package struct MessagePackReader {
    var cursor: ByteCursor

    package init(_ bytes: UnsafeRawBufferPointer, at offset: Int = 0) {
        cursor = ByteCursor(bytes, at: offset)
    }

    /// Reads a map, an array in declaration order, or nil, which means all fields zero.
    ///
    /// The bytes after it are ignored.
    mutating func structure<Body: WireStructure>(
        _: Body.Type = Body.self
    ) throws(DecodeError) -> Body {
        let start = cursor.offset
        var body = Body.zero
        switch try cursor.token() {
        case .null: break
        case .map(let count): try fields(of: &body, count: count)
        case .array(let count): try elements(of: &body, count: count)
        default: throw cursor.unexpectedFormat(at: start)
        }
        return body
    }

    package mutating func unsigned<Integer: FixedWidthInteger & UnsignedInteger>(
        _: Integer.Type = Integer.self
    ) throws(DecodeError) -> Integer {
        let start = cursor.offset
        let value: Integer? =
            switch try cursor.token() {
            case .null: 0
            case .unsigned(let value): Integer(exactly: value)
            case .signed(let value): Integer(exactly: value)
            default: throw cursor.unexpectedFormat(at: start)
            }
        guard let value else { throw .outOfRange(at: start) }
        return value
    }

    /// Reads a signed field.
    ///
    /// An unsigned number that is too large becomes negative, as in the reference; the caller must
    /// refuse a negative length.
    package mutating func signed() throws(DecodeError) -> Int {
        let start = cursor.offset
        return switch try cursor.token() {
        case .null: 0
        case .unsigned(let value): Int(truncatingIfNeeded: value)
        case .signed(let value): Int(value)
        default: throw cursor.unexpectedFormat(at: start)
        }
    }

    /// Reads a boolean, also as one of the integers 0 and 1, or as nil, which means false.
    package mutating func bool() throws(DecodeError) -> Bool {
        let start = cursor.offset
        return switch try cursor.byte() {
        case 0xC3, 0x01: true
        case 0xC2, 0x00, 0xC0: false
        case let format: throw .unexpectedFormat(format, at: start)
        }
    }

    /// Reads a name; throws if it is not UTF-8 (protocol §3).
    package mutating func name() throws(DecodeError) -> MemberName {
        let text = try self.text()
        guard let name = String(validating: text.bytes, as: UTF8.self) else {
            throw .notUTF8(at: text.start)
        }
        return MemberName(name)
    }

    /// Reads a text for people; invalid UTF-8 is repaired.
    package mutating func prose() throws(DecodeError) -> String {
        String(decoding: try text().bytes, as: UTF8.self)
    }

    package mutating func bytes() throws(DecodeError) -> [UInt8] {
        let start = cursor.offset
        switch try cursor.token() {
        case .null: return []
        case .bytes(let count): return [UInt8](try cursor.take(count))
        case .array(let count): return try octets(count)
        default: throw cursor.unexpectedFormat(at: start)
        }
    }

    package mutating func address() throws(DecodeError) -> AddressBytes {
        let start = cursor.offset
        if let string = try byteString() { return try address(string, at: start) }
        return try address(try bytes(), at: start)
    }

    mutating func versions() throws(DecodeError) -> VersionVector {
        if let string = try byteString() { return VersionVector(string) }
        return VersionVector(try bytes())
    }

    /// Skips one value of any kind.
    package mutating func skip() throws(DecodeError) {
        var scanner = ObjectScanner(at: cursor.offset, within: 1)
        guard let end = try scanner.advance(over: cursor.bytes, limit: .max) else {
            throw .truncated(at: cursor.bytes.count)
        }
        _ = try cursor.take(end - cursor.offset)
    }

    private mutating func fields<Body: WireStructure>(
        of body: inout Body,
        count: Int
    ) throws(DecodeError) {
        var left = count
        while left > 0 {
            if let key = try key() {
                try body.read(key, from: &self)
            } else {
                try skip()
            }
            left -= 1
        }
    }

    private mutating func elements<Body: WireStructure>(
        of body: inout Body,
        count: Int
    ) throws(DecodeError) {
        let declaration = Body.declaration
        var position = 0
        while position < count {
            if position < declaration.count {
                try body.read(declaration[position], from: &self)
            } else {
                try skip()
            }
            position += 1
        }
    }

    /// Reads the next key; `nil`: it is unknown.
    private mutating func key() throws(DecodeError) -> FieldKey? {
        FieldKey(try text().bytes)
    }

    private mutating func text() throws(DecodeError) -> (bytes: UnsafeRawBufferPointer, start: Int)
    {
        let start = cursor.offset
        return switch try cursor.token() {
        case .null: (try cursor.take(0), start)
        case .bytes(let count): (try cursor.take(count), start)
        default: throw cursor.unexpectedFormat(at: start)
        }
    }

    private func address(
        _ bytes: some Collection<UInt8>,
        at start: Int
    ) throws(DecodeError) -> AddressBytes {
        guard let address = AddressBytes(bytes) else {
            throw .addressLength(bytes.count, at: start)
        }
        return address
    }

    /// Reads a byte string without copying it; `nil`: the value has another format and is not read.
    private mutating func byteString() throws(DecodeError) -> UnsafeRawBufferPointer? {
        var ahead = cursor
        guard case .bytes(let count) = try ahead.token() else { return nil }
        let string = try ahead.take(count)
        cursor = ahead
        return string
    }

    /// Reads a byte string that is encoded as an array of integers.
    private mutating func octets(_ count: Int) throws(DecodeError) -> [UInt8] {
        guard count <= cursor.remaining else { throw .truncated(at: cursor.offset) }
        var octets: [UInt8] = []
        octets.reserveCapacity(count)
        while octets.count < count { octets.append(try unsigned()) }
        return octets
    }
}

/// The head of a msgpack value: a scalar's value, or the size of any other value.
enum MessagePackToken {
    case null
    case bool(Bool)
    case unsigned(UInt64)
    case signed(Int64)
    /// The number of bytes that follow; raw and bin formats mean the same (protocol §3).
    case bytes(Int)
    case array(Int)
    case map(Int)
    /// A float or an extension, which this protocol does not use: the number of bytes to skip.
    case opaque(Int)
}

extension ByteCursor {
    /// Reads the head of the next value.
    mutating func token() throws(DecodeError) -> MessagePackToken {
        let start = offset
        let format = try byte()
        switch format {
        case 0x00...0x7F: return .unsigned(UInt64(format))
        case 0x80...0x8F: return .map(Int(format & 0x0F))
        case 0x90...0x9F: return .array(Int(format & 0x0F))
        case 0xA0...0xBF: return .bytes(Int(format & 0x1F))
        case 0xC0: return .null
        case 0xC2: return .bool(false)
        case 0xC3: return .bool(true)
        case 0xCC...0xD3, 0xE0...0xFF: return try number(format)
        case 0xC4, 0xD9: return .bytes(Int(try byte()))
        case 0xC5, 0xDA: return .bytes(Int(try bigEndian(UInt16.self)))
        case 0xC6, 0xDB: return .bytes(Int(try bigEndian(UInt32.self)))
        case 0xDC: return .array(Int(try bigEndian(UInt16.self)))
        case 0xDD: return .array(Int(try bigEndian(UInt32.self)))
        case 0xDE: return .map(Int(try bigEndian(UInt16.self)))
        case 0xDF: return .map(Int(try bigEndian(UInt32.self)))
        case 0xC7...0xCB, 0xD4...0xD8: return .opaque(try opaqueLength(format))
        default: throw .unexpectedFormat(format, at: start)  // 0xC1, which msgpack never uses
        }
    }

    private mutating func number(_ format: UInt8) throws(DecodeError) -> MessagePackToken {
        switch format {
        case 0xCC: .unsigned(UInt64(try byte()))
        case 0xCD: .unsigned(UInt64(try bigEndian(UInt16.self)))
        case 0xCE: .unsigned(UInt64(try bigEndian(UInt32.self)))
        case 0xCF: .unsigned(try bigEndian(UInt64.self))
        case 0xD0: .signed(Int64(Int8(bitPattern: try byte())))
        case 0xD1: .signed(Int64(Int16(bitPattern: try bigEndian(UInt16.self))))
        case 0xD2: .signed(Int64(Int32(bitPattern: try bigEndian(UInt32.self))))
        case 0xD3: .signed(Int64(bitPattern: try bigEndian(UInt64.self)))
        default: .signed(Int64(Int8(bitPattern: format)))
        }
    }

    /// The number of bytes after the head; extensions have a type byte before their data.
    private mutating func opaqueLength(_ format: UInt8) throws(DecodeError) -> Int {
        switch format {
        case 0xC7: 1 + Int(try byte())
        case 0xC8: 1 + Int(try bigEndian(UInt16.self))
        case 0xC9: 1 + Int(try bigEndian(UInt32.self))
        case 0xCA: 4
        case 0xCB: 8
        default: 1 + (1 << Int(format - 0xD4))
        }
    }
}

/// The reads of a cursor, with the errors of this format.
extension ByteCursor {
    /// The error for a value that begins at `start`.
    func unexpectedFormat(at start: Int) -> DecodeError {
        guard start >= 0, start < bytes.count else { return .truncated(at: start) }
        return .unexpectedFormat(bytes[start], at: start)
    }

    mutating func byte() throws(DecodeError) -> UInt8 {
        guard let byte = nextByte() else { throw .truncated(at: offset) }
        return byte
    }

    mutating func bigEndian<Integer: FixedWidthInteger & BitwiseCopyable>(_: Integer.Type)
        throws(DecodeError) -> Integer
    {
        guard let number: Integer = nextBigEndian() else { throw .truncated(at: offset) }
        return number
    }

    mutating func take(_ count: Int) throws(DecodeError) -> UnsafeRawBufferPointer {
        guard let taken = next(count) else { throw .truncated(at: offset) }
        return taken
    }
}

/// Why bytes are not a message; always the peer's fault.
///
/// Offsets count from the type byte, or, if there is none, from the object's first byte.
package enum DecodeError: Error, Hashable, Sendable {
    case empty
    case unknownType(UInt8)
    /// The bytes end before the object does.
    case truncated(at: Int)
    /// A msgpack format that the field cannot have.
    case unexpectedFormat(UInt8, at: Int)
    /// A number that does not fit its field.
    case outOfRange(at: Int)
    case notUTF8(at: Int)
    /// The address does not have 0, 4 or 16 bytes.
    case addressLength(Int, at: Int)
    case nestedTooDeep(at: Int)
    /// The object announces more bytes than allowed.
    case tooLarge(limit: Int)
}

extension DecodeError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .empty: "the message is empty"
        case .unknownType(let type): "type \(type) is unknown"
        case .truncated(let offset): "the bytes end too early, at offset \(offset)"
        case .unexpectedFormat(let format, let offset):
            "a value of format 0x\(String(format, radix: 16)) does not belong at offset \(offset)"
        case .outOfRange(let offset): "the number at offset \(offset) does not fit its field"
        case .notUTF8(let offset): "the text at offset \(offset) is not UTF-8"
        case .addressLength(let count, let offset):
            "the address at offset \(offset) has \(count) bytes, neither 4 nor 16"
        case .nestedTooDeep(let offset):
            "values nest deeper than \(WireLimits.objectDepth) levels at offset \(offset)"
        case .tooLarge(let limit): "an object is larger than \(limit) bytes"
        }
    }
}
