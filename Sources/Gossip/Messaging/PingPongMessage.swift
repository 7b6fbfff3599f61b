// SPDX-License-Identifier: Apache-2.0

import JSONText
import TextForms

/// A message of the ping/pong game: `{"key":"ping","value":0}`.
package struct PingPongMessage: Equatable, Sendable {
    /// A longer payload does not belong to the game.
    package static let maximumPayloadBytes = 65_536
    /// More than the bytes of a payload, or of a line of the transcript, without the key.
    private static let bytesBesideKey: Int = 32 + ShortText.digitLimit

    package var key: String
    package var value: UInt64

    package init(key: String, value: UInt64) {
        self.key = key
        self.value = value
    }

    /// Whether it is a ping or a pong; any other key gets no answer.
    package var isPing: Bool { key.utf8.count == 4 && (key == "ping" || key == "pong") }

    /// Decodes a payload as Go's encoding/json would, into a struct with the fields Key and Value.
    ///
    /// The case of the names does not matter. The last of a repeated name counts, and `null`
    /// changes nothing. Unlike in Go, an object with any other name is an application's, and no
    /// message of the game; so is one that lacks a field, except a ping or pong without a value.
    package init?(payload: [UInt8]) { self.init(payload, at: payload.indices) }

    /// Copies only what may be a message of the game.
    package init?(content: ArraySlice<UInt8>) {
        guard Self.beginsLikeObject(content.span), Self.mayHaveName(content.span) else {
            return nil
        }
        self.init(payload: Array(content))
    }

    private init?(_ bytes: [UInt8], at range: Range<Int>) {
        let payload: Span<UInt8> = bytes.span.extracting(range)
        guard Self.beginsLikeObject(payload) else { return nil }
        guard
            let message = Self.readAsEncoded(payload)
                ?? (Self.mayHaveName(payload) ? try? Self.read(bytes, at: range) : nil)
        else { return nil }
        self = message
    }

    /// Decodes each payload; the result is empty if no payload belongs to the game.
    package static func all(in payloads: Payloads) -> [PingPongMessage?] {
        var all: [PingPongMessage?] = []
        for index in payloads.indices {
            let message = PingPongMessage(payloads.bytes, at: payloads.range(at: index))
            guard message != nil || !all.isEmpty else { continue }
            if all.isEmpty {
                all.reserveCapacity(payloads.count)
                all += repeatElement(nil, count: index)
            }
            all.append(consume message)
        }
        return all
    }

    /// Whether the payload is small enough, and begins like an object; that needs no parsing.
    package static func mayBe(_ payload: [UInt8]) -> Bool { beginsLikeObject(payload.span) }

    private static func beginsLikeObject(_ payload: borrowing Span<UInt8>) -> Bool {
        guard payload.count <= maximumPayloadBytes,
            let first = payload.indices.first(where: { payload[$0] > 0x20 })
        else { return false }
        return payload[first] == UInt8(ascii: "{")
    }

    /// Whether the first name has an escape, or ends like `key` or `value`.
    ///
    /// An object with any other name is an application's, so most JSON is not parsed.
    private static func mayHaveName(_ payload: borrowing Span<UInt8>) -> Bool {
        let opening: Int = payload.firstQuoteOrBackslash(from: 1)
        let index: Int = payload.firstQuoteOrBackslash(from: opening + 1)
        guard index < payload.count else { return false }
        let end: UInt16 = payload.load(UInt16.self, at: index - 2).bigEndian | 0x2020
        // "ey" and "ue"
        return end == 0x6579 || end == 0x7565 || payload[index] == UInt8(ascii: "\\")
    }

    /// Reads exactly what `encoded` writes for a plain key, in a fifth of the time of a parser.
    private static func readAsEncoded(_ payload: borrowing Span<UInt8>) -> Self? {
        guard payload.has(#"{"key":""#, at: 0) else { return nil }
        let keyEnd: Int = payload.firstQuoteOrBackslash(from: 8)
        let digits: Range<Int> = min(keyEnd + 10, payload.count - 1)..<payload.count - 1
        guard (1...19).contains(digits.count), payload.has(#"","value"#, at: keyEnd),
            payload.has(#"alue":"#, at: keyEnd + 4),
            payload[digits.upperBound] == UInt8(ascii: "}"),
            digits.count == 1 || payload[digits.lowerBound] != UInt8(ascii: "0"),
            (8..<keyEnd).allSatisfy({ payload[$0] &- 0x20 < 0x60 })
        else { return nil }
        var value: UInt64 = 0
        for index in digits {
            guard case let digit = payload[index] &- 0x30, digit < 10 else { return nil }
            value = value &* 10 &+ UInt64(digit)
        }
        return PingPongMessage(key: payload.string(8..<keyEnd), value: value)
    }

    private static func read(_ bytes: [UInt8], at range: Range<Int>) throws(JSONError) -> Self? {
        var reader = JSONReader(bytes, dialect: .lenient, maximumDepth: 1)
        reader.restart(in: range)
        guard try reader.kind() == .object else { return nil }
        var message = PingPongMessage(key: "", value: 0)
        var (hasKey, hasValue): (Bool, Bool) = (false, false)
        try reader.enterObject()
        while let name = try reader.nextCheckedKey() {
            let kind: JSONKind = try reader.kind()
            switch name.lowercased {
            // encoding/json also folds the Kelvin sign to `k`.
            case "key", "\u{212A}ey":
                guard kind == .string || kind == .null else { return nil }
                hasKey = hasKey || kind == .string
                if kind == .null { try reader.null() } else { message.key = try reader.string() }
            case "value" where kind == .null: try reader.null()
            case "value":
                guard let number = reader.plainUnsigned() else { return nil }
                (message.value, hasValue) = (number, true)
            default: return nil
            }
        }
        try reader.finish()
        return hasKey && hasValue || message.isPing ? message : nil
    }

    /// Encodes the message in the same bytes as Go's encoding/json (1.22 and newer).
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        key.withBytes { Self.encode(key: $0, value: value, to: &bytes) }
        return bytes
    }

    /// Appends the same for a key in valid UTF-8.
    package static func encode(key: borrowing Span<UInt8>, value: UInt64, to bytes: inout [UInt8]) {
        JSONEscaping.asGo.withContent(of: key) { key in
            ShortText.append(to: &bytes, capacity: key.count + Self.bytesBesideKey) { text in
                text.put("{\"key\":\"")
                text.put(key)
                text.put("\",\"value\":")
                text.put(digitsOf: value)
                text.put("}")
            }
        }
    }
}

extension Span<UInt8> {
    /// `text` must have four to eight bytes.
    @inline(__always)
    fileprivate func has(_ text: StaticString, at index: Int) -> Bool {
        text.withBytes { text in
            // Two words of four bytes, which may overlap.
            let last: Int = text.count - 4
            return index + text.count <= count
                && load(UInt32.self, at: index) == text.load(UInt32.self, at: 0)
                && load(UInt32.self, at: index + last) == text.load(UInt32.self, at: last)
        }
    }
}

extension PingPongMessage: CustomStringConvertible {
    /// The form in the transcript: `key=ping value=0`.
    ///
    /// Control characters are escaped, so that a peer cannot control a terminal.
    package var description: String { "key=\(PrintableText.escaping(key)) value=\(value)" }

    /// Appends the transcript's line for this message, which has been received.
    package func appendReceivedLine(to lines: inout [UInt8]) {
        PrintableText.escaping(key).withBytes { key in
            ShortText.append(to: &lines, capacity: key.count + Self.bytesBesideKey) { line in
                line.put("received msg: key=")
                line.put(key)
                line.put(" value=")
                line.put(digitsOf: value)
                line.put("\n")
            }
        }
    }
}
