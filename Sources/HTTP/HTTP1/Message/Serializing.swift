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
        fields.withParts { bytes, entries in
            var (start, end): (Int, Int) = (0, 0)
            for index in entries.indices where !entries[index].roles.meets(dropped | .invalid) {
                let isLine: Bool = entries[index].isLine
                if case let next = entries[index].name.lowerBound &- 2, !isLine || next != end {
                    if end > 0 { put(bytes.span, start..<end) }
                    start = isLine ? next : 0
                }
                end = isLine ? entries[index].value.upperBound : 0
                if !isLine { put(lineOf: entries, index, bytes.span) }
            }
            if end > 0 { put(bytes.span, start..<end) }
        }
    }

    @inline(never)
    private mutating func put(
        lineOf entries: UnsafeBufferPointer<HeaderFields.Entry>,
        _ index: Int,
        _ bytes: borrowing Span<UInt8>
    ) {
        let entry: HeaderFields.Entry = entries[index]
        put("\r\n")
        put(bytes, entry.name)
        put(": ")
        put(value: bytes.extracting(entry.value))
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
    package typealias Field = (name: Bytes, value: Bytes)

    /// Lends the fields that HTTP/2 allows, without white space around their values.
    package func withFields(_ body: (UnsafeBufferPointer<Field>) -> Void) {
        withFields(after: nil, except: .none, body)
    }

    fileprivate func withFields(
        after first: Field?,
        except dropped: FieldRoles,
        _ body: (UnsafeBufferPointer<Field>) -> Void
    ) {
        withParts { bytes, entries in
            withUnsafeTemporaryAllocation(of: Field.self, capacity: entries.count + 1) { fields in
                var count: Int = 0
                func add(_ field: Field) {
                    fields.initializeElement(at: count, to: field)
                    count &+= 1
                }
                if let first { add(first) }
                for entry in entries
                where entry.isClean && !entry.roles.meets(dropped | .invalid | .ofConnection) {
                    let value: Range<Int> = bytes.span.trimmed(entry.value)
                    add((Bytes(rebasing: bytes[entry.name]), Bytes(rebasing: bytes[value])))
                }
                body(UnsafeBufferPointer(rebasing: fields[..<count]))
            }
        }
    }
}

extension ServerResponse {
    /// The same with `Date`; the connection adds the length and the request's ID.
    package func withFields(_ body: (UnsafeBufferPointer<HeaderFields.Field>) -> Void) {
        head.fields.withDate(or: date) { value in
            let name: StaticString = "date"
            let date: HeaderFields.Field = (
                .init(start: name.utf8Start, count: name.utf8CodeUnitCount), value
            )
            head.fields.withFields(after: date, except: .framing | .stamp, body)
        }
    }
}
