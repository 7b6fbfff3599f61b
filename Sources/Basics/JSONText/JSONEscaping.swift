// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The characters that are escaped in strings, for `JSONWriter` and for the ping/pong game.
package enum JSONEscaping: Sendable {
    /// Those of RFC 8259 §7, and DEL, which could control a terminal.
    case required
    /// Those of Go's encoding/json: also `<`, `>`, `&`, U+2028 and U+2029, but not DEL.
    case asGo

    /// The most bytes that `ShortText` takes from the stack.
    private static let pieceBytes: Int = 1_024
    /// The most bytes that one step of `fill` writes: seven plain ones, and `\uXXXX`.
    private static let stepBytes: Int = 13

    /// Appends `text` in quotation marks.
    package func append(_ text: String, to bytes: inout [UInt8]) {
        text.withBytes { append(utf8: $0, to: &bytes) }
    }

    /// Appends valid UTF-8 in quotation marks.
    ///
    /// A plain run is appended whole. From an escape on, a piece is written on the stack: JSON in a
    /// string has an escape every few bytes, and an append for each takes three times as long.
    func append(utf8 text: borrowing Span<UInt8>, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        var index: Int = 0
        while index < text.count {
            let end: Int = endOfPlain(text, from: index)
            bytes.append(contentsOf: text.extracting(index..<end))
            guard end < text.count else { break }
            ShortText.append(to: &bytes, capacity: Self.pieceBytes) { piece in
                index = fill(&piece, with: text, from: end)
            }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    /// Calls `body` with the bytes of `text` in a JSON string, without the quotation marks.
    package func withContent(
        of text: borrowing Span<UInt8>,
        _ body: (borrowing Span<UInt8>) -> Void
    ) {
        guard !isPlain(text) else { return body(text) }
        var quoted: [UInt8] = []
        append(utf8: text, to: &quoted)
        body(quoted.span.extracting(1..<quoted.count - 1))
    }

    @inline(__always)
    func isPlain(_ text: borrowing Span<UInt8>) -> Bool { endOfPlain(text, from: 0) == text.count }

    /// The index of the first byte from `start` on that may need an escape; else `text.count`.
    @inline(__always)
    private func endOfPlain(_ text: borrowing Span<UInt8>, from start: Int) -> Int {
        var index: Int = start
        if self == .required {
            index = text.scanWords(from: start, to: text.count) { Self.marks(in: $0) != 0 }
        }
        while index < text.count, isPlain(text[index]) { index += 1 }
        return index
    }

    /// Escapes until `text` ends or `piece` is full; returns the index of the next byte.
    @inline(__always)
    private func fill(
        _ piece: inout ShortText,
        with text: borrowing Span<UInt8>,
        from start: Int
    ) -> Int {
        var index: Int = start
        while index < text.count, piece.room >= Self.stepBytes {
            if self == .required, index &+ 8 <= text.count {
                let word: UInt64 = text.load(UInt64.self, at: index)
                let marks: UInt64 = Self.marks(in: word.littleEndian)
                guard marks != 0 else {
                    piece.put(record: word)
                    index &+= 8
                    continue
                }
                let end: Int = index &+ marks.trailingZeroBitCount >> 3
                piece.put(text.extracting(index..<end))
                index = end
            } else if isPlain(text[index]) {
                piece.put(byte: text[index])
                index &+= 1
                continue
            }
            index &+= Self.escape(text, at: index, into: &piece)
        }
        return index
    }

    /// Sets the highest bit of the first byte with a `required` escape, and perhaps of later ones.
    @inline(__always)
    private static func marks(in word: UInt64) -> UInt64 {
        word.marks(below: 0x20) | word.marks(of: 0x7F) | word.marks(of: UInt8(ascii: "\""))
            | word.marks(of: UInt8(ascii: "\\"))
    }

    /// Whether a byte of UTF-8 never begins an escaped character.
    @inline(__always)
    private func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
        case 0x00..<0x20, UInt8(ascii: "\""), UInt8(ascii: "\\"): false
        case 0x7F: self == .asGo
        // U+2028 and U+2029 begin with 0xE2.
        case UInt8(ascii: "<"), UInt8(ascii: ">"), UInt8(ascii: "&"), 0xE2: self == .required
        default: true
        }
    }

    /// Writes the character that begins with a byte that is not plain; returns its length.
    @inline(__always)
    private static func escape(
        _ text: borrowing Span<UInt8>,
        at index: Int,
        into piece: inout ShortText
    ) -> Int {
        switch text[index] {
        case UInt8(ascii: "\""): piece.put(#"\""#)
        case UInt8(ascii: "\\"): piece.put(#"\\"#)
        case 0x08: piece.put(#"\b"#)
        case 0x0C: piece.put(#"\f"#)
        case UInt8(ascii: "\n"): piece.put(#"\n"#)
        case UInt8(ascii: "\r"): piece.put(#"\r"#)
        case UInt8(ascii: "\t"): piece.put(#"\t"#)
        case 0xE2:
            switch (text[index + 1], text[index + 2]) {
            case (0x80, 0xA8): piece.put(#"\u2028"#)
            case (0x80, 0xA9): piece.put(#"\u2029"#)
            default: piece.put(text.extracting(index..<index + 3))
            }
            return 3
        case let byte:
            piece.put(#"\u00"#)
            piece.put(byte: hexadecimalDigit(byte >> 4))
            piece.put(byte: hexadecimalDigit(byte & 0xF))
        }
        return 1
    }

    private static func hexadecimalDigit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
    }
}
