// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The head of a request for `ClientConnection` to send.
package struct ClientRequest: Equatable, Sendable {
    package enum Length: Hashable, Sendable {
        /// There is no body.
        case none
        /// The body has this number of bytes, not below zero.
        case known(Int)
        /// The body is sent in chunks, because its length is unknown.
        case chunked

        /// The number of bytes, if known.
        var bytes: Int? {
            switch self {
            case .none: 0
            case .known(let count): count
            case .chunked: nil
            }
        }
    }

    package var method: HTTPMethod
    /// A path with its query, percent-encoded, or `*`.
    package var target: String
    /// The fields, which must have a `Host`.
    ///
    /// With `Upgrade`, the server may change the protocol.
    /// The connection itself writes `Connection`, `Keep-Alive`, `Content-Length` and
    /// `Transfer-Encoding`, and ignores them here.
    package var fields: HeaderFields
    package var length: Length
    /// Identifies the client's own connection, so that the steps of its login meet one connection.
    package var loginOwner: String?
    /// Replaces `ClientLimits.headTime`, and raises `writeStall`.
    package var timeout: Duration?

    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: HeaderFields,
        length: Length = .none
    ) {
        self.method = method
        self.target = target
        self.fields = fields
        self.length = length
    }

    /// Whether the method is a token other than CONNECT, and the target visible ASCII.
    ///
    /// Otherwise they could end the request line, and inject fields.
    package var isValid: Bool {
        if case .known(let count) = length, count < 0 { return false }
        if case .other(let name) = method {
            guard !name.isEmpty, name.utf8.allSatisfy(ASCII.isToken), name != "CONNECT" else {
                return false
            }
        }
        var target: String = target
        return target.withUTF8 { bytes in
            !bytes.isEmpty && bytes.allSatisfy { $0 > ASCII.space && $0 < ASCII.delete }
        }
    }

    package var hasNoContent: Bool { length.bytes == 0 }

    /// Serializes the head (RFC 9112 §3).
    func appendHead(to output: inout [UInt8]) {
        let name: String = method.name
        let capacity: Int = 96 + name.utf8.count + target.utf8.count + fields.lineBytes
        ShortText.append(to: &output, capacity: capacity) { text in
            text.put(value: name)
            text.put(" ")
            text.put(value: target)
            text.put(" HTTP/1.1")
            text.put(fields, except: ReservedFields.inRequest)
            // These two are for the next hop alone (RFC 9110 §7.8, §10.1.4).
            switch (fields.contains(.te), fields.contains(.upgrade)) {
            case (true, true): text.put("\r\nConnection: TE, Upgrade")
            case (true, false): text.put("\r\nConnection: TE")
            case (false, true): text.put("\r\nConnection: Upgrade")
            case (false, false): break
            }
            switch (length, method) {
            // Servers may expect a length with these methods (RFC 9110 §8.6).
            case (.none, .post), (.none, .put), (.none, .patch), (.known, _):
                text.put("\r\nContent-Length: ")
                text.put(digitsOf: UInt64(clamping: length.bytes ?? 0))
            case (.none, _): break
            case (.chunked, _): text.put("\r\nTransfer-Encoding: chunked")
            }
            text.put("\r\n\r\n")
        }
    }
}

extension HTTPMethod {
    /// Whether a request may be repeated if its result is unknown (RFC 9110 §9.2.2).
    package var isIdempotent: Bool {
        switch self {
        case .get, .head, .put, .delete, .options, .other("TRACE"): true
        case .post, .patch, .other: false
        }
    }
}

/// The limits for the responses of a server.
///
/// The length of a body is unlimited, because its receiver can hold it back.
package struct ClientLimits: Equatable, Sendable {
    /// Bytes of the status line without its end.
    package var statusLineBytes = 8 * 1024
    /// Fields of a head, and of a trailer section.
    package var fields = 128
    /// Bytes of all field lines of a head, and of a trailer section.
    package var fieldBytes = 32 * 1024
    /// Bytes of a chunk-size line with its extensions.
    package var chunkLineBytes = 1024
    /// Interim responses within a second; a long request may report its progress with many.
    package var interimResponses = 16
    /// Time from the end of the request, or from an interim response, to the end of the next head.
    package var headTime: Duration = .seconds(60)
    /// Time in which the server takes no byte of the request; another protocol has no limit.
    package var writeStall: Duration = .seconds(30)
    /// Time between two bytes of a body; `nil` waits for ever, which event streams need.
    package var bodyProgress: Duration?
    /// Time without a request; after that the connection closes.
    ///
    /// Shorter than the 2 s of gunicorn, and than any whole second that a server may be set to: a
    /// request that meets the server's close is lost.
    package var idle: Duration = .milliseconds(900)
    /// Bytes that may wait for `next(at:)`.
    package var readAheadBytes = 64 * 1024

    package init() {}

    /// The same limits for the code that requests and responses share.
    var parsing: HTTPLimits {
        var limits = HTTPLimits()
        limits.requestLineBytes = statusLineBytes
        limits.fields = fields
        limits.fieldBytes = fieldBytes
        limits.chunkLineBytes = chunkLineBytes
        limits.chunkOverheadBytes = .max
        limits.bodyBytes = .max
        limits.isLenient = true
        return limits
    }
}

/// Unsent bytes, in which small pieces are joined, and large ones are not copied.
struct OutgoingPieces: Sendable {
    private struct Piece: Sendable {
        var bytes: [UInt8]
        /// How many of the bytes are content, not framing.
        var content: Int
    }

    /// From this size on, a piece is not copied.
    private static let largeBytes = 8 * 1024

    private var pieces: [Piece] = []
    /// The index of the first piece that is not written.
    private var first = 0
    /// Bytes of that piece that are written.
    private var written = 0
    /// Bytes that wait.
    private(set) var count = 0
    /// Bytes of content that wait, including those of a piece that is written in part.
    private(set) var content = 0

    var isEmpty: Bool { count == 0 }

    /// Appends framing.
    mutating func append(_ build: (inout [UInt8]) -> Void) {
        makeLastSmall()
        let last = pieces.count - 1
        let before = pieces[last].bytes.count
        build(&pieces[last].bytes)
        count += pieces[last].bytes.count - before
    }

    mutating func append(content bytes: [UInt8]) {
        count += bytes.count
        content += bytes.count
        guard bytes.count < Self.largeBytes else {
            pieces.append(Piece(bytes: bytes, content: bytes.count))
            return
        }
        makeLastSmall()
        let last = pieces.count - 1
        pieces[last].bytes.append(contentsOf: bytes)
        pieces[last].content += bytes.count
    }

    private mutating func makeLastSmall() {
        if first < pieces.count, let last = pieces.last, last.bytes.count < Self.largeBytes {
            return
        }
        pieces.append(Piece(bytes: [], content: 0))
    }

    /// Calls `body` with the next two pieces; each may be empty.
    func withNext<Result>(
        _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Result
    ) -> Result {
        guard first < pieces.count else {
            return body(UnsafeRawBufferPointer(start: nil, count: 0), .init(start: nil, count: 0))
        }
        return pieces[first].bytes.withUnsafeBytes { one in
            let rest = UnsafeRawBufferPointer(rebasing: one[written...])
            guard first + 1 < pieces.count else { return body(rest, .init(start: nil, count: 0)) }
            return pieces[first + 1].bytes.withUnsafeBytes { body(rest, $0) }
        }
    }

    /// Removes `number` bytes, which are written.
    ///
    /// - Returns: how many bytes of content the pieces that are complete had.
    mutating func removeFirst(_ number: Int) -> Int {
        var left = min(max(0, number), count)
        count -= left
        var done = 0
        while first < pieces.count, left >= pieces[first].bytes.count - written {
            left -= pieces[first].bytes.count - written
            done += pieces[first].content
            written = 0
            pieces[first].bytes = []
            first += 1
        }
        written += left
        content -= done
        if first == pieces.count {
            pieces.removeAll(keepingCapacity: true)
            first = 0
        } else if first >= 32 {
            pieces.removeSubrange(..<first)
            first = 0
        }
        return done
    }

    /// - Returns: how many bytes of content were dropped.
    mutating func removeAll() -> Int {
        defer { self = OutgoingPieces() }
        return content
    }
}
