// SPDX-License-Identifier: Apache-2.0

import TextForms
import Wire

/// Reads the fields of one protobuf message, without copying
/// (docs/internals/other-transports.md §1).
///
/// The reader never descends by itself, so the code that calls it sets the depth.
struct ProtobufReader {
    /// The content of a field; fields of a fixed width are skipped, because no message has one.
    enum Content {
        case number(UInt64)
        case bytes(UnsafeRawBufferPointer)
    }

    private var cursor: ByteCursor

    init(_ bytes: UnsafeRawBufferPointer) { cursor = ByteCursor(bytes) }

    var isAtEnd: Bool { cursor.remaining == 0 }

    /// Returns the next field with its number; `nil` at the end of the message.
    mutating func field() throws(StateError) -> (UInt64, Content)? {
        while !isAtEnd {
            let key = try varint()
            switch key & 7 {
            case 0: return (key >> 3, .number(try varint()))
            case 1: _ = try take(8)
            case 2: return (key >> 3, .bytes(try delimited()))
            case 5: _ = try take(4)
            default: throw .malformed
            }
        }
        return nil
    }

    mutating func varint() throws(StateError) -> UInt64 {
        guard let number = cursor.nextVarint() else { throw .malformed }
        return number
    }

    /// Reads a length as a varint, and that many bytes.
    mutating func delimited() throws(StateError) -> UnsafeRawBufferPointer {
        try take(try varint())
    }

    mutating func take(_ count: UInt64) throws(StateError) -> UnsafeRawBufferPointer {
        guard let bytes = cursor.next(Int(clamping: count)) else { throw .malformed }
        return bytes
    }
}

extension UnsafeRawBufferPointer {
    static var nothing: Self { UnsafeRawBufferPointer(start: nil, count: 0) }

    /// The bytes as a name, which must be whole because it identifies something.
    func identifier() throws(StateError) -> String {
        guard count <= StateLimits.textBytes else { throw .tooMany("bytes in a name") }
        return String(decoding: self, as: UTF8.self)
    }

    /// The bytes as text for people, cut at the limit.
    var excerpt: String {
        String(decoding: prefix(StateLimits.textBytes), as: UTF8.self)
            + (count > StateLimits.textBytes ? "…" : "")
    }

    /// The last field of this number that has bytes; empty if the message has no such field.
    func bytes(ofField wanted: UInt64) throws(StateError) -> UnsafeRawBufferPointer {
        var reader = ProtobufReader(self)
        var found = Self.nothing
        while let field = try reader.field() {
            if case (wanted, .bytes(let bytes)) = field { found = bytes }
        }
        return found
    }

    /// The last field of this number that is an integer; 0 if the message has no such field.
    func number(ofField wanted: UInt64) throws(StateError) -> Int64 {
        var reader = ProtobufReader(self)
        var found = UInt64(0)
        while let field = try reader.field() {
            if case (wanted, .number(let number)) = field { found = number }
        }
        return Int64(truncatingIfNeeded: found)
    }
}

/// What the state in one answer may still unfold to.
struct StateLimits {
    /// Bytes of one name, and of what is kept of one comment.
    static let textBytes: Int = 1_024
    /// Keys in one state.
    static let parts: Int = 256
    /// Instances, partitions, silences and their matchers, or Serf's members.
    static let records: Int = 200_000
    /// Bytes of Serf's state, whose decoder needs up to 24 bytes of memory for each.
    static let serfBytes: Int = 4 << 20

    /// Decompressed bytes of all values.
    private var bytes: Int = 20 << 20
    private var records: Int = StateLimits.records
    private var tokens: Int = 4 << 20

    mutating func unfold(_ value: UnsafeRawBufferPointer) throws(StateError) -> [UInt8] {
        do {
            let unfolded = try Snappy.decode(value, limit: bytes)
            bytes -= unfolded.count
            return unfolded
        } catch {
            // A value that breaks late has cost as much as a whole one.
            bytes = max(0, bytes - 22 * value.count)
            if case .tooLarge = error { throw .tooMany("bytes") }
            throw .malformed
        }
    }

    mutating func countRecord() throws(StateError) {
        guard records > 0 else { throw .tooMany("records") }
        records -= 1
    }

    mutating func countTokens(_ count: Int) throws(StateError) {
        guard count <= tokens else { throw .tooMany("tokens") }
        tokens -= count
    }
}

/// Why a program's state, or one key of it, could not be read.
package enum StateError: Error, Hashable, Sendable, CustomStringConvertible {
    case malformed
    /// A limit of `StateLimits` was reached; the text names its unit.
    case tooMany(String)

    package var description: String {
        switch self {
        case .malformed: "it is malformed"
        case .tooMany(let unit): "it has too many \(unit)"
        }
    }
}

/// Converts seconds of another program to milliseconds, within the years 1970 to 9999.
func boundedMilliseconds(seconds: Int64) -> Int64 { min(max(0, seconds), 253_402_300_799) * 1_000 }
