// SPDX-License-Identifier: Apache-2.0

/// A response for `ServerConnection` to send.
package struct ServerResponse: Equatable, Sendable {
    package var status: HTTPStatus
    /// The connection itself writes `Date`, `Connection`, `Content-Length`, `Transfer-Encoding` and
    /// `X-Request-Id`, and ignores them here, except that `Connection: close` closes the
    /// connection.
    package var fields: HeaderFields
    package var body: [UInt8]
    /// Sent as `X-Request-Id`.
    package var requestID: String?
    package var date: HTTPDate
    /// Whether an upstream made the response: then its own `Date`, if any, is sent.
    package var isRelayed = false

    package init(
        _ status: HTTPStatus,
        fields: HeaderFields = HeaderFields(),
        body: [UInt8] = [],
        requestID: String? = nil,
        date: HTTPDate
    ) {
        self.status = status
        self.fields = fields
        self.body = body
        self.requestID = requestID
        self.date = date
    }
}

/// A response that is sent many times: everything but its date and request ID is serialized once.
package final class PreparedResponse: Sendable {
    package let status: HTTPStatus
    package let fields: HeaderFields
    package let body: [UInt8]
    /// The status line and the fields, without the last line end.
    let head: [UInt8]
    /// The bytes behind date and request ID on a connection that stays open, with the body unless
    /// that is large.
    let rest: [UInt8]
    let hasLargeBody: Bool
    let asksToClose: Bool

    package init(_ status: HTTPStatus, fields: HeaderFields, body: [UInt8]) {
        self.status = status
        self.fields = fields
        self.body = body
        var head: [UInt8] = []
        ResponseSerializer.appendHead(status, fields, to: &head)
        self.head = head
        let serializer = ResponseSerializer(closes: false, saysKeepAlive: false, isHead: false)
        var rest: [UInt8] = []
        hasLargeBody = serializer.appendRest(status, body, to: &rest) != nil
        self.rest = rest
        asksToClose = fields.asksToClose
    }
}

/// Serializes one response (RFC 9112 §4) with the fields that depend on the request and the
/// connection.
struct ResponseSerializer {
    /// How the client finds the end of content that is sent later (RFC 9112 §6.3).
    enum ContentEnd: Equatable, Sendable {
        /// By its length in bytes.
        case known(Int)
        case chunks
        /// By the close of the connection.
        case close
    }

    /// Whether to write `Connection: close`.
    let closes: Bool
    /// Whether to write `Connection: keep-alive`, which HTTP/1.0 clients need, unless it closes.
    let saysKeepAlive: Bool
    /// Whether to leave out the body.
    let isHead: Bool
    /// See `SharedLimits.keepAlive`; left out if the connection closes.
    var keepAlive: [UInt8] = []
    /// `nil` if the body is the whole content.
    var framing: ContentEnd?

    static let continueLine = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

    /// From this size on, it is cheaper to write a body from where it lies than to copy it.
    static let largeBodyBytes = 8 * 1024

    /// - Returns: the body, if it is large and must be written after `output`.
    func append(_ response: ServerResponse, to output: inout [UInt8]) -> [UInt8]? {
        let isLarge = response.body.count >= Self.largeBodyBytes
        if output.isEmpty {
            let fieldBytes = response.fields.storage.count
            output.reserveCapacity(256 + fieldBytes + (isLarge ? 0 : response.body.count))
        }
        Self.appendHead(response.status, response.fields, to: &output)
        if response.isRelayed, let date = response.fields.first("date") {
            output.append("\r\nDate: ")
            date.withUnsafeBufferPointer { output.append(value: $0) }
        } else {
            output.append(contentsOf: response.date.field)
        }
        if let id = response.requestID {
            output.append("\r\nX-Request-Id: ")
            output.append(value: id)
        }
        if !closes { output.append(contentsOf: keepAlive) }
        return appendRest(response.status, response.body, to: &output)
    }

    /// `requestID` must be visible ASCII.
    ///
    /// - Returns: the body, if it is large and must be written after `output`.
    func append(
        _ response: PreparedResponse,
        requestID: String,
        date: HTTPDate,
        to output: inout [UInt8]
    ) -> [UInt8]? {
        if output.isEmpty {
            output.reserveCapacity(256 + response.head.count + response.rest.count)
        }
        response.head.withUnsafeBufferPointer { output.append(contentsOf: $0) }
        date.field.withUnsafeBufferPointer { output.append(contentsOf: $0) }
        output.append("\r\nX-Request-Id: ")
        var requestID = requestID
        requestID.withUTF8 { output.append(contentsOf: $0) }
        if !closes { output.append(contentsOf: keepAlive) }
        guard !closes, !saysKeepAlive, !isHead else {
            return appendRest(response.status, response.body, to: &output)
        }
        response.rest.withUnsafeBufferPointer { output.append(contentsOf: $0) }
        return response.hasLargeBody ? response.body : nil
    }

    /// Appends the status line and the fields, without the last line end.
    static func appendHead(_ status: HTTPStatus, _ fields: HeaderFields, to output: inout [UInt8]) {
        output.append("HTTP/1.1 ")
        output.append(decimal: Int(status.code))
        output.append(ASCII.space)
        output.append(value: status.reason)
        output.append(fields, except: ReservedFields.inResponse)
    }

    /// Appends the framing fields and the body.
    ///
    /// - Returns: the body, if it is large and must be written after `output`.
    func appendRest(_ status: HTTPStatus, _ body: [UInt8], to output: inout [UInt8]) -> [UInt8]? {
        if status.allowsContent {
            switch framing {
            case nil: output.append(contentLength: body.count)
            case .known(let count): output.append(contentLength: count)
            case .chunks: output.append("\r\nTransfer-Encoding: chunked")
            case .close: break
            }
        }
        if closes {
            output.append("\r\nConnection: close")
        } else if saysKeepAlive {
            output.append("\r\nConnection: keep-alive")
        }
        output.append("\r\n\r\n")
        guard status.allowsContent, !isHead else { return nil }
        if body.count >= Self.largeBodyBytes { return body }
        output.append(contentsOf: body)
        return nil
    }
}

/// Fields that the connection writes itself, so that those of a handler or a client are ignored.
enum ReservedFields {
    /// Whether a field states where the message ends, or concerns the connection.
    static func inRequest(_ name: UnsafeBufferPointer<UInt8>) -> Bool {
        switch name.count {
        case 10: name.equals("connection") || name.equals("keep-alive")
        case 14: name.equals("content-length")
        case 17: name.equals("transfer-encoding")
        default: false
        }
    }

    static func inResponse(_ name: UnsafeBufferPointer<UInt8>) -> Bool {
        switch name.count {
        case 4: name.equals("date")
        case 12: name.equals("x-request-id")
        default: inRequest(name)
        }
    }

    /// Trailers must not change how the message is read (RFC 9110 §6.5.1).
    static func inTrailers(_ name: UnsafeBufferPointer<UInt8>) -> Bool {
        switch name.count {
        case 4: name.equals("host")
        case 7: name.equals("trailer")
        default: inRequest(name)
        }
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// Compares without case; `text` is in lower case.
    fileprivate func equals(_ text: StaticString) -> Bool {
        span.holdsIgnoringCase(text, at: 0..<count)
    }
}

/// The parts that requests and responses have in common.
extension [UInt8] {
    mutating func append(_ text: StaticString) {
        append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        )
    }

    mutating func append(value text: String) {
        var text = text
        text.withUTF8 { append(value: $0) }
    }

    /// Replaces control characters other than the tab by spaces: a line end in a value would begin
    /// another field, and let a stranger inject it.
    mutating func append(value: UnsafeBufferPointer<UInt8>) {
        let start = count
        append(contentsOf: value)
        for (offset, byte) in value.enumerated()
        where byte < ASCII.space && byte != ASCII.tab || byte == ASCII.delete {
            self[start + offset] = ASCII.space
        }
    }

    mutating func append(contentLength count: Int) {
        append("\r\nContent-Length: ")
        append(decimal: count)
    }

    /// Appends each field after a line end, except those with an invalid name.
    mutating func append(
        _ fields: HeaderFields,
        except isReserved: (UnsafeBufferPointer<UInt8>) -> Bool
    ) {
        fields.storage.withUnsafeBufferPointer { storage in
            for entry in fields.entries {
                let name = UnsafeBufferPointer(rebasing: storage[entry.name])
                guard !name.isEmpty, name.allSatisfy(ASCII.isToken), !isReserved(name)
                else { continue }
                append(ASCII.carriageReturn)
                append(ASCII.lineFeed)
                append(contentsOf: name)
                append(UInt8(ascii: ":"))
                append(ASCII.space)
                append(value: UnsafeBufferPointer(rebasing: storage[entry.value]))
            }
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
        append(UInt8(ascii: "0"))
        append(trailers, except: ReservedFields.inTrailers)
        append("\r\n\r\n")
    }

    mutating func append(decimal number: Int) {
        var divisor = 1
        while number / divisor >= 10 { divisor *= 10 }
        while divisor > 0 {
            append(UInt8(ascii: "0") + UInt8(number / divisor % 10))
            divisor /= 10
        }
    }
}
