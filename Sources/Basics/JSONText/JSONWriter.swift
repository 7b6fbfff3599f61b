// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Writes a compact JSON text in the order of the calls, and adds the commas.
///
/// The API server writes its responses with it, and pingctl its requests.
package struct JSONWriter {
    package private(set) var bytes: [UInt8] = []
    private var commaDue = false

    package init(capacity: Int = 256) { bytes.reserveCapacity(capacity) }

    package mutating func openObject() { open(UInt8(ascii: "{")) }

    package mutating func closeObject() { close(UInt8(ascii: "}")) }

    package mutating func openArray() { open(UInt8(ascii: "[")) }

    package mutating func closeArray() { close(UInt8(ascii: "]")) }

    /// Writes a key that needs no escapes; write its value next.
    package mutating func key(_ key: StaticString) {
        member(key, capacity: 0) { _ in }
        commaDue = false
    }

    /// Writes a key and a short value together, because each append calls the runtime.
    @inline(__always)
    private mutating func member(
        _ key: StaticString,
        capacity: Int,
        _ value: (inout ShortText) -> Void
    ) {
        ShortText.append(to: &bytes, capacity: key.utf8CodeUnitCount + 4 + capacity) {
            [commaDue] text in
            if commaDue { text.put(",") }
            text.put("\"")
            text.put(key)
            text.put("\":")
            value(&text)
        }
        commaDue = true
    }

    /// Writes any key; write its value next.
    @_disfavoredOverload  // Literals use the method above.
    package mutating func key(_ key: String) {
        string(key)
        bytes.append(UInt8(ascii: ":"))
        commaDue = false
    }

    package mutating func string(_ value: String) {
        separate()
        JSONEscaping.required.append(value, to: &bytes)
        commaDue = true
    }

    package mutating func unsigned(_ value: UInt64) {
        separate()
        appendDigits(value)
        commaDue = true
    }

    package mutating func integer(_ value: Int) {
        separate()
        if value < 0 { bytes.append(UInt8(ascii: "-")) }
        appendDigits(UInt64(value.magnitude))
        commaDue = true
    }

    /// Writes thousandths as a decimal fraction: 410 becomes `0.41`.
    package mutating func thousandths(_ value: UInt64) {
        separate()
        appendDigits(value / 1000)
        var rest = value % 1000
        if rest > 0 {
            bytes.append(UInt8(ascii: "."))
            var divisor: UInt64 = 100
            while rest > 0 {
                bytes.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest / divisor))
                rest %= divisor
                divisor /= 10
            }
        }
        commaDue = true
    }

    /// Writes a number rounded to thousandths; a negative or infinite one becomes 0.
    package mutating func decimal(_ value: Double) {
        thousandths(UInt64(exactly: (value * 1_000).rounded()) ?? 0)
    }

    package mutating func bool(_ value: Bool) { word(value ? "true" : "false") }

    package mutating func null() { word("null") }

    private mutating func word(_ word: StaticString) {
        separate()
        word.withUTF8Buffer { bytes.append(contentsOf: $0) }
        commaDue = true
    }

    /// Writes a value that is JSON already.
    package mutating func raw(_ value: ArraySlice<UInt8>) {
        separate()
        bytes.append(contentsOf: value)
        commaDue = true
    }

    /// Ends the text with a line feed, for terminals.
    package mutating func endLine() { bytes.append(0x0A) }

    private mutating func separate() {
        if commaDue { bytes.append(UInt8(ascii: ",")) }
    }

    private mutating func open(_ bracket: UInt8) {
        separate()
        bytes.append(bracket)
        commaDue = false
    }

    private mutating func close(_ bracket: UInt8) {
        bytes.append(bracket)
        commaDue = true
    }

    private mutating func appendDigits(_ value: UInt64) {
        guard value >= 10 else { return bytes.append(UInt8(ascii: "0") + UInt8(value)) }
        ShortText.append(to: &bytes, capacity: ShortText.digitLimit) { $0.put(digitsOf: value) }
    }
}

/// Members of an object: a key that needs no escape, and its value. `nil` leaves the member out.
extension JSONWriter {
    package mutating func member(_ name: StaticString, _ value: String?) {
        guard let value else { return }
        value.withBytes { utf8 in
            guard utf8.count <= 512, JSONEscaping.required.isPlain(utf8) else {
                key(name)
                return string(value)
            }
            member(name, capacity: utf8.count + 2) { text in
                text.put("\"")
                text.put(utf8)
                text.put("\"")
            }
        }
    }

    /// Writes bytes as a string, or nothing if they are not UTF-8.
    package mutating func member(_ name: StaticString, ifUTF8 text: ArraySlice<UInt8>) {
        guard text.withUnsafeBufferPointer(JSONReader.isUTF8) else { return }
        key(name)
        text.withUnsafeBufferPointer { JSONEscaping.required.append(utf8: $0, to: &bytes) }
        commaDue = true
    }

    package mutating func member(_ name: StaticString, inBase64 data: ArraySlice<UInt8>) {
        let count = Base64.length(of: data.count)
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: count) { text in
            data.withUnsafeBytes { Base64.encode($0, into: UnsafeMutableRawBufferPointer(text)) }
            member(name, plain: UnsafeBufferPointer(rebasing: text[..<count]))
        }
    }

    /// Writes a string that needs no escapes.
    private mutating func member(_ name: StaticString, plain text: UnsafeBufferPointer<UInt8>) {
        key(name)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: text)
        bytes.append(UInt8(ascii: "\""))
        commaDue = true
    }

    package mutating func member(_ name: StaticString, _ values: [String]?) {
        guard let values else { return }
        key(name)
        openArray()
        for value in values { string(value) }
        closeArray()
    }

    package mutating func member(_ name: StaticString, _ value: Bool?) {
        if let value { member(name, capacity: 5) { $0.put(value ? "true" : "false") } }
    }

    package mutating func member(_ name: StaticString, _ value: Int?) {
        guard let value else { return }
        member(name, capacity: 1 + ShortText.digitLimit) { text in
            if value < 0 { text.put("-") }
            text.put(digitsOf: UInt64(value.magnitude))
        }
    }

    package mutating func member(_ name: StaticString, _ value: UInt64?) {
        if let value { member(name, capacity: ShortText.digitLimit) { $0.put(digitsOf: value) } }
    }

    package mutating func member(_ name: StaticString, _ value: Double?) {
        guard let value else { return }
        key(name)
        decimal(value)
    }
}

/// The characters that are escaped in strings.
package enum JSONEscaping: Sendable {
    /// Those of RFC 8259 §7, and DEL, which could control a terminal.
    case required
    /// Those of Go's encoding/json: also `<`, `>`, `&`, U+2028 and U+2029, but not DEL.
    case asGo

    /// Appends `text` in quotation marks.
    package func append(_ text: String, to bytes: inout [UInt8]) {
        var text: String = text
        text.withUTF8 { append(utf8: $0, to: &bytes) }
    }

    /// Appends valid UTF-8 in quotation marks; the runs between escapes are copied whole.
    func append(utf8 text: UnsafeBufferPointer<UInt8>, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        var start: Int = 0
        var index: Int = 0
        while index < text.count {
            if self == .required, index &+ 8 <= text.count,
                Self.isPlain(text.span.load(UInt64.self, at: index))
            {
                index &+= 8
                continue
            }
            guard !isPlain(text[index]) else {
                index &+= 1
                continue
            }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[start..<index]))
            if text[index] < 0x80 {
                append(Unicode.Scalar(text[index]), to: &bytes)
                index += 1
            } else {
                // Only 0xE2 comes here, which begins a character of three bytes.
                let character = String(decoding: text[index..<index + 3], as: UTF8.self)
                for scalar in character.unicodeScalars { append(scalar, to: &bytes) }
                index += 3
            }
            start = index
        }
        bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[start...]))
        bytes.append(UInt8(ascii: "\""))
    }

    /// Calls `body` with the bytes of `text` in a JSON string, without the quotation marks.
    package func withContent(
        of text: borrowing Span<UInt8>,
        _ body: (borrowing Span<UInt8>) -> Void
    ) {
        guard !isPlain(text) else { return body(text) }
        var quoted: [UInt8] = []
        text.withUnsafeBufferPointer { append(utf8: $0, to: &quoted) }
        body(quoted.span.extracting(1..<quoted.count - 1))
    }

    @inline(__always)
    fileprivate func isPlain(_ text: borrowing Span<UInt8>) -> Bool {
        var index: Int = 0
        if self == .required {
            index = text.scanWords(from: 0, to: text.count) { !Self.isPlain($0) }
        }
        while index < text.count, isPlain(text[index]) { index += 1 }
        return index == text.count
    }

    /// Whether eight bytes need no `required` escape.
    @inline(__always)
    private static func isPlain(_ word: UInt64) -> Bool {
        word.marks(below: 0x20) | word.marks(of: 0x7F) | word.marks(of: UInt8(ascii: "\""))
            | word.marks(of: UInt8(ascii: "\\")) == 0
    }

    /// Whether a byte of UTF-8 is never part of an escaped character.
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

    private func append(_ scalar: Unicode.Scalar, to bytes: inout [UInt8]) {
        let letter: Unicode.Scalar
        switch scalar {
        case "\"", "\\": letter = scalar
        case "\u{8}": letter = "b"
        case "\u{C}": letter = "f"
        case "\n": letter = "n"
        case "\r": letter = "r"
        case "\t": letter = "t"
        default:
            guard isNumbered(scalar) else { return bytes.append(contentsOf: scalar.utf8) }
            return appendNumber(of: scalar, to: &bytes)
        }
        bytes.append(UInt8(ascii: "\\"))
        bytes.append(UInt8(ascii: letter))
    }

    /// Whether a character without a short escape is escaped by its number.
    private func isNumbered(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "\0"..<" ": true
        case "\u{7F}": self == .required
        case "<", ">", "&", "\u{2028}", "\u{2029}": self == .asGo
        default: false
        }
    }

    /// Appends `\uXXXX`, in lower case.
    private func appendNumber(of scalar: Unicode.Scalar, to bytes: inout [UInt8]) {
        bytes += [UInt8(ascii: "\\"), UInt8(ascii: "u")]
        for shift in [12, 8, 4, 0] as [UInt32] {
            let digit = UInt8(truncatingIfNeeded: scalar.value >> shift & 0xF)
            bytes.append(digit < 10 ? 0x30 + digit : 0x57 + digit)
        }
    }
}
