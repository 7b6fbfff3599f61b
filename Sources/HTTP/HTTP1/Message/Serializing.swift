// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The room that fields take when they are written.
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

extension [UInt8] {
    package init(_ bytes: borrowing Span<UInt8>) {
        self = bytes.withUnsafeBufferPointer { Array($0) }
    }

    package mutating func append(contentsOf bytes: borrowing Span<UInt8>) {
        bytes.withUnsafeBufferPointer { append(contentsOf: $0) }
    }
}

/// The framing that requests and responses have in common.
extension [UInt8] {
    mutating func append(_ text: StaticString) {
        append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        )
    }

    /// Appends a field as its line has it, after a line end, so that it is written with one copy.
    @inline(__always)
    mutating func append(line name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>)
    {
        ShortText.append(to: &self, capacity: name.count + value.count + 4) { text in
            text.put("\r\n")
            text.put(bytes: name)
            text.put(": ")
            text.put(bytes: value)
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
    package typealias Bytes = UnsafeBufferPointer<UInt8>

    /// Takes each field, and then `nil`, until which the bytes of all stay.
    package typealias Visitor = ((name: Bytes, value: Bytes)?) -> Void

    /// Visits the fields that HTTP/2 allows, without white space around their values.
    package func forEachField(except dropped: FieldRoles = .none, _ visit: Visitor) {
        storage.withUnsafeBufferPointer { bytes in
            for entry in entries
            where entry.isClean && !entry.roles.meets(dropped | .invalid | .ofConnection) {
                let value: Range<Int> = bytes.span.trimmed(entry.value)
                visit((Bytes(rebasing: bytes[entry.name]), Bytes(rebasing: bytes[value])))
            }
            visit(nil)
        }
    }
}

extension ServerResponse {
    /// The same with `Date`; the connection adds the length and the request's ID.
    package func forEachField(_ visit: HeaderFields.Visitor) {
        let own: Range<Int>? = ownDate
        (own == nil ? date.field : fields.storage).withUnsafeBufferPointer { bytes in
            let value: Range<Int> = own ?? HTTPDate.name.count..<bytes.count
            ("date" as StaticString).withUTF8Buffer { visit(($0, .init(rebasing: bytes[value]))) }
            fields.forEachField(except: dropped | .framing | .stamp, visit)
        }
    }
}
