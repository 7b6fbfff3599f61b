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
        JSONEscaping.required.append(utf8: text.span, to: &bytes)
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
