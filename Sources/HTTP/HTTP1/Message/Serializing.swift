// SPDX-License-Identifier: Apache-2.0

import TextForms

extension HeaderFields {
    /// Bytes of the names and values of the fields that have none of the roles.
    func contentBytes(except unwanted: FieldRoles) -> Int {
        entries.reduce(0) { $1.roles.meets(unwanted) ? $0 : $0 &+ $1.nameLength &+ $1.value.count }
    }

    /// At least the bytes of the fields as lines.
    var lineBytes: Int { storage.count + 4 * count }
}

/// The parts of a head, which is put together in one buffer and then appended to the output.
extension ShortText {
    @inline(__always)
    mutating func put(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) {
        bytes.extracting(range).withUnsafeBufferPointer { put(bytes: $0) }
    }

    mutating func put(value text: String) {
        var text: String = text
        text.withUTF8 { put(value: $0.span) }
    }

    /// Replaces control characters other than the tab by spaces: a line end in a value would begin
    /// another field, and let a stranger inject it.
    mutating func put(value: borrowing Span<UInt8>) {
        guard !value.isFieldValue(value.indices) else { return put(value, value.indices) }
        for index in value.indices {
            put(byte: value.isFieldValue(index..<index + 1) ? value[index] : ASCII.space)
        }
    }

    /// Puts each field after a line end, except those with one of the roles or an invalid name.
    ///
    /// Fields that have come as consecutive lines take one copy.
    mutating func put(_ fields: borrowing HeaderFields, except dropped: FieldRoles) {
        let bytes: Span<UInt8> = fields.storage.span
        let entries: Span<HeaderFields.Entry> = fields.entries.span
        var lines: (start: Int, end: Int) = (0, 0)
        for index in entries.indices {
            let entry: HeaderFields.Entry = entries[index]
            guard !entry.roles.meets(dropped | .invalid) else { continue }
            let start: Int = entry.name.lowerBound &- 2
            if entry.isLine, start == lines.end {
                lines.end = entry.value.upperBound
                continue
            }
            if lines.end > 0 { put(bytes, lines.start..<lines.end) }
            lines = entry.isLine ? (start, entry.value.upperBound) : (0, 0)
            guard !entry.isLine else { continue }
            put("\r\n")
            put(bytes, entry.name)
            put(": ")
            put(value: bytes.extracting(entry.value))
        }
        if lines.end > 0 { put(bytes, lines.start..<lines.end) }
    }
}

/// The framing that requests and responses have in common.
extension [UInt8] {
    mutating func append(_ text: StaticString) {
        append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        )
    }

    mutating func append(contentLength count: Int) {
        ShortText.append(to: &self, capacity: 18 + ShortText.digitLimit) { text in
            text.put("\r\nContent-Length: ")
            text.put(digitsOf: UInt64(clamping: count))
        }
    }

    /// Appends the line before a chunk; a line end follows the chunk's content (RFC 9112 §7.1).
    mutating func append(chunkSize size: Int) {
        var shift = 0
        while size >> shift >= 16 { shift += 4 }
        while shift >= 0 {
            let digit = UInt8(size >> shift & 15)
            append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
            shift -= 4
        }
        append("\r\n")
    }

    mutating func append(lastChunk trailers: HeaderFields) {
        ShortText.append(to: &self, capacity: 5 + trailers.lineBytes) { text in
            text.put("0")
            // Trailers must not change how the message is read (RFC 9110 §6.5.1).
            text.put(trailers, except: .framing | .host | .trailerList)
            text.put("\r\n\r\n")
        }
    }
}

/// What HTTP/2 sends, which frames fields by itself.
extension HeaderFields {
    /// The bytes of one field.
    package typealias Bytes = (name: UnsafeBufferPointer<UInt8>, value: UnsafeBufferPointer<UInt8>)

    /// Calls `body` with the fields that HTTP/2 allows, without white space around their values.
    package func withBytes<Result>(_ body: ([Bytes]) -> Result) -> Result {
        storage.withUnsafeBufferPointer { bytes in
            var fields: [Bytes] = []
            fields.reserveCapacity(entries.count)
            for entry in entries where entry.isClean && !entry.roles.meets(.invalid | .ofConnection)
            {
                let value: Range<Int> = bytes.span.trimmed(entry.value)
                fields.append((.init(rebasing: bytes[entry.name]), .init(rebasing: bytes[value])))
            }
            return body(fields)
        }
    }
}

extension ServerResponse {
    /// The fields with those that the connection adds; `length` is `nil` if it is not known.
    package func allFields(length: Int?) -> HeaderFields {
        var all: HeaderFields = fields
        all.reserve(128)
        all.remove(.contentLength)
        if !isProxied || !all.contains(.date) { all.set(.date, date.text) }
        if let requestID { all.set(.requestID, requestID) }
        if let length, status.allowsContent { all.append(.contentLength, String(length)) }
        return all
    }
}
