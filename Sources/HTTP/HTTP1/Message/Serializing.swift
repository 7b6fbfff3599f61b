// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Fields that the connection writes itself, so that those of a handler or a client are ignored.
enum ReservedFields {
    /// Those that state where the message ends, or concern the connection.
    static let inRequest: FieldNames = [
        "connection", "keep-alive", "content-length", "transfer-encoding",
    ]
    static let inResponse: FieldNames = inRequest + ["date", "x-request-id"]
    /// Trailers must not change how the message is read (RFC 9110 §6.5.1).
    static let inTrailers: FieldNames = inRequest + ["host", "trailer"]
}

extension HeaderFields {
    /// Bytes of all names and values.
    var contentBytes: Int { entries.reduce(0) { $0 &+ $1.nameLength &+ $1.value.count } }

    /// Bytes of the fields as lines.
    var lineBytes: Int { contentBytes + 4 * count }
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

    /// Puts each field after a line end, except those with an invalid name.
    mutating func put(_ fields: borrowing HeaderFields, except reserved: FieldNames) {
        let bytes: Span<UInt8> = fields.storage.span
        let entries: Span<HeaderFields.Entry> = fields.entries.span
        for index in entries.indices {
            let entry: HeaderFields.Entry = entries[index]
            guard entry.kind != .invalid, !reserved.contains(entry, in: bytes) else {
                continue
            }
            let name: Range<Int> = entry.name
            let value: Range<Int> = entry.value
            put("\r\n")
            if entry.isClean, value.lowerBound == name.upperBound + 2,
                bytes[name.upperBound] == UInt8(ascii: ":"),
                bytes[name.upperBound + 1] == ASCII.space
            {
                put(bytes, name.lowerBound..<value.upperBound)
                continue
            }
            put(bytes, name)
            put(": ")
            if entry.isClean { put(bytes, value) } else { put(value: bytes.extracting(value)) }
        }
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
            text.put(trailers, except: ReservedFields.inTrailers)
            text.put("\r\n\r\n")
        }
    }
}

/// What HTTP/2 sends, which frames fields by itself.
extension HeaderFields {
    /// The bytes of one field.
    package typealias Bytes = (name: UnsafeBufferPointer<UInt8>, value: UnsafeBufferPointer<UInt8>)

    /// RFC 9113 §8.2.2 forbids these.
    private static let ofConnections: FieldNames = [
        "connection", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade",
    ]

    /// Calls `body` with the fields that HTTP/2 allows, without white space around their values.
    package func withBytes<Result>(_ body: ([Bytes]) -> Result) -> Result {
        storage.withUnsafeBufferPointer { bytes in
            var fields: [Bytes] = []
            fields.reserveCapacity(entries.count)
            for entry in entries
            where entry.kind != .invalid && entry.isClean
                && !Self.ofConnections.contains(entry, in: bytes.span)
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
