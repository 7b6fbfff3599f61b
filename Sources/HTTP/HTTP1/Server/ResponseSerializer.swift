// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A response for `ServerConnection` to send: a head, and what the server adds to it.
package struct ServerResponse {
    /// The connection itself writes `Date`, `Connection`, `Content-Length`, `Transfer-Encoding` and
    /// `X-Request-Id`, and ignores them here, except that `Connection: close` closes the
    /// connection.
    package let fields: HeaderFields
    package let status: HTTPStatus
    package var body: [UInt8] = []
    /// Sent as `X-Request-Id`.
    package let requestID: String?
    let date: HTTPDate

    /// A response of this node.
    package init(
        _ status: HTTPStatus,
        fields: consuming HeaderFields = HeaderFields(),
        body: [UInt8] = [],
        requestID: String? = nil,
        date: HTTPDate
    ) {
        fields.remove(.date)
        (self.status, self.body, self.requestID, self.date) = (status, body, requestID, date)
        self.fields = fields
    }

    /// An application's response, whose content is handed in apart; it gets `date` if it has none.
    package init(_ head: consuming Head, requestID: String?, date: HTTPDate) {
        (status, self.requestID, self.date) = (head.status, requestID, date)
        fields = head.fields
    }

    var asksToClose: Bool { fields.asksToClose }
}

extension HeaderFields {
    /// Lends the value of `Date`.
    @inline(__always)
    func withDate(or date: HTTPDate, _ body: (borrowing Span<UInt8>) -> Void) {
        guard !contains(.date) else { return withValue(of: .date, body) }
        body(date.field.span.extracting(HTTPDate.name.count...))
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

    /// Appends the head of a response whose content has `length` bytes, unless there is `framing`.
    func append(headOf response: ServerResponse, length: Int, to output: inout [UInt8]) {
        let idBytes: Int = response.requestID?.utf8.count ?? 0
        let capacity: Int = 208 + response.fields.lineBytes + idBytes + keepAlive.count
        ShortText.append(to: &output, capacity: capacity) { text in
            text.put(statusLine: response.status)
            text.put(response.fields, except: .framing | .stamp)
            text.put("\r\nDate: ")
            response.fields.withDate(or: response.date) { text.put(value: $0) }
            if let id = response.requestID {
                text.put("\r\nX-Request-Id: ")
                text.put(value: id)
            }
            if !closes { text.put(keepAlive.span) }
            putEnd(response.status, length: length, &text)
        }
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
        output.append(contentsOf: response.head)
        output.append(contentsOf: date.field.span)
        output.append("\r\nX-Request-Id: ")
        requestID.withBytes { output.append(contentsOf: $0) }
        if !closes { output.append(contentsOf: keepAlive) }
        guard !closes, !saysKeepAlive, !isHead else {
            return appendRest(response.status, response.body, to: &output)
        }
        output.append(contentsOf: response.rest)
        return response.hasLargeBody ? response.body : nil
    }

    /// Appends the status line and the fields, without the last line end.
    static func appendHead(_ status: HTTPStatus, _ fields: HeaderFields, to output: inout [UInt8]) {
        ShortText.append(to: &output, capacity: 48 + fields.lineBytes) { text in
            text.put(statusLine: status)
            text.put(fields, except: .framing | .stamp)
        }
    }

    /// Appends the framing fields and the body.
    ///
    /// - Returns: the body, if it is large and must be written after `output`.
    func appendRest(_ status: HTTPStatus, _ body: [UInt8], to output: inout [UInt8]) -> [UInt8]? {
        ShortText.append(to: &output, capacity: 72) { putEnd(status, length: body.count, &$0) }
        return append(body, of: status, to: &output)
    }

    /// - Returns: the body, if it is large and must be written after `output`.
    func append(_ body: [UInt8], of status: HTTPStatus, to output: inout [UInt8]) -> [UInt8]? {
        guard status.allowsContent, !isHead else { return nil }
        if body.count >= Self.largeBodyBytes { return body }
        output.append(contentsOf: body)
        return nil
    }

    /// Puts the framing fields and the empty line, which take at most 72 bytes.
    private func putEnd(_ status: HTTPStatus, length: Int, _ text: inout ShortText) {
        switch framing ?? .known(length) {
        case _ where !status.allowsContent, .close: break
        case .known(let count):
            text.put("\r\nContent-Length: ")
            text.put(digitsOf: UInt64(clamping: count))
        case .chunks: text.put("\r\nTransfer-Encoding: chunked")
        }
        if closes {
            text.put("\r\nConnection: close")
        } else if saysKeepAlive {
            text.put("\r\nConnection: keep-alive")
        }
        text.put("\r\n\r\n")
    }
}

extension ShortText {
    /// Takes at most 48 bytes.
    fileprivate mutating func put(statusLine status: HTTPStatus) {
        put("HTTP/1.1 ")
        put(digitsOf: UInt64(status.code))
        put(" ")
        status.reason.withBytes { put($0) }
    }
}
