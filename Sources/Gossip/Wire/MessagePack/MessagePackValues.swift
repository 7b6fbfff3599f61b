// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Values that memberlist's own messages do not have, and Serf's do
/// (docs/internals/serf-protocol.md §3).
extension MessagePackReader {
    /// The offset of the next value.
    package var offset: Int { cursor.offset }

    /// Reads the head of a map or a list, or nil; its values follow.
    package mutating func container() throws(DecodeError) -> MessagePackContainer {
        let start = cursor.offset
        return switch try cursor.token() {
        case .null: .null
        case .array(let count): .array(count)
        case .map(let count): .map(count)
        default: throw cursor.unexpectedFormat(at: start)
        }
    }

    /// Reads a float of either size, or an integer.
    package mutating func float() throws(DecodeError) -> Double {
        let start = cursor.offset
        var ahead = cursor
        switch try ahead.byte() {
        case 0xCA:
            let bits = try ahead.bigEndian(UInt32.self)
            cursor = ahead
            return Double(Float(bitPattern: bits))
        case 0xCB:
            let bits = try ahead.bigEndian(UInt64.self)
            cursor = ahead
            return Double(bitPattern: bits)
        default: break
        }
        return switch try cursor.token() {
        case .null: 0
        case .unsigned(let value): Double(value)
        case .signed(let value): Double(value)
        default: throw cursor.unexpectedFormat(at: start)
        }
    }
}

/// The kind of a msgpack value that holds others, and how many.
package enum MessagePackContainer: Equatable, Sendable {
    case null
    /// The number of values.
    case array(Int)
    /// The number of pairs of a key and a value.
    case map(Int)
}

extension MessagePackWriter {
    /// Writes the head of a map of any size.
    package mutating func map(pairs: Int) {
        writeHead(pairs, short: 0x80, long: 0xDE)
    }

    /// Writes the head of a list of any size.
    package mutating func array(_ count: Int) {
        writeHead(count, short: 0x90, long: 0xDC)
    }

    private mutating func writeHead(_ count: Int, short: UInt8, long: UInt8) {
        switch count {
        case 0...15: raw([short | UInt8(count)])
        case 16...0xFFFF: bigEndian(long, UInt64(count), width: 2)
        default: bigEndian(long + 1, UInt64(count), width: 4)
        }
    }

    package mutating func null() { raw([0xC0]) }

    package mutating func string(_ value: String) {
        var value = value
        value.withUTF8 { text($0) }
    }

    /// Writes a byte string; an empty one as nil, which means the same (protocol §3).
    package mutating func byteString(_ value: [UInt8]) {
        guard !value.isEmpty else { return null() }
        writeHead(ofBytes: value.count)
        raw(value)
    }

    package mutating func bool(_ value: Bool) { raw([value ? 0xC3 : 0xC2]) }

    /// Writes a signed field as old senders do: only negative numbers have a format of their own.
    package mutating func signed(_ value: Int64) {
        if value >= 0 {
            unsigned(UInt64(value))
        } else {
            bigEndian(0xD3, UInt64(bitPattern: value), width: 8)
        }
    }

    package mutating func float(_ value: Double) { bigEndian(0xCB, value.bitPattern, width: 8) }
}
