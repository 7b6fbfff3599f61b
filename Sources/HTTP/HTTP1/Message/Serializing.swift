// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The room that fields take when they are written.
extension HeaderFields {
    /// Bytes of the names and values.
    var contentBytes: Int { entries.reduce(0) { $0 &+ $1.nameLength &+ $1.value.count } }

    /// At least the bytes of the fields as lines.
    var lineBytes: Int { summary.byteCount &+ 4 &* count }
}

/// The parts of a head, which is put together in one buffer and then appended to the output.
extension ShortText {
    @inline(__always)
    mutating func put(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) {
        put(bytes.extracting(range))
    }

    mutating func put(value text: String) { text.withBytes { put(value: $0) } }

    /// Replaces control characters other than the tab by spaces: a line end in a value would begin
    /// another field, and let a stranger inject it.
    mutating func put(value: borrowing Span<UInt8>) {
        guard !value.isFieldValue(value.indices) else { return put(value) }
        for index in value.indices {
            put(byte: value.isFieldValue(index..<index + 1) ? value[index] : ASCII.space)
        }
    }

    /// Puts each field after a line end, except those with one of the roles or an invalid name.
    ///
    /// Fields that have come as consecutive lines take one copy.
    mutating func put(_ fields: borrowing HeaderFields, except dropped: FieldCategories) {
        var (start, end): (Int, Int) = (0, 0)
        fields.forEachEntry { entry, bytes in
            guard !entry.roles.meets(dropped | .invalid) else { return }
            if case let next = entry.name.lowerBound &- 2, !entry.isLine || next != end {
                if end > 0 { put(bytes, start..<end) }
                start = entry.isLine ? next : 0
            }
            end = entry.isLine ? entry.value.upperBound : 0
            if !entry.isLine { put(line: entry.name, entry.value, of: bytes) }
        }
        if end > 0 { put(fields.storage.span, start..<end) }
    }

    @inline(never)
    private mutating func put(
        line name: Range<Int>,
        _ value: Range<Int>,
        of bytes: borrowing Span<UInt8>
    ) {
        put("\r\n")
        put(bytes, name)
        put(": ")
        put(value: bytes.extracting(value))
    }
}

/// The framing that requests and responses have in common.
extension [UInt8] {
    mutating func append(_ text: StaticString) { text.withBytes { append(contentsOf: $0) } }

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
    package typealias FieldReader = (_ name: borrowing Span<UInt8>, borrowing Span<UInt8>) -> Void

    /// Lends the fields that HTTP/2 allows, without white space around their values.
    ///
    /// Their bytes stay where they are for as long as these fields exist.
    package func forEachFieldOfHTTP2(except dropped: FieldCategories = .none, _ read: FieldReader) {
        forEachEntry { entry, bytes in
            guard entry.isClean, !entry.roles.meets(dropped | .invalid | .ofConnection) else {
                return
            }
            read(bytes.extracting(entry.name), bytes.extracting(bytes.trimmed(entry.value)))
        }
    }
}

extension ServerResponse {
    /// Lends `Date`, and the other fields that HTTP/2 allows.
    ///
    /// The connection adds the length and the request's ID.
    package func forEachFieldOfHTTP2(_ read: HeaderFields.FieldReader) {
        fields.withDate(or: date) { value in
            ("date" as StaticString).withBytes { read($0, value) }
        }
        fields.forEachFieldOfHTTP2(except: .framing | .stamp, read)
    }
}
